// Tests of mutations that depend on the state of a key (C16). The executing owner first receives
// the state of a read quorum, and if the mutation is a no-op, W owners must hold the observed
// state.
#include <doctest/doctest.h>

#include "core/coordinator/testing/coordinator_lab.h"

namespace reads_first_test {

using namespace vordb;
using namespace vordb::coordinator;

namespace {

using Lab = CoordinatorLab;
const crdt::Dot d1 = Lab::dot(1, 1), d2 = Lab::dot(2, 1);
const std::string kX = crdt::element_subkey("x");

void changes_what_a_quorum_knows(Operation operation) {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(operation, "lww 2,2");
  CHECK(lab.count<KeyMutation>() == 0);
  SUBCASE("the executing owner has the quorum's state") {
    lab.answer_read(1, Lab::value("v", d1, 5), {d1});
    lab.answer_read(2, Lab::value("v", d1, 5), {d1});
    CHECK(lab.count<KeyPush>() == 0);
  }
  SUBCASE("the executing owner has a newer state") {
    lab.answer_read(1, Lab::value("new", d2, 9), {d1, d2});
    lab.answer_read(2, Lab::value("v", d1, 5), {d1});
    CHECK(lab.count<KeyPush>() == 0);
  }
  SUBCASE("the executing owner is repaired first") {
    lab.answer_read(1, Lab::value("v", d1, 5), {d1});
    lab.answer_read(2, Lab::value("new", d2, 9), {d1, d2});
    CHECK(lab.count<KeyMutation>() == 0);
    const KeyPush push = lab.take<KeyPush>(2);
    CHECK(push.targets == std::vector<NodeNumber>{1});
    lab.deliver(lab.ack(push.op, 3, 2));
    CHECK(lab.count<KeyMutation>() == 0);
    lab.deliver(lab.ack(push.op, 1, 2));
    REQUIRE(lab.count<KeyMutation>(1) == 1);
    lab.deliver(lab.ack(push.op, 1, 2));  // a duplicate, which must not count for the mutation
    lab.deliver(lab.ack(push.op, 3, 2));
  }
  SUBCASE("the executing owner is not in the read quorum") {
    lab.answer_read(2, Lab::value("v", d1, 5), {d1});
    lab.answer_read(3, Lab::value("v", d1, 5), {d1});
    lab.pass_push(2, {1});
  }
  const KeyMutation m = lab.take<KeyMutation>(1);
  lab.deliver(lab.done(m, 1));
  CHECK_FALSE(lab.answered(client));
  lab.deliver(lab.ack(m.op, 3, 1));
  CHECK(lab.succeeded(client));
}

// Nodes 2 and 3 respond with the same value.
void others_answer(Lab& lab) {
  lab.answer_read(2, Lab::value("v", d1, 5), {d1});
  lab.answer_read(3, Lab::value("v", d1, 5), {d1});
}

void check_second_mutates(Lab& lab, ClientId client) {
  const KeyMutation m = lab.take<KeyMutation>(2);
  lab.deliver(lab.done(m, 2));
  lab.deliver(lab.ack(m.op, 3, 2));
  CHECK(lab.succeeded(client));
}

}  // namespace

TEST_CASE("coordinator: a put with W+R > N acts on the state of a read quorum") {
  changes_what_a_quorum_knows(Operation::kPut);
}

TEST_CASE("coordinator: a register deletion reads a quorum first and needs no write-back") {
  changes_what_a_quorum_knows(Operation::kDelete);
}

TEST_CASE("coordinator: only state-dependent mutations with W+R > N read first") {
  Lab lab({1, 2, 3});
  ClientRequest with_context = lab.request(Operation::kSetRemove, "orswot 2,2");
  with_context.context = encode_token({{3, 0}, {}, {}});
  sign_token(lab.cluster_id(), &with_context.context);
  const auto reads = [&](ClientRequest request) {
    lab.lose_all();
    lab.submit(std::move(request));
    CHECK(lab.count<KeyRead>() + lab.count<KeyMutation>() > 0);
    return lab.count<KeyMutation>() == 0;
  };
  using Op = Operation;
  CHECK(reads(lab.request(Op::kPut, "lww 2,2")));
  CHECK(reads(lab.request(Op::kDelete, "lww 2,2")));
  CHECK(reads(lab.request(Op::kSetRemove, "orswot 2,2")));
  CHECK(reads(lab.request(Op::kDelete, "orswot 2,2")));
  CHECK(reads(lab.request(Op::kDelete, "pn_counter 2,2")));
  CHECK(reads(lab.request(Op::kSetAdd, "orswot 2,2 ttl")));
  CHECK(reads(lab.request(Op::kCounterIncrement, "pn_counter 2,2 ttl")));
  CHECK_FALSE(reads(lab.request(Op::kSetAdd, "orswot 2,2")));
  CHECK_FALSE(reads(lab.request(Op::kCounterIncrement, "pn_counter 2,2")));
  CHECK_FALSE(reads(with_context));
  with_context.operation = Op::kDelete;
  CHECK(reads(with_context));
  with_context.bucket = "orswot 2,2 ttl";
  CHECK(reads(with_context));
  CHECK_FALSE(reads(lab.request(Op::kPut, "lww 2,1")));
  CHECK_FALSE(reads(lab.request(Op::kSetRemove, "orswot 2,1")));
}

TEST_CASE("coordinator: an addition to an expired key first reads all entries to purge") {
  Lab lab({1, 2, 3});
  lab.submit(Operation::kSetAdd, "orswot 2,2 ttl");
  const auto expired = Lab::members({{"y", d1}}, lab.wall_ms() - 10);
  const auto meta_only = Lab::members({}, lab.wall_ms() - 10);
  CHECK_FALSE(lab.take<KeyRead>(3).subkeys.empty());
  lab.answer_read(1, meta_only, {Lab::dot(1, 99)});
  lab.answer_read(2, meta_only, {Lab::dot(1, 99)});
  CHECK(lab.count<KeyMutation>() == 0);
  CHECK(lab.take<KeyRead>(3).subkeys.empty());
  lab.answer_read(1, meta_only, {Lab::dot(2, 1)});
  lab.answer_read(2, expired, {Lab::dot(1, 99)});
  const KeyPush push = lab.take<KeyPush>(2);
  CHECK(push.subkeys == std::vector<std::string>{crdt::element_subkey("y")});
  lab.deliver(lab.ack(push.op, 1, 2));
  CHECK(lab.count<KeyMutation>(1) == 1);
}

TEST_CASE("coordinator: a no-op removal waits until W owners hold the observed state") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kSetRemove, "orswot 2,2");
  lab.answer_read(1, nullptr, {d1});
  lab.answer_read(2, nullptr, {});
  const KeyMutation m = lab.take<KeyMutation>(1);
  lab.deliver(lab.done(m, 1, 0));
  SUBCASE("it succeeds once they do") {
    CHECK_FALSE(lab.answered(client));
    const KeyPush push = lab.pass_push(1, {2});
    CHECK(push.subkeys == std::vector<std::string>{kX});
    CHECK(push.targets == std::vector<NodeNumber>{2, 3});
    CHECK(lab.succeeded(client));
  }
  SUBCASE("it is rejected on timeout, since nothing changed") {
    lab.advance(5100);
    CHECK(lab.failed(client, Outcome::kRejected));
  }
  SUBCASE("the placement version changes") {
    lab.change_owners({1, 3, 4});
    const KeyPush before = lab.take<KeyPush>(1);
    lab.deliver(lab.ack(before.op, 2, 1));
    const KeyPush after = lab.take<KeyPush>(1);
    CHECK(after.pv == 21);
    lab.deliver(lab.ack(after.op, 3, 1));
    CHECK_FALSE(lab.answered(client));  // node 1 has not acknowledged under the new version
    lab.deliver(lab.ack(after.op, 1, 1));
    CHECK(lab.succeeded(client));
  }
}

