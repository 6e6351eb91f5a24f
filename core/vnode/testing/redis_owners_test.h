// Three owners of one Redis key, for the tests of docs/internals/redis.md.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "core/env/knobs.h"
#include "core/types/redis/data/key_view.h"
#include "core/types/redis/testing/redis_test_support.h"
#include "core/vnode/testing/vnode_packets_test.h"

namespace vordb::sim {

struct RedisOwners {
  // Owners purge expired data without the usual staggered delay. Each step of a deletion or purge
  // covers `step_entries` entries.
  explicit RedisOwners(uint64_t step_entries = 1000) : knobs(knobs_for(step_entries)) {
    for (const uint32_t node : kNodes) harness.apply_configuration(node);
    harness.quiesce(2);
  }

  // Commits the commands. The resulting replication messages stay undelivered.
  void run(NodeNumber node, std::string_view commands) {
    harness.advance_time(1);
    const OpId op = harness.redis_write(node, bucket, commands);
    harness.run_until_idle(node);
    REQUIRE(harness.ack_timestamp(op) != 0);
  }
  // Like run(), but returns the replication messages.
  std::vector<VnodeHarness::Packet> run_delayed(NodeNumber node, std::string_view commands) {
    run(node, commands);
    return std::exchange(harness.packets, {});
  }
  void run_everywhere(NodeNumber node, std::string_view commands) {
    run(node, commands);
    harness.deliver_all();
  }
  void deliver(std::vector<VnodeHarness::Packet> packets) {
    harness.packets = std::move(packets);
    harness.deliver_all();
  }
  void sweep(NodeNumber node) {
    harness.sweep(node);
    harness.run_until_idle(node);
  }

  // Describes the key as a read on `node` sees it, such as "5", "{x y} expiring", "{f=1}" or
  // "absent".
  std::string shown(NodeNumber node) {
    const KeyState state = harness.redis_entries(node, bucket);
    const redis::KeyView key(state, harness.now_ms(node));
    if (!key.exists()) return "absent";
    std::vector<std::string> members;
    for (const std::string_view member : key.members()) {
      members.emplace_back(redis::name_of(member));
      if (key.type() == redis::Type::kHash)
        members.back().append("=").append(key.member(member)->text());
    }
    CHECK(members.size() == key.size());
    std::sort(members.begin(), members.end());
    return (key.string() ? std::string(key.string()->text())
                         : "{" + absl::StrJoin(members, " ") + "}") +
           (key.expires_at_ms() != 0 ? " expiring" : "");
  }

  // Replicates and collects garbage for `rounds` times three seconds.
  void settle(int rounds = 4) {
    for (int round = 0; round < rounds; ++round) {
      harness.quiesce(3);
      harness.sweep_all();
    }
    harness.quiesce(2);
  }
  // Runs settle() and returns the converged shown() value. Checks that no collectable data is left.
  std::string outcome() {
    settle();
    CHECK(harness.divergence() == "");
    const KeyState state = harness.redis_entries(1, bucket);
    const redis::KeyView key(state, harness.now_ms(1));
    CHECK(describe_summary_mismatch(state) == "");
    CHECK(key.due_time().value_or(Hlc{Hlc::kMaxWord}).ms() > harness.now_ms(1));
    CHECK((key.exists() || state.entries.empty()));
    return shown(1);
  }

  static Knobs knobs_for(uint64_t step_entries) {
    Knobs result;
    result.max_step_entries = step_entries;
    result.purge_stagger_ms = 0;
    return result;
  }

  Knobs knobs;
  VnodeHarness harness{3, VnodeHarness::kCacheBytes, knobs};
  BucketId bucket = harness.create_bucket(BucketType::kRedis);
};

}  // namespace vordb::sim
