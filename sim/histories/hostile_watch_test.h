// Invariants of a node's durable state, checked repeatedly while the node receives fuzzed peer
// messages: its dot counters stay plausible, its HLC upper bounds never decrease, and no dot is
// reused.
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
#include "sim/histories/cluster_lab.h"

namespace vordb::sim {

class Watch {
 public:
  Watch(ClusterLab& lab, size_t victim) : lab_(lab), victim_(victim) {}

  // More than `vnodes_max` vnodes would mean that a forged message created one.
  void look(uint32_t vnodes_max) {
    look_at_disk();
    uint32_t vnodes = 0;
    for (uint16_t shard = 0; shard < ClusterLab::kShards; ++shard) {
      vnodes += lab_.shard(victim_, shard).figures(0).vnodes;
    }
    CHECK(vnodes <= vnodes_max);
    lab_.sent.clear();
  }

 private:
  void look_at_disk() {
    look_at_identity();
    std::map<PlacementId, vnode::StoredVnode> stored;
    for (const auto& [at, value] : lab_.disk(victim_).records()) {
      const auto& [family, key] = at;
      PlacementId id;
      if (family == kMetaFamily && vnode::parse_stored_key(key, &id)) {
        REQUIRE(stored[id].take(id, {key, value}).ok());
      } else if (family == kMetaFamily && key >= vnode::hlc_upper_bounds_begin() &&
                 key < vnode::hlc_upper_bounds_end()) {
        look_at_upper_bound(key, value);
      } else if (family != kMetaFamily && key.size() > vnode::kTablePrefixBytes &&
                 key[vnode::kTablePrefixBytes - 1] == char(vnode::Table::kDots)) {
        look_at_dot(key, value);
      }
    }
    // The dot counter must not exceed what the vnode can have issued.
    for (const auto& [id, vnode] : stored) {
      CHECK(vnode.clock.highest_of(from_pb(vnode.record.self())) < 1'000'000);
    }
  }

  // A node that rejoins as a new member discards its state, one shard at a time, so each upper
  // bound may then decrease once.
  void look_at_identity() {
    const std::string key = vnode::node_record_key();
    const std::string& value = lab_.disk(victim_).records().at({kMetaFamily, key});
    pb::NodeRecord record;
    REQUIRE(open_record(key, value, &record).ok());
    if (std::exchange(node_, record.node()) == record.node()) return;
    for (const auto& [hlc_upper_bound, time] : upper_bounds_) given_up_.insert(hlc_upper_bound);
  }

  // HLC upper bounds stay in range and never decrease.
  void look_at_upper_bound(const std::string& key, const std::string& value) {
    Hlc now;
    REQUIRE(vnode::decode_hlc_upper_bounds({{key, value}}, &now).ok());
    CHECK(now.word <= Hlc::kWordMax);
    Hlc& before = upper_bounds_[key];
    CHECK((now >= before || given_up_.erase(key) == 1));
    before = now;
  }

  // A dot always refers to the same key.
  void look_at_dot(const std::string& key, const std::string& value) {
    crdt::Dot dot;
    pb::DotRecord record;
    REQUIRE(open_record(key, value, &record).ok());
    REQUIRE(vnode::parse_dot_name(std::string_view(key).substr(vnode::kTablePrefixBytes), &dot));
    if (dot.replica.node != lab_.number(victim_)) return;
    const std::string what = std::to_string(record.bucket_id()) + " " + record.key();
    const auto [known, fresh] = meanings_.try_emplace(key, what);
    CHECK(known->second == what);
  }

  ClusterLab& lab_;
  size_t victim_;
  NodeNumber node_ = 0;
  std::map<std::string, Hlc> upper_bounds_;
  std::set<std::string> given_up_;               // keys of upper_bounds_ that may decrease once
  std::map<std::string, std::string> meanings_;  // the bucket and key of each of the victim's dots
};

}  // namespace vordb::sim
