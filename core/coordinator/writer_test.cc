// Tests of mutations, which are executed once by one owner and acknowledged by W distinct owners.
// While a partition moves, this applies to both its current and its next (pending) owners. All
// acknowledgements must be for one partition version, which starts at 20 and increases with each
// change_owners(). A failed mutation is either rejected (never applied) or has an unknown outcome.
//
// The coordinator runs on node 1, and the test acts as the owners. A bucket named "lww 2,1" holds
// registers with N = 3, W = 2 and R = 1. Writes time out after 5 s, and reads after 3 s.
// Harness({...}) takes the owners. A KeyPush asks its receiver to send data to the owners in
// `targets`. ack(op, node, source) reports that `node` has stored data from `source`.
#include <doctest/doctest.h>

#include "core/coordinator/testing/coordinator_harness.h"

namespace write_test {

using namespace vordb;
using namespace vordb::coordinator;

namespace {

using Harness = CoordinatorHarness;

// A W=2 write that node 1 has applied. The reply waits for one more owner.
struct Applied {
  explicit Applied(Harness& harness, const std::string& bucket = "lww 2,1") {
    client = harness.submit(Operation::kPut, bucket);
    mutation = harness.take<KeyMutation>(1);
    harness.deliver(harness.mutation_reply(mutation, 1));
    REQUIRE_FALSE(harness.has_reply(client));
  }
  ClientId client = 0;
  KeyMutation mutation;
};

}  // namespace

TEST_CASE("coordinator: a W=1 write takes one round trip to the local vnode") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kPut, "lww 1,1");
  CHECK(harness.count<KeyMutation>() == 1);
  const KeyMutation m = harness.take<KeyMutation>(1);
  CHECK(m.partition_version == 20);
  harness.deliver(harness.mutation_reply(m, 1));
  CHECK(harness.has_succeeded(client));
  CHECK(harness.count<KeyPush>() == 0);
  // An acknowledgement of the delta arrives after the request has completed.
  harness.deliver(harness.ack(m.op, 2, 1));
  CHECK(harness.unfinished_requests() == 0);
}

TEST_CASE("coordinator: a node that is not an owner forwards the mutation to one owner") {
  Harness harness({2, 3, 4});
  harness.suspect({2});
  const ClientId client = harness.submit(Operation::kPut, "lww 1,1");
  CHECK(harness.count<KeyMutation>() == 1);
  harness.deliver(harness.mutation_reply(harness.take<KeyMutation>(3), 3));
  CHECK(harness.has_succeeded(client));
}

TEST_CASE("coordinator: a suspected owner is used if there is no other, and counts toward W") {
  Harness harness({2});
  harness.suspect({2});
  const ClientId client = harness.submit(Operation::kPut, "lww 1,1");
  harness.deliver(harness.mutation_reply(harness.take<KeyMutation>(2), 2));
  CHECK(harness.has_succeeded(client));
}

TEST_CASE("coordinator: W counts distinct owners") {
  Harness harness({1, 2, 3});
  const Applied write(harness);
  harness.deliver(harness.ack(write.mutation.op, 1, 1));  // counted already
  CHECK_FALSE(harness.has_reply(write.client));
  harness.deliver(harness.ack(write.mutation.op, 5, 1));  // not an owner
  CHECK_FALSE(harness.has_reply(write.client));
  KeyAck rejected = harness.ack(write.mutation.op, 2, 1);
  rejected.is_rejected = true;
  harness.deliver(rejected);
  CHECK_FALSE(harness.has_reply(write.client));
  harness.deliver(harness.ack(write.mutation.op, 3, 1));
  CHECK(harness.has_succeeded(write.client));
}

TEST_CASE("coordinator: acknowledgements that arrive before the owner's reply are counted") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kPut, "lww 2,1");
  const KeyMutation m = harness.take<KeyMutation>(1);
  harness.deliver(harness.ack(m.op, 2, 1));
  harness.deliver(harness.ack(m.op, 3, 1));
  CHECK_FALSE(harness.has_reply(client));  // the reply's timestamp is not known yet
  harness.deliver(harness.mutation_reply(m, 1));
  CHECK(harness.has_succeeded(client));
  CHECK(harness.reply(client).timestamp_ms == 1000);
}

