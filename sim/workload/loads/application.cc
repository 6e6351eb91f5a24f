#include "sim/workload/loads/application.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <span>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "core/types/redis/commands/resp.h"
#include "sim/checkers/redis_oracle.h"
#include "sim/random/printable.h"
#include "sim/workload/loads/subscribers.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kFirstNamedConnection = uint64_t{1} << 62;
constexpr uint64_t kNamedClientTimeoutUs = 10'000'000;
constexpr size_t kMaxParsedRequestBytes = 64 << 20;
constexpr size_t kMaxTracedBytes = 300;
constexpr size_t kMaxKeptMessages = 10'000;
// A fault explains the anomalies until the replicas have caught up.
constexpr uint64_t kAftermathUs = 2'000'000;

}  // namespace

void record_redis_call(RedisCallStats& stats, const std::string& client, const SimNode& node,
                       uint64_t sent_us, uint64_t now_us, const RedisValue* reply,
                       const char* failure) {
  // Each command of a transaction on one key has the same error.
  if (reply && !reply->items.empty() && reply->items[0].type == '-') reply = reply->items.data();
  const std::string error = !reply               ? failure
                            : reply->type == '-' ? reply->text.substr(0, reply->text.find(' '))
                                                 : "";
  stats.record(client, node.options().site, sent_us, now_us, error,
               !reply || is_redis_rejection(*reply) || error == "UNCERTAIN");
}

void trace_redis_call(Trace& trace, uint64_t now_us, uint32_t client, uint64_t number,
                      std::span<const RedisCommand> commands, const SimNode& node,
                      const std::string& result) {
  if (!trace.has_observers()) return;
  std::string text;
  for (const RedisCommand& command : commands)
    text += (text.empty() ? "" : "; ") +
            format_redis_command(
                command[0] == "AUTH" || command[0] == "HELLO" ? RedisCommand{command[0]} : command);
  trace.comment(
      now_us, EventSource::client(client),
      absl::StrCat("call ", number, " ", printable(text, kMaxTracedBytes), " via node ",
                   node.number(), " ", printable(result, kMaxTracedBytes), ", attempt 1"));
}

struct Application::Connection {
  struct Call {
    RedisCommand command;
    Done done;
    uint64_t number = 0;
    RedisCall::Position begin;
  };

  uint64_t id = 0;
  uint32_t client = 0;
  SimNode* node = nullptr;
  std::string name = {};
  NamedClient* named = nullptr;  // null for a real connection
  std::unique_ptr<ClientSocket> socket = {};
  bool is_parsed = false;  // it speaks the Redis protocol
  std::string input = {};  // an incomplete request
  redis::RequestParser requests = {};
  std::string output = {};      // an incomplete reply
  std::deque<Call> calls = {};  // without a reply
  size_t unannounced_calls = 0;
  std::string database = "0";
  std::optional<RedisCall> transaction = {};
  bool is_subscriber = false;
  size_t extra_confirmations = 0;  // SUBSCRIBE has one reply per channel
};

Application::Application(const Scenario& scenario, FaultHost& host, Trace& trace,
                         RedisCallStats& stats, const uint64_t& now_us, uint32_t first_client)
    : scenario_(scenario),
      host_(host),
      trace_(trace),
      stats_(stats),
      now_us_(now_us),
      first_client_(first_client) {}

Application::~Application() = default;

std::map<uint32_t, std::string> Application::client_names() const {
  std::map<uint32_t, std::string> names;
  for (uint32_t machine = 0; scenario_.inputs && machine < scenario_.machine_count(); ++machine)
    names[first_client_ + machine] = absl::StrCat("app@n", machine);
  for (const auto& [name, client] : named_) names[client.number] = name;
  return names;
}

