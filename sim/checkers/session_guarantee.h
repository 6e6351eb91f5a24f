// The session guarantee of a causal context: the writes to one key that a read with this context
// must see, including the writes required by earlier contexts of the session. The oracles
// (correctness checkers) create the guarantee, and simulated clients store it with the context.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/checkers/call.h"

namespace vordb::sim {

struct SessionGuarantee {
  static constexpr size_t kMaxRequiredWrites = 32;

  Step since = 0;  // the step at which the first call of the session began

  // Registers: a read must return the write with this timestamp or a later one. 0 means no
  // guarantee.
  uint64_t timestamp_ms = 0;

  // An acknowledged set add or counter increment whose call began at step `begin`.
  struct RequiredWrite {
    Step begin = 0;
    uint64_t timestamp_ms = 0;
    int64_t amount = 0;    // counters only
    uint32_t element = 0;  // sets only
  };
  std::vector<RequiredWrite> required_writes;
};

}  // namespace vordb::sim
