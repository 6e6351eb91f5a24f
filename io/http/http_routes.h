// What each HTTP request asks: a data operation for the backend, a question to the node, or an
// answer at once (for what is wrong with it). Pure: no sockets here.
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
  kProbe,  // the status of kReadiness alone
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

// The right that a user needs for it.
Right right_of(AdminCall call);

struct HttpRoute {
  // Exactly one of the three is set.
  std::optional<HttpResponse> answer;
  std::optional<ClientRequest> data;  // but for its client
  std::optional<AdminCall> admin;

  std::string action;    // of admin, for the audit log: its path
  ClusterChange change;  // of a kChange
  PlanQuestion plan;     // of a kPlan
  HttpEcho echo;         // of data
  bool counted =
      false;  // in the request metrics: echo.operation is what was asked, also of a refused request
};

// Never throws. Takes the body and key from the request. OPTIONS is answered with the methods that
// there are; to probes of health, and to "/", it is GET without a body, since load balancers ask
// so.
HttpRoute route(HttpRequest request, ClientCodec& codec);

}  // namespace vordb::io
