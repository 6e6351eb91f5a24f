#include "sim/checkers/access_oracle.h"

#include <doctest/doctest.h>

namespace vordb::sim::access_oracle_test {
namespace {

constexpr UserId kShop = 20;
const ClientReply kServed;
const ClientReply kForbidden =
    ClientReply::from_error({ErrorCode::kForbidden, Outcome::kRejected, "", ""});

// Returns the property that this response for bucket `cart` violates, or "". `grants` has the
// user's single grant in each configuration used during the request; "" means the user is deleted.
std::string verdict(Operation operation, const std::vector<std::string>& grants,
                    const ClientReply& reply) {
  ClientRequest request;
  request.user = kShop;
  request.operation = operation;
  request.bucket = "cart";
  std::optional<AccessOracle> oracle;
  for (const std::string& grant : grants) {
    const auto used = std::make_shared<Configuration>();
    used->epoch = kShop + 1;
    used->add_bucket({17, {.name = "cart"}});
    if (!grant.empty()) used->users.push_back({kShop, "shop", {}, {*parse_grant(grant)}});
    if (!oracle) oracle.emplace(request, used);
    oracle->on_configuration(used);
  }
  Findings findings;
  oracle->on_response(reply, findings);
  return findings.has_no_violations() ? "" : to_string(findings.violations()[0].property);
}

TEST_CASE("access oracle: a response must be consistent with one of the configurations used") {
  CHECK(verdict(Operation::kGet, {"read:ca*"}, kServed) == "");
  CHECK(verdict(Operation::kGet, {"read:ca"}, kServed) == "no_unauthorized_access");
  CHECK(verdict(Operation::kPut, {"read:*"}, kServed) == "no_unauthorized_access");
  CHECK(verdict(Operation::kGet, {""}, kServed) == "deleted_user_rejected");
  CHECK(verdict(Operation::kGet, {"admin"}, kForbidden) == "no_false_denials");
  CHECK(verdict(Operation::kGet, {"read:cart", ""}, kServed) == "");
  CHECK(verdict(Operation::kGet, {"read:cart", ""}, kForbidden) == "");
}

TEST_CASE("access oracle: neither an error nor a listing reveals another user's bucket") {
  const ClientReply absent =
      ClientReply::from_error({ErrorCode::kBucketNotFound, Outcome::kRejected, "", ""});
  CHECK(verdict(Operation::kGet, {"read:other"}, absent) == "no_unauthorized_access");
  ClientReply list;
  list.kind = ClientReply::Kind::kBuckets;
  list.buckets.push_back({.name = "cart"});
  CHECK(verdict(Operation::kListBuckets, {"monitor"}, list) == "");
  CHECK(verdict(Operation::kListBuckets, {"read:other"}, list) == "no_unauthorized_access");
}

}  // namespace
}  // namespace vordb::sim::access_oracle_test
