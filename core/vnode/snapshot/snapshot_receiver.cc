// Entries are merged as they arrive, and their dots are added to the clock. A final batch merges
// each local entry that the snapshot lacks with an absent entry (as of the snapshot's clock base),
// stores the rest of the snapshot's dot log, and joins its clock. If the clock were joined earlier,
// an aborted session would lose the removals that the snapshot contains.
#include "core/vnode/snapshot/snapshot_receiver.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "core/base/assert.h"
#include "core/crdt/merge.h"
#include "core/env/marks.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/replication/key_update.h"
#include "core/vnode/replication/stability_tracker.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

using crdt::Dot;
using crdt::Entry;
using crdt::ReplicaId;

namespace {

EntryName entry_name_of(const Record& record) {
  EntryName name;
  parse_entry_name(std::string_view(record.key).substr(kTablePrefixBytes), &name);
  return name;
}

}  // namespace

// D25. The nth new owner of a move copies from the nth owner that it replaces. After the cutover,
// those are draining. Returns `fallback` if there is no such source, or 0 if it has yet to
// announce.
NodeNumber SnapshotReceiver::choose_source(NodeNumber fallback) const {
  const Roles& roles = vnode.roles;
  if (vnode.status.is_complete || state_.has_aborted_ || !roles.is_serving()) return fallback;
  const std::vector<NodeNumber>& staying = roles.move_epoch != 0 ? roles.next_owners : roles.owners;
  std::vector<NodeNumber> outgoing;
  for (const NodeNumber peer : roles.site_peers) {
    const PeerView* view = vnode.peers.find(peer);
    const bool may_have_data =
        view ? view->is_complete && !vnode.clock.covers(view->clock) : contains(roles.owners, peer);
    if (!contains(staying, peer) && may_have_data && turn.is_available(peer) &&
        !contains(turn.blocked_peers, peer))
      outgoing.push_back(peer);
  }
  if (outgoing.empty()) return fallback;
  const size_t rank = std::ranges::count_if(roles.next_owners, [&](NodeNumber node) {
    return node < vnode.self.node && !contains(roles.owners, node);
  });
  const NodeNumber source = outgoing[rank % outgoing.size()];
  return vnode.peers.find(source) ? source : 0;
}

void SnapshotReceiver::maybe_fetch(NodeNumber offered) {
  const NodeNumber from = choose_source(offered);
  IncomingSnapshot& snapshot = state_.incoming_;
  const PeerView* peer = vnode.peers.find(from);
  snapshot.set_queued_source(0);
  if (snapshot.in_progress() || vnode.is_corrupt() || vnode.is_erased()) return;
  if (!(vnode.roles.is_serving() || vnode.needs_snapshot_to_drain()) || !peer) return;
  // The entries of an incomplete peer may have dots that its clock lacks.
  const bool is_partial = !peer->is_complete && !vnode.status.is_complete;
  if (!is_partial && vnode.clock.covers(peer->clock) &&
      !turn.env.buggify(VnodeFaultPoint::kForceSnapshotFetch))
    return;
  // Transfers from distant nodes mostly wait, and have their own limit.
  const VnodeKnobs& knobs = turn.env.knobs.vnode;
  const uint64_t limit =
      knobs.max_fetches + (distant_window(from) ? knobs.max_distant_transfers
                                                : turn.background_limits.distant_transfer_count());
  if (turn.incoming_snapshots >= limit || turn.env.buggify(VnodeFaultPoint::kDelaySnapshotFetch) ||
      !try_acquire_slot(from))
    return snapshot.set_queued_source(from);
  ++turn.incoming_snapshots;
  snapshot.begin(from, new_session_id(), is_partial);
  request_part();
}

bool SnapshotReceiver::try_acquire_slot(NodeNumber source) {
  const VnodeKnobs& knobs = turn.env.knobs.vnode;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  TransferWindow* window = distant_window(source);
  return !window || window->acquire(vnode.id, knobs.max_distant_transfers, now_us,
                                    now_us + knobs.fetch_retry_us + window->extra_timeout_us());
}

