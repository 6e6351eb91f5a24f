// Tests of mutations that depend on the state of a key (C16 in docs/internals/membership.md). The
// executing owner first receives the state of a read quorum. If the mutation is a no-op, the state
// that it observed is written back: copied to W owners before the reply.
//
// The coordinator runs on node 1, and the test acts as the owners. A bucket named "lww 2,1" holds
// registers with N = 3, W = 2 and R = 1; "orswot" holds sets. Writes time out after 5 s, and reads
// after 3 s. Requests on a set name the element "x". Harness({...}) takes the owners. A KeyPush
// asks its receiver to send data to the owners in `targets`. ack(op, node, source) reports that
// `node` has stored data from `source`. respond_to_read() takes the node, its entries and the dots
// that it has seen, and register_state() takes a value, its dot and its timestamp.
#include <doctest/doctest.h>

#include "core/coordinator/testing/coordinator_harness.h"

namespace reads_first_test {

using namespace vordb;
using namespace vordb::coordinator;

namespace {

using Harness = CoordinatorHarness;
const crdt::Dot kDot1 = Harness::dot(1, 1), kDot2 = Harness::dot(2, 1);
constexpr uint64_t kNoOp = 0;  // the sequence number of a mutation without a dot
const std::string kX = crdt::element_subkey("x");

// Nodes 2 and 3 respond with the same value.
void respond_from_others(Harness& harness) {
  harness.respond_to_read(2, Harness::register_state("v", kDot1, 5), {kDot1});
  harness.respond_to_read(3, Harness::register_state("v", kDot1, 5), {kDot1});
}

// Checks that node 2 executes the mutation instead of node 1.
void check_second_mutates(Harness& harness, ClientId client) {
  const KeyMutation m = harness.take<KeyMutation>(2);
  harness.deliver(harness.mutation_reply(m, 2));
  harness.deliver(harness.ack(m.op, 3, 2));
  CHECK(harness.has_succeeded(client));
}

void check_reads_quorum_first(Operation operation) {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(operation, "lww 2,2");
  CHECK(harness.count<KeyMutation>() == 0);
  SUBCASE("the executing owner has the quorum's state") {
    harness.respond_to_read(1, Harness::register_state("v", kDot1, 5), {kDot1});
    harness.respond_to_read(2, Harness::register_state("v", kDot1, 5), {kDot1});
    CHECK(harness.count<KeyPush>() == 0);
  }
  SUBCASE("the executing owner has a newer state") {
    harness.respond_to_read(1, Harness::register_state("new", kDot2, 9), {kDot1, kDot2});
    harness.respond_to_read(2, Harness::register_state("v", kDot1, 5), {kDot1});
    CHECK(harness.count<KeyPush>() == 0);
  }
  SUBCASE("the executing owner is repaired first") {
    harness.respond_to_read(1, Harness::register_state("v", kDot1, 5), {kDot1});
    harness.respond_to_read(2, Harness::register_state("new", kDot2, 9), {kDot1, kDot2});
    CHECK(harness.count<KeyMutation>() == 0);
    const KeyPush push = harness.take<KeyPush>(2);
    CHECK(push.targets == std::vector<NodeNumber>{1});
    harness.deliver(harness.ack(push.op, 3, 2));
    CHECK(harness.count<KeyMutation>() == 0);
    harness.deliver(harness.ack(push.op, 1, 2));
    REQUIRE(harness.count<KeyMutation>(1) == 1);
    // Duplicates, which must not count for the mutation.
    harness.deliver(harness.ack(push.op, 1, 2));
    harness.deliver(harness.ack(push.op, 3, 2));
  }
  SUBCASE("an owner outside the read quorum is replaced (D24)") {
    respond_from_others(harness);
    CHECK(harness.count<KeyPush>() == 0);
    return check_second_mutates(harness, client);
  }
  const KeyMutation m = harness.take<KeyMutation>(1);
  harness.deliver(harness.mutation_reply(m, 1));
  CHECK_FALSE(harness.has_reply(client));
  harness.deliver(harness.ack(m.op, 3, 1));
  CHECK(harness.has_succeeded(client));
}

}  // namespace

TEST_CASE("coordinator: a put with W+R > N acts on the state of a read quorum") {
  check_reads_quorum_first(Operation::kPut);
}

TEST_CASE("coordinator: a register deletion reads a quorum first and needs no write-back") {
  check_reads_quorum_first(Operation::kDelete);
}

TEST_CASE("coordinator: only state-dependent mutations with W+R > N read first") {
  Harness harness({1, 2, 3});
  ClientRequest with_context = harness.request(Operation::kSetRemove, "orswot 2,2");
  with_context.context = encode_token({{3, 0}, {}, {}});
  sign_token(harness.cluster_id(), &with_context.context);
  const auto reads = [&](ClientRequest request) {
    harness.drop_all();
    harness.submit(std::move(request));
    CHECK(harness.count<KeyRead>() + harness.count<KeyMutation>() > 0);
    return harness.count<KeyMutation>() == 0;
  };
  using Op = Operation;
  CHECK(reads(harness.request(Op::kPut, "lww 2,2")));
  CHECK(reads(harness.request(Op::kDelete, "lww 2,2")));
  CHECK(reads(harness.request(Op::kSetRemove, "orswot 2,2")));
  CHECK(reads(harness.request(Op::kDelete, "orswot 2,2")));
  CHECK(reads(harness.request(Op::kDelete, "pn_counter 2,2")));
  CHECK(reads(harness.request(Op::kSetAdd, "orswot 2,2 ttl")));
  CHECK(reads(harness.request(Op::kCounterIncrement, "pn_counter 2,2 ttl")));
  CHECK_FALSE(reads(harness.request(Op::kSetAdd, "orswot 2,2")));
  CHECK(reads(harness.request(Op::kCounterIncrement, "pn_counter 2,2")));
  CHECK_FALSE(reads(harness.request(Op::kCounterIncrement, "pn_counter 2,1")));
  CHECK(reads(with_context));
  with_context.operation = Op::kDelete;
  CHECK(reads(with_context));
  CHECK_FALSE(reads(harness.request(Op::kPut, "lww 2,1")));
  CHECK_FALSE(reads(harness.request(Op::kSetRemove, "orswot 2,1")));
}

TEST_CASE("coordinator: an addition to an expired key first reads all entries to purge") {
  Harness harness({1, 2, 3});
  harness.submit(Operation::kSetAdd, "orswot 2,2 ttl");
  // The expiration time is an entry with dot(1, 99). A read without subkeys loads all entries.
  const auto expired = Harness::set_state({{"y", kDot1}}, harness.wall_ms() - 10);
  const auto meta_only = Harness::set_state({}, harness.wall_ms() - 10);
  CHECK_FALSE(harness.take<KeyRead>(3).subkeys.empty());
  harness.respond_to_read(1, meta_only, {Harness::dot(1, 99)});
  harness.respond_to_read(2, meta_only, {Harness::dot(1, 99)});
  CHECK(harness.count<KeyMutation>() == 0);
  CHECK(harness.take<KeyRead>(3).subkeys.empty());
  harness.respond_to_read(1, meta_only, {Harness::dot(2, 1)});
  harness.respond_to_read(2, expired, {Harness::dot(1, 99)});
  const KeyPush push = harness.take<KeyPush>(2);
  CHECK(push.subkeys == std::vector<std::string>{crdt::element_subkey("y")});
  harness.deliver(harness.ack(push.op, 1, 2));
  CHECK(harness.count<KeyMutation>(1) == 1);
}

TEST_CASE("coordinator: a no-op removal waits until W owners hold the observed state") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kSetRemove, "orswot 2,2");
  harness.respond_to_read(1, nullptr, {kDot1});
  harness.respond_to_read(2, nullptr, {});
  const KeyMutation m = harness.take<KeyMutation>(1);
  harness.deliver(harness.mutation_reply(m, 1, kNoOp));
  SUBCASE("it succeeds once they do") {
    CHECK_FALSE(harness.has_reply(client));
    const KeyPush push = harness.ack_push(1, {2});
    CHECK(push.subkeys == std::vector<std::string>{kX});
    CHECK(push.targets == std::vector<NodeNumber>{2, 3});
    CHECK(harness.has_succeeded(client));
  }
  SUBCASE("it is rejected on timeout, since nothing changed") {
    harness.advance_ms(5100);
    CHECK(harness.has_failed(client, Outcome::kRejected));
  }
  SUBCASE("the partition version changes") {
    harness.change_owners({1, 3, 4});
    const KeyPush before = harness.take<KeyPush>(1);
    harness.deliver(harness.ack(before.op, 2, 1));
    const KeyPush after = harness.take<KeyPush>(1);
    CHECK(after.partition_version == 21);  // 20 before change_owners()
    harness.deliver(harness.ack(after.op, 3, 1));
    CHECK_FALSE(harness.has_reply(client));  // node 1 has not acknowledged under the new version
    harness.deliver(harness.ack(after.op, 1, 1));
    CHECK(harness.has_succeeded(client));
  }
}

