// Estimates the disk space that the dot logs of all vnodes use. Each table records its share in its
// properties, so the estimate survives a restart. Memtables are not counted.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>

#include "rocksdb/listener.h"
#include "rocksdb/table_properties.h"

namespace vordb::io {

// Every column family needs this collector.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> new_log_size_collector();

// Thread-safe.
class LogSizeMonitor : public rocksdb::EventListener {
 public:
  // Call once after opening the database.
  void add_existing_tables(rocksdb::DB& db, std::span<rocksdb::ColumnFamilyHandle* const> families);
  uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) override;
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) override;

 private:
  struct Usage {
    int64_t bytes = 0;
    int64_t rows = 0;
    int64_t tombstones = 0;
  };
  // Both need mutex_.
  void add_table(const std::string& path, const rocksdb::TableProperties& properties);
  void add_to_total(const Usage& usage, int sign);

  std::mutex mutex_;
  std::map<std::string, Usage> tables_;  // by file name
  Usage total_;
  std::atomic<uint64_t> bytes_{0};
};

}  // namespace vordb::io
