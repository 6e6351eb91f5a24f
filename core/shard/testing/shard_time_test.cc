// Single-node tests for expiry and causal contexts across restarts and clock changes. A key that
// was read as expired stays expired, and a TTL elapses even if the wall clock is set back. A causal
// context covers the data that its client read, regardless of restarts.
#include <doctest/doctest.h>

#include "core/cluster/config/configuration.h"
#include "core/shard/testing/shard_harness.h"
#include "core/storage/causal_token.h"

namespace shard_time_test {

using namespace vordb;
using vordb::sim::is_rejected;
using vordb::sim::ShardHarness;
using Kind = ClientReply::Kind;
using Names = std::vector<std::string>;

namespace {

constexpr uint64_t kHourMs = 3'600'000;

ClientRequest key_request(Operation operation, const std::string& key, const std::string& bucket) {
  ClientRequest request;
  request.operation = operation;
  request.key = key;
  request.bucket = bucket;
  return request;
}

Names keys_of(ShardHarness& harness, const std::string& bucket) {
  return harness.execute(key_request(Operation::kListKeys, "", bucket)).items;
}

// A node with one key of each type, 3.1 s after they were written with a TTL of 3 s. The TTL is
// longer than the lead of the HLC upper bound.
struct Expired {
  Expired() {
    harness.create_bucket("lww", BucketType::kLww, 3);
    harness.create_bucket("set", BucketType::kOrswot, 3);
    harness.create_bucket("counter", BucketType::kPnCounter, 3);
    harness.put("k", "v", "lww");
    harness.add("k", {"e"}, "set");
    harness.increment("k", 1, "counter");
    harness.advance(3'100);
  }
  ShardHarness harness;
};

}  // namespace

TEST_CASE("expiry: a response that exposes an expiry waits until its timestamp is durable") {
  Expired expired;
  ShardHarness& harness = expired.harness;
  const ClientId read = harness.submit(key_request(Operation::kGet, "k", "lww"));
  CHECK_FALSE(harness.has_reply(read));
  // The process crashes and the wall clock is set back by an hour. No client has observed the
  // expiry.
  harness.restart();
  harness.rewind_wall_clock(kHourMs);
  CHECK(harness.get("k", "lww").kind == Kind::kValue);
}

TEST_CASE("expiry: an observed expiry survives a crash and a backward clock step") {
  Expired expired;
  ShardHarness& harness = expired.harness;
  CHECK(harness.get("k", "lww").kind == Kind::kNotFound);
  CHECK(harness.members("k", "set").items.empty());
  CHECK(keys_of(harness, "counter").empty());
  harness.restart();
  harness.rewind_wall_clock(kHourMs);
  CHECK(harness.get("k", "lww").kind == Kind::kNotFound);
  CHECK(harness.members("k", "set").items.empty());
  CHECK(keys_of(harness, "counter").empty());
  CHECK(harness.counter_value("k", "counter").counter == 0);
}

TEST_CASE("expiry: a response that exposes no expiry causes no write") {
  Expired expired;
  ShardHarness& harness = expired.harness;
  harness.put("fresh", "v", "lww");
  harness.submit(key_request(Operation::kGet, "fresh", "lww"));
  harness.submit(key_request(Operation::kGet, "never", "lww"));
  harness.flush();
  CHECK(harness.disk().pending_batches() == 0);
  // One commit covers all expiries of the next two seconds.
  harness.get("k", "lww");
  const ClientId again = harness.submit(key_request(Operation::kGet, "k", "lww"));
  CHECK(harness.has_reply(again));
  // Keys that will expire within that time are still visible.
  harness.put("k", "v", "lww");
  const ClientId listed = harness.submit(key_request(Operation::kListKeys, "", "lww"));
  REQUIRE(harness.has_reply(listed));
  CHECK(harness.reply(listed).items.size() == 2);
}

TEST_CASE("expiry: a TTL elapses although the wall clock was set back by an hour") {
  ShardHarness harness;
  harness.create_bucket("lww", BucketType::kLww, 2);
  harness.create_bucket("set", BucketType::kOrswot, 2);
  harness.put("before", "v", "lww");
  harness.rewind_wall_clock(kHourMs);
  harness.put("k", "v", "lww");
  harness.add("k", {"e"}, "set");
  harness.run_for(1'500);
  CHECK(harness.get("k", "lww").kind == Kind::kValue);
  harness.run_for(850);
  CHECK(harness.get("k", "lww").kind == Kind::kNotFound);
  CHECK(harness.get("before", "lww").kind == Kind::kNotFound);
  CHECK(harness.members("k", "set").items.empty());
}

TEST_CASE("causal context: covers the data read but not writes made while the read was pending") {
  ShardHarness harness;
  harness.add("s", {"seen"});
  harness.restart();  // empties the cache
  harness.disk().async_reads = true;
  const ClientId read = harness.submit(key_request(Operation::kSetMembers, "s", ""));
  std::vector<DiskEvent> results = harness.disk().take_reads();
  REQUIRE(results.size() == 1);
  harness.add("s", {"unseen"});
  harness.shard().on_disk(std::move(results[0]), harness.env());
  REQUIRE(harness.has_reply(read));
  CHECK(harness.reply(read).items == Names{"seen"});
  const std::string context = harness.reply(read).context;
  CHECK(harness.remove("s", {"seen", "unseen"}, "", context).kind == Kind::kOk);
  CHECK(harness.members("s").items == Names{"unseen"});
}

TEST_CASE(
    "causal context: a mutation's context covers the mutation and the context of its request") {
  ShardHarness harness;
  harness.add("s", {"others"});
  const std::string own = harness.add("s", {"own"}).context;
  CHECK(harness.remove("s", {"others", "own"}, "", own).kind == Kind::kOk);
  CHECK(harness.members("s").items == Names{"others"});
  ClientRequest add = key_request(Operation::kSetAdd, "s", "");
  add.elements = {"more"};
  add.context = harness.members("s").context;
  const std::string both = harness.execute(add).context;
  CHECK(harness.remove("s", {"others", "more"}, "", both).kind == Kind::kOk);
  CHECK(harness.members("s").items.empty());
}

TEST_CASE("causal context: stays small and valid after a thousand restarts") {
  ShardHarness harness;
  std::string early;
  for (int start = 0; start < 1'000; ++start) {
    harness.add("s", {std::to_string(start)});
    if (start == 500) early = harness.members("s").context;
    harness.restart();
  }
  harness.add("s", {"last"});
  const ClientReply read = harness.members("s");
  CHECK(read.items.size() == 1'001);
  REQUIRE_FALSE(read.context.empty());
  CHECK(read.context.size() < 200);
  CHECK(harness.shard().stats(0).omitted_contexts == 0);
  Names all = {"0", "500", "501", "999", "last"};
  // An old context covers the elements that its client had read, and no later ones.
  CHECK(harness.remove("s", all, "", early).kind == Kind::kOk);
  CHECK(harness.members("s").items.size() == 999);
  CHECK(harness.remove("s", all, "", read.context).kind == Kind::kOk);
  CHECK(harness.members("s").items.size() == 996);
  harness.restart();
  CHECK(harness.erase("s", "__default_set__", read.context).kind == Kind::kOk);
  CHECK(harness.members("s").items.empty());
}

TEST_CASE("causal context: a forged one is rejected and expires no key (C32)") {
  ShardHarness harness;
  harness.create_bucket("sessions", BucketType::kLww, 2);
  harness.put("k", "v", "sessions");
  const std::string genuine = harness.put("other", "v").context;
  CausalToken future = *verify_token(harness.shard().configuration()->cluster_id, genuine);
  future.hlc = Hlc::from_ms(future.hlc.ms() + 4'000);

  Names forgeries = {encode_token(future), encode_token(future), genuine + "x",
                     encode_token(future) + genuine.substr(genuine.size() - kTokenTagBytes)};
  sign_token("another cluster", &forgeries.front());
  for (size_t i = 0; i < genuine.size(); ++i) {
    forgeries.emplace_back(genuine)[i] ^= 1;
    if (i > 0) forgeries.push_back(genuine.substr(0, i));
  }
  for (const Operation operation : {Operation::kGet, Operation::kPut, Operation::kDelete}) {
    ClientRequest request = key_request(operation, "other", "");
    for (const std::string& forgery : forgeries) {
      request.context = forgery;
      CHECK(is_rejected(harness.execute(request), ErrorCode::kBadRequest));
    }
    request.context = genuine;
    CHECK(harness.execute(request).kind != Kind::kError);
  }
  CHECK(harness.get("k", "sessions").value == "v");
}

TEST_CASE("expiry: background work does not use a clock that no peer has confirmed (C33)") {
  for (const bool uncompared : {true, false}) {
    ShardHarness harness;
    harness.rewind_wall_clock(kHourMs);
    harness.create_bucket("sessions", BucketType::kLww, 600);
    harness.put("k", "v", "sessions");
    harness.shard().on_message(
        {{ActorKind::kCoordinator, 0, {}}, ClockStatus{.awaits_peer_clock = uncompared}},
        harness.env());
    harness.rewind_wall_clock(-kHourMs);
    harness.run_for(61'000);
    harness.rewind_wall_clock(kHourMs);
    CHECK(harness.get("k", "sessions").kind == (uncompared ? Kind::kValue : Kind::kNotFound));
  }
}

TEST_CASE("shard: expires_at shortens the TTL of a write, and reads report the expiration time") {
  for (const BucketTypeRow& row : kNativeBucketTypes) {
    NodeOptions options = ShardHarness::small_node_options();
    ShardHarness harness(options);
    harness.create_bucket("b", row.type, 60);
    const uint64_t now_ms = harness.now_ms();
    const auto write = [&](const std::string& key, uint64_t expires_at_ms,
                           const char* bucket = "b") {
      ClientRequest request = key_request(row.write, key, bucket);
      request.elements = {"x"};
      request.expires_at_ms = expires_at_ms;
      return harness.execute(request);
    };
    CHECK(is_rejected(write("k", now_ms, row.default_bucket), ErrorCode::kBadRequest));
    write("past", 1);
    write("soon", now_ms + 5000);
    write("late", now_ms + kHourMs);
    CHECK(harness.get("soon", "b").expires_at_ms == now_ms + 5000);
    CHECK(harness.get("late", "b").expires_at_ms == now_ms + 60'000);
    harness.run_for(100);
    CHECK(harness.get("past", "b").kind == Kind::kNotFound);
    harness.run_for(5000);
    CHECK(keys_of(harness, "b") == Names{"late"});
  }
}

}  // namespace shard_time_test
