// HTTP routing: maps a request to a data operation for the backend, an admin call, or an immediate
// response such as a validation error. Performs no I/O.
#pragma once

#include <optional>

#include "core/api/messages.h"
#include "core/node/admin/node_admin.h"
#include "core/node/http/http_message.h"
#include "core/node/http/http_reply.h"
#include "core/wire/client_codec.h"

namespace vordb {

enum class AdminCall : uint8_t {
  kStatus,
  kReadiness,
  kHealthProbe,  // like kReadiness, but without a body
  kMetrics,
  kHealth,
  kStaticFile,
  kListMembers,
  kRingStatus,
  kHandoffStatus,
  kRepairStatus,
  kListUsers,
  kScrubStatus,
  kUsage,
  kSlowLog,
  kResetSlowLog,
  kHotKeys,
  kSlowClients,
  kListClients,
  kCloseClient,
  kLargestKeys,
  kFindLargestKeys,
  kCompactionStatus,
  kCompact,
  kUpdateBucket,
  kStartScrub,     // compares this node's data with the other replicas
  kSaveRecording,  // saves the current flight recording
  kPlanChange,     // previews a membership change
  kChangeCluster
};

// Returns the permission required for `call`.
Permission required_permission(AdminCall call);

struct HttpRoute {
  // Exactly one of the three is set.
  std::optional<HttpResponse> response;
  std::optional<ClientRequest> data;  // the caller sets the client and user
  std::optional<AdminCall> admin;

  std::string action;    // for admin calls: the path without its leading slash
  ClusterChange change;  // for kChangeCluster and kUpdateBucket; kStartScrub: the trusted node
  PlanRequest plan;      // for kPlanChange
  uint64_t max_lag_ms = UINT64_MAX;  // for kReadiness: the tolerated lag behind reachable sites
  int draining_status = 503;         // for kReadiness
  std::optional<uint64_t> number;    // kCloseClient: the ID; kResetSlowLog: the threshold in ms
  HttpEcho echo;                     // for data requests
  // Whether the request metrics count this request, under echo.operation. This can be true even if
  // the request was rejected.
  bool count_in_metrics = false;
};

// Selects the route for `request` and validates its arguments; never throws. OPTIONS returns the
// allowed methods, except on the health probes and "/", where it behaves like GET without a body
// because load balancers use it for health checks.
HttpRoute route(HttpRequest request, ClientCodec& codec);

}  // namespace vordb
