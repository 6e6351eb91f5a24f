// The vnodes of one shard. A vnode is this node's replica of a placement, which is a partition at
// one replication factor. VnodeSet creates vnodes on demand, looks them up, runs their periodic
// work, and aggregates their state for the membership actor and for stats. Copies of the set share
// vnodes copy-on-write. The vnode::Turn argument is the context of the current event loop
// iteration: the Env, the configuration and the shard's outbox.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "core/base/fields.h"
#include "core/shard/digest_sender.h"
#include "core/shard/shard_stats.h"
#include "core/shard/vnode_table.h"
#include "core/vnode/vnode.h"

namespace vordb {

struct StartupState;

class VnodeSet {
 public:
  VnodeSet(uint16_t shard, uint32_t ring_size) : shard_(shard), vnodes_(ring_size) {}

  // Sets this node's identity and discards the vnodes of any earlier one.
  void reset(const StartupState& start_state);
  // Recovers this shard's vnodes from disk, during startup only. Their hybrid logical clocks resume
  // above `hlc_bound`. Returns DataLoss for a corrupt record, or the error of a failed read.
  absl::Status recover(Hlc hlc_bound, vnode::Turn& turn);

  // Returns the vnode for modification, copying it first if a copy of this set shares it. Null
  // means that this node has no vnode, and hence no data, for the placement.
  vnode::Vnode* find(PlacementId id);
  // Like find(), but read-only, so it never copies the vnode.
  const vnode::Vnode* peek(PlacementId id) const;
  // Whether this node owns the placement, or will own it when the current partition move ends.
  bool serves(PlacementId id, const Configuration& configuration) const;
  // Like find(), but creates a missing vnode if this node serves the placement. The placement must
  // belong to this shard.
  vnode::Vnode* find_or_create(PlacementId id, vnode::Turn& turn);
  void configuration_changed(vnode::Turn& turn);

  // Call every kTickMs. Each vnode is ticked once per sync interval and garbage-collected once per
  // sweep interval; the calls are spread evenly over the interval.
  void tick(vnode::Turn& turn);
  // Commits the changes that each vnode has accumulated, as one atomic write batch per vnode.
  void flush(vnode::Turn& turn);
  void announce_all(vnode::Turn& turn);  // every vnode sends its replication state to its peers
  // Every vnode starts comparing its entries with its peers'. See ScrubCommand.
  void scrub_all(NodeNumber trusted_node, vnode::Turn& turn);
  // Repeats the barrier (H2) of the homes whose peer has become available again, or of all homes if
  // `returned_peer` is nullopt.
  void repeat_home_barriers(std::optional<NodeNumber> returned_peer, vnode::Turn& turn);
  // Handles a peer's anti-entropy heartbeat (digest_sender.h).
  void on_digest(const pb::PeerMessage& message, vnode::Turn& turn);

  // Calls visit(in_other, in_this) with the VnodeTable::Slot of each vnode that both sets have.
  template <typename Visitor>
  void for_each_pair(const VnodeSet& other, Visitor&& visit) const {
    vnodes_.for_each_pair(other.vnodes_, std::forward<Visitor>(visit));
  }
  // Calls visit(const vnode::Vnode&) for each vnode.
  template <typename Visitor>
  void for_each(Visitor&& visit) const {
    vnodes_.for_each(std::forward<Visitor>(visit));
  }

  bool is_idle() const;
  // Whether every vnode is in sync with its peers.
  bool is_converged(const Configuration& configuration) const;
  // Adds the progress that the membership actor needs: which vnodes have caught up in a move, which
  // partitions have been handed off, and whether any vnode has data or corruption.
  void add_to(ShardReport& report, const Configuration& configuration) const;
  // Fills in the vnode and replication metrics. The lag of a vnode that has never been in sync with
  // its peers is reported as `initial_lag_ms`.
  void add_to(ShardStats& stats, const Configuration& configuration, const Instant& now,
              uint64_t cluster_time_ms, uint64_t initial_lag_ms) const;
  // Returns the lag behind the members of other sites, in ms, where it is not 0. It includes the
  // lag that announcements do not show: a congested link drops them, and a restart forgets which
  // ones were covered.
  std::map<NodeNumber, uint64_t> remote_lags_ms(const StartupState& start_state,
                                                const Configuration& configuration,
                                                const Instant& now,
                                                uint64_t sync_interval_ms) const;

  // Shard-wide state that vnodes access through vnode::Turn.
  std::vector<PlacementId> unflushed_vnodes;  // the vnodes that have changes for flush()
  vnode::HlcUpperBound hlc_upper_bound;       // a durable upper bound of the timestamps issued
  vnode::Journal journal;
  uint32_t active_fetches = 0;  // vnodes that are receiving a snapshot
  vnode::VnodeMetrics metrics;
  vnode::BackgroundLimits background_limits;

 private:
  void check_invariants(const vnode::Turn& turn) const;
  void checkpoint(vnode::Turn& turn);
  vnode::Vnode& add(PlacementId id, vnode::Turn& turn);
  // Replaces a vnode that has handed off and erased its data with a new, empty one.
  void replace_dropped(PlacementId id, vnode::Turn& turn);
  // Creates any missing vnodes for placements that this node shares with other owners.
  void add_owned(vnode::Turn& turn);
  absl::Status recover_vnode(PlacementId id, const vnode::StoredVnode& stored, vnode::Turn& turn);

  uint16_t shard_;
  vnode::VnodeInit identity_;  // this node's identity, passed to each new vnode
  uint64_t boot_ = 0;          // the number of times that the node has started
  VnodeTable vnodes_;
  // The generation number of each deleted vnode. Its replacement must use a higher one (D7).
  std::map<PlacementId, uint64_t> last_generations_;
  uint64_t vnodes_created_ = 0;
  // The credits spread the periodic work evenly. Each tick() adds kTickMs per vnode, and each visit
  // to a vnode costs one sync interval or one sweep interval, respectively.
  uint64_t tick_credit_ = 0;
  uint64_t sweep_credit_ = 0;
  uint64_t digest_wait_ms_ = 0;  // the time since digest_sender_ last ran
  DigestSender digest_sender_;
  PlacementId tick_cursor_;   // the vnode that was ticked last
  PlacementId sweep_cursor_;  // the vnode that was garbage-collected last
  VORDB_FIELDS(VnodeSet, unflushed_vnodes, hlc_upper_bound, journal, active_fetches, metrics,
               background_limits, shard_, identity_, boot_, vnodes_, last_generations_,
               vnodes_created_, tick_credit_, sweep_credit_, digest_wait_ms_, digest_sender_,
               tick_cursor_, sweep_cursor_)
};

}  // namespace vordb
