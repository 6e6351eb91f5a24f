// A ClusterHarness with sites, and with requests and operator commands that run to their end.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "core/cluster/config/configuration.h"
#include "core/types/redis/commands/program.h"
#include "core/types/redis/testing/redis_test_support.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"

namespace vordb::sim::sites_harness {

using Kind = ClusterChange::Kind;
inline constexpr int kKeys = 32;  // enough for every partition

inline ClientRequest make_request(Operation operation, const std::string& key,
                                  const std::string& bucket = "") {
  ClientRequest request;
  request.operation = operation;
  request.bucket = bucket;
  request.key = key;
  if (operation == Operation::kPut) request.value = "value";
  return request;
}

struct Sites : ClusterHarness {
  // Each character is a node, and the name of its site.
  explicit Sites(const std::string& layout, void (*configure)(NodeOptions&) = nullptr) {
    if (configure) configure(options);
    for (const char site : layout) add(site);
    run_for(20'000);
  }
  void add(char site) {
    sites += site;
    options.site = std::string(1, site);
    add_node();
    run_for(2'000);
  }

  void cut_wan() {
    link_filter = [this](size_t from, size_t to, const pb::PeerMessage&) {
      return sites[from] != sites[to];
    };
  }
  void drop_wan_data() {
    link_filter = [this](size_t from, size_t to, const pb::PeerMessage& m) {
      return sites[from] != sites[to] && carries_data(m);
    };
  }
  void heal() {
    link_filter = nullptr;
    run_for(20'000);
  }

  ClientReply run(size_t node, ClientRequest request) {
    const ClientId client = submit(node, std::move(request));
    for (settle(); !reply(client);) run_for(kTickMs);
    return *reply(client);
  }
  bool succeeds(size_t node, ClientRequest request) {
    return run(node, std::move(request)).kind != ClientReply::Kind::kError;
  }
  void create_bucket(const BucketConfig& config) {
    ClientRequest request = make_request(Operation::kCreateBucket, "");
    request.config = config;
    REQUIRE(succeeds(0, request));
    run_for(15'000);
  }
  // Runs the operation on kKeys keys, and counts the replies of this kind.
  int count(size_t node, Operation operation, ClientReply::Kind kind,
            const std::string& bucket = "") {
    int found = 0;
    for (int key = 0; key < kKeys; ++key)
      found += run(node, make_request(operation, std::to_string(key), bucket)).kind == kind;
    return found;
  }
  void write_keys(size_t node, const std::string& bucket = "") {
    REQUIRE(count(node, Operation::kPut, ClientReply::Kind::kOk, bucket) == kKeys);
  }
  int present_keys(size_t node, const std::string& bucket = "") {
    return count(node, Operation::kGet, ClientReply::Kind::kValue, bucket);
  }

  // Returns a request for Redis database 0. The second word of `command` is its key.
  static ClientRequest redis_request(const std::string& command) {
    ClientRequest request;
    request.value = encode_inline_commands(command);
    request.operation = redis::Program(request.value).runs_as_mutation() ? Operation::kRedisWrite
                                                                         : Operation::kRedisRead;
    request.bucket = "redis-0";
    const size_t begin = command.find(' ') + 1;
    request.key = redis::stored_key(command.substr(begin, command.find(' ', begin) - begin));
    return request;
  }
  // Returns the reply in RESP form, or the message of the error.
  std::string redis(size_t node, const std::string& command) {
    const ClientReply result = run(node, redis_request(command));
    return result.value + result.error.message;
  }
  void create_database(uint8_t quorum = 1) {
    create_bucket({"redis-0", BucketType::kRedis, 0, 3, quorum, quorum});
  }

  // Returns the message of the error, or an empty string.
  std::string change(size_t node, ClusterChange request) {
    request.request = ++last_request;
    for (change_cluster(node, request); !change_replies.contains(last_request);) run_for(kTickMs);
    return change_replies[last_request] ? change_replies[last_request]->message : "";
  }
  std::string force(size_t node, const std::string& site, bool accept_loss = true) {
    return change(node, {.kind = Kind::kForce, .accept_loss = accept_loss, .site = site});
  }
  void destroy(char site) {
    for (size_t node = 0; node < nodes(); ++node) {
      if (sites[node] == site) stop(node);
    }
    run_for(10'000);
  }
  const Configuration& configuration(size_t node) { return *shard(node).configuration(); }

  std::string sites;
  uint64_t last_request = 0;
};

}  // namespace vordb::sim::sites_harness
