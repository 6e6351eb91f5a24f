#include "properties/folder_rules.h"

#include <map>
#include <set>

namespace vordb::properties {

namespace {

std::string folder_of(const std::string& path) { return path.substr(0, path.rfind('/')); }

bool is_for_tests(const std::string& path) {
  return contains(path, "_test.") || contains(path, "/testing/");
}

// Returns the path without its extension, or an empty string if the file is not a vnode component.
std::string part_of(const std::string& path) {
  return folder_of(path) == "core/vnode" ? path.substr(0, path.rfind('.')) : "";
}

// Maps each group of files to the groups that it includes, with one including file as an example.
using Includes = std::map<std::string, std::map<std::string, std::string>>;

// `group_of` maps a path to its group, or to an empty string to ignore the file.
template <typename GroupOf>
Includes includes_of(const std::vector<SourceFile>& files, const GroupOf& group_of) {
  std::set<std::string> groups;
  for (const SourceFile& file : files) groups.insert(group_of(file.path));
  groups.erase("");
  Includes includes;
  for (const SourceFile& file : files) {
    if (is_for_tests(file.path)) continue;
    for (const std::string& line : file.lines) {
      const std::string included = included_by(line);
      const std::string from = group_of(file.path);
      const std::string to = group_of(included);
      if (from.empty() || from == to || !groups.contains(to) || is_for_tests(included)) continue;
      includes[from].try_emplace(to, file.path);
    }
  }
  return includes;
}

// Returns the shortest include path between two groups, such as "a/x.h includes b, b/y.h includes
// c", or an empty string if there is none.
std::string way(const Includes& includes, const std::string& from, const std::string& to) {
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

Complaints circles(const Includes& includes) {
  Complaints found;
  for (const auto& [group, others] : includes) {
    for (const auto& [other, file] : others) {
      const std::string back = way(includes, other, group);
      if (back.empty()) continue;
      // Report a cycle of two groups only once.
      if (group > other && includes.at(other).contains(group)) continue;
      found.push_back(file + " includes " + other + ", " + back);
    }
  }
  return found;
}

}  // namespace

Complaints folder_circle_complaints(const std::vector<SourceFile>& files) {
  return circles(includes_of(files, folder_of));
}

Complaints part_circle_complaints(const std::vector<SourceFile>& files) {
  return circles(includes_of(files, part_of));
}

}  // namespace vordb::properties
