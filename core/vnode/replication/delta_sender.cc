#include "core/vnode/replication/delta_sender.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/sort_unique.h"
#include "core/base/stack_arena.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/common/group_committer.h"
#include "core/vnode/replication/ack_sender.h"
#include "core/vnode/replication/announcer.h"
#include "core/vnode/replication/causal_delta_reader.h"
#include "core/vnode/replication/gossip.h"
#include "core/vnode/replication/key_update.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

using crdt::Dot;
using crdt::Entry;

namespace {

// Arena size that fits a typical delta. Larger deltas allocate from the heap.
constexpr size_t kBodyArenaBytes = 4096;

// One message, sent to all receivers.
struct Body {
  // User-provided, so that value initialization does not zero the arena.
  Body() : message(arena.make<pb::PeerMessage>()) {}

  StackArena<kBodyArenaBytes> arena;
  pb::PeerMessage* message;
  BodySize size;
  bool needs_base = false;
  bool is_deferrable = true;
};

using KeyName = std::pair<BucketId, std::string_view>;
using EntryId = std::tuple<BucketId, std::string_view, std::string_view>;

KeyName key_of(const Delta* delta) { return {delta->bucket, delta->key}; }
EntryId entry_id_of(const Change* change) { return {change->bucket, change->key, change->subkey}; }

template <typename T, typename Order>
void sort_by(std::vector<const T*>& all, Order order) {
  if (all.size() < 2) return;  // std::stable_sort() allocates even then
  std::stable_sort(all.begin(), all.end(),
                   [order](const T* a, const T* b) { return order(a) < order(b); });
}

// `changes` must be sorted by entry_id_of().
const Entry& entry_at(const std::vector<const Change*>& changes, const EntryId& id) {
  const auto at = std::lower_bound(
      changes.begin(), changes.end(), id,
      [](const Change* change, const EntryId& wanted) { return entry_id_of(change) < wanted; });
  VORDB_ASSERT(at != changes.end() && entry_id_of(*at) == id,
               "every touched entry must be in the batch");
  return *(*at)->entry;
}

// Whether the entry is a register or string that a mutation of `group` has set. Its timestamp is
// above that of every write that it replaces, so a merge needs no context to choose it (D6).
bool outranks_context(std::string_view subkey, const Entry& entry, const CommitGroup& group) {
  if (!crdt::is_single_value(subkey) || entry.live.size() != 1) return false;
  const crdt::Payload& payload = entry.live[0].payload;
  // A Redis tombstone keeps the timestamp of the write that it deletes.
  return !payload.is_tombstone && payload.hlc >= group.lowest_hlc &&
         payload.hlc.word < Hlc::kMaxWord;
}

// Returns the subkeys that the mutations touched, sorted and unique.
std::vector<std::string_view> touched_by(std::span<const Delta* const> deltas) {
  std::vector<std::string_view> touched;
  for (const Delta* delta : deltas) {
    touched.insert(touched.end(), delta->logged_dot.subkeys.begin(),
                   delta->logged_dot.subkeys.end());
  }
  sort_unique(touched);
  return touched;
}

// H10. Clients of other buckets wait for the receivers, or read from them.
bool is_deferrable(const Bucket& bucket) {
  return types::data_type(bucket).layout().runs_programs && bucket.config.write_quorum == 1;
}

// Writes the mutations of one key and their entries. Returns whether a merge needs the base.
bool write_key(std::span<const Delta* const> deltas, const std::vector<const Change*>& changes,
               const CommitGroup& group, pb::KeyUpdate* update) {
  const auto [bucket, key] = key_of(deltas[0]);
  update->set_bucket_id(bucket);
  update->set_key(std::string(key));
  for (const Delta* delta : deltas) add_dot(delta->logged_dot, update);
  bool needs_base = false;
  for (const std::string_view subkey : touched_by(deltas)) {
    const Entry& entry = entry_at(changes, {bucket, key, subkey});
    add_entry(subkey, entry, update);
    needs_base |= !outranks_context(subkey, entry, group);
  }
  return needs_base;
}

}  // namespace

