#include "core/types/redis/script/script_budget.h"

#include <algorithm>
#include <utility>

namespace vordb::redis {

ScriptBudget::ScriptBudget(Clock& clock, ScriptCost spent)
    : clock_(clock), cost_(spent), cpu_origin_us_(clock.cpu_us() - spent.cpu_us) {}

bool ScriptBudget::charge(uint64_t instructions) {
  cost_.instructions += instructions;
  cost_.cpu_us = clock_.cpu_us() - cpu_origin_us_;
  if (cost_.instructions > limit_) abort(script_limit_error("10,000,000 instructions"));
  if (cost_.cpu_us > kMaxScriptCpuUs) abort(script_limit_error("250 ms of CPU time"));
  return !is_aborted();
}

bool ScriptBudget::charge_memory(uint64_t bytes) {
  if (bytes > kMaxScriptMemoryBytes - memory_bytes_) {
    abort(script_limit_error("64 MiB of allocated memory"));
  } else {
    memory_bytes_ += bytes;
  }
  return !is_aborted();
}

bool ScriptBudget::reserve_cpu(uint64_t worst_case_us) {
  if (cost_.cpu_us + worst_case_us > kMaxScriptCpuUs)
    abort(script_limit_error("250 ms of CPU time, including the worst case of its next step"));
  return !is_aborted();
}

void ScriptBudget::abort(std::string error) {
  if (!is_aborted()) error_ = std::move(error);
}

void ScriptBudget::limit_remaining(uint64_t instructions) {
  limit_ = std::min(limit_, cost_.instructions + instructions);
}

std::string script_limit_error(const std::string& limit) {
  return "ERR the script exceeded the limit of " + limit +
         ", and had no effect; split the work into several calls";
}

}  // namespace vordb::redis
