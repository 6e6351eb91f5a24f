#include "core/shard/vnode_set.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "core/base/assert.h"
#include "core/base/fingerprint.h"
#include "core/base/tick.h"
#include "core/cluster/node_startup.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/storage.pb.h"

namespace vordb {

namespace {

// A vnode that has handed off its data remains in the set, but no longer hears from the owners.
bool replicates(const vnode::Vnode& vnode) {
  return !vnode.roles().peers.empty() && !vnode.is_dropped();
}

uint64_t lag_ms_behind(const vnode::Vnode& vnode, NodeNumber peer,
                       const Configuration& configuration, const Instant& now) {
  const vnode::SharedState& state = vnode.state();
  return state.peers.site_lag_us(peer, state.durable.clock, configuration, now.monotonic_us) / 1000;
}

}  // namespace

void VnodeSet::reset(const StartupState& start_state) {
  unflushed_vnodes.clear();
  vnodes_.clear();
  last_generations_.clear();
  digest_sender_ = {};
  active_fetches = 0;
  background_limits = {};
  hlc_upper_bound = vnode::HlcUpperBound();
  journal = {};
  identity_.hlc_floor = {};
  identity_.node = start_state.node;
  identity_.incarnation = start_state.incarnation;
  boot_ = start_state.history.current.boot;
}

absl::Status VnodeSet::recover(Hlc hlc_bound, vnode::Turn& turn) {
  hlc_upper_bound = vnode::HlcUpperBound(hlc_bound);
  identity_.hlc_floor = hlc_bound;
  // Shard 0 starts first. The previous process may have had another number of shards.
  if (shard_ == 0) {
    absl::Status replayed = vnode::replay_journals(turn.env.disk, turn.options.column_families);
    if (!replayed.ok()) return replayed;
  }
  ReadRequest request;
  request.begin = vnode::vnode_states_begin();
  request.end = vnode::vnode_states_end();
  request.limit_records = UINT32_MAX;
  const ReadResult found = turn.env.disk.read_at_start(request);
  if (!found.status.ok()) return found.status;
  for (size_t i = 0; i < found.records.size();) {
    PlacementId id;
    if (!vnode::parse_vnode_key(found.records[i].key, &id) ||
        id.partition >= turn.options.ring_size || id.n == 0 || id.n > kMaxReplication) {
      return absl::DataLossError("corrupt vnode state record: invalid key");
    }
    vnode::StoredVnode stored;
    PlacementId next_id = id;
    do {
      absl::Status status = stored.add_record(id, found.records[i]);
      if (!status.ok()) return status;
    } while (++i < found.records.size() && vnode::parse_vnode_key(found.records[i].key, &next_id) &&
             next_id == id);
    absl::Status recovered = recover_vnode(id, stored, turn);
    if (!recovered.ok()) return recovered;
  }
  add_owned(turn);
  return absl::OkStatus();
}

absl::Status VnodeSet::recover_vnode(PlacementId id, const vnode::StoredVnode& stored,
                                     vnode::Turn& turn) {
  if (id.partition % turn.options.shards != shard_) return absl::OkStatus();
  // The new generation must be higher than the stored one (D7).
  const crdt::ReplicaId previous = from_pb(stored.record.self());
  if (previous.node != identity_.node || previous.incarnation != identity_.incarnation ||
      crdt::boot_of(previous.generation) >= boot_) {
    return absl::DataLossError("corrupt vnode state record: partition " +
                               std::to_string(id.partition) +
                               " was not written by an earlier process of this node");
  }
  if (stored.record.dropped()) {
    last_generations_[id] = previous.generation;
    return absl::OkStatus();
  }
  vnode::Vnode& vnode = add(id, turn);
  absl::Status recovered = vnode.recover(stored, turn);
  if (recovered.ok()) vnode.on_configuration_change(turn);
  return recovered;
}

vnode::Vnode* VnodeSet::find(PlacementId id) {
  VnodeTable::Slot* found = vnodes_.find(id);
  return found ? &found->edit() : nullptr;
}

const vnode::Vnode* VnodeSet::peek(PlacementId id) const {
  const VnodeTable::Slot* found = vnodes_.find(id);
  return found ? &**found : nullptr;
}

bool VnodeSet::serves(PlacementId id, const Configuration& configuration) const {
  const bool used =
      id.n > 0 && id.n <= kMaxReplication && configuration.replication_since[id.n - 1] != 0;
  return used && vnode::compute_roles(configuration, id, identity_.node).is_serving();
}

vnode::Vnode* VnodeSet::find_or_create(PlacementId id, vnode::Turn& turn) {
  if (vnode::Vnode* found = find(id)) return found;
  return serves(id, turn.configuration) ? &add(id, turn) : nullptr;
}

// The new generation is higher than all earlier generations of the placement on this disk,
// including those of dropped vnodes (D7).
vnode::Vnode& VnodeSet::add(PlacementId id, vnode::Turn& turn) {
  vnode::VnodeInit init = identity_;
  const auto last = last_generations_.find(id);
  const bool same_boot = last != last_generations_.end() && crdt::boot_of(last->second) == boot_;
  const uint64_t creation = same_boot ? crdt::creation_of(last->second) + 1 : 0;
  init.generation = crdt::make_generation(boot_, creation, turn.env.random.next());
  VORDB_ASSERT(last == last_generations_.end() || last->second < init.generation,
               "vnode generation did not increase");
  VORDB_ASSERT(id.partition % turn.options.shards == shard_, "partition belongs to another shard");
  init.first_op = ++vnodes_created_ << 40;
  return vnodes_.add(id, vnode::Vnode(id, init, turn.configuration));
}

// Replaces a dropped vnode with an empty one when this node serves the placement again.
void VnodeSet::replace_dropped(PlacementId id, vnode::Turn& turn) {
  const vnode::Vnode& dropped = **vnodes_.find(id);
  VORDB_ASSERT(!dropped.is_fetching_snapshot(), "a dropped vnode is still receiving a snapshot");
  last_generations_[id] = dropped.self().generation;
  vnodes_.erase(id);
  add(id, turn);
}

// Creates the missing vnodes of replicated placements eagerly, because other owners wait for their
// announcements. The vnodes of a sole owner are created on the first request.
void VnodeSet::add_owned(vnode::Turn& turn) {
  const Configuration& configuration = turn.configuration;
  for (uint8_t n = 1; n <= kMaxReplication; ++n) {
    if (configuration.replication_since[n - 1] == 0) continue;
    for (uint32_t p = shard_; p < configuration.partitions.size(); p += turn.options.shards) {
      const PlacementId id{n, uint16_t(p)};
      const vnode::Roles roles = vnode::compute_roles(configuration, id, identity_.node);
      if (!roles.is_serving()) continue;
      const VnodeTable::Slot* found = vnodes_.find(id);
      if (found && (*found)->is_dropped()) {
        replace_dropped(id, turn);
      } else if (!found && !roles.peers.empty()) {
        add(id, turn);
      }
    }
  }
}

void VnodeSet::configuration_changed(vnode::Turn& turn) {
  // Remove vnodes that were never written to and are no longer served here. If this node owned the
  // placement again later, such a vnode would still be considered complete, although other owners
  // may have accepted writes in the meantime.
  vnodes_.for_each([&](VnodeTable::Slot& vnode) {
    if (!vnode->is_unused()) return;
    const PlacementId id = vnode->id();
    last_generations_[id] = vnode->self().generation;
    active_fetches -= vnode->is_fetching_snapshot();
    vnodes_.erase(id);
  });
  vnodes_.for_each([&](VnodeTable::Slot& vnode) { vnode.edit().on_configuration_change(turn); });
  add_owned(turn);
}

void VnodeSet::check_invariants(const vnode::Turn& turn) const {
  uint32_t fetches = 0;
  vnodes_.for_each([&](const vnode::Vnode& vnode) {
    fetches += vnode.is_fetching_snapshot();
    VORDB_ASSERT(vnode.roles().epoch == turn.configuration.epoch,
                 "a vnode must derive its role from the latest configuration (C21)");
    VORDB_ASSERT(!vnode.state().uncommitted.has_open_group() ||
                     std::ranges::contains(unflushed_vnodes, vnode.id()),
                 "every open batch must be committed at the end of the turn (D1)");
  });
  VORDB_ASSERT(fetches == active_fetches, "every snapshot slot must belong to a vnode (D16)");
}

void VnodeSet::tick(vnode::Turn& turn) {
  if (slow_assertions_enabled) check_invariants(turn);
  if (vnodes_.empty()) return;
  journal.tick();
  if (turn.env.buggify(VnodeFaultPoint::kCheckpointEarly) ||
      journal.is_checkpoint_due(turn.env.knobs.vnode, turn.options.sync_interval_ms))
    checkpoint(turn);
  bool needs_replacement = false;
  vnodes_.for_each([&](VnodeTable::Slot& vnode) {
    if (vnode->needs_poll() || turn.is_stopping) vnode.edit().poll(turn);
    needs_replacement |= vnode->is_dropped() && vnode->roles().is_serving();
  });
  // The node became an owner again while its replica was being erased.
  if (needs_replacement) add_owned(turn);
  const auto visit_share = [&](uint64_t interval_ms, uint64_t& credit, PlacementId& cursor,
                               auto&& visit) {
    credit += vnodes_.size() * kTickMs;
    uint64_t visits = std::min<uint64_t>(credit / interval_ms, vnodes_.size());
    credit %= interval_ms;
    for (; visits > 0; --visits) visit(vnodes_.next(cursor).edit());
  };
  visit_share(turn.options.sync_interval_ms, tick_credit_, tick_cursor_,
              [&](vnode::Vnode& vnode) { vnode.tick(turn); });
  visit_share(turn.options.ttl_sweep_interval_ms, sweep_credit_, sweep_cursor_,
              [&](vnode::Vnode& vnode) { vnode.sweep(turn); });
  digest_wait_ms_ += kTickMs;
  if (digest_wait_ms_ < turn.options.sync_interval_ms) return;
  digest_wait_ms_ = 0;
  digest_sender_.send(vnodes_, shard_, identity_.node, turn);
}

// The rows that replace the previous segment are committed in the turn that erases it (D20).
void VnodeSet::checkpoint(vnode::Turn& turn) {
  vnodes_.for_each([&](VnodeTable::Slot& vnode) {
    if (vnode->needs_checkpoint(journal.segment())) vnode.edit().checkpoint(turn);
  });
  journal.checkpoint();
  if (!journal.has_writes()) return;
  vnodes_.for_each([&](VnodeTable::Slot& vnode) {
    if (unflushed_vnodes.empty() && vnode->state().durable.has_batch && !vnode->state().is_erased())
      vnode.edit().request_flush(turn);
  });
}

void VnodeSet::flush(vnode::Turn& turn) {
  const bool catch_up_ended = background_limits.take_transfer_wakeup();
  if (background_limits.fast_scans.take_wakeup() || catch_up_ended) {
    vnodes_.for_each([&](VnodeTable::Slot& vnode) {
      if (vnode->has_backlog()) vnode.edit().resume_backlog(turn);
    });
  }
  if (journal.is_checkpoint_due(turn.env.knobs.vnode, turn.options.sync_interval_ms))
    checkpoint(turn);
  for (const PlacementId id : unflushed_vnodes) {
    if (vnode::Vnode* vnode = find(id)) vnode->flush(turn);
  }
  unflushed_vnodes.clear();
}

void VnodeSet::announce_all(vnode::Turn& turn) {
  vnodes_.for_each([&](VnodeTable::Slot& vnode) { vnode.edit().announce_to_all(turn); });
}

void VnodeSet::repeat_home_barriers(std::optional<NodeNumber> returned_peer, vnode::Turn& turn) {
  vnodes_.for_each([&](VnodeTable::Slot& vnode) {
    if (vnode->roles().home.node != identity_.node) return;
    // A peer that was stopped as planned has executed no fallbacks.
    const bool is_affected =
        !returned_peer ||
        (contains(vnode->roles().site_peers, *returned_peer) &&
         (!turn.configuration.is_stopping(*returned_peer) || vnode->features().home.is_waiting()));
    if (is_affected) vnode.edit().repeat_home_barrier(turn);
  });
}

void VnodeSet::scrub_all(NodeNumber trusted_node, vnode::Turn& turn) {
  vnodes_.for_each([&](VnodeTable::Slot& vnode) { vnode.edit().scrub(trusted_node, turn); });
}

void VnodeSet::on_digest(const pb::PeerMessage& message, vnode::Turn& turn) {
  vordb::dispatch_digest(message, vnodes_, turn.options.ring_size, turn);
}

bool VnodeSet::is_idle() const {
  bool all_idle = true;
  vnodes_.for_each([&](const vnode::Vnode& vnode) { all_idle = all_idle && vnode.is_idle(); });
  return all_idle;
}

bool VnodeSet::is_converged(const Configuration& configuration) const {
  bool all = true;
  vnodes_.for_each([&](const vnode::Vnode& vnode) {
    all = all && (!replicates(vnode) || vnode.is_converged(configuration));
  });
  return all;
}

void VnodeSet::add_to(ShardReport& report, const Configuration& configuration) const {
  std::vector<uint16_t> undrained;  // partitions with a vnode that is still draining
  const uint64_t change_epoch = configuration.quorum_change_epoch();
  report.has_passed_barrier = change_epoch != 0;
  vnodes_.for_each([&](const vnode::Vnode& vnode) {
    if (report.has_passed_barrier && vnode.roles().is_serving())
      report.has_passed_barrier = vnode.state().has_writes_before(change_epoch);
    if (vnode.is_caught_up())
      report.caught_up_vnodes.push_back({vnode.id(), vnode.roles().move_epoch});
    const vnode::SharedState& state = vnode.state();
    if (state.durable.status.is_complete && !state.is_corrupt() && !state.is_erased())
      report.complete_placements.push_back(vnode.id());
    report.has_data = report.has_data || vnode.has_data();
    if (vnode.is_corrupt() && !vnode.is_dropped()) {
      report.has_corruption = true;
      report.has_corrupt_move |= vnode.roles().move_epoch != 0;
    }
    if (vnode.roles().is_draining && !vnode.is_dropped()) undrained.push_back(vnode.id().partition);
  });
  std::sort(undrained.begin(), undrained.end());
  for (size_t p = shard_; p < configuration.partitions.size(); p += report.shards) {
    const bool is_draining = contains(configuration.partitions[p].draining_owners, identity_.node);
    if (is_draining && !std::binary_search(undrained.begin(), undrained.end(), uint16_t(p))) {
      report.drained_partitions.push_back(uint16_t(p));
    }
  }
}

std::map<NodeNumber, uint64_t> VnodeSet::remote_lags_ms(const StartupState& start_state,
                                                        const Configuration& configuration,
                                                        const Instant& now,
                                                        uint64_t sync_interval_ms) const {
  std::map<NodeNumber, uint64_t> lags_ms;
  const auto raise = [&](NodeNumber peer, uint64_t lag_ms) {
    if (lag_ms != 0) lags_ms[peer] = std::max(lags_ms[peer], lag_ms);
  };
  // The previous process ended at about the bound on its timestamps.
  const uint64_t stopped_ms = start_state.hlc_upper_bound.ms();
  const Configuration& at_start = *start_state.configuration;
  std::map<NodeNumber, uint64_t> last_arrivals_us;
  vnodes_.for_each([&](const vnode::Vnode& vnode) {
    if (!replicates(vnode) || !vnode.roles().is_owner) return;
    const vnode::PeerViewTable& peers = vnode.state().peers;
    const bool was_stored = stopped_ms != 0 && vnode.state().status.created_epoch <= at_start.epoch;
    for (const NodeNumber peer : vnode.roles().all_owners) {
      if (contains(vnode.roles().owners, peer)) continue;
      last_arrivals_us[peer] = std::max(last_arrivals_us[peer], peers.last_arrival_us(peer));
      raise(peer, lag_ms_behind(vnode, peer, configuration, now));
      if (!was_stored || !at_start.is_member(peer) || peers.has_ever_covered(peer)) continue;
      const cluster::AcceptedProcess* stored = start_state.peer_processes.find(peer);
      const uint64_t synced_ms = stored && stored->synced_ms != 0 ? stored->synced_ms : stopped_ms;
      raise(peer, now.wall_ms - std::min(now.wall_ms, synced_ms));
    }
  });
  for (const auto& [peer, last_us] : last_arrivals_us) {
    if (last_us != 0 && vnode::is_silent(last_us, now.monotonic_us, sync_interval_ms))
      raise(peer, (now.monotonic_us - last_us) / 1000);
  }
  return lags_ms;
}

void VnodeSet::add_to(ShardStats& stats, const Configuration& configuration, const Instant& now,
                      uint64_t cluster_time_ms, uint64_t initial_lag_ms) const {
  const auto age_ms = [&](uint64_t ms) { return cluster_time_ms - std::min(cluster_time_ms, ms); };
  stats.keys_purged = metrics.keys_purged;
  stats.spilled_records = metrics.spilled_records;
  stats.scrub_ranges = metrics.scrub.matched_ranges;
  stats.scrub_entries = metrics.scrub.matched_entries;
  stats.scrub_differences = metrics.scrub.differences;
  stats.scrub_repairs = metrics.scrub.repairs;
  stats.scrubs_abandoned = metrics.scrub.abandoned;
  stats.delta_messages = metrics.replication.delta_messages;
  stats.delta_keys = metrics.replication.delta_keys;
  stats.delta_bytes = metrics.replication.delta_bytes;
  stats.gossip_keys = metrics.replication.gossip_keys;
  stats.gossip_bytes = metrics.replication.gossip_bytes;
  stats.ignored_future_messages = metrics.replication.ignored_future_messages;
  stats.salvaged_vnodes = metrics.replication.salvaged_vnodes;
  stats.handoff_received_bytes = metrics.replication.snapshot_bytes_received;
  stats.handoff_sent_bytes = metrics.replication.snapshot_bytes_sent;
  stats.handoff_received_entries = metrics.replication.snapshot_entries_received;
  stats.convergence = metrics.convergence;
  vnodes_.for_each([&](const vnode::Vnode& vnode) {
    const vnode::Roles& roles = vnode.roles();
    const bool receiving = roles.is_pending_owner && !roles.is_owner;
    stats.vnodes += !vnode.is_dropped();
    const bool is_home = roles.has_database && roles.home.node == identity_.node;
    stats.home_vnodes += is_home;
    stats.waiting_home_vnodes += is_home && vnode.features().home.is_waiting();
    stats.corrupt_vnodes += vnode.is_corrupt() && !vnode.is_dropped();
    stats.unready_vnodes += roles.is_owner && !vnode.state().status.can_serve_reads;
    stats.hlc_lead_ms = std::max(stats.hlc_lead_ms, vnode.state().time.at(now).ms() - now.wall_ms);
    stats.moving_vnodes += roles.move_epoch != 0 && roles.is_serving();
    stats.receiving_vnodes += receiving;
    stats.caught_up_vnodes += receiving && vnode.is_caught_up();
    stats.draining_vnodes += roles.is_draining && !vnode.is_dropped();
    stats.fetching_vnodes += vnode.is_fetching_snapshot();
    stats.catching_up_vnodes += vnode.lags_behind_site(stats.suspected_members);
    stats.dot_log_records += vnode.dot_log_records();
    stats.journaled_records += vnode.state().journaled.records().size();
    stats.uncollected_entries += vnode.due_entries();
    stats.scrubbing_vnodes += vnode.is_scrubbing();
    stats.scrub_unresolved_keys += vnode.features().scrub.unresolved_keys();
    if (!replicates(vnode)) return;
    if (const uint64_t verified_ms = vnode.state().status.verified_ms; verified_ms != 0) {
      stats.scrub_age_ms = std::max(stats.scrub_age_ms, age_ms(verified_ms));
    } else {
      ++stats.unverified_vnodes;
    }
    uint64_t max_dots = 0;
    for (const auto& [node, dots] : vnode.unacknowledged_dots()) {
      stats.peers[node].unacknowledged_dots += dots;
      max_dots = std::max(max_dots, dots);
    }
    stats.unacknowledged_dots += max_dots;
    for (const NodeNumber peer : roles.peers) {
      if (const uint64_t lag_ms = lag_ms_behind(vnode, peer, configuration, now); lag_ms != 0)
        stats.peers[peer].lag_ms = std::max(stats.peers[peer].lag_ms, lag_ms);
    }
    if (vnode.is_converged(configuration)) return;
    const uint64_t stable_ms = vnode.stable_time().ms();
    const uint64_t lag_ms = stable_ms == 0 ? initial_lag_ms : age_ms(stable_ms);
    stats.stable_lag_ms = std::max(stats.stable_lag_ms, lag_ms);
    stats.unsynchronized_vnodes += stable_ms == 0;
  });
}

}  // namespace vordb
