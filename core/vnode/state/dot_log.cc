#include "core/vnode/state/dot_log.h"

#include <utility>

#include "core/base/message_writer.h"
#include "core/base/stack_arena.h"
#include "core/crdt/entry.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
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

std::string encode_dot_record(BucketId bucket, std::string_view key, const LoggedDot& logged_dot) {
  const auto& subkeys = logged_dot.subkeys;
  std::string result;
  size_t bytes = key.size() + (subkeys.size() + 5) * 2 * kMaxVarintBytes;
  for (const std::string& subkey : subkeys) bytes += subkey.size();
  if (logged_dot.stored_result) {
    pb::StoredResult stored;
    to_pb(logged_dot.stored_result->second, &stored);
    result = stored.SerializeAsString();
    bytes += result.size() + logged_dot.stored_result->first.size();
  }
  MessageWriter out(bytes);
  out.write_uint64(7, logged_dot.is_purge);
  out.write_bytes(5, result);
  if (logged_dot.stored_result) out.write_bytes(4, logged_dot.stored_result->first);
  for (auto subkey = subkeys.rbegin(); subkey != subkeys.rend(); ++subkey)
    out.write_repeated_bytes(3, *subkey);
  out.write_bytes(2, key);
  out.write_uint64(1, bucket);
  return std::string(out.output());
}

void DotLog::recover(size_t purge_count, const crdt::VnodeClock& clock) {
  purge_count_ = purge_count;
  for (const crdt::VnodeClock::Replica& replica : clock.replicas())
    highest_rows_.raise(replica.id, clock.highest_of(replica.id));
}

void DotLog::write(BucketId bucket, std::string_view key, const LoggedDot& logged_dot,
                   std::string encoded, Family family, Batch& batch) {
  const std::string row_key = row(id_, Table::kDots, dot_name(logged_dot.dot));
  append_checksum(row_key, encoded);
  batch.put(family, row_key, encoded);
  for (const std::string& subkey : logged_dot.subkeys) {
    batch.put(family,
              row(id_, Table::kEntryDots, touched_name(bucket, key, subkey, logged_dot.dot)), {});
  }
  if (logged_dot.is_purge) {
    batch.put(family, row(id_, Table::kPurges, purge_name(bucket, key, logged_dot.dot)), {});
    ++purge_count_;
  }
  highest_rows_.raise(logged_dot.dot);
}

bool DotLog::write_encoded(const crdt::Dot& dot, const std::string& encoded, Family family,
                           Batch& batch) {
  StackArena<kDotRecordBytes> arena;
  pb::DotRecord& record = *arena.make<pb::DotRecord>();
  if (!record.ParseFromString(encoded)) return false;
  write(record.bucket_id(), record.key(), decode_logged_dot(dot, record), encoded, family, batch);
  return true;
}

void DotLog::write_void(const crdt::Dot& dot, Family family, Batch& batch) {
  pb::DotRecord record;
  record.set_is_void(true);
  const std::string row_key = row(id_, Table::kDots, dot_name(dot));
  batch.put(family, row_key, encode_record(row_key, record));
  highest_rows_.raise(dot);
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

void DotLog::trim_without_rows(const crdt::VersionVector& acknowledged) {
  for (const auto& [replica, counter] : acknowledged.components()) {
    if (highest_rows_.get(replica) <= trimmed_through_.get(replica))
      trimmed_through_.raise(replica, counter);
  }
}

KeyRange DotLog::untrimmed_range(const crdt::Dot& last) const {
  return {row(id_, Table::kDots, dot_name({last.replica, trimmed_through_.get(last.replica) + 1})),
          row(id_, Table::kDots, dot_name({last.replica, last.counter + 1}))};
}

}  // namespace vordb::vnode
