// Writers for the two files that make up a segment of a flight recording: a checkpoint of a shard's
// state, and the inputs that followed it (core/recorder/recording_format.h). Neither is synced, so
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

// Called before a file grows by this many bytes. If it returns an error, the write fails.
using ReserveSpace = std::function<absl::Status(uint64_t bytes)>;

// The append-only file of a segment's inputs. It is written through a shared memory mapping, so a
// record is in the page cache as soon as append() returns, without a system call or a signal
// handler.
class InputsFile {
 public:
  // Creates the file and maps `max_bytes` of it. `reserve` must not let the file grow beyond that.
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
  uint64_t resident_from_ = 0;  // pages before this offset were released with MADV_DONTNEED
  uint64_t size_ = 0;
};

// Streams a Shard::checkpoint() to a temporary file, and renames that to `path` once it is
// complete.
absl::Status write_checkpoint(const std::string& path, const Shard& checkpoint,
                              const ReserveSpace& reserve);

}  // namespace vordb::io