void SnapshotReceiver::request_part() {
  const NodeNumber source = state_.incoming_.source();
  // A request that has timed out is repeated even without a slot, so that the session can end.
  const std::optional<uint64_t> unanswered_us = state_.incoming_.requested_us();
  if (unanswered_us) record_transfer_latency(source, *unanswered_us);
  if (!try_acquire_slot(source) && !unanswered_us) return;
  pb::PeerMessage message;
  state_.incoming_.build_request(turn.env.clock.monotonic_us(), message.mutable_snapshot_pull());
  const TransferWindow* window = distant_window(source);
  message.mutable_snapshot_pull()->set_large(window && window->is_fast());
  if (turn.env.buggify(VnodeFaultPoint::kDuplicatePartRequest))
    send(state_.incoming_.source(), message);
  send(state_.incoming_.source(), message);
}

void SnapshotReceiver::receive(const pb::SnapshotPart& part, const ReplicaId& from) {
  IncomingSnapshot& snapshot = state_.incoming_;
  if (!snapshot.expects(part, from.node)) return;
  if (snapshot.should_abort(part, from) || turn.env.buggify(VnodeFaultPoint::kAbortSnapshotFetch))
    return abort_session();
  if (!snapshot.is_next_part(part)) return;
  if (const auto requested_us = snapshot.requested_us())
    record_transfer_latency(from.node, *requested_us);
  snapshot.begin_part(part, from);
  if (part.part() == 0 && !vnode.status.is_complete) record_copied_dots(from.node);
  MergeTask common;
  common.from = from;
  common.base = snapshot.tail().base;
  common.hlc = Hlc{part.updates().hlc()};
  common.is_background = true;
  common.snapshot_session_id = part.receiver_session();
  // The entries can outlive their dots only if a complete owner lacks those, which may be this one.
  common.must_forward =
      vnode.status.is_complete || std::ranges::any_of(vnode.roles.peers, [&](NodeNumber peer) {
        const PeerView* view =
            vnode.peers.find_current(peer, vnode.peer_context(turn.configuration));
        return peer != from.node && !(view && view->covered_dots().covers(snapshot.tail().clock));
      });
  turn.metrics.replication.snapshot_bytes_received += part.ByteSizeLong();
  for (const pb::KeyUpdate& key : part.updates().keys()) {
    turn.metrics.replication.snapshot_entries_received += uint64_t(key.entries_size());
    // For example, the bucket is not known here yet, so its data cannot be stored.
    if (!merger_.receive_key(key, common).ok()) return abort_session();
  }
  for (const pb::KeyedResult& result : part.results()) {
    ChangeWriter(*this).store_result({result.token(), from_pb(result.result())});
  }
  for (const pb::KeyUpdate& update : part.log()) add_merged_dots(update);
  if (!snapshot.buffer_log(part, vnode.roles.epoch, vnode.clock).ok()) return abort_session();
  // The shard's incoming snapshots share the configured rate.
  const uint64_t rate = turn.options.handoff_bytes_per_s;
  const uint64_t cost_us =
      rate == 0 ? 0 : part.ByteSizeLong() * 1'000'000 * turn.incoming_snapshots / rate;
  snapshot.end_part(part.last(), turn.env.clock.monotonic_us() + cost_us);
  if (part.last()) {
    // The local entries must not change between their comparison and the final batch.
    vnode.tasks.pause_key_tasks();
    turn.background_limits.release_transfer(vnode.id);
    return advance();
  }
  // poll() sends the request if the rate limit demands a longer pause.
  if (cost_us < kPollIntervalUs) request_part();
}

// The bound is stored before the first entry, in case the transfer can never be completed (D23).
void SnapshotReceiver::record_copied_dots(NodeNumber source) {
  const SnapshotTail& tail = state_.incoming_.tail();
  crdt::VersionVector& copied = mutable_status().copied_dots;
  copied.join(tail.base);
  for (const auto& replica : tail.clock.replicas())
    copied.raise(replica.id, tail.clock.highest_of(replica.id));
  if (const PeerView* view = vnode.peers.find(source)) copied.join(view->retired_contexts);
}

