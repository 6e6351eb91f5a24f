// Tests that reads and listings are monotonic. A durable batch is visible on disk shortly before
// the vnode receives the completion event, and in that window the cache is older than the disk.
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "core/shard/testing/shard_lab.h"

namespace shard_read_order_test {

using vordb::ClientId;
using vordb::ClientReply;
using vordb::ClientRequest;
using vordb::DiskEvent;
using vordb::Operation;
using vordb::sim::ShardLab;

namespace {

ClientRequest request(Operation operation, const std::string& bucket, const std::string& key) {
  ClientRequest made;
  made.operation = operation;
  made.bucket = bucket;
  made.key = key;
  return made;
}

// Makes all pending batches durable and returns their completion events without delivering them.
std::vector<DiskEvent> make_durable(ShardLab& lab) {
  lab.flush();
  std::vector<DiskEvent> events;
  while (lab.disk().pending() > 0) events.push_back(lab.disk().make_durable());
  return events;
}

void tell(ShardLab& lab, DiskEvent event) { lab.shard().on_disk(std::move(event), lab.env()); }

// Executes a read that must complete immediately.
ClientReply read(ShardLab& lab, ClientRequest asked) {
  const ClientId client = lab.submit(std::move(asked));
  REQUIRE(lab.answered(client));
  return lab.reply(client);
}

}  // namespace

TEST_CASE("shard: a full read of a set includes an element that an earlier paged read returned") {
  ShardLab lab;
  const std::string bucket = "__default_set__";
  CHECK(lab.members("s").items.empty());  // cached from now on
  ClientRequest add = request(Operation::kSetAdd, bucket, "s");
  add.elements = {"e"};
  lab.submit(add);
  std::vector<DiskEvent> events = make_durable(lab);

  ClientRequest page = request(Operation::kSetMembers, bucket, "s");
  page.limit = 10;
  CHECK(read(lab, page).items == std::vector<std::string>{"e"});
  CHECK(read(lab, request(Operation::kSetMembers, bucket, "s")).items ==
        std::vector<std::string>{"e"});
  for (DiskEvent& event : events) tell(lab, std::move(event));
  CHECK(lab.members("s").items == std::vector<std::string>{"e"});
}

TEST_CASE("shard: a read never returns an older value than an earlier read") {
  ShardLab lab;
  const std::string bucket = "__default_lww__";
  std::vector<DiskEvent> events;
  for (const char* value : {"first", "second"}) {
    ClientRequest put = request(Operation::kPut, bucket, "r");
    put.value = value;
    lab.submit(put);
    lab.flush();
  }
  events = make_durable(lab);
  REQUIRE(events.size() == 2);

  const ClientRequest get = request(Operation::kGet, bucket, "r");
  CHECK(read(lab, get).value == "second");
  for (DiskEvent& event : events) {
    tell(lab, std::move(event));
    CHECK(read(lab, get).value == "second");
  }
}

TEST_CASE(
    "shard: a cached read completes immediately unless its connection has an earlier write "
    "pending") {
  ShardLab lab;
  lab.put("k", "old");
  ClientRequest put = request(Operation::kPut, "", "k");
  put.value = "new";
  put.connection = 1;
  lab.submit(put);
  ClientRequest get = request(Operation::kGet, "", "k");
  get.connection = 2;
  CHECK(read(lab, get).value == "old");
  get.connection = 1;
  const ClientId own = lab.submit(get);
  CHECK_FALSE(lab.answered(own));
  lab.settle();
  CHECK(lab.reply(own).value == "new");
}

TEST_CASE("shard: a read is consistent with an earlier listing of the key") {
  ShardLab lab;
  const std::string bucket = "__default_lww__";
  const ClientRequest get = request(Operation::kGet, bucket, "r");
  const ClientRequest list = request(Operation::kListKeys, bucket, "");
  CHECK(lab.get("r").kind == ClientReply::Kind::kNotFound);  // cached from now on
  ClientRequest put = request(Operation::kPut, bucket, "r");
  put.value = "v";
  lab.submit(put);
  std::vector<DiskEvent> events = make_durable(lab);
  CHECK(read(lab, list).items == std::vector<std::string>{"r"});
  CHECK(read(lab, get).value == "v");
  for (DiskEvent& event : events) tell(lab, std::move(event));

  lab.submit(request(Operation::kDelete, bucket, "r"));
  events = make_durable(lab);
  CHECK(read(lab, list).items.empty());
  CHECK(read(lab, get).kind == ClientReply::Kind::kNotFound);
  for (DiskEvent& event : events) tell(lab, std::move(event));
  CHECK(lab.get("r").kind == ClientReply::Kind::kNotFound);
}

}  // namespace shard_read_order_test
