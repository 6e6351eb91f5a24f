// Bucket types, consistency levels and operations: one table each, with their names and fixed
// properties.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/rights.h"

namespace vordb {

enum class BucketType : uint8_t { kLww, kOrswot, kPnCounter };

// Nodes send these numbers to one another, so a new one comes last.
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
};
inline constexpr int kOperations = 16;

struct BucketTypeRow {
  BucketType type;
  const char* name;            // as clients write it
  const char* default_bucket;  // the bucket of this type that every cluster has
  Operation read;              // the operation of a GET of a whole key
  Operation write;             // the usual write to a key of this type
};

inline constexpr BucketTypeRow kBucketTypes[] = {
    {BucketType::kLww, "lww", "__default_lww__", Operation::kGet, Operation::kPut},
    {BucketType::kOrswot, "orswot", "__default_set__", Operation::kSetMembers, Operation::kSetAdd},
    {BucketType::kPnCounter, "pn_counter", "__default_counter__", Operation::kCounterValue,
     Operation::kCounterIncrement},
};

struct OperationRow {
  Operation operation;
  const char* name;  // of its field in proto/client.proto; in metrics, errors and traces
  // What its user needs. list_buckets and get_bucket also show a bucket to a user with any right on
  // it (core/coordinator/authorize.cc).
  Right right;
  bool of_key;  // not of a bucket or the node
  bool mutates;
  BucketType type = BucketType::kLww;  // of the keys that it is for; a delete is for all

  const char* verb = nullptr;     // the last segment of its HTTP path; nullptr: the method says it
  const char* command = nullptr;  // of vordb-cli; nullptr: none that only fills in the request
  const char* meaning = nullptr;  // of the command, for its help
};

inline constexpr OperationRow kOperationTable[kOperations] = {
    {Operation::kPut, "put", Right::kWrite, true, true, BucketType::kLww, nullptr, "put",
     "Writes a register"},
    {Operation::kGet, "get", Right::kRead, true, false, BucketType::kLww, nullptr, "get",
     "Reads a key, whatever the type of its bucket"},
    {Operation::kDelete, "delete", Right::kWrite, true, true, BucketType::kLww, nullptr, "delete",
     "Deletes a key: a register, set or counter"},
    {Operation::kSetAdd, "set_add", Right::kWrite, true, true, BucketType::kOrswot, "add", "add",
     "Adds elements to a set"},
    {Operation::kSetRemove, "set_remove", Right::kWrite, true, true, BucketType::kOrswot, "remove",
     "remove", "Removes elements from a set"},
    {Operation::kSetMembers, "set_members", Right::kRead, true, false, BucketType::kOrswot, nullptr,
     "members",
     "Lists the elements of a set in byte order; without a key the members of the cluster"},
    {Operation::kSetContains, "set_contains", Right::kRead, true, false, BucketType::kOrswot,
     "contains", "contains", "Whether a set holds an element"},
    {Operation::kCounterIncrement, "counter_increment", Right::kWrite, true, true,
     BucketType::kPnCounter, "increment", "incr", "Adds to a counter"},
    {Operation::kCounterDecrement, "counter_decrement", Right::kWrite, true, true,
     BucketType::kPnCounter, "decrement", "decr", "Subtracts from a counter"},
    {Operation::kCounterValue, "counter_value", Right::kRead, true, false, BucketType::kPnCounter,
     nullptr, "value", "Reads a counter"},
    {Operation::kListKeys, "list_keys", Right::kRead, false, false},
    {Operation::kCreateBucket, "create_bucket", Right::kBuckets, false, true},
    {Operation::kListBuckets, "list_buckets", Right::kMonitor, false, false},
    {Operation::kGetBucket, "get_bucket", Right::kRead, false, false},
    {Operation::kDeleteBucket, "delete_bucket", Right::kBuckets, false, true},
    {Operation::kPing, "ping", Right::kNone, false, false},
};

// A named pair of quorums.
struct Consistency {
  const char* name;
  uint8_t write_quorum, read_quorum;
};

inline constexpr Consistency kConsistencies[] = {
    {"eventual", 1, 1}, {"session", 2, 1}, {"consistent", 2, 2}, {"paranoid", 3, 3}};

constexpr const BucketTypeRow& row_of(BucketType type) { return kBucketTypes[size_t(type)]; }
constexpr const OperationRow& row_of(Operation operation) {
  return kOperationTable[size_t(operation)];
}

constexpr const char* to_string(BucketType type) { return row_of(type).name; }
constexpr const char* to_string(Operation operation) { return row_of(operation).name; }
constexpr bool mutates(Operation operation) { return row_of(operation).mutates; }

// The row with that name; nullptr if there is none.
const BucketTypeRow* find_bucket_type(std::string_view name);
const Consistency* find_consistency(std::string_view name);

std::vector<std::string> bucket_type_names();
std::vector<std::string> consistency_names();
// "must be a, b or c".
std::string must_be_one_of(const std::vector<std::string>& names);

}  // namespace vordb
