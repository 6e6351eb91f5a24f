#include "core/vnode/state/dot_log.h"

#include <utility>

#include "core/base/stack_arena.h"
#include "core/crdt/entry.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/vnode/state/commit_group.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

namespace {

// Arena size that fits a typical record. Larger records allocate from the heap.
constexpr size_t kDotRecordBytes = 1024;

std::string row(PlacementId id, Table table, std::string name) {
  return table_begin(id, table) + std::move(name);
}

std::string touched_name(BucketId bucket, std::string_view key, std::string_view subkey,
                         const crdt::Dot& dot) {
  return entry_dots_prefix(bucket, key, subkey) + dot_name(dot);
}

std::string purge_name(BucketId bucket, std::string_view key, const crdt::Dot& dot) {
  return key_begin(bucket, key) + dot_name(dot);
}

}  // namespace

LoggedDot decode_logged_dot(const crdt::Dot& dot, const pb::DotRecord& record) {
  LoggedDot logged_dot;
  logged_dot.dot = dot;
  logged_dot.subkeys.assign(record.subkeys().begin(), record.subkeys().end());
  logged_dot.is_purge = record.purge();
  if (!record.token().empty())
    logged_dot.stored_result = {record.token(), from_pb(record.result())};
  return logged_dot;
}

void DotLog::write(BucketId bucket, std::string_view key, const LoggedDot& logged_dot,
                   Family family, CommitGroup& group) {
  StackArena<kDotRecordBytes> arena;
  pb::DotRecord& record = *arena.make<pb::DotRecord>();
  record.set_bucket_id(bucket);
  record.set_key(std::string(key));
  for (const std::string& subkey : logged_dot.subkeys) record.add_subkeys(subkey);
  if (logged_dot.stored_result) {
    record.set_token(logged_dot.stored_result->first);
    to_pb(logged_dot.stored_result->second, record.mutable_result());
  }
  record.set_purge(logged_dot.is_purge);
  const std::string row_key = row(id_, Table::kDots, dot_name(logged_dot.dot));
  group.batch.put(family, row_key, encode_record(row_key, record));
  for (const std::string& subkey : logged_dot.subkeys) {
    group.batch.put(
        family, row(id_, Table::kEntryDots, touched_name(bucket, key, subkey, logged_dot.dot)), {});
  }
  if (logged_dot.is_purge) {
    group.batch.put(family, row(id_, Table::kPurges, purge_name(bucket, key, logged_dot.dot)), {});
    ++purge_count_;
  }
  --group.unlogged_dots;
}

void DotLog::write_void(const crdt::Dot& dot, Family family, CommitGroup& group) {
  pb::DotRecord record;
  record.set_is_void(true);
  const std::string row_key = row(id_, Table::kDots, dot_name(dot));
  group.batch.put(family, row_key, encode_record(row_key, record));
  --group.unlogged_dots;
}

void DotLog::erase(const crdt::Dot& dot, const pb::DotRecord& record, Family family, Batch& batch) {
  batch.erase(family, row(id_, Table::kDots, dot_name(dot)));
  for (const std::string& subkey : record.subkeys()) {
    batch.erase(family, row(id_, Table::kEntryDots,
                            touched_name(record.bucket_id(), record.key(), subkey, dot)));
  }
  if (!record.purge()) return;
  batch.erase(family, row(id_, Table::kPurges, purge_name(record.bucket_id(), record.key(), dot)));
  if (purge_count_ > 0) --purge_count_;  // a damaged index may have lacked the row
}

KeyRange DotLog::purge_range(BucketId bucket, std::string_view key) const {
  return {row(id_, Table::kPurges, key_begin(bucket, key)),
          row(id_, Table::kPurges, key_end(bucket, key))};
}

KeyRange DotLog::key_range(BucketId bucket, std::string_view key) const {
  return {row(id_, Table::kEntryDots, key_begin(bucket, key)),
          row(id_, Table::kEntryDots, key_end(bucket, key))};
}

std::vector<KeyRange> DotLog::data_ranges(BucketId bucket, std::string_view key) const {
  // The meta entry holds the expiration time. The ranges lie before and after its rows.
  const std::string meta_row =
      row(id_, Table::kEntryDots, entry_dots_prefix(bucket, key, crdt::meta_subkey()));
  return {{row(id_, Table::kEntryDots, key_begin(bucket, key)), meta_row},
          {prefix_end(meta_row), row(id_, Table::kEntryDots, key_end(bucket, key))}};
}

KeyRange DotLog::untrimmed_range(const crdt::Dot& last) const {
  return {row(id_, Table::kDots, dot_name({last.replica, trimmed_through_.get(last.replica) + 1})),
          row(id_, Table::kDots, dot_name({last.replica, last.counter + 1}))};
}

}  // namespace vordb::vnode
