// One node of a VnodeHarness, which tests the replicas of one partition: its vnode, a fake Env, and
// the state that a shard would provide. Messages are appended to a list that the test controls.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/env/testing/null_env.h"
#include "core/vnode/testing/vnode_harness.h"
#include "core/wire/testing/full_form.h"
#include "proto/peer.pb.h"

namespace vordb::sim {

// The placement (a partition combined with a replication factor) of every vnode in the harness.
inline constexpr PlacementId kPlacement{.n = 3, .partition = 0};

class ManualClock : public Clock {
 public:
  uint64_t now_ms = 1'700'000'000'000;
  uint64_t steady_ms = now_ms;  // unaffected by wall clock steps
  uint64_t cpu_step_us = 0;     // the CPU time between two readings
  uint64_t used_cpu_us = 0;
  uint64_t cpu_us() override { return used_cpu_us += cpu_step_us; }
  uint64_t wall_ms() override { return now_ms; }
  uint64_t monotonic_us() override { return steady_ms * 1000; }
};

class SequentialRandom : public Random {
 public:
  uint64_t next() override { return ++last_; }

 private:
  uint64_t last_ = 0;
};

class CountingTelemetry : public NullTelemetry {
 public:
  uint64_t violations = 0;
  void record_violation(std::string_view) override { ++violations; }
};

class PacketNetwork : public NullNetwork {
 public:
  PacketNetwork(NodeNumber from, std::vector<VnodeHarness::Packet>& packets)
      : from_(from), packets_(packets) {}
  void send(NodeNumber to, const pb::PeerMessage& message) override {
    // The full form has no abbreviated fields, so that tests can inspect and edit the message.
    packets_.push_back({from_, to, in_full_form(message).SerializeAsString()});
  }
  void send_to(std::string_view, const pb::PeerMessage&) override {
    VORDB_ASSERT(false, "vnodes must not send to raw addresses");
  }
  void send_local(Envelope&&) override { VORDB_ASSERT(false, "a harness node has only one shard"); }
  void reply(ClientId, ClientReply&&) override {
    VORDB_ASSERT(false, "the harness has no coordinator");
  }

 private:
  NodeNumber from_;
  std::vector<VnodeHarness::Packet>& packets_;
};

struct VnodeHarness::Node {
  Node(NodeNumber node_number, std::vector<Packet>& packets, const Knobs& node_knobs)
      : number(node_number), network(node_number, packets), knobs(node_knobs) {}

  NodeNumber number;
  ManualClock clock;
  PacketNetwork network;
  MemoryDisk disk;
  SequentialRandom random;
  CountingTelemetry telemetry;
  const Knobs& knobs;
  Env env{clock, network, disk, random, telemetry, knobs};
  uint64_t boot = 0;                   // the number of starts
  uint64_t incarnation = kFirstEpoch;  // the configuration epoch that admitted the disk
  KeyCache cache{0};                   // replaced in start()
  std::vector<Envelope> outbox;
  std::vector<PlacementId> vnodes_to_flush;
  vnode::HlcUpperBound hlc_upper_bound;
  vnode::Journal journal;
  uint32_t incoming_snapshots = 0;
  vnode::BackgroundLimits background_limits;
  vnode::VnodeMetrics metrics;  // since the vnode last started
  Configuration configuration;  // the last one that this node applied
  std::optional<vnode::Vnode> vnode;
  std::vector<NodeNumber> suspected_peers;

  vnode::Turn turn(const NodeOptions& options) {
    vnode::Turn turn{env,
                     configuration,
                     options,
                     cache,
                     /*shard=*/0,
                     outbox,
                     vnodes_to_flush,
                     hlc_upper_bound,
                     journal,
                     incoming_snapshots,
                     metrics,
                     background_limits};
    turn.suspected_peers = suspected_peers;
    return turn;
  }
};

// Calls `body` with the node's vnode and a Turn, and records the replies.
template <typename Step>
void VnodeHarness::step(NodeNumber number, Step&& body) {
  Node& node = at(number);
  vnode::Turn turn = node.turn(options_);
  body(*node.vnode, turn);
  collect_replies(node);
}

}  // namespace vordb::sim
