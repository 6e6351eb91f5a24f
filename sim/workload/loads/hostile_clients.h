// Clients that abuse a node's ports, one attack at a time, and check that the node keeps its
// limits. The other clients and oracles check that it keeps serving meanwhile.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/machine/fault_host.h"
#include "sim/workload/user_workload.h"

namespace vordb::sim {

class HostileClients {
 public:
  HostileClients(const ConnectionPlan& plan, const UserWorkload& users, Findings& findings)
      : plan_(plan), users_(users), findings_(findings) {}

  // Call four times per second. With `may_begin`, it may start an attack.
  void step(FaultHost& host, const ChoiceStream& choices, uint64_t now_us, bool may_begin);
  bool is_idle() const { return !attack_; }
  // When hostile clients last had all of a node's connections or buffer memory; 0: never.
  uint64_t last_exhaustion_us() const { return last_exhaustion_us_; }

 private:
  enum class Kind : uint8_t {
    kGarbage,     // sends damaged requests
    kHoard,       // sends most of many large requests
    kStall,       // pipelines requests, and reads the responses much later
    kFlood,       // opens too many connections
    kIntrusion,   // sends requests without a valid login
    kEscalation,  // logs in, and sends admin requests without the permission
    kFarewell,    // ends a pipeline of slow and fast commands with QUIT or a protocol error
    kPatterns,    // subscribes to expensive patterns, and publishes many messages
  };
  struct Connection {
    std::unique_ptr<ClientSocket> socket;
    std::string input = {};
    // For kFarewell: the start of each reply's text; empty for any integer or command error.
    std::vector<std::string> expected = {};
  };
  struct Attack {
    Kind kind = Kind::kGarbage;
    Protocol protocol = Protocol::kRedis;
    SimNode* node = nullptr;
    uint32_t start_id = 0;
    uint32_t steps = 0;  // those in which the node was not paused or overloaded
    std::list<Connection> connections = {};
    bool was_over_budget = false;
    uint64_t start_us = 0;
    UserId user = kNoUser;     // of kEscalation
    bool never_reads = false;  // of kStall
  };

  void begin(SimNode& node, const ChoiceStream& choices);
  void begin_escalation(SimNode& node, const ChoiceStream& choices);
  void begin_farewell(SimNode& node, const ChoiceStream& choices);
  void open(SimNode& node, const std::string& bytes, bool logs_in = true);
  // Returns false when the attack is over.
  bool advance(FaultHost& host, const ChoiceStream& choices, uint64_t now_us);
  bool await_idle_timeout(uint64_t now_us);
  bool await_echoes();
  bool await_farewell();
  bool await_eviction();
  void check_memory();
  bool may_be_timed_out(uint64_t now_us) const;
  void check_flood(FaultHost& host, uint64_t now_us);
  void check_escalation();
  void check_intrusion();
  void report(Property property, const std::string& text);

  const ConnectionPlan plan_;
  const UserWorkload& users_;
  Findings& findings_;
  std::optional<Attack> attack_;
  uint64_t last_exhaustion_us_ = 0;
};

}  // namespace vordb::sim
