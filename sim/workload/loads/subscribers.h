// Keeps a subscriber connected to each node, and checks pub/sub (P1 in docs/internals/scripts.md):
// a subscriber that stays connected receives every acknowledged message once, and those of one
// publisher in order. Subscribers sometimes stop reading for a while.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "sim/checkers/redis_model.h"
#include "sim/machine/fault_host.h"

namespace vordb::sim {

// The commands with which a client of `node` logs in as admin; none without authentication.
std::vector<RedisCommand> redis_login(const SimNode& node);

class Subscribers {
 public:
  // Without `has_failures`, only its own node may disconnect a subscriber, by stopping or leaving.
  // `has_wan`: some nodes are far apart, as sites or as zones.
  Subscribers(bool has_failures, bool has_wan) : has_failures_(has_failures), has_wan_(has_wan) {}

  // If `is_loading`, subscribers may connect and stall.
  void step(FaultHost& host, Chooser& chooser, bool is_loading, Findings& findings);
  // Returns the number of a new message that `client` publishes through `node`, and its command.
  std::pair<uint64_t, RedisCommand> begin_publication(const SimNode& node, uint32_t client);
  void on_acknowledged(FaultHost& host, uint64_t number);
  // Call once the cluster has converged.
  void check_at_end(FaultHost& host, Findings& findings);

 private:
  using Publisher = std::tuple<uint32_t, uint32_t, uint32_t>;  // its machine, process and client
  struct Subscriber {
    uint32_t start_id = 0;
    std::unique_ptr<ClientSocket> socket = {};
    bool may_miss = false;  // messages, even without failures, so that it may be disconnected
    std::string input = {};
    uint64_t first_message = UINT64_MAX;  // the first one after its subscription was confirmed
    bool is_reading = true;
    std::map<Publisher, uint64_t> last_received = {};
    std::set<uint64_t> missing = {};  // acknowledged, but not received
  };
  struct Removals {  // of members, as one node knows them
    ptrdiff_t count = 0;
    uint64_t last_ms = 0;
  };

  void subscribe(SimNode& node, const ChoiceStream& choices, Findings& findings);
  void on_end(const SimNode& node, Findings& findings);
  void on_data(uint32_t machine, std::string_view bytes, Findings& findings);
  void on_message(uint32_t machine, uint64_t number, Findings& findings);

  const bool has_failures_;
  const bool has_wan_;
  std::vector<Publisher> publications_ = {{}};   // by number, from 1
  std::map<uint32_t, Subscriber> subscribers_;   // by machine
  std::map<uint32_t, Removals> removals_;        // by machine
  std::map<uint32_t, uint64_t> known_since_ms_;  // when a machine was last unknown to a member
};

}  // namespace vordb::sim
