#include "core/vnode/state/dot_log.h"

#include <utility>

#include "core/base/assert.h"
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
  return touched_prefix(bucket, key, subkey) + dot_name(dot);
}

std::string purge_name(BucketId bucket, std::string_view key, const crdt::Dot& dot) {
  return key_begin(bucket, key) + dot_name(dot);
}

}  // namespace

LoggedDot logged_dot(const crdt::Dot& dot, const pb::DotRecord& record) {
  LoggedDot logged;
  logged.dot = dot;
  logged.subkeys.assign(record.subkeys().begin(), record.subkeys().end());
  logged.purge = record.purge();
  if (!record.token().empty()) logged.stored_result = {record.token(), from_pb(record.result())};
  return logged;
}

void DotLog::write(BucketId bucket, std::string_view key, const LoggedDot& logged, Family family,
                   CommitGroup& group) {
  StackArena<kDotRecordBytes> arena;
  pb::DotRecord& record = *arena.make<pb::DotRecord>();
  record.set_bucket_id(bucket);
  record.set_key(std::string(key));
  for (const std::string& subkey : logged.subkeys) record.add_subkeys(subkey);
  if (logged.stored_result) {
    record.set_token(logged.stored_result->first);
    to_pb(logged.stored_result->second, record.mutable_result());
  }
  record.set_purge(logged.purge);
  const std::string row_key = row(id_, Table::kDots, dot_name(logged.dot));
  group.batch.put(family, row_key, encode_record(row_key, record));
  for (const std::string& subkey : logged.subkeys) {
    group.batch.put(family,
                    row(id_, Table::kTouched, touched_name(bucket, key, subkey, logged.dot)), {});
  }
  if (logged.purge) {
    group.batch.put(family, row(id_, Table::kPurges, purge_name(bucket, key, logged.dot)), {});
    ++purges_;
  }
  --group.unlogged;
}

void DotLog::write_void(const crdt::Dot& dot, Family family, CommitGroup& group) {
  pb::DotRecord record;
  record.set_is_void(true);
  const std::string row_key = row(id_, Table::kDots, dot_name(dot));
  group.batch.put(family, row_key, encode_record(row_key, record));
  --group.unlogged;
}

void DotLog::erase(const crdt::Dot& dot, const pb::DotRecord& record, Family family, Batch& batch) {
  batch.erase(family, row(id_, Table::kDots, dot_name(dot)));
  for (const std::string& subkey : record.subkeys()) {
    batch.erase(family, row(id_, Table::kTouched,
                            touched_name(record.bucket_id(), record.key(), subkey, dot)));
  }
  if (!record.purge()) return;
  batch.erase(family, row(id_, Table::kPurges, purge_name(record.bucket_id(), record.key(), dot)));
  VORDB_ASSERT(purges_ > 0, "an erased purge record must have been counted");
  --purges_;
}

KeyRange DotLog::purge_range(BucketId bucket, std::string_view key) const {
  return {row(id_, Table::kPurges, key_begin(bucket, key)),
          row(id_, Table::kPurges, key_end(bucket, key))};
}

std::vector<KeyRange> DotLog::data_ranges(BucketId bucket, std::string_view key) const {
  const std::string deadline =
      row(id_, Table::kTouched, touched_prefix(bucket, key, crdt::meta_subkey()));
  return {{row(id_, Table::kTouched, key_begin(bucket, key)), deadline},
          {prefix_end(deadline), row(id_, Table::kTouched, key_end(bucket, key))}};
}

KeyRange DotLog::untrimmed_range(const crdt::Dot& last) const {
  return {row(id_, Table::kDots, dot_name({last.replica, trimmed_.get(last.replica) + 1})),
          row(id_, Table::kDots, dot_name({last.replica, last.counter + 1}))};
}

}  // namespace vordb::vnode