TEST_CASE("coordinator: deleting a set writes back every entry that an owner reported") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kDelete, "orswot 2,2");
  harness.respond_to_read(1, nullptr, {kDot1, kDot2});
  harness.respond_to_read(2, Harness::set_state({{"x", kDot1}}), {kDot1});
  CHECK(harness.count<KeyMutation>() == 0);
  harness.ack_push(1, {3});  // confirms the removal (D24)
  const KeyMutation m = harness.take<KeyMutation>(1);
  harness.deliver(harness.mutation_reply(m, 1, kNoOp));
  CHECK_FALSE(harness.has_reply(client));
  CHECK(harness.ack_push(1, {3}).subkeys == std::vector<std::string>{kX});
  CHECK(harness.has_succeeded(client));
}

// An owner that has removed an entry no longer knows its subkey, so W=3, R=1 reads all owners.
TEST_CASE("coordinator: deleting a set reads at least W owners") {
  Harness harness({1, 2, 3});
  harness.submit(Operation::kDelete, "orswot 3,1");
  harness.respond_to_read(1, nullptr, {kDot1, kDot2});
  harness.respond_to_read(2, nullptr, {kDot1, kDot2});
  CHECK(harness.count<KeyMutation>() == 0);
  harness.respond_to_read(3, Harness::set_state({{"x", kDot1}}), {kDot1});
  CHECK(harness.count<KeyMutation>(1) == 1);
}

