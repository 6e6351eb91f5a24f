// Users, their grants, and an operator's changes of them, as plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "core/api/rights.h"
#include "core/base/fields.h"

namespace vordb {

// The name of kAdminUser, which no configuration holds.
inline constexpr std::string_view kAdminName = "admin";
// If a user has this name, clients without credentials are that user.
inline constexpr std::string_view kAnonymousName = "anonymous";

inline constexpr size_t kSecretHashBytes = 32;

constexpr uint32_t bit_of(Right right) { return 1u << uint8_t(right); }

struct Grant {
  uint32_t rights = 0;  // bit_of() each
  // A bucket's name, or a prefix of names and then '*'. Empty with monitor and admin.
  std::string pattern;

  bool gives(Right right) const { return (rights & bit_of(right)) != 0; }
  bool covers(std::string_view bucket) const;
  bool operator==(const Grant&) const = default;
  VORDB_FIELDS(Grant, rights, pattern)
};

// From "read,write:cart*", "read:catalogue", "monitor". InvalidArgument says what would be right.
absl::StatusOr<Grant> parse_grant(std::string_view text);
// Whether parse_grant() could have made the grant.
absl::Status check_grant(const Grant& grant);
std::string to_string(const Grant& grant);

struct User {
  UserId id = kNoUser;
  std::string name;
  // SHA-256 of the secret; during a rotation the old one and then the new one. Anonymous has none.
  std::vector<std::string> secret_hashes;
  std::vector<Grant> grants;  // one a pattern, ascending by it
  bool operator==(const User&) const = default;
  VORDB_FIELDS(User, id, name, secret_hashes, grants)
};

struct UserChange {
  enum class Kind : uint8_t {
    kCreate,          // secret_hash, grants
    kGrant,           // grants
    kRevoke,          // grants: each takes rights from the user's grant with the same pattern
    kRotate,          // secret_hash: valid beside the old one
    kFinishRotation,  // the old secret ends
    kDelete,
  };
  Kind kind = Kind::kCreate;
  std::string name;
  std::string secret_hash;
  std::vector<Grant> grants;
  VORDB_FIELDS(UserChange, kind, name, secret_hash, grants)
};

// What a client shows. Only its connection sees the secret: requests carry a UserId.
struct Credentials {
  std::string user, secret;
};

}  // namespace vordb
