#include "sim/world/inspection.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "proto/client.pb.h"
#include "sim/workload/loads/subscribers.h"

namespace vordb::sim {

namespace {

struct InspectionFailed {};

constexpr uint64_t kReplyTimeoutMs = 30'000;
constexpr uint64_t kCloseNoticeMs = 1'000;
constexpr int kAllowedLoginFailures = 3;
constexpr const char* kInspectedChannels[] = {"in", "inn", "out"};
// Each pattern, and the channels that it matches. The first one matches all.
constexpr std::pair<const char*, const char*> kInspectedPatterns[] = {
    {"[io]*", " in inn out "}, {"i*", " in inn "},  {"?n", " in "}, {"\\in", " in "},
    {"o?t", " out "},          {"in[^x]", " inn "}, {"ia*", ""},    {"inn", " inn "}};

struct GuardedCommand {
  const char* command;
  Permission permission;
  const char* resource;
};
constexpr GuardedCommand kGuardedCommands[] = {
    {"SUBSCRIBE in", Permission::kRead, "redis-pubsub"},
    {"PSUBSCRIBE *", Permission::kRead, "redis-pubsub"},
    {"PUBSUB CHANNELS", Permission::kRead, "redis-pubsub"},
    {"PUBLISH in x", Permission::kWrite, "redis-pubsub"},
    {"GET k", Permission::kRead, "redis-0"},
    {"MGET k l", Permission::kRead, "redis-0"},
    {"SCAN 0", Permission::kRead, "redis-0"},
    {"SET k v", Permission::kWrite, "redis-0"},
    {"DEL k l", Permission::kWrite, "redis-0"},
    {"FLUSHDB", Permission::kWrite, "redis-0"},
    {"EVAL return 1 k", Permission::kScript, "redis-0"},
    {"CLIENT KILL ID 999999", Permission::kAdmin, ""}};

bool is_granted(const User& user, const GuardedCommand& guarded) {
  return std::ranges::any_of(user.grants, [&](const Grant& grant) {
    const std::string_view prefix(grant.pattern.data(), grant.pattern.size() - 1);
    return (grant.permissions & bit_of(Permission::kAdmin)) != 0 ||
           ((grant.permissions & bit_of(guarded.permission)) != 0 && grant.pattern.ends_with('*') &&
            std::string_view(guarded.resource).starts_with(prefix));
  });
}

std::string in_quotes(const std::string& text) { return absl::StrCat("\"", text, "\""); }

const ConnectionPlan& plan_of(const SimNode& node) { return node.process_options().connections; }

}  // namespace

void Inspection::start(std::vector<SimNode*> nodes) {
  if (!nodes_.empty()) return;
  nodes_ = std::move(nodes);
  tool_.start([this] {
    try {
      check_reports();
      check_plans();
      check_pubsub();
      check_logins();
      check_frames();
      check_killed_clients();
      check_drain();
    } catch (const InspectionFailed&) {
      tool_.inform("the inspection has failed");
    }
  });
}

uint64_t Inspection::draw(uint64_t bound) {
  return chooser_.stream(StreamKind::kHostileClients, 1).below(Decision::kElement, bound);
}

void Inspection::require(bool holds, const std::string& problem) {
  findings_.record_check(property_, true);
  if (holds) return;
  findings_.record_violation(property_,
                             absl::StrCat("in a recovered cluster, n", tool_.node().number(), " ",
                                          problem.substr(0, 1'000)));
  throw InspectionFailed();
}

nlohmann::json Inspection::call(SimNode& node, const std::string& target, int status,
                                const std::string& body) {
  tool_.select(node);
  const HttpResult result =
      tool_.send_http(body.empty() ? "GET" : "POST", target, body, kReplyTimeoutMs)
          .value_or(HttpResult());
  require(result.status == status,
          absl::StrCat("answers ", target, " ", body, " with ", result.status, " ", result.body));
  return nlohmann::json::parse(result.body);
}

Inspection::Connection Inspection::connect(SimNode& node, Protocol protocol, bool logs_in) {
  tool_.select(node);
  auto connection = std::make_unique<SimTool::Connection>(tool_, protocol, draw(16));
  require(connection->socket != nullptr, "refuses a connection");
  if (protocol == Protocol::kRedis && logs_in) {
    for (const RedisCommand& command : redis_login(node)) expect(*connection, command, "+OK");
  }
  return connection;
}

std::string Inspection::receive(SimTool::Connection& connection) {
  std::optional<RedisValue> reply;
  tool_.await(kReplyTimeoutMs, [&] {
    std::string_view rest = connection.input;
    reply = RedisValue::take_resp3(&rest);
    connection.input.erase(0, connection.input.size() - rest.size());
    return reply || connection.has_ended;
  });
  if (!reply) return connection.has_ended ? "closed" : "nothing";
  return (reply->type == '*' ? reply->text : "") + reply->describe();
}

// `reply` is a prefix. An empty `command` sends nothing.
void Inspection::expect(SimTool::Connection& connection, const RedisCommand& command,
                        const std::string& reply) {
  if (!command.empty()) connection.socket->send(to_resp(command));
  const std::string actual = receive(connection);
  require(actual.starts_with(reply), absl::StrCat(command.empty() ? "" : command[0] + ": ",
                                                  "sends ", actual, " instead of ", reply));
}

// ---- Reports

void Inspection::check_reports() {
  property_ = Property::kHealthAccurate;
  for (SimNode* node : nodes_) call(*node, "/readyz", 200);
  SimNode& node = pick_node();
  const nlohmann::json health = call(node, "/admin/health", 200);
  const auto is_running = [](const nlohmann::json& member) { return member["state"] == "running"; };
  require(size_t(std::ranges::count_if(health["members"], is_running)) == nodes_.size() &&
              health["available_replicas"] == health["replicas"] &&
              health["checks"]["disk"] == "ok" && health["checks"]["members"] != "critical" &&
              health["checks"]["replicas"] != "critical" &&
              (health["status"] == "ok") == health["problems"].empty(),
          "reports " + health["problems"].dump() + health["members"].dump());
  const nlohmann::json handoff = call(node, "/admin/handoff", 200);
  require(handoff["moves"].empty() && handoff["joining"].empty() && handoff["waits_for"].empty(),
          "reports the handoff " + handoff.dump());
}

void Inspection::check_plans() {
  property_ = Property::kAdminResponseValid;
  SimNode& node = pick_node();
  const std::string& name = pick_node().options().node_id;
  const auto obstacles = [&](const nlohmann::json& request) {
    return call(node, "/admin/plan", 200, request.dump())["obstacles"].dump();
  };
  call(node, "/admin/plan", 400, R"({"change":"leave","node_id":"unknown"})");
  if (nodes_.size() == 1) return;
  require(obstacles({{"change", "remove"}, {"node_id", name}}).contains(name),
          "plans to remove a running member");
  require(!obstacles({{"change", "leave"}, {"node_id", name}}).contains("not respond"),
          "plans a leave as if a member had failed");
  require(obstacles({{"change", "force"}, {"keep", {name}}}).contains("majority"),
          "plans a forced recovery without an obstacle");
}

void Inspection::check_drain() {
  property_ = Property::kReadyServes;
  SimNode& node = pick_node();
  call(node, "/admin/drain", 200, "{}");
  call(node, "/readyz", 503);
  call(node, "/healthz", 200);
  SimNode& other = pick_node();
  const nlohmann::json health = call(other, "/admin/health", 200);
  require(health["status"] != "ok" && (&other == &node || !health["safe_to_restart"]),
          "ignores a draining member");
  call(node, "/admin/resume", 200, "{}");
  call(node, "/readyz", 200);
  // The pipelined request may start only after the shard's call that completes the command.
  const Connection connection = connect(node, Protocol::kHttp);
  connection->socket->send(encode_http_request("POST", "/admin/resume", node.admin_secret(), "{}") +
                           encode_http_request("GET", "/buckets", node.admin_secret(), ""));
  for (int left = 2; left > 0; --left) {
    const std::optional<HttpResult> result = connection->receive_http(kReplyTimeoutMs);
    require(result && result->status == 200,
            "fails to resume with a pipelined request: " + result.value_or(HttpResult()).body);
  }
}

// ---- Pub/sub

// The first listener of each node receives all messages, which shows that the node has them.
void Inspection::check_pubsub() {
  property_ = Property::kRedisPublishOrder;
  std::vector<Listener> listeners(5);
  for (size_t i = 0; i < listeners.size(); ++i) {
    listeners[i].node = i < 2 ? &pick_node() : listeners[i % 2].node;
    if (i >= 2) continue;
    listeners[i].connection = connect(*listeners[i].node, Protocol::kRedis);
    listeners[i].patterns = {kInspectedPatterns[0].first};
    expect(*listeners[i].connection, {"PSUBSCRIBE", kInspectedPatterns[0].first}, "[");
  }
  for (int left = 12; left > 0; --left) {
    Listener& listener = listeners[2 + draw(3)];
    if (draw(12) != 0) {
      change_subscriptions(listener);
    } else {
      listener = {listener.node};
      const uint64_t idle_ms = plan_of(*listener.node).idle_timeout_ms;
      tool_.sleep_ms(kCloseNoticeMs + (idle_ms < 5'000 ? idle_ms : 0));
    }
    if (draw(2) == 0) publish(listeners);
  }
  const std::string channel = kInspectedChannels[draw(std::size(kInspectedChannels))];
  const auto count = std::ranges::count_if(
      listeners, [&](const Listener& listener) { return listener.channels.contains(channel); });
  const Connection connection = connect(pick_node(), Protocol::kRedis);
  expect(*connection, {"PUBSUB", "NUMSUB", channel},
         absl::StrCat("[", in_quotes(channel), " :", count, "]"));
  expect(*connection, {"PUBSUB", "CHANNELS", channel},
         count == 0 ? "[]" : "[" + in_quotes(channel) + "]");
  for (Listener& listener : listeners) {
    if (listener.count() != 0)
      expect(*listener.connection, {"PING"}, listener.is_resp3 ? "+PONG" : R"(["pong")");
  }
}

void Inspection::change_subscriptions(Listener& listener) {
  // Without subscriptions, the idle timeout applies.
  if (listener.count() == 0) {
    listener.connection = connect(*listener.node, Protocol::kRedis);
    listener.is_resp3 = draw(2) == 0;
    if (listener.is_resp3) expect(*listener.connection, {"HELLO", "3"}, "[");
  }
  const bool is_pattern = draw(2) == 0;
  const bool subscribes = draw(3) != 0;
  std::set<std::string>& names = is_pattern ? listener.patterns : listener.channels;
  RedisCommand command = {absl::StrCat(is_pattern ? "p" : "", subscribes ? "" : "un", "subscribe")};
  for (uint64_t left = draw(3) + (subscribes || names.empty()); left > 0; --left) {
    command.emplace_back(is_pattern ? kInspectedPatterns[draw(std::size(kInspectedPatterns))].first
                                    : kInspectedChannels[draw(std::size(kInspectedChannels))]);
  }
  listener.connection->socket->send(to_resp(command));
  if (command.size() == 1) command.insert(command.end(), names.begin(), names.end());
  for (size_t i = 1; i < command.size(); ++i) {
    subscribes ? void(names.insert(command[i])) : void(names.erase(command[i]));
    expect(*listener.connection, {},
           absl::StrCat(listener.is_resp3 ? ">[" : "[", in_quotes(command[0]), " ",
                        in_quotes(command[i]), " :", listener.count(), "]"));
  }
}

void Inspection::publish(std::vector<Listener>& listeners) {
  const auto site_of = [](SimNode& member) {
    return member.shards()[0].configuration()->site_of(member.shards()[0].node());
  };
  SimNode& node = draw(2) == 0 ? *listeners[0].node : pick_node();
  const std::string channel = kInspectedChannels[draw(std::size(kInspectedChannels))];
  const std::string text =
      absl::StrCat(tool_.steady_ms(), std::string(draw(4) == 0 ? 40'000 : 0, 'm'));
  const std::string tail = in_quotes(channel) + " " + in_quotes(text) + "]";
  std::vector<std::multiset<std::string>> expected(listeners.size());
  size_t site_receivers = 0;
  for (size_t i = 0; i < listeners.size(); ++i) {
    const std::string head = listeners[i].is_resp3 ? ">[" : "[";
    if (listeners[i].channels.contains(channel)) expected[i].insert(head + R"("message" )" + tail);
    for (const auto& [pattern, channels] : kInspectedPatterns) {
      if (listeners[i].patterns.contains(pattern) &&
          std::string_view(channels).contains(" " + channel + " "))
        expected[i].insert(absl::StrCat(head, R"("pmessage" )", in_quotes(pattern), " ", tail));
    }
    if (site_of(*listeners[i].node) == site_of(node)) site_receivers += expected[i].size();
  }
  const Connection publisher = connect(node, Protocol::kRedis);
  publisher->socket->send(to_resp({"PUBLISH", channel, text}));
  const std::string count = receive(*publisher);
  require(count == absl::StrCat(":", site_receivers),
          absl::StrCat("counts ", count, " instead of ", site_receivers, " receivers"));
  for (size_t i = 0; i < listeners.size(); ++i) {
    tool_.select(*listeners[i].node);
    while (!expected[i].empty()) {
      const std::string message = receive(*listeners[i].connection);
      require(expected[i].erase(message) != 0, "sends a subscriber " + message);
    }
  }
}

// ---- Logins and frames

void Inspection::check_logins() {
  property_ = Property::kNoUnauthorizedAccess;
  SimNode& node = pick_node();
  if (node.admin_secret().empty()) return;
  const Connection redis = connect(node, Protocol::kRedis, /*logs_in=*/false);
  for (int left = kAllowedLoginFailures; left > 0; --left) {
    expect(*redis, {"PUBSUB", "NUMPAT"}, "-NOAUTH");
    expect(*redis, {"AUTH", draw(2) == 0 ? "admin" : "u0", draw(2) == 0 ? "" : "secret"}, "-WRONG");
  }
  expect(*redis, redis_login(node)[0], "closed");
  const Connection binary = connect(node, Protocol::kTcp);
  pb::Response response;
  for (int left = kAllowedLoginFailures; left > 0; --left) {
    binary->socket->send(login_frame("wrong"));
    require(binary->receive(&response).ok() && response.has_error(), "accepts a wrong secret");
  }
  binary->socket->send(login_frame(node.admin_secret()));
  require(!binary->receive(&response).ok(), "allows unlimited login attempts");
  const std::vector<User> users = node.shards()[0].configuration()->users;
  for (const User& user : users) check_grants(user);
}

void Inspection::check_grants(const User& user) {
  const Credentials credentials = *users_.credentials_of(user.id);
  const Connection connection = connect(pick_node(), Protocol::kRedis, /*logs_in=*/false);
  // A failed or earlier login leaves no permissions behind.
  if (draw(2) == 0) expect(*connection, redis_login(tool_.node())[0], "+OK");
  expect(*connection, {"AUTH", credentials.user, credentials.secret}, "+OK");
  for (const GuardedCommand& guarded : kGuardedCommands) {
    if (!is_granted(user, guarded))
      expect(*connection, split_redis_commands(guarded.command)[0], "-NOPERM");
  }
}

// An undecodable frame gets an error. An oversized one also ends the connection.
void Inspection::check_frames() {
  property_ = Property::kExactlyOneResponse;
  SimNode& node = pick_node();
  const Connection connection = connect(node, Protocol::kTcp);
  std::string bytes = node.admin_secret().empty() ? "" : login_frame(node.admin_secret());
  std::vector<std::pair<uint32_t, std::string>> expected(bytes.empty() ? 0 : 1);
  for (auto id = uint32_t(1 + draw(20)); id > 0; --id) {
    pb::Request request;
    request.set_request_id(id);
    const uint64_t form = draw(4);
    form == 0 ? request.mutable_get()->set_key("inspected") : void(request.mutable_ping());
    bytes += form == 1 ? std::string("\0\0\0\1\xff", 5) : frame_of(request);
    expected.emplace_back(form == 1 ? 0 : id, form == 1 ? "error" : "");
  }
  expected.emplace_back(0, "TOO_LARGE");
  connection->socket->send(bytes + std::string("\1\0\0\1", 4));
  pb::Response response;
  for (const auto& [id, code] : expected) {
    const bool is_received = connection->receive(&response).ok();
    require(is_received && response.request_id() == id && (code.empty() || response.has_error()) &&
                (code == "TOO_LARGE") == (response.error().code() == "TOO_LARGE"),
            absl::StrCat("answers the frame ", id, " with ", is_received ? "" : "nothing after ",
                         response.request_id(), " ", response.error().code()));
  }
  require(!connection->receive(&response).ok() && connection->has_ended,
          "keeps a connection after an oversized frame");
}

// Only the node can close a connection that has requests in flight. If its client disconnects, the
// connection stays open until they have completed.
void Inspection::check_killed_clients() {
  property_ = Property::kConnectionLimits;
  SimNode& node = pick_node();
  const Connection killer = connect(node, Protocol::kRedis);
  for (const RedisCommand& command : {RedisCommand{"GET", "inspected"}, RedisCommand{"DBSIZE"}}) {
    const Connection victim = connect(node, Protocol::kRedis);
    victim->socket->send(to_resp({"CLIENT", "ID"}));
    const RedisCommand kill = {"CLIENT", "KILL", "ID", receive(*victim).substr(1)};
    victim->socket->send(to_resp(command));
    expect(*killer, kill, ":1");
    receive(*victim);  // the reply, if it has preceded the kill
    expect(*victim, {}, "closed");
    expect(*killer, kill, ":0");
  }
}

}  // namespace vordb::sim
