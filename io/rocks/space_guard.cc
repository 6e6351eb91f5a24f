#include "io/rocks/space_guard.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

namespace vordb::io {
namespace {

// Set while this thread runs a compaction.
thread_local std::optional<uint64_t> compaction_floor_bytes;

}  // namespace

class SpaceGuard::Listener : public rocksdb::EventListener {
 public:
  explicit Listener(SpaceGuard& guard) : guard_(guard) {}

  void OnSubcompactionBegin(const rocksdb::SubcompactionJobInfo&) override {
    compaction_floor_bytes = std::min(guard_.floor_bytes_, guard_.free_bytes() / 2);
  }
  void OnSubcompactionCompleted(const rocksdb::SubcompactionJobInfo& job) override {
    compaction_floor_bytes.reset();
    if (job.status.IsCompactionTooLarge()) ++guard_.aborted_compactions_;
  }

 private:
  SpaceGuard& guard_;
};

class SpaceGuard::CompactionOutputFile : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  CompactionOutputFile(std::unique_ptr<FSWritableFile> file, const SpaceGuard& guard,
                       uint64_t floor_bytes)
      : FSWritableFileOwnerWrapper(std::move(file)), guard_(guard), floor_bytes_(floor_bytes) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    const uint64_t unflushed_bytes = guard_.memtables_->memory_usage();
    if (guard_.free_bytes() >= std::max(floor_bytes_, unflushed_bytes) + data.size())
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
  const uint64_t floor_bytes_;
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
  if (status.ok() && compaction_floor_bytes)
    *file =
        std::make_unique<CompactionOutputFile>(std::move(*file), *this, *compaction_floor_bytes);
  return status;
}

rocksdb::IOStatus SpaceGuard::DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                                         rocksdb::IODebugContext* debug) {
  const int fd = path.ends_with(".blob") ? ::open(path.c_str(), O_WRONLY | O_CLOEXEC) : -1;
  rocksdb::IOStatus status = target()->DeleteFile(path, options, debug);
  if (fd < 0) return status;
  // A remaining hard link may belong to a backup.
  struct stat file {};
  if (::fstat(fd, &file) == 0 && file.st_nlink == 0) std::ignore = ::ftruncate(fd, 0);
  ::close(fd);
  return status;
}

}  // namespace vordb::io
