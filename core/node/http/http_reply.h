// Converts the node's replies to HTTP status codes and JSON bodies. The bodies are always valid
// UTF-8.
#pragma once

#include <string>
#include <vector>

#include "core/api/client_api.h"
#include "core/node/admin/node_admin.h"
#include "core/node/http/http_message.h"

namespace vordb {

// The parts of a request that are echoed in its response.
struct HttpEcho {
  Operation operation = Operation::kPing;
  // The request is a generic read: the bucket's data type decides whether it reads a register, a
  // set or a counter.
  bool by_bucket_type = false;
  std::string key;
  std::string bucket;
};

HttpResponse to_http(const HttpEcho& echo, ClientReply reply);
HttpResponse to_http(const ClientError& error);
HttpResponse to_http(const std::vector<User>& users);
HttpResponse to_http(const NodeStatus& status);
HttpResponse to_http(const MembersInfo& info);
HttpResponse to_http(const ClusterHealth& health);
HttpResponse to_http(const RingInfo& ring);
HttpResponse to_http(const HandoffInfo& handoff);
HttpResponse to_http(const RepairInfo& repair);
HttpResponse to_http(const PlanInfo& plan);
// A nonempty `action` is included in the response if the command succeeded.
HttpResponse to_http(const AdminOutcome& outcome, const std::string& action);
// The response to /readyz: 200 if the node is serving, otherwise 503 with the reason.
HttpResponse readiness_response(const NodeStatus& status, uint64_t max_lag_ms = UINT64_MAX,
                                int draining_status = 503);

// The responses below omit the keys that `user` may not read.
HttpResponse usage_response(const MemberReports& members);
HttpResponse slow_log_response(const MemberReports& members, UserId user);
HttpResponse hot_keys_response(const MemberReports& members, UserId user);
HttpResponse slow_clients_response(const MemberReports& members);
HttpResponse clients_response(const std::vector<pb::ClientReport>& clients,
                              const Configuration& configuration);
HttpResponse to_http(const LargestKeys& largest, UserId user);
HttpResponse to_http(const ScrubInfo& scrub, UserId user);
HttpResponse to_http(const CompactionStatus& compaction);

}  // namespace vordb
