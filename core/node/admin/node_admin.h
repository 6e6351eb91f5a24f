// The interface through which the HTTP server queries node-wide state (status, members, ring,
// metrics) and runs operator commands.
//
// Keys are hashed to partitions, and the ring assigns each partition to its owners, the members
// (cluster nodes) that store it. After a membership change, partitions move to their new owners,
// which is called handoff. The ring is part of the cluster configuration.
//
// Methods may be called on any event loop thread and must not block. Each calls `done` once, from
// any thread, possibly before returning. If `done` is never called, the client waits until it
// disconnects.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/api/client_api.h"
#include "core/api/messages.h"
#include "core/api/scrub_report.h"
#include "core/node/admin/cluster_health.h"
#include "core/node/admin/compaction_status.h"
#include "core/shard/site_lag.h"

namespace vordb {

template <typename T>
using AdminCallback = std::function<void(T)>;

// The state of this node, for /status and /readyz.
struct NodeStatus {
  // One of "starting", "founding" (bootstrapping a new cluster), "joining", "running", "leaving",
  // "left", "site_incomplete" (its site is joining or leaving, and lacks replicas), "quarantined"
  // (its timestamps are too far ahead of its peers), "disk_stalled", "copy" (its data directory is
  // a stale clone, such as a restored backup) or "displaced" (the cluster that contacts it does not
  // include its data directory).
  std::string state = "running";
  bool is_serving = true;    // data requests are served; reported by /readyz
  bool is_draining = false;  // it still serves them, but /readyz reports that it is not ready
  bool is_cut_off = false;   // likewise, with the state "cut_off": it lacks its default quorums
  std::string reason;        // why requests are not served
  bool is_isolated = false;  // serving, but no other member is reachable
  std::string node_id;
  uint32_t num_vnodes = 0;    // partition replicas on this node
  uint64_t ring_version = 0;  // version of the cluster configuration
  uint16_t redis_port = 0;    // 0: the Redis listener is disabled
  // The security mechanisms that are not enabled, such as "tls". Empty if the node listens on a
  // loopback address.
  std::vector<std::string> missing_protections;
  std::string site = kDefaultSite;
  std::vector<SiteLag> other_sites;
};

struct MemberInfo {
  std::string node_id;
  std::string address;  // host:port of its cluster port
  std::string site = kDefaultSite;
  std::string zone;
  std::string status;  // "joining", "up", "leaving", "down"
  uint32_t node = 0;   // assigned when the member joins; never reused
  // Identifies the member's data directory. It changes when a node rejoins with an empty one.
  uint64_t incarnation = 0;
  uint32_t partitions_owned = 0;
  bool is_voter = false;              // it votes on configuration changes
  bool is_connected = false;          // this node is connected to the member and hears it, or is it
  bool is_encrypted = false;          // that connection uses TLS
  std::vector<std::string> features;  // message and storage formats that its binary supports
};

struct MembersInfo {
  std::vector<MemberInfo> members;
  // This node's open plaintext connections, to peers and from clients.
  uint64_t plaintext_peer_connections = 0;
  uint64_t plaintext_client_connections = 0;
};

// The owners of every partition.
struct RingInfo {
  struct Partition {
    uint64_t version = 0;             // the configuration version that last changed this partition
    std::vector<std::string> owners;  // node ids in ring order
    std::vector<std::string> pending_owners;  // the future owners; empty unless it is moving
  };
  uint64_t version = 0;               // version of the cluster configuration
  uint32_t partitions_owned = 0;      // partitions that this node owns
  std::vector<std::string> features;  // message and storage formats enabled in the cluster
  std::vector<Partition> partitions;
};

// The progress of partition moves.
struct HandoffInfo {
  struct Move {
    uint32_t partition = 0;
    uint64_t start_epoch = 0;  // the configuration version at which the move started
    std::vector<std::string> old_owners;
    std::vector<std::string> new_owners;
  };
  uint64_t version = 0;  // version of the cluster configuration
  std::vector<Move> moves;
  // The number of partitions that have moved, but whose former owners are still sending their
  // remaining data to the new owners.
  uint32_t draining_partitions = 0;
  uint32_t local_draining_partitions = 0;         // the subset that this node is draining
  std::vector<std::string> joining_nodes;         // nodes that have no partitions assigned yet
  std::vector<std::string> unresponsive_members;  // members that may be blocking a move
  // This node's handoff stats, as name and value.
  std::vector<std::pair<std::string, uint64_t>> stats;
};

// A membership change to evaluate without applying it (a dry run).
struct PlanRequest {
  ClusterChange::Kind change = ClusterChange::Kind::kJoin;  // not kDown or kUser
  std::string node_id;
  std::string zone;  // for kJoin
  // The site of a joining node. Otherwise, as in ClusterChange, it replaces `node_id`.
  std::string site = {};
  std::vector<std::string> survivors = {};  // for kForce
};

// The predicted effect of a PlanRequest.
struct PlanInfo {
  std::optional<ClientError> error;
  std::string change = "join";
  std::string node_id;
  uint32_t partitions_moved = 0;  // partitions whose owners would change
  uint32_t replicas_moved = 0;    // partition replicas that would be transferred
  // The number of partitions that one node owns before and after the change.
  struct Load {
    std::string node_id;
    uint32_t partitions_before = 0;
    uint32_t partitions_after = 0;
  };
  std::vector<Load> loads;
  std::vector<std::string> warnings;   // the data and the buckets that the change loses
  std::vector<std::string> obstacles;  // reasons for which the node may reject the change
};

// This node's replication and repair stats, as name and value, in display order.
struct RepairInfo {
  std::vector<std::pair<std::string, uint64_t>> stats;
};

// The reports of this node and of the members that have responded, by member number.
struct MemberReports {
  std::shared_ptr<const Configuration> configuration = std::make_shared<Configuration>();
  NodeNumber self = 0;
  std::map<NodeNumber, pb::NodeReport> reports = {};
};

struct ScrubInfo {
  std::shared_ptr<const Configuration> configuration = std::make_shared<Configuration>();
  std::vector<ScrubReport> partitions = {};  // ascending
  uint64_t time_ms = 0;                      // see Shard::scrub_time_ms()
};

// The results so far of the latest search for this node's largest keys.
struct LargestKeys {
  struct Key {
    std::string key;  // as stored, and truncated if it is very long
    uint64_t bytes = 0;
    uint64_t entries = 0;
    bool is_exact = true;  // if not, there are more entries, whose size is an estimate
  };
  std::shared_ptr<const Configuration> configuration = std::make_shared<Configuration>();
  bool is_running = false;
  uint32_t progress_per_1000 = 0;
  std::map<BucketId, std::vector<Key>> by_bucket = {};  // the largest first
};

// The result of an admin command.
struct AdminOutcome {
  std::optional<ClientError> error;
  // For a change of a user or bucket: the members that have not confirmed the change yet.
  std::optional<std::vector<std::string>> unconfirmed_members = {};
  // For a successful user change: all users after the change.
  std::vector<User> users = {};
  std::vector<std::string> warnings = {};
  // For save_recording(): the directory in which the recording was saved.
  std::string directory = {};
};

class NodeAdmin {
 public:
  virtual ~NodeAdmin() = default;

