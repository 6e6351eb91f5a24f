// Runs the server's Redis session code (core/redis/) for one simulated connection, whose
// input arrives all at once.
//
// A session consists of coroutines and cannot be copied, but a simulation must be. The session is
// deterministic, so a copy of this class keeps only the events, and replays them when it is used.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/api/client_api.h"
#include "core/cluster/config/configuration.h"

namespace vordb::sim {

class SimRedisSession {
 public:
  // The first event of a session has no reply, and starts the commands.
  struct Event {
    std::shared_ptr<const Configuration> configuration;  // of the connection's shard
    bool is_disconnected = false;                        // whether the client has gone away
    uint32_t tag = 0;                                    // of the request that `reply` belongs to
    std::optional<ClientReply> reply = {};
  };
  using Requests = std::vector<std::pair<uint32_t, ClientRequest>>;  // with their tags

  // `input` holds RESP commands, of which the last may be incomplete.
  SimRedisSession(std::string database, std::string input, uint64_t seed);
  SimRedisSession(const SimRedisSession& other);
  SimRedisSession& operator=(const SimRedisSession& other);
  ~SimRedisSession();

  // Returns the requests to send to the coordinator.
  Requests handle(Event event);
  // The RESP reply to each command that has started; nullopt while it is running.
  const std::vector<std::optional<std::string>>& replies();

 private:
  class Host;
  struct History {
    std::string database;
    std::string input;
    uint64_t seed = 0;
    std::vector<Event> events;
  };

  Host& host();

  History history_;
  std::unique_ptr<Host> host_;  // null until the first use
};

}  // namespace vordb::sim
