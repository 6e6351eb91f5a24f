// Decides when the steps of a partition move are complete (C19, C22). A move has two such steps. At
// the cutover, future owners that have copied the data (are "caught up") replace the current
// owners. Later, each former owner finishes handing off its remaining data and deletes its copy.
//
// Members report their progress to one member, which proposes the configuration changes. Each
// report carries the sender's full state and is repeated, so lost reports do no harm.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/api/messages.h"
#include "core/base/fields.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/consensus/config_operations.h"
#include "core/env/membership_knobs.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

class MoveTracker {
 public:
  struct Inputs {
    uint64_t now_us = 0;
    const MembershipKnobs& knobs;
  };

  MoveTracker() = default;  // for decoding a checkpoint
  MoveTracker(NodeNumber self, uint16_t shards) : self_(self), shard_reports_(shards) {}
  // Discards all reports after the node has become a new member.
  void reset(NodeNumber self);

  // Records the latest report of a local shard.
  void record_shard_report(ShardReport report);
  const std::vector<ShardReport>& shard_reports() const { return shard_reports_; }
  // Whether any local vnode has detected corruption.
  bool has_corruption() const;
  // Records the latest report of another member.
  void receive(NodeNumber from, const pb::MoveReport& report, uint32_t ring_size);

  bool is_report_due(const Inputs& inputs) const;
  // Builds and records this node's report; nullopt: there is nothing to report.
  std::optional<pb::MoveReport> make_report(uint64_t now_us);
  // The last time that this node's report changed or was empty.
  uint64_t last_progress_us() const { return last_progress_us_; }

  bool is_proposal_due(const Inputs& inputs) const;
  // Returns a kProgress operation with the cutovers, handoffs and quorum changes that are ready.
  // Cutovers do not wait for `unresponsive_nodes`.
  ConfigOperation propose(const Configuration& current,
                          const std::vector<NodeNumber>& unresponsive_nodes, const Inputs& inputs);

  // Returns the unresponsive members that block moves, once moves have been blocked for 30 s.
  // Returns a non-empty list at most once a minute.
  std::vector<NodeNumber> poll_blocking_members(const Configuration& current,
                                                const std::vector<NodeNumber>& unresponsive_nodes,
                                                uint64_t now_us);

  void check() const;  // asserts the invariants

 private:
  struct MemberReport {
    uint64_t epoch = 0;                                        // lowest epoch among its shards
    std::vector<ShardReport::CaughtUpVnode> caught_up_vnodes;  // sorted by placement
    std::vector<uint16_t> drained_partitions;                  // handed off and deleted
    bool has_passed_barrier = false;                           // see ShardReport
    bool is_empty() const {
      return caught_up_vnodes.empty() && drained_partitions.empty() && !has_passed_barrier;
    }
    bool operator==(const MemberReport&) const = default;
    VORDB_FIELDS(MemberReport, epoch, caught_up_vnodes, drained_partitions, has_passed_barrier)
  };
  // A move in which enough future owners are caught up for the cutover.
  struct ReadyMove {
    uint64_t move = 0;      // the epoch at which the move began
    uint64_t since_us = 0;  // when the move became ready
    VORDB_FIELDS(ReadyMove, move, since_us)
  };

  MemberReport own_progress() const;
  // The lowest epoch in which an owner has passed the barrier of the pending quorum changes, or 0
  // unless all have.
  uint64_t barrier_epoch(const Configuration& current) const;
  bool is_caught_up(NodeNumber node, PlacementId placement, uint64_t move) const;
  std::vector<NodeNumber> lagging_owners(const Configuration& current, uint16_t partition,
                                         SiteId site) const;
  bool poll_cutover(const Configuration& current, uint16_t partition, SiteId site,
                    const std::vector<NodeNumber>& unresponsive_nodes, const Inputs& inputs);

  NodeNumber self_;
  std::vector<ShardReport> shard_reports_;             // the latest report of each local shard
  std::map<NodeNumber, MemberReport> member_reports_;  // the latest report of each member
  std::map<std::pair<uint16_t, SiteId>, ReadyMove> ready_moves_;  // by partition and site
  uint64_t last_report_us_ = 0;
  uint64_t last_proposal_us_ = 0;
  uint64_t last_progress_us_ = 0;
  uint64_t next_blocked_report_us_ = 0;  // next time to report blocking members
  VORDB_FIELDS(MoveTracker, self_, shard_reports_, member_reports_, ready_moves_, last_report_us_,
               last_proposal_us_, last_progress_us_, next_blocked_report_us_)
};

}  // namespace vordb::cluster
