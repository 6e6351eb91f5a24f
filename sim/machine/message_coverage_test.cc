// Checks the peer message table against simulated clusters: runs must cover the important cells,
// and reaching an impossible cell must be reported.
#include "sim/machine/message_coverage.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/shard/shard.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"
#include "sim/scenario/scenario_file_test.h"
#include "sim/world/world.h"

namespace vordb::sim::message_coverage_test {
namespace {

using S = ReceiverState;

size_t row_of(const std::string& name) {
  for (size_t row = 0; row < kMessageTypeCount; ++row) {
    if (message_table()[row].name() == name) return row;
  }
  FAIL("unknown message name: " << name);
  return 0;
}

struct Cell {
  const char* message;
  ReceiverState state;
};

// Cells that a few runs of these scenarios always cover, unless a code path has become unreachable.
const std::vector<Cell> kRequiredCells = {
    {"delta", S::kOwner},
    {"delta", S::kReceiving},
    {"delta", S::kCaughtUp},
    {"gossip", S::kOwner},
    {"gossip", S::kReceiving},
    {"push", S::kOwner},
    {"announcement", S::kOwner},
    {"announcement", S::kUnfenced},
    {"announcement", S::kDraining},
    {"announcement", S::kReceiving},
    {"announcement", S::kCaughtUp},
    {"digest", S::kShard},
    {"snapshot_pull", S::kOwner},
    {"snapshot_part", S::kReceiving},
    {"scrub_request", S::kOwner},
    {"scrub_response", S::kOwner},
    {"mutate", S::kOwner},
    {"read", S::kUnfenced},
    {"read", S::kOwner},
    {"read", S::kReceiving},
    {"list", S::kOwner},
    {"push_request", S::kOwner},
    {"mutate_reply", S::kMutating},
    {"read_reply", S::kReadingOne},
    {"read_reply", S::kReadingQuorum},
    {"read_reply", S::kNoOperation},
    {"list_reply", S::kListing},
    {"ack", S::kCollecting},
    {"ack", S::kMutating},
    {"ack", S::kNoOperation},
    {"prepare", S::kUp},
    {"promise", S::kUp},
    {"accept", S::kUp},
    {"accepted", S::kUp},
    {"accepted", S::kJoining},
    {"heartbeat", S::kUp},
    {"heartbeat", S::kJoining},
    {"config_update", S::kUp},
    {"moves", S::kUp},
    {"join", S::kUp},
    {"join_reply", S::kRequestingJoin},
    {"bootstrap_hello", S::kBootstrapping},
    {"bootstrap_entry", S::kBootstrapping},
    {"bootstrap_stored", S::kBootstrapping},
    {"discovery_probe", S::kRequestingJoin},
    {"discovery_probe", S::kUp},
};

TEST_CASE("messages: a few runs cover the important receiver states" *
          doctest::test_suite("long")) {
  MessageCoverage all;
  const std::pair<std::string, std::string> shortened = {"/duration_ms", "4000"};
  for (const Scenario& scenario :
       {load_scenario("everything", {shortened}), load_scenario("membership-churn", {shortened}),
        load_scenario("bootstrap", {shortened}),
        load_scenario("bootstrap", {shortened, {"/nodes/bootstrap", "\"seeds\""}})}) {
    for (const uint64_t seed : {1, 2, 3}) {
      const RunResult result = std::make_unique<World>(scenario, seed)->run();
      for (const Violation& violation : result.findings.violations()) FAIL_CHECK(violation.text);
      CHECK(result.findings.count(Property::kProtocolConformance).checks > 1000);
      all.add(result.messages);
    }
  }
  for (const Cell& cell : kRequiredCells) {
    CHECK_MESSAGE(all.deliveries(row_of(cell.message), cell.state) > 0, std::string(cell.message),
                  " was never received in state ", std::string(to_string(cell.state)));
  }
  // No impossible cell was reached.
  for (size_t row = 0; row < kMessageTypeCount; ++row) {
    for (size_t state = 0; state < kReceiverStateCount; ++state) {
      if (message_table()[row].is_possible(S(state))) continue;
      CHECK_MESSAGE(all.deliveries(row, S(state)) == 0, message_table()[row].name(), " in ",
                    to_string(S(state)));
    }
  }
}

// A world that modifies peer messages in transit.
class TamperingWorld : public World {
 public:
  using World::World;

  void on_peer_message(pb::PeerMessage& message) override { tamper(message); }
  void (*tamper)(pb::PeerMessage& message) = nullptr;
};

std::string first_violation(void (*tamper)(pb::PeerMessage& message)) {
  const Scenario scenario = load_scenario("everything", {{"/duration_ms", "4000"}});
  auto world = std::make_unique<TamperingWorld>(scenario, 3);
  world->tamper = tamper;
  const RunResult result = world->run();
  if (result.findings.has_no_violations()) return "";
  const Violation& first = result.findings.violations()[0];
  return first.property == Property::kProtocolConformance ? first.text : to_string(first.property);
}

TEST_CASE("messages: a message in an impossible receiver state is a violation") {
  const auto check_contains = [](const std::string& text, const char* part) {
    CHECK_MESSAGE(text.contains(part), "'", text, "' does not contain ", part);
  };
  check_contains(first_violation([](pb::PeerMessage& message) {
                   if (message.has_delta()) message.set_replication_n(10);
                 }),
                 "delta in an impossible receiver state: ill-formed");
  check_contains(first_violation([](pb::PeerMessage& message) {
                   if (!message.has_read_reply()) return;
                   const uint64_t op = message.read_reply().op();
                   message.mutable_list_reply()->set_op(op);
                 }),
                 "list_reply in an impossible receiver state");
}

TEST_CASE("messages: receiver_state() has no side effects") {
  ClusterHarness harness;
  for (int i = 0; i < 2; ++i) {
    harness.add_node();
    harness.run_for(3000);
  }
  CHECK(harness.sent_messages.size() > 50);
  const auto before = harness.shard(0).fingerprint();
  for (const ClusterHarness::SentMessage& sent : harness.sent_messages) {
    pb::PeerMessage message;
    REQUIRE(message.ParseFromString(sent.bytes));
    harness.shard(0).receiver_state({sent.member}, message);
  }
  CHECK(harness.shard(0).fingerprint() == before);
}

}  // namespace
}  // namespace vordb::sim::message_coverage_test
