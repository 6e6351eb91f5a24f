// HTTP routing: maps a request to a data operation for the backend, an admin call, or an immediate
// response such as a validation error. Performs no I/O.
#pragma once

#include <optional>

#include "core/api/messages.h"
#include "core/wire/client_codec.h"
#include "io/http/http_message.h"
#include "io/http/http_reply.h"
#include "io/net/node_admin.h"

namespace vordb::io {

enum class AdminCall : uint8_t {
  kStatus,
  kReadiness,
  kProbe,  // like kReadiness, but without a body
  kMetrics,
  kMembers,
  kRing,
  kHandoff,
  kRepair,
  kUsers,
  kFullSync,
  kPlan,
  kChange
};

// Returns the right required for `call`.
Right required_right(AdminCall call);

struct HttpRoute {
  // Exactly one of the three is set.
  std::optional<HttpResponse> response;
  std::optional<ClientRequest> data;  // the caller sets the client and user
  std::optional<AdminCall> admin;

  std::string action;    // for admin calls: the path, for the audit log
  ClusterChange change;  // for kChange
  PlanRequest plan;      // for kPlan
  HttpEcho echo;         // for data requests
  bool counted =
      false;  // count it in the request metrics under echo.operation, even if it was rejected
};

// Never throws. OPTIONS returns the allowed methods. On the health probes and on "/", it behaves
// like GET without a body, because load balancers use it for health checks.
HttpRoute route(HttpRequest request, ClientCodec& codec);

}  // namespace vordb::io
