// vordb-request-cost: serves requests on one thread so that a profiler can count the instructions
// per request. It covers decoding, the shard, an in-memory disk, peer messages and encoding the
// response. There are no sockets, threads or real clocks, so the count is deterministic.
//
//   valgrind --tool=callgrind --toggle-collect=on_first_node vordb-request-cost put
#include <algorithm>
#include <cstdio>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/base/message_arena.h"
#include "core/base/tick.h"
#include "core/cluster/config/configuration.h"
#include "core/env/testing/null_env.h"
#include "core/shard/shard.h"
#include "core/vnode/testing/memory_disk.h"
#include "core/wire/client_codec.h"
#include "core/wire/peer_wire.h"
#include "properties/request_cost/request_cost.h"
#include "proto/client.pb.h"
#include "proto/peer.pb.h"

#if __has_include(<valgrind/callgrind.h>)
#include <valgrind/callgrind.h>
#else
#define CALLGRIND_START_INSTRUMENTATION
#endif

// The profiler selects these functions by name. They wrap the work of the node that serves the
// clients, and the work of all other nodes.
extern "C" {
[[gnu::noinline]] void on_first_node(const std::function<void()>& work) { work(); }
[[gnu::noinline]] void on_other_nodes(const std::function<void()>& work) { work(); }
}

namespace vordb {
namespace {

// The number of requests per turn. Their mutations share a commit.
constexpr uint32_t kRequestsPerTurn = 32;
constexpr uint32_t kKeys = 1000;
constexpr size_t kValueBytes = 100;
constexpr char kBucket[] = "database";
// Simulated time for the nodes to bootstrap the cluster and exchange their initial state.
constexpr uint64_t kWarmUpMs = 60'000;

class Cluster;

class Node : Clock, NullNetwork, Random, NullTelemetry {
 public:
  Node(Cluster& cluster, NodeOptions options)
      : cluster_(cluster),
        env_{*this, *this, disk_, *this, *this},
        options_(std::move(options)),
        shard_(0, options_),
        random_(uint64_t(options_.address.back())) {
    const absl::Status started = shard_.start(env_);
    VORDB_ASSERT(started.ok(), "a node must start on an empty disk");
  }

  void submit(const std::string& bytes) {
    ClientRequest request;
    uint32_t request_id = 0;
    const auto error = codec_.decode(bytes, &request_id, &request);
    VORDB_ASSERT(!error, "a generated request must decode");
    request.client = ++submitted_;
    request.connection = 1 + submitted_ % kRequestsPerTurn;
    shard_.submit(std::move(request), env_);
  }

  void receive(const Addressing& delivery, const std::string& bytes) {
    auto* message = arena_.make<pb::PeerMessage>(bytes.size());
    const absl::Status read = read_peer_message(bytes, message);
    VORDB_ASSERT(read.ok(), "a peer message must decode");
    shard_.on_peer_message(delivery, *message, env_);
  }

  // Returns false if the node is idle until the next message or request.
  bool step() {
    if (shard_.turn_has_work()) shard_.end_turn(env_);
    if (disk_.pending_batches() > 0) {
      shard_.on_disk(disk_.make_durable(), env_);
      return true;
    }
    std::vector<DiskEvent> reads = disk_.take_reads();
    for (DiskEvent& read : reads) shard_.on_disk(std::move(read), env_);
    out_.clear();
    return !reads.empty();
  }

  void tick() { shard_.tick(env_); }
  const std::string& address() const { return options_.address; }
  uint64_t responses() const { return responses_; }
  bool has_all_members(size_t count) const {
    const auto configuration = shard_.configuration();
    return configuration->members.size() == count && shard_.service() == ServiceLevel::kNormal;
  }

 private:
  uint64_t wall_ms() override;
  uint64_t monotonic_us() override;
  uint64_t next() override { return random_ += 0x9e3779b97f4a7c15; }

  void reply(ClientId client, ClientReply&& reply) override {
    VORDB_ASSERT(
        reply.kind != ClientReply::Kind::kError && reply.kind != ClientReply::Kind::kNotFound,
        "every request must succeed");
    codec_.encode(uint32_t(client), "key-0000", std::move(reply), &out_);
    ++responses_;
  }
  void send(NodeNumber to, const pb::PeerMessage& message) override { send_all({&to, 1}, message); }
  void send_all(std::span<const NodeNumber> to, const pb::PeerMessage& message) override;
  void send_to(std::string_view address, const pb::PeerMessage& message) override;
  void set_peers(const PeerDirectory& peers) override { peers_ = peers; }
  void send_local(Envelope&&) override {
    VORDB_ASSERT(false, "a node with one shard must not send local messages");
  }

