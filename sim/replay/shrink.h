// Minimizes a failing simulation run. The shrinker first looks for the same failure in smaller
// scenarios (fewer machines and clients, less time) with other seeds. It then applies delta
// debugging (sim/replay/ddmin.h) to fault kinds, machines, clients, individual faults and
// individual client calls. Finally it resets settings to their defaults, and simplifies the
// remaining random decisions. A candidate that is smaller and still fails replaces the best run.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "sim/replay/shrink_run.h"

namespace vordb::sim {

struct ShrinkOptions {
  // Returns whether a result has the failure to preserve.
  std::function<bool(const RunResult&)> has_failure;
  // Returns false once the time budget is exhausted.
  std::function<bool()> has_time;
  // Optional. Starts `body` concurrently and in isolation, and returns a function that waits for
  // its result, which is false if `body` aborts. Destroying that function cancels `body`.
  std::function<std::function<bool()>(const std::function<bool()>& body)> start_isolated;
  size_t parallelism = 1;  // number of candidates started together
  // Optional. Called at the start of each stage and for each candidate run.
  std::function<void(const char* stage, const ShrinkSize& size, uint64_t runs)> progress;
};

struct ShrinkResult {
  CandidateRun attempt;  // the smallest failing run that was found
  uint64_t runs = 0;     // the number of candidates that were run
  // True if shrinking finished. In that case, removing any single fault or call either makes the
  // failure disappear or makes the run more than an eighth longer.
  bool is_minimal = false;
};

// `original` must satisfy `options.has_failure`.
ShrinkResult shrink(CandidateRun original, const ShrinkOptions& options);

// The implementation of shrink(). It is public so that stages can be run individually.
class Shrinker {
 public:
  Shrinker(CandidateRun original, const ShrinkOptions& options);

  // Each of these returns false if time ran out. run_all() also returns false at the round limit.
  bool run_all();
  bool try_smaller_scenarios(bool without_faults);
  bool remove_faults();
  bool remove_calls();

  // Returns whether the best run still fails without `faults`. Does not replace the best run.
  bool fails_without(std::span<const DecisionRef> faults);

  const CandidateRun& best() const { return best_; }
  CandidateRun take_best() { return std::move(best_); }
  uint64_t runs() const { return runs_; }

 private:
  using SizeMetric = std::function<uint64_t(const CandidateRun&)>;
  using Overrides = std::vector<std::pair<std::string, std::string>>;
  // nullopt: the candidate's scenario is invalid.
  using MaybeCandidate = std::optional<Candidate>;
  using CandidateBuilder = std::function<MaybeCandidate(size_t, size_t)>;

  bool run_round();
  bool try_seeds(const Scenario& scenario, uint64_t seeds, const SizeMetric& measure);
  bool remove_fault_kinds();
  bool remove_call_groups(const std::function<uint64_t(const DecisionRef&)>& group_of);
  bool remove_calls_by_time(size_t parts);
  bool remove_redis_calls();
  bool remove_machines();
  bool remove_clients();
  bool remove_buckets();
  bool reduce_settings();
  bool reset_settings();
  bool simplify_values();
  bool remove_time();
  bool reduce_waits();

  void begin_stage(const char* stage);
  // Accepts the first candidate that still fails, is smaller by `measure`, and has no more faults,
  // calls or machines. Returns its index, or candidates.size() if there is none. With
  // `start_isolated`, all candidates run concurrently.
  size_t accept_one_of(std::span<const MaybeCandidate> candidates, const SizeMetric& measure);
  // Like accept_one_of(), but generates `count` candidates in batches. Returns `count` if none is
  // accepted or time runs out.
  size_t accept_first(size_t count, const std::function<MaybeCandidate(size_t)>& make_candidate,
                      const SizeMetric& measure);
  bool accept_if_smaller(const MaybeCandidate& candidate, const SizeMetric& measure);
  // Applies delta debugging to a list. `build_without(begin, end)` builds the candidate that lacks
  // [begin, end).
  bool minimize_list(const std::function<size_t()>& count, const CandidateBuilder& build_without,
                     const SizeMetric& measure, size_t min_chunk = 1);
  bool is_smaller(const CandidateRun& attempt, const SizeMetric& measure) const;
  // These build a variant of the best run with different decisions or settings.
  Candidate with_script(std::shared_ptr<Script> script) const;
  Candidate without_faults(std::span<const DecisionRef> faults) const;
  MaybeCandidate with_settings(const Overrides& overrides,
                               std::shared_ptr<Script> script = nullptr) const;
  // Divides the values of `decisions` by `divisor` (0 sets them to zero), in chunks no smaller than
  // 1/`parts` of the list.
  bool reduce_values(std::span<const Decision> decisions, uint64_t divisor, size_t parts);
  // Candidates are stopped once they are somewhat longer than the shortest failing run.
  uint64_t max_events() const { return min_events_ + min_events_ / 8 + 200; }

  const ShrinkOptions options_;
  CandidateRun best_;
  ShrinkSize size_;
  uint64_t min_events_;  // the length of the shortest failing run so far
  uint64_t runs_ = 0;
  bool made_progress_ = false;
  const char* stage_ = "";
};

}  // namespace vordb::sim
