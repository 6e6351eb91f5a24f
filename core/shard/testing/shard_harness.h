// A test harness for a single node: all of its shards on one MemoryDisk. The test controls when
// batches become durable, when messages between shards are delivered, and when the process crashes.
// The harness records all replies and checks that no request gets more than one. It tests client
// operations end to end, from the coordinator down to the stored records.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/api/messages.h"
#include "core/shard/shard.h"
#include "core/vnode/testing/memory_disk.h"

namespace vordb::sim {

class ShardHarness {
 public:
  static NodeOptions small_node_options(uint16_t shards = 1);

  explicit ShardHarness(NodeOptions options = small_node_options());
  ~ShardHarness();
  ShardHarness(const ShardHarness&) = delete;
  ShardHarness& operator=(const ShardHarness&) = delete;

  // ---- requests
  // Submits the request to a shard without running anything else.
  ClientId submit(ClientRequest request, uint16_t shard = 0);
  // Submits the request, calls run_until_idle(), and returns the reply, which must exist by then.
  ClientReply execute(ClientRequest request, uint16_t shard = 0);
  bool has_reply(ClientId client) const { return replies_.contains(client); }
  const ClientReply& reply(ClientId client) const { return replies_.at(client); }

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
  void flush();
  // Flushes, then does the first of these that is possible: deliver one message, make one batch
  // durable, complete all pending reads. Returns false if there was nothing to do.
  bool step();
  void run_until_idle();
  MemoryDisk& disk() { return disk_; }
  size_t local_messages() const { return messages_.size(); }

  // Crashes the process and restarts it from the durable state.
  void restart();
  absl::Status try_restart();

  // ---- time
  void advance(uint64_t ms) { clock_.now_ms += ms; }
  void rewind_wall_clock(uint64_t ms) { clock_.back_ms += ms; }
  // Advances time by `ms`, ticking every shard and running until idle after each tick.
  void run_for(uint64_t ms);

  Shard& shard(uint16_t index = 0) { return shards_[index]; }
  Env& env() { return env_; }

 private:
  struct ManualClock : Clock {
    uint64_t now_ms = 1'700'000'000'000;
    uint64_t back_ms = 0;
    uint64_t wall_ms() override { return now_ms - back_ms; }
    uint64_t monotonic_us() override { return now_ms * 1000; }
  };
  class FakeEnv;

  absl::Status start();
  uint16_t shard_of(const ActorId& actor) const;

  NodeOptions options_;
  MemoryDisk disk_;
  ManualClock clock_;
  std::unique_ptr<FakeEnv> fake_env_;
  Env env_;
  std::vector<Shard> shards_;
  std::deque<std::pair<ActorId, Message>> messages_;
  std::map<ClientId, ClientReply> replies_;
  ClientId next_client_ = 1;
};

// Whether the request was rejected with `code`, which implies that nothing was applied.
inline bool is_rejected(const ClientReply& reply, ErrorCode code) {
  return reply.kind == ClientReply::Kind::kError && reply.error.code == code &&
         reply.error.outcome == Outcome::kRejected;
}

}  // namespace vordb::sim
