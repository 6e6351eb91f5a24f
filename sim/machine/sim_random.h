// The simulated implementation of Random. It draws from the Chooser, the run's seeded random
// source.
#pragma once

#include "core/env/random.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

class SimRandom : public Random {
 public:
  // `index` selects the random stream; each shard of each node has its own.
  explicit SimRandom(Chooser& chooser, uint32_t index = 0)
      : choices_(chooser, {StreamKind::kRandom, index}) {}
  uint64_t next() override { return choices_.bits(Decision::kNodeRandom); }

 private:
  ChoiceStream choices_;
};

}  // namespace vordb::sim
