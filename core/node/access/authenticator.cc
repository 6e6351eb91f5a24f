#include "core/node/access/authenticator.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/cluster/access/authorization.h"
#include "core/node/access/secret_hash.h"

namespace vordb {
namespace {

ClientError unauthenticated(std::string message) {
  return {ErrorCode::kUnauthenticated, Outcome::kRejected, std::move(message),
          "provide a user name and secret: curl -u NAME:SECRET, vordb-cli --user NAME "
          "--secret-file FILE, or an AuthRequest"};
}

// A node that restarts with an empty disk has no users yet. Clients must not conclude that their
// secret is wrong.
ClientError no_users_yet() {
  return {ErrorCode::kNotReady, Outcome::kRejected,
          "this node has not joined a cluster yet, so admin is its only user",
          "retry on another node"};
}

}  // namespace

void Authenticator::set_admin_secrets(const std::vector<std::string>& secrets) {
  admin_hashes_.clear();
  for (const std::string& secret : secrets) admin_hashes_.push_back(sha256(secret));
}

bool Authenticator::set_configuration(std::shared_ptr<const Configuration> configuration) {
  if (configuration == configuration_) return false;
  const bool changed = configuration->users != configuration_->users;
  configuration_ = std::move(configuration);
  const User* const anonymous_user = configuration_->user(kAnonymousName);
  anonymous_user_ = anonymous_user ? anonymous_user->id : kNoUser;
  anonymous_has_data_access_ =
      anonymous_user && std::any_of(anonymous_user->grants.begin(), anonymous_user->grants.end(),
                                    [](const Grant& grant) {
                                      return grant.permissions != bit_of(Permission::kMonitor);
                                    });
  return changed;
}

UserId Authenticator::find_user(const std::string& name, const std::string& secret_hash) const {
  if (!is_enabled()) return kAdminUser;
  if (is_blank_secret_hash(secret_hash)) return kNoUser;
  const User* const user = configuration_->user(name);
  if (!user && name != kAdminName) return kNoUser;
  for (const std::string& hash : user ? user->secret_hashes : admin_hashes_) {
    if (equal_in_constant_time(hash, secret_hash)) return user ? user->id : kAdminUser;
  }
  return kNoUser;
}

std::optional<ClientError> Login::log_in(const Credentials& credentials) {
  const std::string& name = credentials.user;
  secret_hash_ = sha256(credentials.secret);
  if (authenticator_.is_cut_off() && is_enabled() && name != kAdminName) {
    user_ = kNoUser;
    return rejected(
        ErrorCode::kNotReady,
        "this node is cut off from its cluster, so it cannot verify users other than admin",
        "retry on another node");
  }
  // A Redis transaction runs to its end before the connection is closed.
  user_ = has_failed_too_often() ? kNoUser : authenticator_.find_user(name, secret_hash_);
  if (user_ != kNoUser) {
    name_ = name;
    has_logged_in_ = true;
    return std::nullopt;
  }
  ++failed_logins_;
  const bool known = name == kAdminName || authenticator_.configuration().user(name);
  if (!known && authenticator_.configuration().epoch == 0) return no_users_yet();
  // Unknown names are not logged: they may be a secret entered in the wrong field.
  audit_.record(
      {known ? name : "", address_, "login", "", known ? "wrong secret" : "unknown user"});
  return unauthenticated("invalid user name or secret");
}

bool Login::invalidate_if_revoked() {
  if (!user_ || user_ == kNoUser || user_ == authenticator_.find_user(name_, secret_hash_))
    return false;
  audit_.record({name_, address_, "login", "", "secret revoked"});
  user_ = kNoUser;
  return true;
}

ClientError Login::reject_unauthenticated(const std::string& action) {
  if (authenticator_.configuration().epoch == 0) return no_users_yet();
  return reject(kNoUser, action, "", unauthenticated("authentication required"));
}

std::optional<ClientError> Login::authorize(Permission permission, const std::string& action,
                                            std::string_view bucket) {
  if (has_permission(authenticator_.configuration(), user(), permission, bucket))
    return std::nullopt;
  return user() == kNoUser
             ? reject_unauthenticated(action)
             : reject(user(), action, std::string(bucket), forbidden_error(permission, bucket));
}

void Login::audit_reply_impl(UserId user, Operation operation, const std::string& bucket,
                             ClientReply* reply) {
  const bool failed = reply->kind == ClientReply::Kind::kError;
  const OperationRow& row = row_of(operation);
  // No user may delete a default bucket, so other credentials would not help.
  const bool is_protected =
      operation == Operation::kDeleteBucket &&
      has_permission(authenticator_.configuration(), user, Permission::kBuckets, bucket);
  if (failed && reply->error.code == ErrorCode::kForbidden && !is_protected) {
    const bool uses_default_bucket = bucket.empty() && row.is_key_op;
    reply->error =
        reject(user, row.name, uses_default_bucket ? row_of(row.type).default_bucket : bucket,
               std::move(reply->error));
  } else if (row.is_mutation && !row.is_key_op && user != kNoUser) {
    AuditEntry change = audit_entry(user, row.name, bucket);
    change.outcome = failed ? audit_outcome(reply->error) : "ok";
    audit_.record(change);
  }
}

ClientError Login::reject(UserId user, const std::string& action, const std::string& object,
                          ClientError error) {
  record_rejection(user, action, object, audit_outcome(error));
  // Browsers and many libraries send credentials only after a 401 challenge.
  if (user != kNoUser && user == authenticator_.anonymous_user())
    return unauthenticated("anonymous: " + error.message);
  return error;
}

void Login::record_rejection(UserId user, std::string action, std::string object,
                             std::string reason) {
  AuditEntry rejection = audit_entry(user, std::move(action), std::move(object));
  rejection.outcome = std::move(reason);
  audit_.record(rejection);
}

AuditEntry Login::audit_entry(UserId user, std::string action, std::string object) const {
  std::string name;
  if (user == kAdminUser) {
    if (authenticator_.is_enabled()) name = kAdminName;
  } else if (const User* const known = authenticator_.configuration().user(user)) {
    name = known->name;
  } else if (user != kNoUser) {
    name = absl::StrCat("deleted user ", user);
  }
  return {std::move(name), address_, std::move(action), std::move(object), ""};
}

std::string audit_outcome(const ClientError& error) {
  return error.outcome == Outcome::kUnknown ? "unknown" : http_error_code(error.code);
}

}  // namespace vordb
