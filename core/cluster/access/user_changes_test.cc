#include "core/cluster/access/user_changes.h"

#include <doctest/doctest.h>

#include "core/cluster/access/authorization.h"
#include "core/cluster/consensus/change_errors.h"
#include "core/cluster/testing/user_change_builder_test.h"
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
    }
    current = initial_configuration("cluster", 2, members, {});
  }
  // Applies the change. Returns "ok", or the error code and message.
  std::string try_change(const UserChange& change) {
    absl::StatusOr<Configuration> next = change_user(current, change);
    if (!next.ok()) {
      const ClientError error = to_client_error(next.status(), ConfigOperation::Kind::kChangeUser);
      return std::string(http_error_code(error.code)) + ": " + error.message;
    }
    current = *std::move(next);
    REQUIRE(check_configuration(current).ok());
    return "ok";
  }
  std::string try_change(Kind kind, const std::string& name,
                         const std::vector<std::string>& grants = {}) {
    return try_change(user_change(kind, name, grants));
  }
  pb::Configuration record() const {
    pb::Configuration message;
    to_pb(current, &message);
    return message;
  }
  Configuration current;
};

TEST_CASE("users: a user recreated with the same name has a new ID") {
  Users users;
  REQUIRE(users.try_change(Kind::kCreate, "shop", {"admin"}) == "ok");
  const UserId first = users.current.epoch;
  CHECK(has_permission(users.current, first, Permission::kMonitor));
  CHECK(users.try_change(Kind::kCreate, "shop", {"admin"}) ==
        "conflict: the user shop already exists");
  REQUIRE(users.try_change(Kind::kDelete, "shop") == "ok");
  CHECK(users.try_change(Kind::kDelete, "shop") == "bad_request: no such user: shop");
  REQUIRE(users.try_change(Kind::kCreate, "shop", {"admin"}) == "ok");
  CHECK_FALSE(has_permission(users.current, first, Permission::kMonitor));
}

TEST_CASE("users: admin is built in, and only anonymous has no secret") {
  CHECK(has_permission({}, kAdminUser, Permission::kAdmin));
  CHECK(has_permission({}, kNoUser, Permission::kNone));
  Users users;
  for (const char* name : {"admin", "", "a b", "a:b", "anonymous"})
    CHECK(users.try_change(Kind::kCreate, name).starts_with("bad_request"));
  for (const char* hash : {"", "short"})
    CHECK(users.try_change({Kind::kCreate, "shop", hash, {}}).starts_with("bad_request"));
  CHECK(users.try_change({Kind::kCreate, "anonymous", "", {}}) == "ok");
  CHECK(users.try_change(Kind::kRotate, "anonymous") ==
        "bad_request: the user 'anonymous' cannot have a secret");
}

TEST_CASE("users: grants accumulate, and every revoked grant must remove a permission") {
  Users users;
  REQUIRE(users.try_change(Kind::kCreate, "shop", {"read:cart*", "monitor"}) == "ok");
  REQUIRE(users.try_change(Kind::kGrant, "shop", {"write:cart*"}) == "ok");
  CHECK(users.try_change(Kind::kRevoke, "shop", {"monitor", "read:cart"}) ==
        "conflict: shop has no grant read:cart; its grants: monitor read,write:cart*");
  CHECK(users.try_change(Kind::kRevoke, "shop").starts_with("bad_request"));
  REQUIRE(users.try_change(Kind::kRevoke, "shop", {"monitor", "read:cart*"}) == "ok");
  CHECK(users.current.users[0].grants == std::vector{*parse_grant("write:cart*")});
}

TEST_CASE("users: two secrets are valid during a rotation, and the new one after it") {
  Users users;
  const std::string old_hash(32, 'a'), new_hash(32, 'b');
  REQUIRE(users.try_change(Kind::kCreate, "shop") == "ok");
  CHECK(users.try_change(Kind::kFinishRotation, "shop").starts_with("conflict"));
  CHECK(users.try_change({Kind::kRotate, "shop", old_hash, {}}).starts_with("bad_request"));
  CHECK(users.try_change({Kind::kRotate, "shop", "", {}}).starts_with("bad_request"));
  REQUIRE(users.try_change(Kind::kRotate, "shop") == "ok");
  CHECK(users.current.users[0].secret_hashes == std::vector{old_hash, new_hash});
  CHECK(users.try_change(Kind::kRotate, "shop").starts_with("conflict"));
  REQUIRE(users.try_change(Kind::kFinishRotation, "shop") == "ok");
  CHECK(users.current.users[0].secret_hashes == std::vector{new_hash});
}

TEST_CASE("users: rotation, revocation and deletion still work at the size limit") {
  Users users;
  std::vector<std::string> grants;
  grants.reserve(kMaxGrants);
  for (size_t i = 0; i < kMaxGrants; ++i)
    grants.push_back("read:" + std::string(60, 'x') + std::to_string(i));
  const auto next_name = [&] { return "u" + std::to_string(users.current.users.size()); };
  while (users.try_change(Kind::kCreate, next_name(), grants) == "ok")
    REQUIRE(users.current.epoch < 100);
  while (users.try_change(Kind::kCreate, next_name()) == "ok") REQUIRE(users.current.epoch < 100);
  CHECK(users.try_change(Kind::kGrant, "u0", {"monitor"}).contains("32 grants"));
  CHECK(users.try_change(Kind::kGrant, users.current.users.back().name, grants).contains("64 KiB"));
  for (const User& user : std::vector(users.current.users))
    CHECK(users.try_change(Kind::kRotate, user.name) == "ok");
  pb::Configuration only_users;
  *only_users.mutable_users() = users.record().users();
  CHECK(only_users.ByteSizeLong() <= kMaxUsersBytes);
  CHECK(only_users.ByteSizeLong() > kMaxUsersBytes - 100);
  CHECK(users.try_change(Kind::kRevoke, "u0", {grants[0]}) == "ok");
  CHECK(users.try_change(Kind::kDelete, "u1") == "ok");
}

TEST_CASE("users: a configuration with malformed users is rejected") {
  Users users;
  for (const char* name : {"a", "b"})
    REQUIRE(users.try_change(Kind::kCreate, name, {"read:*"}) == "ok");
  pb::Configuration record = users.record();
  REQUIRE(vordb::from_pb(record).ok());
  pb::UserRecord& user = *record.mutable_users(0);
  SUBCASE("ID of admin") { user.set_id(kAdminUser); }
  SUBCASE("ID kNoUser") { user.set_id(kNoUser); }
  SUBCASE("duplicate name") { user.set_name("b"); }
  SUBCASE("no secret") { user.clear_secret_hashes(); }
  SUBCASE("admin permission on a bucket") {
    user.mutable_grants(0)->set_permissions(bit_of(Permission::kAdmin));
  }
  CHECK_FALSE(vordb::from_pb(record).ok());
}

}  // namespace
}  // namespace vordb::cluster::user_changes_test