void SnapshotReceiver::add_merged_dots(const pb::KeyUpdate& update) {
  std::vector<LoggedDot> dots;
  if (!turn.configuration.bucket(update.bucket_id()) || !decode_dots(update, &dots).ok()) return;
  const KeyTask task = KeyTask::of(update.bucket_id(), update.key());
  for (const LoggedDot& logged : dots) {
    if (vnode.clock.contains(logged.dot) || !state_.incoming_.tail().clock.contains(logged.dot) ||
        !state_.merges().has_full_contexts(task, logged))
      continue;
    ChangeWriter(*this).add_remote_dot(logged.dot);
    if (logged.stored_result) ChangeWriter(*this).store_result(*logged.stored_result);
    ChangeWriter(*this).write_log(task, logged);
  }
}

void SnapshotReceiver::poll() {
  IncomingSnapshot& snapshot = state_.incoming_;
  if (snapshot.queued_source() != 0) maybe_fetch(snapshot.queued_source());
  if (!snapshot.in_progress()) return;
  if (snapshot.has_all_parts()) return advance();
  const VnodeKnobs& knobs = turn.env.knobs.vnode;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const bool sender_left = !contains(vnode.roles.peers, snapshot.source());
  const TransferWindow* window = distant_window(snapshot.source());
  const uint64_t extra_us = window ? window->extra_timeout_us() : 0;
  // A corrupt vnode accepts no parts.
  if (sender_left || vnode.is_corrupt() || snapshot.is_out_of_retries(now_us, knobs, extra_us))
    return abort_session();
  if (snapshot.should_request(now_us, knobs, extra_us) ||
      turn.env.buggify(VnodeFaultPoint::kRequestPartWithoutDelay))
    request_part();
  // The pause after a large value can outlast the sender's session, in every attempt.
  if (pb::PeerMessage message;
      snapshot.try_build_keepalive(now_us, knobs, message.mutable_snapshot_pull()))
    send(snapshot.source(), message);
}

void SnapshotReceiver::advance() {
  if (!state_.incoming_.has_all_parts() || !vnode.tasks.are_key_tasks_idle() ||
      !vnode.uncommitted.empty())
    return;
  if (state_.incoming_.begin_comparison())
    scan_local_entries(SnapshotScanTask{table_begin(vnode.id, Table::kEntries)},
                       /*read_result=*/nullptr);
}

void SnapshotReceiver::scan_local_entries(SnapshotScanTask task, ReadResult* read_result) {
  for (;;) {
    const auto request = [&] {
      ReadRequest page = table_read(Table::kEntries);
      page.begin = task.from;
      page.limit_records = uint32_t(turn.env.knobs.vnode.fetch_scan_records);
      page.limit_bytes = turn.env.knobs.vnode.max_body_bytes;
      return page;
    };
    // Takes `read_result` and clears it, or else issues the read. If that has to wait for the
    // disk, the task is parked and resumes here with the result.
    const std::optional<ReadResult> result = next_result(state_.scans_, task, read_result, request);
    if (!result) return;
    absl::Status status = result->status;
    for (const Record& record : result->records) {
      const std::string_view name = std::string_view(record.key).substr(kTablePrefixBytes);
      const bool is_local_only = !state_.merges().has_merged(name);
      if (!status.ok() || !track_summarized_record(task, record, is_local_only, &status)) continue;
      if (is_local_only) state_.incoming_.add_local_only_entry(name, decode(record, &status));
    }
    if (!result->more) save_summarized_records(task, &status);
    check_corruption(status);
    if (!status.ok()) return abort_session();
    if (!result->more) return finish();
    task.from = result->records.back().key + '\0';  // the smallest key after this page
  }
}

