// A test harness for one coordinator, in which the test acts as the vnodes. Every message that the
// coordinator sends is queued until the test takes it, and the test constructs every response.
// There is a single partition, so all keys have the same owners. The cluster has the members 1 to
// 6, and the initial partition version is 20. That version changes whenever the owners do.
#pragma once

#include <doctest/doctest.h>

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/coordinator/coordinator.h"
#include "core/env/knobs.h"
#include "core/env/testing/null_env.h"
#include "core/storage/causal_token.h"
#include "core/vnode/state/key_cache.h"

namespace vordb::coordinator {

class CoordinatorHarness {
 public:
  // The harness creates buckets with N=3, named "<type> <w>,<r>[ ttl]", such as "lww 2,2" and
  // "orswot 1,1 ttl". This is the TTL of the "ttl" buckets.
  static constexpr uint64_t kTtlSeconds = 60;

  // Disables the slow start, which limits a bucket's concurrent reads until its first response.
  Knobs knobs{CoordinatorKnobs{.initial_reads = UINT64_MAX}};

  // `self` is the node on which the coordinator runs.
  explicit CoordinatorHarness(std::vector<NodeNumber> owners, NodeNumber self = 1) : node_(self) {
    configuration_.epoch = 20;
    configuration_.ring_size = 1;
    for (NodeNumber node = 1; node <= 6; ++node) add_member(node);
    configuration_.partitions.push_back(
        Partition{/*partition_version=*/20, {{/*move_epoch=*/0, std::move(owners)}}, {}});
    BucketId id = 17;
    for (const BucketType type : {BucketType::kLww, BucketType::kOrswot, BucketType::kPnCounter}) {
      for (const auto& [w, r] : {std::pair{1, 1}, {2, 1}, {2, 2}, {3, 1}, {1, 3}}) {
        for (const uint64_t ttl : {uint64_t{0}, kTtlSeconds}) {
          BucketConfig config;
          config.name = std::string(to_string(type)) + " " + std::to_string(w) + "," +
                        std::to_string(r) + (ttl ? " ttl" : "");
          config.type = type;
          config.write_quorum = uint8_t(w);
          config.read_quorum = uint8_t(r);
          config.ttl_seconds = ttl;
          configuration_.add_bucket(Bucket{id++, std::move(config)});
        }
      }
    }
  }

  // ---- requests
  ClientRequest request(Operation operation, const std::string& bucket) {
    ClientRequest out;
    out.operation = operation;
    out.bucket = bucket;
    out.key = "key";
    out.value = "value";
    if (operation == Operation::kSetAdd || operation == Operation::kSetRemove ||
        operation == Operation::kSetContains) {
      out.elements = {"x"};
    }
    return out;
  }
  ClientId submit(ClientRequest request) {
    request.client = ++last_client_;
    Turn current_turn = turn();
    coordinator_.submit(std::move(request), current_turn);
    drain_outbox();
    return last_client_;
  }
  ClientId submit(Operation operation, const std::string& bucket) {
    return submit(request(operation, bucket));
  }
  bool has_reply(ClientId client) const { return network_.replies.contains(client); }
  const ClientReply& reply(ClientId client) const {
    REQUIRE(has_reply(client));
    return network_.replies.at(client);
  }
  bool has_failed(ClientId client, Outcome outcome) const {
    const ClientReply& r = reply(client);
    return r.kind == ClientReply::Kind::kError && r.error.outcome == outcome;
  }
  bool has_succeeded(ClientId client) const {
    return reply(client).kind != ClientReply::Kind::kError;
  }

  // ---- messages sent by the coordinator
  // Returns the number of queued messages of type M for node `to`, or for all nodes if it is 0.
  template <typename M>
  size_t count(NodeNumber to = 0) const {
    size_t found = 0;
    for (const auto& [node, message] : sent_messages_) {
      if ((to == 0 || node == to) && std::holds_alternative<M>(message)) ++found;
    }
    return found;
  }
  // Removes and returns the oldest message of type M that was sent to `to`.
  template <typename M>
  M take(NodeNumber to) {
    for (auto at = sent_messages_.begin(); at != sent_messages_.end(); ++at) {
      if (at->first != to || !std::holds_alternative<M>(at->second)) continue;
      M message = std::get<M>(std::move(at->second));
      sent_messages_.erase(at);
      return message;
    }
    FAIL("no such message to node " << to);
    return M{};
  }
  void drop_all() { sent_messages_.clear(); }
  // All queued messages in order, with their destination nodes.
  std::deque<std::pair<NodeNumber, Message>>& sent_messages() { return sent_messages_; }

