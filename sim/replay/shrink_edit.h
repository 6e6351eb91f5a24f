// Edits that the shrinker applies to the script (the recorded random decisions) of a failing run.
// Each removes one aspect of the run and preserves the timing of the rest as far as possible. The
// returned scripts set Script::is_approximate, so replay tolerates added and missing decisions.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "sim/replay/shrink_run.h"

namespace vordb::sim {

// Returns the JSON pointers of the enabled fault settings, including the randomization of tuning
// constants and the fault injection points in the code. Setting one to 0 disables it.
std::vector<std::string> enabled_fault_settings(const Scenario& scenario);

// Each nonzero decision of these kinds is a client call.
inline constexpr Decision kCallDecisions[] = {Decision::kSendRequest, Decision::kPipelineRequest};

inline constexpr Decision kRedisCallDecisions[] = {Decision::kSendRedisRequest};

// Returns the nonzero decisions of the given kinds, grouped by stream. The final idle period of a
// client that makes no more calls is excluded.
std::vector<DecisionRef> find_decisions(const Script& script, std::span<const Decision> decisions);
// Sorts `refs` in the order in which the decisions were made.
void sort_by_time(const Script& script, std::vector<DecisionRef>& refs);
uint64_t sum_decision_values(const Script& script, std::span<const Decision> decisions);

// Returns an id that is equal for calls with the same bucket and key. `call` must refer to one of
// kCallDecisions.
uint64_t key_id_of(const Script& script, const DecisionRef& call);

// Returns a copy of `script` that is approximate and incomplete (see Script).
std::shared_ptr<Script> approximate_copy(const Script& script);
// Replaces each referenced value with `transform(value)`.
std::shared_ptr<Script> with_values(const Script& script, std::span<const DecisionRef> refs,
                                    const std::function<uint64_t(uint64_t)>& transform);
// Removes `calls`, which refer to kCallDecisions. The client's other calls keep their start times.
std::shared_ptr<Script> without_calls(const Script& script, std::span<const DecisionRef> calls);
// Like without_calls(), for references to kRedisCallDecisions.
std::shared_ptr<Script> without_redis_calls(const Script& script,
                                            std::span<const DecisionRef> calls);
// Removes the interval from `begin_us` to `end_us`, shortening the waits that span it.
std::shared_ptr<Script> without_time(const Script& script, uint64_t begin_us, uint64_t end_us);
// Renumbers the random streams of network links after a change in the number of machines.
std::shared_ptr<Script> with_machines(const Script& script, uint32_t old_count, uint32_t new_count);
// Renumbers the buckets after `bucket`, so that their calls keep their targets.
std::shared_ptr<Script> without_bucket(const Script& script, uint32_t bucket);

}  // namespace vordb::sim
