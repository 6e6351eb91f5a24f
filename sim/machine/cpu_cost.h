// The CPU time that a simulated node spends. A node has one CPU, and events wait in a run queue
// while it is busy. With all costs 0, work takes no time.
#pragma once

#include <cstdint>

#include "core/base/fields.h"

namespace vordb::sim {

struct CpuCost {
  uint32_t event_us = 0;                // per event that a shard handles
  uint32_t record_us = 0;               // per record read from disk; an empty read counts as one
  uint32_t byte_ns = 0;                 // per byte sent to another node
  uint32_t message_us = 0;              // per message received from another node
  uint32_t match_step_ns = 0;           // per step of matching a channel against a pattern
  uint32_t script_step_us = 0;          // between two readings of the CPU clock by a running script
  uint32_t preemption_per_million = 0;  // of the readings of the steady clock

  VORDB_FIELDS(CpuCost, event_us, record_us, byte_ns, message_us, match_step_ns, script_step_us,
               preemption_per_million)
};

}  // namespace vordb::sim
