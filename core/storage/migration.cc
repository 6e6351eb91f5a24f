#include "core/storage/migration.h"

#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "core/base/big_endian.h"
#include "core/storage/record_keys.h"

namespace vordb {

namespace {

// It differs from format 9 in the names of Table::kEntryDots, which contain a subkey of any length.
constexpr uint32_t kLiteralIndexFormat = 6;

// Returns the name of an index row in the current format, which it may have already.
std::string current_index_row(std::string_view row) {
  constexpr size_t kKeyOffset = vnode::kTablePrefixBytes + sizeof(BucketId) + 4;
  if (row.size() < kKeyOffset) return std::string(row);
  const size_t length_offset = kKeyOffset + read_big_endian<uint32_t>(row.substr(kKeyOffset - 4));
  if (row.size() < length_offset + 4 + vnode::kDotNameBytes) return std::string(row);
  const size_t dot_offset = row.size() - vnode::kDotNameBytes;
  const std::string_view subkey = row.substr(length_offset + 4, dot_offset - length_offset - 4);
  if (subkey.size() != read_big_endian<uint32_t>(row.substr(length_offset)))
    return std::string(row);
  return std::string(row.substr(0, length_offset))
      .append(vnode::indexed_subkey(subkey))
      .append(row.substr(dot_offset));
}

absl::Status migrate_index(Disk& disk, PlacementId id, Family family) {
  ReadRequest page{.family = family,
                   .begin = vnode::table_begin(id, vnode::Table::kEntryDots),
                   .end = vnode::table_end(id, vnode::Table::kEntryDots),
                   .limit_records = 10'000,
                   .limit_bytes = 8 << 20};
  for (;;) {
    const ReadResult rows = disk.read_at_start(page);
    if (!rows.status.ok()) return rows.status;
    Batch batch;
    for (const Record& row : rows.records) {
      const std::string current = current_index_row(row.key);
      if (current == row.key) continue;
      batch.erase(family, row.key);
      batch.put(family, current, {});
    }
    if (!batch.empty()) {
      if (absl::Status status = disk.commit_at_start(batch); !status.ok()) return status;
    }
    if (!rows.more) return absl::OkStatus();
    page.begin = rows.records.back().key + '\0';
  }
}

}  // namespace

absl::Status check_data_format(const pb::NodeRecord& node) {
  if (node.format() == kDataFormat || node.format() == kLiteralIndexFormat) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the data directory has format version ", node.format(), ", but this binary opens versions ",
      kLiteralIndexFormat, " and ", kDataFormat,
      node.format() > kDataFormat
          ? "; upgrade VorDB"
          : ". Run `vordb-cli dump` against the version that wrote it, and `vordb-cli load` "
            "against this version with an empty data_dir"));
}

absl::Status migrate_records(Disk& disk, pb::NodeRecord& node) {
  if (node.format() != kLiteralIndexFormat) return absl::OkStatus();
  for (uint8_t n = 1; n <= 9; ++n) {
    for (uint32_t partition = 0; partition < node.ring_size(); ++partition) {
      const PlacementId id{n, uint16_t(partition)};
      const Family family = vnode::data_family(id, uint16_t(node.column_families()));
      if (absl::Status status = migrate_index(disk, id, family); !status.ok()) return status;
    }
  }
  node.set_format(kDataFormat);
  return absl::OkStatus();
}

}  // namespace vordb
