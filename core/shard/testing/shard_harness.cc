#include "core/shard/testing/shard_harness.h"

#include "core/base/assert.h"

namespace vordb::sim {

ShardHarness::ShardHarness(NodeOptions options) {
  create_node(std::move(options));
  restart();
}

void ShardHarness::on_send(size_t, std::optional<size_t>, const Addressing&,
                           const pb::PeerMessage&) {
  VORDB_ASSERT(false, "a single node must not send peer messages");
}

void ShardHarness::on_change_reply(ClusterChangeReply&& reply) {
  VORDB_ASSERT(!reply.error, "cluster change failed");
}

void ShardHarness::restart() {
  const absl::Status started = try_restart();
  VORDB_ASSERT(started.ok(), "node failed to start");
}

const ClientReply& ShardHarness::reply(ClientId client) const {
  VORDB_ASSERT(has_reply(client), "request has no reply");
  return *TestCluster::reply(client);
}

ClientReply ShardHarness::execute(ClientRequest request, uint16_t shard) {
  const ClientId client = submit(std::move(request), shard);
  run_until_idle();
  return reply(client);
}

void ShardHarness::change_user(UserChange change) {
  shard().change_cluster({ClusterChange::Kind::kUser, 0, "", false, std::move(change)}, env());
}

bool ShardHarness::step() {
  flush();
  if (deliver_local(0)) return true;
  std::vector<DiskEvent> events;
  if (disk().pending_batches() > 0) {
    events.push_back(disk().make_durable());
  } else {
    events = disk().take_reads();
  }
  for (DiskEvent& event : events) deliver(0, std::move(event));
  return !events.empty();
}

void ShardHarness::run_until_idle() {
  while (step()) {
  }
}

void ShardHarness::run_for(uint64_t ms) {
  for (uint64_t elapsed_ms = 0; elapsed_ms < ms; elapsed_ms += kTickMs) {
    advance(kTickMs);
    tick(0);
    run_until_idle();
  }
}

namespace {

ClientRequest make_request(Operation operation, const std::string& key, const std::string& bucket) {
  ClientRequest request;
  request.operation = operation;
  request.key = key;
  request.bucket = bucket;
  return request;
}

}  // namespace

ClientReply ShardHarness::put(const std::string& key, const std::string& value,
                              const std::string& bucket) {
  ClientRequest request = make_request(Operation::kPut, key, bucket);
  request.value = value;
  return execute(std::move(request));
}

ClientReply ShardHarness::get(const std::string& key, const std::string& bucket) {
  return execute(make_request(Operation::kGet, key, bucket));
}

ClientReply ShardHarness::erase(const std::string& key, const std::string& bucket,
                                const std::string& context) {
  ClientRequest request = make_request(Operation::kDelete, key, bucket);
  request.context = context;
  return execute(std::move(request));
}

ClientReply ShardHarness::add(const std::string& key, std::vector<std::string> elements,
                              const std::string& bucket) {
  ClientRequest request = make_request(Operation::kSetAdd, key, bucket);
  request.elements = std::move(elements);
  return execute(std::move(request));
}

ClientReply ShardHarness::remove(const std::string& key, std::vector<std::string> elements,
                                 const std::string& bucket, const std::string& context) {
  ClientRequest request = make_request(Operation::kSetRemove, key, bucket);
  request.elements = std::move(elements);
  request.context = context;
  return execute(std::move(request));
}

ClientReply ShardHarness::members(const std::string& key, const std::string& bucket) {
  return execute(make_request(Operation::kSetMembers, key, bucket));
}

ClientReply ShardHarness::increment(const std::string& key, int64_t amount,
                                    const std::string& bucket) {
  const Operation operation =
      amount < 0 ? Operation::kCounterDecrement : Operation::kCounterIncrement;
  ClientRequest request = make_request(operation, key, bucket);
  request.amount = amount < 0 ? uint64_t(-amount) : uint64_t(amount);
  return execute(std::move(request));
}

ClientReply ShardHarness::counter_value(const std::string& key, const std::string& bucket) {
  return execute(make_request(Operation::kCounterValue, key, bucket));
}

ClientReply ShardHarness::create_bucket(const std::string& bucket, BucketType type,
                                        uint64_t ttl_seconds, uint8_t write_quorum) {
  ClientRequest request;
  request.operation = Operation::kCreateBucket;
  request.config.name = bucket;
  request.config.type = type;
  request.config.ttl_seconds = ttl_seconds;
  request.config.write_quorum = write_quorum;
  return execute(std::move(request));
}

ClientReply ShardHarness::drop_bucket(const std::string& bucket) {
  ClientRequest request;
  request.operation = Operation::kDeleteBucket;
  request.bucket = bucket;
  return execute(std::move(request));
}

}  // namespace vordb::sim
