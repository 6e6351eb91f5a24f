// Tests of feature gates: each member reports its features, and a configuration entry enables them
// permanently for the whole cluster.
#include "core/api/features.h"

#include <doctest/doctest.h>

#include "core/cluster/testing/membership_harness_test.h"

namespace features_test {

using namespace vordb;
using namespace vordb::cluster;
using harness::MembershipHarness;

namespace {

const Features kNew = {"later", "new"};
const Features kSome = {"new"};

size_t add(MembershipHarness& harness, const std::string& id, const Features& features,
           bool by_seed = true) {
  const size_t index = harness.create_node(id);
  harness.nodes[index]->options.features = features;
  if (by_seed) harness.nodes[index]->options.seed_nodes = {"h0:1"};
  harness.start(index);
  return index;
}

void grow_to(MembershipHarness& harness, size_t size, const Features& features) {
  while (harness.nodes.size() < size) {
    add(harness, "n" + std::to_string(harness.nodes.size() + 1), features, !harness.nodes.empty());
  }
  REQUIRE(harness.run_until(60'000, [&] {
    for (const auto& node : harness.nodes) {
      if (node->status() != MemberStatus::kUp) return false;
    }
    return harness.is_settled();
  }));
}

void restart(MembershipHarness& harness, size_t index, const Features& features) {
  harness.crash(index);
  harness.nodes[index]->options.features = features;
  harness.start(index);
}

bool warned(const MembershipHarness& harness, size_t index, const std::string& fragment) {
  for (const std::string& text : harness.nodes[index]->warnings) {
    if (text.contains(fragment)) return true;
  }
  return false;
}

ConfigOperation feature_operation(ConfigOperation::Kind kind, NodeNumber node, Features features) {
  ConfigOperation operation;
  operation.kind = kind;
  operation.node = node;
  operation.features = std::move(features);
  return operation;
}

}  // namespace

TEST_CASE("features: a new cluster enables the features of its first node") {
  MembershipHarness harness(1);
  grow_to(harness, 3, kNew);
  CHECK(harness.configuration_of(0).enabled_features == kNew);
  CHECK(harness.configuration_of(0).epoch == harness.configuration_of(2).epoch);
  CHECK(harness.configuration_of(2).member(3)->features == kNew);
}

TEST_CASE("features: a feature is enabled once all staying members support it, over lossy links") {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    CAPTURE(seed);
    MembershipHarness harness(seed);
    harness.loss_percent = seed % 3 * 10;
    grow_to(harness, 4, {});
    for (size_t index = 0; index < 4; ++index) {
      CHECK(harness.configuration_of(index).enabled_features.empty());
      // The leaving member is not upgraded.
      if (index == 2) harness.submit_change(2, ClusterChange::Kind::kLeave, "");
      if (index != 2) restart(harness, index, kNew);
      harness.run_ms(2'000);
    }
    REQUIRE(harness.run_until(60'000, [&] {
      return harness.configuration_of(0).enabled_features == kNew &&
             harness.configuration_of(1).enabled_features == kNew &&
             harness.configuration_of(3).enabled_features == kNew;
    }));
  }
}

