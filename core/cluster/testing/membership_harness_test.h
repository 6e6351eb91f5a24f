// A test harness that runs several Membership actors with lossy, reordering links, disks that lose
// writes that are not yet durable, and simulated time and randomness. Vnodes are stubbed: a pending
// owner is caught up as soon as it learns of its move, and a draining owner finishes immediately.
// The harness checks that no epoch has two configurations.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "core/api/messages.h"
#include "core/cluster/membership.h"
#include "core/cluster/node_startup.h"
#include "core/cluster/testing/disk_image_test.h"
#include "core/env/testing/null_env.h"
#include "proto/peer.pb.h"

namespace vordb::cluster::harness {

class MembershipHarness {
 public:
  static constexpr uint64_t kStepUs = 10'000;
  static constexpr uint32_t kRingSize = 8;

  explicit MembershipHarness(uint64_t seed) : random_state_(seed * 2 + 1) {}

  uint64_t random_below(uint64_t n) {
    random_state_ = random_state_ * 6364136223846793005u + 1442695040888963407u;
    return (random_state_ >> 33) % n;
  }

  struct Node;

  // Implements all five environment interfaces for one node.
  struct NodeEnv final : Clock, Random, Disk, NullNetwork, NullTelemetry {
    NodeEnv(MembershipHarness& owner, size_t at) : harness(owner), index(at) {}
    MembershipHarness& harness;
    size_t index;

    uint64_t wall_ms() override {
      return harness.now_us / 1000 + harness.nodes[index]->wall_ahead_ms;
    }
    uint64_t monotonic_us() override { return harness.now_us; }
    uint64_t next() override { return harness.random_below(UINT32_MAX); }

