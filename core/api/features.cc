#include "core/api/features.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace vordb {

// No code checks "calls" or "short-replicas". They stay in the list because stored configurations
// have them enabled, and a node that lacks an enabled feature does not start.
Features program_features() { return {"calls", "short-replicas", std::string(kUsers)}; }

Features former_features() { return lacking(program_features(), {std::string(kUsers)}); }

bool has(const Features& features, std::string_view name) {
  return std::find(features.begin(), features.end(), name) != features.end();
}

Features lacking(const Features& wanted, const Features& there) {
  Features lacks;
  std::set_difference(wanted.begin(), wanted.end(), there.begin(), there.end(),
                      std::back_inserter(lacks));
  return lacks;
}

std::string switched_on_text(const Features& lacks) {
  return absl::StrCat("the cluster has enabled ", absl::StrJoin(lacks, ", "),
                      ", which this node's version does not support; upgrade VorDB");
}

}  // namespace vordb
