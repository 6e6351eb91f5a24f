// File helpers for tests: temporary directories, reading a file, and injecting corruption.
#pragma once

#include <stdlib.h>

#include <doctest/doctest.h>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <system_error>

namespace vordb::io {

// A temporary directory that is deleted with its contents on destruction.
class TempDir {
 public:
  TempDir() {
    char name[] = "/tmp/vordb-test-XXXXXX";
    REQUIRE(::mkdtemp(name));
    path_ = name;
  }
  ~TempDir() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  TempDir(const TempDir&) = delete;
  TempDir& operator=(const TempDir&) = delete;
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// Returns the file's contents, or an empty string if it does not exist.
inline std::string read_file(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  return std::string(std::istreambuf_iterator<char>(in), {});
}

// Flips bit `bit` of the byte at `offset`. Returns false if the file does not exist, for example
// because a running node has just compacted it.
inline bool try_flip_bit(const std::string& path, uint64_t offset, uint32_t bit) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  file.seekg(std::streamoff(offset));
  const char byte = char(uint8_t(file.get()) ^ uint8_t(1u << bit));
  file.seekp(std::streamoff(offset));
  file.put(byte);
  return file.good();
}

// Like try_flip_bit(), but fails the test if the file does not exist.
inline void flip_bit(const std::string& path, uint64_t offset, uint32_t bit) {
  REQUIRE(try_flip_bit(path, offset, bit));
}

}  // namespace vordb::io
