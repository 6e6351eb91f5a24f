// Helpers for bootstrap tests that use MembershipHarness.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "core/cluster/testing/membership_lab_test.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace vordb::cluster::lab {

inline bool says(const Lab& lab, size_t index, const std::string& text) {
  for (const std::string& warning : lab.nodes[index]->warnings) {
    if (warning.find(text) != std::string::npos) return true;
  }
  return false;
}

inline bool serves(const Lab& lab, size_t index) { return lab.used(index).epoch != 0; }

inline size_t serving(const Lab& lab) {
  size_t count = 0;
  for (size_t i = 0; i < lab.nodes.size(); ++i) count += serves(lab, i);
  return count;
}

// Checks that all serving nodes are in the same cluster.
inline void check_one_cluster(const Lab& lab) {
  std::set<std::string> clusters;
  for (size_t i = 0; i < lab.nodes.size(); ++i) {
    if (serves(lab, i)) clusters.insert(lab.used(i).cluster_id);
  }
  CHECK(clusters.size() <= 1);
}

inline void start_all(Lab& lab) {
  for (size_t i = 0; i < lab.nodes.size(); ++i) {
    if (!lab.nodes[i]->up()) lab.start(i);
  }
}

inline void crash_and_wipe(Lab& lab, size_t index) {
  lab.crash(index);
  lab.wipe(index);
  lab.nodes[index]->used = std::make_shared<const Configuration>();
}

inline bool all_serve(Lab& lab, uint64_t ms = 10'000) {
  return lab.run_until(ms, [&] { return serving(lab) == lab.nodes.size() && lab.settled(); });
}

inline pb::NodeRecord record_of(const Lab& lab, size_t index) {
  pb::NodeRecord record;
  const std::string key = vnode::node_record_key();
  const auto at = lab.nodes[index]->disk.records.find({kMetaFamily, key});
  if (at == lab.nodes[index]->disk.records.end()) return record;
  REQUIRE(open_record(key, at->second, &record).ok());
  return record;
}

inline bool has_answered(const Lab& lab, size_t index) {
  return !record_of(lab, index).founder().empty();
}
inline bool has_decided(const Lab& lab) { return record_of(lab, 0).has_founding_entry(); }

// Random crashes, restarts and partitions during bootstrap, followed by a fault-free period.
// `swaps`: a stopped node may restart at the address of another.
struct Storm {
  int rounds = 40;
  uint64_t pause_ms = 400;  // maximum between rounds
  uint64_t patience_ms = 30'000;
  bool swaps = false;
};
inline void found_in(const Storm& storm, Lab& lab) {
  lab.loss_percent = 20;
  for (int i = 0; i < storm.rounds; ++i) {
    const size_t at = lab.below(lab.nodes.size());
    const size_t other = storm.swaps ? lab.below(lab.nodes.size()) : at;
    if (!lab.nodes[at]->up()) {
      if (!lab.nodes[other]->up())
        std::swap(lab.nodes[at]->options.address, lab.nodes[other]->options.address);
      lab.start(at);
    } else if (lab.below(2) == 0) {
      lab.crash(at);
    } else {
      lab.isolate(at, lab.below(2) == 0);
    }
    lab.run_ms(lab.below(storm.pause_ms));
    check_one_cluster(lab);
  }
  lab.cut.clear();
  lab.loss_percent = 0;
  start_all(lab);
  CHECK(all_serve(lab, storm.patience_ms));
  check_one_cluster(lab);
}

}  // namespace vordb::cluster::lab
