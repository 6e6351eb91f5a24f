// Tests of mutations, which are executed once by one owner and acknowledged by W distinct owners of
// each set under one placement version.
#include <doctest/doctest.h>

#include "core/coordinator/testing/coordinator_lab.h"

namespace write_test {

using namespace vordb;
using namespace vordb::coordinator;

namespace {

using Lab = CoordinatorLab;

// A W=2 write that node 1 has applied. The reply waits for one more owner.
struct Applied {
  explicit Applied(Lab& lab, const std::string& bucket = "lww 2,1") {
    client = lab.submit(Operation::kPut, bucket);
    mutation = lab.take<KeyMutation>(1);
    lab.deliver(lab.done(mutation, 1));
    REQUIRE_FALSE(lab.answered(client));
  }
  ClientId client = 0;
  KeyMutation mutation;
};

}  // namespace

TEST_CASE("coordinator: a W=1 write takes one round trip to the local vnode") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kPut, "lww 1,1");
  CHECK(lab.count<KeyMutation>() == 1);
  const KeyMutation m = lab.take<KeyMutation>(1);
  CHECK(m.pv == 20);
  lab.deliver(lab.done(m, 1));
  CHECK(lab.succeeded(client));
  CHECK(lab.count<KeyPush>() == 0);
  lab.deliver(lab.ack(m.op, 2, 1));  // from a receiver of the delta, after the request completed
  CHECK(lab.waiting() == 0);
}

TEST_CASE("coordinator: a node that is not an owner forwards the mutation to one owner") {
  Lab lab({2, 3, 4});
  lab.suspect({2});
  const ClientId client = lab.submit(Operation::kPut, "lww 1,1");
  CHECK(lab.count<KeyMutation>() == 1);
  lab.deliver(lab.done(lab.take<KeyMutation>(3), 3));
  CHECK(lab.succeeded(client));
}

TEST_CASE("coordinator: a suspected owner is used if there is no other, and counts toward W") {
  Lab lab({2});
  lab.suspect({2});
  const ClientId client = lab.submit(Operation::kPut, "lww 1,1");
  lab.deliver(lab.done(lab.take<KeyMutation>(2), 2));
  CHECK(lab.succeeded(client));
}

TEST_CASE("coordinator: W counts distinct owners") {
  Lab lab({1, 2, 3});
  const Applied write(lab);
  lab.deliver(lab.ack(write.mutation.op, 1, 1));  // counted already
  CHECK_FALSE(lab.answered(write.client));
  lab.deliver(lab.ack(write.mutation.op, 5, 1));  // not an owner
  CHECK_FALSE(lab.answered(write.client));
  KeyAck refused = lab.ack(write.mutation.op, 2, 1);
  refused.refused = true;
  lab.deliver(refused);
  CHECK_FALSE(lab.answered(write.client));
  lab.deliver(lab.ack(write.mutation.op, 3, 1));
  CHECK(lab.succeeded(write.client));
}

TEST_CASE("coordinator: acknowledgements that arrive before the owner's reply are counted") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kPut, "lww 2,1");
  const KeyMutation m = lab.take<KeyMutation>(1);
  lab.deliver(lab.ack(m.op, 2, 1));
  lab.deliver(lab.ack(m.op, 3, 1));
  CHECK_FALSE(lab.answered(client));  // the reply's timestamp is not known yet
  lab.deliver(lab.done(m, 1));
  CHECK(lab.succeeded(client));
  CHECK(lab.reply(client).timestamp_ms == 1000);
}

TEST_CASE("coordinator: during a move, a write needs W owners of both sets") {
  Lab lab({1, 2, 3});
  lab.change_owners({1, 2, 3}, {3, 4, 5});
  const Applied write(lab);
  lab.deliver(lab.ack(write.mutation.op, 2, 1));
  CHECK_FALSE(lab.answered(write.client));  // two current owners, no pending owner
  lab.deliver(lab.ack(write.mutation.op, 4, 1));
  CHECK_FALSE(lab.answered(write.client));
  lab.deliver(lab.ack(write.mutation.op, 3, 1));  // in both sets
  CHECK(lab.succeeded(write.client));
}

