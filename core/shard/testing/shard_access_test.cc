// Tests for authorization of client requests (C31).
#include <doctest/doctest.h>

#include <map>
#include <set>

#include "core/cluster/config/configuration.h"
#include "core/cluster/testing/user_change_builder_test.h"
#include "core/shard/testing/shard_harness.h"

namespace vordb::sim::shard_access_test {
namespace {

using Kind = UserChange::Kind;
using Names = std::set<std::string>;

UserId create_user(ShardHarness& harness, const std::vector<std::string>& grants) {
  harness.change_user(user_change(Kind::kCreate, "shop", grants));
  harness.run_until_idle();
  return harness.shard().configuration()->epoch;
}

ClientRequest request_as(UserId user, Operation operation, const std::string& bucket) {
  ClientRequest request;
  request.user = user;
  request.connection = 1;
  request.operation = operation;
  (operation == Operation::kCreateBucket ? request.config.name : request.bucket) = bucket;
  request.key = "k";
  return request;
}

bool is_forbidden(const ClientReply& reply) { return is_rejected(reply, ErrorCode::kForbidden); }

Names allowed_operations(ShardHarness& harness, UserId user, const std::string& bucket) {
  Names names;
  for (const OperationRow& row : kNativeOperations) {
    if (!is_forbidden(harness.execute(request_as(user, row.operation, bucket))))
      names.insert(row.name);
  }
  return names;
}

TEST_CASE("access: each operation requires its permission, whether or not the bucket exists") {
  const std::map<std::string, Names> by_grant = {
      {"read:ca*",
       {"get", "set_members", "set_contains", "counter_value", "list_keys", "get_bucket"}},
      {"write:cart",
       {"put", "delete", "set_add", "set_remove", "counter_increment", "counter_decrement",
        "get_bucket"}},
      {"buckets:*", {"create_bucket", "delete_bucket", "get_bucket"}},
      {"monitor", {"get_bucket"}},
      {"read,write,buckets:car", {}}};
  Names all;
  for (const auto& row : by_grant) {
    CAPTURE(row.first);
    Names expected = row.second;
    expected.insert({"ping", "list_buckets"});
    ShardHarness harness;
    const UserId user = create_user(harness, {row.first});
    CHECK(allowed_operations(harness, user, "cart") == expected);
    harness.create_bucket("cart", BucketType::kLww);
    CHECK(allowed_operations(harness, user, "cart") == expected);
    all.merge(expected);
  }
  CHECK(all.size() == kNativeOperations.size());
}

TEST_CASE("access: a deleted user is denied everything but ping, including cached reads") {
  ShardHarness harness;
  const UserId user = create_user(harness, {"admin"});
  harness.restart();
  CHECK(allowed_operations(harness, user, "other").size() == kNativeOperations.size());
  harness.create_bucket("cart", BucketType::kLww);
  harness.put("k", "v", "cart");
  CHECK(harness.execute(request_as(user, Operation::kGet, "cart")).value == "v");
  harness.change_user(user_change(Kind::kDelete, "shop"));
  harness.run_until_idle();
  CHECK(allowed_operations(harness, user, "cart") == Names{"ping"});
  CHECK(allowed_operations(harness, kNoUser, "cart") == Names{"ping"});
  CHECK(harness.get("k", "cart").value == "v");
}

TEST_CASE("access: default buckets are authorized by name, and the error names the missing grant") {
  ShardHarness harness;
  const UserId user = create_user(harness, {"write:__default_lww__"});
  CHECK(harness.execute(request_as(user, Operation::kPut, "")).kind == ClientReply::Kind::kOk);
  const ClientError error =
      harness.execute(request_as(user, Operation::kCounterIncrement, "")).error;
  CHECK(error.message == "the user lacks the permission 'write' on this bucket");
  CHECK(error.hint.ends_with("vordb-cli user grant NAME write:__default_counter__"));
}

TEST_CASE("access: a user lists only buckets that it has a permission on, or all with monitor") {
  ShardHarness harness;
  const ClientRequest list =
      request_as(create_user(harness, {"write:cart"}), Operation::kListBuckets, "");
  for (const char* name : {"cart", "carts"}) harness.create_bucket(name, BucketType::kLww);
  REQUIRE(harness.execute(list).buckets.size() == 1);
  CHECK(harness.execute(list).buckets[0].name == "cart");
  harness.change_user(user_change(Kind::kGrant, "shop", {"monitor"}));
  harness.run_until_idle();
  CHECK(harness.execute(list).buckets.size() == 5);
}

TEST_CASE("access: a queued request is authorized when it runs") {
  ShardHarness harness;
  const UserId user = create_user(harness, {"read,write:*"});
  const auto serve = [&](ServiceLevel service) {
    harness.shard().on_message({{ActorKind::kCoordinator, 0, {}}, ServiceLevelChanged{service}},
                               harness.env());
  };
  harness.change_user(user_change(Kind::kRevoke, "shop", {"read:*"}));
  SUBCASE("waiting for a lock") { harness.submit(request_as(user, Operation::kPut, "")); }
  SUBCASE("waiting for the node to serve") { serve(ServiceLevel::kStarting); }
  const ClientId read = harness.submit(request_as(user, Operation::kGet, ""));
  REQUIRE_FALSE(harness.has_reply(read));
  harness.run_until_idle();
  serve(ServiceLevel::kNormal);
  CHECK(is_forbidden(harness.reply(read)));
}

TEST_CASE("access: idempotency keys are scoped by user and bucket (D17)") {
  NodeOptions options = ShardHarness::small_node_options();
  options.ring_size = 1;
  ShardHarness harness(options);
  const UserId shop = create_user(harness, {"write:*"});
  for (const std::string bucket : {"likes", "views"}) {
    harness.create_bucket(bucket, BucketType::kPnCounter);
    for (const UserId user : {shop, kAdminUser, shop, kAdminUser}) {
      ClientRequest increment = request_as(user, Operation::kCounterIncrement, bucket);
      increment.request_token = "1";
      CHECK(harness.execute(increment).kind == ClientReply::Kind::kOk);
    }
    CHECK(harness.counter_value("k", bucket).counter == 2);
  }
}

}  // namespace
}  // namespace vordb::sim::shard_access_test
