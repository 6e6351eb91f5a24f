#include "core/vnode/scrubbing.h"

#include <string_view>
#include <utility>

#include "core/base/fingerprint.h"
#include "core/crdt/counter.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"
#include "core/env/vnode_knobs.h"
#include "core/env/vnode_sites.h"
#include "core/storage/codec.h"
#include "core/vnode/state/session_number.h"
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

bool Scrubbing::able() const {
  return vnode.roles.owner && vnode.roles.move == 0 && vnode.durable.status.fenced &&
         !vnode.corrupt() && !vnode.gone() && !vnode.reception.under_way();
}

void Scrubbing::tick() {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (vnode.scrub.under_way()) {
    if (vnode.scrub.doubts()) judge_doubt();
    if (vnode.scrub.under_way() && vnode.scrub.must_ask(now_us, turn.env.knobs.vnode)) ask();
    return;
  }
  if (interval_us() == 0) return;
  if (vnode.scrub.is_due(now_us, interval_us(), spread(vnode.id, vnode.self.node)) ||
      turn.env.buggify(VnodeSite::kScrubsNow))
    begin(false);
}

void Scrubbing::begin(bool urgent) {
  vnode.scrub.postpone(turn.env.clock.monotonic_us() + interval_us());
  if (able() && vnode.scrub.begin(vnode.roles.owners, vnode.self.node, urgent)) ask();
}

void Scrubbing::ask() {
  if (!able()) return vnode.scrub.stop();
  const NodeNumber with = vnode.scrub.with();
  if (!contains(vnode.roles.owners, with) || vnode.scrub.is_tried_out() ||
      turn.env.buggify(VnodeSite::kScrubGivesUp))
    return give_up();
  ScrubTask task;
  task.with = with;
  task.session = new_session(turn.env.random);
  task.epoch = turn.configuration.epoch;
  task.view = turn.env.disk.open_snapshot();
  task.at = vnode.scrub.range_begin();
  task.hlc = vnode.time.last();
  vnode.scrub.ask(task.session, turn.env.clock.monotonic_us());
  go_on(std::move(task), nullptr);
}

void Scrubbing::take_in(const pb::ScrubAsk& ask, NodeNumber from, uint64_t epoch) {
  if (!able() || epoch != turn.configuration.epoch ||
      turn.env.buggify(VnodeSite::kScrubIncomparable))
    return answer(from, ask.session(), kIncomparable, 0);
  ScrubTask task;
  task.with = from;
  task.asked = true;
  task.session = ask.session();
  task.epoch = epoch;
  task.view = turn.env.disk.open_snapshot();
  task.at = ask.from();
  task.to = ask.to();
  task.hlc = Hlc{ask.hlc()};
  task.their_clock = {ask.clock_high(), ask.clock_low()};
  task.theirs = {ask.entries(), {ask.hash_high(), ask.hash_low()}};
  go_on(std::move(task), nullptr);
}

void Scrubbing::take_in(const pb::ScrubAnswer& answer, NodeNumber from) {
  if (!vnode.scrub.expects(from, answer.session())) return;
  switch (Verdict(answer.verdict())) {
    case kSame:
      ++turn.metrics.scrubbed.ranges;
      turn.metrics.scrubbed.entries += answer.entries();
      return advance();
    case kDifferent:
      vnode.scrub.doubt(vnode.time.last(), answer.entries());
      return vnode.stable.await(vnode.time.last());
    case kIncomparable:
      vnode.scrub.ask_again();
  }
}

void Scrubbing::judge_doubt() {
  using Finding = ScrubProgress::Finding;
  const auto others = vnode.peers.agreeing(vnode.peer_context(turn.configuration));
  const Finding finding = others ? vnode.scrub.judge(*others, vnode.durable) : Finding::kNone;
  if (finding == Finding::kNone) return;
  if (finding == Finding::kUnfounded) return vnode.scrub.ask_again();
  ++turn.metrics.scrubbed.differences;
  turn.env.telemetry.log(
      LogLevel::kError,
      "partition " + std::to_string(vnode.id.partition) + " (n=" + std::to_string(vnode.id.n) +
          "): scrub found that the data on node " + std::to_string(vnode.scrub.with()) +
          " differs from the local data despite equal clocks, in a range of " +
          std::to_string(vnode.scrub.doubted_entries()) + " entries");
  advance();
}

void Scrubbing::advance() {
  if (vnode.scrub.advance()) ask();
}

void Scrubbing::give_up() {
  ++turn.metrics.scrubbed.given_up;
  if (vnode.scrub.skip_owner()) ask();
}

void Scrubbing::go_on(ScrubTask task, ReadResult* arrived) {
  for (;;) {
    std::optional<ReadRequest> request;
    if (!arrived && !(request = next_read(task))) return end(std::move(task));
    const std::optional<ReadResult> result =
        next_result(task, arrived, [&] { return *std::move(request); });
    if (!result) return;
    const absl::Status status = take(*result, task);
    note_damage(status);
    if (status.ok()) continue;
    turn.env.disk.close_snapshot(task.view);
    if (!task.asked) vnode.scrub.stop();
    return;
  }
}