TEST_CASE("coordinator: during a move, a W=1 write needs one owner of each set") {
  Lab lab({1, 2, 3});
  lab.change_owners({1, 2, 3}, {4, 5, 6});
  const ClientId client = lab.submit(Operation::kPut, "lww 1,1");
  const KeyMutation m = lab.take<KeyMutation>(1);
  lab.deliver(lab.done(m, 1));
  CHECK_FALSE(lab.answered(client));
  lab.deliver(lab.ack(m.op, 6, 1));
  CHECK(lab.succeeded(client));
}

TEST_CASE("coordinator: a removed member does not count toward W") {
  Lab lab({1, 2, 3});
  SUBCASE("its acknowledgement arrives after the removal") {
    const Applied write(lab);
    lab.remove(3);
    lab.deliver(lab.ack(write.mutation.op, 3, 1));
    CHECK_FALSE(lab.answered(write.client));
    lab.deliver(lab.ack(write.mutation.op, 2, 1));
    CHECK(lab.succeeded(write.client));
  }
  SUBCASE("its acknowledgement arrived before the removal") {
    const ClientId client = lab.submit(Operation::kPut, "lww 2,1");
    const KeyMutation m = lab.take<KeyMutation>(1);
    lab.deliver(lab.ack(m.op, 3, 1));
    lab.remove(3);
    lab.deliver(lab.done(m, 1));
    CHECK_FALSE(lab.answered(client));
  }
  SUBCASE("quorums are not lowered") {
    lab.remove(2);
    lab.remove(3);
    const ClientId client = lab.submit(Operation::kPut, "lww 2,1");
    lab.advance(5000);
    CHECK(lab.failed(client, Outcome::kRejected));
    CHECK(lab.count<KeyMutation>() == 0);
  }
}

TEST_CASE("coordinator: a version change invalidates acknowledgements, and the dot is resent") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kPut, "lww 3,1");
  for (const NodeNumber node : {1, 2, 3}) lab.answer_read(node);
  const KeyMutation m = lab.take<KeyMutation>(1);
  lab.deliver(lab.done(m, 1));
  lab.deliver(lab.ack(m.op, 2, 1));
  lab.change_owners({1, 2, 4});
  lab.deliver(lab.ack(m.op, 3, 1));  // late, from the previous version
  lab.deliver(lab.ack(m.op, 4, 1));
  CHECK_FALSE(lab.answered(client));
  CHECK(lab.count<KeyMutation>() == 0);
  // Each owner is queried for the dot, and the executing owner is instructed to push it.
  const KeyPush own = lab.take<KeyPush>(1);
  CHECK(own.pv == 21);
  CHECK(own.op != m.op);
  CHECK(own.dot == Lab::dot(1, 1));
  CHECK(own.targets == std::vector<NodeNumber>{1});
  CHECK(lab.take<KeyPush>(1).targets == std::vector<NodeNumber>{2, 4});
  lab.deliver(lab.ack(own.op, 1, 1));
  lab.deliver(lab.ack(own.op, 2, 2));
  CHECK_FALSE(lab.answered(client));
  lab.deliver(lab.ack(own.op, 4, 1));
  CHECK(lab.succeeded(client));
}

TEST_CASE("coordinator: the version changes before the owner replies") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kPut, "lww 2,1");
  const KeyMutation m = lab.take<KeyMutation>(1);
  lab.deliver(lab.ack(m.op, 2, 1));
  lab.change_owners({2, 3, 4});
  lab.deliver(lab.ack(m.op, 3, 1));
  CHECK(lab.count<KeyMutation>() == 0);  // it may already be applied: no other owner is tried
  lab.deliver(lab.done(m, 1));
  CHECK_FALSE(lab.answered(client));
  const KeyPush push = lab.take<KeyPush>(1);  // node 1 is no longer an owner, but still pushes
  CHECK(push.targets == std::vector<NodeNumber>{2, 3, 4});
  lab.deliver(lab.ack(push.op, 1, 1));
  lab.deliver(lab.ack(push.op, 2, 1));
  CHECK_FALSE(lab.answered(client));
  lab.deliver(lab.ack(push.op, 4, 1));
  CHECK(lab.succeeded(client));
}

