// Stores the latest announcement (vnode clock and status) of each other owner of a partition, and
// derives whether all owners have a dot (mutation ID) and agree on which replica IDs are retired.
//
// An announcement is current if all of these hold:
// - It was made under the current partition version (the last change of the owners).
// - Its sender was active, that is, had learned each node's latest replica ID (the fence).
// - Its sender's replica ID is not retired. An ID is retired once its node has a later one or has
//   left the cluster, and the data announced under it may then be lost.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "core/base/fields.h"
#include "core/cluster/config/configuration.h"
#include "core/vnode/peers/fence.h"
#include "core/vnode/peers/peer_view.h"
#include "core/vnode/peers/roles.h"

namespace vordb::vnode {

// The local state that determines whether an announcement is current.
struct PeerContext {
  const Roles& roles;
  const Fence& fence;  // the durable table of each node's latest replica ID
  const Configuration& configuration;
};

class PeerViewTable {
 public:
  bool empty() const { return views_.empty(); }
  // Whether any peer in this site has sent an announcement.
  bool has_site_peer(const Roles& roles) const;
  // Returns the node's latest announcement, current or not; null if there is none.
  const PeerView* find(NodeNumber node) const;
  // Stores an announcement. Returns false and ignores it if it was reordered, that is, if the same
  // replica has already announced a higher timestamp.
  // `durable_clock` is this vnode's, and `now_us` is the monotonic time. `delay_us` is the time for
  // which the announcement was queued. `follows_silence`: see is_silent().
  bool update(const PeerView& view, const crdt::VnodeClock& durable_clock, uint64_t now_us,
              uint64_t delay_us = 0, bool follows_silence = false);
  // Records which announcements the durable clock now covers. Call whenever it has grown.
  void record_durable(const crdt::VnodeClock& durable_clock) {
    if (lagging_count_ != 0) update_coverage(durable_clock);
  }
  // Whether the durable clock does not cover the latest announcement of some peer.
  bool is_lagging() const { return lagging_count_ != 0; }
  // The age of the peer's latest covered announcement. Returns 0 unless later ones have been
  // queued or uncovered for a second, since mutations in flight are no lag.
  uint64_t lag_us(NodeNumber node, uint64_t now_us) const;
  // Like lag_us(), but ignores the mutations that the peer has received from other sites. One slow
  // site would otherwise make all sites lag behind each other.
  uint64_t site_lag_us(NodeNumber node, const crdt::VnodeClock& durable_clock,
                       const Configuration& configuration, uint64_t now_us) const;
  // Call before update() replaces the peer's announcement.
  void record_site_coverage(NodeNumber node, const crdt::VnodeClock& durable_clock,
                            const Configuration& configuration);
  // Whether any announcement of the peer has been covered since this vnode started.
  bool has_ever_covered(NodeNumber node) const;
  // When the latest announcement or heartbeat of the peer would have arrived without queueing; 0 if
  // there is none.
  uint64_t last_arrival_us(NodeNumber node) const;
  // Raises the timestamps and epoch of the stored announcement of `node`, which must exist.
  // `stable` is the time up to which that owner has merged all mutations.
  void update_times(NodeNumber node, Hlc hlc, Hlc stable, uint64_t epoch, uint64_t now_us,
                    uint64_t delay_us = 0);
  // Forgets all other nodes.
  void retain_peers(const std::vector<NodeNumber>& nodes);

  // Returns the node's announcement if it is current, otherwise null.
  const PeerView* find_current(NodeNumber node, const PeerContext& context) const;
  // Returns the latest retained announcement of the node that the durable clock covers, current or
  // not; null if there is none. Under continuous writes, a lagging vnode never covers the latest
  // one, so it retains one announcement until it has covered it (S10).
  const PeerView* find_covered(NodeNumber node) const;
  // Whether the announcement is current.
  static bool is_current(const PeerView& view, const PeerContext& context);
  // Whether all `nodes` have announced the dot.
  bool all_have_dot(const crdt::Dot& dot, std::span<const NodeNumber> nodes,
                    const PeerContext& context) const;
  // Lowers each counter of `base`, the gap-free prefix of a clock, to the point up to which all
  // `nodes` have announced every dot (D15). The result is empty if one has no current announcement.
  crdt::VersionVector acknowledged_base(const crdt::VersionVector& base,
                                        std::span<const NodeNumber> nodes,
                                        const PeerContext& context) const;
  // Returns the announcements of all peers if all are current and agree with this vnode on the
  // fence and on the removed cluster members. Otherwise returns nullopt. Closing gaps in the vnode
  // clock and advancing the garbage collection watermark require this agreement (D9, D10).
  std::optional<std::vector<const PeerView*>> agreeing_views(const PeerContext& context) const {
    return agreeing(&PeerViewTable::find, context);
  }
  // Likewise, but with the announcements of find_covered().
  std::optional<std::vector<const PeerView*>> covered_views(const PeerContext& context) const {
    return agreeing(&PeerViewTable::find_covered, context);
  }

  bool operator==(const PeerViewTable&) const = default;

 private:
  // The times at which announcements would have arrived without queueing. They only measure lag, so
  // state hashes exclude them.
  struct Arrivals {
    uint64_t latest_us = 0;
    uint64_t awaited_us = 0;
    uint64_t covered_us = 0;       // 0: no announcement has been covered yet
    uint64_t site_covered_us = 0;  // likewise, for the mutations of the peer's site
    uint64_t lagging_since_us = 0;
    bool is_delayed = false;  // the latest one was queued for long enough to count as lag
    void record(uint64_t now_us, uint64_t delay_us);
    void add_to(Fingerprint&) const {}
    bool operator==(const Arrivals&) const = default;
    VORDB_FIELDS(Arrivals, latest_us, awaited_us, covered_us, site_covered_us, lagging_since_us,
                 is_delayed)
  };
  struct Peer {
    PeerView latest;
    bool is_lagging = false;  // `latest` is not covered; the next two are set only in that case
    std::optional<PeerView> awaited;  // an earlier announcement that is not covered either
    std::optional<PeerView> covered;
    Arrivals arrivals;
    bool operator==(const Peer&) const = default;
    VORDB_FIELDS(Peer, latest, is_lagging, awaited, covered, arrivals)
  };

  void update_coverage(const crdt::VnodeClock& durable_clock);
  std::optional<std::vector<const PeerView*>> agreeing(
      const PeerView* (PeerViewTable::*select)(NodeNumber) const, const PeerContext& context) const;

  std::map<NodeNumber, Peer> views_;
  uint32_t lagging_count_ = 0;
  VORDB_FIELDS(PeerViewTable, views_, lagging_count_)
};

// Whether a peer has been silent for longer than an idle one, which still sends a digest every few
// sync intervals.
bool is_silent(uint64_t last_arrival_us, uint64_t now_us, uint64_t sync_interval_ms);

}  // namespace vordb::vnode
