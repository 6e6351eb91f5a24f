#include "properties/folder_rules.h"

#include <map>
#include <set>

namespace vordb::properties {

namespace {

std::string folder_of(const std::string& path) { return path.substr(0, path.rfind('/')); }

bool is_for_tests(const std::string& path) {
  return contains(path, "_test.") || contains(path, "/testing/");
}

// A source and its header are one part. Empty: the file is no part of a vnode.
std::string part_of(const std::string& path) {
  return folder_of(path) == "core/vnode" ? path.substr(0, path.rfind('.')) : "";
}

// From each group of files to those that its files include, with one such file.
using Includes = std::map<std::string, std::map<std::string, std::string>>;

// `group_of` gives the group of a path; empty: the file does not count.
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

// The shortest way of includes from one group to another, as "a/x.h includes b, b/y.h includes c";
// empty if there is none.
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
      // A circle of two is told once.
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
