// Entries are merged as they arrive, and their dots are added to the clock. A final batch merges
// each local entry that the snapshot lacks with an absent entry (as of the snapshot's clock base),
// stores the rest of the snapshot's dot log, and joins its clock. If the clock were joined earlier,
// an aborted session would lose the removals that the snapshot contains.
#include "core/vnode/snapshot_receiver.h"

#include <string_view>
#include <utility>

#include "core/base/assert.h"
#include "core/crdt/merge.h"
#include "core/env/vnode_knobs.h"
#include "core/env/vnode_sites.h"
#include "core/storage/codec.h"
#include "core/vnode/acknowledgements.h"
#include "core/vnode/agreement.h"
#include "core/vnode/garbage_collector.h"
#include "core/vnode/merges.h"
#include "core/vnode/state/key_update.h"
#include "core/vnode/state/session_number.h"
#include "core/vnode/writes.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

using crdt::Dot;
using crdt::Entry;
using crdt::ReplicaId;

void SnapshotReceiver::consider(NodeNumber from) {
  SnapshotReception& reception = vnode.reception;
  const PeerView* peer = vnode.peers.find(from);
  reception.want(0);
  if (reception.under_way() || vnode.corrupt() || vnode.gone()) return;
  if (!(vnode.roles.serves() || vnode.lacks_the_rest()) || !peer) return;
  if (vnode.clock.covers(peer->clock) && !turn.env.buggify(VnodeSite::kFetchesAnyway)) return;
  if (turn.fetches >= turn.env.knobs.vnode.fetches_max ||
      turn.env.buggify(VnodeSite::kFetchesLater))
    return reception.want(from);
  ++turn.fetches;
  VORDB_ASSERT(turn.fetches <= turn.env.knobs.vnode.fetches_max,
               "the number of incoming snapshots per shard must not exceed fetches_max");
  reception.begin(from, new_session(turn.env.random));
  ask();
}

void SnapshotReceiver::ask() {
  pb::PeerMessage message;
  vnode.reception.ask(turn.env.clock.monotonic_us(), message.mutable_snapshot_pull());
  if (turn.env.buggify(VnodeSite::kPullTwice)) send(vnode.reception.from(), message);
  send(vnode.reception.from(), message);
}

void SnapshotReceiver::take_in(const pb::SnapshotPart& part, const ReplicaId& from) {
  SnapshotReception& reception = vnode.reception;
  if (!reception.expects(part, from.node)) return;
  if (reception.is_ended_by(part, from) || turn.env.buggify(VnodeSite::kFetchEnds)) return end();
  if (!reception.begin_part(part, from)) return;
  MergeTask common;
  common.from = from;
  common.base = reception.rest().base;
  common.hlc = Hlc{part.updates().hlc()};
  common.background = true;
  common.fetch = part.receiver_session();
  turn.metrics.exchanged.received_bytes += part.ByteSizeLong();
  for (const pb::KeyUpdate& key : part.updates().keys()) {
    turn.metrics.exchanged.received_entries += uint64_t(key.entries_size());
    // For example, the bucket is not known here yet, so its data cannot be stored.
    if (!Merges(*this).take_in_key(key, common)) return end();
  }
  for (const pb::TokenAnswer& answer : part.answers()) {
    Acknowledgements(*this).remember_answer({answer.token(), from_pb(answer.answer())});
  }
  for (const pb::KeyUpdate& update : part.log()) settle_merged(update);
  if (!reception.take_log(part, vnode.roles.epoch, vnode.clock)) return end();
  // The shard's incoming snapshots share the configured rate.
  const uint64_t rate = turn.options.handoff_bytes_per_s;
  const uint64_t cost_us = rate == 0 ? 0 : part.ByteSizeLong() * 1'000'000 * turn.fetches / rate;
  reception.end_part(part.last(), turn.env.clock.monotonic_us() + cost_us);
  if (part.last()) {
    vnode.tasks.hold();
    return advance();
  }
  if (cost_us < kPulseUs) ask();
}

void SnapshotReceiver::settle_merged(const pb::KeyUpdate& update) {
  std::vector<LoggedDot> dots;
  if (!turn.configuration.bucket(update.bucket_id()) || !take_dots(update, &dots)) return;
  const KeyTask task = KeyTask::of(update.bucket_id(), update.key());
  for (const LoggedDot& logged : dots) {
    if (vnode.clock.contains(logged.dot) || !vnode.reception.can_settle(task, logged)) continue;
    Writes(*this).settle(logged.dot);
    if (logged.answer) Acknowledgements(*this).remember_answer(*logged.answer);
    Writes(*this).write_log(task, logged);
  }
}

