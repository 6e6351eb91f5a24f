// The work of commands with expensive reads, of large repairs, and of key listings, which have to
// read the values between the keys.
#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/env/vnode_knobs.h"
#include "sim/histories/sites_harness_test.h"

namespace vordb::sim::read_cost_test {

using namespace sites_harness;  // NOLINT(google-build-using-namespace)

// The steps of a deletion share entries, so a push of one element includes all unannounced steps.
TEST_CASE("D3: requests do not wait for a push of a large deletion") {
  for (const std::string state : {"healthy", "stale", "down", "read"}) {
    CAPTURE(state);
    Sites c("aaa", [](NodeOptions& o) {
      o.sync_interval_ms = 5'000;
      o.max_bytes_in_flight = 1 << 20;
    });
    c.create_bucket({"strict", BucketType::kOrswot, 0, 3, 2, 2});
    ClientRequest request = make_request(Operation::kSetAdd, "set", "strict");
    for (int i = 0; i < 3000; ++i) {
      request.elements.push_back(std::to_string(i));
      if (request.elements.size() < 1000) continue;
      REQUIRE(c.succeeds(0, request));
      request.elements.clear();
    }
    c.run_for(10'000);
    if (state == "down") c.stop(2);
    c.run_for(20'000);
    c.link_filter = [&](size_t from, size_t to, const pb::PeerMessage& m) {
      return (state == "stale" && to == 2 && carries_data(m)) ||
             (state == "read" && to != 0 && (carries_data(m) || from != 0));
    };
    c.sent_messages.clear();
    request.operation = Operation::kDelete;
    request.w = state == "read" ? 1 : 0;
    REQUIRE(c.succeeds(0, request));
    request =
        make_request(state == "read" ? Operation::kGet : Operation::kSetRemove, "set", "strict");
    if (state != "read") request.elements = {"1"};
    const auto withheld = c.sent_messages;
    const ClientId client = c.submit(0, request);
    c.settle();
    if (state == "read") {
      REQUIRE_FALSE(c.reply(client));
      c.link_filter = nullptr;
      for (const auto& sent : withheld) {
        pb::PeerMessage message;
        if (message.ParseFromString(sent.bytes) && message.has_delta()) c.inject(sent.to, message);
      }
    }
    c.run_for(2 * kTickMs);
    REQUIRE(c.reply(client));
    CHECK(c.reply(client)->kind != ClientReply::Kind::kError);
  }
}

TEST_CASE("I8: a deletion does not keep the byte reservation of its read") {
  Sites c("aaa", [](NodeOptions& o) { o.max_bytes_in_flight = 100'000; });
  c.create_bucket({"strict", BucketType::kOrswot, 0, 3, 2, 2});
  ClientRequest request = make_request(Operation::kSetAdd, "", "strict");
  for (int i = 0; i < 1000; ++i) request.elements.push_back(std::to_string(i));
  for (int key = 0; key < 4; ++key) {
    request.key = std::to_string(key);
    REQUIRE(c.succeeds(0, request));
  }
  c.run_for(10'000);
  c.link_filter = [](size_t, size_t to, const pb::PeerMessage& m) {
    return to == 2 && carries_data(m);
  };
  REQUIRE(c.succeeds(0, make_request(Operation::kDelete, "0", "strict")));
  for (const char* key : {"1", "2", "3"}) {
    const ClientId client = c.submit(0, make_request(Operation::kGet, key, "strict"));
    c.settle();
    REQUIRE(c.reply(client));
    CHECK(c.reply(client)->items.size() == 1000);
  }
}

TEST_CASE("O7: an insertion between two pages does not displace the end of a whole key") {
  const std::string padding(100'000, 'v');
  const auto read_in_two_pages = [&](const std::string& add, const std::string& insert,
                                     const std::string& read) {
    Sites c("a");
    c.create_database();
    for (int i = 10; i < 40; ++i) c.redis(0, absl::StrCat(add, " element", i, padding));
    ClientRequest request = Sites::redis_request(read);
    const std::string command = request.value;
    request.value = encode_inline_commands("resume") + command;
    const std::string first = c.run(0, request).value;
    const size_t resume = first.find("*9\r\n$6\r\nresume");
    REQUIRE(resume != std::string::npos);
    REQUIRE(c.redis(0, insert).starts_with(':'));
    request.value = first.substr(resume) + command;
    return c.run(0, request).value;
  };
  const std::string linsert = "LINSERT k BEFORE element39" + padding + " new";
  CHECK(read_in_two_pages("RPUSH k", linsert, "LRANGE k 0 -1").contains("element39"));
  CHECK(read_in_two_pages("ZADD k 0", "ZADD k 0 element38", "ZRANGE k 0 -1").contains("element39"));
  CHECK_FALSE(read_in_two_pages("RPUSH k", linsert, "LRANGE k 0 29").contains("element39"));
}

TEST_CASE("O7: a push between two pages of a trim survives if it would both before and after it") {
  const auto trim_around = [](const std::string& indexes, const std::string& push) {
    Sites c("a");
    c.create_database();
    for (int i = 0; i < 3; ++i) {
      std::string fill = "RPUSH k";
      for (int element = 0; element < 1000; ++element) fill += " old";
      c.redis(0, fill);
    }
    ClientRequest request = Sites::redis_request("LTRIM k " + indexes);
    const std::string command = request.value;
    std::string progress = encode_inline_commands("resume");
    for (int page = 0; !progress.empty(); ++page) {
      if (page == 1) REQUIRE(c.redis(0, push + " k new") == ":2001\r\n");
      request.value = progress + command;
      progress = c.run(0, request).value.substr(std::string_view("+OK\r\n").size());
    }
    return c.redis(0, "LRANGE k 0 -1");
  };
  const std::string kept = "*1\r\n$3\r\nnew\r\n";
  CHECK(trim_around("3000 -1", "RPUSH") == kept);
  CHECK(trim_around("3000 5000", "RPUSH") == kept);
  CHECK(trim_around("0 -3001", "LPUSH") == kept);
  CHECK(trim_around("-5000 -3001", "LPUSH") == kept);
  for (const char* indexes : {"1 0", "-1 -2", "-5 2"})
    CHECK(trim_around(indexes, "RPUSH") == "*0\r\n");
}

TEST_CASE("listing: large values shorten the pages, and are read about once") {
  constexpr size_t kValues = 120;
  Sites c("aaa");
  c.create_bucket({"large", BucketType::kLww, 0, 1, 1, 1});
  for (size_t i = 0; i < kValues; ++i) {
    ClientRequest put = make_request(Operation::kPut, std::to_string(i), "large");
    put.value.assign(1'100'000, 'v');
    REQUIRE(c.succeeds(0, put));
  }
  c.run_for(3'000);
  for (size_t node = 0; node < c.nodes(); ++node) c.disk(node).range_reads = 0;
  std::set<std::string> keys;
  ClientRequest list = make_request(Operation::kListKeys, "", "large");
  do {
    const ClientReply page = c.run(0, list);
    REQUIRE(page.kind == ClientReply::Kind::kKeys);
    CHECK(page.items.size() <= 32);
    keys.insert(page.items.begin(), page.items.end());
    list.after = page.next;
  } while (list.after);
  CHECK(keys.size() == kValues);
  CHECK(c.disk(0).range_reads + c.disk(1).range_reads + c.disk(2).range_reads < 2 * kValues);
}

TEST_CASE("listing: a retry does not start a second scan on a slow disk") {
  Sites c("aaa");
  const auto reads_after = [&](uint64_t ms) {
    c.run_for(ms);
    size_t reads = 0;
    for (size_t node = 0; node < c.nodes(); ++node) {
      for (const ReadRequest& read : c.disk(node).pending_reads())
        reads += !read.is_background && read.limit_records == VnodeKnobs().list_page_records;
    }
    return reads;
  };
  for (size_t node = 0; node < c.nodes(); ++node) c.disk(node).async_reads = true;
  c.stalls_reads = true;
  const ClientId client = c.submit(0, make_request(Operation::kListKeys, "", "__default_lww__"));
  const size_t first = reads_after(100);
  REQUIRE(first == 1);
  CHECK(reads_after(2'500) <= 3 * first);  // each owner is tried
  c.stalls_reads = false;
  c.run_for(100);
  REQUIRE(c.reply(client));
  CHECK(c.reply(client)->kind == ClientReply::Kind::kKeys);
}

TEST_CASE("reads: a retry does not read the key again on a slow disk") {
  Sites c("aaa");
  c.create_database();
  c.redis(0, "ZADD key 1 " + std::string(100'000, 'm'));  // too large for the cache
  c.run_for(3'000);
  for (size_t node = 0; node < c.nodes(); ++node) c.disk(node).async_reads = true;
  c.stalls_reads = true;
  const ClientId client = c.submit(0, Sites::redis_request("ZCOUNT key 0 2"));
  c.run_for(1'000);
  size_t reads = 0;
  for (size_t node = 0; node < c.nodes(); ++node)
    reads += size_t(
        std::ranges::count(c.disk(node).pending_reads(), false, &ReadRequest::is_background));
  CHECK(reads == 1);
  c.stalls_reads = false;
  c.run_for(100);
  REQUIRE(c.reply(client));
  CHECK(c.reply(client)->value == ":1\r\n");
}

TEST_CASE("reads: a small result of a large load is not first tried with too few bytes") {
  Sites c("aaa");
  c.create_database();
  for (int i = 0; i < 8; ++i)
    c.redis(0, "ZADD key 1 " + std::to_string(i) + std::string(60'000, 'm'));
  c.run_for(3'000);
  for (size_t node = 0; node < c.nodes(); ++node)
    REQUIRE(c.redis(node, "ZCOUNT key 0 2") == ":8\r\n");
  int abandoned = 0;
  c.drop_filter = [&](const pb::PeerMessage& message) {
    abandoned += message.read_reply().required_bytes() != 0;
    return false;
  };
  std::vector<ClientId> clients;
  clients.reserve(300);
  for (size_t i = 0; i < 300; ++i)
    clients.push_back(c.submit(i % 3, Sites::redis_request("ZCOUNT key 0 2")));
  c.run_for(500);
  for (const ClientId client : clients) REQUIRE(c.reply(client)->value == ":8\r\n");
  CHECK(abandoned == 0);
}

TEST_CASE("writes: a key keeps its goodput if the writes on it wait until their timeout") {
  struct Cluster : Sites {
    using Sites::deliver, Sites::Sites;
  } c("aaa");
  c.create_database();
  c.redis(0, "HSET key field " + std::string(100'000, 'e'));  // too large for the cache
  c.run_for(3'000);
  for (size_t node = 0; node < c.nodes(); ++node) c.disk(node).async_reads = true;
  c.stalls_reads = true;
  // Each read takes one tick, in which two commands arrive.
  std::vector<ClientId> clients;
  int fields = 0;
  const auto successes_in = [&](uint64_t ms) {
    for (uint64_t tick = 0; tick < ms / kTickMs; ++tick) {
      for (size_t node = 0; node < c.nodes(); ++node) {
        for (DiskEvent& read : c.disk(node).take_reads()) c.deliver(node, std::move(read));
        if (node != tick % 3)
          clients.push_back(
              c.submit(node, Sites::redis_request("HDEL key " + std::to_string(++fields))));
      }
      c.run_for(kTickMs);
    }
    return std::erase_if(clients, [&](ClientId client) {
      return c.reply(client) && c.reply(client)->value == ":0\r\n";
    });
  };
  const size_t capacity = successes_in(3'000);
  REQUIRE(capacity >= 10);
  successes_in(6'000);
  CHECK(successes_in(3'000) >= capacity * 9 / 10);
}

}  // namespace vordb::sim::read_cost_test
