// Captures the output of a shell command, for tests that run tools such as nm.
#pragma once

#include <doctest/doctest.h>
#include <array>
#include <cstdio>
#include <string>

namespace vordb::properties {

// Returns the standard output of a shell command. Fails the test if the command fails.
inline std::string output_of(const std::string& command) {
  FILE* pipe = popen(command.c_str(), "r");
  REQUIRE(pipe != nullptr);
  std::string output;
  std::array<char, 4096> buffer;
  for (size_t n = 0; (n = fread(buffer.data(), 1, buffer.size(), pipe)) > 0;) {
    output.append(buffer.data(), n);
  }
  REQUIRE_MESSAGE(pclose(pipe) == 0, command << " failed");
  return output;
}

}  // namespace vordb::properties
