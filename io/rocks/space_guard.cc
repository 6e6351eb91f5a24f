#include "io/rocks/space_guard.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <thread>
#include <tuple>
#include <utility>

namespace vordb::io {
namespace {

// While this thread runs a compaction: the free space at its start.
thread_local std::optional<uint64_t> initial_free_bytes;

}  // namespace

class SpaceGuard::Listener : public rocksdb::EventListener {
 public:
  explicit Listener(SpaceGuard& guard) : guard_(guard) {}

  void OnSubcompactionBegin(const rocksdb::SubcompactionJobInfo&) override {
    initial_free_bytes = guard_.free_bytes();
  }
  void OnSubcompactionCompleted(const rocksdb::SubcompactionJobInfo& job) override {
    initial_free_bytes.reset();
    if (job.status.IsCompactionTooLarge()) ++guard_.aborted_compactions_;
  }

 private:
  SpaceGuard& guard_;
};

class SpaceGuard::CompactionOutputFile : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  CompactionOutputFile(std::unique_ptr<FSWritableFile> file, const SpaceGuard& guard,
                       uint64_t free_bytes)
      : FSWritableFileOwnerWrapper(std::move(file)),
        guard_(guard),
        initial_free_bytes_(free_bytes) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    // Memory usage overstates a nearly empty memtable, so some space is always granted.
    const uint64_t floor_bytes = std::max(
        std::min(guard_.floor_bytes_, initial_free_bytes_ / 2),
        std::min<uint64_t>(guard_.memtables_->memory_usage(), initial_free_bytes_ / 4 * 3));
    if (guard_.free_bytes() >= floor_bytes + data.size())
      return target()->Append(data, options, debug);
    // Unlike NoSpace, this status does not stop the database.
    return rocksdb::status_to_io_status(rocksdb::Status::CompactionTooLarge(
        "not enough free space for the compaction's output; delete data or enlarge the volume"));
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo&,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  // Preallocation would take the space of a whole file at once.
  void SetPreallocationBlockSize(size_t) override {}

 private:
  const SpaceGuard& guard_;
  const uint64_t initial_free_bytes_;
};

// With long keys, a table can be several times as large as its memtable. A compaction that has
// taken the space aborts at its next write, so the flush waits until that output is deleted.
class SpaceGuard::FlushOutputFile : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  FlushOutputFile(std::unique_ptr<FSWritableFile> file, const SpaceGuard& guard)
      : FSWritableFileOwnerWrapper(std::move(file)), guard_(guard) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    // The rest is left to the write-ahead log.
    const uint64_t needed_bytes = data.size() + guard_.floor_bytes_ / 4;
    for (; remaining_waits_ > 0 && guard_.free_bytes() < needed_bytes; --remaining_waits_)
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    return target()->Append(data, options, debug);
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo&,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  void SetPreallocationBlockSize(size_t) override {}

 private:
  const SpaceGuard& guard_;
  int remaining_waits_ = 200;
};

SpaceGuard::SpaceGuard(const std::shared_ptr<rocksdb::FileSystem>& target, std::string directory,
                       uint64_t floor_bytes)
    : FileSystemWrapper(target), directory_(std::move(directory)), floor_bytes_(floor_bytes) {}

std::shared_ptr<rocksdb::EventListener> SpaceGuard::new_listener(
    std::shared_ptr<const rocksdb::WriteBufferManager> memtables) {
  memtables_ = std::move(memtables);
  return std::make_shared<Listener>(*this);
}

uint64_t SpaceGuard::free_bytes() const {
  uint64_t bytes = 0;
  return target()->GetFreeSpace(directory_, {}, &bytes, nullptr).ok() ? bytes : UINT64_MAX;
}

rocksdb::IOStatus SpaceGuard::NewWritableFile(const std::string& path,
                                              const rocksdb::FileOptions& options,
                                              std::unique_ptr<rocksdb::FSWritableFile>* file,
                                              rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
  if (status.ok() && initial_free_bytes) {
    *file = std::make_unique<CompactionOutputFile>(std::move(*file), *this, *initial_free_bytes);
  } else if (status.ok() && (path.ends_with(".sst") || path.ends_with(".blob"))) {
    *file = std::make_unique<FlushOutputFile>(std::move(*file), *this);
  }
  return status;
}

rocksdb::IOStatus SpaceGuard::DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                                         rocksdb::IODebugContext* debug) {
  const int fd = path.ends_with(".blob") ? ::open(path.c_str(), O_WRONLY | O_CLOEXEC) : -1;
  rocksdb::IOStatus status = target()->DeleteFile(path, options, debug);
  if (fd < 0) return status;
  // A remaining hard link may belong to a backup.
  struct stat file{};
  if (::fstat(fd, &file) == 0 && file.st_nlink == 0) std::ignore = ::ftruncate(fd, 0);
  ::close(fd);
  return status;
}

}  // namespace vordb::io