Application::Connection* Application::open(uint64_t id, uint32_t client, uint32_t machine,
                                           Protocol protocol) {
  if (!host_.is_listening(machine, protocol)) return nullptr;
  const auto on_end = [this, id](bool is_reset) {
    Connection& connection = *connections_.at(id);
    if (connection.named) {
      connection.named->was_disconnected = connection.is_subscriber;
    } else {
      if (output_) output_(id, "", is_reset);
      const SimNode& node = *connection.node;
      if (stats_.clients.contains(connection.name) && (!node.is_up() || node.is_stopping())) {
        disconnected_[connection.name] = node.number();
        stats_.clients[connection.name].record_outage(now_us_, now_us_);
        stats_.sites[node.options().site].record_outage(now_us_, now_us_);
      }
    }
    close(id, "disconnected");
  };
  auto connection = std::make_unique<Connection>(Connection{id, client, &host_.machine(machine)});
  connection->is_parsed = protocol == Protocol::kRedis;
  connection->socket = connection->node->connect(
      client, protocol, {[this, id](std::string_view bytes) { on_data(id, bytes); }, on_end},
      /*has_lane=*/true);
  return (connections_[id] = std::move(connection)).get();
}

void Application::close(uint64_t id, const char* failure) {
  const auto closed = connections_.extract(id);
  while (closed && !closed.mapped()->calls.empty()) end_call(*closed.mapped(), nullptr, failure);
}

bool Application::is_idle() const {
  return std::ranges::none_of(named_, [this](const auto& row) { return is_waiting(row.first); });
}

// A real client cannot even connect to a node that is down, so its attempts are not visible.
void Application::poll() {
  for (const auto& [name, client] : named_) {
    if (is_waiting(name) &&
        connections_[client.connection]->calls[0].begin.first + kNamedClientTimeoutUs < now_us_)
      close(client.connection, "timeout");
  }
  std::erase_if(disconnected_, [&](const auto& row) {
    const auto is_open = [&](uint32_t machine) {
      return host_.is_listening(machine, Protocol::kRedis) &&
             machine % scenario_.workload.sites == row.second % scenario_.workload.sites;
    };
    stats_.clients[row.first].record_outage(now_us_, now_us_);
    if (std::ranges::none_of(host_.machines_in_service(), is_open))
      stats_.sites[host_.machine(row.second).options().site].record_outage(now_us_, now_us_);
    return is_open(row.second);
  });
}

// ---- Named clients

void Application::send(const std::string& name, const std::vector<uint32_t>& machines,
                       RedisCommand command, Done done) {
  const auto number = uint32_t(first_client_ + scenario_.machine_count() + named_.size());
  NamedClient& client = named_.try_emplace(name, NamedClient{number}).first->second;
  if (!machines.empty() && std::exchange(client.machines, machines) != machines)
    close(client.connection, "abandoned");
  Connection* connection =
      connections_.contains(client.connection) ? connections_[client.connection].get() : nullptr;
  for (size_t i = 0; !connection && i < client.machines.size(); ++i) {
    client.connection = kFirstNamedConnection + ++named_connections_;
    connection = open(client.connection, client.number, client.machines[i], Protocol::kRedis);
    if (!connection) continue;
    connection->name = name;
    connection->named = &client;
    for (RedisCommand& login : redis_login(*connection->node))
      begin_call(*connection, std::move(login), nullptr);
    if (client.database != "0") begin_call(*connection, {"SELECT", client.database}, nullptr);
  }
  if (!connection) {
    record_redis_call(stats_, name, host_.machine(client.machines.at(0)), now_us_, now_us_, nullptr,
                      "refused");
    return done({"(refused)"});
  }
  begin_call(*connection, std::move(command), std::move(done));
  host_.schedule_wakeup(client.number, 0);
}

// Sends in an event of the client, so that diagrams show it as the sender.
void Application::on_wakeup(uint32_t client) {
  for (const auto& [name, named] : named_) {
    if (named.number != client || !is_waiting(name)) continue;
    Connection& connection = *connections_[named.connection];
    for (size_t i = connection.calls.size() - connection.unannounced_calls;
         i < connection.calls.size(); ++i)
      connection.socket->send(to_resp(connection.calls[i].command));
    announce_calls(connection);
  }
}

bool Application::is_waiting(const std::string& name) const {
  const auto client = named_.find(name);
  const auto connection = connections_.find(client == named_.end() ? 0 : client->second.connection);
  return connection != connections_.end() && !connection->second->calls.empty();
}

