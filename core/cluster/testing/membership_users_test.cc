// Tests of user changes in a cluster of several members.
#include <doctest/doctest.h>

#include "core/cluster/testing/membership_lab_test.h"
#include "core/cluster/testing/user_change_test.h"

namespace vordb::cluster::membership_users_test {
namespace {

using Kind = UserChange::Kind;
using lab::Lab;

uint64_t ask(Lab& lab, size_t index, Kind kind, const std::vector<std::string>& grants = {}) {
  const ClusterChange change{ClusterChange::Kind::kUser, ++lab.last_request, "", false,
                             user_change(kind, "shop", grants)};
  lab.with(index, [&](Membership& membership, Turn& turn) { membership.step(change, turn); });
  return change.request;
}

bool succeeds(Lab& lab, uint64_t request) {
  REQUIRE(lab.run_until(40'000, [&] { return lab.answered(request); }));
  return lab.ok(request);
}

TEST_CASE("users: one of two concurrent creations succeeds, and concurrent grants all apply") {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    Lab lab(seed);
    grow_to(lab, 3);
    const uint64_t one = ask(lab, 0, Kind::kCreate), other = ask(lab, 1, Kind::kCreate);
    const bool first_won = succeeds(lab, one);
    CHECK(succeeds(lab, other) != first_won);
    for (const uint64_t grant :
         {ask(lab, 0, Kind::kGrant, {"read:a"}), ask(lab, 1, Kind::kGrant, {"write:a"})})
      CHECK(succeeds(lab, grant));
    REQUIRE(lab.run_until(10'000, [&] { return lab.settled(); }));
    CHECK(to_string(lab.used(2).users.at(0).grants.at(0)) == "read,write:a");
  }
}

TEST_CASE("users: an isolated member keeps a deleted user, and the others see that it lags") {
  Lab lab(1);
  grow_to(lab, 3);
  REQUIRE(succeeds(lab, ask(lab, 2, Kind::kCreate, {"read:a"})));
  lab.run_ms(2'000);
  lab.isolate(2, true);
  REQUIRE(succeeds(lab, ask(lab, 0, Kind::kDelete)));
  CHECK_FALSE(succeeds(lab, ask(lab, 2, Kind::kGrant, {"read:a"})));
  CHECK(lab.used(2).users.size() == 1);
  const auto has_heard = [&](size_t index) {
    return lab.nodes[0]->membership->epoch_of(lab.nodes[index]->number) == lab.used(0).epoch;
  };
  CHECK(has_heard(1));
  CHECK_FALSE(has_heard(2));
  lab.isolate(2, false);
  REQUIRE(lab.run_until(10'000, [&] { return has_heard(2); }));
  CHECK(lab.used(2).users.empty());
}

TEST_CASE("users: a new node can create a user immediately, and then cannot join a cluster") {
  Lab lab(1);
  lab.add("n1");
  lab.add("n2");
  REQUIRE(succeeds(lab, ask(lab, 1, Kind::kCreate)));
  const uint64_t join = lab.change(1, ClusterChange::Kind::kJoin, "h0:1");
  REQUIRE_FALSE(succeeds(lab, join));
  CHECK(lab.answers[join]->code == ErrorCode::kNotEmpty);
}

}  // namespace
}  // namespace vordb::cluster::membership_users_test
