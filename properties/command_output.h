// Captures the output of a shell command, for tests that run tools such as nm.
#pragma once

#include <doctest/doctest.h>
#include <string>

#include "io/testing/files.h"
#include "sim/cli/common/process.h"

namespace vordb::properties {

// Returns the standard output of a shell command. Fails the test if the command fails.
inline std::string capture_output(const std::string& command) {
  const io::TempDir dir;
  const std::string out = dir.path() + "/out", err = dir.path() + "/err";
  const sim::cli::CommandResult end = sim::cli::execute({{"sh", "-c", command}, out, err});
  REQUIRE_MESSAGE(end.code == 0, command << " failed: " << end.error << io::read_file(err));
  return io::read_file(out);
}

}  // namespace vordb::properties
