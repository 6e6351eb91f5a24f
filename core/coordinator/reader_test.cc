// Tests of single-replica reads, quorum reads, write-back and key listing. If W + R > N, a read
// replies only when W owners hold its result, and a write-back copies the result to them if
// necessary. Responses count only under the current partition version, which changes with the
// owners. C34 is in docs/internals/membership.md, and D18 in replication.md.
//
// The coordinator runs on node 1, and the test acts as the owners. A bucket named "lww 2,1" holds
// registers with N = 3, W = 2 and R = 1; "orswot" holds sets. Writes time out after 5 s, and reads
// after 3 s. A read tries another owner after 300 ms, and other retries begin after 250 ms.
//
// Harness({...}) takes the owners. A KeyPush asks its receiver to send data to the owners in
// `targets`. ack(op, node, source) reports that `node` has stored data from `source`.
// respond_to_read() takes the node, its entries and the dots that it has seen, and register_state()
// takes a value, its dot and its timestamp.
#include <doctest/doctest.h>

#include "core/coordinator/testing/coordinator_harness.h"

namespace read_test {

using namespace vordb;
using namespace vordb::coordinator;

namespace {

using Harness = CoordinatorHarness;
const crdt::Dot kDot1 = Harness::dot(1, 1), kDot2 = Harness::dot(2, 1), kDot3 = Harness::dot(3, 1);

}  // namespace

TEST_CASE("coordinator: an R=1 read goes to one owner, preferably the local one") {
  Harness harness({2, 1, 3});
  const ClientId client = harness.submit(Operation::kGet, "lww 1,1");
  CHECK(harness.count<KeyRead>() == 1);
  harness.respond_to_read(1, Harness::register_state("v", kDot1, 5), {kDot1});
  CHECK(harness.reply(client).value == "v");
  CHECK(harness.unfinished_requests() == 0);
}

TEST_CASE("coordinator: an R=1 read fails over to the next owner") {
  Harness harness({2, 3, 4});
  const ClientId client = harness.submit(Operation::kGet, "lww 1,1");
  const KeyRead first = harness.take<KeyRead>(2);
  CHECK(first.single_replica);
  SUBCASE("when the first does not respond") {
    harness.advance_ms(350);
    harness.respond_to_read(3, Harness::register_state("v", kDot1, 5));
  }
  SUBCASE("when the first rejects it") {
    KeyReadReply rejected = harness.read_reply(first, 2);
    rejected.error = ClientError{ErrorCode::kNotReady, Outcome::kRejected, "", ""};
    harness.deliver(rejected);
    harness.respond_to_read(3, Harness::register_state("v", kDot1, 5));
  }
  SUBCASE("when the first has another partition version") {
    KeyReadReply moved = harness.read_reply(first, 2);
    moved.has_version_changed = true;
    harness.deliver(moved);
    harness.respond_to_read(3, Harness::register_state("v", kDot1, 5));
  }
  SUBCASE("and accepts a late response from the first") {
    harness.advance_ms(350);
    harness.deliver(harness.read_reply(first, 2, Harness::register_state("v", kDot1, 5)));
  }
  CHECK(harness.reply(client).value == "v");
}

TEST_CASE("coordinator: a replica that is catching up does not serve an R=1 read alone (D18)") {
  Harness harness({1, 2, 3});
  harness.warm_up("lww 1,1");
  const ClientId client = harness.submit(Operation::kGet, "lww 1,1");
  KeyReadReply stale = harness.read_reply(harness.take<KeyRead>(1), 1,
                                          Harness::register_state("local", kDot1, 5), {kDot1});
  stale.is_stale = true;
  std::string expected = "local";
  SUBCASE("a current replica has a newer value") {
    harness.deliver(stale);
    expected = "newer";
    harness.respond_to_read(2, Harness::register_state(expected, kDot2, 6), {kDot2});
  }
  SUBCASE("the stale replica's own write has not arrived there yet") {
    harness.deliver(stale);
    harness.respond_to_read(2, Harness::register_state("older", kDot2, 4), {kDot2});
  }
  SUBCASE("the other replica does not respond") {
    harness.deliver(stale);
    CHECK_FALSE(harness.has_reply(client));
    harness.advance_ms(350);
  }
  SUBCASE("all other replicas are suspected") {
    harness.suspect({2, 3});
    harness.deliver(stale);
  }
  CHECK(harness.reply(client).value == expected);
}

TEST_CASE("coordinator: a read without responses is rejected at its timeout") {
  Harness harness({2, 3, 4});
  const ClientId weak = harness.submit(Operation::kGet, "lww 1,1");
  const ClientId strict = harness.submit(Operation::kGet, "lww 2,2");
  harness.advance_ms(3100);
  CHECK(harness.has_failed(weak, Outcome::kRejected));
  CHECK(harness.has_failed(strict, Outcome::kRejected));
  CHECK(harness.unfinished_requests() == 0);
}

TEST_CASE("coordinator: a quorum read completes at once if W responses agree") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kGet, "lww 2,2");
  CHECK(harness.count<KeyRead>() == 3);
  harness.respond_to_read(1, Harness::register_state("v", kDot1, 5), {kDot1});
  CHECK_FALSE(harness.has_reply(client));
  harness.respond_to_read(3, Harness::register_state("v", kDot1, 5), {kDot1, kDot2});
  CHECK(harness.reply(client).value == "v");
  CHECK(harness.count<KeyPush>() == 0);
}