TEST_CASE("coordinator: during a move, a write needs W owners of both sets") {
  Harness harness({1, 2, 3});
  harness.change_owners({1, 2, 3}, {3, 4, 5});
  const Applied write(harness);
  harness.deliver(harness.ack(write.mutation.op, 2, 1));
  CHECK_FALSE(harness.has_reply(write.client));  // two current owners, no pending owner
  harness.deliver(harness.ack(write.mutation.op, 4, 1));
  CHECK_FALSE(harness.has_reply(write.client));
  harness.deliver(harness.ack(write.mutation.op, 3, 1));  // in both sets
  CHECK(harness.has_succeeded(write.client));
}

TEST_CASE("coordinator: during a move, a W=1 write needs one owner of each set") {
  Harness harness({1, 2, 3});
  harness.change_owners({1, 2, 3}, {4, 5, 6});
  const ClientId client = harness.submit(Operation::kPut, "lww 1,1");
  const KeyMutation m = harness.take<KeyMutation>(1);
  harness.deliver(harness.mutation_reply(m, 1));
  CHECK_FALSE(harness.has_reply(client));
  harness.deliver(harness.ack(m.op, 6, 1));
  CHECK(harness.has_succeeded(client));
}

TEST_CASE("coordinator: a removed member does not count toward W") {
  Harness harness({1, 2, 3});
  SUBCASE("its acknowledgement arrives after the removal") {
    const Applied write(harness);
    harness.remove_member(3);
    harness.deliver(harness.ack(write.mutation.op, 3, 1));
    CHECK_FALSE(harness.has_reply(write.client));
    harness.deliver(harness.ack(write.mutation.op, 2, 1));
    CHECK(harness.has_succeeded(write.client));
  }
  SUBCASE("its acknowledgement arrived before the removal") {
    const ClientId client = harness.submit(Operation::kPut, "lww 2,1");
    const KeyMutation m = harness.take<KeyMutation>(1);
    harness.deliver(harness.ack(m.op, 3, 1));
    harness.remove_member(3);
    harness.deliver(harness.mutation_reply(m, 1));
    CHECK_FALSE(harness.has_reply(client));
  }
  SUBCASE("quorums are not lowered") {
    harness.remove_member(2);
    harness.remove_member(3);
    const ClientId client = harness.submit(Operation::kPut, "lww 2,1");
    harness.advance_ms(5000);
    CHECK(harness.has_failed(client, Outcome::kRejected));
    CHECK(harness.count<KeyMutation>() == 0);
  }
}

TEST_CASE("coordinator: a version change invalidates acknowledgements, and the dot is resent") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kPut, "lww 3,1");
  // With W + R > N, a put reads first.
  for (const NodeNumber node : {1, 2, 3}) harness.respond_to_read(node);
  const KeyMutation m = harness.take<KeyMutation>(1);
  harness.deliver(harness.mutation_reply(m, 1));
  harness.deliver(harness.ack(m.op, 2, 1));
  harness.change_owners({1, 2, 4});
  harness.deliver(harness.ack(m.op, 3, 1));  // late, from the previous version
  harness.deliver(harness.ack(m.op, 4, 1));
  CHECK_FALSE(harness.has_reply(client));
  CHECK(harness.count<KeyMutation>() == 0);
  // Each owner is queried for the dot, and the executing owner is instructed to push it.
  const KeyPush own = harness.take<KeyPush>(1);
  CHECK(own.partition_version == 21);
  CHECK(own.op != m.op);
  CHECK(own.dot == Harness::dot(1, 1));
  CHECK(own.targets == std::vector<NodeNumber>{1});
  CHECK(harness.take<KeyPush>(1).targets == std::vector<NodeNumber>{2, 4});
  harness.deliver(harness.ack(own.op, 1, 1));
  harness.deliver(harness.ack(own.op, 2, 2));
  CHECK_FALSE(harness.has_reply(client));
  harness.deliver(harness.ack(own.op, 4, 1));
  CHECK(harness.has_succeeded(client));
}

TEST_CASE("coordinator: the version changes before the owner replies") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kPut, "lww 2,1");
  const KeyMutation m = harness.take<KeyMutation>(1);
  harness.deliver(harness.ack(m.op, 2, 1));
  harness.change_owners({2, 3, 4});
  harness.deliver(harness.ack(m.op, 3, 1));
  CHECK(harness.count<KeyMutation>() == 0);  // it may already be applied: no other owner is tried
  harness.deliver(harness.mutation_reply(m, 1));
  CHECK_FALSE(harness.has_reply(client));
  const KeyPush push = harness.take<KeyPush>(1);  // node 1 is no longer an owner, but still pushes
  CHECK(push.targets == std::vector<NodeNumber>{2, 3, 4});
  harness.deliver(harness.ack(push.op, 1, 1));
  harness.deliver(harness.ack(push.op, 2, 1));
  CHECK_FALSE(harness.has_reply(client));
  harness.deliver(harness.ack(push.op, 4, 1));
  CHECK(harness.has_succeeded(client));
}

