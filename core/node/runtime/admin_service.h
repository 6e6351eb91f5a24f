// Implements the admin API (core/node/admin/node_admin.h). Queries are served from the
// cluster configuration on shard 0 (the first event loop thread) and the statistics of all shards.
// Commands are forwarded to the membership actor, the state machine that changes the cluster
// configuration, which also runs on shard 0.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/api/node_options.h"
#include "core/cluster/config/configuration.h"
#include "core/node/admin/node_admin.h"
#include "core/node/admin/node_platform.h"
#include "core/node/base/descriptor_budget.h"
#include "core/node/metrics/metrics.h"

namespace vordb {

class NodeActivity;
class PeerLinkPool;
class ShardLoop;

// Facts about the process that do not change while it runs.
struct ProcessInfo {
  std::string version;
  std::vector<std::string> missing_protections;  // see NodeStatus
  DescriptorBudget descriptors;
  uint16_t redis_port = 0;  // 0: none
};

class AdminService final : public NodeAdmin {
 public:
  // The references must outlive all requests, and `shards` must be complete before the first.
  AdminService(NodeOptions options, ProcessInfo process, System& system, NodePlatform& platform,
               PeerLinkPool& peers, NodeActivity& activity,
               const std::vector<std::unique_ptr<ShardLoop>>& shards)
      : options_(std::move(options)),
        process_(std::move(process)),
        system_(system),
        platform_(platform),
        peers_(peers),
        activity_(activity),
        shards_(shards) {}

  // Call before the shards' threads start.
  void set_redis_port(uint16_t port) { process_.redis_port = port; }

  // Drops pending commands without a response. Call it before the shards are destroyed.
  void detach() { pending_commands_.clear(); }

  // Completes a pending command with the reply from Network::reply_to_operator(). Runs on shard 0's
  // thread.
  void complete_command(ClusterChangeReply reply);

  // Rejects all later requests to drain or resume, which would cancel hand_over(). Thread-safe.
  void begin_shutdown() { is_shutting_down_ = true; }

  // Submits ClusterChange::Kind::kStop, without a timeout. Thread-safe.
  void hand_over(AdminCallback<AdminOutcome> done);

  // Describes this node for the health check of a peer. Thread-safe.
  void report(std::function<void(const pb::NodeReport&)> done);

  void status(AdminCallback<NodeStatus> done) override;
  void health(AdminCallback<ClusterHealth> done) override;
  void members(AdminCallback<MembersInfo> done) override;
  void ring(AdminCallback<RingInfo> done) override;
  void handoff_status(AdminCallback<HandoffInfo> done) override;
  void repair_status(AdminCallback<RepairInfo> done) override;
  void preview_change(PlanRequest request, AdminCallback<PlanInfo> done) override;
  void change_cluster(ClusterChange change, AdminCallback<AdminOutcome> done) override;
  void start_scrub(std::string trusted_node, AdminCallback<AdminOutcome> done) override;
  void scrub_status(AdminCallback<ScrubInfo> done) override;
  void member_reports(AdminCallback<MemberReports> done) override;
  void largest_keys(bool start, AdminCallback<LargestKeys> done) override;
  void compaction(bool start, AdminCallback<CompactionStatus> done) override;
  void save_recording(AdminCallback<AdminOutcome> done) override;
  void metrics(AdminCallback<std::string> done) override;

 private:
  // A command that is waiting for the membership actor's reply.
  struct PendingCommand {
    AdminCallback<AdminOutcome> done;
    std::unique_ptr<Timer> timeout_timer;  // null if there is no timeout
    std::vector<std::string> warnings;     // the command's losses, for its response
  };

  // Handles ClusterChange::Kind::kStop and kResume. Must be called on shard 0's thread.
  void change_draining(ClusterChange change, AdminCallback<AdminOutcome> done);
  // Passes a command to the membership actor. Must be called on shard 0's thread.
  void submit_change(ClusterChange change, AdminCallback<AdminOutcome> done);
  // Calls `done` once every member is known to use version `epoch` of the configuration or a later
  // one. If `deadline_us` passes first, the outcome lists the members that have not confirmed it.
  void await_members(uint64_t epoch, uint64_t deadline_us, const AdminCallback<AdminOutcome>& done);
  // Calls `done` once the quorum change that `update` has begun is no longer pending, or with an
  // error at `deadline_us`.
  void await_bucket_update(const BucketUpdate& update, uint64_t deadline_us,
                           const AdminCallback<AdminOutcome>& done);
  // Requests the reports of all members. Calls `done` once those that are connected have responded,
  // or after a timeout, with the time of the request and this node's samples.
  using ReportsCallback = std::function<void(uint64_t, const std::vector<ShardSample>&)>;
  void request_reports(ReportsCallback done);
  void await_reports(uint64_t start_us, const ReportsCallback& done);
  // Returns the report that the member itself has sent since `since_us`.
  std::optional<pb::NodeReport> report_of(const Member& member, uint64_t since_us) const;
  // Adds the scrub reports of `shard` and all later shards, and then calls `done`.
  void collect_scrub_reports(size_t shard, ScrubInfo info, const AdminCallback<ScrubInfo>& done);
  // Joins via a seed node. Fails early if the seed is unreachable or has an unexpected node ID.
  void join_via_seed(ClusterChange change, AdminCallback<AdminOutcome> done);

  // Samples each shard on its own thread, and calls `done` on shard 0's. Thread-safe.
  using SamplesCallback = std::function<void(const std::vector<ShardSample>&)>;
  void gather(SamplesCallback done, std::vector<ShardSample> samples = {});
  // Calls `task` with the current cluster configuration, on shard 0's thread.
  void with_configuration(std::function<void(const Configuration&)> task);
  const Member* local_member(const Configuration& configuration) const;
  // The members other than this node.
  std::vector<const Member*> other_members(const Configuration& configuration) const;
  // Whether this node is connected to the member's address, and receives that member's messages. A
  // connection alone may lead to any node, such as one of another cluster.
  bool is_connected(const Member& member, const ShardStats& first_shard) const;
  // Whether this node is connected to another member and the failure detector does not suspect that
  // member.
  bool is_reachable(const Member& member, const ShardStats& first_shard) const;
  NodeStats stats(const std::vector<ShardSample>& samples);
  NodeStatus membership_status(const Configuration& configuration) const;
  NodeStatus build_status(const std::vector<ShardSample>& samples) const;
  pb::NodeReport build_report(const std::vector<ShardSample>& samples) const;
  ClusterHealth build_health(const std::vector<ShardSample>& samples,
                             uint64_t reports_since_us) const;
  std::string not_serving_reason(const std::string& state, const Configuration& configuration,
                                 const ShardStats& stats) const;
  HandoffInfo build_handoff_info(const Configuration& configuration) const;

  NodeOptions options_;
  ProcessInfo process_;
  System& system_;
  const uint64_t start_us_ = system_.steady_us();
  NodePlatform& platform_;
  PeerLinkPool& peers_;
  NodeActivity& activity_;
  const std::vector<std::unique_ptr<ShardLoop>>& shards_;
  std::atomic<bool> is_shutting_down_ = false;
  // Accessed only on shard 0's thread.
  std::map<uint64_t, PendingCommand> pending_commands_;
  uint64_t last_request_id_ = 0;
};

}  // namespace vordb
