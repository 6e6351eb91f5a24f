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
std::function<void(T)> HttpConnection::answer_as(std::function<HttpResponse(const T&)> make) {
  return [weak = weak_from_this(), shared = shared_, make = std::move(make)](T result) {
    boost::asio::dispatch(shared->loop, [weak, response = make(result)] {
      if (const auto self = weak.lock())
        static_cast<HttpConnection&>(*self).on_node_answer(response);
    });
  };
}

// Returns the callback for the command in admin_route_. The outcome is audited even if the client
// has disconnected.
Answer<AdminOutcome> HttpConnection::audited_answer(const char* shown_action) {
  Answer<AdminOutcome> answer =
      answer_as<AdminOutcome>([shown_action, change = to_node_->change.user,
                               enabled = shared_->access.users.is_on()](AdminOutcome result) {
        result.warnings = remaining_access(change, result.users, enabled);
        return to_http(result, shown_action);
      });
  if (!shared_->access.users.is_on()) return answer;
  AuditEntry entry =
      login_.entry(login_.user(), to_node_->action, changed_object(to_node_->change));
  return [answer, entry, name = to_node_->change.user.name,
          &audit = shared_->access.audit](AdminOutcome result) mutable {
    entry.outcome = result.error ? audit_outcome(*result.error) : "ok";
    entry.grants = grant_texts(result.users, name);
    audit.record(entry);
    answer(std::move(result));
  };
}

// Executes admin_route_. All earlier requests must have completed.
void HttpConnection::ask_node() {
  node_asked_ = true;
  HttpRoute& asked = *to_node_;
  if (const auto refusal = login_.check(right_of(*asked.admin), asked.action))
    return on_node_answer(to_http(*refusal));
  NodeAdmin& admin = http_.admin;
  const auto plain = [](const auto& result) { return to_http(result); };
  switch (*asked.admin) {
    case AdminCall::kStatus:
      return admin.status(answer_as<NodeStatus>(plain));
    case AdminCall::kReadiness:
      return admin.status(answer_as<NodeStatus>(readiness));
    case AdminCall::kProbe:
      return admin.status(answer_as<NodeStatus>([](const NodeStatus& status) {
        HttpResponse response = readiness(status);
        response.body.clear();
        response.allow = "GET";
        return response;
      }));
    case AdminCall::kMembers:
      return admin.members(answer_as<MembersInfo>(plain));
    case AdminCall::kRing:
      return admin.ring(answer_as<RingInfo>(plain));
    case AdminCall::kHandoff:
      return admin.handoff(answer_as<HandoffInfo>(plain));
    case AdminCall::kRepair:
      return admin.repair(answer_as<RepairInfo>(plain));
    case AdminCall::kUsers:
      return on_node_answer(to_http(shared_->access.users.configuration().users));
    case AdminCall::kPlan:
      return admin.plan(std::move(asked.plan), answer_as<PlanInfo>(plain));
    case AdminCall::kChange:
      return admin.change(asked.change, audited_answer(""));
    case AdminCall::kFullSync:
      return admin.full_sync(audited_answer("full_sync_triggered"));
    case AdminCall::kMetrics:
      break;
  }
  if (!http_.options.metrics_enabled) {
    return on_node_answer(http_error(404, "not_found", "metrics are disabled"));
  }
  admin.metrics(answer_as<std::string>([](const std::string& text) {
    HttpResponse response;
    response.content_type = "text/plain; version=0.0.4; charset=utf-8";
    response.body = text;
    return response;
  }));
}

void HttpConnection::on_node_answer(const HttpResponse& response) {
  if (!to_node_) return;  // the connection has been closed
  to_node_.reset();
  node_asked_ = false;
  last_active_us_ = steady_us();
  respond(ring_.newest(), response);
  resume();
}

}  // namespace vordb::io
