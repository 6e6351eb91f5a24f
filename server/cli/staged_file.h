// A file that is written under the name PATH.partial and then renamed, so that PATH is always
// complete and an earlier file survives a failure. Only its owner can read it. All functions throw
// CommandError on failure.
#pragma once

#include <cstdint>
#include <ostream>
#include <streambuf>
#include <string>

namespace vordb::server {

class StagedFile : private std::streambuf {
 public:
  // Creates PATH.partial, in place of any existing one, whose owner and mode could expose the data.
  // With `resume`, opens the existing one instead, which must belong to this user. Fails if another
  // process has it open as a StagedFile.
  explicit StagedFile(std::string path, bool resume = false);
  ~StagedFile() override;
  StagedFile(const StagedFile&) = delete;
  StagedFile& operator=(const StagedFile&) = delete;

  static std::string partial_path(const std::string& path) { return path + ".partial"; }

  // Discards everything after the first `bytes`, and returns a stream that appends.
  std::ostream& write_from(uint64_t bytes);
  // Syncs PATH.partial.
  void sync_file();
  // Syncs the file and renames it to PATH, durably.
  void commit();

 private:
  // The stream writes to the descriptor, since the path may come to name another file.
  std::streamsize xsputn(const char* bytes, std::streamsize count) override;
  int_type overflow(int_type byte) override;

  void open_and_lock(int flags);
  [[noreturn]] void fail(const char* action) const;

  std::string path_;
  int fd_ = -1;
  std::ostream stream_{this};
};

}  // namespace vordb::server
