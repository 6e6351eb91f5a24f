// A test harness for a single node: all of its shards on one MemoryDisk. The test controls when
// batches become durable, when messages between shards are delivered, and when the process crashes.
// It tests client operations end to end, from the coordinator down to the stored records.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "core/shard/testing/test_cluster.h"

namespace vordb::sim {

class ShardHarness final : private TestCluster {
 public:
  using TestCluster::small_node_options;

  explicit ShardHarness(NodeOptions options = small_node_options());

  // ---- requests
  // Submits the request to a shard without running anything else.
  ClientId submit(ClientRequest request, uint16_t shard = 0) {
    return TestCluster::submit(0, std::move(request), shard);
  }
  // Submits the request, calls run_until_idle(), and returns the reply, which must exist by then.
  ClientReply execute(ClientRequest request, uint16_t shard = 0);
  bool has_reply(ClientId client) const { return TestCluster::reply(client) != nullptr; }
  const ClientReply& reply(ClientId client) const;

  ClientReply put(const std::string& key, const std::string& value, const std::string& bucket = "");
  ClientReply get(const std::string& key, const std::string& bucket = "");
  ClientReply erase(const std::string& key, const std::string& bucket = "",
                    const std::string& context = "");
  ClientReply add(const std::string& key, std::vector<std::string> elements,
                  const std::string& bucket = "");
  ClientReply remove(const std::string& key, std::vector<std::string> elements,
                     const std::string& bucket = "", const std::string& context = "");
  ClientReply members(const std::string& key, const std::string& bucket = "");
  ClientReply increment(const std::string& key, int64_t amount, const std::string& bucket = "");
  ClientReply counter_value(const std::string& key, const std::string& bucket = "");
  ClientReply create_bucket(const std::string& bucket, BucketType type, uint64_t ttl_seconds = 0,
                            uint8_t write_quorum = 1);
  ClientReply drop_bucket(const std::string& bucket);
  // Submits the change to shard 0 without running anything else. The change must succeed.
  void change_user(UserChange change);

  // ---- disk and inter-shard messages
  // Calls Shard::end_turn() on every shard. The resulting batches stay pending.
  void flush() { end_turn(0); }
  // Flushes, then does the first of these that is possible: deliver one message, make one batch
  // durable, complete all pending reads. Returns false if there was nothing to do.
  bool step();
  void run_until_idle();
  MemoryDisk& disk() { return TestCluster::disk(0); }
  size_t local_messages() const { return at(0).local_messages.size(); }

  // Crashes the process and restarts it from the durable state.
  void restart();
  absl::Status try_restart() { return TestCluster::restart(0); }

  // ---- time
  using TestCluster::advance;
  using TestCluster::now_ms;
  void rewind_wall_clock(uint64_t ms) { edit(0).clock_error_ms -= int64_t(ms); }
  // Advances time by `ms`, ticking every shard and running until idle after each tick.
  void run_for(uint64_t ms);

  Shard& shard(uint16_t index = 0) { return TestCluster::shard(0, index); }
  NodeEnv env() { return TestCluster::env(0); }

 private:
  void on_send(size_t, std::optional<size_t>, const Addressing&, const pb::PeerMessage&) override;
  void on_change_reply(ClusterChangeReply&& reply) override;
};

// Whether the request was rejected with `code`, which implies that nothing was applied.
inline bool is_rejected(const ClientReply& reply, ErrorCode code) {
  return reply.kind == ClientReply::Kind::kError && reply.error.code == code &&
         reply.error.outcome == Outcome::kRejected;
}

}  // namespace vordb::sim