TEST_CASE("features: a member that is down blocks features that it has not reported") {
  MembershipHarness harness(3);
  grow_to(harness, 3, {});
  restart(harness, 0, kNew);
  restart(harness, 1, kNew);
  harness.crash(2);
  harness.run_ms(20'000);
  CHECK(harness.configuration_of(0).enabled_features.empty());
  harness.nodes[2]->options.features = kSome;
  harness.start(2);
  REQUIRE(harness.run_until(30'000,
                            [&] { return harness.configuration_of(0).enabled_features == kSome; }));
  restart(harness, 2, kNew);
  REQUIRE(harness.run_until(30'000,
                            [&] { return harness.configuration_of(0).enabled_features == kNew; }));
}

TEST_CASE("features: a joiner that lacks an enabled feature is rejected with the feature's name") {
  MembershipHarness harness(4);
  grow_to(harness, 2, kNew);
  const size_t old = add(harness, "old", kSome);
  harness.run_ms(5'000);
  CHECK(harness.configuration_of(0).members.size() == 2);
  CHECK(warned(harness, old, "has enabled later, which this node's version does not support"));
  restart(harness, old, kNew);
  REQUIRE(
      harness.run_until(30'000, [&] { return harness.nodes[old]->status() == MemberStatus::kUp; }));
}

TEST_CASE("features: a member that lacks an enabled feature fails to start") {
  MembershipHarness harness(5);
  grow_to(harness, 2, kNew);
  harness.crash(1);
  harness::MembershipHarness::Node& node = *harness.nodes[1];
  node.options.features = kSome;
  Env env{*node.node_env, *node.node_env, *node.node_env, *node.node_env, *node.node_env};
  const absl::StatusOr<StartupState> started = start_node(0, node.options, env);
  CHECK(started.status().message() ==
        "the cluster has enabled later, which this node's version does not support; upgrade VorDB");
}

// The member was upgraded last, crashed, and restarted with the older version.
TEST_CASE("features: a downgraded member logs an error and does not install the configuration") {
  MembershipHarness harness(6);
  grow_to(harness, 3, kSome);
  for (size_t index = 0; index < 3; ++index) restart(harness, index, kNew);
  REQUIRE(harness.run_until(
      30'000, [&] { return harness.configuration_of(0).member(3)->features == kNew; }));
  harness.crash(2);
  REQUIRE(harness.run_until(30'000,
                            [&] { return harness.configuration_of(0).enabled_features == kNew; }));
  harness.run_ms(500);  // lets messages in flight expire
  harness.nodes[2]->options.features = kSome;
  harness.start(2);
  const uint64_t before = harness.configuration_of(2).epoch;
  REQUIRE(harness.configuration_of(2).enabled_features == kSome);
  harness.run_ms(15'000);
  CHECK(harness.configuration_of(2).epoch == before);
  CHECK(warned(harness, 2, "has enabled later"));
  CHECK(harness.configuration_of(0).enabled_features == kNew);
}

TEST_CASE("features: operations enforce which members must support a feature") {
  using Kind = ConfigOperation::Kind;
  Member first, second;
  first.node = 1;
  first.node_id = "a";
  second.node = 2;
  second.node_id = "b";
  first.features = kNew;
  second.features = kSome;
  const Configuration both = initial_configuration(std::string(16, 'c'), 4, {first, second}, {});
  CHECK(both.enabled_features == kSome);
  CHECK(features_to_enable(both).empty());
  const auto early = apply(feature_operation(Kind::kEnableFeatures, 0, {"later"}), both);
  CHECK(early.status().message() == "b does not support the feature later");
  CHECK(absl::IsAlreadyExists(
      apply(feature_operation(Kind::kEnableFeatures, 0, kSome), both).status()));
  const auto downgrade = apply(feature_operation(Kind::kSetFeatures, 2, {}), both);
  CHECK(absl::IsFailedPrecondition(downgrade.status()));
  const Configuration reported = *apply(feature_operation(Kind::kSetFeatures, 2, kNew), both);
  CHECK(features_to_enable(reported) == Features{"later"});
  const Configuration enabled = *apply(feature_operation(Kind::kEnableFeatures, 0, kNew), reported);
  CHECK(enabled.enabled_features == kNew);
  CHECK(check_configuration(enabled) == absl::OkStatus());
  Configuration wrong = enabled;
  wrong.members[0].features = {};
  CHECK(absl::IsDataLoss(check_configuration(wrong)));
  wrong.members[0].status = MemberStatus::kLeaving;
  CHECK(check_configuration(wrong) == absl::OkStatus());
  wrong.members[1].features = {"new", "later"};
  CHECK(absl::IsDataLoss(check_configuration(wrong)));
}

}  // namespace features_test
