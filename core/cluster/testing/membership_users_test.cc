// Tests of user changes in a cluster of several members.
#include <doctest/doctest.h>

#include "core/cluster/testing/membership_harness_test.h"
#include "core/cluster/testing/user_change_builder_test.h"

namespace vordb::cluster::membership_users_test {
namespace {

using Kind = UserChange::Kind;
using harness::MembershipHarness;

uint64_t request_change(MembershipHarness& harness, size_t index, Kind kind,
                        const std::vector<std::string>& grants = {}) {
  const ClusterChange change{ClusterChange::Kind::kUser, ++harness.last_request, "", false,
                             user_change(kind, "shop", grants)};
  harness.with_membership(
      index, [&](Membership& membership, Turn& turn) { membership.step(change, turn); });
  return change.request;
}

bool succeeds(MembershipHarness& harness, uint64_t request) {
  REQUIRE(harness.run_until(40'000, [&] { return harness.has_response(request); }));
  return harness.has_succeeded(request);
}

TEST_CASE("users: one of two concurrent creations succeeds, and concurrent grants all apply") {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    MembershipHarness harness(seed);
    grow_to(harness, 3);
    const uint64_t one = request_change(harness, 0, Kind::kCreate),
                   other = request_change(harness, 1, Kind::kCreate);
    const bool first_won = succeeds(harness, one);
    CHECK(succeeds(harness, other) != first_won);
    for (const uint64_t grant : {request_change(harness, 0, Kind::kGrant, {"read:a"}),
                                 request_change(harness, 1, Kind::kGrant, {"write:a"})})
      CHECK(succeeds(harness, grant));
    REQUIRE(harness.run_until(10'000, [&] { return harness.is_settled(); }));
    CHECK(to_string(harness.configuration_of(2).users.at(0).grants.at(0)) == "read,write:a");
  }
}

TEST_CASE("users: an isolated member keeps a deleted user, and the others see that it lags") {
  MembershipHarness harness(1);
  grow_to(harness, 3);
  REQUIRE(succeeds(harness, request_change(harness, 2, Kind::kCreate, {"read:a"})));
  harness.run_ms(2'000);
  harness.isolate(2, true);
  REQUIRE(succeeds(harness, request_change(harness, 0, Kind::kDelete)));
  CHECK_FALSE(succeeds(harness, request_change(harness, 2, Kind::kGrant, {"read:a"})));
  CHECK(harness.configuration_of(2).users.size() == 1);
  const auto is_up_to_date = [&](size_t index) {
    return harness.nodes[0]->membership->epoch_of(harness.nodes[index]->number) ==
           harness.configuration_of(0).epoch;
  };
  CHECK(is_up_to_date(1));
  CHECK_FALSE(is_up_to_date(2));
  harness.isolate(2, false);
  REQUIRE(harness.run_until(10'000, [&] { return is_up_to_date(2); }));
  CHECK(harness.configuration_of(2).users.empty());
}

TEST_CASE("users: a new node can create a user immediately, and then cannot join a cluster") {
  MembershipHarness harness(1);
  harness.add_node("n1");
  harness.add_node("n2");
  REQUIRE(succeeds(harness, request_change(harness, 1, Kind::kCreate)));
  const uint64_t join = harness.submit_change(1, ClusterChange::Kind::kJoin, "h0:1");
  REQUIRE_FALSE(succeeds(harness, join));
  CHECK(harness.responses[join]->code == ErrorCode::kNotEmpty);
}

}  // namespace
}  // namespace vordb::cluster::membership_users_test
