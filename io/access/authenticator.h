// Finds the user that a client's credentials name. What a user may do is decided by
// core/cluster/access.h. Used by one shard's thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/cluster/configuration.h"
#include "io/access/audit_log.h"

namespace vordb::io {

// The most that a client without a user may send as one request: enough for any credentials.
inline constexpr uint32_t kUnauthenticatedBytesMax = 8192;

// The users that a shard knows.
class Authenticator {
 public:
  // The secrets of the built-in user. None: authentication is off, and every client is that user.
  void use_admin_secrets(const std::vector<std::string>& secrets);
  // True: the users are not as before.
  bool use(std::shared_ptr<const Configuration> configuration);

  bool is_on() const { return !admin_hashes_.empty(); }
  const Configuration& configuration() const { return *configuration_; }
  // The user of a client without credentials.
  UserId anonymous() const { return is_on() ? anonymous_ : kAdminUser; }
  // Whether clients without credentials have a right other than `monitor`.
  bool anonymous_has_data_access() const { return !is_on() || anonymous_has_data_access_; }
  // kNoUser unless the user with this name has a secret with this hash.
  UserId find(const std::string& name, const std::string& secret_hash) const;

 private:
  std::vector<std::string> admin_hashes_;
  std::shared_ptr<const Configuration> configuration_ = std::make_shared<Configuration>();
  UserId anonymous_ = kNoUser;
  bool anonymous_has_data_access_ = false;
};

// The user of one connection, and the connection's lines in the audit log.
class Login {
 public:
  // Both references outlive the object.
  Login(const Authenticator& users, AuditLog& audit, std::string address)
      : users_(users), audit_(audit), address_(std::move(address)) {}

  UserId user() const { return user_ ? *user_ : users_.anonymous(); }
  const std::string& address() const { return address_; }
  // Whether the limits of UnauthenticatedPool apply. One successful login lifts them permanently,
  // since a proxy may mix requests with and without credentials on one connection.
  bool is_restricted() const { return !has_logged_in_ && !users_.anonymous_has_data_access(); }
  // Whether a request may exceed kUnauthenticatedBytesMax.
  bool allows_large_requests() const { return user() != kNoUser && !is_restricted(); }

  // After an error the connection has no user, not even the anonymous one.
  std::optional<ClientError> log_in(const Credentials& credentials);
  // The client is anonymous again.
  void log_out() { user_.reset(); }
  // The connection is to be closed.
  bool has_failed_too_often() const { return failures_ >= kFailuresMax; }
  // After users or secrets have changed. True: the secret that let the client in is withdrawn, and
  // the connection has no user any more.
  bool revoke_if_withdrawn();

  // The error for a client without a user that asks for `action`.
  ClientError refuse_stranger(const std::string& action);
  // For requests to the node itself; the coordinator checks all others.
  std::optional<ClientError> check(Right right, const std::string& action);
  // For each answer of the coordinator to a request of `user`: records refusals and changes of
  // buckets. An anonymous client that lacks a right is asked for credentials.
  void review(UserId user, Operation operation, const std::string& bucket, ClientReply* reply) {
    if (users_.is_on()) review_now(user, operation, bucket, reply);
  }

  void record_refusal(UserId user, std::string action, std::string object, std::string why);
  // Without its outcome.
  AuditEntry entry(UserId user, std::string action, std::string object) const;

 private:
  static constexpr uint32_t kFailuresMax = 3;

  void review_now(UserId user, Operation operation, const std::string& bucket, ClientReply* reply);
  ClientError refuse(UserId user, const std::string& action, const std::string& object,
                     ClientError error);

  const Authenticator& users_;
  AuditLog& audit_;
  const std::string address_;
  std::optional<UserId> user_;  // none: no credentials were shown
  std::string name_;
  std::string secret_hash_;
  uint32_t failures_ = 0;
  bool has_logged_in_ = false;
};

// AuditEntry::outcome of a change that has failed, or may have.
std::string audit_outcome(const ClientError& error);

}  // namespace vordb::io
