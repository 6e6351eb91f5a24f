// HttpConnection's handling of admin requests.
#include <map>
#include <utility>

#include "io/access/remaining_access.h"
#include "io/http/http_connection.h"
#include "io/net/asio.h"
#include "io/net/steady_time.h"

namespace vordb::io {
namespace {

std::string changed_object(const ClusterChange& change) {
  if (change.kind != ClusterChange::Kind::kUser)
    return change.node + (change.accept_loss ? " accept_loss" : "");
  std::map<std::string, uint32_t> merged;
  for (const Grant& grant : change.user.grants) merged[grant.pattern] |= grant.rights;
  std::string text = change.user.name;
  for (const auto& [pattern, rights] : merged) text += " " + to_string(Grant{rights, pattern});
  return text;
}

std::optional<std::vector<std::string>> grant_texts(const std::vector<User>& users,
                                                    const std::string& name) {
  for (const User& user : users) {
    if (user.name != name) continue;
    std::vector<std::string> texts;
    texts.reserve(user.grants.size());
    for (const Grant& grant : user.grants) texts.push_back(to_string(grant));
    return texts;
  }
  return std::nullopt;
}

}  // namespace

// Returns a callback for NodeAdmin. It may run on any thread, and dispatches the response to the
// connection's event loop.
template <typename T>
std::function<void(T)> HttpConnection::response_callback(
    std::function<HttpResponse(const T&)> make_response) {
  return [weak = weak_from_this(), shared = shared_,
          make_response = std::move(make_response)](T result) {
    boost::asio::dispatch(shared->loop, [weak, response = make_response(result)] {
      if (const auto self = weak.lock())
        static_cast<HttpConnection&>(*self).on_admin_response(response);
    });
  };
}

// Returns the callback for the command in admin_route_. The outcome is audited even if the client
// has disconnected.
AdminCallback<AdminOutcome> HttpConnection::audited_callback(const char* action) {
  AdminCallback<AdminOutcome> callback = response_callback<AdminOutcome>(
      [action, change = admin_route_->change.user,
       enabled = shared_->access.users.is_enabled()](AdminOutcome result) {
        result.warnings = remaining_access(change, result.users, enabled);
        return to_http(result, action);
      });
  if (!shared_->access.users.is_enabled()) return callback;
  AuditEntry entry =
      login_.audit_entry(login_.user(), admin_route_->action, changed_object(admin_route_->change));
  return [callback, entry, name = admin_route_->change.user.name,
          &audit = shared_->access.audit](AdminOutcome result) mutable {
    entry.outcome = result.error ? audit_outcome(*result.error) : "ok";
    entry.grants = grant_texts(result.users, name);
    audit.record(entry);
    callback(std::move(result));
  };
}

// Executes admin_route_. All earlier requests must have completed.
void HttpConnection::start_admin_call() {
  admin_call_started_ = true;
  HttpRoute& routed = *admin_route_;
  if (const auto error = login_.authorize(required_right(*routed.admin), routed.action))
    return on_admin_response(to_http(*error));
  NodeAdmin& admin = http_.admin;
  const auto as_http = [](const auto& result) { return to_http(result); };
  switch (*routed.admin) {
    case AdminCall::kStatus:
      return admin.status(response_callback<NodeStatus>(as_http));
    case AdminCall::kReadiness:
      return admin.status(response_callback<NodeStatus>(readiness_response));
    case AdminCall::kProbe:
      return admin.status(response_callback<NodeStatus>([](const NodeStatus& status) {
        HttpResponse response = readiness_response(status);
        response.body.clear();
        response.allow = "GET";
        return response;
      }));
    case AdminCall::kMembers:
      return admin.members(response_callback<MembersInfo>(as_http));
    case AdminCall::kRing:
      return admin.ring(response_callback<RingInfo>(as_http));
    case AdminCall::kHandoff:
      return admin.handoff(response_callback<HandoffInfo>(as_http));
    case AdminCall::kRepair:
      return admin.repair(response_callback<RepairInfo>(as_http));
    case AdminCall::kUsers:
      return on_admin_response(to_http(shared_->access.users.configuration().users));
    case AdminCall::kPlan:
      return admin.plan(std::move(routed.plan), response_callback<PlanInfo>(as_http));
    case AdminCall::kChange:
      return admin.change(routed.change, audited_callback(""));
    case AdminCall::kFullSync:
      return admin.full_sync(audited_callback("full_sync_triggered"));
    case AdminCall::kMetrics:
      break;
  }
  if (!http_.options.metrics_enabled) {
    return on_admin_response(http_error(404, "not_found", "metrics are disabled"));
  }
  admin.metrics(response_callback<std::string>([](const std::string& text) {
    HttpResponse response;
    response.content_type = "text/plain; version=0.0.4; charset=utf-8";
    response.body = text;
    return response;
  }));
}

void HttpConnection::on_admin_response(const HttpResponse& response) {
  if (!admin_route_) return;  // the connection has been closed
  admin_route_.reset();
  admin_call_started_ = false;
  last_active_us_ = steady_us();
  respond(ring_.newest(), response);
  resume();
}

}  // namespace vordb::io
