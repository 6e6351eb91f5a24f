#include "core/vnode/scrub/scrubber.h"

#include <string_view>
#include <utility>

#include "core/base/fingerprint.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/common/group_committer.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/peer.pb.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

using crdt::Entry;

namespace {

// A per-vnode pseudo-random value that staggers scrubs.
uint64_t spread(PlacementId id, NodeNumber node) {
  Fingerprint fingerprint;
  fingerprint.add(id.partition);
  fingerprint.add(id.n);
  fingerprint.add(node);
  return fingerprint.digest().first;
}

}  // namespace

// A nonzero `move_epoch` means that the partition is moving to other owners.
bool Scrubber::can_scrub() const {
  return vnode.roles.is_owner && vnode.roles.move_epoch == 0 && vnode.durable.status.is_activated &&
         !vnode.is_corrupt() && !vnode.is_erased() && !is_fetching_snapshot_;
}

void Scrubber::tick() {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (state_.progress_.in_progress()) {
    if (state_.progress_.has_suspected_mismatch()) check_suspected_mismatch();
    return compare_if_due();
  }
  if (interval_us() == 0) return;
  if (state_.progress_.poll_schedule(now_us, interval_us(), spread(vnode.id, vnode.self.node)) ||
      turn.env.buggify(VnodeFaultPoint::kStartScrubEarly))
    begin(/*is_urgent=*/false);
}

void Scrubber::compare_if_due() {
  if (state_.progress_.in_progress() &&
      state_.progress_.should_request(turn.env.clock.monotonic_us(), turn.env.knobs.vnode))
    compare_range();
}

void Scrubber::begin(bool is_urgent) {
  state_.progress_.reschedule(turn.env.clock.monotonic_us() + interval_us());
  if (can_scrub() && state_.progress_.begin(vnode.roles.all_owners, vnode.self.node, is_urgent))
    compare_range();
}

void Scrubber::compare_range() {
  if (!can_scrub()) return state_.progress_.stop();
  const NodeNumber peer = state_.progress_.peer();
  if (!contains(vnode.roles.all_owners, peer) || state_.progress_.is_out_of_retries() ||
      turn.env.buggify(VnodeFaultPoint::kAbortScrub))
    return abandon_peer();
  if (!GroupCommitter(*this).require_log_rows()) return;
  ScrubTask task;
  task.peer = peer;
  task.session = new_session_id();
  task.epoch = turn.configuration.epoch;
  task.disk_snapshot = turn.env.disk.open_snapshot();
  task.cursor = state_.progress_.range_begin();
  task.hlc = vnode.time.last();
  state_.progress_.record_request(task.session, turn.env.clock.monotonic_us());
  hash_range(std::move(task), /*read_result=*/nullptr);
}

void Scrubber::receive(const pb::ScrubRequest& request, NodeNumber from, uint64_t epoch) {
  if (!can_scrub() || epoch != turn.configuration.epoch ||
      turn.env.buggify(VnodeFaultPoint::kReportScrubIncomparable))
    return respond(from, request.session(), kIncomparable, /*entries=*/0);
  ScrubTask task;
  task.peer = from;
  task.is_responder = true;
  task.session = request.session();
  task.epoch = epoch;
  task.disk_snapshot = turn.env.disk.open_snapshot();
  task.cursor = request.from();
  task.range_end = request.to();
  task.hlc = Hlc{request.hlc()};
  task.peer_clock_hash = {request.clock_high(), request.clock_low()};
  task.peer_digest = {request.entries(), {request.hash_high(), request.hash_low()}};
  hash_range(std::move(task), /*read_result=*/nullptr);
}

void Scrubber::receive(const pb::ScrubResponse& response, NodeNumber from) {
  if (!state_.progress_.expects(from, response.session())) return;
  switch (Verdict(response.verdict())) {
    case kSame:
      ++turn.metrics.scrub.matched_ranges;
      turn.metrics.scrub.matched_entries += response.entries();
      return advance();
    case kDifferent:
      state_.progress_.suspect_mismatch(vnode.time.last(), response.entries());
      // Makes idle owners report a later timestamp, which the confirmation needs.
      return vnode.stable_time.request(vnode.time.last());
    case kIncomparable:
      state_.progress_.schedule_retry();
  }
}

void Scrubber::check_suspected_mismatch() {
  using Finding = ScrubProgress::MismatchStatus;
  const auto others = vnode.peers.agreeing_views(vnode.peer_context(turn.configuration));
  const Finding finding =
      others ? state_.progress_.evaluate_mismatch(*others, vnode.durable) : Finding::kUndecided;
  if (finding == Finding::kUndecided) return;
  if (finding == Finding::kInconclusive) return state_.progress_.schedule_retry();
  ++turn.metrics.scrub.differences;
  turn.env.telemetry.log(
      LogLevel::kError,
      "partition " + std::to_string(vnode.id.partition) + " (n=" + std::to_string(vnode.id.n) +
          "): scrub found that the data on node " + std::to_string(state_.progress_.peer()) +
          " differs from the local data despite equal clocks, in a range of " +
          std::to_string(state_.progress_.suspected_entries()) + " entries");
  advance();
}

void Scrubber::advance() {
  if (state_.progress_.advance()) compare_range();
}

void Scrubber::abandon_peer() {
  ++turn.metrics.scrub.skipped_peers;
  if (state_.progress_.next_peer()) compare_range();
}

