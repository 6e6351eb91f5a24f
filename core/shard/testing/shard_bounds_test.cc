// Tests that the work per turn and the size of a batch are bounded regardless of the size of a key.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "core/shard/testing/shard_harness.h"

namespace shard_bounds_test {

using vordb::BucketType;
using vordb::ClientId;
using vordb::ClientReply;
using vordb::ClientRequest;
using vordb::ErrorCode;
using vordb::Operation;
using vordb::Outcome;
using vordb::sim::ShardHarness;

namespace {

constexpr int kPage = 1000;  // maximum number of entries that one dot touches

void fill(ShardHarness& harness, const std::string& key, int elements,
          const std::string& bucket = "") {
  for (int i = 0; i < elements;) {
    std::vector<std::string> chunk;
    for (; i < elements && chunk.size() < 500; ++i) chunk.push_back("element " + std::to_string(i));
    REQUIRE(harness.add(key, std::move(chunk), bucket).kind == ClientReply::Kind::kOk);
  }
}

ClientRequest deletion(const std::string& key, const std::string& bucket = "") {
  ClientRequest request;
  request.operation = Operation::kDelete;
  request.bucket = bucket.empty() ? "__default_set__" : bucket;
  request.key = key;
  return request;
}

}  // namespace

TEST_CASE(
    "shard: a large set is deleted one page per turn and batch, interleaved with other requests") {
  ShardHarness harness;
  fill(harness, "large", 3 * kPage + 500);
  const ClientId large = harness.submit(deletion("large"));
  harness.flush();
  CHECK(harness.disk().newest_batch_writes() >= uint32_t(kPage));
  CHECK(harness.disk().newest_batch_writes() < uint32_t(2 * kPage));
  CHECK(!harness.has_reply(large));
  CHECK(harness.put("other", "value").kind == ClientReply::Kind::kOk);  // settles the deletion too
  REQUIRE(harness.has_reply(large));
  CHECK(harness.reply(large).kind == ClientReply::Kind::kOk);
  CHECK(harness.members("large").items.empty());
}

TEST_CASE("shard: a request for a key waits for the key's deletion to finish") {
  ShardHarness harness;
  fill(harness, "large", 2 * kPage + 500);
  const ClientId large = harness.submit(deletion("large"));
  harness.flush();
  ClientRequest add;
  add.operation = Operation::kSetAdd;
  add.key = "large";
  add.elements = {"new"};
  const ClientId after = harness.submit(add);
  harness.flush();
  CHECK(!harness.has_reply(after));
  harness.run_until_idle();
  CHECK(harness.reply(large).kind == ClientReply::Kind::kOk);
  CHECK(harness.reply(after).kind == ClientReply::Kind::kOk);
  CHECK(harness.members("large").items == std::vector<std::string>{"new"});
}

TEST_CASE("shard: an expired set is purged one page per turn before it is written again") {
  ShardHarness harness;
  REQUIRE(harness.create_bucket("brief", BucketType::kOrswot, 10).kind == ClientReply::Kind::kOk);
  fill(harness, "large", 2 * kPage + 500, "brief");
  harness.advance(20'000);
  ClientRequest add;
  add.operation = Operation::kSetAdd;
  add.bucket = "brief";
  add.key = "large";
  add.elements = {"new"};
  const ClientId again = harness.submit(add);
  harness.flush();
  CHECK(harness.disk().newest_batch_writes() >= uint32_t(kPage));
  CHECK(harness.disk().newest_batch_writes() < uint32_t(2 * kPage));
  harness.run_until_idle();
  CHECK(harness.reply(again).kind == ClientReply::Kind::kOk);
  CHECK(harness.members("large", "brief").items == std::vector<std::string>{"new"});
}

TEST_CASE("shard: the sweep purges an expired set one page per turn") {
  ShardHarness harness;
  REQUIRE(harness.create_bucket("brief", BucketType::kOrswot, 10).kind == ClientReply::Kind::kOk);
  fill(harness, "large", 3 * kPage, "brief");
  const size_t filled = harness.disk().records().size();
  harness.advance(20'000);
  harness.run_for(30'000);
  CHECK(harness.disk().records().size() < filled - 2 * kPage);
  CHECK(harness.members("large", "brief").items.empty());
}

TEST_CASE("shard: a deletion that fails midway has an unknown outcome") {
  ShardHarness harness;
  fill(harness, "large", 2 * kPage);
  const ClientId large = harness.submit(deletion("large"));
  harness.flush();
  for (auto& [name, value] : harness.disk().records()) {
    if (name.second.contains("element 999")) value = "corrupt";
  }
  harness.run_until_idle();
  REQUIRE(harness.has_reply(large));
  CHECK(harness.reply(large).error.code == ErrorCode::kCorrupt);
  CHECK(harness.reply(large).error.outcome == Outcome::kUnknown);
}

TEST_CASE("shard: a turn serves only a byte budget of large local reads, and all small ones") {
  vordb::NodeOptions options = ShardHarness::small_node_options();
  options.max_bytes_in_flight = 300'000;
  options.cache_bytes = 10'000'000;
  ShardHarness harness(options);
  harness.put("large", std::string(100'000, 'x'));
  harness.put("small", "x");
  for (const char* key : {"large", "small"}) harness.get(key);
  const auto submit_get = [&](const char* key) {
    ClientRequest request;
    request.operation = Operation::kGet;
    request.key = key;
    return harness.submit(request);
  };
  std::vector<ClientId> readers(10);
  for (ClientId& reader : readers) reader = submit_get("large");
  CHECK(harness.has_reply(submit_get("small")));
  for (const int expected : {2, 4, 6, 8, 10}) {
    CHECK(std::count_if(readers.begin(), readers.end(),
                        [&](ClientId id) { return harness.has_reply(id); }) == expected);
    harness.flush();
  }
  CHECK(harness.reply(readers.back()).value.size() == 100'000);
}

}  // namespace shard_bounds_test
