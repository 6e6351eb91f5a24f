#include "core/api/users.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "core/api/client_api.h"
#include "core/base/utf8.h"

namespace vordb {

namespace {

constexpr Permission kGrantable[] = {Permission::kRead,    Permission::kWrite,
                                     Permission::kScript,  Permission::kBuckets,
                                     Permission::kMonitor, Permission::kAdmin};

absl::Status unknown_permission(const std::string& subject) {
  std::vector<std::string> names;
  for (const Permission permission : kGrantable) names.emplace_back(to_string(permission));
  return absl::InvalidArgumentError(
      absl::StrCat(subject, " ", must_be_one_of(names), ", as in read,write:cart*"));
}

absl::Status check_pattern(std::string_view pattern) {
  if (pattern.ends_with('*')) pattern.remove_suffix(1);
  if (pattern.contains('*'))
    return absl::InvalidArgumentError("* is allowed only at the end of a grant, as in read:cart*");
  if (pattern.size() > kMaxBucketNameBytes || !is_utf8(pattern))
    return absl::InvalidArgumentError(
        "the bucket name or prefix in a grant must be valid UTF-8 and at most 64 bytes long");
  return absl::OkStatus();
}

}  // namespace

bool Grant::covers(std::string_view bucket) const {
  if (!pattern.ends_with('*')) return bucket == pattern;
  return bucket.starts_with(std::string_view(pattern).substr(0, pattern.size() - 1));
}

absl::Status check_grant(const Grant& grant) {
  uint32_t known = 0;
  for (const Permission permission : kGrantable) {
    if (!grant.allows(permission)) continue;
    known |= bit_of(permission);
    const char* name = to_string(permission);
    if (is_bucket_scoped(permission) && grant.pattern.empty()) {
      return absl::InvalidArgumentError(absl::StrCat(name, " requires a bucket or a prefix: ", name,
                                                     ":cart, ", name, ":cart* or ", name, ":*"));
    }
    if (!is_bucket_scoped(permission) && !grant.pattern.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat(name, " does not take a bucket; use a separate grant: ", name));
    }
  }
  if (known == 0 || known != grant.permissions) return unknown_permission("a grant's permission");
  return check_pattern(grant.pattern);
}

absl::StatusOr<Grant> parse_grant(std::string_view text) {
  const size_t colon = text.find(':');
  Grant grant;
  if (colon != std::string_view::npos) grant.pattern = text.substr(colon + 1);
  const std::vector<std::string> names = absl::StrSplit(std::string(text.substr(0, colon)), ',');
  for (const std::string& name : names) {
    const Permission* permission =
        std::find_if(std::begin(kGrantable), std::end(kGrantable),
                     [&](Permission candidate) { return name == to_string(candidate); });
    if (permission == std::end(kGrantable))
      return unknown_permission(absl::StrCat("'", name, "' is not a permission: it"));
    grant.permissions |= bit_of(*permission);
  }
  if (absl::Status valid = check_grant(grant); !valid.ok()) return valid;
  // "admin:$BUCKET" with an empty variable must not grant admin permissions.
  if (colon != std::string_view::npos && grant.pattern.empty())
    return absl::InvalidArgumentError(
        absl::StrCat(to_string(grant), " must not be followed by a colon"));
  return grant;
}

std::string to_string(const Grant& grant) {
  std::vector<std::string> names;
  for (const Permission permission : kGrantable) {
    if (grant.allows(permission)) names.emplace_back(to_string(permission));
  }
  return absl::StrCat(absl::StrJoin(names, ","), grant.pattern.empty() ? "" : ":", grant.pattern);
}

}  // namespace vordb
