// A RocksDB file system that detects when another process deletes, moves, replaces or truncates a
// WAL file, the manifest or the lock file. Writes to such a file still succeed, so the node would
// acknowledge data that it cannot recover.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "rocksdb/file_system.h"

namespace vordb::io {

// Compares the names of two RocksDB files of one kind by their numbers, which have 6 or more
// digits.
inline bool is_older_file(std::string_view a, std::string_view b) {
  return std::pair(a.size(), a) < std::pair(b.size(), b);
}

class FileGuard : public rocksdb::FileSystemWrapper {
 public:
  using FatalErrorHandler = std::function<void(std::string_view)>;

  // `on_lost_file` receives an error message on any thread, and should end the process.
  FileGuard(const std::shared_ptr<rocksdb::FileSystem>& target, FatalErrorHandler on_lost_file);

  // Checks the files that RocksDB has created and not yet deleted. Each of them is also checked
  // before a sync of it returns. Thread-safe.
  void check_all();

  // Returns the name of the manifest, and its synced length. During a rollover, which may still
  // fail, that is the older file. Thread-safe.
  std::pair<std::string, uint64_t> synced_manifest();

  const char* Name() const override { return "FileGuard"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus LockFile(const std::string& path, const rocksdb::IOOptions& options,
                             rocksdb::FileLock** lock, rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;

 private:
  class GuardedFile;
  struct TrackedFile {
    std::string path;
    uint64_t inode = 0;
    uint64_t written_bytes = 0;  // as of the last sync
  };

  void track(const std::string& path);
  void record_sync_and_check(const std::string& name, uint64_t written_bytes);
  void check_locked(const TrackedFile& file) const;

  const FatalErrorHandler on_lost_file_;
  std::mutex mutex_;  // held during a check, so that RocksDB cannot delete the file meanwhile
  // By file name, because RocksDB does not always spell the directory in the same way.
  std::map<std::string, TrackedFile> files_;
};

}  // namespace vordb::io
