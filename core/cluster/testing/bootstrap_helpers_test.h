// Helpers for bootstrap tests that use MembershipHarness.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "core/cluster/testing/membership_harness_test.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace vordb::cluster::harness {

inline bool has_logged(const MembershipHarness& harness, size_t index, const std::string& text) {
  for (const std::string& warning : harness.nodes[index]->warnings) {
    if (warning.contains(text)) return true;
  }
  return false;
}

inline bool is_serving(const MembershipHarness& harness, size_t index) {
  return harness.configuration_of(index).epoch != 0;
}

inline size_t count_serving(const MembershipHarness& harness) {
  size_t count = 0;
  for (size_t i = 0; i < harness.nodes.size(); ++i) count += is_serving(harness, i);
  return count;
}

// Checks that all serving nodes are in the same cluster.
inline void check_one_cluster(const MembershipHarness& harness) {
  std::set<std::string> clusters;
  for (size_t i = 0; i < harness.nodes.size(); ++i) {
    if (is_serving(harness, i)) clusters.insert(harness.configuration_of(i).cluster_id);
  }
  CHECK(clusters.size() <= 1);
}

inline void start_all(MembershipHarness& harness) {
  for (size_t i = 0; i < harness.nodes.size(); ++i) {
    if (!harness.nodes[i]->is_up()) harness.start(i);
  }
}

inline void crash_and_wipe(MembershipHarness& harness, size_t index) {
  harness.crash(index);
  harness.wipe(index);
  harness.nodes[index]->configuration = std::make_shared<const Configuration>();
}

inline bool wait_until_all_serve(MembershipHarness& harness, uint64_t ms = 10'000) {
  return harness.run_until(
      ms, [&] { return count_serving(harness) == harness.nodes.size() && harness.is_settled(); });
}

inline pb::NodeRecord record_of(const MembershipHarness& harness, size_t index) {
  pb::NodeRecord record;
  const std::string key = vnode::node_record_key();
  const auto at = harness.nodes[index]->disk.records.find({kMetaFamily, key});
  if (at == harness.nodes[index]->disk.records.end()) return record;
  REQUIRE(decode_record(key, at->second, &record).ok());
  return record;
}

inline bool is_bound(const MembershipHarness& harness, size_t index) {
  return !record_of(harness, index).leader_disk_id().empty();
}
inline bool has_entry(const MembershipHarness& harness) {
  return record_of(harness, 0).has_bootstrap_entry();
}

// Random crashes, restarts and partitions during bootstrap, followed by a fault-free period.
struct FaultPlan {
  int rounds = 40;
  uint64_t pause_ms = 400;  // maximum between rounds
  uint64_t timeout_ms = 30'000;
  bool swap_addresses = false;  // a stopped node may restart at the address of another
};
inline void bootstrap_with_faults(const FaultPlan& faults, MembershipHarness& harness) {
  harness.loss_percent = 20;
  for (int i = 0; i < faults.rounds; ++i) {
    const size_t at = harness.random_below(harness.nodes.size());
    const size_t other = faults.swap_addresses ? harness.random_below(harness.nodes.size()) : at;
    if (!harness.nodes[at]->is_up()) {
      if (!harness.nodes[other]->is_up())
        std::swap(harness.nodes[at]->options.address, harness.nodes[other]->options.address);
      harness.start(at);
    } else if (harness.random_below(2) == 0) {
      harness.crash(at);
    } else {
      harness.isolate(at, harness.random_below(2) == 0);
    }
    harness.run_ms(harness.random_below(faults.pause_ms));
    check_one_cluster(harness);
  }
  harness.blocked_links.clear();
  harness.loss_percent = 0;
  start_all(harness);
  CHECK(wait_until_all_serve(harness, faults.timeout_ms));
  check_one_cluster(harness);
}

}  // namespace vordb::cluster::harness
