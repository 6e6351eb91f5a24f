// Client authentication: maps credentials to users and tracks the login state of each connection.
// Authorization rules are in core/cluster/access/authorization.h. Each shard (event loop thread)
// has its own objects, which only that thread uses.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "core/node/access/audit_log.h"

namespace vordb {

// The maximum request size before authentication. Large enough for any credentials.
inline constexpr uint32_t kMaxUnauthenticatedBytes = 8192;

// Looks up users by their credentials, in one shard's copy of the cluster configuration.
class Authenticator {
 public:
  // Sets the secrets of the built-in admin user. An empty list disables authentication, and every
  // client then acts as admin.
  void set_admin_secrets(const std::vector<std::string>& secrets);
  // Returns true if the users changed.
  bool set_configuration(std::shared_ptr<const Configuration> configuration);

  // A node that is cut off (C42) may have missed a revocation, so only admin can log in.
  void set_cut_off(bool is_cut_off) { is_cut_off_ = is_cut_off; }
  bool is_cut_off() const { return is_cut_off_; }

  bool is_enabled() const { return !admin_hashes_.empty(); }
  const Configuration& configuration() const { return *configuration_; }
  // The user for clients without credentials; kNoUser if anonymous access is not configured.
  UserId anonymous_user() const { return is_enabled() ? anonymous_user_ : kAdminUser; }
  // Whether clients without credentials have a permission other than `monitor`.
  bool anonymous_has_data_access() const { return !is_enabled() || anonymous_has_data_access_; }
  // Returns the user with this name and secret hash, or kNoUser. Returns kAdminUser if
  // authentication is disabled.
  UserId find_user(const std::string& name, const std::string& secret_hash) const;

 private:
  std::vector<std::string> admin_hashes_;
  std::shared_ptr<const Configuration> configuration_ = std::make_shared<Configuration>();
  UserId anonymous_user_ = kNoUser;
  bool anonymous_has_data_access_ = false;
  bool is_cut_off_ = false;
};

// The login state of one connection. Also writes the connection's audit log entries.
class Login {
 public:
  // `authenticator` and `audit` must outlive this object.
  Login(const Authenticator& authenticator, AuditLog& audit, std::string address)
      : authenticator_(authenticator), audit_(audit), address_(std::move(address)) {}

  UserId user() const { return user_ ? *user_ : authenticator_.anonymous_user(); }
  bool is_enabled() const { return authenticator_.is_enabled(); }
  const std::string& address() const { return address_; }
  // Whether the connection is subject to the memory limits and eviction of UnauthenticatedPool. One
  // successful login exempts the connection permanently, since a proxy may mix requests with and
  // without credentials on one connection.
  bool is_restricted() const {
    return !has_logged_in_ && !authenticator_.anonymous_has_data_access();
  }
  // Whether a request may exceed kMaxUnauthenticatedBytes.
  bool allows_large_requests() const { return user() != kNoUser && !is_restricted(); }

  // Returns kUnauthenticated for invalid credentials, or kNotReady if the node cannot tell: it has
  // not joined a cluster yet, or is cut off. After an error the connection has no user, not even
  // the anonymous one.
  std::optional<ClientError> log_in(const Credentials& credentials);
  // Reverts to the anonymous user.
  void log_out() { user_.reset(); }
  // Whether the connection should be closed because of failed logins.
  bool has_failed_too_often() const { return failed_logins_ >= kMaxFailures; }
  // Call after users or secrets change. Returns true if the credentials used to log in are no
  // longer valid; the connection then has no user.
  bool invalidate_if_revoked();

  // Returns the error for an unauthenticated client that attempts `action`, and audits the
  // rejection.
  ClientError reject_unauthenticated(const std::string& action);
  // Returns an error if the user lacks `permission`. Use it only for admin requests. All other
  // requests are authorized by the coordinator, which executes them.
  std::optional<ClientError> authorize(Permission permission, const std::string& action,
                                       std::string_view bucket = {});
  // Call for each coordinator reply to a request by `user`. Audits permission errors and bucket
  // changes. For the anonymous user, replaces kForbidden with kUnauthenticated.
  void audit_reply(UserId user, Operation operation, const std::string& bucket,
                   ClientReply* reply) {
    if (is_audited(operation)) audit_reply_impl(user, operation, bucket, reply);
  }
  // Bucket changes are audited even if authentication is disabled.
  bool is_audited(Operation operation) const {
    return authenticator_.is_enabled() || (!row_of(operation).is_key_op && mutates(operation));
  }

  void record_rejection(UserId user, std::string action, std::string object, std::string reason);
  // Returns an audit entry with an empty outcome.
  AuditEntry audit_entry(UserId user, std::string action, std::string object) const;

 private:
  static constexpr uint32_t kMaxFailures = 3;

  void audit_reply_impl(UserId user, Operation operation, const std::string& bucket,
                        ClientReply* reply);
  ClientError reject(UserId user, const std::string& action, const std::string& object,
                     ClientError error);

  const Authenticator& authenticator_;
  AuditLog& audit_;
  const std::string address_;
  std::optional<UserId> user_;  // nullopt: no credentials were presented
  std::string name_;
  std::string secret_hash_;
  uint32_t failed_logins_ = 0;
  bool has_logged_in_ = false;
};

// Returns the AuditEntry::outcome for a change that failed or whose outcome is unknown.
std::string audit_outcome(const ClientError& error);

}  // namespace vordb
