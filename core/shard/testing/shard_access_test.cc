// Tests for authorization of client requests (C31).
#include <doctest/doctest.h>

#include <map>
#include <set>

#include "core/cluster/configuration.h"
#include "core/cluster/testing/user_change_test.h"
#include "core/shard/testing/shard_lab.h"

namespace vordb::sim::shard_access_test {
namespace {

using Kind = UserChange::Kind;
using Names = std::set<std::string>;

NodeOptions with_features() {
  NodeOptions options = ShardLab::small_node();
  options.features = program_features();
  return options;
}

UserId create(ShardLab& lab, const std::vector<std::string>& grants) {
  lab.change_user(user_change(Kind::kCreate, "shop", grants));
  lab.settle();
  return lab.shard().configuration()->epoch;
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

bool is_forbidden(const ClientReply& reply) { return refused(reply, ErrorCode::kForbidden); }

Names allowed(ShardLab& lab, UserId user, const std::string& bucket) {
  Names names;
  for (const OperationRow& row : kOperationTable) {
    if (!is_forbidden(lab.ask(request_as(user, row.operation, bucket)))) names.insert(row.name);
  }
  return names;
}

TEST_CASE("access: each operation requires its right, whether or not the bucket exists") {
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
    ShardLab lab(with_features());
    const UserId user = create(lab, {row.first});
    CHECK(allowed(lab, user, "cart") == expected);
    lab.create("cart", BucketType::kLww);
    CHECK(allowed(lab, user, "cart") == expected);
    all.merge(expected);
  }
  CHECK(all.size() == size_t(kOperations));
}

TEST_CASE("access: a deleted user is denied everything but ping, including cached reads") {
  ShardLab lab(with_features());
  const UserId user = create(lab, {"admin"});
  lab.restart();
  CHECK(allowed(lab, user, "other").size() == size_t(kOperations));
  lab.create("cart", BucketType::kLww);
  lab.put("k", "v", "cart");
  CHECK(lab.ask(request_as(user, Operation::kGet, "cart")).value == "v");
  lab.change_user(user_change(Kind::kDelete, "shop"));
  lab.settle();
  CHECK(allowed(lab, user, "cart") == Names{"ping"});
  CHECK(allowed(lab, kNoUser, "cart") == Names{"ping"});
  CHECK(lab.get("k", "cart").value == "v");
}

TEST_CASE("access: default buckets are authorized by name, and the error names the missing grant") {
  ShardLab lab(with_features());
  const UserId user = create(lab, {"write:__default_lww__"});
  CHECK(lab.ask(request_as(user, Operation::kPut, "")).kind == ClientReply::Kind::kOk);
  const ClientError error = lab.ask(request_as(user, Operation::kCounterIncrement, "")).error;
  CHECK(error.message == "the user lacks the right write on this bucket");
  CHECK(error.hint.ends_with("vordb-cli user grant NAME write:__default_counter__"));
}

TEST_CASE("access: a user lists only buckets that it has a right on, or all with monitor") {
  ShardLab lab(with_features());
  const ClientRequest list = request_as(create(lab, {"write:cart"}), Operation::kListBuckets, "");
  for (const char* name : {"cart", "carts"}) lab.create(name, BucketType::kLww);
  REQUIRE(lab.ask(list).buckets.size() == 1);
  CHECK(lab.ask(list).buckets[0].name == "cart");
  lab.change_user(user_change(Kind::kGrant, "shop", {"monitor"}));
  lab.settle();
  CHECK(lab.ask(list).buckets.size() == 5);
}

TEST_CASE("access: a queued request is authorized when it runs") {
  ShardLab lab(with_features());
  const UserId user = create(lab, {"read,write:*"});
  const auto serve = [&](Service service) {
    lab.shard().on_message({{ActorKind::kCoordinator, 0, {}}, ServiceChanged{service}}, lab.env());
  };
  lab.change_user(user_change(Kind::kRevoke, "shop", {"read:*"}));
  SUBCASE("waiting for a lock") { lab.submit(request_as(user, Operation::kPut, "")); }
  SUBCASE("waiting for the node to serve") { serve(Service::kHeld); }
  const ClientId read = lab.submit(request_as(user, Operation::kGet, ""));
  REQUIRE_FALSE(lab.answered(read));
  lab.settle();
  serve(Service::kFull);
  CHECK(is_forbidden(lab.reply(read)));
}

TEST_CASE("access: idempotency keys are scoped by user and bucket (D17)") {
  NodeOptions options = with_features();
  options.ring_size = 1;
  ShardLab lab(options);
  const UserId shop = create(lab, {"write:*"});
  for (const std::string bucket : {"likes", "views"}) {
    lab.create(bucket, BucketType::kPnCounter);
    for (const UserId user : {shop, kAdminUser, shop, kAdminUser}) {
      ClientRequest increment = request_as(user, Operation::kCounterIncrement, bucket);
      increment.request_token = "1";
      CHECK(lab.ask(increment).kind == ClientReply::Kind::kOk);
    }
    CHECK(lab.total("k", bucket).counter == 2);
  }
}

}  // namespace
}  // namespace vordb::sim::shard_access_test