TEST_CASE("coordinator: a W=1 write applied under another version is acknowledged again") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kPut, "lww 1,1");
  KeyMutationReply moved = lab.done(lab.take<KeyMutation>(1), 1);
  moved.moved = true;
  lab.deliver(moved);
  CHECK_FALSE(lab.answered(client));
  CHECK(lab.take<KeyPush>(1).pv == 20);
  lab.lose_all();
  lab.change_owners({1, 2, 3}, {1, 2, 4});
  const KeyPush push = lab.take<KeyPush>(1);
  CHECK(push.pv == 21);
  CHECK(push.dot == Lab::dot(1, 1));
  lab.deliver(lab.ack(push.op, 1, 1));
  CHECK(lab.succeeded(client));
}

TEST_CASE("coordinator: an owner with another placement version does not count toward W") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kPut, "lww 2,1");
  const KeyMutation m = lab.take<KeyMutation>(1);
  KeyMutationReply moved = lab.done(m, 1);
  moved.moved = true;
  lab.deliver(moved);
  lab.deliver(lab.ack(m.op, 2, 1));
  CHECK_FALSE(lab.answered(client));
  lab.deliver(lab.ack(m.op, 3, 1));
  CHECK(lab.succeeded(client));
}

TEST_CASE("coordinator: missing acknowledgements are requested again with backoff") {
  Lab lab({1, 2, 3});
  const Applied write(lab);
  lab.advance(200);
  CHECK(lab.count<KeyPush>() == 0);
  lab.advance(100);
  CHECK(lab.count<KeyPush>(1) == 1);
  CHECK(lab.take<KeyPush>(1).targets == std::vector<NodeNumber>{2, 3});
  CHECK(lab.take<KeyPush>(2).targets == std::vector<NodeNumber>{2});
  lab.lose_all();
  lab.advance(3000);
  const size_t later = lab.count<KeyPush>(1);
  CHECK(later >= 2);
  CHECK(later <= 6);
  CHECK(lab.count<KeyMutation>() == 0);
  lab.deliver(lab.ack(lab.take<KeyPush>(1).op, 3, 1));
  CHECK(lab.succeeded(write.client));
}

TEST_CASE("coordinator: a quorum timeout gives exactly one reply, with an unknown outcome") {
  Lab lab({1, 2, 3});
  const Applied write(lab);
  lab.advance(5100);
  CHECK(lab.failed(write.client, Outcome::kUnknown));
  CHECK(lab.waiting() == 0);
  lab.deliver(lab.ack(write.mutation.op, 2, 1));
}

TEST_CASE("coordinator: a mutation without a reply is never resent") {
  Lab lab({2, 3, 4});
  const ClientId client = lab.submit(Operation::kPut, "lww 1,1");
  CHECK(lab.count<KeyMutation>() == 1);
  lab.advance(4000);
  lab.change_owners({3, 4, 5});
  lab.advance(800);
  CHECK(lab.count<KeyMutation>() == 1);
  lab.advance(400);
  CHECK(lab.failed(client, Outcome::kUnknown));
}

TEST_CASE("coordinator: after an owner rejects a mutation, the next owner is tried") {
  Lab lab({2, 3, 4});
  const ClientId client = lab.submit(Operation::kPut, "lww 1,1");
  lab.deliver(lab.refused(lab.take<KeyMutation>(2), 2, ErrorCode::kNotReady));
  lab.deliver(lab.refused(lab.take<KeyMutation>(3), 3, ErrorCode::kCorrupt));
  lab.deliver(lab.done(lab.take<KeyMutation>(4), 4));
  CHECK(lab.succeeded(client));
}

TEST_CASE("coordinator: a mutation that all owners reject fails after a few rounds") {
  Lab lab({2, 3});
  const ClientId client = lab.submit(Operation::kPut, "lww 1,1");
  for (int round = 0; round < 10 && !lab.answered(client); ++round) {
    for (const NodeNumber node : {2, 3}) {
      lab.deliver(lab.refused(lab.take<KeyMutation>(node), node, ErrorCode::kNotReady));
    }
    lab.advance(1000);
  }
  CHECK(lab.failed(client, Outcome::kRejected));
  CHECK(lab.reply(client).error.code == ErrorCode::kNotReady);
}

