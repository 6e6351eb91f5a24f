#include "sim/machine/replica_reader.h"

#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/storage.pb.h"

namespace vordb::sim {

namespace {

// Returns false at the first corrupt record.
template <typename Visit>
bool for_each_journal_entry(const SimDiskImage& disk, const Visit& visit) {
  const SimRecordStore::RecordSet& records = disk.records().family(kMetaFamily);
  const std::string end = vnode::journals_end();
  pb::JournalRecord record;
  for (auto at = records.lower_bound(vnode::journals_begin());
       at != records.end() && (*at)->key < end; ++at) {
    if ((*at)->corruption != RecordCorruption::kNone ||
        !decode_record((*at)->key, (*at)->value, &record).ok())
      return false;
    for (const pb::JournalEntry& entry : record.entries())
      visit(PlacementId{uint8_t(entry.replication_n()), uint16_t(entry.partition())}, entry);
  }
  return true;
}

std::vector<const SimRecord*> table_records(const SimRecordStore& records, PlacementId id,
                                            vnode::Table table) {
  const SimRecordStore::RecordSet& family =
      records.family(vnode::data_family(id, records.family_count() - 1));
  const std::string end = vnode::table_end(id, table);
  std::vector<const SimRecord*> found;
  for (auto at = family.lower_bound(vnode::table_begin(id, table));
       at != family.end() && (*at)->key < end; ++at)
    found.push_back(at->get());
  return found;
}

}  // namespace

std::optional<std::map<PlacementId, crdt::VnodeClock>> journaled_dots(const SimDiskImage& disk) {
  std::map<PlacementId, crdt::VnodeClock> dots;
  const auto add = [&](PlacementId id, const pb::JournalEntry& entry) {
    if (entry.has_dot()) {
      dots[id].add(from_pb(entry.dot()));
    } else {
      dots[id] = {};
    }
  };
  if (!for_each_journal_entry(disk, add)) return std::nullopt;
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

std::map<crdt::Dot, std::pair<BucketId, std::string>> logged_keys(const SimDiskImage& disk,
                                                                  PlacementId id) {
  std::map<crdt::Dot, std::pair<BucketId, std::string>> keys;
  pb::DotRecord logged;
  const auto add = [&](const crdt::Dot& dot) {
    if (!logged.is_void()) keys[dot] = {logged.bucket_id(), logged.key()};
  };
  for_each_journal_entry(disk, [&](PlacementId owner, const pb::JournalEntry& entry) {
    if (owner != id) return;
    if (!entry.has_dot()) return keys.clear();
    if (logged.ParseFromString(entry.record())) add(from_pb(entry.dot()));
  });
  for (const SimRecord* record : table_records(disk.records(), id, vnode::Table::kDots)) {
    crdt::Dot dot;
    if (record->corruption == RecordCorruption::kNone &&
        vnode::parse_dot_name(record->key.substr(vnode::kTablePrefixBytes), &dot) &&
        decode_record(record->key, record->value, &logged).ok())
      add(dot);
  }
  return keys;
}

std::vector<const SimRecord*> stored_entries(const SimRecordStore& records, PlacementId id) {
  return table_records(records, id, vnode::Table::kEntries);
}

}  // namespace vordb::sim