TEST_CASE("coordinator: differing responses are written back before the reply") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kGet, "lww 2,2");
  harness.respond_to_read(1, Harness::register_state("old", kDot1, 5), {kDot1});
  harness.respond_to_read(2, Harness::register_state("new", kDot2, 9), {kDot1, kDot2});
  CHECK_FALSE(harness.has_reply(client));
  const KeyPush push = harness.take<KeyPush>(2);  // the one that holds the merged value
  CHECK(harness.count<KeyPush>() == 0);
  CHECK(push.subkeys == std::vector<std::string>{""});  // the subkey of a register
  CHECK(push.targets == std::vector<NodeNumber>{1, 3});
  harness.deliver(harness.ack(push.op, 2, 1));  // node 1 is not a sender, so this does not count
  CHECK_FALSE(harness.has_reply(client));
  harness.deliver(harness.ack(push.op, 3, 2));
  CHECK(harness.reply(client).value == "new");
}

TEST_CASE("coordinator: a write-back counts W in both sets while the placement moves") {
  Harness harness({1, 2, 3});
  harness.change_owners({1, 2, 3}, {4, 5, 6});
  const ClientId client = harness.submit(Operation::kGet, "lww 2,2");
  harness.respond_to_read(1, Harness::register_state("new", kDot1, 9), {kDot1});
  harness.respond_to_read(2, Harness::register_state("new", kDot1, 9), {kDot1});
  CHECK(harness.count<KeyPush>() == 0);  // no pending owner has responded yet
  harness.respond_to_read(4);
  harness.respond_to_read(5);
  CHECK_FALSE(harness.has_reply(client));
  const KeyPush push = harness.take<KeyPush>(1);
  harness.deliver(harness.ack(push.op, 3, 1));
  harness.deliver(harness.ack(push.op, 4, 1));
  CHECK_FALSE(harness.has_reply(client));
  harness.deliver(harness.ack(push.op, 6, 1));
  CHECK(harness.reply(client).value == "new");
}