TEST_CASE("coordinator: a rejection that no other owner could avoid is returned at once") {
  Lab lab({2, 3, 4});
  const ClientId client = lab.submit(Operation::kCounterIncrement, "pn_counter 1,1");
  lab.deliver(lab.refused(lab.take<KeyMutation>(2), 2, ErrorCode::kOverflow));
  CHECK(lab.failed(client, Outcome::kRejected));
}

TEST_CASE("coordinator: after a local rejection, other owners are preferred for a while") {
  Lab lab({1, 2, 3});
  const ClientId first = lab.submit(Operation::kPut, "lww 1,1");
  lab.deliver(lab.refused(lab.take<KeyMutation>(1), 1, ErrorCode::kNotReady));
  CHECK(lab.failed(first, Outcome::kRejected));
  const ClientId second = lab.submit(Operation::kPut, "lww 1,1");
  lab.deliver(lab.done(lab.take<KeyMutation>(2), 2));
  CHECK(lab.succeeded(second));
  lab.advance(1100);
  lab.submit(Operation::kPut, "lww 1,1");
  CHECK(lab.count<KeyMutation>(1) == 1);
}

TEST_CASE("coordinator: a mutation with an idempotency key goes only to the first owner") {
  Lab lab({2, 1, 3});
  ClientRequest put = lab.request(Operation::kPut, "lww 1,1");
  put.request_token = "token";
  SUBCASE("it is resent until the owner replies") {
    const ClientId client = lab.submit(put);
    const KeyMutation m = lab.take<KeyMutation>(2);
    lab.advance(700);
    CHECK(lab.count<KeyMutation>() >= 1);
    CHECK(lab.count<KeyMutation>(2) == lab.count<KeyMutation>());
    CHECK(lab.take<KeyMutation>(2).op == m.op);
    lab.deliver(lab.done(m, 2));
    CHECK(lab.succeeded(client));
  }
  SUBCASE("it is not sent if the owner is suspected") {
    lab.suspect({2});
    CHECK(lab.failed(lab.submit(put), Outcome::kRejected));
    CHECK(lab.count<KeyMutation>() == 0);
  }
  SUBCASE("no other owner is tried after a rejection") {
    const ClientId client = lab.submit(put);
    lab.deliver(lab.refused(lab.take<KeyMutation>(2), 2, ErrorCode::kNotReady));
    lab.advance(400);
    CHECK(lab.count<KeyMutation>() == 1);
    lab.deliver(lab.done(lab.take<KeyMutation>(2), 2));
    CHECK(lab.succeeded(client));
  }
  SUBCASE("after a resend, a rejection leaves the outcome unknown") {
    const ClientId client = lab.submit(put);
    const KeyMutation m = lab.take<KeyMutation>(2);
    lab.advance(700);
    for (int i = 0; i < 20 && !lab.answered(client); ++i) {
      while (lab.count<KeyMutation>(2) > 0) {
        lab.deliver(lab.refused(lab.take<KeyMutation>(2), 2, ErrorCode::kNotReady));
      }
      lab.advance(400);
    }
    CHECK(lab.failed(client, Outcome::kUnknown));
  }
  SUBCASE("without a reply, the outcome is unknown") {
    const ClientId client = lab.submit(put);
    lab.advance(5100);
    CHECK(lab.count<KeyMutation>(2) == lab.count<KeyMutation>());
    CHECK(lab.failed(client, Outcome::kUnknown));
  }
}

TEST_CASE("coordinator: a quorum larger than the cluster is rejected with an explanation") {
  Lab lab({1});
  lab.configuration().members.resize(1);
  const ClientId client = lab.submit(Operation::kPut, "lww 2,2");
  CHECK(lab.failed(client, Outcome::kRejected));
  CHECK(lab.reply(client).error.message == "the request needs 2 replicas, but the cluster has 1");
  ClientRequest put = lab.request(Operation::kPut, "lww 1,1");
  put.w = 4;
  CHECK(lab.reply(lab.submit(put)).error.code == ErrorCode::kBadRequest);
  put.w = 2;
  CHECK(lab.reply(lab.submit(put)).error.code == ErrorCode::kUnavailable);
  CHECK(lab.count<KeyMutation>() == 0);
}

