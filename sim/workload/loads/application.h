// The user's clients: the named Redis clients of a timeline, and the real connections of a served
// run. Their commands are traced, measured, and compared with a single Redis (anomaly_finder.h).
//
// Each client is next to its node, so a cut between nodes does not disconnect it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/checkers/anomaly_finder.h"
#include "sim/machine/fault_host.h"
#include "sim/scenario/scenario.h"
#include "sim/workload/loads/call_stats.h"

namespace vordb::sim {

// A fault, a step or a change of a node, as shown to the user.
struct Incident {
  std::string text;
  uint64_t begin_us = 0;
  uint64_t end_us = 0;
  bool is_fault = false;  // it can explain an anomaly
};

// Receives what the nodes send to the real connections. `bytes` is empty if the connection ends.
using ExternalOutput =
    std::function<void(uint64_t connection, std::string_view bytes, bool is_reset)>;

// Adds a Redis call to the statistics. `reply` is null if the connection has `failure`.
void record_redis_call(RedisCallStats& stats, const std::string& client, const SimNode& node,
                       uint64_t sent_us, uint64_t now_us, const RedisValue* reply,
                       const char* failure);

// Traces the start or the end of a call, in the format of the native ones.
void trace_redis_call(Trace& trace, uint64_t now_us, uint32_t client, uint64_t number,
                      std::span<const RedisCommand> commands, const SimNode& node,
                      const std::string& result);

class Application {
 public:
  using Done = std::function<void(const StepResult&)>;

  // The arguments must outlive the object. Its clients are numbered from `first_client`: those of
  // the real connections to each machine, and then the named ones.
  Application(const Scenario& scenario, FaultHost& host, Trace& trace, RedisCallStats& stats,
              const uint64_t& now_us, uint32_t first_client);
  ~Application();

  // ---- Named clients
  // Sends a command, and calls `done` with its reply or failure, possibly at once. The client moves
  // to a running one of `machines`, unless that is empty.
  void send(const std::string& name, const std::vector<uint32_t>& machines, RedisCommand command,
            Done done);
  bool is_known(const std::string& name) const { return named_.contains(name); }
  bool is_waiting(const std::string& name) const;
  // Returns the messages that the client has received since the last call.
  StepResult take_messages(const std::string& name);

  // ---- Real connections
  void set_output(ExternalOutput output) { output_ = std::move(output); }
  void handle(const ExternalInput& input);
  size_t unsent_bytes(uint64_t connection) const;  // that the node is not ready to receive

  uint32_t first_client() const { return first_client_; }
  std::map<uint32_t, std::string> client_names() const;
  // Handles the wakeup that a named client has scheduled.
  void on_wakeup(uint32_t client);
  // Ends the calls that have timed out. Call periodically.
  void poll();
  bool is_idle() const;
  AnomalyReport find_anomalies(const std::vector<Incident>& incidents) const;

 private:
  struct Connection;
  struct NamedClient {
    uint32_t number = 0;
    std::vector<uint32_t> machines = {};
    uint64_t connection = 0;  // may have ended
    std::string database = "0";
    RedisValue messages = {'*'};
    bool was_disconnected = false;
  };

  // Returns null if the connection is refused.
  Connection* open(uint64_t id, uint32_t client, uint32_t machine, Protocol protocol);
  void begin_call(Connection& connection, RedisCommand command, Done done);
  void announce_calls(Connection& connection);
  void parse_requests(Connection& connection, std::string_view bytes);
  void on_data(uint64_t id, std::string_view bytes);
  void on_reply(Connection& connection, RedisValue reply);
  void end_call(Connection& connection, const RedisValue* reply, const char* failure);
  void track_session(Connection& connection, RedisCall call);
  // `failure` is the result of the calls in flight.
  void close(uint64_t id, const char* failure);

  const Scenario& scenario_;
  FaultHost& host_;
  Trace& trace_;
  RedisCallStats& stats_;
  const uint64_t& now_us_;
  const uint32_t first_client_;
  ExternalOutput output_;
  std::map<std::string, NamedClient> named_;
  std::map<uint64_t, std::unique_ptr<Connection>> connections_;
  std::map<std::string, uint32_t>
      disconnected_;  // the real clients in an outage, and their machine
  uint64_t named_connections_ = 0;
  uint64_t last_position_ = 0;  // counts the beginnings and ends of calls
  uint64_t last_call_ = 0;
  AnomalyFinder finder_;
};

}  // namespace vordb::sim
