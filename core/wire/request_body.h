// Maps each operation to its body in pb::Request, for generic code that handles a field in every
// body that has it. For example, `if constexpr (requires { body->set_key(""); })` selects the
// bodies with a key.
#pragma once

#include "core/api/operations.h"
#include "core/base/assert.h"
#include "proto/client.pb.h"

namespace vordb {

// ROW(Operation enumerator, which is also the name of the oneof case; C++ name of the field)
#define VORDB_REQUEST_BODIES(ROW)           \
  ROW(kPut, put)                            \
  ROW(kGet, get)                            \
  ROW(kDelete, delete_)                     \
  ROW(kSetAdd, set_add)                     \
  ROW(kSetRemove, set_remove)               \
  ROW(kSetMembers, set_members)             \
  ROW(kSetContains, set_contains)           \
  ROW(kCounterIncrement, counter_increment) \
  ROW(kCounterDecrement, counter_decrement) \
  ROW(kCounterValue, counter_value)         \
  ROW(kListKeys, list_keys)                 \
  ROW(kCreateBucket, create_bucket)         \
  ROW(kListBuckets, list_buckets)           \
  ROW(kGetBucket, get_bucket)               \
  ROW(kDeleteBucket, delete_bucket)         \
  ROW(kPing, ping)

// Calls `visit` with a pointer to the operation's body, which is created in `request` if necessary.
// With an empty request, this lets `visit` inspect which fields the operation has.
template <typename Visit>
decltype(auto) with_body(Operation operation, pb::Request* request, Visit visit) {
  switch (operation) {
#define VORDB_VISIT(name, field) \
  case Operation::name:          \
    return visit(request->mutable_##field());
    VORDB_REQUEST_BODIES(VORDB_VISIT)
#undef VORDB_VISIT
    default:  // a Redis operation
      break;
  }
  VORDB_ASSERT(false, "the operation has no request body");
  return visit(request->mutable_ping());
}

}  // namespace vordb
