#include "io/rocks/file_guard.h"

#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vordb::io {

class FileGuard::GuardedFile : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  GuardedFile(std::unique_ptr<FSWritableFile> file, FileGuard& guard, std::string name)
      : FSWritableFileOwnerWrapper(std::move(file)), guard_(guard), name_(std::move(name)) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->Append(data, options, debug);
    if (status.ok()) written_bytes_ += data.size();
    return status;
  }

  // RocksDB's POSIX files ignore the checksum too.
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo&,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }

  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                         rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->Sync(options, debug);
    if (status.ok()) guard_.record_sync_and_check(name_, written_bytes_);
    return status;
  }

 private:
  FileGuard& guard_;
  const std::string name_;
  std::atomic<uint64_t> written_bytes_ = 0;  // in buffered mode, another thread syncs
};

FileGuard::FileGuard(const std::shared_ptr<rocksdb::FileSystem>& target,
                     FatalErrorHandler on_lost_file)
    : FileSystemWrapper(target), on_lost_file_(std::move(on_lost_file)) {}

rocksdb::IOStatus FileGuard::NewWritableFile(const std::string& path,
                                             const rocksdb::FileOptions& options,
                                             std::unique_ptr<rocksdb::FSWritableFile>* file,
                                             rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
  std::string name = std::filesystem::path(path).filename();
  if (!status.ok() || !(name.ends_with(".log") || name.starts_with("MANIFEST-"))) return status;
  // Reopening sets O_APPEND. Without it, the next write to a truncated file would leave a hole and
  // restore the expected size.
  file->reset();
  status = target()->ReopenWritableFile(path, options, file, debug);
  if (!status.ok()) return status;
  track(path);
  *file = std::make_unique<GuardedFile>(std::move(*file), *this, std::move(name));
  return status;
}

rocksdb::IOStatus FileGuard::LockFile(const std::string& path, const rocksdb::IOOptions& options,
                                      rocksdb::FileLock** lock, rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus status = target()->LockFile(path, options, lock, debug);
  if (status.ok()) track(path);
  return status;
}

rocksdb::IOStatus FileGuard::DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                                        rocksdb::IODebugContext* debug) {
  {
    const std::lock_guard lock(mutex_);
    files_.erase(std::filesystem::path(path).filename());
  }
  return target()->DeleteFile(path, options, debug);
}

void FileGuard::track(const std::string& path) {
  struct stat actual{};
  // A file that is already missing gets inode 0, so its first check fails.
  if (::stat(path.c_str(), &actual) != 0 && errno != ENOENT) return;
  const std::lock_guard lock(mutex_);
  files_[std::filesystem::path(path).filename()] = {.path = path, .inode = actual.st_ino};
}

void FileGuard::check_all() {
  const std::lock_guard lock(mutex_);
  for (const auto& [name, file] : files_) check_locked(file);
}

std::pair<std::string, uint64_t> FileGuard::synced_manifest() {
  const std::lock_guard lock(mutex_);
  std::pair<std::string, uint64_t> oldest;
  for (const auto& [name, file] : files_) {
    if (name.starts_with("MANIFEST-") &&
        (oldest.first.empty() || is_older_file(name, oldest.first)))
      oldest = {name, file.written_bytes};
  }
  return oldest;
}

void FileGuard::record_sync_and_check(const std::string& name, uint64_t written_bytes) {
  const std::lock_guard lock(mutex_);
  const auto found = files_.find(name);
  if (found == files_.end()) return;
  found->second.written_bytes = std::max(found->second.written_bytes, written_bytes);
  check_locked(found->second);
}

void FileGuard::check_locked(const TrackedFile& file) const {
  struct stat actual{};
  const bool exists = ::stat(file.path.c_str(), &actual) == 0;
  if (!exists && errno != ENOENT) return;
  const bool is_same_file = exists && actual.st_ino == file.inode;
  if (is_same_file && std::cmp_greater_equal(actual.st_size, file.written_bytes)) return;
  on_lost_file_(absl::StrCat(
      file.path,
      is_same_file ? absl::StrCat(" was truncated or overwritten: it has ", actual.st_size, " of ",
                                  file.written_bytes, " bytes")
                   : " was deleted, moved or replaced",
      ". If you still have the files, stop the node and move them "
      "back, in place of any new ones. Otherwise, start a member of a cluster with an empty data "
      "directory and seed_nodes, or restore a backup on a single node"));
}

}  // namespace vordb::io
