#include "core/vnode/state/journal.h"

#include <map>
#include <utility>
#include <vector>

#include "core/base/message_writer.h"
#include "core/base/tick.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/vnode/state/dot_log.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

namespace {

// Upper bound on the encoded size of a pb::JournalEntry without its record.
constexpr size_t kJournalEntryBytes = 96;
// Fewer records are erased one by one. Every read of the column family pays for each range deletion
// in the memtable, which a nearly idle node would take days to flush.
constexpr uint64_t kMinRangeDeletionRecords = 64;

void append_journal_entry(PlacementId id, const crdt::Dot* dot, std::string_view record,
                          uint64_t trimmed_through, std::string& entries) {
  MessageWriter out(kJournalEntryBytes + record.size());
  out.write_message(1, [&] {
    out.write_uint64(5, trimmed_through);
    out.write_bytes(4, record);
    if (dot) write_dot(3, *dot, out);
    out.write_uint64(2, id.partition);
    out.write_uint64(1, id.n);
  });
  entries.append(out.output());
}

using JournalEntries = std::map<PlacementId, std::vector<pb::JournalEntry>>;

// Returns the entries of one shard's journal that no drop has cancelled.
absl::Status decode_journal(const std::vector<Record>& records, JournalEntries* entries) {
  uint64_t expected = 0;
  for (const Record& record : records) {
    uint16_t shard = 0;
    uint64_t sequence = 0;
    if (!parse_journal_key(record.key, &shard, &sequence))
      return absl::DataLossError("corrupt journal record: invalid key");
    if (&record != &records.front() && sequence != expected)
      return absl::DataLossError("journal record " + std::to_string(expected) + " is missing");
    expected = sequence + 1;
    pb::JournalRecord decoded;
    if (const absl::Status status = decode_record(record.key, record.value, &decoded); !status.ok())
      return absl::DataLossError("corrupt journal record: " + std::string(status.message()));
    for (pb::JournalEntry& entry : *decoded.mutable_entries()) {
      const PlacementId id{uint8_t(entry.replication_n()), uint16_t(entry.partition())};
      if (entry.has_dot()) {
        (*entries)[id].push_back(std::move(entry));
      } else {
        entries->erase(id);
      }
    }
  }
  return absl::OkStatus();
}

// The journal learns of a trim only with the next dot, so this also restores some log records that
// every owner has. They are trimmed again after the first announcements.
absl::Status replay_vnode(PlacementId id, const std::vector<pb::JournalEntry>& entries, Disk& disk,
                          Family family, Batch& batch) {
  const ReadResult rows = disk.read_at_start(stored_vnode_request(id));
  if (!rows.status.ok()) return rows.status;
  StoredVnode stored;
  if (absl::Status status = decode_stored_vnode(id, rows.records, &stored); !status.ok())
    return status;
  if (!stored.exists || stored.record.dropped())
    return absl::DataLossError("the journal has mutations of a vnode without a state record");
  const crdt::VnodeClock before = stored.clock;
  crdt::VersionVector trimmed;
  for (const pb::JournalEntry& entry : entries)
    trimmed.raise(from_pb(entry.dot().replica()), entry.trimmed_through());
  DotLog log(id);
  for (const pb::JournalEntry& entry : entries) {
    const crdt::Dot dot = from_pb(entry.dot());
    if (dot.counter == 0 || dot.counter > crdt::kMaxDotCounter ||
        (!trimmed.covers(dot) && !log.write_encoded(dot, entry.record(), family, batch)))
      return absl::DataLossError("corrupt journal record: invalid entry");
    stored.clock.add(dot);
  }
  for (const crdt::VnodeClock::Replica& replica : stored.clock.replicas()) {
    if (!before.covers(replica)) put_clock_row(id, replica, &batch);
  }
  return absl::OkStatus();
}

}  // namespace

void Journal::add(PlacementId id, const crdt::Dot& dot, std::string_view record,
                  uint64_t trimmed_through) {
  append_journal_entry(id, &dot, record, trimmed_through, entries_);
}

void Journal::add_drop(PlacementId id) {
  if (!empty())
    append_journal_entry(id, /*dot=*/nullptr, /*record=*/{}, /*trimmed_through=*/0, entries_);
}

void Journal::tick() {
  if (!empty()) segment_age_ms_ += kTickMs;
}

bool Journal::is_checkpoint_due(const VnodeKnobs& knobs, uint64_t sync_interval_ms) const {
  return segment_bytes_ >= knobs.journal_segment_bytes ||
         segment_age_ms_ > knobs.journal_segment_intervals * sync_interval_ms;
}

bool Journal::is_checkpoint_near(const VnodeKnobs& knobs, uint64_t sync_interval_ms) const {
  return segment_age_ms_ + sync_interval_ms > knobs.journal_segment_intervals * sync_interval_ms;
}

// This turn's record belongs to the new segment, because more entries may yet be added to it.
void Journal::checkpoint() {
  erase_end_ = segment_begin_;
  segment_begin_ = next_sequence_;
  ++segment_;
  segment_bytes_ = segment_age_ms_ = 0;
}

void Journal::flush(uint16_t shard, Batch& batch) {
  if (erase_end_ - erase_begin_ >= kMinRangeDeletionRecords) {
    batch.erase_range(kMetaFamily, journal_key(shard, erase_begin_),
                      journal_key(shard, erase_end_));
    erase_begin_ = erase_end_;
  }
  while (erase_begin_ != erase_end_) batch.erase(kMetaFamily, journal_key(shard, erase_begin_++));
  if (entries_.empty()) return;
  segment_bytes_ += entries_.size();
  const std::string key = journal_key(shard, next_sequence_++);
  append_checksum(key, entries_);
  batch.put(kMetaFamily, key, entries_);
  entries_.clear();
}

absl::Status replay_journals(Disk& disk, uint16_t column_families) {
  for (std::string begin = journals_begin();;) {
    ReadRequest request{.begin = begin, .end = journals_end()};
    ReadResult found = disk.read_at_start(request);
    if (!found.status.ok() || found.records.empty()) return found.status;
    uint16_t shard = 0;
    uint64_t sequence = 0;
    if (!parse_journal_key(found.records[0].key, &shard, &sequence))
      return absl::DataLossError("corrupt journal record: invalid key");
    request.end = begin = journal_key(shard, UINT64_MAX) + '\0';
    request.limit_records = UINT32_MAX;
    found = disk.read_at_start(request);
    JournalEntries entries;
    absl::Status status = found.status;
    if (status.ok()) status = decode_journal(found.records, &entries);
    Batch batch;
    for (const auto& [id, of_vnode] : entries) {
      if (status.ok())
        status = replay_vnode(id, of_vnode, disk, data_family(id, column_families), batch);
    }
    batch.erase_range(kMetaFamily, request.begin, request.end);
    if (status.ok()) status = disk.commit_at_start(batch);
    if (!status.ok()) return status;
  }
}

}  // namespace vordb::vnode
