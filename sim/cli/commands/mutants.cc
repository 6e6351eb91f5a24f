// `vordb-sim mutants`: builds each mutant of scenarios/mutants/ and runs the checks that must kill
// it. Results are saved after each mutant, and a later run on the same source resumes from them.

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <system_error>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "sim/cli/commands/commands.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/common/commit.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/stopwatch.h"
#include "sim/cli/common/write_file.h"
#include "sim/cli/mutants/mutant_builder.h"
#include "sim/cli/mutants/mutant_report.h"
#include "sim/cli/mutants/mutant_search.h"
#include "sim/random/pluralize.h"

namespace vordb::sim::cli {

namespace {

// A complete run fails if the scenarios need more seeds than this to kill the median mutant.
constexpr uint64_t kMaxMedianSeeds = 100;

struct MutantsArguments {
  std::vector<std::string> names;
  std::string source = ".";
  std::string jobs = "2";
  std::string minutes;  // empty: no limit
  std::string seconds = "300";
  std::string shrink_seconds = "60";
  std::string first_seed;  // empty: derived from the commit
  std::string out;         // empty: results.json in the work directory
  std::string keep;
  bool all_checks = false;
  bool rerun = false;
  bool check_patches = false;
};

class MutantRunner {
 public:
  // `selected` contains indexes into `mutants`.
  MutantRunner(const MutantsArguments& arguments, MutantSearchOptions search, MutantBuilder& build,
               std::vector<Mutant> mutants, std::vector<size_t> selected)
      : arguments_(arguments),
        search_(std::move(search)),
        build_(build),
        mutants_(std::move(mutants)),
        selected_(std::move(selected)),
        results_path_(arguments.out.empty() ? build.work_directory() + "/results.json"
                                            : arguments.out) {
    search_.source = build.source_copy();
    search_.work_directory = build.work_directory();
  }

  // These return the exit code.
  int check_patches() {
    std::string text;
    size_t failed = 0;
    for (const size_t index : selected_) {
      const absl::Status status = build_.check_patch(mutants_[index]);
      if (status.ok()) continue;
      ++failed;
      absl::StrAppend(&text, mutants_[index].name, ": ", status.message(), "\n");
    }
    absl::StrAppend(&text, selected_.size() - failed, " of ", selected_.size(), " patches apply\n");
    return print(text, failed == 0 ? kExitPass : kExitNotRun);
  }

  int run(const std::string& commit, uint64_t minutes) {
    const Stopwatch stopwatch;
    absl::Status status = load_results(commit);
    if (status.ok()) status = save_results();
    if (!status.ok()) return not_run_error(std::string(status.message()));
    const std::vector<size_t> queue = schedule();
    for (size_t i = 0; i < queue.size(); ++i) {
      if (i > 0 && stopwatch.seconds() / 60 >= double(minutes)) break;
      MutantResult& result = report_.mutants[queue[i]];
      status = run_mutant(mutants_[queue[i]], result);
      if (status.ok()) status = save_results();
      if (!status.ok()) return not_run_error(std::string(status.message()));
      log(absl::StrFormat("%u/%u %s: %s (%.1f s)", i + 1, queue.size(), result.name,
                          to_string(result.verdict()), result.seconds));
    }
    return print_results();
  }

 private:
  static void log(const std::string& text) { std::cerr << "mutants: " << text << std::endl; }

  // Reuses a saved result only if both the source and the patch are unchanged.
  absl::Status load_results(const std::string& commit) {
    report_ = {commit, build_.source_hash()};
    for (const Mutant& mutant : mutants_) report_.mutants.push_back(MutantResult::not_run(mutant));
    if (!std::filesystem::exists(results_path_)) return absl::OkStatus();
    const absl::StatusOr<MutantReport> saved = read_mutant_report(results_path_);
    if (!saved.ok()) return saved.status();
    if (saved->source_hash != report_.source_hash) {
      log("the source has changed; discarding the results in " + results_path_);
      return absl::OkStatus();
    }
    for (MutantResult& result : report_.mutants) {
      for (const MutantResult& old : saved->mutants) {
        if (old.name == result.name && old.patch_hash == result.patch_hash &&
            old.checks.size() == result.checks.size())
          result = old;
      }
    }
    if (arguments_.rerun || !arguments_.keep.empty()) {
      for (const size_t i : selected_) report_.mutants[i] = MutantResult::not_run(mutants_[i]);
    }
    return absl::OkStatus();
  }

  absl::Status save_results() const {
    const std::string json =
        to_json(report_).dump(1, ' ', false, nlohmann::json::error_handler_t::replace);
    const std::string error = write_file_atomically(results_path_, json + "\n");
    return error.empty() ? absl::OkStatus() : absl::InternalError(error);
  }

