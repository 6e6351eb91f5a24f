// A test fixture with three owners (nodes 1 to 3) of the Redis key "k". A test runs commands on one
// owner, decides when the others receive them, and compares what the owners show. Commands are text
// such as "SET k 1;EXPIRE k 5", and those of one call form a transaction.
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
  // Owners purge (remove) expired data without waiting for each other. Each step of a deletion or
  // purge covers `step_entries` entries.
  explicit RedisOwners(uint64_t step_entries = 1000, size_t cache_bytes = VnodeHarness::kCacheBytes)
      : knobs(knobs_for(step_entries)), harness(/*nodes=*/3, cache_bytes, knobs) {
    for (const uint32_t node : kNodes) harness.apply_configuration(node);
    harness.quiesce(/*rounds=*/2);
  }

  // Commits the commands, 1 ms after the previous ones. The replication messages stay queued.
  void run(NodeNumber node, std::string_view commands) {
    harness.advance_time(1);
    const OpId op = harness.redis_write(node, bucket, commands);
    harness.run_until_idle(node);
    REQUIRE(harness.ack_timestamp(op) != 0);
  }
  // Like run(), but removes all queued messages and returns them for a later deliver().
  std::vector<VnodeHarness::Packet> run_delayed(NodeNumber node, std::string_view commands) {
    run(node, commands);
    return std::exchange(harness.packets, {});
  }
  // Like run(), but then delivers all queued messages.
  void run_everywhere(NodeNumber node, std::string_view commands) {
    run(node, commands);
    harness.deliver_all();
  }
  void deliver(std::vector<VnodeHarness::Packet> packets) {
    harness.packets = std::move(packets);
    harness.deliver_all();
  }
  // Runs garbage collection on one node.
  void sweep(NodeNumber node) {
    harness.sweep(node);
    harness.run_until_idle(node);
  }

  // Describes the key as a read on `node` sees it, such as "5", "{x y} expiring", "{f=1}",
  // "[a b]" (see describe_ordered()) or "absent".
  std::string shown(NodeNumber node) {
    const KeyState state = harness.redis_entries(node, bucket);
    const redis::KeyView key(state, harness.now_ms(node));
    if (!key.exists()) return "absent";
    const char* const suffix = key.expires_at_ms() != 0 ? " expiring" : "";
    if (const std::string rows = describe_ordered(state, harness.now_ms(node)); !rows.empty())
      return rows + suffix;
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
           suffix;
  }

  // Replicates and collects garbage. Each round takes 3 s, and 2 s follow: 14 s by default.
  void settle(int rounds = 4) {
    for (int round = 0; round < rounds; ++round) {
      harness.quiesce(/*rounds=*/3);
      harness.sweep_all();
    }
    harness.quiesce(/*rounds=*/2);
  }
  // Runs settle() and returns the converged shown() value. Checks that no collectable data is left.
  std::string outcome() {
    settle();
    CHECK(harness.divergence() == "");
    const KeyState state = harness.redis_entries(1, bucket);
    const redis::KeyView key(state, harness.now_ms(1));
    CHECK(describe_summary_mismatch(state) == "");
    // No garbage collection is overdue, and an absent key has left no entries.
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
  VnodeHarness harness;
  BucketId bucket = harness.create_bucket(BucketType::kRedis);
};

}  // namespace vordb::sim
