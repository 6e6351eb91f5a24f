#include "io/access/authenticator.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/cluster/access.h"
#include "io/access/secret_file.h"

namespace vordb::io {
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

void Authenticator::use_admin_secrets(const std::vector<std::string>& secrets) {
  admin_hashes_.clear();
  for (const std::string& secret : secrets) admin_hashes_.push_back(sha256(secret));
}

bool Authenticator::use(std::shared_ptr<const Configuration> configuration) {
  if (configuration == configuration_) return false;
  const bool changed = configuration->users != configuration_->users;
  configuration_ = std::move(configuration);
  const User* const anonymous = configuration_->user(kAnonymousName);
  anonymous_ = anonymous ? anonymous->id : kNoUser;
  anonymous_has_data_access_ =
      anonymous &&
      std::any_of(anonymous->grants.begin(), anonymous->grants.end(),
                  [](const Grant& grant) { return grant.rights != bit_of(Right::kMonitor); });
  return changed;
}

UserId Authenticator::find(const std::string& name, const std::string& secret_hash) const {
  if (!is_on()) return kAdminUser;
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
  user_ = users_.find(name, secret_hash_);
  if (user_ != kNoUser) {
    name_ = name;
    has_logged_in_ = true;
    return std::nullopt;
  }
  ++failures_;
  const bool known = name == kAdminName || users_.configuration().user(name);
  if (!known && users_.configuration().epoch == 0) return no_users_yet();
  // Unknown names are not logged: they may be a secret entered in the wrong field.
  audit_.record_refusal(
      {known ? name : "", address_, "login", "", known ? "wrong secret" : "unknown user"});
  return unauthenticated("invalid user name or secret");
}

bool Login::revoke_if_withdrawn() {
  if (!user_ || user_ == kNoUser || user_ == users_.find(name_, secret_hash_)) return false;
  audit_.record_refusal({name_, address_, "login", "", "secret revoked"});
  user_ = kNoUser;
  return true;
}

ClientError Login::refuse_stranger(const std::string& action) {
  if (users_.configuration().epoch == 0) return no_users_yet();
  return refuse(kNoUser, action, "", unauthenticated("authentication required"));
}

std::optional<ClientError> Login::check(Right right, const std::string& action) {
  if (may(users_.configuration(), user(), right)) return std::nullopt;
  return user() == kNoUser ? refuse_stranger(action) : refuse(user(), action, "", forbidden(right));
}

void Login::review_now(UserId user, Operation operation, const std::string& bucket,
                       ClientReply* reply) {
  const bool failed = reply->kind == ClientReply::Kind::kError;
  const OperationRow& row = row_of(operation);
  if (failed && reply->error.code == ErrorCode::kForbidden) {
    const bool by_default = bucket.empty() && row.of_key;
    reply->error = refuse(user, row.name, by_default ? row_of(row.type).default_bucket : bucket,
                          std::move(reply->error));
  } else if (row.mutates && !row.of_key && user != kNoUser) {
    AuditEntry change = entry(user, row.name, bucket);
    change.outcome = failed ? audit_outcome(reply->error) : "ok";
    audit_.record(change);
  }
}

ClientError Login::refuse(UserId user, const std::string& action, const std::string& object,
                          ClientError error) {
  record_refusal(user, action, object, audit_outcome(error));
  // Browsers and many libraries send credentials only after a 401 challenge.
  if (user != kNoUser && user == users_.anonymous())
    return unauthenticated("anonymous: " + error.message);
  return error;
}

void Login::record_refusal(UserId user, std::string action, std::string object, std::string why) {
  AuditEntry refusal = entry(user, std::move(action), std::move(object));
  refusal.outcome = std::move(why);
  audit_.record_refusal(refusal);
}

AuditEntry Login::entry(UserId user, std::string action, std::string object) const {
  std::string name;
  if (user == kAdminUser) {
    name = kAdminName;
  } else if (const User* const known = users_.configuration().user(user)) {
    name = known->name;
  } else if (user != kNoUser) {
    name = absl::StrCat("deleted user ", user);
  }
  return {std::move(name), address_, std::move(action), std::move(object), ""};
}

std::string audit_outcome(const ClientError& error) {
  return error.outcome == Outcome::kUnknown ? "unknown" : http_word(error.code);
}

}  // namespace vordb::io