bool SnapshotReceiver::track_summarized_record(SnapshotScanTask& task, const Record& record,
                                               bool is_local_only, absl::Status* status) {
  const EntryName name = entry_name_of(record);
  const Bucket* bucket = turn.configuration.bucket(name.bucket);
  if (!bucket || !types::data_type(*bucket).layout().has_summary) return true;
  const bool is_header = !crdt::is_member(name.subkey);
  if (!is_header && crdt::is_derived(name.subkey)) return false;  // it changes with its member
  if (!task.member_records.empty() || !task.header_records.empty()) {
    const EntryName last = entry_name_of(task.member_records.empty() ? task.header_records.back()
                                                                     : task.member_records.front());
    const bool is_same_key = last.bucket == name.bucket && last.key == name.key;
    // Records arrive in order, the header first. Save when the header, a member or the key ends.
    if (!is_same_key || (!is_header && (!crdt::is_member(last.subkey) ||
                                        !name.subkey.starts_with(types::member_of(last.subkey)))))
      save_summarized_records(task, status);
    if (!is_same_key) task.header_records.clear();
  }
  (is_header ? task.header_records : task.member_records).push_back(record);
  if (name.subkey == crdt::kSummarySubkey) return false;
  task.has_local_only_entry |= is_local_only;
  return true;
}

void SnapshotReceiver::save_summarized_records(SnapshotScanTask& task, absl::Status* status) {
  std::vector<Record> member = std::exchange(task.member_records, {});
  if (!std::exchange(task.has_local_only_entry, false)) return;
  const EntryName first = entry_name_of(member.empty() ? task.header_records[0] : member[0]);
  KeyState& state = state_.incoming_.summarized_key(key_begin(first.bucket, first.key));
  if (state.entries.empty())
    member.insert(member.begin(), task.header_records.begin(), task.header_records.end());
  for (const Record& record : member)
    state.set(entry_name_of(record).subkey, decode(record, status));
}

void SnapshotReceiver::finish() {
  // If the sender has restarted or left the cluster meanwhile (it is retired), some of its data may
  // have been rejected (D8).
  const bool sender_retired =
      is_retired(state_.incoming_.sender(), vnode.status.fence, turn.configuration);
  if (sender_retired || state_.merges().has_failed()) return abort_session();
  VORDB_ASSERT(state_.incoming_.has_all_parts() && vnode.tasks.are_key_tasks_idle(),
               "a snapshot's clock must be applied after all its entries (D16)");
  const NodeNumber source = state_.incoming_.source();
  SnapshotTail tail = state_.incoming_.end();
  --turn.incoming_snapshots;
  ++turn.metrics.replication.received_snapshots;
  const crdt::VersionVector base_before = vnode.clock.base();
  CommitGroup& group = open_group();
  if (vnode.status.is_complete) keep_unexplained_entries(tail);
  if (tail.is_partial) {
    turn.env.mark(Mark::kMergePartialSnapshot);
    state_.partial_copies_[source] = vnode.roles.partition_version;
  } else if (!vnode.status.is_complete) {
    mutable_status().mark_complete();
    mutable_status().copied_from = source;
  }
  add_logged_dots(tail);
  group.snapshot_clock.join(tail.clock);
  vnode.clock.join(tail.clock);
  // The sender's base also covers dots that were lost with a disk and declared merged (sealed, D9).
  // Adopt these seals too, because the base is the only trace of a removed entry.
  StabilityTracker(*this).apply_seals(tail.base);
  merge_local_only_entries(tail, base_before);
  collector_.begin_strips();  // the new base makes causality metadata in entries redundant
  vnode.tasks.resume_key_tasks();
}

