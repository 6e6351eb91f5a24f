#include "core/vnode/common/component.h"

#include <algorithm>
#include <memory>
#include <string>

#include "core/env/marks.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/wire/peer_wire.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

Family Component::column_family() const {
  return data_family(vnode.id, turn.options.column_families);
}

ReadRequest Component::table_read(Table table) const {
  ReadRequest request;
  request.family = column_family();
  request.begin = table_begin(vnode.id, table);
  request.end = table_end(vnode.id, table);
  return request;
}

ReadRequest Component::point_read(Table table, std::string_view name) const {
  ReadRequest request;
  request.family = column_family();
  request.begin = record_key(vnode.id, table, name);
  return request;
}

ReadRequest Component::range_read(Table table, std::string_view begin, std::string_view end) const {
  ReadRequest request;
  request.family = column_family();
  request.begin = record_key(vnode.id, table, begin);
  request.end = record_key(vnode.id, table, end);
  return request;
}

TaskStatus Component::continue_after_commit(KeyTask& task) {
  vnode.tasks.latch(task);
  open_group().suspended_tasks.push_back(std::move(task));
  return TaskStatus::kWaiting;
}

SharedEntry Component::decode(const Record& record, absl::Status* status) {
  auto entry = std::make_shared<crdt::Entry>();
  const absl::Status decoded = decode_entry(record.key, record.value, entry.get());
  if (decoded.ok()) {
    // The HLC restarts above a persisted bound on all stored timestamps (D2), so it is behind an
    // entry only if the disk has lost that bound.
    if (const Hlc stored = entry->highest_hlc(); stored > vnode.time.last()) [[unlikely]]
      vnode.time.observe(stored, turn.env.clock.now());
    return entry;
  }
  status->Update(decoded);
  check_corruption(decoded);
  return nullptr;
}

void Component::check_corruption(const absl::Status& status) {
  if (!absl::IsDataLoss(status) || vnode.is_corrupt()) return;
  vnode.lifecycle.mark_corrupt();
  turn.env.mark(Mark::kDetectCorruption);
  turn.env.telemetry.log(
      LogLevel::kError,
      "partition " + std::to_string(vnode.id.partition) + " (n=" + std::to_string(vnode.id.n) +
          ") is corrupt and has stopped serving: " + std::string(status.message()));
}

CommitGroup& Component::open_group() {
  if (!vnode.uncommitted.has_open_group()) turn.vnodes_to_flush.push_back(vnode.id);
  return vnode.uncommitted.open_group();
}

ReplicaStatus& Component::mutable_status() {
  CommitGroup& group = open_group();
  group.record_changed = true;
  return vnode.status;
}

TransferWindow* Component::distant_window(NodeNumber source) const {
  const bool is_near =
      contains(vnode.roles.site_peers, source) && round_trip_us(turn.round_trips, source) == 0;
  return is_near ? nullptr : &turn.background_limits.distant_transfers[source];
}

// A site without data has no keys to protect. It adopts the time if no source has an earlier one.
bool Component::is_too_far_ahead(NodeNumber from, Hlc sent) const {
  if (contains(vnode.roles.site_peers, from)) return false;
  const Hlc own =
      std::max(vnode.time.at(turn.env.clock.now()), turn.hlc_upper_bound.durable_bound());
  const uint64_t tolerance_ms = NodeOptions::hlc_tolerance_ms(turn.options.max_clock_drift_ms);
  uint64_t limit_ms = turn.env.clock.wall_ms() + tolerance_ms;
  // A lead that an adopted timestamp explains must not admit a later one.
  if (own.ms() > limit_ms + turn.env.knobs.vnode.hlc_bound_lead_ms)
    limit_ms = own.ms() + tolerance_ms;
  if (sent.ms() <= limit_ms) return false;
  turn.env.mark(Mark::kIgnoreFutureTimestamp);
  const Configuration& configuration = turn.configuration;
  const std::vector<NodeNumber>& owners =
      configuration.partition(vnode.id, vnode.roles.site).owners;
  const bool has_site_data =
      !owners.empty() &&
      (configuration.site_members(vnode.roles.site).size() > owners.size() ||
       std::ranges::any_of(owners, [&](NodeNumber node) { return configuration.is_member(node); }));
  return vnode.status.is_complete || has_site_data ||
         std::ranges::any_of(vnode.roles.peers, [&](NodeNumber peer) {
           const PeerView* view = vnode.peers.find(peer);
           return !view || (view->is_complete && view->hlc.ms() <= limit_ms);
         });
}

bool Component::is_stable_time_blocked() const {
  constexpr uint64_t kOverdueIntervals = 4;
  // A peer that seems healthy can block it too, for example if its timestamps are ignored (S12).
  const uint64_t overdue_ms =
      vnode.stable_time.global.ms() + kOverdueIntervals * turn.options.sync_interval_ms;
  if (vnode.stable_time.pending_request() != Hlc{} && overdue_ms < turn.env.clock.wall_ms())
    return true;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  return std::ranges::any_of(vnode.roles.peers, [&](NodeNumber peer) {
    return !turn.is_available(peer) || vnode.peers.lag_us(peer, now_us) != 0;
  });
}

void Component::record_transfer_latency(NodeNumber source, uint64_t requested_us) const {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (TransferWindow* window = distant_window(source))
    window->record_latency(now_us - requested_us, round_trip_us(turn.round_trips, source), now_us);
}

Hlc Component::announced_time() {
  return vnode.time.announce(vnode.uncommitted.lowest_hlc(),
                             vnode.hlc_upper_bound(turn.hlc_upper_bound), turn.env.clock.now());
}

void Component::send(std::span<const NodeNumber> to, pb::PeerMessage& message) {
  message.set_partition(vnode.id.partition);
  message.set_replication_n(vnode.id.n);
  message.set_from_node(vnode.self.node);
  message.set_cluster(turn.configuration.cluster_hash());
  message.set_epoch(vnode.roles.epoch);
  message.set_partition_version(vnode.roles.partition_version);
  // The short wire form replaces repeated replica IDs with back references. A message that has them
  // was sent before, and already names its sender. Non-members need the full form.
  if (!message.has_back_refs()) to_pb(vnode.self, message.mutable_from_replica());
  const auto form_for = [&](NodeNumber node) { return wire_form(turn.configuration, node); };
  const auto is_short = [&](NodeNumber node) { return form_for(node) == WireForm::kShort; };
  if (std::all_of(to.begin(), to.end(), is_short)) {
    convert_to_form(WireForm::kShort, &message);
    return turn.env.network.send_all(to, message);
  }
  for (const NodeNumber node : to) {
    convert_to_form(form_for(node), &message);
    turn.env.network.send(node, message);
  }
}

}  // namespace vordb::vnode