TEST_CASE("coordinator: if no owner holds the merged state, every responder pushes its own") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kSetMembers, "orswot 2,2");
  harness.respond_to_read(1, Harness::set_state({{"x", kDot1}}), {kDot1});
  harness.respond_to_read(2, Harness::set_state({{"x", kDot2}}), {kDot2});
  CHECK_FALSE(harness.has_reply(client));
  const KeyPush one = harness.take<KeyPush>(1);
  const KeyPush two = harness.take<KeyPush>(2);
  harness.deliver(harness.ack(one.op, 1, 1));
  harness.deliver(harness.ack(one.op, 2, 1));
  harness.deliver(harness.ack(one.op, 3, 1));
  CHECK_FALSE(harness.has_reply(client));  // no owner has merged both yet
  harness.deliver(harness.ack(two.op, 2, 2));
  CHECK_FALSE(harness.has_reply(client));  // only node 2 has
  harness.deliver(harness.ack(two.op, 3, 2));
  CHECK(harness.reply(client).items == std::vector<std::string>{"x"});
}

TEST_CASE("coordinator: a read with W=3, R=1 completes once three owners hold the result") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kGet, "lww 3,1");
  harness.respond_to_read(1, Harness::register_state("v", kDot1, 5), {kDot1});
  CHECK_FALSE(harness.has_reply(client));
  harness.respond_to_read(2, Harness::register_state("v", kDot1, 5), {kDot1});
  harness.respond_to_read(3);
  CHECK_FALSE(harness.has_reply(client));
  harness.ack_push(1, {3});
  CHECK(harness.reply(client).value == "v");
}

TEST_CASE("coordinator: a lost push is retried, and the read is periodically repeated") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kGet, "lww 2,2");
  harness.respond_to_read(1, Harness::register_state("old", kDot1, 5), {kDot1});
  harness.respond_to_read(2, Harness::register_state("new", kDot2, 9), {kDot1, kDot2});
  harness.drop_all();
  harness.advance_ms(300);
  CHECK(harness.count<KeyPush>(2) == 1);
  harness.drop_all();
  harness.advance_ms(600);
  CHECK(harness.count<KeyRead>() == 3);
  harness.respond_to_read(2, Harness::register_state("new", kDot2, 9), {kDot1, kDot2});
  harness.respond_to_read(3, Harness::register_state("new", kDot2, 9), {kDot1, kDot2});
  CHECK(harness.reply(client).value == "new");
}

TEST_CASE("coordinator: responses under another version are dropped, and the read restarts") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kGet, "lww 2,2");
  const KeyRead late = harness.take<KeyRead>(2);
  harness.respond_to_read(1, Harness::register_state("old", kDot1, 5), {kDot1});
  KeyReadReply moved = harness.read_reply(harness.take<KeyRead>(3), 3,
                                          Harness::register_state("old", kDot1, 5), {kDot1});
  moved.has_version_changed = true;
  harness.deliver(moved);
  CHECK_FALSE(harness.has_reply(client));
  harness.drop_all();
  harness.change_owners({1, 2, 4});
  harness.deliver(harness.read_reply(late, 2, Harness::register_state("old", kDot1, 5), {kDot1}));
  CHECK_FALSE(harness.has_reply(client));
  CHECK(harness.count<KeyRead>() == 3);
  harness.respond_to_read(2, Harness::register_state("new", kDot2, 9), {kDot1, kDot2});
  harness.respond_to_read(4, Harness::register_state("new", kDot2, 9), {kDot1, kDot2});
  CHECK(harness.reply(client).value == "new");
}

TEST_CASE("coordinator: a read is repeated if a responder is removed during a removal check") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kSetMembers, "orswot 2,2");
  for (const NodeNumber contestant : {3, 2}) {
    const NodeNumber other = 5 - contestant;
    harness.take<KeyRead>(other);
    harness.respond_to_read(1, Harness::set_state({}), {kDot1});
    harness.respond_to_read(contestant, Harness::set_state({{"x", kDot1}}), {kDot1});
    if (contestant == 2) harness.remove_member(2);
    harness.ack_push(1, {other});
  }
  REQUIRE_FALSE(harness.has_reply(client));
  for (const NodeNumber node : {1, 3})
    harness.respond_to_read(node, Harness::set_state({}), {kDot1});
  CHECK(harness.has_reply(client));
}

