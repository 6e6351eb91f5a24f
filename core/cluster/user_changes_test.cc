#include "core/cluster/user_changes.h"

#include <doctest/doctest.h>

#include "core/cluster/access.h"
#include "core/cluster/errors.h"
#include "core/cluster/testing/user_change_test.h"
#include "proto/storage.pb.h"

namespace vordb::cluster::user_changes_test {
namespace {

using Kind = UserChange::Kind;

struct Users {
  Users() {
    std::vector<Member> members(2);
    for (NodeNumber node = 1; node <= 2; ++node) {
      members[node - 1].node = node;
      members[node - 1].node_id = "n" + std::to_string(node);
      members[node - 1].features = program_features();
    }
    now = found_cluster("cluster", 2, members, {});
  }
  // Applies the change. Returns "ok", or the error code and message.
  std::string make(const UserChange& change) {
    absl::StatusOr<Configuration> next = change_user(now, change);
    if (!next.ok()) {
      const ClientError error = to_error(next.status(), ChainOperation::Kind::kUser);
      return std::string(http_word(error.code)) + ": " + error.message;
    }
    now = *std::move(next);
    REQUIRE(check_configuration(now).ok());
    return "ok";
  }
  std::string make(Kind kind, const std::string& name,
                   const std::vector<std::string>& grants = {}) {
    return make(user_change(kind, name, grants));
  }
  pb::Configuration record() const {
    pb::Configuration message;
    to_pb(now, &message);
    return message;
  }
  Configuration now;
};

TEST_CASE("users: a user recreated with the same name has a new ID") {
  Users users;
  REQUIRE(users.make(Kind::kCreate, "shop", {"admin"}) == "ok");
  const UserId first = users.now.epoch;
  CHECK(may(users.now, first, Right::kMonitor));
  CHECK(users.make(Kind::kCreate, "shop", {"admin"}) == "conflict: the user shop already exists");
  REQUIRE(users.make(Kind::kDelete, "shop") == "ok");
  CHECK(users.make(Kind::kDelete, "shop") == "bad_request: no such user: shop");
  REQUIRE(users.make(Kind::kCreate, "shop", {"admin"}) == "ok");
  CHECK_FALSE(may(users.now, first, Right::kMonitor));
}

TEST_CASE("users: admin is built in, and only anonymous has no secret") {
  CHECK(may({}, kAdminUser, Right::kAdmin));
  CHECK(may({}, kNoUser, Right::kNone));
  Users users;
  for (const char* name : {"admin", "", "a b", "a:b", "anonymous"})
    CHECK(users.make(Kind::kCreate, name).starts_with("bad_request"));
  for (const char* hash : {"", "short"})
    CHECK(users.make({Kind::kCreate, "shop", hash, {}}).starts_with("bad_request"));
  CHECK(users.make({Kind::kCreate, "anonymous", "", {}}) == "ok");
  CHECK(users.make(Kind::kRotate, "anonymous") ==
        "bad_request: the user anonymous cannot have a secret");
}

TEST_CASE("users: grants accumulate, and every revoked grant must remove a right") {
  Users users;
  REQUIRE(users.make(Kind::kCreate, "shop", {"read:cart*", "monitor"}) == "ok");
  REQUIRE(users.make(Kind::kGrant, "shop", {"write:cart*"}) == "ok");
  CHECK(users.make(Kind::kRevoke, "shop", {"monitor", "read:cart"}) ==
        "conflict: shop has no grant read:cart; its grants: monitor read,write:cart*");
  CHECK(users.make(Kind::kRevoke, "shop").starts_with("bad_request"));
  REQUIRE(users.make(Kind::kRevoke, "shop", {"monitor", "read:cart*"}) == "ok");
  CHECK(users.now.users[0].grants == std::vector{*parse_grant("write:cart*")});
}

TEST_CASE("users: two secrets are valid during a rotation, and the new one after it") {
  Users users;
  const std::string old_hash(32, 'a'), new_hash(32, 'b');
  REQUIRE(users.make(Kind::kCreate, "shop") == "ok");
  CHECK(users.make(Kind::kFinishRotation, "shop").starts_with("conflict"));
  CHECK(users.make({Kind::kRotate, "shop", old_hash, {}}).starts_with("bad_request"));
  CHECK(users.make({Kind::kRotate, "shop", "", {}}).starts_with("bad_request"));
  REQUIRE(users.make(Kind::kRotate, "shop") == "ok");
  CHECK(users.now.users[0].secret_hashes == std::vector{old_hash, new_hash});
  CHECK(users.make(Kind::kRotate, "shop").starts_with("conflict"));
  REQUIRE(users.make(Kind::kFinishRotation, "shop") == "ok");
  CHECK(users.now.users[0].secret_hashes == std::vector{new_hash});
}

TEST_CASE("users: rotation, revocation and deletion still work at the size limit") {
  Users users;
  std::vector<std::string> grants;
  for (size_t i = 0; i < kGrantsMax; ++i)
    grants.push_back("read:" + std::string(60, 'x') + std::to_string(i));
  const auto next_name = [&] { return "u" + std::to_string(users.now.users.size()); };
  while (users.make(Kind::kCreate, next_name(), grants) == "ok") REQUIRE(users.now.epoch < 100);
  while (users.make(Kind::kCreate, next_name()) == "ok") REQUIRE(users.now.epoch < 100);
  CHECK(users.make(Kind::kGrant, "u0", {"monitor"}).find("32 grants") != std::string::npos);
  CHECK(users.make(Kind::kGrant, users.now.users.back().name, grants).find("64 KiB") !=
        std::string::npos);
  for (const User& user : std::vector(users.now.users))
    CHECK(users.make(Kind::kRotate, user.name) == "ok");
  pb::Configuration only_users;
  *only_users.mutable_users() = users.record().users();
  CHECK(only_users.ByteSizeLong() <= kUsersBytesMax);
  CHECK(only_users.ByteSizeLong() > kUsersBytesMax - 100);
  CHECK(users.make(Kind::kRevoke, "u0", {grants[0]}) == "ok");
  CHECK(users.make(Kind::kDelete, "u1") == "ok");
}

TEST_CASE("users: creation fails while the feature is disabled or a leaving member lacks it") {
  Users users;
  users.now.features_on.clear();
  CHECK(users.make(Kind::kCreate, "shop").starts_with("conflict: the feature users is not"));
  users.now.features_on = program_features();
  users.now.members[1].features.clear();
  users.now.members[1].status = MemberStatus::kLeaving;
  CHECK(users.make(Kind::kCreate, "shop").starts_with("conflict: member n2 does not support"));
}

TEST_CASE("users: a configuration with malformed users is rejected") {
  Users users;
  for (const char* name : {"a", "b"}) REQUIRE(users.make(Kind::kCreate, name, {"read:*"}) == "ok");
  pb::Configuration record = users.record();
  REQUIRE(vordb::from_pb(record).ok());
  pb::UserRecord& user = *record.mutable_users(0);
  SUBCASE("ID of admin") { user.set_id(kAdminUser); }
  SUBCASE("ID kNoUser") { user.set_id(kNoUser); }
  SUBCASE("duplicate name") { user.set_name("b"); }
  SUBCASE("no secret") { user.clear_secret_hashes(); }
  SUBCASE("admin right on a bucket") { user.mutable_grants(0)->set_rights(bit_of(Right::kAdmin)); }
  SUBCASE("feature disabled") { record.clear_features_on(); }
  CHECK_FALSE(vordb::from_pb(record).ok());
}

}  // namespace
}  // namespace vordb::cluster::user_changes_test