  bool has_remaining_checks(const MutantResult& result) const {
    const bool all_checks = arguments_.all_checks || !arguments_.keep.empty();
    return result.has_check(MutantVerdict::kNotRun) && !result.has_check(MutantVerdict::kError) &&
           (all_checks || !result.has_check(MutantVerdict::kKilled));
  }

  // Returns the unfinished mutants in an order that minimizes recompilation. Mutants of the same
  // file are adjacent, and mutants of headers, which invalidate most objects, follow the others.
  // Errors are retried last so that they cannot use up the time limit of every run.
  std::vector<size_t> schedule() const {
    const auto had_error = [&](size_t i) {
      return report_.mutants[i].verdict() == MutantVerdict::kError;
    };
    const auto key = [&](size_t i) {
      const std::vector<std::string>& files = mutants_[i].files;
      const bool header = std::any_of(files.begin(), files.end(),
                                      [](const std::string& file) { return file.ends_with(".h"); });
      return std::tuple(had_error(i), header, files, i);
    };
    std::vector<size_t> queue;
    for (const size_t i : selected_) {
      if (had_error(i) || has_remaining_checks(report_.mutants[i])) queue.push_back(i);
    }
    std::sort(queue.begin(), queue.end(), [&](size_t a, size_t b) { return key(a) < key(b); });
    return queue;
  }

  // A check that has killed a mutant of this source is known to pass in the baseline.
  bool has_killed(const MutantCheck& check) const {
    for (const MutantResult& mutant : report_.mutants) {
      for (const CheckResult& result : mutant.checks) {
        if (result.check == check.name && result.verdict == MutantVerdict::kKilled) return true;
      }
    }
    return false;
  }

  // Fails only if the baseline does not build. Other errors are recorded in `result`.
  absl::Status run_mutant(const Mutant& mutant, MutantResult& result) {
    for (CheckResult& check : result.checks) {
      if (check.verdict == MutantVerdict::kError) check = {check.check};
    }
    absl::Status status = build_.check_patch(mutant);
    for (size_t i = 0; i < mutant.checks.size() && has_remaining_checks(result); ++i) {
      if (result.checks[i].verdict != MutantVerdict::kNotRun) continue;
      const MutantCheck& check = mutant.checks[i];
      if (status.ok()) {
        if (const absl::Status baseline = build_.build_baseline(check.target); !baseline.ok())
          return absl::InternalError(
              absl::StrCat("cannot build the unmodified source: ", baseline.message()));
      }
      const Stopwatch stopwatch;
      if (status.ok()) status = build_.build_mutant(mutant, check.target);
      result.checks[i] = status.ok() ? run_built_check(mutant, check)
                                     : CheckResult{check.name, MutantVerdict::kError,
                                                   std::string(status.message())};
      result.seconds += stopwatch.seconds();
    }
    return absl::OkStatus();
  }

  CheckResult run_built_check(const Mutant& mutant, const MutantCheck& check) {
    search_.mutant_program = build_.mutant_program(check.target);
    search_.baseline_program = build_.baseline_program(check.target);
    search_.baseline_passed = has_killed(check);
    CheckResult result = run_check(mutant, check, search_);
    if (!arguments_.keep.empty() && !result.property.empty()) {
      const std::string path = absl::StrCat(arguments_.keep, "/", mutant.name, ".txt");
      const absl::Status status = save_golden_script(mutant, check, result, search_, path);
      log(absl::StrCat(status.ok() ? "saved " : "cannot save ", path, status.ok() ? "" : ": ",
                       status.message()));
    }
    return result;
  }

  int print_results() const {
    MutantReport shown;
    size_t remaining = 0;
    std::vector<std::string> missed;
    std::string text;
    for (const size_t index : selected_) {
      const MutantResult& result = shown.mutants.emplace_back(report_.mutants[index]);
      remaining += has_remaining_checks(result);
      if (result.has_check(MutantVerdict::kSurvived)) missed.push_back(result.name);
      const std::string checks = result.describe();
      absl::StrAppendFormat(&text, "%-8s  %s%s%s\n", to_string(result.verdict()), result.name,
                            checks.empty() ? "" : ": ", checks);
    }
    absl::StrAppend(&text, shown.summary(), "\n");
    if (!missed.empty())
      absl::StrAppend(&text, "FAILED: at least one required check did not detect these mutants: ",
                      absl::StrJoin(missed, ", "), "\n");
    const bool slow =
        arguments_.names.empty() && remaining == 0 && shown.median_seeds() > kMaxMedianSeeds;
    if (slow)
      absl::StrAppend(&text, "FAILED: detecting a mutant by simulation took a median of ",
                      shown.median_seeds(), " seeds; the limit is ", kMaxMedianSeeds, "\n");
    if (remaining > 0)
      absl::StrAppend(&text, "Time limit reached with ", pluralize(remaining, "mutant"),
                      " remaining; run again to resume\n");
    absl::StrAppend(&text, "Results: ", results_path_, "\n");
    if (shown.count(MutantVerdict::kError) > 0) return print(text, kExitNotRun);
    if (!missed.empty() || slow) return print(text, kExitViolation);
    return print(text, remaining > 0 ? kExitUnderTested : kExitPass);
  }

