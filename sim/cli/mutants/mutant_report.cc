#include "sim/cli/mutants/mutant_report.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "server/common/read_bytes.h"
#include "sim/random/pluralize.h"

namespace vordb::sim::cli {

// An unknown string is read as the first entry.
NLOHMANN_JSON_SERIALIZE_ENUM(MutantVerdict, {{MutantVerdict::kNotRun, "not run"},
                                             {MutantVerdict::kKilled, "killed"},
                                             {MutantVerdict::kSurvived, "survived"},
                                             {MutantVerdict::kError, "error"}})
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(CheckResult, check, verdict, detail, property, seed, seeds)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(MutantResult, name, patch_hash, seconds, checks)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(MutantReport, commit, source_hash, mutants)

MutantResult MutantResult::not_run(const Mutant& mutant) {
  MutantResult result{mutant.name, mutant.patch_hash};
  for (const MutantCheck& check : mutant.checks) result.checks.push_back({check.name});
  return result;
}

bool MutantResult::has_check(MutantVerdict verdict) const {
  return std::any_of(checks.begin(), checks.end(),
                     [&](const CheckResult& check) { return check.verdict == verdict; });
}

MutantVerdict MutantResult::verdict() const {
  for (const MutantVerdict verdict :
       {MutantVerdict::kError, MutantVerdict::kKilled, MutantVerdict::kNotRun}) {
    if (has_check(verdict)) return verdict;
  }
  return MutantVerdict::kSurvived;
}

std::string MutantResult::describe() const {
  std::string text;
  for (const CheckResult& check : checks) {
    if (check.verdict == MutantVerdict::kNotRun) continue;
    absl::StrAppend(&text, text.empty() ? "" : "; ", check.check, ": ", to_string(check.verdict));
    if (!check.detail.empty()) absl::StrAppend(&text, " (", check.detail, ")");
  }
  return text;
}

size_t MutantReport::count(MutantVerdict verdict) const {
  return size_t(std::count_if(mutants.begin(), mutants.end(), [&](const MutantResult& mutant) {
    return mutant.verdict() == verdict;
  }));
}

std::string MutantReport::summary() const {
  return absl::StrCat(pluralize(mutants.size(), "mutant"), ": ", count(MutantVerdict::kKilled),
                      " killed, ", count(MutantVerdict::kSurvived), " survived, ",
                      count(MutantVerdict::kNotRun), " not run, ", count(MutantVerdict::kError),
                      " with errors");
}

uint64_t MutantReport::median_seeds() const {
  std::vector<uint64_t> seeds;
  for (const MutantResult& mutant : mutants) {
    for (const CheckResult& check : mutant.checks) {
      if (check.seeds > 0) seeds.push_back(check.seeds);
    }
  }
  std::sort(seeds.begin(), seeds.end());
  return seeds.empty() ? 0 : seeds[seeds.size() / 2];
}

std::string to_string(MutantVerdict verdict) { return nlohmann::json(verdict).get<std::string>(); }

nlohmann::json to_json(const MutantReport& report) { return report; }

absl::StatusOr<MutantReport> read_mutant_report(const std::string& path) {
  constexpr size_t kMaxBytes = 16 << 20;
  std::string text;
  if (server::read_bytes(path, kMaxBytes, &text) != 0)
    return absl::NotFoundError("cannot read " + path);
  try {
    return nlohmann::json::parse(text).get<MutantReport>();
  } catch (const nlohmann::json::exception& error) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, " is not a `vordb-sim mutants` results file: ", error.what()));
  }
}

}  // namespace vordb::sim::cli