// Entries are sent with the base, the gap-free prefix of the dots merged as of this batch, from
// which the receiver restores what each entry has seen (D6). All mutations of one key go in the
// same message, because its entries reflect all of them (D3).
void DeltaSender::send_group(const CommitGroup& group) {
  if (group.deltas.empty()) return;
  state_.probe_.begin(group.deltas.back().logged_dot.dot, turn.env.clock.monotonic_us());
  if (!vnode.durable.status.is_activated || vnode.roles.receivers.empty()) return;
  std::vector<const Delta*> deltas;
  std::vector<Dot> voids;  // dots of dropped buckets, sent without data to leave no gap
  for (const Delta& delta : group.deltas) {
    VORDB_SLOW_ASSERT(vnode.durable.clock.contains(delta.logged_dot.dot),
                      "a delta must be durable before it is sent (D1)");
    if (turn.configuration.bucket(delta.bucket)) {
      deltas.push_back(&delta);
    } else {
      voids.push_back(delta.logged_dot.dot);
    }
  }
  sort_by(deltas, key_of);
  // All changes of one entry hold its value as of the end of the batch.
  std::vector<const Change*> changes;
  changes.reserve(group.changes.size());
  for (const Change& change : group.changes) changes.push_back(&change);
  sort_by(changes, entry_id_of);

  const BodyLimits limits = BodyLimits::of(turn.env.knobs.vnode);
  const uint64_t receivers = vnode.roles.receivers.size();
  std::optional<Body> body;
  const auto open_body = [&]() -> pb::Updates* {
    if (!body) body.emplace();
    return body->message->mutable_delta();
  };
  const auto send_body = [&] {
    open_body()->set_hlc(group.highest_hlc.word);
    open_body()->set_is_deferrable(body->is_deferrable);
    if (body->needs_base) to_pb(vnode.durable.clock.base(), open_body()->mutable_base());
    turn.metrics.replication.delta_messages += receivers;
    turn.metrics.replication.delta_bytes += body->size.bytes * receivers;
    for (const NodeNumber receiver : vnode.roles.receivers) {
      if (turn.env.buggify(VnodeFaultPoint::kDuplicateDelta)) send(receiver, *body->message);
    }
    send_to_receivers(*body->message);
    body.reset();
  };
  for (size_t next = 0; next < deltas.size();) {
    const KeyName name = key_of(deltas[next]);
    const size_t first = next;
    while (next < deltas.size() && key_of(deltas[next]) == name) ++next;
    const std::span<const Delta* const> of_key(&deltas[first], next - first);
    if (std::any_of(of_key.begin(), of_key.end(),
                    [](const Delta* d) { return d->needs_dependencies; })) {
      begin_delta_with_dependencies(of_key);
      continue;
    }
    pb::KeyUpdate* key = open_body()->add_keys();
    body->needs_base |= write_key(of_key, changes, group, key);
    for (const Delta* delta : of_key) {
      if (const auto origin = ack_recipient_of(*delta)) add_ack_recipient(*origin, key);
    }
    body->is_deferrable &= is_deferrable(*turn.configuration.bucket(name.first));
    turn.metrics.replication.delta_keys += receivers;
    const bool full = body->size.add_and_check_full(key->ByteSizeLong(), of_key.size(), limits);
    if (full || turn.env.buggify(VnodeFaultPoint::kFlushDeltaEarly)) send_body();
  }
  for (const Dot& dot : voids) {
    to_pb(dot, open_body()->add_voids());
    if (body->size.add_and_check_full(kDotNameBytes, /*key_dots=*/1, limits)) send_body();
  }
  if (body) send_body();
}

// Quorums consist of this site's owners, so other sites are not asked to acknowledge (S8). They
// have homes of their own, whose reads need the data.
void DeltaSender::send_to_receivers(pb::PeerMessage& message) {
  const std::span<const NodeNumber> receivers = vnode.roles.receivers;
  const size_t in_site = vnode.roles.site_receivers;
  if (in_site != 0) send(receivers.first(in_site), message);
  if (in_site == receivers.size()) return;
  for (pb::KeyUpdate& key : *message.mutable_delta()->mutable_keys()) key.clear_origins();
  message.mutable_delta()->clear_is_deferrable();
  send(receivers.subspan(in_site), message);
}