  Cluster& cluster_;
  sim::MemoryDisk disk_;
  Env env_;
  const NodeOptions options_;
  Shard shard_;
  ClientCodec codec_;
  MessageArena arena_{4096};  // as in a real peer connection
  PeerDirectory peers_;
  std::string out_;
  uint64_t random_;  // seeded differently on each node
  uint64_t submitted_ = 0;
  uint64_t responses_ = 0;
};

// Nodes connected by a network without latency. Clients send their requests to the first node.
class Cluster {
 public:
  Cluster(uint32_t nodes, uint8_t write_quorum) {
    NodeOptions options;
    options.default_quorums = {write_quorum, 1};
    std::vector<std::string> members;
    for (uint32_t i = 1; i <= nodes; ++i) {
      members.push_back("node" + std::to_string(i) + "=127.0.0.1:" + std::to_string(7000 + i));
    }
    if (nodes > 1) options.initial_members = members;
    for (uint32_t i = 1; i <= nodes; ++i) {
      options.node_id = "node" + std::to_string(i);
      options.address = "127.0.0.1:" + std::to_string(7000 + i);
      nodes_.push_back(std::make_unique<Node>(*this, options));
    }
    run_until_idle();
    if (nodes > 1) advance_time(kWarmUpMs);
    for (const auto& node : nodes_)
      VORDB_ASSERT(node->has_all_members(nodes), "the cluster must be fully serving after warm-up");
  }

  void serve(const std::vector<std::string>& requests, uint32_t count) {
    for (uint32_t i = 0; i < count; ++i) {
      run(*nodes_.front(), [&](Node& node) { node.submit(requests[i % requests.size()]); });
      if (i % kRequestsPerTurn == kRequestsPerTurn - 1) {
        run_until_idle();
        advance_time(1);
      }
    }
    run_until_idle();
  }

  void advance_time(uint64_t ms) {
    for (; ms > 0; --ms) {
      now_us_ += 1000;
      if (nodes_.size() == 1 || now_us_ / 1000 % kTickMs != 0) continue;
      for (const auto& node : nodes_) run(*node, [](Node& target) { target.tick(); });
      run_until_idle();
    }
  }

