#include "sim/machine/journal_reader.h"

#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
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

}  // namespace vordb::sim
