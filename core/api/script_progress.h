// The state that a Redis request with Lua scripts keeps between its runs. A run that accesses data
// that is not loaded is discarded, and repeated once more is loaded (L1 in
// docs/internals/scripts.md).
#pragma once

#include <cstdint>

#include "core/api/selection.h"
#include "core/base/fields.h"

namespace vordb {

struct ScriptCost {
  uint64_t instructions = 0;
  uint64_t cpu_us = 0;
  VORDB_FIELDS(ScriptCost, instructions, cpu_us)
};

struct ScriptProgress {
  Selection selection;  // the members to load for the next run
  uint64_t seed = 0;    // all runs make the same random choices
  ScriptCost cost;      // of the earlier runs
  VORDB_FIELDS(ScriptProgress, selection, seed, cost)
};

}  // namespace vordb
