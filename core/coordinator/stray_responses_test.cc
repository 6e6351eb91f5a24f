// Tests that unexpected responses from other nodes are ignored: responses of the wrong type, and
// responses to requests that were sent only to the local vnode. The coordinator runs on node 1, the
// harness takes the list of owners, and "lww 1,1" is a bucket of registers with W = R = 1.
#include <doctest/doctest.h>

#include "core/coordinator/testing/coordinator_harness.h"

namespace stray_responses_test {

using namespace vordb;
using namespace vordb::coordinator;

namespace {

void send_stray_responses(CoordinatorHarness& harness, OpId op, NodeNumber node) {
  KeyMutationReply mutated;
  mutated.op = op;
  mutated.node = node;
  harness.deliver(mutated);
  KeyReadReply read;
  read.op = op;
  read.node = node;
  harness.deliver(read);
  read.error = ClientError{ErrorCode::kUnavailable, Outcome::kRejected, "no", ""};
  harness.deliver(read);
}

}  // namespace

TEST_CASE("coordinator: a response of the wrong type to a key listing is ignored") {
  CoordinatorHarness harness({2, 3, 4});
  const ClientId client = harness.submit(Operation::kListKeys, "lww 1,1");
  const KeyList list = harness.take<KeyList>(2);
  send_stray_responses(harness, list.op, 2);
  CHECK_FALSE(harness.has_reply(client));
  KeyListReply listed;
  listed.op = list.op;
  listed.keys = {"k"};
  harness.deliver(listed);
  CHECK(harness.reply(client).items == std::vector<std::string>{"k"});
}

TEST_CASE("coordinator: a peer's response to a local-only request is ignored") {
  CoordinatorHarness harness({1, 2, 3});
  const ClientId client = harness.submit(Operation::kPut, "lww 1,1");
  const KeyMutation put = harness.take<KeyMutation>(1);
  send_stray_responses(harness, put.op, 2);
  CHECK_FALSE(harness.has_reply(client));
  harness.deliver(harness.mutation_reply(put, 1));
  CHECK(harness.has_succeeded(client));
}

}  // namespace stray_responses_test
