#include "io/rocks/log_size_monitor.h"

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "core/base/varint.h"
#include "core/storage/record_keys.h"
#include "rocksdb/db.h"

namespace vordb::io {
namespace {

// Four numbers: the uncompressed bytes in the table, the bytes in blob files, rows and tombstones.
constexpr const char* kProperty = "vordb.dot-log";

bool is_log_row(std::string_view key) {
  // The keys of metadata start with a letter, and those of a vnode with its replication factor.
  if (key.size() <= vnode::kTablePrefixBytes || key[0] >= 'a') return false;
  const auto table = vnode::Table(key[vnode::kTablePrefixBytes - 1]);
  return table == vnode::Table::kDots || table == vnode::Table::kEntryDots;
}

// In RocksDB's format, a reference to a blob has a type byte, a file number, an offset and a size.
uint64_t blob_bytes(std::string_view reference) {
  reference.remove_prefix(std::min<size_t>(reference.size(), 1));
  return read_varint(reference) && read_varint(reference) ? read_varint(reference).value_or(0) : 0;
}

class LogSizeCollector : public rocksdb::TablePropertiesCollector {
 public:
  const char* Name() const override { return "LogSizeCollector"; }
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber, uint64_t) override {
    if (!is_log_row({key.data(), key.size()})) return rocksdb::Status::OK();
    if (type == rocksdb::kEntryDelete) ++tombstones_;
    if (type == rocksdb::kEntryBlobIndex) blob_bytes_ += blob_bytes({value.data(), value.size()});
    if (type == rocksdb::kEntryPut || type == rocksdb::kEntryBlobIndex) {
      raw_bytes_ += key.size() + value.size();
      ++rows_;
    }
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    (*properties)[kProperty] =
        absl::StrCat(raw_bytes_, " ", blob_bytes_, " ", rows_, " ", tombstones_);
    return rocksdb::Status::OK();
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  uint64_t raw_bytes_ = 0;
  uint64_t blob_bytes_ = 0;
  uint64_t rows_ = 0;
  uint64_t tombstones_ = 0;
};

class LogSizeCollectorFactory : public rocksdb::TablePropertiesCollectorFactory {
 public:
  const char* Name() const override { return "LogSizeCollectorFactory"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context) override {
    return new LogSizeCollector;
  }
};

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> new_log_size_collector() {
  return std::make_shared<LogSizeCollectorFactory>();
}

// The lock defers the deletion of a listed table until it has been added. RocksDB calls listeners
// without holding its own mutex.
void LogSizeMonitor::add_existing_tables(rocksdb::DB& db,
                                         std::span<rocksdb::ColumnFamilyHandle* const> families) {
  const std::lock_guard lock(mutex_);
  for (rocksdb::ColumnFamilyHandle* family : families) {
    rocksdb::TablePropertiesCollection tables;
    db.GetPropertiesOfAllTables(family, &tables).PermitUncheckedError();
    for (const auto& [path, properties] : tables) add_table(path, *properties);
  }
}

void LogSizeMonitor::OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) {
  const std::lock_guard lock(mutex_);
  if (info.status.ok()) add_table(info.file_path, info.table_properties);
}

void LogSizeMonitor::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) {
  const std::lock_guard lock(mutex_);
  if (const auto table = tables_.extract(std::filesystem::path(info.file_path).filename().string()))
    add_to_total(table.mapped(), -1);
}

void LogSizeMonitor::add_table(const std::string& path,
                               const rocksdb::TableProperties& properties) {
  const auto property = properties.user_collected_properties.find(kProperty);
  if (property == properties.user_collected_properties.end()) return;
  Usage usage;
  double raw_bytes = 0;
  std::istringstream(property->second) >> raw_bytes >> usage.bytes >> usage.rows >>
      usage.tombstones;
  const double compression = double(properties.data_size) /
                             double(properties.raw_key_size + properties.raw_value_size + 1);
  usage.bytes += int64_t(raw_bytes * std::min(compression, 1.0));
  if (tables_.emplace(std::filesystem::path(path).filename().string(), usage).second)
    add_to_total(usage, 1);
}

// Assumes that each tombstone hides one row of average size.
void LogSizeMonitor::add_to_total(const Usage& usage, int sign) {
  total_.bytes += sign * usage.bytes;
  total_.rows += sign * usage.rows;
  total_.tombstones += sign * usage.tombstones;
  const int64_t live_rows = total_.rows - total_.tombstones;
  bytes_ =
      live_rows <= 0 ? 0 : uint64_t(double(total_.bytes) * double(live_rows) / double(total_.rows));
}

}  // namespace vordb::io