TEST_CASE("coordinator: deleting a set writes back every entry that an owner reported") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kDelete, "orswot 2,2");
  lab.answer_read(1, nullptr, {d1, d2});
  lab.answer_read(2, Lab::members({{"x", d1}}), {d1});
  const KeyMutation m = lab.take<KeyMutation>(1);
  lab.deliver(lab.done(m, 1, 0));
  CHECK_FALSE(lab.answered(client));
  CHECK(lab.pass_push(1, {3}).subkeys == std::vector<std::string>{kX});
  CHECK(lab.succeeded(client));
}

// An owner that has removed an entry no longer knows its subkey, so W=3, R=1 reads all owners.
TEST_CASE("coordinator: deleting a set reads at least W owners") {
  Lab lab({1, 2, 3});
  lab.submit(Operation::kDelete, "orswot 3,1");
  lab.answer_read(1, nullptr, {d1, d2});
  lab.answer_read(2, nullptr, {d1, d2});
  CHECK(lab.count<KeyMutation>() == 0);
  lab.answer_read(3, Lab::members({{"x", d1}}), {d1});
  CHECK(lab.count<KeyMutation>(1) == 1);
}

TEST_CASE("coordinator: an owner whose read fails does not execute the mutation") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kPut, "lww 2,2");
  KeyReadReply damaged = lab.answer(lab.take<KeyRead>(1), 1);
  damaged.error = ClientError{ErrorCode::kCorrupt, Outcome::kRejected, "corrupt", ""};
  lab.deliver(damaged);
  others_answer(lab);
  check_second_mutates(lab, client);
}

TEST_CASE("coordinator: an owner that does not acknowledge its repair is replaced") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kPut, "lww 2,2");
  others_answer(lab);
  CHECK(lab.count<KeyPush>() == 1);
  lab.lose_all();
  for (int round = 0; round < 20 && lab.count<KeyRead>(2) == 0; ++round) lab.advance(50);
  others_answer(lab);
  check_second_mutates(lab, client);
}

TEST_CASE("coordinator: a mutation whose quorum read times out is rejected") {
  Lab lab({1, 2, 3});
  const ClientId client = lab.submit(Operation::kPut, "lww 2,2");
  lab.answer_read(1);
  lab.advance(5100);
  CHECK(lab.count<KeyMutation>() == 0);
  CHECK(lab.failed(client, Outcome::kRejected));
}

}  // namespace reads_first_test
