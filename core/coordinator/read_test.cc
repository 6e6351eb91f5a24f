// Tests of single-replica reads, quorum reads, write-back and key listing.
#include <doctest/doctest.h>

#include "core/coordinator/testing/coordinator_lab.h"

namespace read_test {

using namespace vordb;
using namespace vordb::coordinator;

namespace {

using Lab = CoordinatorLab;
const crdt::Dot d1 = Lab::dot(1, 1), d2 = Lab::dot(2, 1), d3 = Lab::dot(3, 1);

}  // namespace

TEST_CASE("coordinator: an R=1 read goes to one owner, preferably the local one") {
  Lab lab({2, 1, 3});
  const ClientId client = lab.submit(Operation::kGet, "lww 1,1");
  CHECK(lab.count<KeyRead>() == 1);
  lab.answer_read(1, Lab::value("v", d1, 5), {d1});
  CHECK(lab.reply(client).value == "v");
  CHECK(lab.waiting() == 0);
}

TEST_CASE("coordinator: an R=1 read fails over to the next owner") {
  Lab lab({2, 3, 4});
  const ClientId client = lab.submit(Operation::kGet, "lww 1,1");
  const KeyRead first = lab.take<KeyRead>(2);
  CHECK(first.alone);
  SUBCASE("when the first does not respond") {
    lab.advance(350);
    lab.answer_read(3, Lab::value("v", d1, 5));
  }
  SUBCASE("when the first rejects it") {
    KeyReadReply refused = lab.answer(first, 2);
    refused.error = ClientError{ErrorCode::kNotReady, Outcome::kRejected, "", ""};
    lab.deliver(refused);
    lab.answer_read(3, Lab::value("v", d1, 5));
  }
  SUBCASE("when the first has another placement version") {
    KeyReadReply moved = lab.answer(first, 2);
    moved.moved = true;
    lab.deliver(moved);
    lab.answer_read(3, Lab::value("v", d1, 5));
  }
  SUBCASE("and accepts a late response from the first") {
    lab.advance(350);
    lab.deliver(lab.answer(first, 2, Lab::value("v", d1, 5)));
  }
  CHECK(lab.reply(client).value == "v");
}

TEST_CASE("coordinator: a replica that is catching up does not serve an R=1 read alone (D18)") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kGet, "lww 1,1");
  KeyReadReply stale = lab.answer(lab.take<KeyRead>(1), 1, Lab::value("local", d1, 5), {d1});
  stale.stale = true;
  std::string expected = "local";
  SUBCASE("a current replica has a newer value") {
    lab.deliver(stale);
    lab.answer_read(2, Lab::value(expected = "newer", d2, 6), {d2});
  }
  SUBCASE("the stale replica's own write has not arrived there yet") {
    lab.deliver(stale);
    lab.answer_read(2, Lab::value("older", d2, 4), {d2});
  }
  SUBCASE("the other replica does not respond") {
    lab.deliver(stale);
    CHECK_FALSE(lab.answered(client));
    lab.advance(350);
  }
  SUBCASE("all other replicas are suspected") {
    lab.suspect({2, 3});
    lab.deliver(stale);
  }
  CHECK(lab.reply(client).value == expected);
}

TEST_CASE("coordinator: a read without responses is rejected at its timeout") {
  Lab lab({2, 3, 4});
  const ClientId weak = lab.submit(Operation::kGet, "lww 1,1");
  const ClientId strict = lab.submit(Operation::kGet, "lww 2,2");
  lab.advance(3100);
  CHECK(lab.failed(weak, Outcome::kRejected));
  CHECK(lab.failed(strict, Outcome::kRejected));
  CHECK(lab.waiting() == 0);
}

TEST_CASE("coordinator: a quorum read completes at once if W responses agree") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kGet, "lww 2,2");
  CHECK(lab.count<KeyRead>() == 3);
  lab.answer_read(1, Lab::value("v", d1, 5), {d1});
  CHECK_FALSE(lab.answered(client));
  lab.answer_read(3, Lab::value("v", d1, 5), {d1, d2});
  CHECK(lab.reply(client).value == "v");
  CHECK(lab.count<KeyPush>() == 0);
}

TEST_CASE("coordinator: differing responses are written back before the reply") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kGet, "lww 2,2");
  lab.answer_read(1, Lab::value("old", d1, 5), {d1});
  lab.answer_read(2, Lab::value("new", d2, 9), {d1, d2});
  CHECK_FALSE(lab.answered(client));
  const KeyPush push = lab.take<KeyPush>(2);  // the one that holds the merged value
  CHECK(lab.count<KeyPush>() == 0);
  CHECK(push.subkeys == std::vector<std::string>{""});
  CHECK(push.targets == std::vector<NodeNumber>{1, 3});
  lab.deliver(lab.ack(push.op, 2, 1));  // node 1 is not a sender, so this does not count
  CHECK_FALSE(lab.answered(client));
  lab.deliver(lab.ack(push.op, 3, 2));
  CHECK(lab.reply(client).value == "new");
}

