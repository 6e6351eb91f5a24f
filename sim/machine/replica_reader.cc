#include "sim/machine/replica_reader.h"

#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/storage.pb.h"

namespace vordb::sim {

std::optional<std::map<PlacementId, crdt::VnodeClock>> journaled_dots(const SimDiskImage& disk) {
  const SimRecordStore::RecordSet& records = disk.records().family(kMetaFamily);
  const std::string end = vnode::journals_end();
  std::map<PlacementId, crdt::VnodeClock> dots;
  pb::JournalRecord record;
  for (auto at = records.lower_bound(vnode::journals_begin());
       at != records.end() && (*at)->key < end; ++at) {
    if ((*at)->corruption != RecordCorruption::kNone ||
        !decode_record((*at)->key, (*at)->value, &record).ok())
      return std::nullopt;
    for (const pb::JournalEntry& entry : record.entries()) {
      crdt::VnodeClock& clock = dots[{uint8_t(entry.replication_n()), uint16_t(entry.partition())}];
      if (entry.has_dot()) {
        clock.add(from_pb(entry.dot()));
      } else {
        clock = {};
      }
    }
  }
  return dots;
}

std::map<PlacementId, crdt::VnodeClock> stored_clocks(const SimDiskImage& disk) {
  std::map<PlacementId, std::optional<vnode::StoredVnode>> vnodes;
  for (const SimRecordStore::RecordPtr& record : disk.records().family(kMetaFamily)) {
    PlacementId id;
    if (!vnode::parse_vnode_key(record->key, &id)) continue;
    auto& stored = vnodes.try_emplace(id, vnode::StoredVnode{}).first->second;
    if (stored && !stored->add_record(id, {record->key, record->value}).ok()) stored.reset();
  }
  auto journaled = journaled_dots(disk);
  std::map<PlacementId, crdt::VnodeClock> clocks;
  for (auto& [id, stored] : vnodes) {
    if (!stored || stored->record.dropped()) continue;
    if (journaled) stored->clock.join((*journaled)[id]);
    clocks.emplace(id, std::move(stored->clock));
  }
  return clocks;
}

std::vector<const SimRecord*> stored_entries(const SimRecordStore& records, PlacementId id) {
  const SimRecordStore::RecordSet& family =
      records.family(vnode::data_family(id, records.family_count() - 1));
  const std::string end = vnode::table_end(id, vnode::Table::kEntries);
  std::vector<const SimRecord*> entries;
  for (auto at = family.lower_bound(vnode::table_begin(id, vnode::Table::kEntries));
       at != family.end() && (*at)->key < end; ++at)
    entries.push_back(at->get());
  return entries;
}

}  // namespace vordb::sim
