// Checks the durable state of a node that receives fuzzed peer messages: its mutation counters stay
// plausible, its persisted HLC upper bounds never decrease, and no dot (mutation ID) is reused.
#pragma once

#include <doctest/doctest.h>

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "core/crdt/hlc.h"
#include "core/storage/codec.h"
#include "core/storage/hlc_upper_bounds.h"
#include "core/storage/record_keys.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/storage.pb.h"
#include "sim/histories/cluster_harness.h"

namespace vordb::sim {

class FuzzTargetChecker {
 public:
  FuzzTargetChecker(ClusterHarness& harness, size_t target_node)
      : harness_(harness), target_node_(target_node) {}

  // A vnode count above the limit would mean that a fuzzed message created a vnode.
  void check(uint32_t max_vnodes) {
    check_disk();
    uint32_t vnodes = 0;
    for (uint16_t shard = 0; shard < ClusterHarness::kShards; ++shard) {
      vnodes += harness_.shard(target_node_, shard).stats(0).vnodes;
    }
    CHECK(vnodes <= max_vnodes);
    harness_.sent_messages.clear();
  }

 private:
  void check_disk() {
    check_identity();
    std::map<PlacementId, vnode::StoredVnode> stored;
    for (const auto& [at, value] : harness_.disk(target_node_).records()) {
      const auto& [family, key] = at;
      PlacementId id;
      if (family == kMetaFamily && vnode::parse_vnode_key(key, &id)) {
        REQUIRE(stored[id].add_record(id, {key, value}).ok());
      } else if (family == kMetaFamily && key >= vnode::hlc_upper_bounds_begin() &&
                 key < vnode::hlc_upper_bounds_end()) {
        check_upper_bound(key, value);
      } else if (family != kMetaFamily && key.size() > vnode::kTablePrefixBytes &&
                 key[vnode::kTablePrefixBytes - 1] == char(vnode::Table::kDots)) {
        check_dot(key, value);
      }
    }
    // The dot counter must not exceed what the vnode can have issued.
    for (const auto& [id, vnode] : stored) {
      CHECK(vnode.clock.highest_of(from_pb(vnode.record.self())) < 1'000'000);
    }
  }

  // A node that rejoins as a new member discards its state, one shard at a time, so each upper
  // bound may then decrease once.
  void check_identity() {
    const std::string key = vnode::node_record_key();
    const std::string& value = harness_.disk(target_node_).records().at({kMetaFamily, key});
    pb::NodeRecord record;
    REQUIRE(decode_record(key, value, &record).ok());
    if (std::exchange(node_, record.node()) == record.node()) return;
    for (const auto& [hlc_upper_bound, time] : upper_bounds_)
      resettable_bounds_.insert(hlc_upper_bound);
  }

  // HLC upper bounds stay in range and never decrease.
  void check_upper_bound(const std::string& key, const std::string& value) {
    Hlc now;
    REQUIRE(vnode::decode_hlc_upper_bounds({{key, value}}, &now).ok());
    CHECK(now.word <= Hlc::kMaxWord);
    Hlc& before = upper_bounds_[key];
    CHECK((now >= before || resettable_bounds_.erase(key) == 1));
    before = now;
  }

  // A dot always refers to the same key.
  void check_dot(const std::string& key, const std::string& value) {
    crdt::Dot dot;
    pb::DotRecord record;
    REQUIRE(decode_record(key, value, &record).ok());
    REQUIRE(vnode::parse_dot_name(std::string_view(key).substr(vnode::kTablePrefixBytes), &dot));
    if (dot.replica.node != harness_.number(target_node_)) return;
    const std::string target = std::to_string(record.bucket_id()) + " " + record.key();
    const auto [entry, inserted] = dot_targets_.try_emplace(key, target);
    CHECK(entry->second == target);
  }

  ClusterHarness& harness_;
  size_t target_node_;
  NodeNumber node_ = 0;
  std::map<std::string, Hlc> upper_bounds_;
  std::set<std::string> resettable_bounds_;  // keys of upper_bounds_ that may decrease once
  std::map<std::string, std::string>
      dot_targets_;  // the bucket and key of each dot that the node issued
};

}  // namespace vordb::sim
