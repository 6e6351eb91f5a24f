// Tests that reads and listings are monotonic. A durable batch is visible on disk shortly before
// the vnode receives the completion event, and in that window the cache is older than the disk.
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "core/shard/testing/shard_harness.h"

namespace shard_read_order_test {

using vordb::ClientId;
using vordb::ClientReply;
using vordb::ClientRequest;
using vordb::DiskEvent;
using vordb::Operation;
using vordb::sim::ShardHarness;

namespace {

ClientRequest request(Operation operation, const std::string& bucket, const std::string& key) {
  ClientRequest result;
  result.operation = operation;
  result.bucket = bucket;
  result.key = key;
  return result;
}

// Makes all pending batches durable and returns their completion events without delivering them.
std::vector<DiskEvent> make_durable(ShardHarness& harness) {
  harness.flush();
  std::vector<DiskEvent> events;
  while (harness.disk().pending_batches() > 0) events.push_back(harness.disk().make_durable());
  return events;
}

void deliver(ShardHarness& harness, DiskEvent event) {
  harness.shard().on_disk(std::move(event), harness.env());
}

// Executes a read that must complete immediately.
ClientReply read(ShardHarness& harness, ClientRequest query) {
  const ClientId client = harness.submit(std::move(query));
  REQUIRE(harness.has_reply(client));
  return harness.reply(client);
}

}  // namespace

TEST_CASE("shard: a full read of a set includes an element that an earlier paged read returned") {
  ShardHarness harness;
  const std::string bucket = "__default_set__";
  std::vector<std::string> shown = {"e"};
  SUBCASE("from the disk") {}
  SUBCASE("from the cache, which lacks the element until the completion") {
    shown = harness.members("s").items;
  }
  ClientRequest add = request(Operation::kSetAdd, bucket, "s");
  add.elements = {"e"};
  harness.submit(add);
  std::vector<DiskEvent> events = make_durable(harness);

  ClientRequest page = request(Operation::kSetMembers, bucket, "s");
  page.limit = 10;
  CHECK(read(harness, page).items == shown);
  CHECK(read(harness, request(Operation::kSetMembers, bucket, "s")).items == shown);
  for (DiskEvent& event : events) deliver(harness, std::move(event));
  CHECK(harness.members("s").items == std::vector<std::string>{"e"});
}

TEST_CASE("shard: a read accepts the context of a read that overtook a commit's completion") {
  ShardHarness harness;
  ClientRequest add = request(Operation::kSetAdd, "__default_set__", "s");
  add.elements = {"e"};
  harness.submit(add);
  std::vector<DiskEvent> events = make_durable(harness);
  ClientRequest members = request(Operation::kSetMembers, "__default_set__", "s");
  members.context = read(harness, members).context;
  const ClientId client = harness.submit(members);
  CHECK_FALSE(harness.has_reply(client));
  for (DiskEvent& event : events) deliver(harness, std::move(event));
  harness.run_until_idle();
  CHECK(harness.reply(client).items == std::vector<std::string>{"e"});
}

TEST_CASE("shard: a page of large elements is cut short to fit in a response") {
  vordb::NodeOptions options = ShardHarness::small_node_options();
  options.max_reply_bytes = 10'000;
  ShardHarness harness(options);
  ClientRequest add = request(Operation::kSetAdd, "__default_set__", "s");
  for (char letter = 'a'; letter <= 'z'; ++letter) add.elements.emplace_back(1000, letter);
  harness.submit(add);
  for (DiskEvent& event : make_durable(harness)) deliver(harness, std::move(event));
  ClientRequest page = request(Operation::kSetMembers, "__default_set__", "s");
  page.limit = 100;
  std::vector<std::string> members;
  do {
    const ClientReply reply = read(harness, page);
    CHECK(reply.items.size() < 10);
    members.insert(members.end(), reply.items.begin(), reply.items.end());
    page.after = reply.next;
  } while (page.after);
  CHECK(members == add.elements);
}

TEST_CASE("shard: a read never returns an older value than an earlier read") {
  ShardHarness harness;
  const std::string bucket = "__default_lww__";
  std::vector<DiskEvent> events;
  for (const char* value : {"first", "second"}) {
    ClientRequest put = request(Operation::kPut, bucket, "r");
    put.value = value;
    harness.submit(put);
    harness.flush();
  }
  events = make_durable(harness);
  REQUIRE(events.size() == 2);

  const ClientRequest get = request(Operation::kGet, bucket, "r");
  CHECK(read(harness, get).value == "second");
  for (DiskEvent& event : events) {
    deliver(harness, std::move(event));
    CHECK(read(harness, get).value == "second");
  }
}

TEST_CASE(
    "shard: a cached read completes immediately unless its connection has an earlier write "
    "pending") {
  ShardHarness harness;
  harness.put("k", "old");
  ClientRequest put = request(Operation::kPut, "", "k");
  put.value = "new";
  put.connection = 1;
  harness.submit(put);
  ClientRequest get = request(Operation::kGet, "", "k");
  get.connection = 2;
  CHECK(read(harness, get).value == "old");
  get.connection = 1;
  const ClientId own = harness.submit(get);
  CHECK_FALSE(harness.has_reply(own));
  harness.run_until_idle();
  CHECK(harness.reply(own).value == "new");
}

TEST_CASE("shard: a read is consistent with an earlier listing of the key") {
  ShardHarness harness;
  const std::string bucket = "__default_lww__";
  const ClientRequest get = request(Operation::kGet, bucket, "r");
  const ClientRequest list = request(Operation::kListKeys, bucket, "");
  CHECK(harness.get("r").kind == ClientReply::Kind::kNotFound);  // cached from now on
  ClientRequest put = request(Operation::kPut, bucket, "r");
  put.value = "v";
  harness.submit(put);
  std::vector<DiskEvent> events = make_durable(harness);
  CHECK(read(harness, list).items == std::vector<std::string>{"r"});
  CHECK(read(harness, get).value == "v");
  for (DiskEvent& event : events) deliver(harness, std::move(event));

  harness.submit(request(Operation::kDelete, bucket, "r"));
  events = make_durable(harness);
  CHECK(read(harness, list).items.empty());
  CHECK(read(harness, get).kind == ClientReply::Kind::kNotFound);
  for (DiskEvent& event : events) deliver(harness, std::move(event));
  CHECK(harness.get("r").kind == ClientReply::Kind::kNotFound);
}

}  // namespace shard_read_order_test
