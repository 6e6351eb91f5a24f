// The results of scrubs, which compare the replicas of a partition entry by entry.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"

namespace vordb {

// A key whose replicas differ although they have merged the same writes.
struct ScrubFinding {
  enum class State : uint8_t {
    kRepaired,    // the deviating nodes have replaced their copies
    kDelegated,   // the deviating nodes can repair their copies, and are asked to
    kUnresolved,  // a repair could destroy a write, so an operator must choose the copy
  };
  BucketId bucket = 0;
  std::string key;  // as stored, and truncated if it is very long
  State state = State::kUnresolved;
  std::vector<NodeNumber> nodes;  // those that deviate from the majority; all if there is none
  uint64_t time_ms = 0;           // Unix time
  VORDB_FIELDS(ScrubFinding, bucket, key, state, nodes, time_ms)
};

// The scrub status of one vnode.
struct ScrubReport {
  PlacementId placement;
  uint64_t verified_ms = 0;  // the start of the last scrub that left no difference; 0: none
  bool is_running = false;
  std::vector<ScrubFinding> findings;
};

}  // namespace vordb