TEST_CASE("coordinator: a W=1 write applied under another version is acknowledged again") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kPut, "lww 1,1");
  KeyMutationReply moved = harness.mutation_reply(harness.take<KeyMutation>(1), 1);
  moved.has_version_changed = true;
  harness.deliver(moved);
  CHECK_FALSE(harness.has_reply(client));
  CHECK(harness.take<KeyPush>(1).partition_version == 20);
  harness.drop_all();
  harness.change_owners({1, 2, 3}, {1, 2, 4});
  const KeyPush push = harness.take<KeyPush>(1);
  CHECK(push.partition_version == 21);
  CHECK(push.dot == Harness::dot(1, 1));
  harness.deliver(harness.ack(push.op, 1, 1));
  CHECK(harness.has_succeeded(client));
}

TEST_CASE("coordinator: an owner with another partition version does not count toward W") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kPut, "lww 2,1");
  const KeyMutation m = harness.take<KeyMutation>(1);
  KeyMutationReply moved = harness.mutation_reply(m, 1);
  moved.has_version_changed = true;
  harness.deliver(moved);
  harness.deliver(harness.ack(m.op, 2, 1));
  CHECK_FALSE(harness.has_reply(client));
  harness.deliver(harness.ack(m.op, 3, 1));
  CHECK(harness.has_succeeded(client));
}

TEST_CASE("coordinator: missing acknowledgements are requested again with backoff") {
  Harness harness({1, 2, 3});
  const Applied write(harness);
  // The first retry is due after 250 ms. The delay then doubles up to 1 s.
  harness.advance_ms(200);
  CHECK(harness.count<KeyPush>() == 0);
  harness.advance_ms(100);
  CHECK(harness.count<KeyPush>(1) == 1);
  CHECK(harness.take<KeyPush>(1).targets == std::vector<NodeNumber>{2, 3});
  CHECK(harness.take<KeyPush>(2).targets == std::vector<NodeNumber>{2});
  harness.drop_all();
  harness.advance_ms(3000);
  const size_t later = harness.count<KeyPush>(1);
  CHECK(later >= 2);  // nominally 3: at 750, 1750 and 2750 ms
  CHECK(later <= 6);
  CHECK(harness.count<KeyMutation>() == 0);
  harness.deliver(harness.ack(harness.take<KeyPush>(1).op, 3, 1));
  CHECK(harness.has_succeeded(write.client));
}

TEST_CASE("coordinator: a quorum timeout gives exactly one reply, with an unknown outcome") {
  Harness harness({1, 2, 3});
  const Applied write(harness);
  harness.advance_ms(5100);
  CHECK(harness.has_failed(write.client, Outcome::kUnknown));
  CHECK(harness.unfinished_requests() == 0);
  harness.deliver(harness.ack(write.mutation.op, 2, 1));
}

TEST_CASE("coordinator: the hint of a timeout names the full disk of a running node") {
  for (const bool is_running : {true, false}) {
    Harness harness({1, 2, 3});
    harness.peers().full_nodes = {3};
    if (!is_running) harness.suspect({3});
    const Applied write(harness);
    harness.advance_ms(5100);
    CHECK(harness.reply(write.client).error.hint.starts_with("a disk is full") == is_running);
  }
}

TEST_CASE("coordinator: a node with a stalled disk refers only rejected requests to other nodes") {
  for (const bool is_rejected : {true, false}) {
    Harness harness({2, 3, 4});
    harness.stall_disk();
    const ClientId client = harness.submit(Operation::kPut, "lww 1,1");
    while (!harness.has_reply(client)) {
      for (const NodeNumber node : {2, 3, 4}) {
        if (!is_rejected || harness.count<KeyMutation>(node) == 0) continue;
        harness.deliver(
            harness.rejection(harness.take<KeyMutation>(node), node, ErrorCode::kUnavailable));
      }
      harness.advance_ms(50);
    }
    CHECK(harness.has_failed(client, is_rejected ? Outcome::kRejected : Outcome::kUnknown));
    CHECK(harness.reply(client).error.hint.starts_with("retry on another node") == is_rejected);
  }
}

