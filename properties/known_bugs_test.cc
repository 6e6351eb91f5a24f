// Each patch of scenarios/mutants/ names what must fail once it is applied: a test case, a
// search, walks or a law. All of them are there, so that no patch has lost its test without a word.
#include <doctest/doctest.h>
#include <fnmatch.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <sstream>
#include <string>

#include "properties/checkout_test.h"
#include "properties/command_output.h"
#include "properties/doc_links.h"
#include "sim/explore/explorations.h"

namespace vordb::properties::known_bugs_test {
namespace {

const std::string kPatches = "scenarios/mutants";

// The test cases of the program `<folder>_test`.
std::set<std::string> test_cases_below(const std::string& folder) {
  const std::string root = std::string(VORDB_SOURCE_DIR) + "/";
  std::set<std::string> found;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(root + folder)) {
    const std::string path = entry.path().string();
    if (path.ends_with("_test.cc") || path.ends_with("_test.h")) {
      found.merge(test_cases_of(read_checkout(path.substr(root.size()))));
    }
  }
  return found;
}

// As doctest selects: patterns with * and ?, divided by commas.
bool selects_any(const std::string& filter, const std::set<std::string>& names) {
  std::istringstream patterns(filter);
  for (std::string pattern; std::getline(patterns, pattern, ',');) {
    for (const std::string& name : names) {
      if (fnmatch(pattern.c_str(), name.c_str(), FNM_CASEFOLD) == 0) return true;
    }
  }
  return false;
}

template <typename Any>
bool has(const std::vector<Any>& all, const std::string& name) {
  return std::any_of(all.begin(), all.end(), [&](const Any& each) { return each.name == name; });
}

// `red` is what follows "Red: ", as cmake/mutants.sh takes it.
bool is_there(const std::string& red) {
  static const std::set<std::string> core = test_cases_below("core");
  static const std::set<std::string> sim = test_cases_below("sim");
  static const std::set<std::string> properties = test_cases_below("properties");
  static const std::string laws = "\n" + output_of("'" VORDB_BIN_DIR "/vordb-proofs' --list");
  const std::string kind = red.substr(0, red.find(' '));
  const std::string what = red.substr(std::min(red.size(), kind.size() + 1));
  if (kind == "core_test") return selects_any(what, core);
  if (kind == "sim_test") return selects_any(what, sim);
  if (kind == "properties_test") return selects_any(what, properties);
  if (kind == "proofs") return contains(laws, "\n" + what + " ");
  if (kind == "explore") return has(sim::explore::explorations(), what);
  if (kind == "walks") return has(sim::explore::setups(), what.substr(0, what.find(' ')));
  return false;
}

}  // namespace

TEST_CASE("known bugs: a test, search or law that is not there is noticed") {
  CHECK(is_there("properties_test known bugs: what must*"));
  CHECK(!is_there("properties_test known bugs: a test of yesterday*"));
  CHECK(!is_there("core_test known bugs: what must*"));
  CHECK(!is_there("explore read"));
  CHECK(!is_there("walks write-read 100"));
  CHECK(!is_there("proofs counter"));
  CHECK(!is_there("server_test *"));
}

TEST_CASE("known bugs: what must fail with a patch is there") {
  size_t checked = 0;
  for (const auto& entry :
       std::filesystem::directory_iterator(std::string(VORDB_SOURCE_DIR) + "/" + kPatches)) {
    const std::string name = entry.path().filename().string();
    std::istringstream patch(read_checkout(kPatches + "/" + name));
    for (std::string line; std::getline(patch, line) && !line.starts_with("diff ");) {
      if (!line.starts_with("Red: ")) continue;
      CHECK_MESSAGE(is_there(line.substr(5)), name << ": " << line);
      ++checked;
    }
  }
  CHECK(checked > 100);
}

}  // namespace vordb::properties::known_bugs_test
