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
constexpr uint64_t kEventsFew = 20'000;
// The first, coarse pass over the calls uses at most about this many chunks.
constexpr size_t kCallParts = 16;
// The decisions that select the target of a fault or call.
constexpr Decision kWhom[] = {Decision::kOrder, Decision::kTarget, Decision::kCutPlace,
                              Decision::kMachine, Decision::kNode};
// Selects the last option under any bound up to 16, because it is lcm(1..16) - 1.
constexpr uint64_t kLastOfFew = 720'719;
// Alternative targets for the faults of a removed machine: the first or the last machine.
constexpr uint64_t kOthers[] = {0, kLastOfFew};

uint64_t calls_of(const Attempt& attempt) { return size_of(attempt).operations; }

}  // namespace

Shrunk shrink(Attempt first, const ShrinkOptions& options) {
  Shrinker shrinker(std::move(first), options);
  const bool minimal = shrinker.all();
  const uint64_t runs = shrinker.runs();
  return {shrinker.take(), runs, minimal};
}

Shrinker::Shrinker(Attempt first, const ShrinkOptions& options)
    : options_(options),
      best_(std::move(first)),
      size_(size_of(best_)),
      events_least_(size_.events) {}

// The stages that remove the most run first, so that later runs are short.
bool Shrinker::all() {
  if (!look_in_smaller_worlds(true)) return false;
  for (int i = 0; i < kRoundsMax; ++i) {
    changed_ = false;
    if (!leave_out_kinds()) return false;
    // Other seeds may fail for other reasons, so try them only with the fault kinds that this
    // failure needs.
    const bool needs_faults = !fault_settings_of(best_.scenario).empty();
    if (i == 0 && needs_faults && !look_in_smaller_worlds(false)) return false;
    if (!round()) return false;
    if (!changed_) return true;
  }
  return false;
}

bool Shrinker::round() {
  return leave_out_calls() && leave_out_faults() && leave_out_time() && leave_out_machines() &&
         leave_out_clients() && make_shorter() && leave_out_buckets() && lessen_waits() &&
         make_plain();
}

void Shrinker::begin(const char* part) {
  part_ = part;
  if (options_.progress) options_.progress(part_, size_, runs_);
}

bool Shrinker::is_smaller(const Attempt& attempt, const Measure& measure) const {
  if (!options_.fails(attempt.result)) return false;
  const ShrinkSize size = size_of(attempt);
  return size.faults <= size_.faults && size.operations <= size_.operations &&
         size.machines <= size_.machines && measure(attempt) < measure(best_);
}

size_t Shrinker::take_one_of(std::span<const MaybeCandidate> candidates, const Measure& measure) {
  const auto run = [this](const Candidate& candidate) {
    return run_candidate(candidate, events_max());
  };
  std::vector<std::function<bool()>> answers(candidates.size());
  for (size_t i = 0; i < candidates.size(); ++i) {
    if (candidates[i] && options_.apart)
      answers[i] = options_.apart([&] { return is_smaller(run(*candidates[i]), measure); });
  }
  for (size_t i = 0; i < candidates.size(); ++i) {
    if (!candidates[i]) continue;
    ++runs_;
    if (options_.progress) options_.progress(part_, size_, runs_);
    if (answers[i] && !answers[i]()) continue;
    Attempt attempt = run(*candidates[i]);
    if (!is_smaller(attempt, measure)) continue;
    best_ = std::move(attempt);
    size_ = size_of(best_);
    events_least_ = std::min(events_least_, size_.events);
    changed_ = true;
    return i;
  }
  return candidates.size();
}

size_t Shrinker::take_first(size_t count, const std::function<MaybeCandidate(size_t)>& candidate_of,
                            const Measure& measure) {
  std::vector<MaybeCandidate> some;
  for (size_t first = 0; first < count && options_.go_on(); first += some.size()) {
    some.clear();
    for (size_t i = first; i < std::min(first + options_.at_once, count); ++i)
      some.push_back(candidate_of(i));
    const size_t taken = take_one_of(some, measure);
    if (taken < some.size()) return first + taken;
  }
  return count;
}

bool Shrinker::take_if_smaller(const MaybeCandidate& candidate, const Measure& measure) {
  return take_one_of(std::span(&candidate, 1), measure) == 0;
}

bool Shrinker::leave_out(const std::function<size_t()>& count, const Without& without,
                         const Measure& measure, size_t least) {
  DdminList list;
  list.count = count;
  list.leave_out_one = [&](std::span<const Chunk> chunks) {
    std::vector<MaybeCandidate> candidates;
    for (const Chunk& chunk : chunks) candidates.push_back(without(chunk.begin, chunk.end));
    return take_one_of(candidates, measure);
  };
  list.go_on = options_.go_on;
  list.least = least;
  list.at_once = options_.at_once;
  return ddmin(list);
}

Candidate Shrinker::with_script(std::shared_ptr<Script> script) const {
  return {best_.scenario, best_.record.run.seed, std::move(script)};
}

Shrinker::MaybeCandidate Shrinker::with_settings(const Overrides& overrides,
                                                 std::shared_ptr<Script> script) const {
  auto scenario = parse_scenario(best_.scenario.text, overrides);
  if (!scenario.ok()) return std::nullopt;
  if (script == nullptr) script = loose(best_.script());
  return Candidate{*std::move(scenario), best_.record.run.seed, std::move(script)};
}

// ---- faults