TEST_CASE("coordinator: a request's w overrides the bucket's write quorum") {
  Lab lab({1, 2, 3});
  ClientRequest put = lab.request(Operation::kPut, "lww 1,1");
  put.w = 3;
  const ClientId client = lab.submit(put);
  const KeyMutation m = lab.take<KeyMutation>(1);
  lab.deliver(lab.done(m, 1));
  lab.deliver(lab.ack(m.op, 2, 1));
  CHECK_FALSE(lab.answered(client));
  lab.deliver(lab.ack(m.op, 3, 1));
  CHECK(lab.succeeded(client));
}

TEST_CASE("coordinator: a node that is not ready rejects requests") {
  Lab lab({1, 2, 3});
  SUBCASE("joining") {
    lab.configuration() = Configuration{};
    for (const Operation operation : {Operation::kPut, Operation::kGet, Operation::kListBuckets}) {
      const ClientId client = lab.submit(operation, "lww 1,1");
      CHECK(lab.failed(client, Outcome::kRejected));
      CHECK(lab.reply(client).error.message == "the node is still joining its cluster");
    }
  }
  SUBCASE("left") {
    lab.remove(1);
    const ClientId client = lab.submit(Operation::kPut, "lww 1,1");
    CHECK(lab.failed(client, Outcome::kRejected));
    CHECK(lab.reply(client).error.code == ErrorCode::kLeft);
  }
  SUBCASE("a leaving node still serves") {
    lab.configuration().members[0].status = MemberStatus::kLeaving;
    lab.submit(Operation::kPut, "lww 1,1");
    CHECK(lab.count<KeyMutation>(1) == 1);
  }
  SUBCASE("the clock is far ahead: mutations are rejected") {
    lab.set_clock_ahead(true);
    const ClientId client = lab.submit(Operation::kPut, "lww 1,1");
    CHECK(lab.failed(client, Outcome::kRejected));
    CHECK(lab.reply(client).error.message.find("max_clock_drift_ms") != std::string::npos);
    CHECK(lab.count<KeyMutation>() == 0);
    lab.submit(Operation::kGet, "lww 1,1");
    CHECK(lab.count<KeyRead>(1) == 1);
  }
  SUBCASE("read-only: mutations are rejected, including those being prepared") {
    const ClientId prepared = lab.submit(Operation::kPut, "lww 2,2");
    lab.pause(true);
    CHECK(lab.failed(lab.submit(Operation::kPut, "lww 1,1"), Outcome::kRejected));
    lab.answer_read(1);
    lab.answer_read(2);
    CHECK(lab.failed(prepared, Outcome::kRejected));
    CHECK(lab.count<KeyMutation>() == 0);
    lab.submit(Operation::kGet, "lww 1,1");
    CHECK(lab.count<KeyRead>(1) == 1);
  }
}

TEST_CASE("coordinator: a request waits for the handoff that will provide its quorum") {
  Lab lab({1});
  const ClientId late_write = lab.submit(Operation::kPut, "lww 2,1");
  const ClientId late_read = lab.submit(Operation::kGet, "lww 2,2");
  lab.answer_read(1);
  lab.advance(5000);
  for (const ClientId client : {late_write, late_read}) {
    CHECK(lab.failed(client, Outcome::kRejected));
    CHECK(lab.reply(client).error.message.find("handoff") != std::string::npos);
  }
  const ClientId client = lab.submit(Operation::kPut, "lww 2,1");
  lab.change_owners({1}, {1, 2, 3});
  CHECK(lab.count<KeyMutation>() == 0);
  lab.change_owners({1, 2, 3});
  const KeyMutation m = lab.take<KeyMutation>(1);
  lab.deliver(lab.done(m, 1));
  lab.deliver(lab.ack(m.op, 2, 1));
  CHECK(lab.succeeded(client));
}

}  // namespace write_test
