// The StagedOutput of vordb-cli. Only its owner can read it.
#pragma once

#include <cstdint>
#include <ostream>
#include <streambuf>
#include <string>

#include "core/tool/tool_env.h"

namespace vordb::server {

class StagedFile final : public StagedOutput, private std::streambuf {
 public:
  // Creates PATH.partial, in place of any existing one, whose owner and mode could expose the data.
  // With `resume`, opens the existing one instead, which must belong to this user. Fails if another
  // process has it open as a StagedFile.
  explicit StagedFile(std::string path, bool resume = false);
  ~StagedFile() override;
  StagedFile(const StagedFile&) = delete;
  StagedFile& operator=(const StagedFile&) = delete;

  std::ostream& write_from(uint64_t bytes) override;
  void sync_file() override;
  void commit() override;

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