TEST_CASE("coordinator: an owner whose read fails does not execute the mutation") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kPut, "lww 2,2");
  KeyReadReply corrupt = harness.read_reply(harness.take<KeyRead>(1), 1);
  corrupt.error = ClientError{ErrorCode::kCorrupt, Outcome::kRejected, "corrupt", ""};
  harness.deliver(corrupt);
  respond_from_others(harness);
  check_second_mutates(harness, client);
}

TEST_CASE("coordinator: a retry that checks a copy (D25) may have to wait for a reservation") {
  Harness harness({1, 2, 3, 4, 5}, /*self=*/6);
  BucketConfig bucket = harness.configuration().bucket("orswot 2,2")->config;
  bucket.name = "five replicas";
  bucket.replication_n = 5;
  bucket.write_quorum = bucket.read_quorum = 3;
  harness.configuration().add_bucket(Bucket{/*id=*/99, bucket});
  ClientRequest deletion = harness.request(Operation::kDelete, bucket.name);
  deletion.request_token = "token";
  const ClientId client = harness.submit(deletion);
  const auto large_set = Harness::set_state({{std::string(4 << 20, 'e'), kDot1}});
  for (const NodeNumber node : {2, 3, 4}) {
    KeyReadReply copy = harness.read_reply(harness.take<KeyRead>(node), node, large_set, {kDot1});
    copy.is_unverified = true;
    harness.deliver(copy);
  }
  harness.suspect({1});  // ends the wait for the only owner that may execute the mutation
  harness.advance_ms(5'000);
  CHECK(harness.has_failed(client, Outcome::kRejected));
}

TEST_CASE("coordinator: an owner that does not acknowledge its repair is replaced") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kPut, "lww 2,2");
  const auto respond = [&] {
    harness.respond_to_read(1);
    harness.respond_to_read(2, Harness::register_state("v", kDot1, 5), {kDot1});
  };
  respond();
  CHECK(harness.count<KeyPush>() == 1);
  harness.drop_all();
  for (int round = 0; round < 20 && harness.count<KeyRead>(2) == 0; ++round) harness.advance_ms(50);
  respond();
  check_second_mutates(harness, client);
}

TEST_CASE("coordinator: a mutation whose quorum read times out is rejected") {
  Harness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kPut, "lww 2,2");
  harness.respond_to_read(1);
  harness.advance_ms(5100);
  CHECK(harness.count<KeyMutation>() == 0);
  CHECK(harness.has_failed(client, Outcome::kRejected));
}

}  // namespace reads_first_test
