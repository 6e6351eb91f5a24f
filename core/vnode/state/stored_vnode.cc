#include "core/vnode/state/stored_vnode.h"

#include <string>

#include "core/base/big_endian.h"
#include "core/base/sort_unique.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace vordb::vnode {

namespace {

std::vector<crdt::ReplicaId> changed_replicas(const CommitGroup& group,
                                              const std::vector<crdt::ReplicaId>& stale_rows,
                                              const crdt::ReplicaId& skipped_replica) {
  std::vector<crdt::ReplicaId> changed;
  const auto add = [&](const crdt::ReplicaId& id) {
    if (id != skipped_replica && (changed.empty() || changed.back() != id)) changed.push_back(id);
  };
  for (const crdt::ReplicaId& id : stale_rows) add(id);
  // The clock grows by single dots, by closing gaps left by lost dots, and by a received snapshot.
  for (const crdt::Dot& dot : group.dots) add(dot.replica);
  for (const crdt::Dot& base : group.sealed_bases) add(base.replica);
  for (const crdt::VnodeClock::Replica& joined : group.snapshot_clock.replicas()) add(joined.id);
  sort_unique(changed);
  return changed;
}

}  // namespace

absl::Status StoredVnode::add_record(PlacementId id, const Record& from) {
  if (from.key == vnode_state_key(id)) {
    exists = true;
    return decode_record(from.key, from.value, &record);
  }
  pb::ReplicaClock row;
  absl::Status opened = decode_record(from.key, from.value, &row);
  if (!opened.ok()) return opened;
  const crdt::ReplicaId replica = from_pb(row.replica());
  if (!exists || from.key != clock_row_key(id, replica)) {
    return absl::DataLossError("corrupt vnode clock record: invalid key");
  }
  join_from_pb(row, &clock);
  return absl::OkStatus();
}

ReadRequest stored_vnode_request(PlacementId id) {
  ReadRequest request;
  request.family = kMetaFamily;
  request.begin = vnode_state_key(id);
  request.end = prefix_end(request.begin);
  request.limit_records = UINT32_MAX;
  return request;
}

absl::Status decode_stored_vnode(PlacementId id, const std::vector<Record>& records,
                                 StoredVnode* stored) {
  for (const Record& record : records) {
    absl::Status status = stored->add_record(id, record);
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

void put_clock_row(PlacementId id, const crdt::VnodeClock::Replica& replica, Batch* batch) {
  const std::string key = clock_row_key(id, replica.id);
  batch->put(kMetaFamily, key, encode_clock_row(key, replica));
}

void put_clock_rows(PlacementId id, const crdt::VnodeClock& clock, const CommitGroup& group,
                    const std::vector<crdt::ReplicaId>& stale_rows,
                    const crdt::ReplicaId& skipped_replica, Batch* batch) {
  for (const crdt::ReplicaId& changed : changed_replicas(group, stale_rows, skipped_replica)) {
    if (const crdt::VnodeClock::Replica* replica = clock.find(changed)) {
      put_clock_row(id, *replica, batch);
    }
  }
}

void put_record(PlacementId id, const pb::VnodeState& record, Batch* batch) {
  const std::string key = vnode_state_key(id);
  batch->put(kMetaFamily, key, encode_record(key, record));
}

void erase_stored_vnode(PlacementId id, Batch* batch) {
  const std::string begin = vnode_state_key(id);
  batch->erase_range(kMetaFamily, begin, prefix_end(begin));
}

}  // namespace vordb::vnode
