// Runs one random execution of a small cluster from paxos_models(). The seed decides when admin
// commands are issued, which messages are delayed, when disk writes complete and which nodes crash.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/explore/path_report.h"
#include "sim/explore/system_state.h"
#include "sim/random/chooser.h"

namespace vordb::sim::explore {

struct PaxosWalkResult : PathReport {
  size_t successes = 0;  // successful admin commands
  size_t epochs = 0;     // distinct configuration epochs observed
};

class PaxosWalk {
 public:
  PaxosWalk(SystemState initial, uint64_t seed);
  PaxosWalkResult run();

 private:
  void step();
  void finish();
  void take(Step::Kind kind, size_t node = 0, uint64_t arg = 0) {
    state_.take({kind, node, arg}, result_);
  }

  SystemState state_;
  Chooser chooser_;
  PaxosWalkResult result_;
  std::vector<uint32_t> delivery_percent_;  // per link: the probability of delivery
};

}  // namespace vordb::sim::explore