bool Shrinker::leave_out_kinds() {
  begin("fault kinds");
  const auto kinds = [&](const Attempt& attempt) {
    return uint64_t(fault_settings_of(attempt.scenario).size());
  };
  const auto without = [&](size_t begin, size_t end) {
    const std::vector<std::string> names = fault_settings_of(best_.scenario);
    Overrides overrides;
    for (size_t i = begin; i < end; ++i) overrides.emplace_back(names[i], "0");
    return with_settings(overrides);
  };
  return leave_out([&] { return fault_settings_of(best_.scenario).size(); }, without, kinds);
}

bool Shrinker::leave_out_faults() {
  begin("faults");
  const Measure faults = [](const Attempt& attempt) { return size_of(attempt).faults; };
  const auto without = [&](size_t begin, size_t end) {
    const std::vector<Place> all = places_of(best_.script(), kFaultDecisions);
    return without_faults(std::span(all).subspan(begin, end - begin));
  };
  return leave_out([&] { return size_t(size_.faults); }, without, faults);
}

Candidate Shrinker::without_faults(std::span<const Place> faults) const {
  return with_script(changed(best_.script(), faults, [](uint64_t) { return 0; }));
}

bool Shrinker::fails_without(std::span<const Place> faults) {
  ++runs_;
  return options_.fails(run_candidate(without_faults(faults), events_max()).result);
}

// ---- machines, clients and calls

bool Shrinker::leave_out_machines() {
  begin("machines");
  const Measure machines = [](const Attempt& attempt) { return uint64_t(attempt.result.nodes); };
  const size_t ways = size_.events > kEventsFew ? 1 : 1 + std::size(kOthers);
  const auto with = [&](uint32_t count, uint32_t spare, size_t way) {
    const uint32_t least = std::min(count, best_.scenario.nodes.least);
    std::shared_ptr<Script> script =
        with_machines(best_.script(), best_.result.nodes, count + spare);
    if (way > 0)
      script =
          changed(*script, places_of(*script, kWhom), [way](uint64_t) { return kOthers[way - 1]; });
    return with_settings({{"/nodes/count", std::to_string(count)},
                          {"/nodes/spare", std::to_string(spare)},
                          {"/nodes/least", std::to_string(least)}},
                         std::move(script));
  };
  const Scenario::Nodes& nodes = best_.scenario.nodes;
  const auto fewer_spare = [&](size_t i) {
    return with(nodes.count, uint32_t(i / ways), i % ways);
  };
  take_first(nodes.spare * ways, fewer_spare, machines);
  const auto fewer = [&](size_t i) { return with(uint32_t(1 + i / ways), nodes.spare, i % ways); };
  take_first((nodes.count - 1) * ways, fewer, machines);
  return options_.go_on();
}

// Removes the highest-numbered clients. Sticky clients that remain stay sticky.
bool Shrinker::leave_out_clients() {
  begin("clients");
  const Measure clients = [](const Attempt& attempt) {
    return uint64_t(attempt.scenario.workload.clients);
  };
  const uint32_t count = best_.scenario.workload.clients;
  const uint64_t sticky = best_.scenario.workload.sticky_per_million;
  const uint64_t stay = (sticky * count + 999'999) / 1'000'000;
  std::vector<uint32_t> fewer;
  for (uint32_t few = 1; few < count; few = few < 4 ? few + 1 : few * 5 / 4) fewer.push_back(few);
  const auto with = [&](size_t i) {
    const uint64_t rate =
        stay == 0 ? 0 : std::min<uint64_t>((stay - 1) * 1'000'000 / fewer[i] + 1, 1'000'000);
    return with_settings({{"/clients/count", std::to_string(fewer[i])},
                          {"/clients/sticky_per_million", std::to_string(rate)}});
  };
  take_first(fewer.size(), with, clients);
  return options_.go_on();
}

// Removes whole groups of calls, highest group number first, so that the remaining calls need fewer
// clients and buckets.
bool Shrinker::leave_out_groups(const std::function<uint64_t(const Place&)>& group_of) {
  const auto places = [this] { return places_of(best_.script(), kCallDecisions); };
  const auto groups = [&] {
    std::set<uint64_t, std::greater<>> there;
    for (const Place& place : places()) there.insert(group_of(place));
    return std::vector<uint64_t>(there.begin(), there.end());
  };
  const auto without = [&](size_t begin, size_t end) {
    const std::vector<uint64_t> all = groups();
    const std::set<uint64_t> out(all.begin() + ptrdiff_t(begin), all.begin() + ptrdiff_t(end));
    std::vector<Place> gone = places();
    std::erase_if(gone, [&](const Place& place) { return !out.contains(group_of(place)); });
    return with_script(without_calls(best_.script(), gone));
  };
  return leave_out([&] { return groups().size(); }, without, calls_of);
}

// Chunks are no smaller than 1/`parts` of the calls.
bool Shrinker::leave_out_calls_by_time(size_t parts) {
  const auto without = [&](size_t begin, size_t end) {
    std::vector<Place> all = places_of(best_.script(), kCallDecisions);
    sort_by_time(best_.script(), all);
    return with_script(without_calls(best_.script(), std::span(all).subspan(begin, end - begin)));
  };
  const auto count = [&] { return size_t(size_.operations); };
  return leave_out(count, without, calls_of, count() / parts);
}

// Old calls, calls of other clients and calls on other keys are rarely needed.
bool Shrinker::leave_out_calls() {
  begin("calls");
  return leave_out_calls_by_time(kCallParts) &&
         leave_out_groups([](const Place& call) { return call.stream.index; }) &&
         leave_out_groups([this](const Place& call) { return topic_of(best_.script(), call); }) &&
         leave_out_calls_by_time(SIZE_MAX);
}

}  // namespace vordb::sim
