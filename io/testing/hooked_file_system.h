// A RocksDB file system that lets a test observe, delay or fail table reads and WAL syncs.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "rocksdb/env.h"
#include "rocksdb/file_system.h"

namespace vordb::io {

// The hooks run on the thread that does the I/O. Each may be null.
struct FileHooks {
  // May change the bytes that were read. Returning false fails the read with an I/O error.
  std::function<bool(const std::string& path, uint64_t offset, std::span<char> bytes)> after_read;
  std::function<void()> before_wal_sync;
  // Replaces the free space that the device reports to RocksDB.
  std::function<uint64_t()> free_bytes;
};

class HookedFileSystem : public rocksdb::FileSystemWrapper {
 public:
  explicit HookedFileSystem(FileHooks hooks)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), hooks_(std::move(hooks)) {}
  const char* Name() const override { return "HookedFileSystem"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok() && hooks_.after_read)
      *file = std::make_unique<Table>(std::move(*file), path, hooks_);
    return status;
  }

  // FileGuard reopens each new WAL file.
  rocksdb::IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                       std::unique_ptr<rocksdb::FSWritableFile>* file,
                                       rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->ReopenWritableFile(path, options, file, debug);
    if (status.ok() && hooks_.before_wal_sync && path.ends_with(".log"))
      *file = std::make_unique<Wal>(std::move(*file), hooks_);
    return status;
  }

  rocksdb::IOStatus GetFreeSpace(const std::string& path, const rocksdb::IOOptions& options,
                                 uint64_t* bytes, rocksdb::IODebugContext* debug) override {
    if (!hooks_.free_bytes) return target()->GetFreeSpace(path, options, bytes, debug);
    *bytes = hooks_.free_bytes();
    return rocksdb::IOStatus::OK();
  }

 private:
  class Table : public rocksdb::FSRandomAccessFileOwnerWrapper {
   public:
    Table(std::unique_ptr<FSRandomAccessFile> file, std::string path, const FileHooks& hooks)
        : FSRandomAccessFileOwnerWrapper(std::move(file)), path_(std::move(path)), hooks_(hooks) {}

    rocksdb::IOStatus Read(uint64_t offset, size_t size, const rocksdb::IOOptions& options,
                           rocksdb::Slice* result, char* scratch,
                           rocksdb::IODebugContext* debug) const override {
      rocksdb::IOStatus status = target()->Read(offset, size, options, result, scratch, debug);
      if (!status.ok() || hooks_.after_read(path_, offset, {scratch, result->size()}))
        return status;
      *result = {};
      return rocksdb::IOStatus::IOError(path_, "injected EIO");
    }

   private:
    const std::string path_;
    const FileHooks& hooks_;
  };

  class Wal : public rocksdb::FSWritableFileOwnerWrapper {
   public:
    Wal(std::unique_ptr<FSWritableFile> file, const FileHooks& hooks)
        : FSWritableFileOwnerWrapper(std::move(file)), hooks_(hooks) {}

    rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
      hooks_.before_wal_sync();
      return target()->Sync(options, debug);
    }

   private:
    const FileHooks& hooks_;
  };

  const FileHooks hooks_;
};

// Returns a value for RocksStoreOptions::env.
inline std::unique_ptr<rocksdb::Env> new_hooked_env(FileHooks hooks) {
  return rocksdb::NewCompositeEnv(std::make_shared<HookedFileSystem>(std::move(hooks)));
}

}  // namespace vordb::io
