// Fuzzes a node with corrupt peer messages. Valid messages of every kind are mutated, from a seed,
// and tens of thousands are injected into one node (the victim). Rejected messages must have no
// effect, and accepted ones must not break the node: it never fails an assertion, never reuses a
// dot, keeps its clocks in range, creates no vnode for a non-member, serves its clients and can
// restart from its disk.
//
// Peers are not assumed to be Byzantine, so a plausible forged message is accepted. If such a
// message may legitimately stop service (it claims that this disk is a stale clone, that this vnode
// runs elsewhere, or that the configuration has changed), the node must only stay alive and
// respond.
#include <doctest/doctest.h>
#include <google/protobuf/stubs/logging.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "core/cluster/config/ring.h"
#include "core/cluster/join/bootstrap.h"
#include "core/storage/record_keys.h"
#include "core/types/redis/data/key_layout.h"
#include "core/types/redis/testing/redis_test_support.h"
#include "core/wire/sanitized_test.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"
#include "sim/histories/fuzz_target_checker_test.h"
#include "sim/histories/peer_message_fuzzer.h"
#include "sim/replay/seed_test.h"

namespace malicious_peer_test {

using namespace vordb;
using vordb::sim::ClusterHarness;
using vordb::sim::FuzzTargetChecker;
using vordb::sim::PeerMessageFuzzer;
using Kind = ClientReply::Kind;

namespace {

constexpr size_t kVictim = 0;
constexpr size_t kMaxSamples = 60;  // per message type
constexpr size_t kMaxWaiting = 32;
constexpr int kRounds = kSanitized ? 1 : 4;
constexpr int kMutations = 2500;    // per round
constexpr int kCheckInterval = 25;  // mutations between two checks of the victim

ClientRequest make_request(Operation operation, const std::string& bucket, const std::string& key) {
  ClientRequest request;
  request.operation = operation;
  request.bucket = bucket;
  request.key = key;
  request.value = "value of " + key;
  request.elements = {"e1", "e2"};
  request.amount = 3;
  return request;
}

std::string body_name(const pb::PeerMessage& message) {
  const auto* body = pb::PeerMessage::descriptor()->FindOneofByName("body");
  const auto* set = message.GetReflection()->GetOneofFieldDescriptor(message, body);
  if (set == nullptr) return "";
  if (!message.has_cluster_message()) return set->name();
  const pb::ClusterMessage& inner = message.cluster_message();
  const auto* kind = inner.GetReflection()->GetOneofFieldDescriptor(
      inner, pb::ClusterMessage::descriptor()->FindOneofByName("body"));
  return kind == nullptr ? "" : kind->name();
}

std::set<std::string> all_bodies() {
  std::set<std::string> names;
  for (const auto* type : {pb::PeerMessage::descriptor(), pb::ClusterMessage::descriptor()}) {
    const auto* body = type->FindOneofByName("body");
    for (int i = 0; i < body->field_count(); ++i) names.insert(body->field(i)->name());
  }
  names.erase("cluster_message");
  return names;
}

// Identifies one generation of the vnode for the message's placement.
std::string generation_key(const pb::PeerMessage& message, const pb::ReplicaId& replica) {
  return std::to_string(message.replication_n()) + " " + std::to_string(message.partition()) + " " +
         replica.SerializeAsString();
}

// A four-node cluster with buckets of every type and several replication factors. It runs a
// workload that produces every kind of peer message, and keeps samples of them.
class Cluster {
 public:
  Cluster() {
    for (int i = 0; i < 3; ++i) harness.add_node();
    harness.run_for(15'000);
    create("one", BucketType::kLww, 1, 1, 1);
    create("pair", BucketType::kOrswot, 2, 1, 1);
    create("strict", BucketType::kLww, 3, 2, 2);
    create("counts", BucketType::kPnCounter, 3, 1, 1);
    create("short", BucketType::kOrswot, 3, 1, 1, 2);
    create("cache", BucketType::kRedis, 3, 2, 2);  // its homes probe their peers
    run_workload("a");
    // Without deltas, data travels in pushes and later in gossip.
    harness.drop_filter = [](const pb::PeerMessage& m) { return m.has_delta() || m.has_gossip(); };
    run_workload("b");
    harness.run_for(1'500);
    harness.drop_filter = nullptr;
    harness.run_for(10'000);
    // A node that joins later receives a snapshot.
    harness.add_node();
    harness.run_for(40'000);
    run_workload("c");
    harness.run_for(2'000);
    for (size_t node = 0; node < harness.nodes(); ++node) harness.start_scrub(node);
    collect_samples();
    make_bootstrap_samples();
    make_handshake_sample();
    make_wake_sample();
    make_force_samples();
  }

  // One vnode per placement of every configuration that the victim has used. A forged configuration
  // may have fewer placements, but vnodes that lose their owners are not removed.
  uint32_t max_expected_vnodes() {
    const auto& since = configuration().replication_since;
    for (size_t i = 0; i < since.size(); ++i) {
      if (since[i] != 0) replications_.insert(i);
    }
    return uint32_t(replications_.size()) * configuration().ring_size;
  }
  const Configuration& configuration() const { return *victim().configuration(); }
  Shard& victim() const { return const_cast<ClusterHarness&>(harness).shard(kVictim); }

  ClusterHarness harness;
  std::map<std::string, std::vector<pb::PeerMessage>>
      samples;                            // by message type; not from the victim
  std::set<std::string> own_generations;  // of the victim's vnodes, taken from its messages

 private:
  void create(const std::string& name, BucketType type, uint8_t n, uint8_t w, uint8_t r,
              uint64_t ttl_seconds = 0) {
    ClientRequest request;
    request.operation = Operation::kCreateBucket;
    request.config.name = name;
    request.config.type = type;
    request.config.replication_n = n;
    request.config.write_quorum = w;
    request.config.read_quorum = r;
    request.config.ttl_seconds = ttl_seconds;
    const ClientId client = harness.submit(0, request);
    harness.run_for(3'000);
    REQUIRE(harness.reply(client) != nullptr);
    REQUIRE(harness.reply(client)->kind == Kind::kOk);
  }

  void run_workload(const std::string& prefix) {
    for (size_t node = 0; node < harness.nodes(); ++node) {
      for (int i = 0; i < 6; ++i) {
        const std::string key = prefix + std::to_string(node) + std::to_string(i);
        for (const auto& [operation, bucket] : std::vector<std::pair<Operation, std::string>>{
                 {Operation::kPut, "one"},
                 {Operation::kPut, "strict"},
                 {Operation::kSetAdd, "pair"},
                 {Operation::kSetRemove, "pair"},
                 {Operation::kSetAdd, "short"},
                 {Operation::kCounterIncrement, "counts"},
                 {Operation::kDelete, "counts"},
                 {Operation::kGet, "one"},
                 {Operation::kGet, "strict"},
                 {Operation::kSetMembers, "pair"}}) {
          ClientRequest request = make_request(operation, bucket, key);
          if (operation == Operation::kPut) request.request_token = "token " + bucket + key;
          harness.submit(node, request);
        }
        ClientRequest command =
            make_request(Operation::kRedisWrite, "cache", redis::stored_key(key));
        command.value = sim::encode_inline_commands("SADD k member");
        for (int copy = 0; copy < 2; ++copy) harness.submit(node, command);
        harness.run_for(50);
      }
      harness.submit(node, make_request(Operation::kListKeys, "one", ""));
      harness.submit(node, make_request(Operation::kRedisBroadcast, "", ""));
      harness.run_for(300);
    }
  }

  void collect_samples() {
    const NodeNumber own = harness.number(kVictim);
    for (size_t i = harness.sent_messages.size(); i > 0;
         --i) {  // newest first: current configuration
      pb::PeerMessage message;
      REQUIRE(message.ParseFromString(harness.sent_messages[i - 1].bytes));
      if (message.from_node() == own) {
        if (message.has_from_replica()) {
          own_generations.insert(generation_key(message, message.from_replica()));
        }
        continue;
      }
      auto& kept = samples[body_name(message)];
      if (kept.size() < kMaxSamples) kept.push_back(std::move(message));
    }
    harness.sent_messages.clear();
  }

  // The workload has no blocked clients.
  void make_wake_sample() {
    pb::PeerMessage message = samples.at("ack").front();
    message.mutable_wake()->set_waiter(1);
    samples["wake"].push_back(message);
  }

  // No member was ever unreachable, so the workload produced no handshake.
  void make_handshake_sample() {
    pb::PeerMessage message = samples.at("heartbeat").front();
    const pb::Heartbeat heartbeat = message.cluster_message().heartbeat();
    pb::Handshake* call = message.mutable_cluster_message()->mutable_handshake();
    call->set_address("n9:7001");
    *call->mutable_heartbeat() = heartbeat;
    call->set_nonce(1);
    call->add_member_addresses("n1:7001");
    samples["handshake"].push_back(std::move(message));
  }

  // The nonce is wrong, because these messages would otherwise end the victim's membership.
  void make_force_samples() {
    pb::PeerMessage message = samples.at("heartbeat").front();
    pb::ClusterMessage& body = *message.mutable_cluster_message();
    body.mutable_force_request()->set_reply_address("n2:7001");
    to_pb(configuration(), body.mutable_force_request()->mutable_configuration());
    samples["force_request"].push_back(message);
    to_pb(configuration(), body.mutable_force_report()->mutable_configuration());
    samples["force_report"].push_back(message);
    body.mutable_force_notice()->set_former_cluster(message.cluster());
    samples["force_notice"].push_back(message);
  }

  // This cluster was not bootstrapped from a member list, so build those messages by hand, as sent
  // by a non-member.
  void make_bootstrap_samples() {
    const std::string disk_id(16, 'd');
    const auto keep = [&](pb::ClusterMessage body) {
      pb::PeerMessage message;
      *message.mutable_cluster_message() = std::move(body);
      samples[body_name(message)].push_back(std::move(message));
    };
    pb::ClusterMessage body;
    pb::BootstrapHello* hello = body.mutable_bootstrap_hello();
    hello->set_node_id("n1");
    hello->set_disk_id(disk_id);
    hello->set_leader_disk_id(disk_id);
    hello->set_settings("initial_members = n1=n1:7001");
    hello->set_reply_address("n1:7001");
    keep(body);
    keep(cluster::make_bootstrap_rejection(body.bootstrap_hello(), "lost"));
    pb::DiscoveryProbe* call = body.mutable_discovery_probe();
    call->set_seed_address("n0:7001");
    call->set_node_id("n9");
    call->set_address("n9:7001");
    call->set_disk_id(disk_id);
    keep(body);
    pb::BootstrapEntry* entry = body.mutable_bootstrap_entry();
    entry->set_leader_disk_id(disk_id);
    to_pb(configuration(), entry->mutable_configuration());
    entry->set_reply_address("n1:7001");
    keep(body);
    body.mutable_bootstrap_stored()->set_leader_disk_id(disk_id);
    body.mutable_bootstrap_stored()->set_disk_id(disk_id);
    keep(body);
  }

  std::set<size_t> replications_;  // of all configurations that the victim has used
};

struct FuzzStats {
  uint64_t injected = 0;
  uint64_t rejected = 0;    // by schema validation or by a vnode
  uint64_t unparsable = 0;  // mutations that no longer parsed
  uint64_t served = 0;      // valid writes that were acknowledged and read back
  uint64_t failed = 0;
};

// Which messages a round may forge.
enum class Forgery { kDataOnly, kAny };

// The victim accepts a claim that one of its vnodes has a newer generation elsewhere, and stops
// serving.
bool fences_victim(const pb::PeerMessage& message, const Cluster& cluster) {
  for (const pb::ReplicaId& latest : message.announcement().fence()) {
    if (latest.node() == cluster.harness.number(kVictim) &&
        !cluster.own_generations.contains(generation_key(message, latest)))
      return true;
  }
  return false;
}

// Returns a new key in the default bucket, owned by the victim if possible.
std::string own_key(const Cluster& cluster, int count) {
  const Configuration& configuration = cluster.configuration();
  const NodeNumber own = cluster.harness.number(kVictim);
  for (int i = 0;; ++i) {
    std::string key = "genuine " + std::to_string(count) + " " + std::to_string(i);
    const uint16_t partition =
        cluster::partition_of(cluster::ring_hash(kDefaultLww, key), configuration.ring_size);
    const auto owners = configuration.owners({3, partition}, 0);
    if (i == 100 || std::ranges::contains(owners, own)) return key;
  }
}

void check_service(Cluster& cluster, Forgery forgery, int count, FuzzStats& stats) {
  ClusterHarness& harness = cluster.harness;
  const std::string key = own_key(cluster, count);
  const ClientReply* put = harness.execute(kVictim, make_request(Operation::kPut, "", key));
  const ClientReply* got = harness.execute(kVictim, make_request(Operation::kGet, "", key));
  const bool done = put && put->kind == Kind::kOk && got && got->kind == Kind::kValue &&
                    got->value == "value of " + key && put->timestamp_ms <= Hlc::kMaxMs;
  ++(done ? stats.served : stats.failed);
  if (forgery == Forgery::kDataOnly) {
    const std::string put_error = put ? put->error.message : "no response";
    const std::string get_error = got ? got->error.message : "no response";
    CHECK_MESSAGE(done, put_error, "; ", get_error);
  }
}

FuzzStats run_fuzzer(uint64_t seed, Forgery forgery, int mutations) {
  CAPTURE(seed);
  const google::protobuf::LogSilencer silence;  // suppresses invalid UTF-8 errors
  Cluster cluster;
  ClusterHarness& harness = cluster.harness;
  CHECK(harness.rejected_messages(kVictim) == 0);  // correct peers violate no constraint
  PeerMessageFuzzer fuzzer(seed);
  std::vector<std::string> bodies;
  for (const auto& [body, messages] : cluster.samples) {
    for (const pb::PeerMessage& message : messages) fuzzer.add_to_corpus(message);
    const bool is_cluster_message =
        all_bodies().contains(body) && messages.front().has_cluster_message();
    if (forgery == Forgery::kAny || !is_cluster_message) bodies.push_back(body);
  }
  FuzzTargetChecker checker(harness, kVictim);
  FuzzStats stats;
  std::vector<ClientId> waiting;
  for (int i = 0; i < mutations; ++i) {
    const std::string& body = bodies[fuzzer.chooser().below(bodies.size())];
    const auto& messages = cluster.samples.at(body);
    pb::PeerMessage message = messages[fuzzer.chooser().below(messages.size())];
    if (!fuzzer.mutate(&message)) {
      ++stats.unparsable;
      continue;
    }
    if (forgery == Forgery::kDataOnly &&
        (message.has_cluster_message() || fences_victim(message, cluster)))
      continue;
    const uint64_t before = harness.rejected_messages(kVictim);
    stats.injected += harness.inject(kVictim, message);
    stats.rejected += harness.rejected_messages(kVictim) != before;
    if (i % kCheckInterval != 0) continue;
    // Start requests that wait for peers, so that forged responses can match their operation IDs.
    std::vector<uint64_t> operations;
    for (const auto& [operation, bucket] :
         std::vector<std::pair<Operation, std::string>>{{Operation::kPut, "strict"},
                                                        {Operation::kListKeys, "one"},
                                                        {Operation::kGet, "pair"},
                                                        {Operation::kGet, "strict"}}) {
      // A forged message can stall them until they time out. Too many would overload the node.
      std::erase_if(waiting, [&](ClientId client) { return harness.reply(client) != nullptr; });
      if (waiting.size() < kMaxWaiting)
        waiting.push_back(harness.submit(kVictim, make_request(operation, bucket, "w")));
    }
    for (const ClusterHarness::SentMessage& sent : harness.sent_messages) {
      pb::PeerMessage request;
      if (sent.from != kVictim || !request.ParseFromString(sent.bytes)) continue;
      if (request.has_list()) operations.push_back(request.list().origin().op());
      if (request.has_read()) operations.push_back(request.read().origin().op());
      if (request.has_mutate()) operations.push_back(request.mutate().origin().op());
    }
    fuzzer.set_operations(std::move(operations));
    harness.run_for(kTickMs);
    check_service(cluster, forgery, i, stats);
    checker.check(cluster.max_expected_vnodes());
  }
  harness.run_for(15'000);
  for (const ClientId client : waiting) CHECK(harness.reply(client) != nullptr);
  const absl::Status restarted = harness.restart(kVictim);
  CHECK_MESSAGE(restarted.ok(), restarted.message());
  if (restarted.ok()) {
    harness.run_for(1'000);
    checker.check(cluster.max_expected_vnodes());
  }
  return stats;
}

void check_coverage(const FuzzStats& stats, const std::string& label) {
  MESSAGE(label, ": ", stats.injected, " injected, ", stats.rejected, " rejected, ",
          stats.unparsable, " unparsable, ", stats.served, " valid requests served, ", stats.failed,
          " failed");
  CHECK(stats.rejected > stats.injected / 20);
  CHECK(stats.injected - stats.rejected > stats.injected / 20);
  CHECK(stats.served > 0);
}

}  // namespace

TEST_CASE("malicious peer: the samples cover every message type") {
  Cluster cluster;
  for (const std::string& body : all_bodies()) {
    CAPTURE(body);
    CHECK(cluster.samples[body].size() > 0);
  }
  CHECK(cluster.harness.rejected_messages(kVictim) == 0);
}

TEST_CASE("malicious peer: fuzzed data messages neither break a node nor stop its service") {
  for (int round = 0; round < kRounds; ++round) {
    check_coverage(run_fuzzer(uint64_t(round) + 1, Forgery::kDataOnly, kMutations), "fixed seed");
  }
}

TEST_CASE("malicious peer: no fuzzed message of any type breaks a node") {
  for (int round = 0; round < kRounds; ++round) {
    check_coverage(run_fuzzer(uint64_t(round) + 101, Forgery::kAny, kMutations), "fixed seed");
  }
}

TEST_CASE("malicious peer: fuzzing from the test seed breaks no node") {
  const uint64_t first = sim::first_test_seed();
  check_coverage(run_fuzzer(first, Forgery::kDataOnly, kMutations), "test seed");
  check_coverage(run_fuzzer(first + 1, Forgery::kAny, kMutations), "test seed");
}

// VORDB_HOSTILE sets the number of rounds. VORDB_HOSTILE_SEED overrides the first seed.
TEST_CASE("malicious peer: long run configured by the environment") {
  const uint64_t rounds = sim::number_from_environment("VORDB_HOSTILE", 0, 1);
  if (rounds == 0) return;
  const uint64_t begin = sim::number_from_environment("VORDB_HOSTILE_SEED", sim::first_test_seed());
  for (uint64_t seed = begin; seed - begin < rounds; ++seed) {
    CAPTURE(seed);
    run_fuzzer(seed, seed % 2 == 0 ? Forgery::kDataOnly : Forgery::kAny, kMutations);
  }
}

}  // namespace malicious_peer_test
