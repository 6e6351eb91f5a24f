// The health rules behind GET /admin/health, which `vordb-cli check` and the web console display.
// They turn the status reports of the members (cluster nodes) into a list of problems. Performs no
// I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "core/shard/site_lag.h"
#include "proto/node_report.pb.h"

namespace vordb {

// The observed state of a member, including the local node.
struct MemberObservation {
  // The status that the member reported. Absent if the member is unreachable.
  std::optional<pb::NodeReport> report;
  std::optional<int64_t> clock_offset_ms;  // its wall clock minus this node's
  // The node at the member's address has another cluster ID. The member is then unreachable.
  bool is_in_other_cluster = false;

  bool is_reachable() const { return report.has_value(); }
};

struct HealthInput {
  const Configuration& configuration;
  pb::NodeReport local;  // this node's own status, even if it is not a member
  std::map<NodeNumber, MemberObservation> members;  // a missing member is unreachable
  uint64_t max_clock_drift_ms = 0;
  std::vector<std::string> outsiders = {};  // see ShardStats
};

enum class Severity : uint8_t {
  kOk,
  kWarning,  // needs attention, but the cluster serves requests
  kCritical  // requests or replication fail
};
const char* to_string(Severity severity);

struct HealthProblem {
  Severity severity = Severity::kWarning;
  std::string check;    // one of kHealthChecks
  std::string node_id;  // empty if the problem concerns the whole cluster
  std::string message;
  std::string remedy;
  bool blocks_restart = false;  // it is unsafe to restart another member until this is resolved
};

inline constexpr const char* kHealthChecks[] = {"members", "replicas", "clocks",       "disk",
                                                "limits",  "versions", "certificates", "security"};

struct MemberHealth {
  Member member;
  uint32_t partitions = 0;
  MemberObservation observation;
  bool is_voter = false;  // it votes on configuration changes
};

struct PartitionHealth {
  uint32_t replicas = 0;
  uint32_t available = 0;  // replicas on members that are reachable and serving
};

// How far `site` is behind another site, according to its member that is furthest behind.
struct SiteLinkHealth {
  std::string site;
  SiteLag from;
};

struct ClusterHealth {
  std::string node_id;                  // the node that evaluated the rules
  bool has_left = false;                // that node has left the cluster, and so cannot assess it
  Severity severity = Severity::kOk;    // of the worst problem
  std::string summary;                  // one sentence
  std::vector<HealthProblem> problems;  // worst first
  // Whether one member can be restarted now, which is the case if no problem has `blocks_restart`.
  bool is_safe_to_restart = false;
  // Buckets with a quorum that needs every replica, so that any restart makes requests fail.
  std::vector<std::string> buckets_without_spare;
  std::vector<MemberHealth> members;
  std::vector<PartitionHealth> partitions;
  std::vector<SiteLinkHealth> site_links;  // for the sites that have a reachable member
};

ClusterHealth evaluate_health(const HealthInput& input);

// Returns the number of partitions in which the available members of `site` cannot meet the read or
// write quorum of at least one bucket. The names of those buckets are appended to `buckets`, if
// given.
uint32_t count_unavailable_partitions(const Configuration& configuration, SiteId site,
                                      const std::function<bool(NodeNumber)>& is_available,
                                      std::vector<std::string>* buckets = nullptr);

// Returns the number of partitions in which a fenced Redis database (H11) has no usable home in
// `site`: the home is unavailable, or too few owners are available for a failover. The names of
// those databases are appended to `databases`, if given.
uint32_t count_homeless_partitions(const Configuration& configuration, SiteId site,
                                   const std::function<bool(NodeNumber)>& is_available,
                                   std::vector<std::string>* databases = nullptr);

}  // namespace vordb
