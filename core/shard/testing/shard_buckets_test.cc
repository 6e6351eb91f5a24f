// Single-node tests for bucket management, expiry, and requests that cross shards.
#include <doctest/doctest.h>

#include "core/shard/testing/shard_harness.h"

namespace shard_buckets_test {

using namespace vordb;
using vordb::sim::is_rejected;
using vordb::sim::ShardHarness;
using Kind = ClientReply::Kind;
using Names = std::vector<std::string>;

namespace {

Names bucket_names(ShardHarness& harness) {
  ClientRequest request;
  request.operation = Operation::kListBuckets;
  Names names;
  for (const BucketConfig& config : harness.execute(request).buckets) names.push_back(config.name);
  return names;
}

Names listed_keys(ShardHarness& harness, const std::string& bucket) {
  ClientRequest request;
  request.operation = Operation::kListKeys;
  request.bucket = bucket;
  return harness.execute(request).items;
}

}  // namespace

TEST_CASE("buckets: can be created, read with defaults filled in, and dropped") {
  ShardHarness harness;
  CHECK(bucket_names(harness) ==
        Names{"__default_counter__", "__default_lww__", "__default_set__"});
  CHECK(harness.create_bucket("b", BucketType::kOrswot, 9).kind == Kind::kOk);
  CHECK(is_rejected(harness.create_bucket("b", BucketType::kLww), ErrorCode::kBucketExists));
  ClientRequest request;
  request.operation = Operation::kGetBucket;
  request.bucket = "b";
  const ClientReply reply = harness.execute(request);
  REQUIRE(reply.buckets.size() == 1);
  CHECK(reply.buckets[0].type == BucketType::kOrswot);
  CHECK(reply.buckets[0].ttl_seconds == 9);
  CHECK(reply.buckets[0].replication_n == 3);
  CHECK(reply.buckets[0].read_quorum == 1);
  harness.restart();
  CHECK(bucket_names(harness).size() == 4);
  CHECK(harness.drop_bucket("b").kind == Kind::kOk);
  CHECK(is_rejected(harness.drop_bucket("b"), ErrorCode::kBucketNotFound));
  CHECK(is_rejected(harness.execute(request), ErrorCode::kBucketNotFound));
  CHECK(is_rejected(harness.drop_bucket("__default_set__"), ErrorCode::kForbidden));
  CHECK(is_rejected(harness.create_bucket("", BucketType::kLww), ErrorCode::kBadRequest));
  CHECK(is_rejected(harness.create_bucket("w", BucketType::kLww, 0, 4), ErrorCode::kBadRequest));
}

TEST_CASE("buckets: a recreated bucket shows no old data, before or after cleanup") {
  ShardHarness harness;
  harness.create_bucket("b", BucketType::kLww);
  for (int i = 0; i < 20; ++i) harness.put("k" + std::to_string(i), "old", "b");
  const size_t with_data = harness.disk().records().size();
  harness.drop_bucket("b");
  CHECK(is_rejected(harness.get("k1", "b"), ErrorCode::kBucketNotFound));
  harness.create_bucket("b", BucketType::kLww);
  CHECK(harness.get("k1", "b").kind == Kind::kNotFound);
  CHECK(listed_keys(harness, "b").empty());
  harness.put("k1", "new", "b");
  harness.drop_bucket("b");
  harness.create_bucket("b", BucketType::kOrswot);
  CHECK(harness.members("k1", "b").kind == Kind::kNotFound);
  harness.add("k1", {"e"}, "b");
  harness.run_for(2000);
  harness.restart();
  harness.run_for(2000);
  CHECK(harness.members("k1", "b").items == Names{"e"});
  CHECK(harness.disk().records().size() < with_data);  // the old data was also deleted from disk
}

TEST_CASE("buckets: bucket names and keys cannot collide") {
  ShardHarness harness;
  harness.create_bucket("a", BucketType::kLww);
  harness.create_bucket("a:b", BucketType::kLww);
  harness.put("b:c", "one", "a");
  CHECK(harness.get("c", "a:b").kind == Kind::kNotFound);
  harness.put("c", "two", "a:b");
  CHECK(harness.get("b:c", "a").value == "one");
}

TEST_CASE("expiry: an expired key is hidden immediately and is empty when written again") {
  ShardHarness harness;
  harness.create_bucket("r", BucketType::kLww, 60);
  harness.create_bucket("s", BucketType::kOrswot, 60);
  harness.create_bucket("c", BucketType::kPnCounter, 60);
  harness.put("k", "v", "r");
  harness.add("k", {"a"}, "s");
  harness.increment("k", 5, "c");
  harness.advance(30'000);
  harness.add("k", {"b"}, "s");  // a mutation renews the TTL
  harness.advance(29'999);
  CHECK(harness.get("k", "r").value == "v");
  harness.advance(1);
  CHECK(harness.get("k", "r").kind == Kind::kNotFound);
  CHECK(harness.counter_value("k", "c").kind == Kind::kNotFound);
  CHECK(harness.members("k", "s").items == Names{"a", "b"});
  CHECK(listed_keys(harness, "r").empty());
  CHECK(listed_keys(harness, "s") == Names{"k"});
  harness.advance(30'000);
  CHECK(harness.members("k", "s").kind == Kind::kNotFound);
  CHECK(listed_keys(harness, "s").empty());
  harness.restart();
  CHECK(harness.members("k", "s").kind == Kind::kNotFound);
  harness.add("k", {"c"}, "s");
  harness.increment("k", 2, "c");
  harness.put("k", "w", "r");
  CHECK(harness.members("k", "s").items == Names{"c"});
  CHECK(harness.counter_value("k", "c").counter == 2);
  CHECK(harness.get("k", "r").value == "w");
}

TEST_CASE("expiry: a key that was read as expired stays expired when the wall clock steps back") {
  ShardHarness harness;
  harness.create_bucket("r", BucketType::kLww, 60);
  harness.put("k", "v", "r");
  harness.advance(60'000);
  CHECK(harness.get("k", "r").kind == Kind::kNotFound);
  harness.rewind_wall_clock(5'000);
  CHECK(harness.get("k", "r").kind == Kind::kNotFound);
  harness.run_for(50);  // makes the timestamp of the reads durable
  harness.restart();
  CHECK(harness.get("k", "r").kind == Kind::kNotFound);
}

TEST_CASE("expiry: the sweep deletes expired keys from disk") {
  ShardHarness harness;
  harness.create_bucket("r", BucketType::kLww, 60);
  harness.create_bucket("s", BucketType::kOrswot, 60);
  harness.create_bucket("c", BucketType::kPnCounter, 60);
  harness.run_for(500);
  // Vnode state records remain in the meta family; all other records must be deleted.
  const auto data_records = [&] {
    size_t records = 0;
    for (const auto& [key, value] : harness.disk().records()) records += key.first != kMetaFamily;
    return records;
  };
  CHECK(data_records() == 0);
  for (int i = 0; i < 10; ++i) {
    const std::string key = "k" + std::to_string(i);
    harness.put(key, "v", "r");
    harness.add(key, {"a", "b"}, "s");
    harness.increment(key, 1, "c");
  }
  CHECK(data_records() >= 10 + 30 + 20);
  harness.run_for(1000);
  CHECK(data_records() >= 10 + 30 + 20);
  harness.advance(60'000);
  harness.run_for(5000);
  CHECK(data_records() == 0);
  CHECK(harness.shard().stats(0).keys_purged >= 20);
}

TEST_CASE("shards: every key can be accessed through every shard") {
  ShardHarness harness(ShardHarness::small_node_options(2));
  harness.create_bucket("b", BucketType::kLww);
  uint64_t crossings = 0;
  for (int i = 0; i < 20; ++i) {
    ClientRequest put;
    put.operation = Operation::kPut;
    put.bucket = "b";
    put.key = "k" + std::to_string(i);
    put.value = "v" + std::to_string(i);
    const uint16_t from = uint16_t(i % 2);
    const ClientId client = harness.submit(put, from);
    crossings += harness.local_messages();
    harness.run_until_idle();
    REQUIRE(harness.has_reply(client));
    CHECK(harness.reply(client).kind == Kind::kOk);
    ClientRequest get;
    get.operation = Operation::kGet;
    get.bucket = "b";
    get.key = put.key;
    CHECK(harness.execute(get, 0).value == put.value);
    CHECK(harness.execute(get, 1).value == put.value);
  }
  CHECK(crossings > 0);
  CHECK(crossings < 20);
  CHECK(listed_keys(harness, "b").size() == 20);
  harness.restart();
  CHECK(listed_keys(harness, "b").size() == 20);
}

TEST_CASE("shards: bucket creation is acknowledged only once every shard uses the bucket") {
  ShardHarness harness(ShardHarness::small_node_options(2));
  ClientRequest create;
  create.operation = Operation::kCreateBucket;
  create.config.name = "b";
  const ClientId client = harness.submit(create, 1);
  CHECK_FALSE(harness.has_reply(client));
  harness.run_until_idle();
  REQUIRE(harness.has_reply(client));
  CHECK(harness.reply(client).kind == Kind::kOk);
  for (const uint16_t shard : {0, 1}) {
    ClientRequest get;
    get.operation = Operation::kGet;
    get.bucket = "b";
    get.key = "k";
    CHECK(harness.execute(get, shard).kind == Kind::kNotFound);
  }
}

TEST_CASE("shards: the state that caused a change to be rejected is visible on every shard") {
  ShardHarness harness(ShardHarness::small_node_options(2));
  ClientRequest change;
  change.config.name = "b";
  change.bucket = "b";
  for (const Operation operation : {Operation::kCreateBucket, Operation::kDeleteBucket}) {
    change.operation = operation;
    const ClientId first = harness.submit(change);
    const ClientId second = harness.submit(change);
    while (!harness.has_reply(second)) REQUIRE(harness.step());
    CHECK(harness.reply(second).kind == Kind::kError);
    ClientRequest get;
    get.operation = Operation::kGetBucket;
    get.bucket = "b";
    const ClientId other = harness.submit(get, 1);
    harness.run_until_idle();
    CHECK(harness.reply(first).kind == Kind::kOk);
    CHECK(harness.reply(other).kind ==
          (operation == Operation::kCreateBucket ? Kind::kBuckets : Kind::kError));
  }
}

}  // namespace shard_buckets_test
