#include "sim/workload/loads/hostile_clients.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/big_endian.h"
#include "proto/client.pb.h"
#include "sim/machine/http_clients.h"
#include "sim/workload/loads/subscribers.h"

namespace vordb::sim {

namespace {

constexpr uint32_t kFirstHostileClient = 1 << 23;
constexpr uint64_t kAttackStepMs = 250;
constexpr uint32_t kMaxAttackSteps = 60;
constexpr uint32_t kMaxFloodedLimit = 400;
constexpr uint64_t kMaxAwaitedTimeoutMs = 5'000;
constexpr size_t kHoardedBytes = 250'000;
constexpr size_t kHoarders = 20;
constexpr size_t kEchoes = 100;
constexpr size_t kEchoBytes = 8'000;
constexpr uint32_t kStalledSteps = 4;
constexpr size_t kMaxOtherClients = 16;
// Each connection may keep this much outside the budget, or after its last check of the budget.
constexpr int64_t kUnbudgetedBytes = 128 << 10;

struct AdminRequest {
  Permission permission;
  const char* method;
  const char* target;
  const char* command;  // needs the same permission
};
constexpr AdminRequest kAdminRequests[] = {
    {Permission::kMonitor, "GET", "/admin/members", "SLOWLOG LEN"},
    {Permission::kMonitor, "GET", "/metrics", "SLOWLOG GET"},
    {Permission::kAdmin, "GET", "/admin/users", "SLOWLOG RESET"},
    {Permission::kAdmin, "POST", "/admin/scrub", "CONFIG SET timeout 0"}};

std::string login_request(Protocol protocol, const std::string& secret) {
  if (secret.empty() || protocol == Protocol::kHttp) return "";
  return protocol == Protocol::kRedis ? to_resp({"AUTH", std::string(kAdminName), secret})
                                      : login_frame(secret);
}

// No damage to a few of its bytes can turn it into a write of the workload's keys.
std::string read_request(Protocol protocol, const std::string& key, const std::string& secret) {
  if (protocol == Protocol::kRedis) return to_resp({"ECHO", key});
  if (protocol == Protocol::kHttp)
    return encode_http_request("GET", "/admin/members?" + key, secret);
  pb::Request request;
  request.mutable_get()->set_key(key);
  return frame_of(request);
}

pb::Response last_response(std::string_view frames) {
  pb::Response response;
  while (frames.size() >= 4) {
    const std::string_view frame = frames.substr(4, read_big_endian<uint32_t>(frames));
    response.ParseFromArray(frame.data(), int(frame.size()));
    frames.remove_prefix(4 + frame.size());
  }
  return response;
}

bool has_default_limits(const ConnectionPlan& plan) {
  return plan.max_held_bytes == ConnectionPlan().max_held_bytes &&
         plan.max_connections > kMaxFloodedLimit;
}

std::string echo_text(size_t number) { return std::string(kEchoBytes, char('a' + number % 26)); }

}  // namespace

void HostileClients::step(FaultHost& host, const ChoiceStream& choices, uint64_t now_us,
                          bool may_begin) {
  if (!attack_) {
    if (!may_begin || plan_.attack_per_million == 0 ||
        !choices.chance(Decision::kInjectFault, plan_.attack_per_million))
      return;
    const std::vector<uint32_t> machines = host.machines_in_service();
    SimNode& node = host.machine(machines[choices.below(Decision::kNode, machines.size())]);
    if (!node.is_up() || !host.accepts_clients(node.number())) return;
    begin(node, choices);
    attack_->start_us = now_us;
  } else if (const SimNode& node = *attack_->node;
             node.start_id() != attack_->start_id || node.is_stopping()) {
    return attack_.reset();
  } else if (std::max(node.paused_until_us(), node.last_overloaded_us()) + 1000 * kAttackStepMs <
             now_us) {
    ++attack_->steps;
    if (!advance(host, choices, now_us)) return attack_.reset();
  }
  const bool is_budget_small = plan_.max_held_bytes < ConnectionPlan().max_held_bytes;
  if (attack_->kind == Kind::kFlood ||
      (is_budget_small && (attack_->kind == Kind::kHoard || attack_->kind == Kind::kStall)))
    last_exhaustion_us_ = now_us + 2'000 * kAttackStepMs;
}

void HostileClients::open(SimNode& node, const std::string& bytes, bool logs_in) {
  Connection& connection = attack_->connections.emplace_back();
  connection.socket = node.connect(
      kFirstHostileClient + uint32_t(attack_->connections.size()), attack_->protocol,
      {[&connection](std::string_view data) { connection.input += data; }}, /*has_lane=*/false);
  if (!connection.socket) return attack_->connections.pop_back();
  connection.socket->set_reading(attack_->kind != Kind::kStall);
  connection.socket->send(login_request(attack_->protocol, logs_in ? node.admin_secret() : "") +
                          bytes);
}

void HostileClients::begin(SimNode& node, const ChoiceStream& choices) {
  const std::string& secret = node.admin_secret();
  auto kind = Kind(choices.below(Decision::kMisbehavior, int(Kind::kPatterns) + 1));
  if (kind == Kind::kFlood && plan_.max_connections > kMaxFloodedLimit) kind = Kind::kPatterns;
  if (kind == Kind::kIntrusion && secret.empty()) kind = Kind::kGarbage;
  if (kind == Kind::kEscalation && secret.empty()) kind = Kind::kStall;
  constexpr Protocol kProtocols[] = {Protocol::kRedis, Protocol::kTcp, Protocol::kHttp};
  const size_t ports = kind == Kind::kStall || kind >= Kind::kFarewell ? 1
                       : kind == Kind::kHoard                          ? 2
                                                                       : 3;
  const Protocol protocol = kProtocols[choices.below(Decision::kTarget, ports)];
  attack_ = {kind, protocol, &node, node.start_id()};
  std::string bytes;
  switch (kind) {
    case Kind::kGarbage:
      for (int connection = 0; connection < 4; ++connection) {
        bytes = read_request(protocol, "hostile", secret) + read_request(protocol, "", secret);
        for (int left = 0; left <= connection; ++left) {
          const size_t position = choices.below(Decision::kElement, bytes.size());
          bytes[position] = char(choices.below(Decision::kElement, 256));
        }
        open(node, bytes, /*logs_in=*/connection % 2 == 0);
      }
      return;
    case Kind::kHoard:
      bytes = read_request(protocol, std::string(kHoardedBytes + 100, 'h'), secret);
      for (size_t left = kHoarders; left > 0; --left) open(node, bytes.substr(0, kHoardedBytes));
      return;
    case Kind::kStall:
      attack_->never_reads = plan_.idle_timeout_ms <= kMaxAwaitedTimeoutMs &&
                             choices.chance(Decision::kDisconnect, 500'000);
      for (size_t i = 0; i < kEchoes; ++i) bytes += read_request(protocol, echo_text(i), secret);
      for (int left = 6; left > 0; --left) open(node, bytes);
      return;
    case Kind::kFlood:
      for (uint32_t left = plan_.max_connections + 16; left > 0; --left)
        open(node, read_request(protocol, "hostile", secret));
      return;
    case Kind::kIntrusion:
      bytes = protocol == Protocol::kRedis ? to_resp({"PUBLISH", "hostile", "x"})
                                           : read_request(protocol, "hostile", "");
      open(node, bytes, /*logs_in=*/false);
      if (protocol != Protocol::kHttp) {
        bytes = read_request(protocol, std::string(kHoardedBytes, 'h'), "");
        open(node, bytes.substr(0, kHoardedBytes / 2), /*logs_in=*/false);
      }
      return open(node,
                  login_request(protocol, "wrong") + read_request(protocol, "hostile", "wrong"),
                  /*logs_in=*/false);
    case Kind::kEscalation:
      return begin_escalation(node, choices);
    case Kind::kFarewell:
      for (int left = 3; left > 0; --left) begin_farewell(node, choices);
      return;
    case Kind::kPatterns:
      for (int i = 0; i < 400; ++i) bytes += to_resp({"PSUBSCRIBE", absl::StrCat("*h?", i)});
      return open(node, bytes);
  }
}

void HostileClients::begin_escalation(SimNode& node, const ChoiceStream& choices) {
  attack_->user = users_.pick_user(choices);
  const std::optional<Credentials> user = users_.credentials_of(attack_->user);
  if (!user) return;
  if (attack_->protocol == Protocol::kTcp) attack_->protocol = Protocol::kHttp;
  for (const AdminRequest& request : kAdminRequests) {
    open(node,
         attack_->protocol == Protocol::kHttp
             ? encode_http_request(request.method, request.target, user->secret, "", user->user)
             : to_resp({"AUTH", user->user, user->secret}) +
                   to_resp(split_redis_commands(request.command)[0]),
         /*logs_in=*/false);
  }
}

void HostileClients::begin_farewell(SimNode& node, const ChoiceStream& choices) {
  std::string bytes = to_resp({"ECHO", "first"});
  std::vector<std::string> expected(node.admin_secret().empty() ? 0 : 1, "OK");
  expected.emplace_back("first");
  for (uint64_t left = choices.below(Decision::kElement, 12); left > 0; --left) {
    const std::string text = absl::StrCat("hostile", left, ".");
    const uint64_t form = choices.below(Decision::kOperation, 4);
    bytes += form == 0 ? "ECHO " + text + "\r\n" : to_resp({form == 1 ? "ECHO" : "EXISTS", text});
    expected.push_back(form <= 1 ? text : "");
  }
  const bool quits = choices.chance(Decision::kDisconnect, 500'000);
  expected.emplace_back(quits ? "OK" : "ERR Protocol error");
  const size_t earlier = attack_->connections.size();
  open(node, bytes + (quits ? "QUIT\r\n" : "*1\r\n!\r\n") + "ECHO ignored\r\n");
  if (attack_->connections.size() > earlier) attack_->connections.back().expected = expected;
}

bool HostileClients::advance(FaultHost& host, const ChoiceStream& choices, uint64_t now_us) {
  switch (attack_->kind) {
    case Kind::kGarbage:
      return attack_->protocol == Protocol::kTcp && await_idle_timeout(now_us);
    case Kind::kHoard:
      check_memory();
      if (plan_.idle_timeout_ms > kMaxAwaitedTimeoutMs) return await_eviction();
      return await_idle_timeout(now_us);
    case Kind::kStall:
      if (attack_->steps >= kStalledSteps)
        return attack_->never_reads ? await_idle_timeout(now_us) : await_echoes();
      check_memory();
      return true;
    case Kind::kFlood:
      check_flood(host, now_us);
      return false;
    case Kind::kEscalation:
      check_escalation();
      return false;
    case Kind::kIntrusion:
      check_intrusion();
      return false;
    case Kind::kFarewell:
      return await_farewell();
    case Kind::kPatterns:
      if (attack_->steps == 1) {
        const std::vector<uint32_t> machines = host.machines_in_service();
        std::string burst;
        for (int i = 0; i < 150; ++i) burst += to_resp({"PUBLISH", std::string(100, 'h'), "x"});
        open(host.machine(machines[choices.below(Decision::kNode, machines.size())]), burst);
      }
      return attack_->steps < kStalledSteps;
  }
  return false;
}

void HostileClients::report(Property property, const std::string& text) {
  constexpr const char* kPorts[] = {"Redis", "binary", "HTTP"};
  const Protocol protocol = attack_->protocol;
  findings_.record_violation(
      property,
      absl::StrCat("the ", kPorts[(protocol != Protocol::kRedis) + (protocol == Protocol::kHttp)],
                   " port of n", attack_->node->number(), " ", text));
}

// The margin of 10% allows for the drift of the node's clock.
bool HostileClients::may_be_timed_out(uint64_t now_us) const {
  return now_us >= attack_->start_us + 900 * plan_.idle_timeout_ms;
}

bool HostileClients::await_idle_timeout(uint64_t now_us) {
  const auto open = size_t(std::ranges::count_if(attack_->connections, [](const Connection& each) {
    return each.socket->node_balance().has_value();
  }));
  // Before its login, a connection may be closed at any time.
  if (attack_->kind == Kind::kHoard && open < attack_->connections.size() &&
      has_default_limits(plan_) && attack_->node->admin_secret().empty() &&
      !may_be_timed_out(now_us))
    report(Property::kConnectionLimits, "closes a connection before its idle timeout");
  if (plan_.idle_timeout_ms > kMaxAwaitedTimeoutMs) return false;
  // A damaged request may still have run, until its own timeout.
  if (open != 0 && attack_->steps < kMaxAttackSteps) return true;
  findings_.record_check(Property::kConnectionLimits, true);
  if (open != 0) report(Property::kConnectionLimits, "keeps an idle connection open");
  return false;
}

// Idle connections must give up their memory, so that another client's large request succeeds.
bool HostileClients::await_eviction() {
  if (attack_->steps < kStalledSteps) return true;
  if (attack_->connections.size() > kHoarders) {
    const Connection& last = attack_->connections.back();
    if (attack_->protocol == Protocol::kRedis
            ? last.input.ends_with("hh\r\n")
            : last_response(last.input).error().code() == "BAD_REQUEST")
      return false;
  }
  findings_.record_check(Property::kConnectionLimits, true);
  if (attack_->steps >= kMaxAttackSteps)
    report(Property::kConnectionLimits,
           "rejects large requests while idle connections keep memory");
  if (attack_->steps % kStalledSteps == 0)
    open(*attack_->node, read_request(attack_->protocol, std::string(kHoardedBytes / 2, 'h'), ""));
  return attack_->node->shards()[0].is_ready();
}

// The node may close a connection that holds scarce memory or is idle, but not skip a reply.
bool HostileClients::await_echoes() {
  const bool may_close =
      !has_default_limits(plan_) || plan_.idle_timeout_ms < ConnectionPlan().idle_timeout_ms;
  std::string expected = attack_->node->admin_secret().empty() ? "" : "+OK\r\n";
  for (size_t i = 0; i < kEchoes; ++i)
    absl::StrAppend(&expected, "$", kEchoBytes, "\r\n", echo_text(i), "\r\n");
  bool is_waiting = false;
  for (Connection& connection : attack_->connections) {
    // Many libraries send a whole pipeline before they read.
    connection.socket->set_reading(plan_.max_held_bytes < ConnectionPlan().max_held_bytes ||
                                   connection.socket->unsent_bytes() == 0);
    if (may_close && !connection.socket->node_balance()) continue;
    if (!expected.starts_with(connection.input))
      report(Property::kExactlyOneResponse, "sends wrong replies to a pipeline");
    is_waiting |= connection.input.size() < expected.size();
  }
  if (is_waiting && attack_->steps >= kMaxAttackSteps)
    report(Property::kResponseWithinDeadline,
           "does not resume a pipeline whose client has stalled");
  return is_waiting;
}

// The node answers all earlier commands in order, and then closes the connection.
bool HostileClients::await_farewell() {
  const bool may_close =
      !has_default_limits(plan_) || plan_.idle_timeout_ms < ConnectionPlan().idle_timeout_ms;
  bool is_waiting = false;
  for (const Connection& connection : attack_->connections) {
    std::string input = connection.input;
    if (input.starts_with('-')) continue;  // the connection or its login was rejected
    size_t count = 0;
    while (const std::optional<RedisValue> reply = RedisValue::take(&input)) {
      const std::string expected =
          count < connection.expected.size() ? connection.expected[count] : "no reply";
      ++count;
      if (expected.empty()
              ? reply->type == ':' || (reply->type == '-' && !reply->text.starts_with("ERR Prot"))
              : reply->text.starts_with(expected))
        continue;
      report(Property::kExactlyOneResponse,
             absl::StrCat("sends ", reply->describe(), " as reply ", count, " of a pipeline"));
    }
    is_waiting |=
        connection.socket->node_balance() || (count < connection.expected.size() && !may_close);
  }
  if (is_waiting && attack_->steps >= kMaxAttackSteps)
    report(Property::kExactlyOneResponse, "does not complete a pipeline before it disconnects");
  return is_waiting;
}

// The node has to keep the difference between the bytes that it has read and written, because each
// request is incomplete, or has a reply of the same size.
void HostileClients::check_memory() {
  int64_t held_bytes = 0;
  for (const Connection& connection : attack_->connections)
    held_bytes +=
        std::max<int64_t>(connection.socket->node_balance().value_or(0) - kUnbudgetedBytes, 0);
  const bool is_over_budget = held_bytes > 2 * int64_t(plan_.max_held_bytes);
  findings_.record_check(Property::kConnectionLimits,
                         plan_.max_held_bytes < ConnectionPlan().max_held_bytes);
  if (std::exchange(attack_->was_over_budget, is_over_budget) && is_over_budget) {
    report(Property::kConnectionLimits,
           absl::StrCat("buffers ", held_bytes, " bytes, with a budget of ", plan_.max_held_bytes));
  }
}

void HostileClients::check_flood(FaultHost& host, uint64_t now_us) {
  const auto open = std::ranges::count_if(attack_->connections, [](const Connection& each) {
    return each.socket->node_balance().has_value();
  });
  findings_.record_check(Property::kConnectionLimits, true);
  // The limit of each shard is rounded up.
  if (size_t(open) >= plan_.max_connections + attack_->node->shards().size())
    report(Property::kConnectionLimits, absl::StrCat("keeps ", open, " connections open"));
  if (may_be_timed_out(now_us)) return;  // a pause of the node has delayed this check
  // Other clients may have had slots that are free again, and connections without a login are
  // evicted.
  const size_t all = host.tcp().accepted_count(attack_->node->number(), attack_->protocol);
  if (all + kMaxOtherClients < plan_.max_connections && attack_->node->admin_secret().empty())
    report(Property::kConnectionLimits, absl::StrCat("accepts only ", all, " connections"));
}

void HostileClients::check_escalation() {
  const AdminRequest* request = kAdminRequests;
  for (const Connection& connection : attack_->connections) {
    const std::string& input = connection.input;
    const bool is_served =
        attack_->protocol == Protocol::kHttp
            ? input.starts_with("HTTP/1.1 2")
            : input.starts_with("+OK\r\n") && input.size() > 5 && input[5] != '-';
    const bool is_allowed = users_.was_granted(attack_->user, request->permission);
    findings_.record_check(Property::kNoUnauthorizedAccess, !is_allowed);
    if (is_served && !is_allowed)
      report(Property::kNoUnauthorizedAccess,
             absl::StrCat("serves ", request->target, " or ", request->command,
                          " without the permission"));
    ++request;
  }
}

// A node that has not joined a cluster rejects the client with another error.
void HostileClients::check_intrusion() {
  for (const Connection& connection : attack_->connections) {
    const std::string& input = connection.input;
    findings_.record_check(Property::kNoUnauthorizedAccess, true);
    const bool is_rejected = attack_->protocol == Protocol::kRedis ? input.contains("-NOAUTH")
                             : attack_->protocol == Protocol::kHttp
                                 ? input.starts_with("HTTP/1.1 401")
                                 : last_response(input).error().code() == "UNAUTHENTICATED";
    if (!is_rejected && !input.contains("has not joined") && connection.socket->node_balance())
      report(Property::kNoUnauthorizedAccess, "answers a client without a login: " + input);
  }
}

}  // namespace vordb::sim
