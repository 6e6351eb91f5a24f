// A Shard has value semantics: a copy behaves exactly like the original, and the two are
// independent.
#include <doctest/doctest.h>

#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "core/base/tick.h"
#include "core/cluster/config/configuration.h"
#include "core/crdt/key_state.h"
#include "core/env/testing/null_env.h"
#include "core/shard/shard.h"
#include "core/storage/causal_token.h"
#include "core/vnode/testing/memory_disk.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"
#include "sim/machine/trace.h"
#include "sim/random/chooser.h"

namespace shard_copy_test {

using namespace vordb;
using vordb::sim::Chooser;
using vordb::sim::ClusterHarness;
using vordb::sim::digest_of;
using vordb::sim::MemoryDisk;

namespace {

// The side effects of a shard, in order.
using Effects = std::vector<std::pair<char, uint64_t>>;

class RecordingDisk : public MemoryDisk {
 public:
  Effects effects;

  void commit(ActorId actor, OpId op, Batch batch) override {
    effects.emplace_back('w', digest_of(batch.rep()) + op);
    MemoryDisk::commit(actor, op, std::move(batch));
  }
  std::optional<ReadResult> read(ActorId actor, OpId op, const ReadRequest& request) override {
    effects.emplace_back('r', digest_of(request.begin + '/' + request.end) + op);
    return MemoryDisk::read(actor, op, request);
  }
};

// A single-shard node with its entire environment, so that both can be copied together.
class Machine : public Clock, public NullNetwork, public Random, public NullTelemetry {
 public:
  Machine() : shard(0, options()) {
    Env env = interfaces();
    REQUIRE(shard.start(env).ok());
  }

  static NodeOptions options() {
    NodeOptions options;
    options.ring_size = 8;
    options.column_families = 4;
    options.sync_interval_ms = 100;
    options.ttl_sweep_interval_ms = 200;
    options.cache_bytes = 4'000;  // room for only a few keys, so the cache contents vary
    return options;
  }

  Env interfaces() { return {*this, *this, disk, *this, *this}; }

  void submit(ClientRequest request) {
    Env env = interfaces();
    request.client = ++clients_;
    shard.submit(std::move(request), env);
  }
  void advance(uint64_t ms) { now_ms_ += ms; }
  void tick() {
    Env env = interfaces();
    shard.tick(env);
  }
  void end_turn() {
    Env env = interfaces();
    shard.end_turn(env);
  }
  void make_one_durable() {
    Env env = interfaces();
    if (disk.pending_batches() > 0) shard.on_disk(disk.make_durable(), env);
  }
  void complete_reads() {
    Env env = interfaces();
    for (DiskEvent& event : disk.take_reads()) shard.on_disk(std::move(event), env);
  }

  uint64_t wall_ms() override { return now_ms_; }
  uint64_t monotonic_us() override { return now_ms_ * 1000; }
  uint64_t next() override { return random_state_ += 0x9e3779b97f4a7c15; }
  void send(NodeNumber to, const pb::PeerMessage& message) override {
    disk.effects.emplace_back('p', digest_of(message.SerializeAsString()) + to);
  }
  void send_to(std::string_view, const pb::PeerMessage& message) override { send(0, message); }
  void set_peers(const PeerDirectory& peers) override {
    disk.effects.emplace_back('c', peers.epoch);
  }
  void send_local(Envelope&& envelope) override {
    disk.effects.emplace_back('l', digest_of_fields(envelope.message).first);
  }
  void reply(ClientId client, ClientReply&& reply) override {
    std::string text = reply.value + '/' + reply.context + '/' + reply.error.message + '/' +
                       std::to_string(reply.counter);
    for (const std::string& item : reply.items) text += '/' + item;
    disk.effects.emplace_back('a', digest_of(text) + uint64_t(reply.kind) + client);
  }
  void record_received(ActorKind kind, uint8_t tag) override {
    disk.effects.emplace_back('e', uint64_t(kind) << 8 | tag);
  }

  Shard shard;
  RecordingDisk disk;

