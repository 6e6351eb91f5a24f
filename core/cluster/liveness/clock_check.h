// Compares the local clocks with those of the peers (see ClockMonitor), and tells the shards the
// cluster time (C33). A node whose timestamps are too far ahead is quarantined: it rejects requests
// and sends no data (C35).
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/cluster/liveness/clock_monitor.h"
#include "core/cluster/node/context.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

class ClockCheck {
 public:
  ClockCheck() = default;  // for decoding a checkpoint
  // `stored_ms`: the latest wall time on this node's disk. `is_confirmed`: the node need not wait
  // for a peer to confirm its timestamps.
  ClockCheck(uint64_t stored_ms, bool is_confirmed);
  void start(uint64_t now_us) { monitor_.start(now_us); }
  // Called when the node has become a member with an empty store. `defers_to_peers`: it has joined
  // another cluster, whose time takes precedence.
  void reset(bool defers_to_peers, Context& ctx);

  // Sets the clock fields of a heartbeat for member `to`.
  void add_clocks(NodeNumber to, pb::Heartbeat* heartbeat, const Context& ctx) const;
  void record_heartbeat(NodeNumber from, const pb::Heartbeat& heartbeat, const Context& ctx);
  // Records the wall clock in a bootstrap hello or a join reply, because a new member serves
  // requests before it receives its first heartbeat.
  void record_before_joining(const pb::PeerMessage& message, const Context& ctx);

  // Evaluates the recorded clocks. Reports any change to the shards and in the log.
  void update(Context& ctx);

  // Whether a peer has confirmed this node's timestamps.
  bool is_confirmed() const { return monitor_.verdict() == ClockMonitor::Verdict::kConfirmed; }
  // The cluster time in milliseconds since the Unix epoch.
  uint64_t cluster_time_ms(const Context& ctx) const;
  // The local wall clock minus each peer's, in ms, as of that peer's last report.
  std::vector<std::pair<NodeNumber, int64_t>> skews_ms(const LocalNode& node) const;

 private:
  void set_quarantined(bool is_quarantined, Context& ctx) const;

  ClockMonitor monitor_;
  VORDB_FIELDS(ClockCheck, monitor_)
};

}  // namespace vordb::cluster
