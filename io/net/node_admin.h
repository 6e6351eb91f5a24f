// The interface through which the HTTP server queries node-wide state (status, members, ring,
// metrics) and runs operator commands.
//
// Methods may be called on any shard's thread and must not block. Each calls `done` once, from any
// thread, possibly before returning. If `done` is never called, the client waits until it
// disconnects.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/api/client_api.h"
#include "core/api/messages.h"
#include "io/health/cluster_health.h"

namespace vordb::io {

template <typename T>
using AdminCallback = std::function<void(T)>;

struct NodeStatus {
  // One of "starting", "founding" (bootstrapping), "joining", "running", "leaving", "left",
  // "quarantined" (its clock is too far ahead), "disk_stalled" or "copy" (the disk is a stale
  // clone).
  std::string state = "running";
  bool is_serving = true;    // data requests are served; reported by /readyz
  std::string reason;        // why requests are not served
  bool is_isolated = false;  // serving, but no other member is reachable
  std::string node_id;
  uint32_t num_vnodes = 0;
  uint64_t ring_version = 0;
  uint16_t redis_port = 0;                       // 0: the Redis listener is disabled
  std::vector<std::string> missing_protections;  // only on a non-loopback address
};

struct MemberInfo {
  std::string node_id;
  std::string address;  // host:port of its cluster port
  std::string zone;
  std::string status;        // "joining", "up", "leaving", "down"
  uint32_t node = 0;         // member number
  uint64_t incarnation = 0;  // identifies the member's disk
  uint32_t partitions_owned = 0;
  bool is_connected = false;          // this node is connected to it, or is that member
  bool is_encrypted = false;          // that connection uses TLS
  std::vector<std::string> features;  // features that its binary supports
};

struct MembersInfo {
  std::vector<MemberInfo> members;
  // This node's open plaintext connections, to peers and from clients.
  uint64_t plaintext_peer_connections = 0;
  uint64_t plaintext_client_connections = 0;
};

struct RingInfo {
  struct Partition {
    uint64_t version = 0;
    std::vector<std::string> owners;          // node ids in ring order
    std::vector<std::string> pending_owners;  // empty unless the partition is moving
  };
  uint64_t version = 0;
  uint32_t partitions_owned = 0;      // by this node
  std::vector<std::string> features;  // enabled features
  std::vector<Partition> partitions;
};

// The progress of partition moves.
struct HandoffInfo {
  struct Move {
    uint32_t partition = 0;
    uint64_t start_epoch = 0;  // the configuration epoch at which the move started
    std::vector<std::string> old_owners;
    std::vector<std::string> new_owners;
  };
  uint64_t version = 0;
  std::vector<Move> moves;
  // Partitions whose former owners are still handing off data: in total, and with this node as a
  // former owner.
  uint32_t draining_partitions = 0;
  uint32_t local_draining_partitions = 0;
  std::vector<std::string> joining_nodes;         // their partitions are not assigned yet
  std::vector<std::string> unresponsive_members;  // may block moves
  // This node's handoff stats, as name and value.
  std::vector<std::pair<std::string, uint64_t>> stats;
};

// A membership change to evaluate without applying it (a dry run).
struct PlanRequest {
  ClusterChange::Kind change = ClusterChange::Kind::kJoin;  // or kLeave, kRemove, kReplace
  std::string node_id;
  std::string zone;  // for kJoin
};

// The predicted effect of a PlanRequest.
struct PlanInfo {
  std::optional<ClientError> error;
  std::string change = "join";
  std::string node_id;
  uint32_t partitions_moved = 0;  // partitions whose owners would change
  uint32_t replicas_moved = 0;    // partition replicas that would be transferred
  struct Load {
    std::string node_id;
    uint32_t partitions_before = 0;
    uint32_t partitions_after = 0;
  };
  std::vector<Load> loads;
};

// This node's replication and repair stats, as name and value, in display order.
struct RepairInfo {
  std::vector<std::pair<std::string, uint64_t>> stats;
};

// The result of an admin command.
struct AdminOutcome {
  std::optional<ClientError> error;
  // For a user change: the members that have not confirmed the change yet.
  std::optional<std::vector<std::string>> unconfirmed_members = {};
  // For a successful user change: all users after the change.
  std::vector<User> users = {};
  std::vector<std::string> warnings = {};
  std::string directory = {};  // of a kept flight recording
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
  virtual void start_scrub(AdminCallback<AdminOutcome> done) = 0;
  // Sets the current window of the flight recorder aside, in a new directory.
  virtual void keep_recording(AdminCallback<AdminOutcome> done) = 0;

  // Produces the body of /metrics (MetricsCollector::scrape).
  virtual void metrics(AdminCallback<std::string> done) = 0;
};

}  // namespace vordb::io