void SnapshotReceiver::pulse() {
  SnapshotReception& reception = vnode.reception;
  if (reception.wanted() != 0) consider(reception.wanted());
  if (!reception.under_way()) return;
  if (reception.is_ending()) return advance();
  const VnodeKnobs& knobs = turn.env.knobs.vnode;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const bool gone = !contains(vnode.roles.others, reception.from());
  // A corrupt vnode accepts no parts.
  if (gone || vnode.corrupt() || reception.is_unanswered(now_us, knobs)) return end();
  if (reception.must_ask(now_us, knobs) || turn.env.buggify(VnodeSite::kPullsAtOnce)) ask();
}

void SnapshotReceiver::advance() {
  if (!vnode.reception.is_ending() || !vnode.tasks.keys_idle() || !vnode.uncommitted.empty())
    return;
  if (vnode.reception.begin_comparison())
    go_on(FetchScanTask{table_begin(vnode.id, Table::kEntries)}, nullptr);
}

void SnapshotReceiver::go_on(FetchScanTask task, ReadResult* arrived) {
  for (;;) {
    const auto request = [&] {
      ReadRequest page = whole(Table::kEntries);
      page.begin = task.from;
      page.limit_records = uint32_t(turn.env.knobs.vnode.fetch_scan_records);
      return page;
    };
    const std::optional<ReadResult> result = next_result(task, arrived, request);
    if (!result) return;
    absl::Status status = result->status;
    for (const Record& record : result->records) {
      const std::string_view name = std::string_view(record.key).substr(kTablePrefixBytes);
      if (!status.ok() || vnode.reception.has_merged(name)) continue;
      vnode.reception.add_surplus(name, decode(record, &status));
    }
    note_damage(status);
    if (!status.ok()) return end();
    if (!result->more) return finish();
    task.from = result->records.back().key + '\0';
  }
}

void SnapshotReceiver::finish() {
  // If the sender was retired meanwhile, some of its data may have been rejected.
  const bool refused = retired(vnode.reception.sender(), vnode.status.fence, turn.configuration);
  if (refused || !vnode.reception.is_whole()) return end();
  const SnapshotRest rest = vnode.reception.end();
  --turn.fetches;
  ++turn.metrics.exchanged.received_snapshots;
  const crdt::VersionVector base_before = vnode.clock.base();
  CommitGroup& group = open();
  change_status().complete = true;
  settle_log(rest);
  group.joined.join(rest.clock);
  vnode.clock.join(rest.clock);
  // Adopt the sender's seals too, because the clock base is the only trace of a removed entry.
  Agreement(*this).fill(rest.base);
  const crdt::VersionVector base_after = vnode.clock.base();
  static const Entry kAbsent;
  for (const auto& [raw, entry] : rest.surplus) {
    EntryName name;
    crdt::EntryKind kind;
    if (!parse_entry_name(raw, &name) || !crdt::parse_kind(name.subkey, &kind)) continue;
    const KeyTask task = KeyTask::of(name.bucket, name.key);
    Entry after = crdt::merge(kind, {*entry, base_before}, {kAbsent, rest.base});
    after.context.strip(base_after);
    if (after != *entry)
      Writes(*this).write_entry(task, name.subkey, entry.get(), std::move(after));
  }
  GarbageCollector(*this).begin_strips();
  vnode.tasks.release();
}

// Adds and logs the dots that arrived without entries: removals, void dots, and dots of oversized
// keys. Without their log records, this owner could not forward the dots in its new clock (D16).
void SnapshotReceiver::settle_log(const SnapshotRest& rest) {
  for (const CausalDelta::Key& key : rest.log) {
    const KeyTask task = KeyTask::of(key.bucket, key.key);
    for (const LoggedDot& logged : key.dots) {
      if (vnode.clock.contains(logged.dot)) continue;
      if (turn.configuration.bucket(key.bucket) == nullptr) {
        Writes(*this).settle_void(logged.dot);
        continue;
      }
      Writes(*this).settle(logged.dot);
      Writes(*this).write_log(task, logged);
    }
  }
  for (const Dot& dot : rest.voids) Writes(*this).settle_void(dot);
}

void SnapshotReceiver::end() {
  vnode.reception.end();
  --turn.fetches;
  vnode.tasks.release();
}

}  // namespace vordb::vnode