  virtual void status(AdminCallback<NodeStatus> done) = 0;
  virtual void members(AdminCallback<MembersInfo> done) = 0;
  // Queries all members, which takes up to 2 s if one does not respond.
  virtual void health(AdminCallback<ClusterHealth> done) = 0;
  virtual void ring(AdminCallback<RingInfo> done) = 0;
  virtual void handoff_status(AdminCallback<HandoffInfo> done) = 0;
  virtual void repair_status(AdminCallback<RepairInfo> done) = 0;
  virtual void preview_change(PlanRequest request, AdminCallback<PlanInfo> done) = 0;
  // Calls `done` when the change has completed or been rejected, which can take a long time.
  virtual void change_cluster(ClusterChange change, AdminCallback<AdminOutcome> done) = 0;
  // Starts a scrub, which compares all of this node's data with the other replicas.
  // The copies of the member `trusted_node`, unless that is empty, win all differences.
  virtual void start_scrub(std::string trusted_node, AdminCallback<AdminOutcome> done) = 0;
  virtual void scrub_status(AdminCallback<ScrubInfo> done) = 0;
  // Queries all members, like health().
  virtual void member_reports(AdminCallback<MemberReports> done) = 0;
  // With `start`, these two first begin the job, unless it is running.
  virtual void largest_keys(bool start, AdminCallback<LargestKeys> done) = 0;
  virtual void compaction(bool start, AdminCallback<CompactionStatus> done) = 0;
  // Saves the flight recording (the node's recent inputs, for replay) in a new directory, where it
  // is never overwritten.
  virtual void save_recording(AdminCallback<AdminOutcome> done) = 0;

  // Produces the body of /metrics.
  virtual void metrics(AdminCallback<std::string> done) = 0;
};

}  // namespace vordb