TEST_CASE("coordinator: a version change during a write-back restarts the read") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kGet, "lww 2,2");
  harness.respond_to_read(1, Harness::register_state("old", kDot1, 5), {kDot1});
  harness.respond_to_read(2, Harness::register_state("new", kDot2, 9), {kDot1, kDot2});
  const KeyPush push = harness.take<KeyPush>(2);
  harness.change_owners({1, 2, 4});
  harness.deliver(harness.ack(push.op, 1, 2));
  CHECK_FALSE(harness.has_reply(client));
  CHECK(harness.count<KeyRead>() >= 3);
}

TEST_CASE("coordinator: a quorum must learn the time at which a key was seen to be expired") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kSetMembers, "orswot 2,2 ttl");
  const uint64_t deadline_ms = harness.wall_ms() + 500;
  const auto set = Harness::set_state({{"x", kDot1}}, deadline_ms);
  const auto respond_at = [&](NodeNumber node, uint64_t now_ms) {
    KeyReadReply reply = harness.read_reply(harness.take<KeyRead>(node), node, set, {kDot1});
    reply.now_ms = now_ms;
    harness.deliver(reply);
  };
  respond_at(1, harness.wall_ms());
  respond_at(2, deadline_ms + 1);  // its clock is ahead, and it may be the only one
  harness.take<KeyRead>(3);
  CHECK_FALSE(harness.has_reply(client));
  const KeyRead again = harness.take<KeyRead>(1);
  CHECK(again.now_ms > deadline_ms);
  harness.deliver(harness.read_reply(again, 1, set, {kDot1}));
  respond_at(3, again.now_ms);
  CHECK(harness.reply(client).kind == ClientReply::Kind::kNotFound);
}

TEST_CASE("coordinator: an R>1 read with W+R <= N replies at once and repairs in the background") {
  Harness harness({1, 2, 3});
  ClientRequest get = harness.request(Operation::kGet, "lww 1,1");
  get.r = 2;
  const ClientId client = harness.submit(get);
  harness.respond_to_read(1, Harness::register_state("old", kDot1, 5), {kDot1});
  harness.respond_to_read(2, Harness::register_state("new", kDot2, 9), {kDot1, kDot2});
  CHECK(harness.reply(client).value == "new");
  const KeyPush push = harness.take<KeyPush>(2);
  CHECK(push.targets == std::vector<NodeNumber>{1});
  CHECK(push.op == 0);  // no request waits for the acknowledgement
  CHECK(harness.count<KeyPush>() == 0);
}

TEST_CASE("coordinator: an r below the bucket's R reads fewer owners, without a write-back") {
  Harness harness({1, 2, 3});
  ClientRequest get = harness.request(Operation::kGet, "lww 2,2");
  get.r = 1;
  const ClientId client = harness.submit(get);
  CHECK(harness.count<KeyRead>() == 1);
  harness.respond_to_read(1, Harness::register_state("v", kDot1, 5), {kDot1});
  CHECK(harness.has_succeeded(client));
}

