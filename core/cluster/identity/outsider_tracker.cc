#include "core/cluster/identity/outsider_tracker.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::cluster {

namespace {

constexpr size_t kMaxOutsiders = 1024;

}  // namespace

Outsider& OutsiderTracker::record(uint64_t cluster, NodeNumber node, uint64_t now_us) {
  if (outsiders_.size() == kMaxOutsiders && !outsiders_.contains({cluster, node}))
    outsiders_.erase(outsiders_.begin());
  const auto [at, is_new] = outsiders_.try_emplace({cluster, node});
  if (is_new) at->second.first_seen_us = now_us;
  at->second.last_seen_us = now_us;
  return at->second;
}

void OutsiderTracker::expire(uint64_t now_us, uint64_t timeout_us) {
  std::erase_if(outsiders_, [&](const auto& entry) {
    return now_us >= entry.second.last_seen_us + timeout_us;
  });
}

std::vector<NodeNumber> OutsiderTracker::configuration_senders(uint64_t cluster) const {
  std::vector<NodeNumber> nodes;
  for (const auto& [key, outsider] : outsiders_) {
    if (key.first == cluster && outsider.has_configuration) nodes.push_back(key.second);
  }
  return nodes;
}

bool OutsiderTracker::doubts_disk(uint64_t cluster) const {
  return std::any_of(outsiders_.begin(), outsiders_.end(), [&](const auto& entry) {
    return entry.first.first == cluster &&
           (entry.second.saw_newer_disk || !entry.second.has_handshake);
  });
}

bool OutsiderTracker::awaits_foreign_configuration(uint64_t cluster) const {
  return std::any_of(outsiders_.begin(), outsiders_.end(), [&](const auto& entry) {
    return entry.first.first != cluster && configuration_senders(entry.first.first).empty();
  });
}

std::vector<std::string> OutsiderTracker::problems() const {
  std::vector<std::string> problems;
  for (const auto& [key, outsider] : outsiders_) {
    if (!outsider.problem.empty()) problems.push_back(outsider.problem);
  }
  return problems;
}

void OutsiderTracker::check() const {
  VORDB_ASSERT(outsiders_.size() <= kMaxOutsiders, "too many outsiders are tracked");
}

}  // namespace vordb::cluster