void Scrubber::hash_range(ScrubTask task, ReadResult* read_result) {
  for (;;) {
    std::optional<ReadRequest> request;
    if (!read_result) {
      request = next_read(task);
      if (!request) return finish(std::move(task));
    }
    // Takes `read_result` and clears it, or else issues the read. If that has to wait for the
    // disk, the task is parked and resumes here with the result.
    const std::optional<ReadResult> result =
        next_result(state_.tasks_, task, read_result, [&] { return *std::move(request); });
    if (!result) return;
    const absl::Status status = consume(*result, task);
    check_corruption(status);
    if (status.ok()) continue;
    turn.env.disk.close_snapshot(task.disk_snapshot);
    if (!task.is_responder) state_.progress_.stop();
    return;
  }
}

// Reads the vnode clock first, and then the entries. Returns nullopt if no read remains.
std::optional<ReadRequest> Scrubber::next_read(const ScrubTask& task) const {
  if (!task.has_clock) {
    ReadRequest stored = stored_vnode_request(vnode.id);
    stored.snapshot = task.disk_snapshot;
    return stored;
  }
  // Beyond this many entries the range is known to differ. The limit is relative to the peer's
  // count, because the peer's range size may be much larger than the local one.
  const uint64_t max_entries = task.peer_digest.entries + 4 * turn.env.knobs.vnode.scrub_records;
  const bool differs = task.is_responder && (task.clock_hash != task.peer_clock_hash ||
                                             task.digest.entries > max_entries);
  if (task.is_done || differs) return std::nullopt;
  ReadRequest page = table_read(Table::kEntries);
  page.begin.append(task.cursor);
  if (task.is_responder && !task.range_end.empty())
    page.end = record_key(vnode.id, Table::kEntries, task.range_end);
  page.limit_records = uint32_t(turn.env.knobs.vnode.scrub_records);
  page.snapshot = task.disk_snapshot;
  return page;
}

absl::Status Scrubber::consume(const ReadResult& result, ScrubTask& task) {
  if (!result.status.ok()) return result.status;
  if (!task.has_clock) {
    StoredVnode stored;
    absl::Status decoded = decode_stored_vnode(vnode.id, result.records, &stored);
    if (!decoded.ok()) return decoded;
    task.has_clock = true;
    task.clock_hash = digest_of_fields(stored.clock);
    task.base = stored.clock.base();
    return absl::OkStatus();
  }
  for (const Record& record : result.records) {
    if (absl::Status added = hash_entry(record, task); !added.ok()) return added;
  }
  if (result.more) task.cursor = result.records.back().key.substr(kTablePrefixBytes) + '\0';
  // The initiator's single page defines the range. The responder reads until the end of that range.
  if (!task.is_responder) task.range_end = result.more ? task.cursor : std::string();
  task.is_done = !task.is_responder || !result.more;
  return absl::OkStatus();
}

// Adds an entry to the hash, without the causality metadata that the clock implies, because owners
// remove that at different times. Entries that each owner garbage-collects independently are
// excluded, and so is the summary of a Redis key, which is not replicated.
absl::Status Scrubber::hash_entry(const Record& record, ScrubTask& task) const {
  const std::string_view raw = std::string_view(record.key).substr(kTablePrefixBytes);
  EntryName name;
  Entry entry;
  crdt::EntryKind kind;
  if (absl::Status decoded = decode_entry(record.key, record.value, &entry); !decoded.ok())
    return decoded;
  const bool has_name = parse_entry_name(raw, &name);
  if (has_name && name.subkey == crdt::kSummarySubkey) return absl::OkStatus();
  if (!has_name || !crdt::parse_kind(name.subkey, &kind))
    return absl::DataLossError("corrupt entry record: invalid key");
  entry.context.remove_covered(task.base);
  const Bucket* bucket = turn.configuration.bucket(name.bucket);
  if (!bucket || entry.is_empty() ||
      types::data_type(*bucket).may_be_dropped(kind, entry, task.hlc))
    return absl::OkStatus();
  Fingerprint fingerprint;
  fingerprint.add(task.digest.hash.first);
  fingerprint.add(task.digest.hash.second);
  fingerprint.add(raw);
  add_fields(entry, fingerprint);
  task.digest.hash = fingerprint.digest();
  ++task.digest.entries;
  return absl::OkStatus();
}

void Scrubber::finish(ScrubTask task) {
  turn.env.disk.close_snapshot(task.disk_snapshot);
  if (task.is_responder) {
    const bool comparable =
        task.clock_hash == task.peer_clock_hash && task.epoch == turn.configuration.epoch;
    const Verdict verdict = !comparable                       ? kIncomparable
                            : task.digest == task.peer_digest ? kSame
                                                              : kDifferent;
    return respond(task.peer, task.session, verdict, task.digest.entries);
  }
  if (!state_.progress_.record_local_read(task)) return;
  if (task.epoch != turn.configuration.epoch) return state_.progress_.schedule_retry();
  pb::PeerMessage message;
  pb::ScrubRequest* request = message.mutable_scrub_request();
  request->set_session(task.session);
  request->set_hlc(task.hlc.word);
  request->set_from(state_.progress_.range_begin());
  request->set_to(std::move(task.range_end));
  request->set_clock_high(task.clock_hash.first);
  request->set_clock_low(task.clock_hash.second);
  request->set_entries(task.digest.entries);
  request->set_hash_high(task.digest.hash.first);
  request->set_hash_low(task.digest.hash.second);
  send(task.peer, message);
}

void Scrubber::respond(NodeNumber to, uint64_t session, Verdict verdict, uint64_t entries) {
  pb::PeerMessage message;
  pb::ScrubResponse* response = message.mutable_scrub_response();
  response->set_session(session);
  response->set_verdict(verdict);
  response->set_entries(entries);
  send(to, message);
}

}  // namespace vordb::vnode
