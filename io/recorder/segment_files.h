// Writers for the two files of a segment (core/recorder/recording_format.h). Neither is synced, so
// they survive a crash of the process, but not necessarily a power loss.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "core/recorder/recording_format.h"

namespace vordb {
class Shard;
}

namespace vordb::io {

// Called before a file grows by this many bytes. An error ends the writing.
using ReserveSpace = std::function<absl::Status(uint64_t bytes)>;

// An inputs file. It is written through a shared mapping, so a record is in the page cache as soon
// as append() returns, without a system call or a signal handler.
class InputsFile {
 public:
  // `max_bytes` is an upper bound on the file size that `reserve` allows.
  static absl::StatusOr<std::unique_ptr<InputsFile>> create(const std::string& path,
                                                            const recorder::SegmentHeader& header,
                                                            uint64_t max_bytes,
                                                            ReserveSpace reserve);
  ~InputsFile();
  InputsFile(const InputsFile&) = delete;
  InputsFile& operator=(const InputsFile&) = delete;

  // Returns false, and sets `error`, if the file cannot grow.
  bool append(std::string_view record, absl::Status* error);
  uint64_t size() const { return size_; }

 private:
  InputsFile(std::string path, int fd, ReserveSpace reserve)
      : path_(std::move(path)), fd_(fd), reserve_(std::move(reserve)) {}
  absl::Status allocate(uint64_t min_bytes);

  const std::string path_;
  const int fd_;
  const ReserveSpace reserve_;
  char* mapping_ = nullptr;
  uint64_t mapped_bytes_ = 0;
  uint64_t allocated_bytes_ = 0;
  uint64_t resident_from_ = 0;  // the first byte whose page has not been released
  uint64_t size_ = 0;
};

// Streams a Shard::checkpoint() to a temporary file, and renames that to `path` once it is
// complete.
absl::Status write_checkpoint(const std::string& path, const Shard& checkpoint,
                              const ReserveSpace& reserve);

}  // namespace vordb::io