  // ---- vnode responses. As in production, the coordinator's own node appears in them as node 0.
  template <typename M>
  void deliver(M message) {
    Turn current_turn = turn();
    coordinator_.step(std::move(message), current_turn);
    drain_outbox();
  }
  // `counter` is the sequence number of the mutation's dot, or 0 for a no-op, which has none.
  KeyMutationReply mutation_reply(const KeyMutation& m, NodeNumber node, uint64_t counter = 1) {
    KeyMutationReply out;
    out.op = m.op;
    out.node = node == node_ ? 0 : node;
    out.timestamp_ms = 1000;
    if (counter != 0) out.dot = dot(node, counter);
    return out;
  }
  KeyMutationReply rejection(const KeyMutation& m, NodeNumber node, ErrorCode code) {
    KeyMutationReply out;
    out.op = m.op;
    out.node = node == node_ ? 0 : node;
    out.error = ClientError{code, Outcome::kRejected, "rejected", ""};
    return out;
  }
  // Reports that `node` has stored the data that `source` sent to it.
  KeyAck ack(OpId op, NodeNumber node, NodeNumber source) {
    return KeyAck{op, node == node_ ? 0 : node, source, /*is_rejected=*/false};
  }
  // The owner has seen `clock_dots`, and all earlier dots of the same replicas.
  KeyReadReply read_reply(const KeyRead& r, NodeNumber node,
                          std::shared_ptr<KeyState> state = nullptr,
                          const std::vector<crdt::Dot>& clock_dots = {}) {
    KeyReadReply out;
    out.op = r.op;
    out.node = node == node_ ? 0 : node;
    out.state = std::move(state);
    out.now_ms = clock_.wall;
    crdt::VnodeClock clock;
    for (const crdt::Dot& d : clock_dots) {
      out.base.raise(d);
      clock.raise_base(d.replica, d.counter);
    }
    out.context = encode_token({r.placement, Hlc::from_ms(clock_.wall), crdt::CausalPast(clock)});
    return out;
  }
  // Takes the read that was sent to `node` and responds to it.
  void respond_to_read(NodeNumber node, std::shared_ptr<KeyState> state = nullptr,
                       const std::vector<crdt::Dot>& clock_dots = {}) {
    deliver(read_reply(take<KeyRead>(node), node, std::move(state), clock_dots));
  }
  // Completes a small local read, so that later reads of the bucket are past their slow start.
  void warm_up(const std::string& bucket) {
    submit(Operation::kGet, bucket);
    respond_to_read(node_, std::make_shared<KeyState>());
  }
  // Takes the push (a request to send entries to other owners) that was sent to `sender`, and
  // acknowledges it for each target in `acks`.
  KeyPush ack_push(NodeNumber sender, const std::vector<NodeNumber>& acks) {
    KeyPush push = take<KeyPush>(sender);
    for (const NodeNumber node : acks) deliver(ack(push.op, node, sender));
    return push;
  }

  static crdt::Dot dot(NodeNumber node, uint64_t counter) {
    return crdt::Dot{{node, /*incarnation=*/16, /*generation=*/1u << 16}, counter};
  }
  static std::shared_ptr<KeyState> register_state(const std::string& text, const crdt::Dot& dot,
                                                  uint64_t ms) {
    crdt::Entry entry;
    entry.live.push_back({dot, {.hlc = Hlc::from_ms(ms), .value = text}});
    auto state = std::make_shared<KeyState>();
    state->set(crdt::kRegisterSubkey, std::make_shared<const crdt::Entry>(std::move(entry)));
    return state;
  }
  // An expiration time is stored in a separate meta entry, which gets dot(1, 99).
  static std::shared_ptr<KeyState> set_state(
      const std::vector<std::pair<std::string, crdt::Dot>>& elements, uint64_t expiry_ms = 0) {
    auto state = std::make_shared<KeyState>();
    for (const auto& [element, dot] : elements) {
      crdt::Entry entry;
      entry.live.push_back({dot, {}});
      state->set(crdt::element_subkey(element),
                 std::make_shared<const crdt::Entry>(std::move(entry)));
    }
    if (expiry_ms != 0) {
      crdt::Entry meta;
      meta.live.push_back({dot(1, 99), {.expires_at_ms = expiry_ms}});
      state->set(crdt::meta_subkey(), std::make_shared<const crdt::Entry>(std::move(meta)));
    }
    return state;
  }