// An acknowledgement is useless once the partition version (the set of owners) has changed.
std::optional<Origin> DeltaSender::ack_recipient_of(const Delta& delta) const {
  const std::optional<AckRequest>& request = delta.ack_request;
  if (!request || request->partition_version != vnode.roles.partition_version) return std::nullopt;
  return request->origin;
}

// A mutation of a purged key must not arrive before the purge, or its renewed expiry would revive
// the expired data (D12). It is therefore sent with its causal closure, which includes the purge.
void DeltaSender::begin_delta_with_dependencies(std::span<const Delta* const> deltas) {
  std::vector<Dot> dots;
  std::vector<Origin> origins;
  for (const Delta* each : deltas) {
    dots.push_back(each->logged_dot.dot);
    if (const auto origin = ack_recipient_of(*each)) origins.push_back(*origin);
  }
  // The closure for a stale receiver can be large, and must not delay the other receivers.
  for (const NodeNumber to : vnode.roles.receivers) {
    // Skip peers that are down, or the purge would be resent with every write until they return.
    if (contains(turn.suspected_peers, to)) continue;
    state_.queued_tasks_.push(CollectTask{
        DeltaWithDependencies{
            to, contains(vnode.roles.site_peers, to) ? origins : std::vector<Origin>()},
        CausalDelta::from_dots(CausalDeltaReader(*this, state_).begin({&to, 1}), dots)});
  }
}

void DeltaSender::finish_delta_with_dependencies(const DeltaWithDependencies& delta,
                                                 const CausalDelta& causal_delta) {
  // The bucket was dropped or the causal delta is too large. Gossip handles both cases.
  if (causal_delta.keys().empty()) return;
  pb::PeerMessage message;
  CausalDeltaReader(*this, state_).add_updates(causal_delta, message.mutable_delta());
  pb::KeyUpdate* key = message.mutable_delta()->mutable_keys(0);
  for (const Origin& origin : delta.origins) add_ack_recipient(origin, key);
  ++turn.metrics.replication.delta_messages;
  ++turn.metrics.replication.delta_keys;
  turn.metrics.replication.delta_bytes += message.delta().ByteSizeLong();
  send(delta.to, message);
}

// Like gossip, a push sends a causal delta of durable data. Each target acknowledges it to the
// coordinator.
void DeltaSender::begin_push(KeyPush push) {
  const AckWaiter waiter{push.op, push.from, push.shard, push.partition_version, vnode.self.node};
  const bool by_dot = push.dot.counter != 0;  // the push names a mutation rather than entries
  const bool is_empty = push.subkeys.empty() && !by_dot;
  if (vnode.is_corrupt() || vnode.is_erased() || !vnode.status.is_activated ||
      push.partition_version != vnode.roles.partition_version || is_empty || turn.is_disk_stalled ||
      turn.env.buggify(VnodeFaultPoint::kRejectPushRequest) ||
      (by_dot && !vnode.durable.clock_without_voids().contains(push.dot))) {
    return AckSender(*this, state_).send_ack(waiter, /*is_rejected=*/true);
  }
  // If this owner is the only target, the check above proves that it has the dot, even if the dot's
  // log record was trimmed.
  const bool only_self = push.targets.size() == 1 && push.targets[0] == vnode.self.node;
  if (by_dot && only_self) {
    return AckSender(*this, state_).send_ack(waiter, /*is_rejected=*/!vnode.roles.is_serving());
  }
  // A failed target would add its whole backlog. It remains in the retries, until it is the last.
  const auto is_suspected = [&](NodeNumber node) { return contains(turn.suspected_peers, node); };
  if (!std::ranges::all_of(push.targets, is_suspected)) std::erase_if(push.targets, is_suspected);
  std::vector<NodeNumber> others = push.targets;
  std::erase(others, vnode.self.node);
  const CausalDelta::Bounds bounds = CausalDeltaReader(*this, state_).begin(others);
  CausalDelta causal_delta =
      by_dot ? CausalDelta::from_dots(bounds, {push.dot})
             : CausalDelta::from_entries(bounds, push.bucket, push.key, push.subkeys);
  state_.queued_tasks_.push(CollectTask{std::move(push), std::move(causal_delta)});
}

