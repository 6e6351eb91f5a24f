#include "sim/checkers/access_oracle.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/coordinator/load/admission.h"
#include "sim/checkers/call.h"

namespace vordb::sim {

namespace {

const User* user_in(const Configuration& configuration, UserId id) {
  for (const User& user : configuration.users) {
    if (user.id == id) return &user;
  }
  return nullptr;
}

// Returns the bit mask of the user's permissions on `bucket`, including cluster-wide permissions.
uint32_t permissions_on(const User& user, const std::string& bucket) {
  std::set<std::string> patterns = {"", bucket};
  for (size_t size = 0; size <= bucket.size(); ++size)
    patterns.insert(bucket.substr(0, size) + "*");
  uint32_t permissions = 0;
  for (const Grant& grant : user.grants) {
    if (patterns.contains(grant.pattern)) permissions |= grant.permissions;
  }
  return permissions;
}

}  // namespace

bool is_deleted_user(const Configuration& configuration, UserId id) {
  // A user's ID is the epoch of its creation.
  return id != kAdminUser && id != kNoUser && id <= configuration.epoch &&
         !user_in(configuration, id);
}

AccessOracle::AccessOracle(const ClientRequest& request,
                           std::shared_ptr<const Configuration> initial_configuration)
    : user_(request.user),
      operation_(request.operation),
      bucket_(request.bucket),
      extra_permissions_((request.runs_script ? bit_of(Permission::kScript) : 0) |
                         (request.returns_data ? bit_of(Permission::kRead) : 0)),
      configurations_{std::move(initial_configuration)} {
  if (operation_ == Operation::kCreateBucket) bucket_ = request.config.name;
  if (bucket_.empty()) bucket_ = row_of(row_of(operation_).type).default_bucket;
}

void AccessOracle::on_configuration(std::shared_ptr<const Configuration> configuration) {
  if (configuration != configurations_.back()) configurations_.push_back(std::move(configuration));
}

bool AccessOracle::allows(const Configuration& configuration) const {
  if (operation_ == Operation::kPing) return true;
  const User* user = user_in(configuration, user_);
  if (!user) return false;
  if (operation_ == Operation::kListBuckets) return true;
  const uint32_t permissions = permissions_on(*user, bucket_);
  if (operation_ == Operation::kGetBucket) return permissions != 0;
  const Permission needed = changes_bucket_table(operation_) ? Permission::kBuckets
                            : mutates(operation_)            ? Permission::kWrite
                                                             : Permission::kRead;
  return (permissions & bit_of(Permission::kAdmin)) != 0 ||
         (~permissions & (bit_of(needed) | extra_permissions_)) == 0;
}

// Whether the reply lists exactly the buckets on which the user has a permission.
bool AccessOracle::listing_matches(const Configuration& configuration,
                                   const ClientReply& reply) const {
  const User* user = user_in(configuration, user_);
  std::vector<BucketConfig> visible;
  for (const auto& [name, id] : configuration.bucket_names) {
    if (user && permissions_on(*user, name) != 0)
      visible.push_back(configuration.bucket(id)->config);
  }
  return visible == reply.buckets;
}

void AccessOracle::on_response(const ClientReply& reply, Findings& findings) const {
  const auto allowed = [&](const auto& configuration) { return allows(*configuration); };
  const bool ever = std::any_of(configurations_.begin(), configurations_.end(), allowed);
  const bool always = std::all_of(configurations_.begin(), configurations_.end(), allowed);
  const Configuration& first = *configurations_.front();
  const bool deleted = is_deleted_user(first, user_);
  const bool rejected = reply.kind == ClientReply::Kind::kError &&
                        reply.error.code == ErrorCode::kForbidden &&
                        reply.error.outcome == Outcome::kRejected;
  const auto report = [&](Property property, const char* problem) {
    findings.record_violation(
        property,
        absl::StrCat(to_string(operation_), " of user ", user_, " on ", bucket_, " ", problem,
                     ", at epochs ", first.epoch, " to ", configurations_.back()->epoch));
  };
  const Property denial_property =
      deleted ? Property::kDeletedUserRejected : Property::kNoUnauthorizedAccess;
  // A node that lags cannot tell whether a newer user exists. Load is shed before any check.
  if (reply.kind == ClientReply::Kind::kError && reply.error.code == ErrorCode::kUnavailable &&
      (user_ > configurations_.back()->epoch ||
       reply.error.message == coordinator::kOverloadedMessage))
    return;
  findings.record_check(denial_property, !ever);
  // Any other error could reveal whether the bucket exists.
  if (!ever && !rejected) return report(denial_property, "was not rejected as forbidden");
  findings.record_check(Property::kNoFalseDenials, always);
  if (always && rejected) return report(Property::kNoFalseDenials, "was rejected as forbidden");
  if (operation_ != Operation::kListBuckets || reply.kind != ClientReply::Kind::kBuckets) return;
  if (std::none_of(configurations_.begin(), configurations_.end(), [&](const auto& configuration) {
        return listing_matches(*configuration, reply);
      }))
    report(Property::kNoUnauthorizedAccess,
           "did not list exactly the buckets on which the user has a permission");
}

}  // namespace vordb::sim