StepResult Application::take_messages(const std::string& name) {
  NamedClient& client = named_.at(name);
  return {format_redis_reply(std::exchange(client.messages, {'*'})) +
          (std::exchange(client.was_disconnected, false) ? " (disconnected)" : "")};
}

// ---- Real connections

void Application::handle(const ExternalInput& input) {
  using Kind = ExternalInput::Kind;
  if (input.kind == Kind::kStop) return disconnected_.clear();
  if (input.kind == Kind::kConnect) {
    const auto protocol = Protocol(input.bytes.at(0));
    // `vordb-cli load` writes Redis keys through the binary port.
    if (protocol == Protocol::kTcp) finder_.allow_unseen_writes();
    if (Connection* opened =
            open(input.connection, first_client_ + input.machine, input.machine, protocol))
      opened->name = absl::StrCat("app@n", input.machine);
    else if (output_)
      output_(input.connection, "", /*is_reset=*/true);
    return;
  }
  const auto found = connections_.find(input.connection);
  if (found == connections_.end()) return;
  Connection& connection = *found->second;
  if (input.kind == Kind::kClose) return close(input.connection, "abandoned");
  if (input.kind != Kind::kData)
    return connection.socket->set_reading(input.kind == Kind::kResumeReading);
  connection.socket->send(input.bytes);
  if (connection.is_parsed) parse_requests(connection, input.bytes);
}

size_t Application::unsent_bytes(uint64_t connection) const {
  const auto found = connections_.find(connection);
  return found == connections_.end() ? 0 : found->second->socket->unsent_bytes();
}

void Application::parse_requests(Connection& connection, std::string_view bytes) {
  using Status = redis::RequestParser::Status;
  redis::RequestParser& parser = connection.requests;
  std::string_view rest = connection.input += bytes;
  Status status = Status::kComplete;
  while (!rest.empty() &&
         (status = parser.parse(rest, kMaxParsedRequestBytes)) == Status::kComplete) {
    if (!parser.arguments().empty())
      begin_call(connection, {parser.arguments().begin(), parser.arguments().end()}, nullptr);
    rest.remove_prefix(parser.consumed_bytes());
  }
  connection.input.erase(0, connection.input.size() - rest.size());
  connection.is_parsed = status != Status::kError;
  announce_calls(connection);
}

// ---- Calls

void Application::begin_call(Connection& connection, RedisCommand command, Done done) {
  absl::AsciiStrToUpper(command.data());
  connection.calls.push_back(
      {std::move(command), std::move(done), ++last_call_, {now_us_, ++last_position_}});
  ++connection.unannounced_calls;
}

void Application::announce_calls(Connection& connection) {
  for (; connection.unannounced_calls > 0; --connection.unannounced_calls) {
    const Connection::Call& call =
        connection.calls[connection.calls.size() - connection.unannounced_calls];
    trace_redis_call(trace_, now_us_, connection.client, call.number, {&call.command, 1},
                     *connection.node, "sent");
  }
}

void Application::on_data(uint64_t id, std::string_view bytes) {
  Connection& connection = *connections_.at(id);
  if (!connection.named && output_) output_(id, bytes, /*is_reset=*/false);
  if (!connection.is_parsed && connection.calls.empty()) return;
  std::string_view rest = connection.output += bytes;
  while (std::optional<RedisValue> reply = RedisValue::take_resp3(&rest))
    on_reply(connection, *std::move(reply));
  connection.output.erase(0, connection.output.size() - rest.size());
}

void Application::on_reply(Connection& connection, RedisValue reply) {
  const bool is_push = reply.type == '*' && !reply.text.empty();
  const bool is_awaited = connection.calls.size() > connection.unannounced_calls;
  const bool subscribes = is_awaited && connection.calls[0].command[0].ends_with("SUBSCRIBE");
  const std::string kind =
      reply.items.size() >= 3 && (is_push || subscribes || connection.is_subscriber)
          ? reply.items[0].text
          : "";
  if (kind == "message" || kind == "pmessage") {
    if (connection.named && connection.named->messages.items.size() < kMaxKeptMessages)
      connection.named->messages.items.push_back(std::move(reply.items.back()));
    return;
  }
  if (kind.ends_with("subscribe")) {
    connection.is_subscriber = reply.items[2].text != "0";
    if (connection.extra_confirmations > 0) return void(--connection.extra_confirmations);
    if (!subscribes) return;
    connection.extra_confirmations = std::max<size_t>(connection.calls[0].command.size(), 2) - 2;
  }
  if (is_awaited) end_call(connection, &reply, nullptr);
}