TEST_CASE("coordinator: a mutation without a reply is never resent") {
  Harness harness({2, 3, 4});
  const ClientId client = harness.submit(Operation::kPut, "lww 1,1");
  CHECK(harness.count<KeyMutation>() == 1);
  harness.advance_ms(4000);
  harness.change_owners({3, 4, 5});
  harness.advance_ms(800);
  CHECK(harness.count<KeyMutation>() == 1);
  harness.advance_ms(400);
  CHECK(harness.has_failed(client, Outcome::kUnknown));
}

TEST_CASE("coordinator: progress reports of the executing owner restart the timeout") {
  for (const NodeNumber sender : {2, 3}) {
    Harness harness({2, 3, 4});
    const ClientId client = harness.submit(Operation::kPut, "lww 1,1");
    const KeyMutation mutation = harness.take<KeyMutation>(2);
    harness.advance_ms(4000);
    harness.deliver(KeyMutationReply{.op = mutation.op, .node = sender, .is_in_progress = true});
    harness.advance_ms(4000);
    harness.deliver(harness.mutation_reply(mutation, 2));
    CHECK(harness.has_succeeded(client) == (sender == 2));
  }
}

TEST_CASE("coordinator: after an owner rejects a mutation, the next owner is tried") {
  Harness harness({2, 3, 4});
  const ClientId client = harness.submit(Operation::kPut, "lww 1,1");
  harness.deliver(harness.rejection(harness.take<KeyMutation>(2), 2, ErrorCode::kNotReady));
  harness.deliver(harness.rejection(harness.take<KeyMutation>(3), 3, ErrorCode::kCorrupt));
  harness.deliver(harness.mutation_reply(harness.take<KeyMutation>(4), 4));
  CHECK(harness.has_succeeded(client));
}

TEST_CASE("coordinator: after a quorum read, only a responder executes the mutation (D24)") {
  Harness harness({2, 3, 4});
  ClientRequest remove = harness.request(Operation::kSetRemove, "orswot 2,2");
  SUBCASE("the first two responders have rejected it") {
    harness.submit(remove);
    for (const NodeNumber mutator : {2, 3}) {
      for (const NodeNumber node : {2, 3}) harness.respond_to_read(node);
      harness.take<KeyRead>(4);
      harness.deliver(
          harness.rejection(harness.take<KeyMutation>(mutator), mutator, ErrorCode::kNotReady));
    }
    for (const NodeNumber node : {2, 3}) harness.respond_to_read(node);
    CHECK(harness.count<KeyMutation>() == 0);
    harness.respond_to_read(4);
    CHECK(harness.count<KeyMutation>(4) == 1);
  }
  SUBCASE("the owner of idempotency keys responds last") {
    remove.request_token = "token";
    harness.submit(remove);
    for (const NodeNumber node : {3, 4}) harness.respond_to_read(node);
    CHECK(harness.count<KeyMutation>() == 0);
    KeyReadReply reply = harness.read_reply(harness.take<KeyRead>(2), 2, nullptr, {});
    size_t mutations = 1;
    SUBCASE("with its state") {}
    SUBCASE("with an error") {
      reply.error = ClientError{ErrorCode::kNotReady, Outcome::kRejected, "not ready", "retry"};
      mutations = 0;
    }
    harness.deliver(std::move(reply));
    CHECK(harness.count<KeyMutation>() == mutations);
    CHECK(harness.count<KeyPush>() == 0);
  }
}

TEST_CASE("coordinator: a mutation that all owners reject fails after a few rounds") {
  Harness harness({2, 3});
  const ClientId client = harness.submit(Operation::kPut, "lww 1,1");
  for (int round = 0; round < 10 && !harness.has_reply(client); ++round) {
    for (const NodeNumber node : {2, 3}) {
      harness.deliver(
          harness.rejection(harness.take<KeyMutation>(node), node, ErrorCode::kNotReady));
    }
    harness.advance_ms(1000);
  }
  CHECK(harness.has_failed(client, Outcome::kRejected));
  CHECK(harness.reply(client).error.code == ErrorCode::kNotReady);
}

TEST_CASE("coordinator: a rejection that no other owner could avoid is returned at once") {
  Harness harness({2, 3, 4});
  const ClientId client = harness.submit(Operation::kCounterIncrement, "pn_counter 1,1");
  harness.deliver(harness.rejection(harness.take<KeyMutation>(2), 2, ErrorCode::kOverflow));
  CHECK(harness.has_failed(client, Outcome::kRejected));
}