  const MutantsArguments& arguments_;
  MutantSearchOptions search_;
  MutantBuilder& build_;
  const std::vector<Mutant> mutants_;
  const std::vector<size_t> selected_;
  const std::string results_path_;
  MutantReport report_;  // one result for each element of mutants_, in the same order
};

int run_mutants(const MutantsArguments& arguments) {
  constexpr uint64_t kMaxFirstSeed = UINT64_MAX / 2;  // leaves room for the following seeds
  MutantSearchOptions search;
  uint64_t minutes = UINT64_MAX;
  if (!parse_option("--jobs", arguments.jobs, 1, kMaxJobs, search.jobs) ||
      !parse_option("--seconds", arguments.seconds, 1, kMaxSeconds, search.seconds) ||
      !parse_option("--shrink-seconds", arguments.shrink_seconds, 1, kMaxSeconds,
                    search.shrink_seconds) ||
      (!arguments.minutes.empty() &&
       !parse_option("--minutes", arguments.minutes, 0, kMaxSeconds, minutes)) ||
      (!arguments.first_seed.empty() &&
       !parse_option("--first-seed", arguments.first_seed, 0, kMaxFirstSeed, search.first_seed)))
    return kExitUsage;

  std::error_code error;
  const std::string source =
      std::filesystem::weakly_canonical(std::filesystem::absolute(arguments.source, error), error);
  absl::StatusOr<std::vector<Mutant>> mutants = load_mutants(source);
  if (!mutants.ok()) return usage_error(std::string(mutants.status().message()));
  const std::vector<std::string>& names = arguments.names;
  for (const std::string& name : names) {
    if (std::none_of(mutants->begin(), mutants->end(),
                     [&](const Mutant& mutant) { return mutant.name == name; }))
      return usage_error(absl::StrCat("unknown mutant \"", name, "\"; use a file name from ",
                                      kMutantsDirectory, " without \".patch\""));
  }
  std::vector<size_t> selected;
  for (size_t i = 0; i < mutants->size(); ++i) {
    if (names.empty() || std::count(names.begin(), names.end(), (*mutants)[i].name) > 0)
      selected.push_back(i);
  }
  if (!arguments.keep.empty()) std::filesystem::create_directories(arguments.keep, error);
  if (error) return usage_error(absl::StrCat("--keep ", arguments.keep, ": ", error.message()));

  MutantBuilder build(source, uint32_t(search.jobs));
  if (const absl::Status status = build.open(); !status.ok())
    return not_run_error(std::string(status.message()));
  const std::string commit = head_commit(source, build.work_directory());
  if (arguments.first_seed.empty()) search.first_seed = seed_from_commit(commit);
  MutantRunner runner(arguments, search, build, *std::move(mutants), std::move(selected));
  return arguments.check_patches ? runner.check_patches() : runner.run(commit, minutes);
}

}  // namespace

void add_mutants(CommandLine& line) {
  const auto arguments = std::make_shared<MutantsArguments>();
  Subcommand command =
      line.add("mutants", "Verify that the tests detect deliberately introduced defects",
               [arguments] { return run_mutants(*arguments); });
  command.option("name", arguments->names,
                 "Select patches in scenarios/mutants/ by name, without .patch (default: all)");
  command.option("--source", arguments->source, "Use this source tree (default: .)");
  command.option("--jobs", arguments->jobs, "Run this many processes in parallel (default: 2)");
  command.option(
      "--minutes", arguments->minutes,
      "Do not start another mutant after this many minutes; exit with code 3 if any remain");
  command.option("-o,--out", arguments->out,
                 "Save results to this file and resume from it (default: "
                 "build/mutants/results.json)");
  command.flag("--rerun", arguments->rerun, "Discard the saved results of the selected mutants");
  command.flag("--all-checks", arguments->all_checks,
               "Run every check of a mutant instead of stopping at the first that detects it");
  command.flag("--check-patches", arguments->check_patches,
               "Check only that the patches apply, without building");
  command.option("--seconds", arguments->seconds,
                 "Limit each scenario search to this many seconds (default: 300)");
  command.option("--first-seed", arguments->first_seed,
                 "Start scenario searches at this seed (default: derived from the commit)");
  command.option("--keep", arguments->keep,
                 "Save each simulation run that detects a mutant as a regression test in this "
                 "directory; implies --rerun and --all-checks");
  command.option("--shrink-seconds", arguments->shrink_seconds,
                 "Spend at most this many seconds shrinking each run for --keep (default: 60)");
}

}  // namespace vordb::sim::cli
