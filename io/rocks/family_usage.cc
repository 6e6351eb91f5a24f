#include "io/rocks/family_usage.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "rocksdb/db.h"
#include "rocksdb/table_properties.h"

namespace vordb::io {
namespace {

// The name of a property is this prefix and the start of a range. Its value is the end.
constexpr std::string_view kRangeProperty = "vordb.deleted-range.";

using KeyRanges = std::map<std::string, std::string>;

void add_key_range(KeyRanges& ranges, const std::string& begin, const std::string& end) {
  std::string& known_end = ranges[begin];
  known_end = std::max(known_end, end);
}

class DeletedRangeCollector : public rocksdb::TablePropertiesCollector {
 public:
  const char* Name() const override { return "DeletedRangeCollector"; }
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber, uint64_t) override {
    if (type == rocksdb::kEntryRangeDeletion)
      add_key_range(ranges_, std::string(kRangeProperty) + key.ToString(), value.ToString());
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    properties->merge(ranges_);
    return rocksdb::Status::OK();
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  KeyRanges ranges_;
};

class DeletedRangeCollectorFactory : public rocksdb::TablePropertiesCollectorFactory {
 public:
  const char* Name() const override { return "DeletedRangeCollectorFactory"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context) override {
    return new DeletedRangeCollector;
  }
};

void measure_deleted_ranges(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                            const KeyRanges& ranges, FamilyUsage& usage) {
  const auto bytes_in = [&](const std::string& begin, const std::string& end) {
    const rocksdb::Range range(begin, end);
    uint64_t bytes = 0;
    return db.GetApproximateSizes(family, &range, 1, &bytes).ok() ? bytes : 0;
  };
  if (ranges.empty()) return;
  for (const auto& [begin, end] : ranges) {
    if (end <= usage.span_end) continue;
    usage.deleted_range_bytes += bytes_in(std::max(begin, usage.span_end), end);
    usage.span_end = end;
  }
  usage.span_begin = ranges.begin()->first;
  usage.span_bytes = bytes_in(usage.span_begin, usage.span_end);
}

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> new_deleted_range_collector() {
  return std::make_shared<DeletedRangeCollectorFactory>();
}

std::optional<FamilyUsage> measure_family(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  using Properties = rocksdb::DB::Properties;
  const auto property = [&](const std::string& name) {
    uint64_t value = 0;
    return db.GetIntProperty(family, name, &value) ? value : 0;
  };
  FamilyUsage usage;
  usage.table_bytes = property(Properties::kCurSizeAllMemTables);
  usage.records = property(Properties::kNumEntriesActiveMemTable) +
                  property(Properties::kNumEntriesImmMemTables);
  usage.tombstones = property(Properties::kNumDeletesActiveMemTable) +
                     property(Properties::kNumDeletesImmMemTables);
  usage.unflushed_tombstones = usage.tombstones;

  // ColumnFamilyMetaData has record counts too, but RocksDB fills them in for some tables only.
  rocksdb::TablePropertiesCollection tables;
  if (!db.GetPropertiesOfAllTables(family, &tables).ok()) return std::nullopt;
  KeyRanges ranges;
  for (const auto& [path, table] : tables) {
    usage.records += table->num_entries;
    usage.tombstones += table->num_deletions;
    for (const auto& [name, end] : table->user_collected_properties) {
      if (name.starts_with(kRangeProperty))
        add_key_range(ranges, name.substr(kRangeProperty.size()), end);
    }
  }
  measure_deleted_ranges(db, family, ranges, usage);

  rocksdb::ColumnFamilyMetaData files;
  db.GetColumnFamilyMetaData(family, &files);
  usage.table_bytes += files.size;
  for (const rocksdb::BlobMetaData& file : files.blob_files) {
    usage.live_bytes_by_blob_file.push_back(file.total_blob_bytes - file.garbage_blob_bytes);
    usage.live_blob_bytes += usage.live_bytes_by_blob_file.back();
    usage.dead_blob_bytes += file.garbage_blob_bytes;
  }
  return usage;
}

}  // namespace vordb::io