void DeltaSender::finish_push(const KeyPush& push, const CausalDelta& causal_delta, bool ok) {
  const AckWaiter waiter{push.op, push.from, push.shard, push.partition_version, vnode.self.node};
  // The entries of a dropped bucket are erased without a mutation, and would look lost (D24).
  if (!ok || vnode.is_corrupt() || causal_delta.keys().empty() ||
      !turn.configuration.bucket(causal_delta.keys().front().bucket) ||
      push.partition_version != vnode.roles.partition_version) {
    return AckSender(*this, state_).send_ack(waiter, /*is_rejected=*/true);
  }
  pb::PeerMessage message;
  CausalDeltaReader(*this, state_).add_updates(causal_delta, message.mutable_push());
  // Node 0 in a request means this node, but the targets need its real number.
  const Origin origin{push.op, push.from == 0 ? vnode.self.node : push.from, push.shard};
  add_ack_recipient(origin, message.mutable_push()->mutable_keys(0));
  for (const NodeNumber target : push.targets) {
    if (target == vnode.self.node) {
      AckSender(*this, state_).send_ack(waiter, /*is_rejected=*/false);
    } else {
      if (turn.env.buggify(VnodeFaultPoint::kDuplicatePush)) send(target, message);
      send(target, message);
    }
  }
}

void DeltaSender::record_convergence() {
  ConvergenceProbe& probe = state_.probe_;
  if (probe.dot() && vnode.peers.all_have_dot(*probe.dot(), vnode.roles.receivers,
                                              vnode.peer_context(turn.configuration)))
    probe.end(turn.env.clock.monotonic_us(), turn.metrics.convergence);
}

void DeltaSender::run_queued_tasks() {
  if (!state_.has_queued_tasks() || !GroupCommitter(*this).require_log_rows()) return;
  while (Box<CollectTask> task = state_.queued_tasks_.pop()) {
    task->causal_delta.set_disk_snapshot(turn.env.disk.open_snapshot());
    collect_and_send(*task, /*read_result=*/nullptr);
  }
}

void DeltaSender::resume(OpId op, ReadResult& result) {
  CollectTask task = state_.parked_tasks_.unpark(op);
  collect_and_send(task, &result);
}

void DeltaSender::collect_and_send(CollectTask& task, ReadResult* read_result) {
  const std::optional<absl::Status> status =
      CausalDeltaReader(*this, state_).read(task, read_result);
  if (!status) return;
  if (const auto* round = std::get_if<GossipRound>(&task.purpose)) {
    Gossip(*this, state_).finish(*round, task.causal_delta, status->ok());
  } else if (const auto* delta = std::get_if<DeltaWithDependencies>(&task.purpose)) {
    if (status->ok()) finish_delta_with_dependencies(*delta, task.causal_delta);
  } else if (absl::IsResourceExhausted(*status)) {
    reduce_push(std::get<KeyPush>(task.purpose));
  } else {
    finish_push(std::get<KeyPush>(task.purpose), task.causal_delta, status->ok());
  }
}

// A causal delta includes what any target lacked in its last announcement. One stale target must
// not block the others, and a new announcement may leave little for the coordinator's retry.
void DeltaSender::reduce_push(const KeyPush& push) {
  if (push.targets.size() == 1) {
    if (contains(vnode.roles.peers, push.targets[0]))
      Announcer(*this, state_).request_announcement(push.targets[0]);
    return finish_push(push, {}, /*ok=*/false);
  }
  for (const NodeNumber target : push.targets) {
    KeyPush single = push;
    single.targets = {target};
    begin_push(std::move(single));
  }
}

}  // namespace vordb::vnode
