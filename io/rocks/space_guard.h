// A RocksDB file system that keeps compactions from filling the device.
//
// A compaction frees its input only after it has written all of its output, and ENOSPC in any
// thread terminates the process. So a compaction is aborted when free space falls to a floor.
// RocksDB deletes the partial output, accepts further writes, and retries after the family's next
// flush. RocksDB's own check (SstFileManager) uses the size of the input, and would therefore
// reject the compactions of deleted data that a full disk needs most.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "rocksdb/file_system.h"
#include "rocksdb/listener.h"
#include "rocksdb/write_buffer_manager.h"

namespace vordb::io {

class SpaceGuard : public rocksdb::FileSystemWrapper {
 public:
  // The floor is `floor_bytes` or half of the space that is free when a compaction starts,
  // whichever is lower. Up to three quarters of that space are kept for flushing the memtables.
  SpaceGuard(const std::shared_ptr<rocksdb::FileSystem>& target, std::string directory,
             uint64_t floor_bytes);

  // Returns a listener that must be registered with the database, because it tells the guard which
  // threads are running compactions. The database must be closed before the guard is destroyed.
  std::shared_ptr<rocksdb::EventListener> new_listener(
      std::shared_ptr<const rocksdb::WriteBufferManager> memtables);

  // The free space on the device, or UINT64_MAX if unknown. Thread-safe.
  uint64_t free_bytes() const;
  uint64_t aborted_compactions() const {
    return aborted_compactions_.load(std::memory_order_relaxed);
  }

  const char* Name() const override { return "SpaceGuard"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override;
  // Also truncates a blob file. RocksDB may keep it open, which would keep its space allocated.
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;

 private:
  class Listener;
  class CompactionOutputFile;
  class FlushOutputFile;

  const std::string directory_;
  const uint64_t floor_bytes_;
  std::shared_ptr<const rocksdb::WriteBufferManager> memtables_;
  std::atomic<uint64_t> aborted_compactions_{0};
};

}  // namespace vordb::io