  // ---- the cluster
  Configuration& configuration() { return configuration_; }
  // Starts a move, or completes one if `next` is empty. The partition version becomes the new
  // epoch.
  void change_owners(std::vector<NodeNumber> owners, std::vector<NodeNumber> next = {}) {
    Partition& partition = configuration_.partitions[0];
    partition.partition_version = ++configuration_.epoch;
    partition.sites[0].move_epoch = next.empty() ? 0 : partition.partition_version;
    partition.sites[0].owners = std::move(owners);
    partition.sites[0].next_owners = std::move(next);
    apply_configuration();
  }
  void remove_member(NodeNumber node) {
    ++configuration_.epoch;
    for (Member& m : configuration_.members) {
      if (m.node == node) m.status = MemberStatus::kRemoved;
    }
    apply_configuration();
  }
  void apply_configuration() {
    Turn current_turn = turn();
    coordinator_.configuration_changed(current_turn);
    drain_outbox();
  }
  void suspect(std::vector<NodeNumber> nodes) { peer_health_.suspected_nodes = std::move(nodes); }
  PeerHealth& peers() { return peer_health_; }
  void pause(bool paused) { service_ = paused ? ServiceLevel::kReadOnly : ServiceLevel::kNormal; }
  void set_clock_ahead(bool ahead) { clock_ahead_ = ahead; }
  void stall_disk() { disk_stalled_ = true; }
  // Runs ticks of 50 ms, so `ms` is rounded up to a multiple of 50.
  void advance_ms(uint64_t ms) {
    for (uint64_t left = ms; left > 0; left -= std::min<uint64_t>(left, 50)) {
      clock_.wall += 50;
      clock_.monotonic += 50'000;
      Turn current_turn = turn();
      coordinator_.tick(current_turn);
      drain_outbox();
    }
  }
  const std::string& cluster_id() const { return configuration_.cluster_id; }
  NodeOptions& options() { return options_; }
  size_t unfinished_requests() const { return coordinator_.unfinished_requests(); }
  uint64_t wall_ms() const { return clock_.wall; }

 private:
  struct FakeClock : Clock {
    uint64_t wall = 1'000'000;
    uint64_t monotonic = 0;
    uint64_t wall_ms() override { return wall; }
    uint64_t monotonic_us() override { return monotonic; }
  };
  struct FakeNetwork : NullNetwork {
    std::map<ClientId, ClientReply> replies;
    void reply(ClientId client, ClientReply&& reply) override {
      REQUIRE_MESSAGE(!replies.contains(client), "a request got a second reply");
      replies.emplace(client, std::move(reply));
    }
  };
  struct FakeDisk : Disk {
    void commit(ActorId, OpId, Batch) override {}
    void end_turn() override {}
    std::optional<ReadResult> read(ActorId, OpId, const ReadRequest&) override { return {}; }
    ReadResult read_at_start(const ReadRequest&) override { return {}; }
    absl::Status commit_at_start(const Batch&) override { return {}; }
    SnapshotId open_snapshot() override { return 1; }
    void close_snapshot(SnapshotId) override {}
    FreeSpace free_space() override { return FreeSpace::kEnough; }
    bool has_corruption() override { return false; }
    uint64_t position() override { return 0; }
  };
  struct FakeRandom : Random {
    uint64_t next() override { return 4; }
  };

  // Always misses, so that tests see every read as a message.
  // NOLINTNEXTLINE(cppcoreguidelines-virtual-class-destructor): the class is final
  struct EmptyCache final : LocalVnodes {
    std::optional<CachedKey> find_cached(const CachedRead&) override { return std::nullopt; }
  };

  void add_member(NodeNumber node) {
    Member member;
    member.node = node;
    member.node_id = "node" + std::to_string(node);
    member.admission_epoch = 16;
    configuration_.members.push_back(std::move(member));
  }
  Turn turn() {
    return Turn{env_,         configuration_, options_,     cache_,  outbox_,      node_,
                peer_health_, service_,       clock_ahead_, vnodes_, disk_stalled_};
  }
  // Acts as the shard: runs the ready requests, confirms each Observation at once, and queues the
  // messages for vnodes.
  void drain_outbox() {
    Turn current_turn = turn();
    coordinator_.release_completed_reads();
    while (coordinator_.has_ready() || !outbox_.empty()) {
      while (coordinator_.has_ready()) coordinator_.run_ready(current_turn);
      for (Envelope& e : std::exchange(outbox_, {})) {
        if (const auto* observation = std::get_if<Observation>(&e.message)) {
          coordinator_.step(*observation, current_turn);
        } else if (e.to.kind == ActorKind::kVnode) {
          sent_messages_.emplace_back(e.node == 0 ? node_ : e.node, std::move(e.message));
        }
      }
    }
  }

  EmptyCache vnodes_;
  NodeNumber node_;
  FakeClock clock_;
  FakeNetwork network_;
  FakeDisk disk_;
  FakeRandom random_;
  NullTelemetry telemetry_;
  Env env_{clock_, network_, disk_, random_, telemetry_, knobs};
  Configuration configuration_;
  NodeOptions options_;
  KeyCache cache_{0};
  PeerHealth peer_health_;
  ServiceLevel service_ = ServiceLevel::kNormal;
  bool clock_ahead_ = false;
  bool disk_stalled_ = false;
  std::vector<Envelope> outbox_;
  std::deque<std::pair<NodeNumber, Message>> sent_messages_;
  Coordinator coordinator_{/*shard=*/0, /*first_op=*/0};
  ClientId last_client_ = 0;
};

}  // namespace vordb::coordinator
