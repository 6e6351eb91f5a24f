#include "sim/cli/mutants/mutant.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "core/base/fingerprint.h"
#include "server/common/read_bytes.h"
#include "sim/checkers/findings.h"
#include "sim/scenario/random_scenario.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim::cli {

namespace {

using CheckKind = MutantCheck::Kind;

constexpr size_t kMaxPatchBytes = 1 << 20;
constexpr const char* kHistoriesFilter = "histories of three owners: long run *";

template <typename... Parts>
absl::Status malformed(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat(parts...));
}

absl::Status parse_check_header(const std::string& text, Mutant& mutant) {
  const std::vector<std::string> words = absl::StrSplit(text, ' ', absl::SkipEmpty());
  const std::string kind = words.size() >= 2 ? words[0] : "";
  uint64_t walks = 0;
  if (kind == "core_test" || kind == "sim_test" || kind == "properties_test") {
    mutant.checks.push_back({CheckKind::kUnitTest, text, kind, "", text.substr(kind.size() + 1)});
  } else if (kind == "proofs" && words.size() == 2) {
    mutant.checks.push_back({CheckKind::kProof, text, "vordb-proofs", words[1]});
  } else if (kind == "explore" && words.size() == 2) {
    mutant.checks.push_back({CheckKind::kExploration, text, "vordb-sim", words[1]});
  } else if (kind == "walks" && words.size() == 3 && absl::SimpleAtoi(words[2], &walks) &&
             walks > 0) {
    mutant.checks.push_back({CheckKind::kRandomWalks, text, "sim_test", words[1],
                             absl::StrCat("* ", words[1], ":*"), walks});
  } else {
    return malformed("Check: invalid check \"", text,
                     "\"; expected core_test, sim_test or properties_test with a filter, "
                     "\"proofs LAW\", \"explore MODEL\" or \"walks MODEL COUNT\"");
  }
  return absl::OkStatus();
}

absl::Status parse_scenario(const std::string& text, Mutant& mutant) {
  const std::vector<std::string> words = absl::StrSplit(text, ' ', absl::SkipEmpty());
  std::vector<std::string> known = registered_scenarios();
  known.emplace_back(kRandomScenarioName);
  if (words.empty() || std::find(known.begin(), known.end(), words[0]) == known.end())
    return malformed("Scenario: unknown scenario in \"", text, "\"; expected one of ",
                     absl::StrJoin(known, ", "));
  mutant.settings.assign(words.begin() + 1, words.end());
  for (const std::string& setting : mutant.settings) {
    const size_t equals = setting.find('=');
    if (equals == 0 || equals == std::string::npos || equals + 1 == setting.size())
      return malformed("Scenario: expected key=value, not \"", setting, "\"");
  }
  mutant.checks.push_back({CheckKind::kScenario, "scenario " + words[0], "vordb-sim", words[0]});
  return absl::OkStatus();
}

absl::Status parse_properties(const std::string& text, Mutant& mutant) {
  mutant.properties = absl::StrSplit(text, ',');
  for (std::string& name : mutant.properties) {
    absl::StripAsciiWhitespace(&name);
    if (name != kAbortProperty && !find_property(name).has_value())
      return malformed("Property: unknown property \"", name,
                       "\"; expected a name from sim/checkers/findings.h or \"", kAbortProperty,
                       "\"");
  }
  return absl::OkStatus();
}

absl::Status parse_header(const std::string& name, const std::string& text, Mutant& mutant) {
  if (name == "Check") return parse_check_header(text, mutant);
  if (name == "Scenario") return parse_scenario(text, mutant);
  if (name == "Property") return parse_properties(text, mutant);
  if (name == "Rule") {
    mutant.rule = text;
  } else if (name != "Histories") {
    return malformed("unknown header \"", name,
                     "\"; expected Rule, Check, Histories, Scenario or Property");
  } else if (!text.starts_with("none, ")) {
    mutant.checks.push_back(
        {CheckKind::kHistories, "histories " + text, "sim_test", text, kHistoriesFilter});
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Mutant> parse_mutant(const std::string& name, std::string_view patch) {
  Mutant mutant{.name = name};
  std::set<std::string> headers;
  bool in_diff = false;
  const std::vector<std::string> lines =
      absl::StrSplit(std::string(patch), '\n', absl::SkipEmpty());
  for (const std::string& line : lines) {
    in_diff = in_diff || line.starts_with("diff ");
    if (in_diff) {
      constexpr std::string_view kNewFile = "+++ b/";
      if (line.starts_with(kNewFile))
        mutant.files.push_back(line.substr(kNewFile.size(), line.find('\t') - kNewFile.size()));
      continue;
    }
    const std::pair<std::string, std::string> header =
        absl::StrSplit(line, absl::MaxSplits(": ", 1));
    if (!headers.insert(header.first).second && header.first != "Check")
      return malformed("duplicate header \"", header.first, "\"");
    if (const absl::Status status = parse_header(header.first, header.second, mutant); !status.ok())
      return status;
  }
  if (mutant.files.empty()) return malformed("missing diff; append the output of `git diff`");
  if (mutant.rule.empty()) return malformed("missing header \"Rule\"");
  if (mutant.checks.empty())
    return malformed("the patch lists no check; add a Check, Histories or Scenario header");
  if (headers.contains("Scenario") != headers.contains("Property"))
    return malformed("the Scenario and Property headers must be used together");
  std::stable_sort(mutant.checks.begin(), mutant.checks.end(),
                   [](const MutantCheck& a, const MutantCheck& b) { return a.kind < b.kind; });
  Fingerprint hash;
  hash.add(patch);
  mutant.patch_hash = hash.digest().second;
  return mutant;
}

absl::StatusOr<std::vector<Mutant>> load_mutants(const std::string& source) {
  const std::string directory = absl::StrCat(source, "/", kMutantsDirectory);
  std::error_code error;
  std::set<std::string> names;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    if (entry->path().extension() == ".patch") names.insert(entry->path().stem().string());
  }
  if (error || names.empty())
    return absl::NotFoundError("no patches in " + directory +
                               "; run in a VorDB source tree or pass --source");
  std::vector<Mutant> mutants;
  for (const std::string& name : names) {
    const std::string path = patch_path(source, name);
    std::string patch;
    if (server::read_bytes(path, kMaxPatchBytes, &patch) != 0)
      return absl::NotFoundError("cannot read " + path);
    absl::StatusOr<Mutant> mutant = parse_mutant(name, patch);
    if (!mutant.ok()) return malformed(path, ": ", mutant.status().message());
    mutants.push_back(*std::move(mutant));
  }
  return mutants;
}

std::string patch_path(const std::string& source, const std::string& mutant_name) {
  return absl::StrCat(source, "/", kMutantsDirectory, "/", mutant_name, ".patch");
}

}  // namespace vordb::sim::cli
