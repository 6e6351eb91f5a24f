#include "core/api/features.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace vordb {

Features supported_features() { return {}; }

bool has_feature(const Features& features, std::string_view name) {
  return std::ranges::contains(features, name);
}

Features missing_features(const Features& required, const Features& available) {
  Features missing;
  std::set_difference(required.begin(), required.end(), available.begin(), available.end(),
                      std::back_inserter(missing));
  return missing;
}

std::string missing_features_message(const Features& missing) {
  return absl::StrCat("the cluster has enabled ", absl::StrJoin(missing, ", "),
                      ", which this node's version does not support; upgrade VorDB");
}

}  // namespace vordb
