// vordb-proofs: proves the laws of the CRDT merge and of the clocks by symbolic execution.
#include <algorithm>
#include <cstdio>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "properties/proofs/law.h"
#include "server/common/version.h"

namespace vordb::proofs {

namespace {

std::vector<Law> all_laws() {
  std::vector<Law> laws = merge_laws();
  for (const auto& more : {value_laws(), clock_laws()})
    laws.insert(laws.end(), more.begin(), more.end());
  return laws;
}

void list(const std::vector<Law>& laws) {
  for (const Law& law : laws) {
    std::printf("%-32s%s (%s%s)\n", law.name.c_str(), law.text.c_str(), law.bounds.c_str(),
                law.is_slow ? "; slow" : "");
  }
}

// Proves each law, prints the results, and returns the number of violated laws.
size_t prove_all(const std::vector<Law>& laws) {
  size_t violated = 0;
  for (const Law& law : laws) {
    const Verdict verdict = prove(law.holds);
    std::printf("%s  %-32s%s (%s; paths: %llu)\n%s", verdict.holds ? "proved" : "FAILED",
                law.name.c_str(), law.text.c_str(), law.bounds.c_str(),
                static_cast<unsigned long long>(verdict.paths), verdict.counterexample.c_str());
    std::fflush(stdout);
    violated += !verdict.holds;
  }
  std::printf("laws proved for all values: %zu, violated: %zu\n", laws.size() - violated, violated);
  return violated;
}

nlohmann::json json_of(const Law& law, const Verdict& verdict) {
  return {{"law", law.name},
          {"property", law.property},
          {"text", law.text},
          {"bounds", law.bounds},
          {"holds", verdict.holds},
          {"cases", verdict.paths},
          {"counterexample", verdict.counterexample}};
}

// Like prove_all(), but prints a JSON array.
size_t prove_as_json(const std::vector<Law>& laws) {
  nlohmann::json list = nlohmann::json::array();
  for (const Law& law : laws) list.push_back(json_of(law, prove(law.holds)));
  std::printf("%s\n", list.dump(1).c_str());
  return size_t(std::count_if(list.begin(), list.end(),
                              [](const nlohmann::json& law) { return !law["holds"].get<bool>(); }));
}

int run(int argc, char** argv) {
  std::vector<std::string> names;
  bool list_only = false;
  bool include_slow = false;
  bool as_json = false;
  CLI::App app(
      "Prove laws about CRDT merges, reads and clocks for all numeric values, by symbolic "
      "execution of the production sources. A violated law is reported with a counterexample.\n\n"
      "Exit status: 0 if all laws hold, 1 if a law is violated, 2 for a usage error.",
      "vordb-proofs");
  // No -h: a mistyped option such as `-hello` would match it and exit with status 0.
  app.set_help_flag("--help", "Print this help message and exit");
  app.set_version_flag("--version", std::string("vordb-proofs ") + vordb::server::version());
  app.add_option("LAW", names, "Prove only these laws (default: all except the slow ones)");
  app.add_flag("--list", list_only, "List the laws without proving them");
  app.add_flag("--all", include_slow, "Prove the slow laws too");
  app.add_flag("--json", as_json, "Print the results as JSON")->excludes("--list");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }

  const std::vector<Law> laws = all_laws();
  for (const std::string& name : names) {
    const auto is_named = [&](const Law& law) { return law.name == name; };
    if (std::none_of(laws.begin(), laws.end(), is_named)) {
      std::fprintf(stderr, "vordb-proofs: unknown law '%s'; use --list to see the available laws\n",
                   name.c_str());
      return 2;
    }
  }
  std::vector<Law> chosen;
  for (const Law& law : laws) {
    const bool named = std::ranges::contains(names, law.name);
    if (named || (names.empty() && (include_slow || list_only || !law.is_slow)))
      chosen.push_back(law);
  }
  if (list_only) {
    list(chosen);
    return 0;
  }
  const size_t violated = as_json ? prove_as_json(chosen) : prove_all(chosen);
  if (!as_json && names.empty() && chosen.size() < laws.size())
    std::printf("slow laws skipped: %zu; --all proves them too\n", laws.size() - chosen.size());
  return violated == 0 ? 0 : 1;
}

}  // namespace

}  // namespace vordb::proofs

int main(int argc, char** argv) {
  const int status = vordb::proofs::run(argc, argv);
  if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return status;
  std::fprintf(stderr, "vordb-proofs: cannot write to standard output\n");
  return 2;
}
