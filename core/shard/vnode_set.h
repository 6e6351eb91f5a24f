// The vnodes of one shard. VnodeSet creates them when a configuration or a request needs them,
// finds them by placement, calls them at their intervals, and sums them up for membership and
// metrics. Copies share each vnode until one of them changes it.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "core/base/fields.h"
#include "core/shard/digests.h"
#include "core/shard/shard_figures.h"
#include "core/shard/vnode_table.h"
#include "core/vnode/vnode.h"

namespace vordb {

struct StartState;

class VnodeSet {
 public:
  VnodeSet(uint16_t shard, uint32_t ring_size) : shard_(shard), vnodes_(ring_size) {}

  // Sets this node's identity. Vnodes of an earlier identity end.
  void become(const StartState& started);
  // Recovers the vnodes of this shard from the disk. At start only.
  absl::Status recover(Hlc highest, vnode::Turn& turn);

  // The vnode, for a caller that will change it: it is no longer shared with copies of this set.
  // Null: there is none, which means that this node holds no data of the placement.
  vnode::Vnode* find(PlacementId id);
  // The same, for a caller that only reads.
  const vnode::Vnode* look_up(PlacementId id) const;
  // This node is an owner of the placement, or will be one when its move ends.
  bool serves(PlacementId id, const Configuration& configuration) const;
  // As find(), but creates the vnode if there is none and this node serves the placement. The
  // placement must belong to this shard.
  vnode::Vnode* serving(PlacementId id, vnode::Turn& turn);
  void configuration_changed(vnode::Turn& turn);

  // Every kTickMs. Each vnode's tick comes once a sync interval and its sweep once a sweep
  // interval, spread evenly over these.
  void tick(vnode::Turn& turn);
  // Commits the open commit groups.
  void flush(vnode::Turn& turn);
  void announce_all(vnode::Turn& turn);
  void scrub_all(vnode::Turn& turn);
  void hear_digest(const pb::PeerMessage& message, vnode::Turn& turn);

  // VnodeTable::for_each_pair.
  template <typename Visitor>
  void for_each_pair(const VnodeSet& other, Visitor&& visit) const {
    vnodes_.for_each_pair(other.vnodes_, std::forward<Visitor>(visit));
  }
  // Calls visit(const vnode::Vnode&) for each.
  template <typename Visitor>
  void for_each(Visitor&& visit) const {
    vnodes_.for_each(std::forward<Visitor>(visit));
  }

  bool idle() const;
  void add_to(ShardReport& report, const Configuration& configuration) const;
  // The lag of a vnode that has no stable time yet is reported as `initial_lag_ms`.
  void add_to(ShardFigures& figures, const Configuration& configuration, uint64_t now_ms,
              uint64_t initial_lag_ms) const;

  // Lent to the vnodes (vnode::Turn).
  std::vector<PlacementId> unflushed;
  vnode::HlcUpperBound hlc_upper_bound;
  uint32_t fetches = 0;
  vnode::VnodeMetrics metrics;
  vnode::BackgroundLimits background;

 private:
  vnode::Vnode& add(PlacementId id, vnode::Turn& turn);
  void replace_dropped(PlacementId id, vnode::Turn& turn);
  void add_owned(vnode::Turn& turn);
  absl::Status revive(PlacementId id, const vnode::StoredVnode& stored, vnode::Turn& turn);

  uint16_t shard_;
  vnode::Birth identity_;
  uint64_t boot_ = 0;
  VnodeTable vnodes_;
  std::map<PlacementId, uint64_t> last_lives_;  // of vnodes that ended here
  uint64_t births_ = 0;
  uint64_t tick_credit_ = 0;
  uint64_t sweep_credit_ = 0;
  uint64_t digest_wait_ms_ = 0;
  Digests digests_;
  PlacementId tick_cursor_;
  PlacementId sweep_cursor_;
  VORDB_FIELDS(VnodeSet, unflushed, hlc_upper_bound, fetches, metrics, background, shard_,
               identity_, boot_, vnodes_, last_lives_, births_, tick_credit_, sweep_credit_,
               digest_wait_ms_, digests_, tick_cursor_, sweep_cursor_)
};

}  // namespace vordb