TEST_CASE("coordinator: a write-back counts W in both sets while the placement moves") {
  Lab lab({1, 2, 3});
  lab.change_owners({1, 2, 3}, {4, 5, 6});
  const ClientId client = lab.submit(Operation::kGet, "lww 2,2");
  lab.answer_read(1, Lab::value("new", d1, 9), {d1});
  lab.answer_read(2, Lab::value("new", d1, 9), {d1});
  CHECK(lab.count<KeyPush>() == 0);  // no pending owner has responded yet
  lab.answer_read(4);
  lab.answer_read(5);
  CHECK_FALSE(lab.answered(client));
  const KeyPush push = lab.take<KeyPush>(1);
  lab.deliver(lab.ack(push.op, 3, 1));
  lab.deliver(lab.ack(push.op, 4, 1));
  CHECK_FALSE(lab.answered(client));
  lab.deliver(lab.ack(push.op, 6, 1));
  CHECK(lab.reply(client).value == "new");
}

TEST_CASE("coordinator: if no owner holds the merged state, every responder pushes its own") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kSetMembers, "orswot 2,2");
  lab.answer_read(1, Lab::members({{"x", d1}}), {d1});
  lab.answer_read(2, Lab::members({{"x", d2}}), {d2});
  CHECK_FALSE(lab.answered(client));
  const KeyPush one = lab.take<KeyPush>(1);
  const KeyPush two = lab.take<KeyPush>(2);
  lab.deliver(lab.ack(one.op, 1, 1));
  lab.deliver(lab.ack(one.op, 2, 1));
  lab.deliver(lab.ack(one.op, 3, 1));
  CHECK_FALSE(lab.answered(client));  // no owner has merged both yet
  lab.deliver(lab.ack(two.op, 2, 2));
  CHECK_FALSE(lab.answered(client));  // only node 2 has
  lab.deliver(lab.ack(two.op, 3, 2));
  CHECK(lab.reply(client).items == std::vector<std::string>{"x"});
}

TEST_CASE("coordinator: a read with W=3, R=1 completes once three owners hold the result") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kGet, "lww 3,1");
  lab.answer_read(1, Lab::value("v", d1, 5), {d1});
  CHECK_FALSE(lab.answered(client));
  lab.answer_read(2, Lab::value("v", d1, 5), {d1});
  lab.answer_read(3);
  CHECK_FALSE(lab.answered(client));
  lab.pass_push(1, {3});
  CHECK(lab.reply(client).value == "v");
}

TEST_CASE("coordinator: a lost push is retried, and the read is periodically repeated") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kGet, "lww 2,2");
  lab.answer_read(1, Lab::value("old", d1, 5), {d1});
  lab.answer_read(2, Lab::value("new", d2, 9), {d1, d2});
  lab.lose_all();
  lab.advance(300);
  CHECK(lab.count<KeyPush>(2) == 1);
  lab.lose_all();
  lab.advance(600);
  CHECK(lab.count<KeyRead>() == 3);
  lab.answer_read(2, Lab::value("new", d2, 9), {d1, d2});
  lab.answer_read(3, Lab::value("new", d2, 9), {d1, d2});
  CHECK(lab.reply(client).value == "new");
}

TEST_CASE("coordinator: responses under another version are dropped, and the read restarts") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kGet, "lww 2,2");
  const KeyRead late = lab.take<KeyRead>(2);
  lab.answer_read(1, Lab::value("old", d1, 5), {d1});
  KeyReadReply moved = lab.answer(lab.take<KeyRead>(3), 3, Lab::value("old", d1, 5), {d1});
  moved.moved = true;
  lab.deliver(moved);
  CHECK_FALSE(lab.answered(client));
  lab.lose_all();
  lab.change_owners({1, 2, 4});
  lab.deliver(lab.answer(late, 2, Lab::value("old", d1, 5), {d1}));
  CHECK_FALSE(lab.answered(client));
  CHECK(lab.count<KeyRead>() == 3);
  lab.answer_read(2, Lab::value("new", d2, 9), {d1, d2});
  lab.answer_read(4, Lab::value("new", d2, 9), {d1, d2});
  CHECK(lab.reply(client).value == "new");
}