TEST_CASE(
    "coordinator: a quorum read's token covers all responses, and a later read waits for it") {
  Harness harness({1, 2, 3});
  ClientId client = harness.submit(Operation::kGet, "lww 2,2");
  harness.respond_to_read(1, Harness::register_state("v", kDot1, 5), {kDot1, kDot2});
  harness.respond_to_read(2, Harness::register_state("v", kDot1, 5), {kDot1, kDot3});
  const absl::StatusOr<CausalToken> causal_context =
      verify_token(harness.cluster_id(), harness.reply(client).context);
  REQUIRE(causal_context.ok());
  for (const crdt::Dot& dot : {kDot1, kDot2, kDot3}) CHECK(causal_context->past.contains(dot));
  ClientRequest get = harness.request(Operation::kGet, "lww 2,2");
  get.context = harness.reply(client).context;
  harness.drop_all();
  SUBCASE("a quorum read asks the remaining owner at once") {
    client = harness.submit(get);
    harness.take<KeyRead>(3);
    harness.respond_to_read(1, Harness::register_state("v", kDot1, 5), {kDot1, kDot2});
    harness.respond_to_read(2, Harness::register_state("v", kDot1, 5), {kDot1});
  }
  SUBCASE("an R=1 read that all owners reject is retried early") {
    get.r = 1;
    client = harness.submit(get);
    for (const NodeNumber node : {1u, 2u, 3u}) {
      KeyReadReply behind = harness.read_reply(harness.take<KeyRead>(node), node);
      behind.error = ClientError{ErrorCode::kUnavailable, Outcome::kRejected, "", ""};
      harness.deliver(behind);
    }
    harness.advance_ms(50);
    harness.respond_to_read(1, Harness::register_state("v", kDot1, 5), {kDot1, kDot2, kDot3});
    CHECK(harness.has_succeeded(client));
    return;
  }
  CHECK_FALSE(harness.has_reply(client));
  harness.respond_to_read(3, Harness::register_state("v", kDot1, 5), {kDot1, kDot3});
  CHECK(harness.has_succeeded(client));
}

TEST_CASE("coordinator: a merged page ends where the shortest response ends") {
  Harness harness({1, 2, 3});
  ClientRequest page = harness.request(Operation::kSetMembers, "orswot 2,2");
  page.limit = 2;
  const ClientId client = harness.submit(page);
  const KeyRead one = harness.take<KeyRead>(1);
  CHECK(one.limit == 2);
  KeyReadReply first =
      harness.read_reply(one, 1, Harness::set_state({{"a", kDot1}, {"c", kDot1}}), {kDot1});
  KeyReadReply second = harness.read_reply(
      harness.take<KeyRead>(2), 2, Harness::set_state({{"a", kDot1}, {"d", kDot1}}), {kDot1});
  first.more = second.more = true;
  harness.deliver(first);
  harness.deliver(second);
  REQUIRE_FALSE(harness.has_reply(client));  // node 2 has seen the addition of c, and removed it
  const KeyPush push = harness.take<KeyPush>(2);
  CHECK(push.subkeys == std::vector<std::string>{crdt::element_subkey("c")});
  harness.deliver(harness.ack(push.op, 1, 2));
  REQUIRE_FALSE(harness.has_reply(client));  // the read is repeated (D24)
  for (const NodeNumber node : {1, 2}) {
    KeyReadReply again = harness.read_reply(
        harness.take<KeyRead>(node), node,
        Harness::set_state({{"a", kDot1}, {node == 1 ? "c" : "d", kDot1}}), {kDot1});
    again.more = true;
    harness.deliver(again);
  }
  harness.deliver(harness.ack(harness.take<KeyPush>(2).op, 1, 2));
  CHECK(harness.reply(client).items == std::vector<std::string>{"a"});
  CHECK(harness.reply(client).next == "c");
}

// A second read from the beginning determines whether the set exists.
void check_page_past_end(const std::string& bucket, const std::vector<NodeNumber>& replicas) {
  CAPTURE(bucket);
  Harness harness({1, 2, 3});
  ClientRequest page = harness.request(Operation::kSetMembers, bucket);
  page.after = "z";
  for (const bool exists : {true, false}) {
    const ClientId client = harness.submit(page);
    for (const NodeNumber node : replicas) harness.respond_to_read(node, nullptr, {kDot1});
    CHECK_FALSE(harness.has_reply(client));
    for (const NodeNumber node : replicas) {
      const KeyRead again = harness.take<KeyRead>(node);
      CHECK_FALSE(again.after);
      CHECK(again.limit > 0);
      harness.deliver(harness.read_reply(
          again, node, exists ? Harness::set_state({{"a", kDot1}}) : nullptr, {kDot1}));
    }
    CHECK(harness.reply(client).items.empty());
    CHECK_FALSE(harness.reply(client).next);
    CHECK((harness.reply(client).kind == ClientReply::Kind::kMembers) == exists);
    harness.drop_all();
  }
}

