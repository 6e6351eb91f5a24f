// The limits on the Lua scripts of one request (L1 in docs/internals/scripts.md). A script that
// exceeds one is aborted, and the request has no effect. A request takes several runs if its
// scripts access data that is not loaded. All runs share the limits on instructions and time.
#pragma once

#include <cstdint>
#include <string>

#include "core/api/script_progress.h"
#include "core/env/clock.h"

namespace vordb::redis {

inline constexpr uint64_t kMaxScriptInstructions = 10'000'000;
// One instruction can compare or copy megabytes, so the instructions alone do not bound the time.
inline constexpr uint64_t kMaxScriptCpuUs = 250'000;
// Garbage is not collected, so this limits the sum of all allocations in one run.
inline constexpr uint64_t kMaxScriptMemoryBytes = 64 << 20;

class ScriptBudget {
 public:
  // `spent` is the cost of the request's earlier runs.
  ScriptBudget(Clock& clock, ScriptCost spent);

  // These return false if the script is aborted, by this call or an earlier one. charge() also
  // checks the CPU time.
  bool charge(uint64_t instructions);
  bool charge_memory(uint64_t bytes);
  // Call before a step that cannot be interrupted. Aborts the script unless `worst_case_us` of its
  // CPU time were left at the last charge().
  bool reserve_cpu(uint64_t worst_case_us);
  // Aborts the script, unless it already is. `error` is the Redis error, without the leading '-'.
  void abort(std::string error);
  // Lowers the limit to `instructions` from now. This bounds a run that will be repeated, and
  // continues only to find the members that it needs, so the error does not name this limit.
  void limit_remaining(uint64_t instructions);

  bool is_aborted() const { return !error_.empty(); }
  const std::string& error() const { return error_; }
  uint64_t memory_bytes() const { return memory_bytes_; }
  ScriptCost cost() const { return cost_; }

 private:
  Clock& clock_;
  ScriptCost cost_;
  const uint64_t cpu_origin_us_;
  uint64_t limit_ = kMaxScriptInstructions;
  uint64_t memory_bytes_ = 0;
  std::string error_;
};

// Returns the error for a script that has exceeded `limit`, such as "64 MiB of memory".
std::string script_limit_error(const std::string& limit);

}  // namespace vordb::redis
