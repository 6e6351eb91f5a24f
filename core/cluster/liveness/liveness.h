// Exchanges heartbeats with the other members, and tells the shards which of them to avoid (C34).
// Every message shows the epoch of its sender, so this feature also sends the configuration to
// members that lag, and requests it from those that are ahead. Any of these messages may be lost,
// so all are repeated.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/cluster/liveness/failure_detector.h"
#include "core/cluster/node/context.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

class Liveness {
 public:
  // Records the node's start time. Later calls have no effect.
  void start(uint64_t now_us) { detector_.start(now_us); }
  void record_pause(uint64_t now_us) { detector_.record_pause(now_us); }
  // Forgets all peers after the node has become a new member.
  void reset(uint64_t now_us);

  // ---- Receiving

  // Records a message of any kind from another member that uses `epoch`. For `is_verified`, see
  // FailureDetector::record_message().
  void record_message(NodeNumber from, uint64_t epoch, bool is_verified, Context& ctx);
  void receive_heartbeat(NodeNumber from, const pb::Heartbeat& heartbeat, Context& ctx);
  // Records a handshake from a process of the member that this node has not accepted.
  void record_rejected_process(NodeNumber node, uint64_t now_us) {
    detector_.record_rejected_process(node, now_us);
  }

  // ---- Sending

  // If heartbeats are due, schedules the next round and returns true.
  bool try_begin_heartbeat_round(const Context& ctx) {
    return detector_.try_begin_heartbeat_round(ctx.now_us(), ctx.timeouts());
  }
  void schedule_heartbeats_now() { detector_.schedule_heartbeats_now(); }
  void send_heartbeats(Context& ctx);
  // Asks all members for a heartbeat at once.
  void request_heartbeats(Context& ctx) const;
  pb::Heartbeat make_heartbeat(NodeNumber to, const Context& ctx) const;
  // Takes a permit to send or request a configuration update. Each member has one per interval.
  bool try_acquire_update_permit(NodeNumber to, const Context& ctx);

  // ---- Health

  // Recomputes own_health() from the disk's backlog and the received messages.
  void update_own_health(std::vector<NodeNumber> offline_nodes, Context& ctx);
  // The health that this node reports in its heartbeats.
  const HealthReport& own_health() const { return health_; }
  // Sets the lag behind the members of other sites, which the heartbeats report to them.
  void set_lags(std::map<NodeNumber, uint64_t> lags_ms) { lags_ms_ = std::move(lags_ms); }
  // Sends the health of the other members to the shards if it has changed.
  void publish_suspects(Context& ctx);

  // Like FailureDetector::is_unresponsive(), but the simulator injects false suspicions.
  bool is_unresponsive(NodeNumber node, const Context& ctx) const;
  bool is_reachable(NodeNumber node, const Context& ctx) const {
    return detector_.is_reachable(node, ctx.now_us(), ctx.timeouts());
  }
  // Whether this node and the available members are a majority of the acceptors.
  bool has_majority(const Context& ctx) const;
  const FailureDetector& detector() const { return detector_; }

 private:
  void send_heartbeat(NodeNumber to, Context& ctx, bool wants_reply = false) const;

  FailureDetector detector_;
  HealthReport health_;
  uint64_t slow_until_us_ = 0;  // this node reports itself as slow until this time
  uint64_t full_until_us_ = 0;  // and its disk as full
  std::map<NodeNumber, uint64_t> lags_ms_;
  VORDB_FIELDS(Liveness, detector_, health_, slow_until_us_, full_until_us_, lags_ms_)
};

}  // namespace vordb::cluster
