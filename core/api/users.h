// Value types for access control: users, their grants, and changes to them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "core/api/permissions.h"
#include "core/base/fields.h"

namespace vordb {

// The name of kAdminUser, which is not stored in the configuration.
inline constexpr std::string_view kAdminName = "admin";
// If a user with this name exists, clients without credentials act as that user.
inline constexpr std::string_view kAnonymousName = "anonymous";

inline constexpr size_t kSecretHashBytes = 32;

constexpr uint32_t bit_of(Permission permission) { return 1u << uint8_t(permission); }

// A set of permissions on the buckets that match a pattern, or on the cluster.
struct Grant {
  uint32_t permissions = 0;  // a mask of bit_of() values
  // A bucket name, or a name prefix followed by '*'. Empty for monitor and admin.
  std::string pattern;

  bool allows(Permission permission) const { return (permissions & bit_of(permission)) != 0; }
  bool covers(std::string_view bucket) const;
  bool operator==(const Grant&) const = default;
  VORDB_FIELDS(Grant, permissions, pattern)
};

// Parses a grant such as "read,write:cart*", "read:products" or "monitor". Returns InvalidArgument
// if the text is malformed.
absl::StatusOr<Grant> parse_grant(std::string_view text);
// Returns InvalidArgument unless parse_grant() could have produced the grant.
absl::Status check_grant(const Grant& grant);
std::string to_string(const Grant& grant);

struct User {
  UserId id = kNoUser;
  std::string name;
  // SHA-256 of the secret. During a rotation: the old hash, then the new one. Empty for the
  // anonymous user.
  std::vector<std::string> secret_hashes;
  std::vector<Grant> grants;  // one per pattern, sorted by pattern
  bool operator==(const User&) const = default;
  VORDB_FIELDS(User, id, name, secret_hashes, grants)
};

// An operator's change to one user. The comment on each kind lists the fields that it uses.
struct UserChange {
  enum class Kind : uint8_t {
    kCreate,          // secret_hash, grants
    kGrant,           // grants
    kRevoke,          // grants: each is subtracted from the user's grant with the same pattern
    kRotate,          // secret_hash: valid in addition to the old one
    kFinishRotation,  // invalidates the old secret
    kDelete,
  };
  Kind kind = Kind::kCreate;
  std::string name;
  std::string secret_hash;
  std::vector<Grant> grants;
  VORDB_FIELDS(UserChange, kind, name, secret_hash, grants)
};

// The credentials that a client presents. Only the connection sees the secret; requests carry a
// UserId.
struct Credentials {
  std::string user, secret;
};

}  // namespace vordb