void Application::end_call(Connection& connection, const RedisValue* reply, const char* failure) {
  Connection::Call call = std::move(connection.calls.front());
  connection.calls.pop_front();
  const SimNode& node = *connection.node;
  if (!connection.named && reply && reply->type == '+' && call.command.size() == 3 &&
      call.command[0] == "CLIENT" && absl::AsciiStrToUpper(call.command[1]) == "SETNAME")
    connection.name = absl::StrCat(format_redis_command({call.command[2]}), "@n", node.number());
  record_redis_call(stats_, connection.name, node, call.begin.first, now_us_, reply, failure);
  if (reply) disconnected_.erase(connection.name);
  if (call.done || trace_.has_observers()) {
    StepResult result{reply ? format_redis_reply(*reply) : absl::StrCat("(", failure, ")")};
    if (const size_t space =
            reply && reply->type == '-' ? reply->text.find(' ') : std::string::npos;
        space != std::string::npos)
      result.detail = reply->text.substr(space + 1);
    trace_redis_call(trace_, now_us_, connection.client, call.number, {&call.command, 1}, node,
                     (reply && reply->type != '-' ? "ok: " : "") + result.text());
    if (call.done) call.done(result);
  }
  track_session(
      connection,
      {connection.id,
       connection.named ? absl::StrCat(connection.name, "@n", node.number()) : connection.name,
       node.number() % scenario_.workload.sites,
       call.begin,
       {now_us_, ++last_position_},
       trace_.event_count(),
       reply == nullptr,
       {{std::move(call.command), reply ? std::optional(*reply) : std::nullopt}}});
}

// Follows the connection's database and transaction, and passes on the other calls.
void Application::track_session(Connection& connection, RedisCall call) {
  const auto [command, reply] = call.steps[0];
  const bool is_ok = reply && reply->type == '+' && reply->text == "OK";
  if (command[0] == "MULTI" && (is_ok || !reply)) {
    connection.transaction.emplace();
  } else if (connection.transaction && (command[0] == "EXEC" || command[0] == "DISCARD")) {
    call.steps = std::exchange(connection.transaction, std::nullopt)->steps;
    const bool has_replies = reply && reply->items.size() == call.steps.size();
    call.is_uncertain |= reply && reply->is_error("UNCERTAIN");
    for (size_t i = 0; i < call.steps.size(); ++i)
      call.steps[i].reply = has_replies ? std::optional(reply->items[i]) : std::nullopt;
    if (command[0] == "EXEC" && (has_replies || call.is_uncertain))
      finder_.record(connection.database, std::move(call));
  } else if (connection.transaction) {
    if (!reply || reply->text == "QUEUED") connection.transaction->steps.push_back({command});
  } else if (command[0] == "SELECT" && is_ok) {
    connection.database = command[1];
    if (connection.named) connection.named->database = command[1];
  } else {
    finder_.record(connection.database, std::move(call));
  }
}

// The cause is the earliest fault that is active, or else the latest since the previous write.
AnomalyReport Application::find_anomalies(const std::vector<Incident>& incidents) const {
  AnomalyReport report = finder_.find(scenario_.start_time_ms);
  for (Anomaly& anomaly : report.anomalies) {
    const Incident* cause = nullptr;
    for (const Incident& incident : incidents) {
      if (incident.is_fault && incident.begin_us < anomaly.time_us &&
          incident.end_us + kAftermathUs >= anomaly.previous_write_us &&
          (!cause || cause->end_us < anomaly.time_us))
        cause = &incident;
    }
    if (cause) std::tie(anomaly.fault, anomaly.fault_us) = std::pair(cause->text, cause->begin_us);
  }
  return report;
}

}  // namespace vordb::sim