TEST_CASE("coordinator: after a local rejection, other owners are preferred for a while") {
  Harness harness({1, 2, 3});
  const ClientId first = harness.submit(Operation::kPut, "lww 1,1");
  harness.deliver(harness.rejection(harness.take<KeyMutation>(1), 1, ErrorCode::kNotReady));
  // The coordinator keeps no copy of a local W=1 mutation, so it cannot try another owner.
  CHECK(harness.has_failed(first, Outcome::kRejected));
  const ClientId second = harness.submit(Operation::kPut, "lww 1,1");
  harness.deliver(harness.mutation_reply(harness.take<KeyMutation>(2), 2));
  CHECK(harness.has_succeeded(second));
  harness.advance_ms(1100);  // the local owner is avoided for 1 s
  harness.submit(Operation::kPut, "lww 1,1");
  CHECK(harness.count<KeyMutation>(1) == 1);
}

TEST_CASE("coordinator: the retry of an applied write asks for its acknowledgements at once") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kPut, "lww 2,1");
  KeyMutationReply reply = harness.mutation_reply(harness.take<KeyMutation>(1), 1);
  reply.is_repeated = true;
  harness.deliver(reply);
  REQUIRE(harness.count<KeyPush>(2) == 1);
  harness.deliver(harness.ack(harness.take<KeyPush>(2).op, 2, 2));
  CHECK(harness.has_succeeded(client));
}

TEST_CASE("coordinator: a mutation with an idempotency key goes only to the first owner") {
  Harness harness({2, 1, 3});
  ClientRequest put = harness.request(Operation::kPut, "lww 1,1");
  put.request_token = "token";
  SUBCASE("it is resent until the owner replies") {
    const ClientId client = harness.submit(put);
    const KeyMutation m = harness.take<KeyMutation>(2);
    harness.advance_ms(700);
    CHECK(harness.count<KeyMutation>() >= 1);
    CHECK(harness.count<KeyMutation>(2) == harness.count<KeyMutation>());
    CHECK(harness.take<KeyMutation>(2).op == m.op);
    harness.deliver(harness.mutation_reply(m, 2));
    CHECK(harness.has_succeeded(client));
  }
  SUBCASE("it is not sent if the owner is suspected") {
    harness.suspect({2});
    CHECK(harness.has_failed(harness.submit(put), Outcome::kRejected));
    CHECK(harness.count<KeyMutation>() == 0);
  }
  SUBCASE("no other owner is tried after a rejection") {
    const ClientId client = harness.submit(put);
    harness.deliver(harness.rejection(harness.take<KeyMutation>(2), 2, ErrorCode::kNotReady));
    harness.advance_ms(400);
    CHECK(harness.count<KeyMutation>() == 1);
    harness.deliver(harness.mutation_reply(harness.take<KeyMutation>(2), 2));
    CHECK(harness.has_succeeded(client));
  }
  SUBCASE("after a resend, a rejection leaves the outcome unknown") {
    const ClientId client = harness.submit(put);
    const KeyMutation m = harness.take<KeyMutation>(2);
    harness.advance_ms(700);
    for (int i = 0; i < 20 && !harness.has_reply(client); ++i) {
      while (harness.count<KeyMutation>(2) > 0) {
        harness.deliver(harness.rejection(harness.take<KeyMutation>(2), 2, ErrorCode::kNotReady));
      }
      harness.advance_ms(400);
    }
    CHECK(harness.has_failed(client, Outcome::kUnknown));
  }
  SUBCASE("without a reply, the outcome is unknown") {
    const ClientId client = harness.submit(put);
    harness.advance_ms(5100);
    CHECK(harness.count<KeyMutation>(2) == harness.count<KeyMutation>());
    CHECK(harness.has_failed(client, Outcome::kUnknown));
  }
}

TEST_CASE("coordinator: a quorum larger than the cluster is rejected with an explanation") {
  Harness harness({1});
  harness.configuration().members.resize(1);
  const ClientId client = harness.submit(Operation::kPut, "lww 2,2");
  CHECK(harness.has_failed(client, Outcome::kRejected));
  CHECK(harness.reply(client).error.message ==
        "the request needs 2 replicas, but the cluster has 1");
  ClientRequest put = harness.request(Operation::kPut, "lww 1,1");
  put.w = 4;
  CHECK(harness.reply(harness.submit(put)).error.code == ErrorCode::kBadRequest);
  put.w = 2;
  CHECK(harness.reply(harness.submit(put)).error.code == ErrorCode::kUnavailable);
  CHECK(harness.count<KeyMutation>() == 0);
}