    void commit(ActorId, OpId op, Batch batch) override {
      harness.nodes[index]->pending_commits.push_back(
          {op, harness.now_us + harness.random_below(30'000), std::move(batch)});
    }
    void end_turn() override {}
    std::optional<ReadResult> read(ActorId, OpId, const ReadRequest& request) override {
      return read_at_start(request);
    }
    ReadResult read_at_start(const ReadRequest& request) override {
      return harness.nodes[index]->disk.read(request);
    }
    absl::Status commit_at_start(const Batch& batch) override {
      harness.nodes[index]->disk.write(batch);
      return absl::OkStatus();
    }
    SnapshotId open_snapshot() override { return 0; }
    void close_snapshot(SnapshotId) override {}
    FreeSpace free_space() override { return FreeSpace::kEnough; }
    bool has_corruption() override { return false; }
    uint64_t position() override { return harness.nodes[index]->disk.batches; }

    void send(NodeNumber to, const pb::PeerMessage& message) override {
      const Node& node = *harness.nodes[index];
      const Member* member = node.configuration->member(to);
      const auto found = node.endpoints.find(to);
      if (member)
        harness.post(index, found == node.endpoints.end() ? member->address : found->second.address,
                     to, message);
    }
    void send_to(std::string_view address, const pb::PeerMessage& message) override {
      harness.last_message_to_address = message;
      harness.post(index, address, 0, message);
    }
    void reply_to_operator(ClusterChangeReply&& reply) override {
      REQUIRE_FALSE(harness.responses.contains(reply.request));
      harness.responses[reply.request] = reply.error;
    }
    void log(LogLevel level, std::string_view text) override {
      if (level >= LogLevel::kWarning) harness.nodes[index]->warnings.emplace_back(text);
    }
  };

  struct Commit {
    OpId op;
    uint64_t due_us;
    Batch batch;
  };
  struct Node {
    NodeOptions options;
    std::unique_ptr<NodeEnv> node_env;
    DiskImage disk;
    std::deque<Commit> pending_commits;
    std::optional<Membership> membership;
    std::shared_ptr<const Configuration> configuration;
    std::map<NodeNumber, MemberEndpoint> endpoints;
    NodeNumber number = 0;
    uint64_t start_id = 0;
    std::vector<NodeNumber> suspected_nodes;
    uint64_t wall_ahead_ms = 0;
    bool clock_ahead = false;
    bool is_paused = false;
    bool is_clone = false;  // the last change of its service level was the detection of a clone
    bool has_data = false;
    bool has_corruption = false;
    bool can_catch_up = true;  // whether its vnodes catch up in moves
    uint64_t ticks = 0;
    std::vector<std::string> warnings;

    bool is_up() const { return membership.has_value(); }
    MemberStatus status() const {
      const Member* self = configuration->member(number);
      return self ? self->status : MemberStatus::kRemoved;
    }
  };

  size_t add_node(const std::string& id, const std::vector<size_t>& seeds = {}) {
    const size_t index = create_node(id);
    for (const size_t seed : seeds) {
      nodes[index]->options.seed_nodes.push_back("h" + std::to_string(seed) + ":1");
    }
    start(index);
    return index;
  }

  // Creates nodes n1, n2, ... with the same initial_members, without starting them.
  void create_initial_members(size_t count) {
    std::vector<std::string> listed;
    for (size_t i = 0; i < count; ++i) {
      const std::string id = "n" + std::to_string(i + 1);
      create_node(id);
      listed.push_back(id + "=" + address(i));
    }
    for (size_t i = 0; i < count; ++i) nodes[i]->options.initial_members = listed;
  }

  // Like create_initial_members(), but with the same seed_nodes instead.
  void create_seeded_nodes(size_t count) {
    create_initial_members(count);
    for (const auto& node : nodes) {
      node->options.initial_members.clear();
      for (size_t i = 0; i < count; ++i) node->options.seed_nodes.push_back(address(i));
    }
  }

  // Creates a node without starting it, and returns its index.
  size_t create_node(const std::string& id) {
    const size_t index = nodes.size();
    nodes.push_back(std::make_unique<Node>());
    Node& node = *nodes.back();
    node.options.node_id = id;
    node.options.address = "h" + std::to_string(index) + ":1";
    node.options.ring_size = kRingSize;
    node.options.column_families = 1;
    node.options.ring_gossip_interval_ms = 1000;
    node.options.features = features;
    node.node_env = std::make_unique<NodeEnv>(*this, index);
    node.configuration = std::make_shared<const Configuration>();
    return index;
  }

  void start(size_t index) {
    Node& node = *nodes[index];
    NodeEnv& node_env = *node.node_env;
    Env env{node_env, node_env, node_env, node_env, node_env};
    const absl::StatusOr<StartupState> started = start_node(0, node.options, env);
    INFO(started.status().message());
    REQUIRE(started.ok());
    node.configuration = started->configuration;
    node.number = started->node;
    node.is_paused = started->shard_service() != ServiceLevel::kNormal;
    node.start_id = started->history.current.id;
    node.endpoints = started->peer_processes.endpoints();
    node.suspected_nodes.clear();
    node.membership.emplace(*started, node.options);
    check_chosen(*node.configuration);
  }

  // Keeps a random prefix of the commits in flight and loses the rest.
  void crash(size_t index) {
    Node& node = *nodes[index];
    uint64_t kept = random_below(node.pending_commits.size() + 1);
    for (; kept > 0; --kept) {
      node.disk.write(node.pending_commits.front().batch);
      node.pending_commits.pop_front();
    }
    node.pending_commits.clear();
    node.membership.reset();
  }
  void wipe(size_t index) { nodes[index]->disk = {}; }
  // A restore of all disks reuses the later epochs. Call this when switching between the histories.
  void forget_chosen() { chosen_checksums_.clear(); }

  uint64_t submit_change(size_t index, ClusterChange::Kind kind, const std::string& subject,
                         bool accept_loss = false, std::vector<std::string> survivors = {}) {
    ClusterChange change;
    change.survivors = std::move(survivors);
    change.kind = kind;
    change.request = ++last_request;
    change.node = subject;
    change.accept_loss = accept_loss;
    with_membership(index, [&](Membership& m, Turn& turn) { m.step(change, turn); });
    return last_request;
  }
  uint64_t create_bucket(size_t index, const std::string& name,
                         BucketType type = BucketType::kLww) {
    return change_bucket(index, name, true, type);
  }
  uint64_t drop_bucket(size_t index, const std::string& name) {
    return change_bucket(index, name, false, BucketType::kLww);
  }
  std::string address(size_t index) const { return nodes[index]->options.address; }

  bool has_response(uint64_t request) const { return responses.contains(request); }
  bool has_succeeded(uint64_t request) const {
    return has_response(request) && !responses.at(request);
  }

  void run_ms(uint64_t ms) {
    for (const uint64_t end = now_us + ms * 1000; now_us < end;) step();
  }
  // Returns false on timeout.
  template <typename Condition>
  bool run_until(uint64_t ms, Condition condition) {
    for (const uint64_t end = now_us + ms * 1000; now_us < end; step()) {
      if (condition()) return true;
    }
    return condition();
  }

  // Whether all running members use the same configuration, with no join, leave or move in
  // progress.
  bool is_settled() {
    uint64_t epoch = 0;
    for (const auto& node : nodes) {
      if (!node->is_up() || node->status() == MemberStatus::kRemoved) continue;
      if (epoch != 0 && node->configuration->epoch != epoch) return false;
      epoch = node->configuration->epoch;
      for (const Member& m : node->configuration->members) {
        if (m.status == MemberStatus::kJoining || m.status == MemberStatus::kLeaving) return false;
      }
      for (const Partition& p : node->configuration->partitions) {
        if (p.sites[0].move_epoch != 0 || !p.draining_owners.empty()) return false;
      }
    }
    return epoch != 0;
  }

  const Configuration& configuration_of(size_t index) const { return *nodes[index]->configuration; }

  template <typename Callback>
  void with_membership(size_t index, Callback callback) {
    Node& node = *nodes[index];
    if (!node.is_up()) return;
    NodeEnv& node_env = *node.node_env;
    Env env{node_env, node_env, node_env, node_env, node_env, *knobs};
    std::vector<Envelope> outbox;
    Turn turn{env, outbox};
    callback(*node.membership, turn);
    node.membership->check();
    for (size_t i = 0; i < outbox.size(); ++i) {
      const Message message = outbox[i].message;
      deliver_to_shard(node, message, turn);
    }
  }

  uint64_t now_us = 1'000'000;
  std::vector<std::unique_ptr<Node>> nodes;
  std::map<uint64_t, std::optional<ClientError>> responses;
  uint64_t last_request = 0;
  Features features = supported_features();  // for nodes created from now on
  const Knobs* knobs = &kDefaultKnobs;
  uint64_t loss_percent = 0;
  uint64_t delay_us = 20'000;
  std::set<std::pair<size_t, size_t>> blocked_links;  // (from, to) node indexes
  pb::PeerMessage last_message_to_address;            // last message sent with send_to()

  void isolate(size_t index, bool isolated) {
    for (size_t other = 0; other < nodes.size(); ++other) {
      for (const auto& link : {std::pair(index, other), std::pair(other, index)}) {
        if (isolated) {
          blocked_links.insert(link);
        } else {
          blocked_links.erase(link);
        }
      }
    }
  }

 private:
  uint64_t change_bucket(size_t index, const std::string& name, bool create, BucketType type) {
    BucketChange change;
    change.op = ++last_request;
    change.kind = create ? BucketChange::Kind::kCreate : BucketChange::Kind::kDelete;
    change.config.name = name;
    change.config.type = type;
    with_membership(index, [&](Membership& m, Turn& turn) { m.step(change, turn); });
    return last_request;
  }

  struct InFlightMessage {
    uint64_t due_us;
    size_t to;
    Addressing addressing;
    std::string bytes;
  };

  void post(size_t from, std::string_view address, NodeNumber member,
            const pb::PeerMessage& message) {
    for (size_t to = 0; to < nodes.size(); ++to) {
      if (nodes[to]->options.address != address || blocked_links.contains({from, to})) continue;
      if (random_below(100) < loss_percent) continue;
      in_flight_.push_back({now_us + random_below(delay_us),
                            to,
                            {member, nodes[from]->start_id},
                            message.SerializeAsString()});
      if (random_below(100) < loss_percent) in_flight_.push_back(in_flight_.back());
    }
  }

  void check_chosen(const Configuration& configuration) {
    if (configuration.epoch == 0) return;
    const auto [at, inserted] = chosen_checksums_.try_emplace(
        {configuration.cluster_id, configuration.epoch}, checksum(configuration));
    REQUIRE(at->second == checksum(configuration));
    const absl::Status valid = check_configuration(configuration);
    INFO(valid.message());
    REQUIRE(valid.ok());
  }

  void deliver_to_shard(Node& node, const Message& message, Turn& turn) {
    const auto use = [&](const std::shared_ptr<const Configuration>& configuration) {
      const bool same_cluster = node.configuration->cluster_id == configuration->cluster_id;
      REQUIRE((!same_cluster || node.configuration->epoch <= configuration->epoch));
      if (same_cluster && node.configuration->epoch < configuration->epoch)
        REQUIRE(can_follow(*node.configuration, *configuration));
      node.configuration = configuration;
      check_chosen(*configuration);
      node.membership->step(ConfigurationInUse{0, configuration->epoch}, turn);
    };
    if (const auto* chosen = std::get_if<ConfigurationChosen>(&message)) use(chosen->configuration);
    if (const auto* rejoined = std::get_if<NodeRejoined>(&message)) {
      node.number = rejoined->node;
      node.has_data = node.has_corruption = false;
      node.endpoints.clear();
      use(rejoined->configuration);
    }
    if (const auto* changed = std::get_if<ServiceLevelChanged>(&message)) {
      node.is_paused = changed->service != ServiceLevel::kNormal;
      node.is_clone = changed->service == ServiceLevel::kClone;
    }
    if (const auto* found = std::get_if<MemberEndpoints>(&message)) node.endpoints = found->members;
    if (const auto* clock = std::get_if<ClockStatus>(&message)) node.clock_ahead = clock->is_ahead;
    if (const auto* suspects = std::get_if<PeerHealth>(&message)) {
      node.suspected_nodes = suspects->suspected_nodes;
    }
    if (const auto* reply = std::get_if<BucketChangeReply>(&message)) {
      REQUIRE_FALSE(responses.contains(reply->op));
      responses[reply->op] = reply->error;
    }
  }

  ShardReport report(const Node& node) const {
    ShardReport report;
    report.epoch = node.configuration->epoch;
    report.is_paused = node.is_paused;
    report.has_data = node.has_data;
    report.has_corruption = node.has_corruption;
    for (uint32_t p = 0; p < node.configuration->partitions.size(); ++p) {
      const Partition& partition = node.configuration->partitions[p];
      for (uint8_t n = 1; n <= kMaxReplication; ++n) {
        const PlacementId id{n, uint16_t(p)};
        const auto next = node.configuration->next_owners(id, 0);
        const bool is_next = std::ranges::contains(next, node.number);
        if (is_next && node.can_catch_up)
          report.caught_up_vnodes.push_back({id, partition.sites[0].move_epoch});
      }
      const auto& draining = partition.draining_owners;
      if (std::ranges::contains(draining, node.number)) {
        report.drained_partitions.push_back(uint16_t(p));
      }
    }
    return report;
  }

  void step() {
    now_us += kStepUs;
    for (size_t i = 0; i < in_flight_.size();) {
      if (in_flight_[i].due_us > now_us) {
        ++i;
        continue;
      }
      const InFlightMessage sent = std::move(in_flight_[i]);
      in_flight_.erase(in_flight_.begin() + ptrdiff_t(i));
      pb::PeerMessage message;
      REQUIRE(message.ParseFromString(sent.bytes));
      with_membership(sent.to,
                      [&](Membership& m, Turn& turn) { m.step({sent.addressing, message}, turn); });
    }
    for (size_t i = 0; i < nodes.size(); ++i) {
      Node& node = *nodes[i];
      while (node.is_up() && !node.pending_commits.empty() &&
             node.pending_commits.front().due_us <= now_us) {
        const Commit commit = std::move(node.pending_commits.front());
        node.pending_commits.pop_front();
        node.disk.write(commit.batch);
        DiskEvent event;
        event.op = commit.op;
        with_membership(i, [&](Membership& m, Turn& turn) { m.step(event, turn); });
      }
      ++node.ticks;
      if (!node.is_up()) continue;
      if (node.ticks % 5 == 0) with_membership(i, [&](Membership& m, Turn& turn) { m.tick(turn); });
      if (node.ticks % 20 == 0) {
        with_membership(i, [&](Membership& m, Turn& turn) { m.step(report(node), turn); });
      }
    }
  }

  uint64_t random_state_;
  std::vector<InFlightMessage> in_flight_;
  std::map<std::pair<std::string, uint64_t>, uint64_t>
      chosen_checksums_;  // checksum by cluster ID and epoch
};

inline size_t count_owned(const Configuration& configuration, NodeNumber node) {
  size_t count = 0;
  for (const Partition& p : configuration.partitions) {
    count += size_t(std::count(p.sites[0].owners.begin(), p.sites[0].owners.end(), node));
  }
  return count;
}

// Grows the cluster to `size` members. n1 creates it, and the others join through n1.
inline void grow_to(MembershipHarness& harness, size_t size) {
  if (harness.nodes.empty()) harness.add_node("n1");
  while (harness.nodes.size() < size) {
    harness.add_node("n" + std::to_string(harness.nodes.size() + 1), {0});
  }
  REQUIRE(harness.run_until(60'000, [&] {
    if (!harness.is_settled()) return false;
    for (const auto& node : harness.nodes) {
      if (node->status() != MemberStatus::kUp) return false;
    }
    return true;
  }));
}

}  // namespace vordb::cluster::harness
