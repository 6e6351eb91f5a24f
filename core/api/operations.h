// Tables of the bucket types, operations and consistency levels, with their names and static
// properties.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "core/api/permissions.h"

namespace vordb {

// These values determine the IDs of the default buckets. Add new ones at the end.
enum class BucketType : uint8_t { kLww, kOrswot, kPnCounter, kRedis };

// These values are sent between nodes. Add new ones at the end.
enum class Operation : uint8_t {
  kPut,
  kGet,
  kDelete,
  kSetAdd,
  kSetRemove,
  kSetMembers,
  kSetContains,
  kCounterIncrement,
  kCounterDecrement,
  kCounterValue,
  kListKeys,
  kCreateBucket,
  kListBuckets,
  kGetBucket,
  kDeleteBucket,
  kPing,
  // The requests of Redis sessions (core/redis/session.h).
  kRedisRead,
  kRedisWrite,
  kRedisScan,
  kRedisOpen,  // creates the bucket of a numbered database before its first write
  kRedisFlush,
  kRedisBroadcast,  // sends `value` to the other members; the session checks the permission
  kRedisWait,       // suspends a blocked client (core/coordinator/state/wait_table.h)
};

// Returns a copy of the rows of `kTable` whose bucket type is not `redis`.
template <const auto& kTable>
constexpr auto native_rows() {
  constexpr auto is_native = [](const auto& row) { return row.type != BucketType::kRedis; };
  std::array<std::remove_cvref_t<decltype(kTable[0])>,
             size_t(std::count_if(std::begin(kTable), std::end(kTable), is_native))>
      rows{};
  std::copy_if(std::begin(kTable), std::end(kTable), rows.begin(), is_native);
  return rows;
}

struct BucketTypeRow {
  BucketType type;
  const char* name;            // the name in the client API
  const char* default_bucket;  // the built-in bucket of this type; empty if there is none
  Operation read;              // the operation for a GET of a whole key
  Operation write;             // the typical write operation for this type
};

inline constexpr BucketTypeRow kBucketTypes[] = {
    {BucketType::kLww, "lww", "__default_lww__", Operation::kGet, Operation::kPut},
    {BucketType::kOrswot, "orswot", "__default_set__", Operation::kSetMembers, Operation::kSetAdd},
    {BucketType::kPnCounter, "pn_counter", "__default_counter__", Operation::kCounterValue,
     Operation::kCounterIncrement},
    {BucketType::kRedis, "redis", "", Operation::kGet, Operation::kRedisWrite},
};
// The "native" bucket types: those whose keys are accessible over HTTP and the binary protocol.
inline constexpr auto kNativeBucketTypes = native_rows<kBucketTypes>();

struct OperationRow {
  Operation operation;
  // Its field name in proto/client.proto; also used in metrics, errors and traces.
  const char* name;
  // The required permission. list_buckets and get_bucket also return a bucket to a user who has any
  // permission on it (core/coordinator/validation.cc).
  Permission permission;
  bool is_key_op;  // operates on a key, not on a bucket or the node
  bool is_mutation;
  BucketType type = BucketType::kLww;  // the required bucket type; delete accepts any native type

  const char* verb = nullptr;     // last segment of the HTTP path; nullptr: implied by the method
  const char* command = nullptr;  // vordb-cli command; nullptr: not generated from this table
  const char* help = nullptr;     // help text of the command
};

inline constexpr OperationRow kOperationTable[] = {
    {Operation::kPut, "put", Permission::kWrite, true, true, BucketType::kLww, nullptr, "put",
     "Write a register"},
    {Operation::kGet, "get", Permission::kRead, true, false, BucketType::kLww, nullptr, "get",
     "Read a register, or with --bucket a set or counter"},
    {Operation::kDelete, "delete", Permission::kWrite, true, true, BucketType::kLww, nullptr,
     "delete", "Delete a register, or with --bucket a set or counter"},
    {Operation::kSetAdd, "set_add", Permission::kWrite, true, true, BucketType::kOrswot, "add",
     "add", "Add elements to a set"},
    {Operation::kSetRemove, "set_remove", Permission::kWrite, true, true, BucketType::kOrswot,
     "remove", "remove", "Remove elements from a set"},
    {Operation::kSetMembers, "set_members", Permission::kRead, true, false, BucketType::kOrswot,
     nullptr, "members", "List the elements of a set in byte order"},
    {Operation::kSetContains, "set_contains", Permission::kRead, true, false, BucketType::kOrswot,
     "contains", "contains", "Check whether a set contains an element"},
    {Operation::kCounterIncrement, "counter_increment", Permission::kWrite, true, true,
     BucketType::kPnCounter, "increment", "incr", "Increment a counter"},
    {Operation::kCounterDecrement, "counter_decrement", Permission::kWrite, true, true,
     BucketType::kPnCounter, "decrement", "decr", "Decrement a counter"},
    {Operation::kCounterValue, "counter_value", Permission::kRead, true, false,
     BucketType::kPnCounter, nullptr, "value", "Read a counter"},
    {Operation::kListKeys, "list_keys", Permission::kRead, false, false},
    {Operation::kCreateBucket, "create_bucket", Permission::kBuckets, false, true},
    {Operation::kListBuckets, "list_buckets", Permission::kMonitor, false, false},
    {Operation::kGetBucket, "get_bucket", Permission::kRead, false, false},
    {Operation::kDeleteBucket, "delete_bucket", Permission::kBuckets, false, true},
    {Operation::kPing, "ping", Permission::kNone, false, false},
    {Operation::kRedisRead, "redis_read", Permission::kRead, true, false, BucketType::kRedis},
    {Operation::kRedisWrite, "redis_write", Permission::kWrite, true, true, BucketType::kRedis},
    {Operation::kRedisScan, "redis_scan", Permission::kRead, false, false, BucketType::kRedis},
    {Operation::kRedisOpen, "redis_open", Permission::kWrite, false, true, BucketType::kRedis},
    {Operation::kRedisFlush, "redis_flush", Permission::kWrite, false, true, BucketType::kRedis},
    {Operation::kRedisBroadcast, "redis_broadcast", Permission::kNone, false, false,
     BucketType::kRedis},
    {Operation::kRedisWait, "redis_wait", Permission::kNone, false, false, BucketType::kRedis},
};
inline constexpr int kOperationCount = int(std::size(kOperationTable));
// The operations of HTTP and the binary protocol.
inline constexpr auto kNativeOperations = native_rows<kOperationTable>();

constexpr const BucketTypeRow& row_of(BucketType type) { return kBucketTypes[size_t(type)]; }
constexpr const OperationRow& row_of(Operation operation) {
  return kOperationTable[size_t(operation)];
}

constexpr const char* to_string(BucketType type) { return row_of(type).name; }
constexpr const char* to_string(Operation operation) { return row_of(operation).name; }
constexpr bool mutates(Operation operation) { return row_of(operation).is_mutation; }
constexpr bool is_redis(Operation operation) {
  return row_of(operation).type == BucketType::kRedis;
}

// Returns the row with this name, or nullptr.
const BucketTypeRow* find_bucket_type(std::string_view name);

std::vector<std::string> bucket_type_names(std::span<const BucketTypeRow> types = kBucketTypes);
// Returns "must be a, b or c", for error messages.
std::string must_be_one_of(const std::vector<std::string>& names);
// Returns ", not 'x'", which can follow it. The value is escaped, and cut off after 64 bytes.
std::string not_value(std::string_view value);

}  // namespace vordb
