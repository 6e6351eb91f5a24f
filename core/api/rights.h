// Who makes a request, and the right that it needs.
#pragma once

#include <cstdint>

namespace vordb {

// Configurations hold these numbers, so a new one comes last.
enum class Right : uint8_t {
  kNone,     // anybody has it, also without authentication
  kRead,     // keys of a bucket
  kWrite,    // does not include kRead
  kBuckets,  // to create and delete a bucket
  kMonitor,  // metrics, status, and the settings of all buckets
  kAdmin,    // includes all others
};

// As a grant spells it.
constexpr const char* to_string(Right right) {
  constexpr const char* kNames[] = {"none", "read", "write", "buckets", "monitor", "admin"};
  return kNames[uint8_t(right)];
}

// Whether the right is granted for buckets, not for the whole cluster.
constexpr bool is_of_bucket(Right right) {
  return right == Right::kRead || right == Right::kWrite || right == Right::kBuckets;
}

// The epoch of the configuration entry that created a user. Never reused within a cluster; in
// another cluster the same number is another user.
using UserId = uint64_t;
// The built-in administrator, and every client of a node without authentication. Needs no
// configuration.
inline constexpr UserId kAdminUser = 0;
// Has no right.
inline constexpr UserId kNoUser = 1;

}  // namespace vordb