TEST_CASE("coordinator: a request's w overrides the bucket's write quorum") {
  Harness harness({1, 2, 3});
  ClientRequest put = harness.request(Operation::kPut, "lww 1,1");
  put.w = 3;
  const ClientId client = harness.submit(put);
  const KeyMutation m = harness.take<KeyMutation>(1);
  harness.deliver(harness.mutation_reply(m, 1));
  harness.deliver(harness.ack(m.op, 2, 1));
  CHECK_FALSE(harness.has_reply(client));
  harness.deliver(harness.ack(m.op, 3, 1));
  CHECK(harness.has_succeeded(client));
}

TEST_CASE("coordinator: a node that is not ready rejects requests") {
  Harness harness({1, 2, 3});
  SUBCASE("joining") {
    harness.configuration() = Configuration{};
    for (const Operation operation : {Operation::kPut, Operation::kGet, Operation::kListBuckets}) {
      const ClientId client = harness.submit(operation, "lww 1,1");
      CHECK(harness.has_failed(client, Outcome::kRejected));
      CHECK(harness.reply(client).error.message == "the node is still joining its cluster");
    }
  }
  SUBCASE("left") {
    harness.remove_member(1);
    const ClientId client = harness.submit(Operation::kPut, "lww 1,1");
    CHECK(harness.has_failed(client, Outcome::kRejected));
    CHECK(harness.reply(client).error.code == ErrorCode::kLeftCluster);
  }
  SUBCASE("a leaving node still serves") {
    // Node 1 is handing off its data, but is still a member.
    harness.configuration().members[0].status = MemberStatus::kLeaving;
    harness.submit(Operation::kPut, "lww 1,1");
    CHECK(harness.count<KeyMutation>(1) == 1);
  }
  SUBCASE("the clock is far ahead: mutations are rejected") {
    harness.set_clock_ahead(true);
    const ClientId client = harness.submit(Operation::kPut, "lww 1,1");
    CHECK(harness.has_failed(client, Outcome::kRejected));
    CHECK(harness.reply(client).error.message.contains("max_clock_drift_ms"));
    CHECK(harness.count<KeyMutation>() == 0);
    harness.submit(Operation::kGet, "lww 1,1");
    CHECK(harness.count<KeyRead>(1) == 1);
  }
  SUBCASE("read-only: mutations are rejected, including those being prepared") {
    const ClientId prepared = harness.submit(Operation::kPut, "lww 2,2");
    harness.pause(true);
    CHECK(harness.has_failed(harness.submit(Operation::kPut, "lww 1,1"), Outcome::kRejected));
    harness.respond_to_read(1);
    harness.respond_to_read(2);
    CHECK(harness.has_failed(prepared, Outcome::kRejected));
    CHECK(harness.count<KeyMutation>() == 0);
    harness.submit(Operation::kGet, "lww 1,1");
    CHECK(harness.count<KeyRead>(1) == 1);
  }
}

// The cluster has enough members for W = 2, but the partition has only one owner until it has been
// handed off (moved) to more.
TEST_CASE("coordinator: a request waits for the handoff that will provide its quorum") {
  Harness harness({1});
  const ClientId late_write = harness.submit(Operation::kPut, "lww 2,1");
  const ClientId late_read = harness.submit(Operation::kGet, "lww 2,2");
  harness.respond_to_read(1);
  harness.advance_ms(5000);
  for (const ClientId client : {late_write, late_read}) {
    CHECK(harness.has_failed(client, Outcome::kRejected));
    CHECK(harness.reply(client).error.message.contains("handoff"));
  }
  const ClientId client = harness.submit(Operation::kPut, "lww 2,1");
  harness.change_owners({1}, {1, 2, 3});
  CHECK(harness.count<KeyMutation>() == 0);
  harness.change_owners({1, 2, 3});
  const KeyMutation m = harness.take<KeyMutation>(1);
  harness.deliver(harness.mutation_reply(m, 1));
  harness.deliver(harness.ack(m.op, 2, 1));
  CHECK(harness.has_succeeded(client));
}

}  // namespace write_test
