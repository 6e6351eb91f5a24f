// User IDs, and the permissions that operations require.
#pragma once

#include <cstdint>

namespace vordb {

// These values are stored in the configuration. Add new ones at the end.
enum class Permission : uint8_t {
  kNone,     // no permission is required, not even authentication
  kRead,     // read the keys of a bucket
  kWrite,    // does not include kRead
  kBuckets,  // create and delete buckets
  kMonitor,  // read metrics, status and the settings of all buckets
  kAdmin,    // includes all others
  kScript,   // run Lua scripts; does not include kRead or kWrite
};

// Returns the name used in grants.
constexpr const char* to_string(Permission permission) {
  constexpr const char* kNames[] = {"none",    "read",  "write", "buckets",
                                    "monitor", "admin", "script"};
  return kNames[uint8_t(permission)];
}

// Whether the permission is granted per bucket rather than for the whole cluster.
constexpr bool is_bucket_scoped(Permission permission) {
  return permission == Permission::kRead || permission == Permission::kWrite ||
         permission == Permission::kBuckets || permission == Permission::kScript;
}

// The epoch of the configuration entry that created the user. An ID is never reused within a
// cluster, and has no meaning in another cluster.
using UserId = uint64_t;
// The built-in administrator, which is not stored in the configuration. If authentication is
// disabled, every client is this user.
inline constexpr UserId kAdminUser = 0;
// A user without any permissions.
inline constexpr UserId kNoUser = 1;

}  // namespace vordb
