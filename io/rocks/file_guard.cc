#include "io/rocks/file_guard.h"

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vordb::io {
namespace {

// Returns 0 if the file is missing, and nullopt after any other error.
std::optional<uint64_t> inode_of(const std::string& path) {
  struct stat file{};
  if (::stat(path.c_str(), &file) == 0) return file.st_ino;
  return errno == ENOENT ? std::optional<uint64_t>(0) : std::nullopt;
}

}  // namespace

class FileGuard::GuardedFile : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  GuardedFile(std::unique_ptr<FSWritableFile> file, FileGuard& guard, std::string name)
      : FSWritableFileOwnerWrapper(std::move(file)), guard_(guard), name_(std::move(name)) {}

  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                         rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->Sync(options, debug);
    if (status.ok()) guard_.check(name_);
    return status;
  }

 private:
  FileGuard& guard_;
  const std::string name_;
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
  if (status.ok() && (name.ends_with(".log") || name.starts_with("MANIFEST-"))) {
    track(path);
    *file = std::make_unique<GuardedFile>(std::move(*file), *this, std::move(name));
  }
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
  const std::optional<uint64_t> inode = inode_of(path);
  const std::lock_guard lock(mutex_);
  if (inode) files_[std::filesystem::path(path).filename()] = {path, *inode};
}

void FileGuard::check_all() {
  const std::lock_guard lock(mutex_);
  for (const auto& [name, file] : files_) check_locked(file);
}

void FileGuard::check(const std::string& name) {
  const std::lock_guard lock(mutex_);
  if (const auto found = files_.find(name); found != files_.end()) check_locked(found->second);
}

void FileGuard::check_locked(const Identity& file) const {
  const std::optional<uint64_t> inode = inode_of(file.path);
  if (!inode || (*inode != 0 && *inode == file.inode)) return;
  on_lost_file_(absl::StrCat(
      file.path,
      " was deleted, moved or replaced. If you still have the files, stop the node and move them "
      "back, in place of any new ones. Otherwise, start a member of a cluster with an empty data "
      "directory and seed_nodes, or restore a backup on a single node"));
}

}  // namespace vordb::io