TEST_CASE("coordinator: a version change during a write-back restarts the read") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kGet, "lww 2,2");
  lab.answer_read(1, Lab::value("old", d1, 5), {d1});
  lab.answer_read(2, Lab::value("new", d2, 9), {d1, d2});
  const KeyPush push = lab.take<KeyPush>(2);
  lab.change_owners({1, 2, 4});
  lab.deliver(lab.ack(push.op, 1, 2));
  CHECK_FALSE(lab.answered(client));
  CHECK(lab.count<KeyRead>() >= 3);
}

TEST_CASE("coordinator: a quorum must learn the time at which a key was seen to be expired") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kSetMembers, "orswot 2,2 ttl");
  const uint64_t deadline_ms = lab.wall_ms() + 500;
  const auto set = Lab::members({{"x", d1}}, deadline_ms);
  const auto answer_at = [&](NodeNumber node, uint64_t now_ms) {
    KeyReadReply reply = lab.answer(lab.take<KeyRead>(node), node, set, {d1});
    reply.now_ms = now_ms;
    lab.deliver(reply);
  };
  answer_at(1, lab.wall_ms());
  answer_at(2, deadline_ms + 1);  // its clock is ahead, and it may be the only one
  lab.take<KeyRead>(3);
  CHECK_FALSE(lab.answered(client));
  const KeyRead again = lab.take<KeyRead>(1);
  CHECK(again.now_ms > deadline_ms);
  lab.deliver(lab.answer(again, 1, set, {d1}));
  answer_at(3, again.now_ms);
  CHECK(lab.reply(client).kind == ClientReply::Kind::kNotFound);
}

TEST_CASE("coordinator: an R>1 read with W+R <= N replies at once and repairs in the background") {
  Lab lab({1, 2, 3});
  ClientRequest get = lab.request(Operation::kGet, "lww 1,1");
  get.r = 2;
  const ClientId client = lab.submit(get);
  lab.answer_read(1, Lab::value("old", d1, 5), {d1});
  lab.answer_read(2, Lab::value("new", d2, 9), {d1, d2});
  CHECK(lab.reply(client).value == "new");
  const KeyPush push = lab.take<KeyPush>(2);
  CHECK(push.targets == std::vector<NodeNumber>{1});
  CHECK(push.op == 0);
  CHECK(lab.count<KeyPush>() == 0);
}

TEST_CASE("coordinator: an r below the bucket's R reads fewer owners, without a write-back") {
  Lab lab({1, 2, 3});
  ClientRequest get = lab.request(Operation::kGet, "lww 2,2");
  get.r = 1;
  const ClientId client = lab.submit(get);
  CHECK(lab.count<KeyRead>() == 1);
  lab.answer_read(1, Lab::value("v", d1, 5), {d1});
  CHECK(lab.succeeded(client));
}

TEST_CASE(
    "coordinator: a quorum read's token covers all responses, and a later read waits for it") {
  Lab lab({1, 2, 3});
  ClientId client = lab.submit(Operation::kGet, "lww 2,2");
  lab.answer_read(1, Lab::value("v", d1, 5), {d1, d2});
  lab.answer_read(2, Lab::value("v", d1, 5), {d1, d3});
  const absl::StatusOr<CausalToken> seen =
      verify_token(lab.cluster_id(), lab.reply(client).context);
  REQUIRE(seen.ok());
  for (const crdt::Dot& dot : {d1, d2, d3}) CHECK(seen->past.contains(dot));
  ClientRequest get = lab.request(Operation::kGet, "lww 2,2");
  get.context = lab.reply(client).context;
  lab.lose_all();
  client = lab.submit(get);
  lab.answer_read(1, Lab::value("v", d1, 5), {d1, d2});
  lab.answer_read(2, Lab::value("v", d1, 5), {d1});
  CHECK_FALSE(lab.answered(client));
  lab.answer_read(3, Lab::value("v", d1, 5), {d1, d3});
  CHECK(lab.succeeded(client));
}

TEST_CASE("coordinator: a merged page ends where the shortest response ends") {
  Lab lab({1, 2, 3});
  ClientRequest page = lab.request(Operation::kSetMembers, "orswot 2,2");
  page.limit = 2;
  const ClientId client = lab.submit(page);
  const KeyRead one = lab.take<KeyRead>(1);
  CHECK(one.limit == 2);
  KeyReadReply first = lab.answer(one, 1, Lab::members({{"a", d1}, {"c", d1}}), {d1});
  KeyReadReply second =
      lab.answer(lab.take<KeyRead>(2), 2, Lab::members({{"a", d1}, {"d", d1}}), {d1});
  first.more = second.more = true;
  lab.deliver(first);
  lab.deliver(second);
  REQUIRE_FALSE(lab.answered(client));  // they differ in c
  const KeyPush push = lab.take<KeyPush>(2);
  CHECK(push.subkeys == std::vector<std::string>{crdt::element_subkey("c")});
  lab.deliver(lab.ack(push.op, 1, 2));
  CHECK(lab.reply(client).items == std::vector<std::string>{"a"});
  CHECK(lab.reply(client).next == "c");
}