 private:
  uint64_t now_ms_ = 1'700'000'000'000;
  uint64_t random_state_ = 0;
  ClientId clients_ = 0;
};

ClientRequest random_request(Chooser& chooser) {
  constexpr Operation kOperationMix[] = {
      Operation::kPut,         Operation::kPut,          Operation::kGet,
      Operation::kGet,         Operation::kDelete,       Operation::kSetAdd,
      Operation::kSetAdd,      Operation::kSetRemove,    Operation::kSetMembers,
      Operation::kListKeys,    Operation::kCounterValue, Operation::kCounterIncrement,
      Operation::kCreateBucket};
  ClientRequest request;
  request.operation = kOperationMix[chooser.below(std::size(kOperationMix))];
  request.connection = 1 + chooser.below(2);
  request.key = "k" + std::to_string(chooser.below(12));
  request.value = std::string(chooser.below(200), char('a' + chooser.below(20)));
  request.elements = {"e" + std::to_string(chooser.below(6))};
  request.config.name = "b" + std::to_string(chooser.below(100));
  request.config.ttl_seconds = chooser.below(2);
  if (request.operation == Operation::kPut && chooser.chance(300'000)) request.bucket = "b0";
  if (request.operation == Operation::kListKeys)
    request.bucket = row_of(BucketType::kLww).default_bucket;
  return request;
}

// Applies the same random event to each machine.
void apply_random_event(Chooser& chooser, const std::vector<Machine*>& machines) {
  const uint64_t kind = chooser.below(10);
  const ClientRequest request = random_request(chooser);
  const uint64_t ms = chooser.below(100);
  for (Machine* machine : machines) {
    if (kind < 4) machine->submit(request);
    if (kind == 4) machine->advance(ms);
    if (kind == 5) machine->tick();
    if (kind == 6) machine->end_turn();
    if (kind == 7 || kind == 8) machine->make_one_durable();
    if (kind == 9) machine->complete_reads();
  }
}

bool are_equal(const Machine& a, const Machine& b) {
  const ShardStats x = a.shard.stats(0);
  const ShardStats y = b.shard.stats(0);
  return a.shard == b.shard && a.disk.effects == b.disk.effects &&
         a.disk.records() == b.disk.records() && x.cache_hits == y.cache_hits &&
         x.cache_misses == y.cache_misses && x.cache_bytes == y.cache_bytes &&
         a.shard.is_idle() == b.shard.is_idle() &&
         a.shard.turn_has_work() == b.shard.turn_has_work();
}

}  // namespace

TEST_CASE("a copy of a shard behaves exactly like the original") {
  size_t effects = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    Chooser chooser(seed);
    Machine machine;
    machine.disk.async_reads = chooser.chance(700'000);
    const uint64_t until = chooser.below(300);
    for (uint64_t i = 0; i < until; ++i) apply_random_event(chooser, {&machine});
    Machine copy = machine;
    const Machine before = machine;
    const auto fingerprint = before.shard.fingerprint();
    effects -= machine.disk.effects.size();
    for (int i = 0; i < 200; ++i) {
      apply_random_event(chooser, {&machine, &copy});
      REQUIRE(are_equal(machine, copy));
      REQUIRE(before.shard.fingerprint() == fingerprint);
    }
    effects += machine.disk.effects.size();

    // Copies of an old state also behave identically.
    Machine again = before;
    Machine twin = before;
    for (int i = 0; i < 50; ++i) apply_random_event(chooser, {&again, &twin});
    CHECK(are_equal(again, twin));
    CHECK(before.shard.fingerprint() == fingerprint);
  }
  CHECK(effects > 10'000);
}

TEST_CASE("two copies of a shard are independent") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Chooser chooser(seed);
    Machine machine;
    for (int i = 0; i < 100; ++i) apply_random_event(chooser, {&machine});
    Machine copy = machine;
    const Machine before = machine;
    ClientRequest put;
    put.operation = Operation::kPut;
    put.key = "k1";
    put.value = "one";
    machine.submit(put);
    put.value = "another";
    copy.submit(put);
    machine.end_turn();
    copy.end_turn();
    CHECK_FALSE(machine.shard.fingerprint() == copy.shard.fingerprint());
    CHECK_FALSE(machine.disk.effects == copy.disk.effects);
    CHECK_FALSE(machine.shard.fingerprint() == before.shard.fingerprint());
    // Assignment replaces the entire state.
    copy = machine;
    CHECK(are_equal(copy, machine));
    machine = before;
    CHECK(are_equal(machine, before));
  }
}

namespace {

// Returns the digests of all peer messages of a cluster run and the final shard fingerprints. If
// `copying`, shards are frequently replaced by copies, and the originals are retained for a while.
std::pair<std::vector<uint64_t>, std::vector<std::pair<uint64_t, uint64_t>>> cluster_history(
    bool copying) {
  struct Kept {
    Shard shard;
    std::pair<uint64_t, uint64_t> fingerprint;
  };
  Chooser chooser(1);
  ClusterHarness harness;
  std::deque<Kept> kept;
  for (int step = 0; step < 300; ++step) {
    if (step % 40 == 0 && harness.nodes() < 3) harness.add_node();
    const size_t node = chooser.below(harness.nodes());
    harness.submit(node, random_request(chooser));
    if (chooser.chance(500'000)) harness.run_for(kTickMs);
    const size_t at = chooser.below(harness.nodes());
    const uint16_t index = uint16_t(chooser.below(ClusterHarness::kShards));
    if (!copying) continue;
    Shard copy = harness.shard(at, index);
    std::swap(copy, harness.shard(at, index));
    kept.push_back({std::move(copy), harness.shard(at, index).fingerprint()});
    if (kept.size() < 8) continue;
    CHECK(kept.front().shard.fingerprint() == kept.front().fingerprint);
    kept.pop_front();
  }
  harness.run_for(20'000);
  std::vector<uint64_t> sent;
  sent.reserve(harness.sent_messages.size());
  for (const ClusterHarness::SentMessage& message : harness.sent_messages)
    sent.push_back(digest_of(message.bytes));
  std::vector<std::pair<uint64_t, uint64_t>> fingerprints;
  for (size_t node = 0; node < harness.nodes(); ++node) {
    for (uint16_t index = 0; index < ClusterHarness::kShards; ++index) {
      fingerprints.push_back(harness.shard(node, index).fingerprint());
    }
  }
  return {std::move(sent), std::move(fingerprints)};
}

}  // namespace

TEST_CASE("a cluster behaves identically when its shards are repeatedly replaced by copies") {
  const auto plain = cluster_history(false);
  const auto copied = cluster_history(true);
  CHECK(plain.first.size() > 1'000);
  CHECK(plain.first == copied.first);
  CHECK(plain.second == copied.second);
}

}  // namespace shard_copy_test
