#include "properties/include_cycles.h"

#include <map>
#include <set>

namespace vordb::properties {

namespace {

std::string directory_of(const std::string& path) { return path.substr(0, path.rfind('/')); }

bool is_test_code(const std::string& path) {
  return contains(path, "_test.") || contains(path, "/testing/");
}

// Returns the path without its extension, or an empty string if the file is not a vnode component.
std::string component_of(const std::string& path) {
  const bool is_state =
      path.starts_with("core/vnode/state/") || path.starts_with("core/vnode/peers/");
  return path.starts_with("core/vnode/") && !is_state ? path.substr(0, path.rfind('.')) : "";
}

// Maps each group of files to the groups that it includes, with one including file as an example.
using IncludeGraph = std::map<std::string, std::map<std::string, std::string>>;

// `group_of` maps a path to its group, or to an empty string to ignore the file.
template <typename GroupOf>
IncludeGraph build_include_graph(const std::vector<SourceFile>& files, const GroupOf& group_of) {
  std::set<std::string> groups;
  for (const SourceFile& file : files) groups.insert(group_of(file.path));
  groups.erase("");
  IncludeGraph includes;
  for (const SourceFile& file : files) {
    if (is_test_code(file.path)) continue;
    for (const std::string& line : file.lines) {
      const std::string included = include_target(line);
      const std::string from = group_of(file.path);
      const std::string to = group_of(included);
      if (from.empty() || from == to || !groups.contains(to) || is_test_code(included)) continue;
      includes[from].try_emplace(to, file.path);
    }
  }
  return includes;
}

// Returns the shortest include path between two groups, such as "a/x.h includes b, b/y.h includes
// c", or an empty string if there is none.
std::string shortest_include_path(const IncludeGraph& includes, const std::string& from,
                                  const std::string& to) {
  std::map<std::string, std::string> reached = {{from, ""}};
  std::vector<std::string> next = {from};
  for (size_t i = 0; i < next.size(); ++i) {
    const std::string group = next[i];
    const auto found = includes.find(group);
    if (found == includes.end()) continue;
    for (const auto& [other, file] : found->second) {
      const std::string so_far = reached[group].empty() ? "" : reached[group] + ", ";
      if (!reached.try_emplace(other, so_far + file + " includes " + other).second) continue;
      next.push_back(other);
    }
  }
  return from == to || !reached.contains(to) ? "" : reached[to];
}

Violations find_cycles(const IncludeGraph& includes) {
  Violations violations;
  for (const auto& [group, others] : includes) {
    for (const auto& [other, file] : others) {
      const std::string back = shortest_include_path(includes, other, group);
      if (back.empty()) continue;
      // Report a cycle of two groups only once.
      if (group > other && includes.at(other).contains(group)) continue;
      violations.push_back(file + " includes " + other + ", " + back);
    }
  }
  return violations;
}

}  // namespace

Violations directory_cycle_violations(const std::vector<SourceFile>& files) {
  return find_cycles(build_include_graph(files, directory_of));
}

Violations component_cycle_violations(const std::vector<SourceFile>& files) {
  return find_cycles(build_include_graph(files, component_of));
}

}  // namespace vordb::properties