  void create_bucket(const char* type) {
    pb::Request request;
    request.mutable_create_bucket()->mutable_config()->set_name(kBucket);
    request.mutable_create_bucket()->mutable_config()->set_type(type);
    serve({request.SerializeAsString()}, 1);
    advance_time(5'000);
  }

  // Creates a set on all three nodes, and deletes it while the third receives no messages.
  void miss_deletion(uint32_t elements) {
    create_bucket("orswot");
    pb::Request request;
    for (uint32_t i = 1; i <= elements; ++i) {
      request.mutable_set_add()->add_elements("element-" + std::to_string(i));
      if (i % 1000 != 0 && i != elements) continue;
      request.mutable_set_add()->set_bucket(kBucket);
      request.mutable_set_add()->set_key("set");
      request.mutable_set_add()->set_w(3);
      serve({request.SerializeAsString()}, 1);
      request.Clear();
    }
    unreachable_ = nodes_.back().get();
    request.mutable_delete_()->set_bucket(kBucket);
    request.mutable_delete_()->set_key("set");
    serve({request.SerializeAsString()}, 1);
    advance_time(10'000);
    unreachable_ = nullptr;
  }

  // Makes all later work of the nodes visible to the profiler.
  void begin_measurement() {
    measured_ = true;
    CALLGRIND_START_INSTRUMENTATION;  // with --instr-atstart=no, the warm-up is much faster
  }
  uint64_t responses() const { return nodes_.front()->responses(); }
  uint64_t now_us() const { return now_us_; }

  void send(std::string_view address, const Addressing& delivery, std::string bytes) {
    const auto has_address = [&](const auto& node) { return node->address() == address; };
    const auto found = std::find_if(nodes_.begin(), nodes_.end(), has_address);
    if (found == nodes_.end()) return;  // not started yet
    if (found->get() == unreachable_) return;
    messages_.push_back({found->get(), delivery, std::move(bytes)});
  }

 private:
  struct Sent {
    Node* to;
    Addressing delivery;
    std::string bytes;
  };

  template <typename Work>
  void run(Node& node, Work&& work) {
    if (!measured_) return work(node);
    const std::function<void()> counted = [&] { work(node); };
    if (&node == nodes_.front().get()) {
      on_first_node(counted);
    } else {
      on_other_nodes(counted);
    }
  }

  // Runs until no work remains. The messages of one turn are delivered together, as over a
  // connection.
  void run_until_idle() {
    bool progressed = true;
    while (progressed) {
      progressed = !messages_.empty();
      for (Sent& sent : std::exchange(messages_, {})) {
        run(*sent.to, [&](Node& node) { node.receive(sent.delivery, sent.bytes); });
      }
      for (const auto& node : nodes_) {
        run(*node, [&](Node& target) {
          while (target.step()) progressed = true;
        });
      }
      progressed = progressed || !messages_.empty();
    }
  }

  std::vector<std::unique_ptr<Node>> nodes_;
  std::vector<Sent> messages_;
  const Node* unreachable_ = nullptr;
  uint64_t now_us_ = 1;
  bool measured_ = false;
};

uint64_t Node::wall_ms() { return 1'700'000'000'000 + cluster_.now_us() / 1000; }
uint64_t Node::monotonic_us() { return cluster_.now_us(); }
void Node::send_all(std::span<const NodeNumber> to, const pb::PeerMessage& message) {
  const std::string bytes = message.SerializeAsString();
  for (const NodeNumber node : to)
    cluster_.send(peers_.addresses.at(node), {node, peers_.start_id}, bytes);
}
void Node::send_to(std::string_view address, const pb::PeerMessage& message) {
  cluster_.send(address, {0, peers_.start_id}, message.SerializeAsString());
}

// Returns the words of a Redis command on `key`, or nothing if `name` is not a measured command.
// The score changes with each `round` over the keys, because an unchanged one is not written.
std::vector<std::string> redis_command(std::string_view name, const std::string& key,
                                       uint32_t round) {
  const std::string value(kValueBytes, 'v');
  if (name == "GET" || name == "INCR" || name == "RPOP") return {std::string(name), key};
  if (name == "SET") return {"SET", key, value};
  if (name == "SETEX") return {"SETEX", key, "3600", value};
  if (name == "HSET") return {"HSET", key, "field", value};
  if (name == "LPUSH") return {"LPUSH", key, value};
  if (name == "ZADD") return {"ZADD", key, std::to_string(round), "member"};
  return {};
}

std::string encode_request(std::string_view operation, uint32_t number) {
  const std::string key = "key-" + std::to_string(10000 + number % kKeys);
  pb::Request request;
  request.set_request_id(number % kKeys);
  if (const std::vector<std::string> words = redis_command(operation, key, number / kKeys);
      !words.empty()) {
    request.mutable_redis()->set_bucket(kBucket);
    request.mutable_redis()->set_key(key);
    std::string& commands = *request.mutable_redis()->mutable_commands();
    absl::StrAppend(&commands, "*", words.size(), "\r\n");
    for (const std::string& word : words)
      absl::StrAppend(&commands, "$", word.size(), "\r\n", word, "\r\n");
  } else if (operation == "get") {
    request.mutable_get()->set_key(key);
  } else if (operation == "put") {
    request.mutable_put()->set_key(key);
    request.mutable_put()->set_value(std::string(kValueBytes, 'v'));
  } else if (operation == "increment") {
    request.mutable_counter_increment()->set_key(key);
  } else {
    request.mutable_set_add()->set_key(key);
    request.mutable_set_add()->set_element("element");
  }
  return request.SerializeAsString();
}

std::vector<std::string> requests_of(std::string_view operation) {
  std::vector<std::string> requests;
  requests.reserve(2 * kKeys);
  for (uint32_t number = 0; number < 2 * kKeys; ++number)
    requests.push_back(encode_request(operation, number));
  return requests;
}

}  // namespace
}  // namespace vordb

int main(int count, char** arguments) {
  const std::string operation = count >= 2 ? arguments[1] : "";
  if (uint32_t elements = 0;
      operation == "repair" && count == 3 && absl::SimpleAtoi(arguments[2], &elements)) {
    vordb::Cluster cluster(3, 1);
    cluster.miss_deletion(elements);
    cluster.begin_measurement();
    cluster.advance_time(10'000);
    return 0;
  }
  const std::string nodes = count >= 3 ? arguments[2] : "1";
  const std::string write_quorum = count >= 4 ? arguments[3] : "1";
  const bool is_redis = !vordb::redis_command(operation, "", 0).empty();
  const bool is_known = is_redis || operation == "get" || operation == "put" ||
                        operation == "increment" || operation == "set_add";
  if (!is_known || count > 4 || (nodes != "1" && nodes != "3") ||
      (write_quorum != "1" && write_quorum != "2")) {
    std::fprintf(stderr,
                 "usage: vordb-request-cost get|put|increment|set_add|GET|SET|SETEX|INCR|HSET|"
                 "LPUSH|RPOP|ZADD [NODES: 1|3 [W: 1|2]]\n"
                 "       vordb-request-cost repair ELEMENTS\n");
    return 2;
  }
  const std::vector<std::string> requests = vordb::requests_of(operation);
  vordb::Cluster cluster(nodes == "3" ? 3 : 1, write_quorum == "2" ? 2 : 1);
  // On three nodes, two thirds of the Redis commands are forwarded to the home of their key.
  if (is_redis) cluster.create_bucket("redis");
  // Warm up, because the first access to a key costs more than later ones.
  const std::string write = operation == "get" ? "put" : operation == "GET" ? "SET" : operation;
  if (operation == "RPOP")  // no list becomes empty
    cluster.serve(vordb::requests_of("LPUSH"), vordb::kMeasuredRequests + 3 * vordb::kKeys);
  cluster.serve(vordb::requests_of(write), 2 * vordb::kKeys);
  cluster.begin_measurement();
  cluster.serve(requests, vordb::kMeasuredRequests);
  std::printf("%llu requests served\n", static_cast<unsigned long long>(cluster.responses()));
}
