// Moves home replicas away from this node before it shuts down, and back after it has restarted
// (H5). A home is the owner that orders the Redis commands of a placement. The shards propose the
// moves in their reports, and this feature turns them into configuration changes. It also replaces
// the failed homes of fenced databases (H11).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>

#include "core/api/messages.h"
#include "core/base/fields.h"
#include "core/cluster/consensus/config_log.h"
#include "core/cluster/node/context.h"

namespace vordb::cluster {

class Handover {
 public:
  // Handles ClusterChange::Kind::kStop. The response is the error kUnavailable if the process must
  // exit while other nodes still depend on it. It is kNotReady if no member is left to take over,
  // as when the whole site or cluster is being stopped.
  void begin_stop(const Requester& requester, Context& ctx);
  // Handles ClusterChange::Kind::kResume. The homes return afterwards, as after a restart.
  void cancel_stop(const Requester& requester, Context& ctx);
  // Takes the next step of a stop, or else clears the mark of an earlier stop and claims homes.
  // `reports` holds the latest report of each shard.
  void advance(std::span<const ShardReport> reports, Context& ctx);

 private:
  struct Stop {
    Requester requester;
    uint64_t deadline_us = 0;
    // The best values of these fields of ShardReport so far, summed over the shards.
    std::map<NodeNumber, uint64_t> missing_dots = {};
    uint64_t snapshot_bytes = 0;
    VORDB_FIELDS(Stop, requester, deadline_us, missing_dots, snapshot_bytes)
  };

  void replace_homes(std::span<const ShardReport> reports, Context& ctx);
  void extend_deadline(std::span<const ShardReport> reports, uint64_t now_us);
  void advance_stop(std::span<const ShardReport> reports, Context& ctx);
  void finish_stop(const char* failure, Context& ctx, ErrorCode code = ErrorCode::kUnavailable);

  std::optional<Stop> stop_;            // set until the response is sent
  uint64_t broken_links_since_us_ = 0;  // 0: no link is broken
  VORDB_FIELDS(Handover, stop_, broken_links_since_us_)
};

}  // namespace vordb::cluster
