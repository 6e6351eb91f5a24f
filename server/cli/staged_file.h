// A file that is written under the name PATH.partial and then renamed, so that PATH is always
// complete and an earlier file survives a failure. Only its owner can read it. All functions throw
// CommandError on failure.
#pragma once

#include <cstdint>
#include <fstream>
#include <string>

namespace vordb::server {

class StagedFile {
 public:
  // Opens or creates PATH.partial without changing its contents. Fails if another process has it
  // open as a StagedFile.
  explicit StagedFile(std::string path);
  ~StagedFile();
  StagedFile(const StagedFile&) = delete;
  StagedFile& operator=(const StagedFile&) = delete;

  static std::string partial_path(const std::string& path) { return path + ".partial"; }

  // Discards everything after the first `bytes`, and returns a stream that appends.
  std::ostream& write_from(uint64_t bytes);
  // Syncs the file and renames it to PATH, durably.
  void commit();

 private:
  [[noreturn]] void fail(const char* action) const;

  std::string path_;
  int fd_ = -1;
  std::ofstream stream_;
};

}  // namespace vordb::server
