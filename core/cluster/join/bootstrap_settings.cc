#include "core/cluster/join/bootstrap_settings.h"

#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "core/base/host_port.h"
#include "core/cluster/join/bootstrap.h"

namespace vordb::cluster {

std::string bootstrap_settings(const NodeOptions& options) {
  std::string nodes;
  if (options.initial_members.empty()) {
    const std::set<std::string> seeds = seed_addresses(options.seed_nodes);
    nodes = "seed_nodes = " + (seeds.size() <= kMaxInitialMembers
                                   ? absl::StrJoin(seeds, ",")
                                   : absl::StrCat(seeds.size(), " addresses"));
  } else {
    nodes = "initial_members = " + format_members(*parse_initial_members(options));
  }
  return absl::StrCat(nodes, "\nring_size = ", options.ring_size,
                      "\nreplication_n = ", int(options.replication_n),
                      "\ndefault_consistency = ", to_string(options.default_quorums),
                      "\ndefault_ttl_seconds = ", options.default_ttl_seconds,
                      options.site == kDefaultSite ? "\nno site" : "\na site");
}

std::string settings_difference(const std::string& name, const std::string& settings,
                                const std::string& other_name, const std::string& other_settings) {
  const std::vector<std::string> lines = absl::StrSplit(settings, '\n');
  const std::vector<std::string> others = absl::StrSplit(other_settings, '\n');
  for (size_t i = 0; i < lines.size(); ++i) {
    const std::string other_line = i < others.size() ? others[i] : "no such setting";
    if (lines[i] == other_line) continue;
    return absl::StrCat(name, " has ", lines[i], ", but ", other_name, " has ", other_line);
  }
  return absl::StrCat(other_name, " has settings that ", name, " does not recognize");
}

}  // namespace vordb::cluster