TEST_CASE(
    "coordinator: a page after the last element distinguishes an existing set from a missing one") {
  check_page_past_end("orswot 1,1", {1});
  check_page_past_end("orswot 2,2", {1, 2});
}

TEST_CASE(
    "coordinator: a read of all replicas waits for each reachable one, and names the others") {
  Harness harness({1, 2, 3});
  ClientRequest request = harness.request(Operation::kGet, "lww 1,1");
  request.all_replicas = true;
  const ClientId client = harness.submit(request);
  harness.respond_to_read(1);
  harness.respond_to_read(2, Harness::register_state("old", kDot1, 5));
  CHECK_FALSE(harness.has_reply(client));
  std::string value = "old";
  std::vector<std::string> missing = {"node3"};
  SUBCASE("the last replica responds") {
    value = "new";
    harness.respond_to_read(3, Harness::register_state(value, kDot2, 6));
    missing.clear();
  }
  SUBCASE("it returns an error") {
    KeyReadReply error = harness.read_reply(harness.take<KeyRead>(3), 3);
    error.error = ClientError{ErrorCode::kCorrupt, Outcome::kRejected, "", ""};
    harness.deliver(error);
  }
  SUBCASE("it is silent") { harness.advance_ms(2900); }
  CHECK(harness.reply(client).value == value);
  CHECK(harness.reply(client).missing_replicas == missing);
}

TEST_CASE("coordinator: a read of all replicas that starts late still waits for them") {
  Harness harness({1, 2, 3});
  ClientRequest request = harness.request(Operation::kGet, "lww 1,1");
  request.all_replicas = true;
  const ClientId client = harness.submit(request);
  // This response makes the read reserve bytes and start again.
  KeyReadReply size_only = harness.read_reply(harness.take<KeyRead>(1), 1);
  size_only.required_bytes = 1 << 20;
  harness.advance_ms(2000);
  harness.drop_all();
  harness.deliver(size_only);
  harness.respond_to_read(1);
  CHECK_FALSE(harness.has_reply(client));
  harness.respond_to_read(2);
  harness.advance_ms(600);
  CHECK(harness.reply(client).missing_replicas == std::vector<std::string>{"node3"});
}

TEST_CASE("coordinator: a listing of all replicas returns their union, and needs a read quorum") {
  Harness harness({2, 3, 4});
  ClientRequest request = harness.request(Operation::kListKeys, "lww 2,2");
  request.all_replicas = true;
  request.limit = 3;
  const ClientId client = harness.submit(request);
  const auto respond = [&](NodeNumber node, std::vector<std::string> keys) {
    harness.deliver(
        KeyListReply{harness.take<KeyList>(node).op, {}, std::move(keys), /*more=*/false, node});
  };
  // Keys are listed in storage order: by length, and then by their bytes.
  respond(2, {"b", "aa", "cc"});
  SUBCASE("one replica is too few") {
    harness.suspect({3, 4});
    harness.advance_ms(3100);
    CHECK(harness.has_failed(client, Outcome::kRejected));
    return;
  }
  respond(3, {"b", "z"});
  CHECK_FALSE(harness.has_reply(client));
  SUBCASE("all respond") {
    respond(4, {"a"});
    CHECK(harness.reply(client).items == std::vector<std::string>{"a", "b", "z"});
    CHECK(harness.reply(client).missing_replicas.empty());
  }
  SUBCASE("one is silent") {
    harness.advance_ms(1600);  // two attempts of 750 ms each
    CHECK(harness.reply(client).items == std::vector<std::string>{"b", "z", "aa"});
    CHECK(harness.reply(client).missing_replicas == std::vector<std::string>{"node4"});
  }
}

