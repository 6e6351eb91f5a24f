#include "core/shard/vnode_set.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/fingerprint.h"
#include "core/base/tick.h"
#include "core/cluster/shard_start.h"
#include "core/storage/codec.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/storage.pb.h"

namespace vordb {

void VnodeSet::become(const StartState& started) {
  unflushed.clear();
  vnodes_.clear();
  last_lives_.clear();
  digests_ = {};
  fetches = 0;
  background = {};
  hlc_upper_bound = vnode::HlcUpperBound();
  identity_.above = {};
  identity_.node = started.node;
  identity_.incarnation = started.incarnation;
  boot_ = started.life.now.boot;
}

absl::Status VnodeSet::recover(Hlc highest, vnode::Turn& turn) {
  hlc_upper_bound = vnode::HlcUpperBound(highest);
  identity_.above = highest;
  ReadRequest request;
  request.begin = vnode::vnode_states_begin();
  request.end = vnode::vnode_states_end();
  request.limit_records = UINT32_MAX;
  const ReadResult found = turn.env.disk.read_at_start(request);
  if (!found.status.ok()) return found.status;
  for (size_t i = 0; i < found.records.size();) {
    PlacementId id;
    if (!vnode::parse_stored_key(found.records[i].key, &id) ||
        id.partition >= turn.options.ring_size) {
      return absl::DataLossError("corrupt vnode state record: invalid key");
    }
    vnode::StoredVnode stored;
    PlacementId of = id;
    do {
      const absl::Status taken = stored.take(id, found.records[i]);
      if (!taken.ok()) return taken;
    } while (++i < found.records.size() && vnode::parse_stored_key(found.records[i].key, &of) &&
             of == id);
    const absl::Status revived = revive(id, stored, turn);
    if (!revived.ok()) return revived;
  }
  add_owned(turn);
  return absl::OkStatus();
}

absl::Status VnodeSet::revive(PlacementId id, const vnode::StoredVnode& stored, vnode::Turn& turn) {
  if (id.partition % turn.options.shards != shard_) return absl::OkStatus();
  if (stored.record.dropped()) {
    last_lives_[id] = stored.record.self().life();
    return absl::OkStatus();
  }
  vnode::Vnode& vnode = add(id, turn);
  const absl::Status recovered = vnode.recover(stored, turn);
  if (recovered.ok()) vnode.configuration_changed(turn);
  return recovered;
}

vnode::Vnode* VnodeSet::find(PlacementId id) {
  VnodeTable::Slot* found = vnodes_.find(id);
  return found ? &found->edit() : nullptr;
}

const vnode::Vnode* VnodeSet::look_up(PlacementId id) const {
  const VnodeTable::Slot* found = vnodes_.find(id);
  return found ? &**found : nullptr;
}

bool VnodeSet::serves(PlacementId id, const Configuration& configuration) const {
  const bool used =
      id.n > 0 && id.n <= kReplicationMax && configuration.replication_since[id.n - 1] != 0;
  return used && vnode::roles_of(configuration, id, identity_.node).serves();
}

vnode::Vnode* VnodeSet::serving(PlacementId id, vnode::Turn& turn) {
  if (vnode::Vnode* found = find(id)) return found;
  return serves(id, turn.configuration) ? &add(id, turn) : nullptr;
}

// The new generation is higher than all earlier generations of the placement on this disk,
// including those of dropped vnodes (D7).
vnode::Vnode& VnodeSet::add(PlacementId id, vnode::Turn& turn) {
  vnode::Birth birth = identity_;
  const auto last = last_lives_.find(id);
  const bool born_before = last != last_lives_.end() && crdt::boot_of(last->second) == boot_;
  const uint64_t creation = born_before ? crdt::creation_of(last->second) + 1 : 0;
  birth.life = crdt::make_life(boot_, creation, turn.env.random.next());
  VORDB_ASSERT(last == last_lives_.end() || last->second < birth.life,
               "vnode generation did not increase");
  VORDB_ASSERT(id.partition % turn.options.shards == shard_, "partition belongs to another shard");
  birth.first_op = ++births_ << 40;
  return vnodes_.add(id, vnode::Vnode(id, birth, turn.configuration));
}

// Replaces a dropped vnode with an empty one when this node serves the placement again.
void VnodeSet::replace_dropped(PlacementId id, vnode::Turn& turn) {
  const vnode::Vnode& dropped = **vnodes_.find(id);
  VORDB_ASSERT(!dropped.fetching(), "a dropped vnode is still receiving a snapshot");
  last_lives_[id] = dropped.self().life;
  vnodes_.erase(id);
  add(id, turn);
}

// Creates the missing vnodes of replicated placements eagerly, because other owners wait for their
// announcements. The vnodes of a sole owner are created on the first request.
void VnodeSet::add_owned(vnode::Turn& turn) {
  const Configuration& configuration = turn.configuration;
  for (uint8_t n = 1; n <= kReplicationMax; ++n) {
    if (configuration.replication_since[n - 1] == 0) continue;
    for (uint32_t p = shard_; p < configuration.partitions.size(); p += turn.options.shards) {
      const PlacementId id{n, uint16_t(p)};
      const vnode::Roles roles = vnode::roles_of(configuration, id, identity_.node);
      if (!roles.serves()) continue;
      const VnodeTable::Slot* found = vnodes_.find(id);
      if (found && (*found)->dropped()) {
        replace_dropped(id, turn);
      } else if (!found && !roles.others.empty()) {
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
    if (!vnode->stranger()) return;
    const PlacementId id = vnode->id();
    last_lives_[id] = vnode->self().life;
    fetches -= vnode->fetching();
    vnodes_.erase(id);
  });
  vnodes_.for_each([&](VnodeTable::Slot& vnode) { vnode.edit().configuration_changed(turn); });
  add_owned(turn);
}

void VnodeSet::tick(vnode::Turn& turn) {
  if (vnodes_.empty()) return;
  vnodes_.for_each([&](VnodeTable::Slot& vnode) {
    if (vnode->has_pulse()) vnode.edit().pulse(turn);
  });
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
  digests_.send(vnodes_, shard_, identity_.node, turn);
}

void VnodeSet::flush(vnode::Turn& turn) {
  const bool catch_up_ended = background.catch_ups.take_wakeup();
  if (background.fast_scans.take_wakeup() || catch_up_ended) {
    vnodes_.for_each([&](VnodeTable::Slot& vnode) {
      if (vnode->has_backlog()) vnode.edit().resume_backlog(turn);
    });
  }
  for (const PlacementId id : unflushed) {
    if (vnode::Vnode* vnode = find(id)) vnode->flush(turn);
  }
  unflushed.clear();
}

void VnodeSet::announce_all(vnode::Turn& turn) {
  vnodes_.for_each([&](VnodeTable::Slot& vnode) { vnode.edit().announce_to_all(turn); });
}

void VnodeSet::scrub_all(vnode::Turn& turn) {
  vnodes_.for_each([&](VnodeTable::Slot& vnode) { vnode.edit().scrub(turn); });
}

void VnodeSet::hear_digest(const pb::PeerMessage& message, vnode::Turn& turn) {
  vordb::hear_digest(message, vnodes_, turn.options.ring_size, turn);
}

bool VnodeSet::idle() const {
  bool idle = true;
  vnodes_.for_each([&](const vnode::Vnode& vnode) { idle = idle && vnode.idle(); });
  return idle;
}

void VnodeSet::add_to(ShardReport& report, const Configuration& configuration) const {
  std::vector<uint16_t> holding;  // partitions with a vnode that is still draining
  vnodes_.for_each([&](const vnode::Vnode& vnode) {
    if (vnode.counts()) report.counted.push_back({vnode.id(), vnode.roles().move});
    report.has_data = report.has_data || vnode.has_data();
    report.damaged = report.damaged || (vnode.corrupt() && !vnode.dropped());
    if (vnode.roles().draining && !vnode.dropped()) holding.push_back(vnode.id().partition);
  });
  std::sort(holding.begin(), holding.end());
  for (size_t p = shard_; p < configuration.partitions.size(); p += report.shards) {
    const bool mine = contains(configuration.partitions[p].draining, identity_.node);
    if (mine && !std::binary_search(holding.begin(), holding.end(), uint16_t(p))) {
      report.drained.push_back(uint16_t(p));
    }
  }
}

void VnodeSet::add_to(ShardFigures& figures, const Configuration& configuration, uint64_t now_ms,
                      uint64_t initial_lag_ms) const {
  figures.vnodes = uint32_t(vnodes_.size());
  figures.keys_purged = metrics.keys_purged;
  figures.scrub_ranges = metrics.scrubbed.ranges;
  figures.scrub_entries = metrics.scrubbed.entries;
  figures.scrub_differences = metrics.scrubbed.differences;
  figures.scrub_given_up = metrics.scrubbed.given_up;
  figures.delta_messages = metrics.exchanged.delta_messages;
  figures.delta_keys = metrics.exchanged.delta_keys;
  figures.delta_bytes = metrics.exchanged.delta_bytes;
  figures.gossip_keys = metrics.exchanged.gossip_keys;
  figures.gossip_bytes = metrics.exchanged.gossip_bytes;
  figures.handoff_received_bytes = metrics.exchanged.received_bytes;
  figures.handoff_sent_bytes = metrics.exchanged.sent_bytes;
  figures.handoff_received_entries = metrics.exchanged.received_entries;
  figures.convergence = metrics.convergence;
  vnodes_.for_each([&](const vnode::Vnode& vnode) {
    const vnode::Roles& roles = vnode.roles();
    const bool receiving = roles.next_owner && !roles.owner;
    figures.corrupt_vnodes += vnode.corrupt() && !vnode.dropped();
    figures.moving_vnodes += roles.move != 0 && roles.serves();
    figures.receiving_vnodes += receiving;
    figures.counting_vnodes += receiving && vnode.counts();
    figures.draining_vnodes += roles.draining && !vnode.dropped();
    figures.fetching_vnodes += vnode.fetching();
    figures.catching_up_vnodes += vnode.catching_up();
    figures.dot_log_records += vnode.dot_log_records();
    figures.due_entries += vnode.due_entries();
    figures.scrubbing_vnodes += vnode.scrubbing();
    if (roles.others.empty()) return;
    uint64_t most = 0;
    for (const auto& [node, dots] : vnode.unacknowledged_dots()) {
      figures.peers[node].unacknowledged_dots += dots;
      most = std::max(most, dots);
    }
    figures.unacknowledged_dots += most;
    if (vnode.settled(configuration)) return;
    const uint64_t stable_ms = vnode.stable_time().ms();
    const uint64_t lag_ms = stable_ms == 0 ? initial_lag_ms : now_ms - std::min(now_ms, stable_ms);
    figures.stable_lag_ms = std::max(figures.stable_lag_ms, lag_ms);
  });
}

}  // namespace vordb
