#include "core/api/consistency.h"

namespace vordb {

const Consistency* find_consistency(std::string_view name) {
  const auto* level = std::ranges::find(kConsistencyLevels, name, &Consistency::name);
  return level == std::end(kConsistencyLevels) ? nullptr : level;
}

const Consistency* find_consistency(BucketQuorums quorums) {
  const auto* level = std::ranges::find(kConsistencyLevels, quorums, &Consistency::quorums);
  return level == std::end(kConsistencyLevels) ? nullptr : level;
}

std::vector<std::string> consistency_names() {
  std::vector<std::string> names;
  for (const Consistency& level : kConsistencyLevels) names.emplace_back(level.name);
  return names;
}

std::string to_string(Quorum quorum) {
  if (quorum.share == Share::kNone) return std::to_string(quorum.count);
  return quorum.share == Share::kAll ? "all" : "majority";
}

std::string to_string(BucketQuorums quorums) {
  if (const Consistency* level = find_consistency(quorums)) return level->name;
  return "W=" + to_string(quorums.write) + ", R=" + to_string(quorums.read);
}

}  // namespace vordb
