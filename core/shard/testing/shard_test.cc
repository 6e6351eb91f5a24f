// Single-node tests for each client operation.
#include <algorithm>

#include <doctest/doctest.h>

#include "core/shard/testing/shard_harness.h"

namespace shard_test {

using namespace vordb;
using vordb::sim::is_rejected;
using vordb::sim::ShardHarness;
using Kind = ClientReply::Kind;
using Names = std::vector<std::string>;

namespace {

ClientRequest key_request(Operation operation, std::string key, std::string bucket = "") {
  ClientRequest request;
  request.operation = operation;
  request.key = std::move(key);
  request.bucket = std::move(bucket);
  return request;
}

}  // namespace

TEST_CASE("shard: a register is put, read, replaced and deleted") {
  ShardHarness harness;
  CHECK(harness.get("k").kind == Kind::kNotFound);
  const ClientReply put = harness.put("k", "one");
  CHECK(put.kind == Kind::kOk);
  CHECK(put.timestamp_ms >= 1'700'000'000'000);
  CHECK(harness.get("k").value == "one");
  harness.put("k", "");
  CHECK(harness.get("k").kind == Kind::kValue);
  CHECK(harness.get("k").value == "");
  CHECK(harness.erase("k").kind == Kind::kOk);
  CHECK(harness.get("k").kind == Kind::kNotFound);
  CHECK(harness.erase("k").kind == Kind::kOk);
  harness.put("k", std::string("\0\xff two", 6));
  CHECK(harness.get("k").value == std::string("\0\xff two", 6));
}

TEST_CASE("shard: a put wins over earlier puts even when the wall clock steps back") {
  ShardHarness harness;
  const uint64_t first = harness.put("k", "one").timestamp_ms;
  harness.rewind_wall_clock(60'000);
  CHECK(harness.put("k", "two").timestamp_ms >= first);
  CHECK(harness.get("k").value == "two");
  harness.restart();
  harness.put("k", "three");
  CHECK(harness.get("k").value == "three");
}

TEST_CASE("shard: a set returns its members in byte order without duplicates") {
  ShardHarness harness;
  CHECK(harness.members("s").kind == Kind::kNotFound);
  harness.add("s", {"b", "a", "b", "\xff", ""});
  harness.add("s", {"a"});
  CHECK(harness.members("s").items == Names{"", "a", "b", "\xff"});
  harness.remove("s", {"a", "never there"});
  CHECK(harness.members("s").items == Names{"", "b", "\xff"});
  harness.remove("s", {"", "b", "\xff"});
  CHECK(harness.members("s").kind == Kind::kNotFound);
  harness.add("s", {"a"});
  CHECK(harness.members("s").items == Names{"a"});
  CHECK(harness.erase("s", "__default_set__").kind == Kind::kOk);
  CHECK(harness.members("s").kind == Kind::kNotFound);
}

TEST_CASE("shard: the pages of a set add up to the whole set") {
  ShardHarness harness;
  Names all;
  for (int i = 10; i < 60; ++i) all.push_back("e" + std::to_string(i));
  harness.add("s", all);
  harness.remove("s", {"e20", "e21", "e22", "e23"});
  all.erase(all.begin() + 10, all.begin() + 14);
  for (const uint32_t limit : {1u, 3u, 46u, 100u, UINT32_MAX}) {
    CAPTURE(limit);
    Names seen;
    ClientRequest request = key_request(Operation::kSetMembers, "s");
    request.limit = limit;
    for (int pages = 0; pages < 60; ++pages) {
      const ClientReply page = harness.execute(request);
      REQUIRE(page.items.size() <= limit);
      seen.insert(seen.end(), page.items.begin(), page.items.end());
      if (!page.next) break;
      REQUIRE(page.next > request.after);
      request.after = page.next;
    }
    CHECK(seen == all);
  }
}

TEST_CASE("shard: a set supports a membership test for one element") {
  ShardHarness harness;
  harness.add("s", {"a"});
  ClientRequest request = key_request(Operation::kSetContains, "s");
  request.elements = {"a"};
  CHECK(harness.execute(request).kind == Kind::kContains);
  CHECK(harness.execute(request).contains);
  request.elements = {"b"};
  CHECK_FALSE(harness.execute(request).contains);
  harness.remove("s", {"a"});
  request.elements = {"a"};
  CHECK_FALSE(harness.execute(request).contains);
  request.elements = {"a", "b"};
  CHECK(is_rejected(harness.execute(request), ErrorCode::kBadRequest));
}

TEST_CASE("shard: a counter counts up, down and through zero, and is reset by a delete") {
  ShardHarness harness;
  CHECK(harness.counter_value("c").kind == Kind::kNotFound);
  harness.increment("c", 5);
  harness.increment("c", -8);
  CHECK(harness.counter_value("c").counter == -3);
  harness.increment("c", 3);
  CHECK(harness.counter_value("c").kind == Kind::kCounter);
  CHECK(harness.counter_value("c").counter == 0);
  harness.erase("c", "__default_counter__");
  CHECK(harness.counter_value("c").kind == Kind::kNotFound);
  harness.increment("c", 2);
  CHECK(harness.counter_value("c").counter == 2);
  harness.restart();
  harness.increment("c", 2);
  CHECK(harness.counter_value("c").counter == 4);
}

TEST_CASE("shard: a counter can traverse its whole range repeatedly") {
  ShardHarness harness;
  for (int i = 0; i < 5; ++i) {
    CHECK(harness.increment("c", INT64_MAX).kind == Kind::kOk);
    CHECK(harness.increment("c", -INT64_MAX).kind == Kind::kOk);
  }
  harness.increment("c", 1);
  harness.increment("c", 1);
  CHECK(harness.counter_value("c").counter == 2);
  harness.restart();
  CHECK(harness.counter_value("c").counter == 2);
  harness.erase("c", "__default_counter__");
  harness.increment("c", 1);
  CHECK(harness.counter_value("c").counter == 1);
}

TEST_CASE("shard: the empty element can begin and end a page") {
  ShardHarness harness;
  harness.add("s", {"", "a"});
  ClientRequest request = key_request(Operation::kSetMembers, "s");
  request.limit = 1;
  const ClientReply first = harness.execute(request);
  CHECK(first.items == Names{""});
  REQUIRE(first.next == "");
  request.after = first.next;
  const ClientReply second = harness.execute(request);
  CHECK(second.items == Names{"a"});
}

TEST_CASE("shard: a counter overflow is rejected without effect") {
  ShardHarness harness;
  CHECK(harness.increment("c", INT64_MAX).kind == Kind::kOk);
  CHECK(is_rejected(harness.increment("c", 1), ErrorCode::kOverflow));
  CHECK(harness.counter_value("c").counter == INT64_MAX);
  CHECK_FALSE(harness.counter_value("c").saturated);
  harness.increment("c", -1);
  CHECK(harness.counter_value("c").counter == INT64_MAX - 1);
  harness.restart();  // a new generation has its own totals; the limit applies to the sum
  CHECK(is_rejected(harness.increment("c", 2), ErrorCode::kOverflow));
  CHECK(harness.increment("c", 1).kind == Kind::kOk);
  CHECK(harness.increment("d", -INT64_MAX).kind == Kind::kOk);
  CHECK(harness.increment("d", -1).kind == Kind::kOk);
  CHECK(harness.counter_value("d").counter == INT64_MIN);
  CHECK(is_rejected(harness.increment("d", -1), ErrorCode::kOverflow));
}

TEST_CASE("shard: operations of the wrong type are rejected, and a get follows the bucket's type") {
  ShardHarness harness;
  harness.create_bucket("set", BucketType::kOrswot);
  harness.create_bucket("counter", BucketType::kPnCounter);
  const ClientReply wrong = harness.put("k", "v", "set");
  CHECK(is_rejected(wrong, ErrorCode::kTypeMismatch));
  CHECK(wrong.error.expected_type == "orswot");
  CHECK(is_rejected(harness.increment("k", 1, "set"), ErrorCode::kTypeMismatch));
  CHECK(is_rejected(harness.members("k", "counter"), ErrorCode::kTypeMismatch));
  CHECK(is_rejected(harness.add("k", {"e"}, "__default_lww__"), ErrorCode::kTypeMismatch));
  harness.add("k", {"e"}, "set");
  harness.increment("k", 7, "counter");
  CHECK(harness.get("k", "set").items == Names{"e"});
  CHECK(harness.get("k", "set").operation == Operation::kSetMembers);
  CHECK(harness.get("k", "counter").counter == 7);
}

TEST_CASE("shard: malformed requests and missing buckets are rejected") {
  ShardHarness harness;
  CHECK(is_rejected(harness.put("", "v"), ErrorCode::kBadRequest));
  CHECK(is_rejected(harness.add("s", {}), ErrorCode::kBadRequest));
  CHECK(is_rejected(harness.put("k", "v", "nowhere"), ErrorCode::kBucketNotFound));
  CHECK(is_rejected(harness.get("k", "nowhere"), ErrorCode::kBucketNotFound));
  ClientRequest garbage = key_request(Operation::kGet, "k");
  garbage.context = "garbage";
  CHECK(is_rejected(harness.execute(garbage), ErrorCode::kBadRequest));
  ClientRequest wide = key_request(Operation::kPut, "k");
  wide.w = 4;
  CHECK(is_rejected(harness.execute(wide), ErrorCode::kBadRequest));
  CHECK(is_rejected(harness.add("s", {std::string(3 << 20, 'a'), std::string(2 << 20, 'b')}),
                    ErrorCode::kTooLarge));
  CHECK(harness.members("s").kind == Kind::kNotFound);
}

TEST_CASE("shard: a quorum that one node cannot reach is never lowered") {
  ShardHarness harness;
  harness.create_bucket("two", BucketType::kLww, 0, 2);
  CHECK(is_rejected(harness.put("k", "v", "two"), ErrorCode::kUnavailable));
  CHECK(harness.get("k", "two").kind == Kind::kNotFound);
  ClientRequest request = key_request(Operation::kPut, "k");
  request.w = 2;
  CHECK(is_rejected(harness.execute(request), ErrorCode::kUnavailable));
  ClientRequest read = key_request(Operation::kGet, "k");
  read.r = 3;
  CHECK(is_rejected(harness.execute(read), ErrorCode::kUnavailable));
  CHECK(harness.get("k").kind == Kind::kNotFound);
}

TEST_CASE("shard: a delete with a context removes only the writes that the context covers") {
  ShardHarness harness;
  harness.add("s", {"a", "b"});
  const std::string seen = harness.members("s").context;
  REQUIRE_FALSE(seen.empty());
  harness.add("s", {"b", "c"});  // adds b again, with a dot that the context does not cover
  harness.remove("s", {"a", "b", "c"}, "", seen);
  CHECK(harness.members("s").items == Names{"b", "c"});
  harness.erase("s", "__default_set__", seen);
  CHECK(harness.members("s").items == Names{"b", "c"});
  harness.erase("s", "__default_set__", harness.members("s").context);
  CHECK(harness.members("s").kind == Kind::kNotFound);

  harness.put("r", "one");
  const std::string before = harness.get("r").context;
  harness.put("r", "two");
  harness.erase("r", "", before);
  CHECK(harness.get("r").value == "two");
  harness.erase("r", "", harness.get("r").context);
  CHECK(harness.get("r").kind == Kind::kNotFound);

  harness.increment("c", 2);
  const std::string counted = harness.counter_value("c").context;
  harness.increment("c", 1);
  harness.erase("c", "__default_counter__", counted);
  CHECK(harness.counter_value("c").counter == 3);
}

TEST_CASE("shard: keys are listed in pages, without deleted keys") {
  ShardHarness harness;
  std::vector<std::string> expected;
  for (int i = 0; i < 40; ++i) {
    const std::string key = "k" + std::to_string(i);
    harness.put(key, "v");
    if (i % 4 == 0) {
      harness.erase(key);
    } else {
      expected.push_back(key);
    }
  }
  std::sort(expected.begin(), expected.end());
  for (const uint32_t limit : {1u, 7u, 30u, 1000u}) {
    CAPTURE(limit);
    ClientRequest request;
    request.operation = Operation::kListKeys;
    request.bucket = "__default_lww__";
    request.limit = limit;
    std::vector<std::string> seen;
    for (int pages = 0; pages < 60; ++pages) {
      const ClientReply page = harness.execute(request);
      REQUIRE(page.kind == Kind::kKeys);
      REQUIRE(page.items.size() <= limit);
      seen.insert(seen.end(), page.items.begin(), page.items.end());
      if (!page.next) break;
      request.after = page.next;
    }
    std::sort(seen.begin(), seen.end());
    CHECK(seen == expected);
  }
}

}  // namespace shard_test