TEST_CASE("coordinator: a listing of all replicas reports whether their clocks agree") {
  for (const uint64_t third_clock : {7, 8}) {
    Harness harness({1, 2, 3});
    ClientRequest request = harness.request(Operation::kListKeys, "lww 2,2");
    request.all_replicas = true;
    const ClientId client = harness.submit(request);
    for (const NodeNumber node : {1, 2, 3}) {
      KeyListReply reply{harness.take<KeyList>(node).op, {}, {"key"}, /*more=*/false, node};
      reply.clock_hash = node == 3 ? third_clock : 7;
      harness.deliver(reply);
    }
    CHECK(harness.reply(client).replicas_agree == (third_clock == 7));
  }
}

TEST_CASE("coordinator: a key listing queries one owner per partition, and fails over") {
  Harness harness({2, 3, 4});
  ClientRequest list = harness.request(Operation::kListKeys, "lww 1,1");
  const ClientId client = harness.submit(list);
  CHECK(harness.count<KeyList>() == 1);
  const KeyList first = harness.take<KeyList>(2);
  SUBCASE("when the owner rejects it") {
    KeyListReply rejected;
    rejected.op = first.op;
    rejected.error = ClientError{ErrorCode::kCorrupt, Outcome::kRejected, "", ""};
    harness.deliver(rejected);
  }
  SUBCASE("when the owner does not respond") { harness.advance_ms(350); }
  SUBCASE("and retries all owners while they are not ready") {
    KeyListReply rejected;
    rejected.error = ClientError{ErrorCode::kNotReady, Outcome::kRejected, "", ""};
    rejected.op = first.op;
    harness.deliver(rejected);
    for (const NodeNumber node : {3, 4}) {
      rejected.op = harness.take<KeyList>(node).op;
      harness.deliver(rejected);
    }
    CHECK(harness.count<KeyList>() == 0);
    CHECK(!harness.has_reply(client));
    harness.advance_ms(350);
    rejected.op = harness.take<KeyList>(2).op;
    harness.deliver(rejected);
  }
  KeyListReply reply;
  reply.op = harness.take<KeyList>(3).op;
  reply.keys = {"a", "b"};
  harness.deliver(reply);
  CHECK(harness.reply(client).items == std::vector<std::string>{"a", "b"});
  CHECK(harness.unfinished_requests() == 0);
}

TEST_CASE("coordinator: slow and partly connected replicas are tried last (C34)") {
  for (const PeerHealth& peers :
       {PeerHealth{.slow_nodes = {2}}, PeerHealth{.broken_links = {{2, 3}, {2, 4}}}}) {
    CoordinatorHarness harness({2, 3, 4});
    harness.peers() = peers;
    harness.submit(Operation::kPut, "lww 2,1");
    CHECK(harness.count<KeyMutation>(3) == 1);
    harness.submit(Operation::kGet, "lww 2,2");
    CHECK(harness.count<KeyRead>() == 2);
    CHECK(harness.count<KeyRead>(2) == 0);
    harness.submit(Operation::kGet, "lww 1,3");  // R = 3 needs node 2
    CHECK(harness.count<KeyRead>(2) == 1);
    // The retries of both reads go to every owner that has not responded.
    harness.advance_ms(300);
    CHECK(harness.count<KeyRead>(2) == 3);
  }
}

TEST_CASE("coordinator: a read quorum includes a slow replica rather than a broken link (C34)") {
  CoordinatorHarness harness({2, 3, 4});
  harness.peers() = {.slow_nodes = {3}, .broken_links = {{2, 3}, {2, 4}}};
  harness.submit(Operation::kGet, "lww 2,2");
  CHECK(harness.count<KeyRead>(2) == 0);
  CHECK(harness.count<KeyRead>() == 2);
}

}  // namespace read_test
