#include "sim/replay/shrink.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "sim/replay/ddmin.h"
#include "sim/replay/shrink_edit.h"

namespace vordb::sim {

namespace {

// All stages are repeated up to this many times, because one removal can enable another.
constexpr int kRoundsMax = 20;
// For runs with at most this many events, less promising candidates are tried too.
constexpr uint64_t kShortRunEvents = 20'000;
// The first, coarse pass over the calls uses at most about this many chunks.
constexpr size_t kCallParts = 16;
// The decisions that select the target of a fault or call.
constexpr Decision kTargetDecisions[] = {Decision::kOrder, Decision::kTarget, Decision::kCutPlace,
                                         Decision::kMachine, Decision::kNode};
// Selects the last option under any bound up to 16, because it is lcm(1..16) - 1.
constexpr uint64_t kLastChoice = 720'719;
// Alternative targets for the faults of a removed machine: the first or the last machine.
constexpr uint64_t kAlternativeTargets[] = {0, kLastChoice};

uint64_t calls_of(const Attempt& attempt) { return size_of(attempt).operations; }

}  // namespace

ShrinkResult shrink(Attempt first, const ShrinkOptions& options) {
  Shrinker shrinker(std::move(first), options);
  const bool minimal = shrinker.run_all();
  const uint64_t runs = shrinker.runs();
  return {shrinker.take(), runs, minimal};
}

Shrinker::Shrinker(Attempt first, const ShrinkOptions& options)
    : options_(options),
      best_(std::move(first)),
      size_(size_of(best_)),
      events_min_(size_.events) {}

// The stages that remove the most run first, so that later runs are short.
bool Shrinker::run_all() {
  if (!try_smaller_scenarios(true)) return false;
  for (int i = 0; i < kRoundsMax; ++i) {
    changed_ = false;
    if (!remove_fault_kinds()) return false;
    // Other seeds may fail for other reasons, so try them only with the fault kinds that this
    // failure needs.
    const bool needs_faults = !fault_settings_of(best_.scenario).empty();
    if (i == 0 && needs_faults && !try_smaller_scenarios(false)) return false;
    if (!run_round()) return false;
    if (!changed_) return true;
  }
  return false;
}

bool Shrinker::run_round() {
  return remove_calls() && remove_faults() && remove_time() && remove_machines() &&
         remove_clients() && reduce_settings() && remove_buckets() && reduce_waits() &&
         simplify_values();
}

void Shrinker::begin_stage(const char* stage) {
  stage_ = stage;
  if (options_.progress) options_.progress(stage_, size_, runs_);
}

bool Shrinker::is_smaller(const Attempt& attempt, const Measure& measure) const {
  if (!options_.fails(attempt.result)) return false;
  const ShrinkSize size = size_of(attempt);
  return size.faults <= size_.faults && size.operations <= size_.operations &&
         size.machines <= size_.machines && measure(attempt) < measure(best_);
}

size_t Shrinker::accept_one_of(std::span<const MaybeCandidate> candidates, const Measure& measure) {
  const auto run = [this](const Candidate& candidate) {
    return run_candidate(candidate, events_max());
  };
  std::vector<std::function<bool()>> results(candidates.size());
  for (size_t i = 0; i < candidates.size(); ++i) {
    if (candidates[i] && options_.start_isolated)
      results[i] =
          options_.start_isolated([&] { return is_smaller(run(*candidates[i]), measure); });
  }
  for (size_t i = 0; i < candidates.size(); ++i) {
    if (!candidates[i]) continue;
    ++runs_;
    if (options_.progress) options_.progress(stage_, size_, runs_);
    if (results[i] && !results[i]()) continue;
    Attempt attempt = run(*candidates[i]);
    if (!is_smaller(attempt, measure)) continue;
    best_ = std::move(attempt);
    size_ = size_of(best_);
    events_min_ = std::min(events_min_, size_.events);
    changed_ = true;
    return i;
  }
  return candidates.size();
}

size_t Shrinker::accept_first(size_t count,
                              const std::function<MaybeCandidate(size_t)>& candidate_of,
                              const Measure& measure) {
  std::vector<MaybeCandidate> batch;
  for (size_t first = 0; first < count && options_.has_time(); first += batch.size()) {
    batch.clear();
    for (size_t i = first; i < std::min(first + options_.parallelism, count); ++i)
      batch.push_back(candidate_of(i));
    const size_t accepted = accept_one_of(batch, measure);
    if (accepted < batch.size()) return first + accepted;
  }
  return count;
}

bool Shrinker::accept_if_smaller(const MaybeCandidate& candidate, const Measure& measure) {
  return accept_one_of(std::span(&candidate, 1), measure) == 0;
}

bool Shrinker::minimize_list(const std::function<size_t()>& count, const Without& without,
                             const Measure& measure, size_t min_chunk) {
  DdminList list;
  list.count = count;
  list.remove_one = [&](std::span<const Chunk> chunks) {
    std::vector<MaybeCandidate> candidates;
    for (const Chunk& chunk : chunks) candidates.push_back(without(chunk.begin, chunk.end));
    return accept_one_of(candidates, measure);
  };
  list.has_time = options_.has_time;
  list.min_chunk = min_chunk;
  list.parallelism = options_.parallelism;
  return ddmin(list);
}

Candidate Shrinker::with_script(std::shared_ptr<Script> script) const {
  return {best_.scenario, best_.recording.run.seed, std::move(script)};
}

Shrinker::MaybeCandidate Shrinker::with_settings(const Overrides& overrides,
                                                 std::shared_ptr<Script> script) const {
  auto scenario = parse_scenario(best_.scenario.text, overrides);
  if (!scenario.ok()) return std::nullopt;
  if (script == nullptr) script = loose_copy(best_.script());
  return Candidate{*std::move(scenario), best_.recording.run.seed, std::move(script)};
}

// ---- faults

bool Shrinker::remove_fault_kinds() {
  begin_stage("fault kinds");
  const auto kinds = [&](const Attempt& attempt) {
    return uint64_t(fault_settings_of(attempt.scenario).size());
  };
  const auto without = [&](size_t begin, size_t end) {
    const std::vector<std::string> names = fault_settings_of(best_.scenario);
    Overrides overrides;
    for (size_t i = begin; i < end; ++i) overrides.emplace_back(names[i], "0");
    return with_settings(overrides);
  };
  return minimize_list([&] { return fault_settings_of(best_.scenario).size(); }, without, kinds);
}

bool Shrinker::remove_faults() {
  begin_stage("faults");
  const Measure faults = [](const Attempt& attempt) { return size_of(attempt).faults; };
  const auto without = [&](size_t begin, size_t end) {
    const std::vector<DecisionRef> all = find_decisions(best_.script(), kFaultDecisions);
    return without_faults(std::span(all).subspan(begin, end - begin));
  };
  return minimize_list([&] { return size_t(size_.faults); }, without, faults);
}

Candidate Shrinker::without_faults(std::span<const DecisionRef> faults) const {
  return with_script(with_values(best_.script(), faults, [](uint64_t) { return 0; }));
}

bool Shrinker::fails_without(std::span<const DecisionRef> faults) {
  ++runs_;
  return options_.fails(run_candidate(without_faults(faults), events_max()).result);
}

// ---- machines, clients and calls

bool Shrinker::remove_machines() {
  begin_stage("machines");
  const Measure machines = [](const Attempt& attempt) { return uint64_t(attempt.result.nodes); };
  const size_t variants = size_.events > kShortRunEvents ? 1 : 1 + std::size(kAlternativeTargets);
  const auto with = [&](uint32_t count, uint32_t spare, size_t variant) {
    const uint32_t min_nodes = std::min(count, best_.scenario.nodes.min_serving);
    std::shared_ptr<Script> script =
        with_machines(best_.script(), best_.result.nodes, count + spare);
    if (variant > 0)
      script = with_values(*script, find_decisions(*script, kTargetDecisions),
                           [variant](uint64_t) { return kAlternativeTargets[variant - 1]; });
    return with_settings({{"/nodes/count", std::to_string(count)},
                          {"/nodes/spare", std::to_string(spare)},
                          {"/nodes/min_serving", std::to_string(min_nodes)}},
                         std::move(script));
  };
  const Scenario::Nodes& nodes = best_.scenario.nodes;
  const auto fewer_spare = [&](size_t i) {
    return with(nodes.count, uint32_t(i / variants), i % variants);
  };
  accept_first(nodes.spare * variants, fewer_spare, machines);
  const auto fewer = [&](size_t i) {
    return with(uint32_t(1 + i / variants), nodes.spare, i % variants);
  };
  accept_first((nodes.count - 1) * variants, fewer, machines);
  return options_.has_time();
}

// Removes the highest-numbered clients. Sticky clients that remain stay sticky.
bool Shrinker::remove_clients() {
  begin_stage("clients");
  const Measure clients = [](const Attempt& attempt) {
    return uint64_t(attempt.scenario.workload.clients);
  };
  const uint32_t count = best_.scenario.workload.clients;
  const uint64_t sticky = best_.scenario.workload.sticky_per_million;
  const uint64_t sticky_clients = (sticky * count + 999'999) / 1'000'000;
  std::vector<uint32_t> fewer;
  for (uint32_t remaining = 1; remaining < count;
       remaining = remaining < 4 ? remaining + 1 : remaining * 5 / 4)
    fewer.push_back(remaining);
  const auto with = [&](size_t i) {
    const uint64_t rate =
        sticky_clients == 0
            ? 0
            : std::min<uint64_t>((sticky_clients - 1) * 1'000'000 / fewer[i] + 1, 1'000'000);
    return with_settings({{"/clients/count", std::to_string(fewer[i])},
                          {"/clients/sticky_per_million", std::to_string(rate)}});
  };
  accept_first(fewer.size(), with, clients);
  return options_.has_time();
}

// Removes whole groups of calls, highest group number first, so that the remaining calls need fewer
// clients and buckets.
bool Shrinker::remove_call_groups(const std::function<uint64_t(const DecisionRef&)>& group_of) {
  const auto calls = [this] { return find_decisions(best_.script(), kCallDecisions); };
  const auto groups = [&] {
    std::set<uint64_t, std::greater<>> present;
    for (const DecisionRef& call : calls()) present.insert(group_of(call));
    return std::vector<uint64_t>(present.begin(), present.end());
  };
  const auto without = [&](size_t begin, size_t end) {
    const std::vector<uint64_t> all = groups();
    const std::set<uint64_t> removed_groups(all.begin() + ptrdiff_t(begin),
                                            all.begin() + ptrdiff_t(end));
    std::vector<DecisionRef> removed = calls();
    std::erase_if(
        removed, [&](const DecisionRef& call) { return !removed_groups.contains(group_of(call)); });
    return with_script(without_calls(best_.script(), removed));
  };
  return minimize_list([&] { return groups().size(); }, without, calls_of);
}

// Chunks are no smaller than 1/`parts` of the calls.
bool Shrinker::remove_calls_by_time(size_t parts) {
  const auto without = [&](size_t begin, size_t end) {
    std::vector<DecisionRef> all = find_decisions(best_.script(), kCallDecisions);
    sort_by_time(best_.script(), all);
    return with_script(without_calls(best_.script(), std::span(all).subspan(begin, end - begin)));
  };
  const auto count = [&] { return size_t(size_.operations); };
  return minimize_list(count, without, calls_of, count() / parts);
}

// Old calls, calls of other clients and calls on other keys are rarely needed.
bool Shrinker::remove_calls() {
  begin_stage("calls");
  return remove_calls_by_time(kCallParts) &&
         remove_call_groups([](const DecisionRef& call) { return call.stream.index; }) &&
         remove_call_groups(
             [this](const DecisionRef& call) { return key_id_of(best_.script(), call); }) &&
         remove_calls_by_time(SIZE_MAX);
}

}  // namespace vordb::sim
