// A seeded random walk through one of paxos_models(). The seed decides when admin commands are
// issued, which messages are delayed, when disk writes complete and which members crash.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/explore/situation.h"
#include "sim/explore/walk_report.h"
#include "sim/random/chooser.h"

namespace vordb::sim::explore {

struct ChainWalkResult : WalkReport {
  size_t done = 0;    // admin commands that succeeded
  size_t epochs = 0;  // distinct configuration epochs observed
};

class ChainWalk {
 public:
  ChainWalk(Situation beginning, uint64_t seed);
  ChainWalkResult run();

 private:
  void step();
  void finish();
  void take(Step::Kind kind, size_t node = 0, uint64_t what = 0) {
    now_.take({kind, node, what}, result_);
  }

  Situation now_;
  Chooser chooser_;
  ChainWalkResult result_;
  std::vector<uint32_t> link_speed_;  // per link: delivery probability in percent
};

}  // namespace vordb::sim::explore
