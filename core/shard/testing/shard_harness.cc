#include "core/shard/testing/shard_harness.h"

#include "core/base/assert.h"

namespace vordb::sim {

// Implements the parts of the Env other than the clock and the disk.
class ShardHarness::FakeEnv : public Network, public Random, public Telemetry {
 public:
  explicit FakeEnv(ShardHarness& harness) : harness_(harness) {}

  void send(NodeNumber, const pb::PeerMessage&) override {
    VORDB_ASSERT(false, "a single node must not send peer messages");
  }
  void send_to(std::string_view, const pb::PeerMessage&) override {
    VORDB_ASSERT(false, "a single node must not send peer messages");
  }
  void set_peers(const PeerDirectory&) override {}
  void reply_to_operator(ClusterChangeReply&& reply) override {
    VORDB_ASSERT(!reply.error, "cluster change failed");
  }
  void send_local(Envelope&& envelope) override {
    harness_.messages_.emplace_back(envelope.to, std::move(envelope.message));
  }
  void reply(ClientId client, ClientReply&& reply) override {
    const bool first = harness_.replies_.emplace(client, std::move(reply)).second;
    VORDB_ASSERT(first && client < harness_.next_client_,
                 "duplicate reply, or reply to an unknown request");
  }

  uint64_t next() override { return last_ += 0x9e3779b97f4a7c15; }

  void record_received(ActorKind, uint8_t) override {}
  void record_sent(ActorKind, uint8_t) override {}
  void record_transition(ActorKind, uint8_t) override {}
  void record_violation(std::string_view) override {}
  void log(LogLevel, std::string_view) override {}

 private:
  ShardHarness& harness_;
  uint64_t last_ = 0;
};

NodeOptions ShardHarness::small_node_options(uint16_t shards) {
  NodeOptions options;
  options.ring_size = 8;
  options.column_families = 4;
  options.shards = shards;
  options.sync_interval_ms = 100;
  options.ttl_sweep_interval_ms = 200;
  return options;
}

ShardHarness::ShardHarness(NodeOptions options)
    : options_(std::move(options)),
      fake_env_(std::make_unique<FakeEnv>(*this)),
      env_{clock_, *fake_env_, disk_, *fake_env_, *fake_env_} {
  const absl::Status started = start();
  VORDB_ASSERT(started.ok(), "node failed to start on an empty disk");
}

ShardHarness::~ShardHarness() = default;

absl::Status ShardHarness::start() {
  shards_.clear();
  for (uint16_t index = 0; index < options_.shards; ++index) {
    Shard& shard = shards_.emplace_back(index, options_);
    if (absl::Status status = shard.start(env_); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status ShardHarness::try_restart() {
  disk_.crash();
  messages_.clear();
  return start();
}

void ShardHarness::restart() {
  const absl::Status started = try_restart();
  VORDB_ASSERT(started.ok(), "node failed to restart");
}

// The shards share one disk, so each completion is routed to the shard of its actor.
uint16_t ShardHarness::shard_of(const ActorId& actor) const {
  switch (actor.kind) {
    case ActorKind::kMembership:
      return 0;
    case ActorKind::kCoordinator:
      return actor.shard;
    case ActorKind::kVnode:
      return uint16_t(actor.placement.partition % options_.shards);
  }
  return 0;
}

ClientId ShardHarness::submit(ClientRequest request, uint16_t shard) {
  request.client = next_client_++;
  const ClientId client = request.client;
  shards_[shard].submit(std::move(request), env_);
  return client;
}

ClientReply ShardHarness::execute(ClientRequest request, uint16_t shard) {
  const ClientId client = submit(std::move(request), shard);
  run_until_idle();
  VORDB_ASSERT(has_reply(client), "request has no reply after run_until_idle()");
  return replies_.at(client);
}

void ShardHarness::change_user(UserChange change) {
  shards_[0].change_cluster({ClusterChange::Kind::kUser, 0, "", false, std::move(change)}, env_);
}

void ShardHarness::flush() {
  for (Shard& shard : shards_) shard.end_turn(env_);
}

bool ShardHarness::step() {
  flush();
  if (!messages_.empty()) {
    auto [to, message] = std::move(messages_.front());
    messages_.pop_front();
    const uint16_t target = shard_of(to);
    shards_[target].on_message({to, std::move(message)}, env_);
    return true;
  }
  std::vector<DiskEvent> events;
  if (disk_.pending_batches() > 0) {
    events.push_back(disk_.make_durable());
  } else {
    events = disk_.take_reads();
  }
  for (DiskEvent& event : events) {
    const uint16_t target = shard_of(event.actor);
    shards_[target].on_disk(std::move(event), env_);
  }
  return !events.empty();
}

void ShardHarness::run_until_idle() {
  while (step()) {
  }
}

void ShardHarness::run_for(uint64_t ms) {
  for (uint64_t elapsed_ms = 0; elapsed_ms < ms; elapsed_ms += kTickMs) {
    advance(kTickMs);
    for (Shard& shard : shards_) shard.tick(env_);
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