// A second read from the beginning determines whether the set exists.
void check_page_behind_the_end(const std::string& bucket, std::vector<NodeNumber> asked) {
  CAPTURE(bucket);
  Lab lab({1, 2, 3});
  ClientRequest page = lab.request(Operation::kSetMembers, bucket);
  page.after = "z";
  for (const bool there : {true, false}) {
    const ClientId client = lab.submit(page);
    for (const NodeNumber node : asked) lab.answer_read(node, nullptr, {d1});
    CHECK_FALSE(lab.answered(client));
    for (const NodeNumber node : asked) {
      const KeyRead again = lab.take<KeyRead>(node);
      CHECK_FALSE(again.after);
      CHECK(again.limit > 0);
      lab.deliver(lab.answer(again, node, there ? Lab::members({{"a", d1}}) : nullptr, {d1}));
    }
    CHECK(lab.reply(client).items.empty());
    CHECK_FALSE(lab.reply(client).next);
    CHECK((lab.reply(client).kind == ClientReply::Kind::kMembers) == there);
    lab.lose_all();
  }
}

TEST_CASE(
    "coordinator: a page after the last element distinguishes an existing set from a missing one") {
  check_page_behind_the_end("orswot 1,1", {1});
  check_page_behind_the_end("orswot 2,2", {1, 2});
}

TEST_CASE("coordinator: a key listing queries one owner per partition, and fails over") {
  Lab lab({2, 3, 4});
  ClientRequest list = lab.request(Operation::kListKeys, "lww 1,1");
  const ClientId client = lab.submit(list);
  CHECK(lab.count<KeyList>() == 1);
  const KeyList first = lab.take<KeyList>(2);
  SUBCASE("when the owner rejects it") {
    KeyListReply refused;
    refused.op = first.op;
    refused.error = ClientError{ErrorCode::kCorrupt, Outcome::kRejected, "", ""};
    lab.deliver(refused);
  }
  SUBCASE("when the owner does not respond") { lab.advance(350); }
  SUBCASE("and retries all owners while they are not ready") {
    KeyListReply refused;
    refused.error = ClientError{ErrorCode::kNotReady, Outcome::kRejected, "", ""};
    refused.op = first.op;
    lab.deliver(refused);
    for (const NodeNumber node : {3, 4}) {
      refused.op = lab.take<KeyList>(node).op;
      lab.deliver(refused);
    }
    CHECK(lab.count<KeyList>() == 0);
    CHECK(!lab.answered(client));
    lab.advance(350);
    refused.op = lab.take<KeyList>(2).op;
    lab.deliver(refused);
  }
  KeyListReply reply;
  reply.op = lab.take<KeyList>(3).op;
  reply.keys = {"a", "b"};
  lab.deliver(reply);
  CHECK(lab.reply(client).items == std::vector<std::string>{"a", "b"});
  CHECK(lab.waiting() == 0);
}

TEST_CASE("coordinator: slow and partly connected replicas are tried last (C34)") {
  for (const PeersSuspected& peers :
       {PeersSuspected{.slow = {2}}, PeersSuspected{.broken_links = {{2, 3}, {2, 4}}}}) {
    CoordinatorLab lab({2, 3, 4});
    lab.peers() = peers;
    lab.submit(Operation::kPut, "lww 2,1");
    CHECK(lab.count<KeyMutation>(3) == 1);
    lab.submit(Operation::kGet, "lww 2,2");
    CHECK(lab.count<KeyRead>() == 2);
    CHECK(lab.count<KeyRead>(2) == 0);
    lab.submit(Operation::kGet, "lww 1,3");
    CHECK(lab.count<KeyRead>(2) == 1);
    lab.advance(300);
    CHECK(lab.count<KeyRead>(2) == 3);
  }
}

TEST_CASE("coordinator: a read quorum includes a slow replica rather than a broken link (C34)") {
  CoordinatorLab lab({2, 3, 4});
  lab.peers() = {.slow = {3}, .broken_links = {{2, 3}, {2, 4}}};
  lab.submit(Operation::kGet, "lww 2,2");
  CHECK(lab.count<KeyRead>(2) == 0);
  CHECK(lab.count<KeyRead>() == 2);
}

}  // namespace read_test