// D24. If the log has all mutations that this vnode lacks, it names every entry that they removed.
void SnapshotReceiver::keep_unexplained_entries(SnapshotTail& tail) {
  crdt::VnodeClock known = vnode.clock;
  std::set<std::string, std::less<>> explained;
  for (const Dot& dot : tail.void_dots) known.add(dot);
  for (const CausalDelta::Key& key : tail.log) {
    for (const LoggedDot& logged : key.dots) {
      known.add(logged.dot);
      for (const std::string& subkey : logged.subkeys)
        explained.insert(entry_name(key.bucket, key.key, subkey));
    }
  }
  if (!known.covers(tail.clock)) return;
  const Hlc now = vnode.time.at(turn.env.clock.now());
  const auto is_covered = [&](const crdt::LiveDot& live) {
    return vnode.clock.contains(live.dot) && tail.base.covers(live.dot);
  };
  const size_t kept = std::erase_if(tail.local_only_entries, [&](const auto& local) {
    const auto& [raw, entry] = local;
    EntryName name;
    crdt::EntryKind kind;
    if (explained.contains(raw) || std::ranges::none_of(entry->live, is_covered) ||
        !parse_entry_name(raw, &name) || !crdt::parse_kind(name.subkey, &kind))
      return false;
    const Bucket* bucket = turn.configuration.bucket(name.bucket);
    const auto header = tail.summarized_keys.find(key_begin(name.bucket, name.key));
    return bucket && !types::data_type(*bucket).may_be_dropped(
                         kind, *entry,
                         header == tail.summarized_keys.end() ? KeyState{} : header->second, now);
  });
  vnode.needs_scrub |= kept != 0;
  if (kept != 0) turn.env.mark(Mark::kSnapshotConflict);
}

// Goes backwards, so that removals from a large Redis key do not move its remaining entries.
void SnapshotReceiver::merge_local_only_entries(SnapshotTail& tail,
                                                const crdt::VersionVector& base_before) {
  static const Entry kAbsent;
  const crdt::VersionVector base_after = vnode.clock.base();
  for (auto at = tail.local_only_entries.rbegin(); at != tail.local_only_entries.rend(); ++at) {
    const auto& [raw, entry] = *at;
    EntryName name;
    crdt::EntryKind kind;
    if (!parse_entry_name(raw, &name) || !crdt::parse_kind(name.subkey, &kind)) continue;
    const Bucket* bucket = turn.configuration.bucket(name.bucket);
    Entry after = crdt::merge(kind, {*entry, base_before}, {kAbsent, tail.base});
    after.context.remove_covered(base_after);
    if (after == *entry || !bucket) continue;
    turn.env.mark(Mark::kSnapshotRemovesEntry);
    const types::DataType& type = types::data_type(*bucket);
    KeyState single_entry{{KeyEntry{std::string(name.subkey), entry}}};
    KeyState& state = type.layout().has_summary
                          ? tail.summarized_keys[key_begin(name.bucket, name.key)]
                          : single_entry;
    ChangeWriter(*this).store(KeyTask::of(name.bucket, name.key), type,
                              type.replace(state, {{name.subkey, std::move(after)}}));
  }
}

// Adds and logs the dots that arrived without entries: removals, dots of dropped buckets (voids),
// and dots of oversized keys. Without their log records, this owner could not forward the dots in
// its new clock (D16).
void SnapshotReceiver::add_logged_dots(const SnapshotTail& tail) {
  for (const CausalDelta::Key& key : tail.log) {
    const KeyTask task = KeyTask::of(key.bucket, key.key);
    for (const LoggedDot& logged : key.dots) {
      if (vnode.clock.contains(logged.dot)) continue;
      if (turn.configuration.bucket(key.bucket) == nullptr) {
        ChangeWriter(*this).add_noop_dot(logged.dot);
        continue;
      }
      ChangeWriter(*this).add_remote_dot(logged.dot);
      ChangeWriter(*this).write_log(task, logged);
    }
  }
  for (const Dot& dot : tail.void_dots) ChangeWriter(*this).add_noop_dot(dot);
}

void SnapshotReceiver::abort_session() {
  state_.has_aborted_ = true;
  turn.env.mark(Mark::kAbortSnapshot);
  turn.background_limits.release_transfer(vnode.id);
  state_.incoming_.end();
  --turn.incoming_snapshots;
  vnode.tasks.resume_key_tasks();
}

}  // namespace vordb::vnode