std::optional<ReadRequest> Scrubbing::next_read(const ScrubTask& task) const {
  if (!task.clock_known) {
    ReadRequest stored = read_stored(vnode.id);
    stored.snapshot = task.view;
    return stored;
  }
  // Beyond this many entries the range is known to differ. The limit is relative to the peer's
  // count, because the peer's range size may be much larger than the local one.
  const uint64_t entries_max = task.theirs.entries + 4 * turn.env.knobs.vnode.scrub_records;
  const bool wrong =
      task.asked && (task.clock != task.their_clock || task.digest.entries > entries_max);
  if (task.done || wrong) return std::nullopt;
  ReadRequest page = whole(Table::kEntries);
  page.begin.append(task.at);
  if (task.asked && !task.to.empty()) page.end = record_key(vnode.id, Table::kEntries, task.to);
  page.limit_records = uint32_t(turn.env.knobs.vnode.scrub_records);
  page.snapshot = task.view;
  return page;
}

absl::Status Scrubbing::take(const ReadResult& result, ScrubTask& task) {
  if (!result.status.ok()) return result.status;
  if (!task.clock_known) {
    StoredVnode stored;
    const absl::Status decoded = decode_stored(vnode.id, result.records, &stored);
    if (!decoded.ok()) return decoded;
    task.clock_known = true;
    task.clock = digest_of_fields(stored.clock);
    task.base = stored.clock.base();
    return absl::OkStatus();
  }
  for (const Record& record : result.records) {
    if (absl::Status added = add(record, task); !added.ok()) return added;
  }
  if (result.more) task.at = result.records.back().key.substr(kTablePrefixBytes) + '\0';
  if (!task.asked) task.to = result.more ? task.at : std::string();
  task.done = !task.asked || !result.more;
  return absl::OkStatus();
}

// Adds an entry to the hash in its stripped form. Entries that each owner garbage-collects
// independently are excluded.
absl::Status Scrubbing::add(const Record& record, ScrubTask& task) const {
  const std::string_view raw = std::string_view(record.key).substr(kTablePrefixBytes);
  EntryName name;
  Entry entry;
  crdt::EntryKind kind;
  if (absl::Status decoded = decode_entry(record.key, record.value, &entry); !decoded.ok())
    return decoded;
  if (!parse_entry_name(raw, &name) || !crdt::parse_kind(name.subkey, &kind))
    return absl::DataLossError("corrupt entry record: invalid key");
  entry.context.strip(task.base);
  const bool spent = kind == crdt::EntryKind::kRegister  ? crdt::register_spent(entry, task.hlc)
                     : kind == crdt::EntryKind::kCounter ? crdt::counter_spent(entry, task.hlc)
                                                         : false;
  if (spent || entry.vacant() || !turn.configuration.bucket(name.bucket)) return absl::OkStatus();
  Fingerprint fingerprint;
  fingerprint.add(task.digest.hash.first);
  fingerprint.add(task.digest.hash.second);
  fingerprint.add(raw);
  add_fields(entry, fingerprint);
  task.digest.hash = fingerprint.digest();
  ++task.digest.entries;
  return absl::OkStatus();
}

void Scrubbing::end(ScrubTask task) {
  turn.env.disk.close_snapshot(task.view);
  if (task.asked) {
    const bool comparable =
        task.clock == task.their_clock && task.epoch == turn.configuration.epoch;
    const Verdict verdict = !comparable                  ? kIncomparable
                            : task.digest == task.theirs ? kSame
                                                         : kDifferent;
    return answer(task.with, task.session, verdict, task.digest.entries);
  }
  if (!vnode.scrub.take(task)) return;
  if (task.epoch != turn.configuration.epoch) return vnode.scrub.ask_again();
  pb::PeerMessage message;
  pb::ScrubAsk* ask = message.mutable_scrub_ask();
  ask->set_session(task.session);
  ask->set_hlc(task.hlc.word);
  ask->set_from(vnode.scrub.range_begin());
  ask->set_to(std::move(task.to));
  ask->set_clock_high(task.clock.first);
  ask->set_clock_low(task.clock.second);
  ask->set_entries(task.digest.entries);
  ask->set_hash_high(task.digest.hash.first);
  ask->set_hash_low(task.digest.hash.second);
  send(task.with, message);
}

void Scrubbing::answer(NodeNumber to, uint64_t session, Verdict verdict, uint64_t entries) {
  pb::PeerMessage message;
  pb::ScrubAnswer* answer = message.mutable_scrub_answer();
  answer->set_session(session);
  answer->set_verdict(verdict);
  answer->set_entries(entries);
  send(to, message);
}

}  // namespace vordb::vnode
