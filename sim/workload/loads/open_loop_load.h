// An open-loop write load, and the properties that expose metastable failures (I8; Bronson et al.,
// "Metastable Failures in Distributed Systems", HotOS 2021). Requests arrive at a fixed rate,
// whether or not earlier ones have completed. After a warm-up, a trigger (a pause, load spike or
// outage) disturbs the cluster, which must then recover while the load continues.
//
// The load has its own bucket, because the consistency checkers of the closed-loop clients cannot
// handle thousands of concurrent operations on one key.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/checkers/call.h"
#include "sim/checkers/findings.h"
#include "sim/checkers/workload_keyspace.h"
#include "sim/machine/fault_host.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim {

class OpenLoopLoad {
 public:
  // The interval between calls to step().
  static constexpr uint64_t kStepUs = 1'000;

  // `scenario` and `keyspace` must outlive the object.
  OpenLoopLoad(const Scenario& scenario, const WorkloadKeyspace& keyspace)
      : scenario_(scenario), keyspace_(keyspace) {}

  // Chooses the bucket, the trigger, and the nodes that receive the requests.
  void start(const ChoiceStream& choices, uint64_t now_us);
  // Sends the requests that are due, runs the trigger, and checks the properties once per second.
  void step(FaultHost& host, const ChoiceStream& choices, Findings& findings, uint64_t now_us);
  // Reads the hot key, if it is a counter, to check its total. Call once the cluster has converged.
  void audit(FaultHost& host, Findings& findings);
  // Handles a response. The load's client numbers follow those of the closed-loop clients.
  void record_response(uint32_t client, std::string_view bytes, Findings& findings);

  // True while the trigger keeps this machine from restarting.
  bool blocks_restart(uint32_t machine, uint64_t now_us) const;
  // True if nodes may have been overloaded at or after this time.
  bool was_overloaded_since(uint64_t time_us) const;
  bool is_idle() const { return in_flight_.empty(); }

 private:
  using Trigger = OpenLoopPlan::Trigger;
  struct WriteCounts {
    uint64_t offered = 0;  // writes that were due to be sent
    uint64_t acknowledged = 0;
    uint64_t unknown = 0;  // writes with an unknown outcome
  };

  void fire_trigger(FaultHost& host, uint64_t now_us);
  void send_next_write(FaultHost& host, const ChoiceStream& choices);
  void send(FaultHost& host, uint32_t connection, const Call& call);
  void check_window(FaultHost& host, Findings& findings, uint64_t now_us);
  uint64_t trigger_end_us() const;
  uint64_t recovery_deadline_us() const { return trigger_end_us() + plan().recovery_ms * 1000; }
  const OpenLoopPlan& plan() const { return scenario_.open_loop; }

  const Scenario& scenario_;
  const WorkloadKeyspace& keyspace_;
  std::string description_;
  uint32_t bucket_ = 0;
  uint32_t entry_nodes_ = 1;  // requests go to the machines below this number
  bool uses_idempotency_keys_ = false;
  Trigger trigger_ = Trigger::kPause;
  uint64_t trigger_us_ = 0;  // when the trigger fires; 0 until start() is called
  bool has_triggered_ = false;

  uint64_t credit_ = 0;  // the number of requests due but not yet sent, in millionths
  uint32_t last_request_ = 0;
  std::map<uint32_t, uint32_t> in_flight_;  // request ID -> key
  std::vector<uint32_t> pipeline_depth_;    // requests in flight, by connection
  WriteCounts window_;                      // writes in the current one-second measurement window
  WriteCounts hot_key_counts_;              // writes to the hot key during the whole run
  uint64_t unknown_outcomes_ = 0;           // since the spike began
  uint64_t window_end_us_ = 0;
  uint64_t cpu_us_ = 0;            // total CPU time of all nodes at the start of the window
  uint64_t baseline_cost_us_ = 0;  // CPU time per acknowledged write at the end of the warm-up
};

}  // namespace vordb::sim
