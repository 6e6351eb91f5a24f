// A lock table that orders the requests of one connection. A request takes up to two locks on
// arrival. It waits for every earlier request that it conflicts with, including those that are
// still waiting. No request waits for a later one, so there is no deadlock.
//
//   lock on          held by                    conflicts
//   a key            its reads and mutations    reads with mutations; mutations with each other,
//                                               unless all go directly to the key's only vnode
//   a bucket         key operations, listings   key listings with key mutations; an operation on
//                    and bucket operations      the bucket itself with everything
//   the bucket       changes and listings       changes with listings
//   table            of buckets
//
// A lock is identified by a hash of connection, bucket and key. A hash collision causes unnecessary
// waiting but is otherwise harmless. A lock exists only while a request holds it or waits for it.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "core/api/client_api.h"
#include "core/base/fields.h"
#include "core/base/op_table.h"

namespace vordb::coordinator {

// The lock modes: up to four for each kind of lock.
enum class LockMode : uint8_t {
  kRead = 0,
  kMutation,
  kMutationInOrder,  // compatible with itself: a single vnode applies them in arrival order
  kKeyRead = 4,
  kKeyMutation,
  kListing,
  kWholeBucket,
  kBucketTableChange = 8,
  kBucketTableList,
};

// The locks of one request. Lock ID 0 marks an unused item.
struct LockRequest {
  struct Item {
    uint64_t lock = 0;
    LockMode mode = LockMode::kRead;
    VORDB_FIELDS(Item, lock, mode)
  };
  std::array<Item, 2> items;
  VORDB_FIELDS(LockRequest, items)
};

// Returns the locks for a request on `bucket`, which must not be empty. Pings and requests without
// a connection take none. `in_order`: a mutation that can proceed now goes directly to the key's
// only vnode.
LockRequest locks_of(const ClientRequest& request, std::string_view bucket, bool in_order);

// A request and the locks that it holds until its reply is sent.
struct AdmittedRequest : ClientRequest {
  AdmittedRequest() = default;
  AdmittedRequest(ClientRequest&& request, const LockRequest& locks)
      : ClientRequest(std::move(request)), locks(locks) {}
  LockRequest locks;
  VORDB_FIELDS_AND_BASE(AdmittedRequest, ClientRequest, locks)
};

class LockTable {
 public:
  // Acquires the request's locks. Returns true if the request can proceed. Otherwise the request is
  // moved into the table until its locks are granted. A mutation that has to wait becomes
  // exclusive, because the key may have more than one vnode by the time it proceeds.
  bool acquire(AdmittedRequest& request);
  // Whether acquire() would grant these locks immediately.
  bool can_acquire(const LockRequest& locks) const;
  // Releases the locks. Requests that can now proceed are appended to `ready`, in arrival order for
  // each lock.
  void release(const LockRequest& locks, std::vector<AdmittedRequest>& ready);

  size_t waiter_count() const { return blocked_requests_.size(); }
  size_t lock_count() const { return locks_.size(); }

 private:
  struct Waiter {
    OpId request = 0;
    LockMode mode = LockMode::kRead;
    VORDB_FIELDS(Waiter, request, mode)
  };
  struct Lock {
    // The number of holders in each mode. A holder may still be waiting for its second lock.
    std::array<uint32_t, 4> holder_counts{};
    uint8_t waiting_modes = 0;    // bit mask of the waiters' modes
    std::vector<Waiter> waiters;  // valid from index `first`, in arrival order
    size_t first = 0;
    VORDB_FIELDS(Lock, holder_counts, waiting_modes, waiters, first)
  };
  struct BlockedRequest {
    AdmittedRequest request;
    uint8_t missing_locks = 0;  // the number of locks not yet granted
    VORDB_FIELDS(BlockedRequest, request, missing_locks)
  };

  static uint8_t granted_modes(const Lock& lock);
  static bool can_acquire(const Lock& lock, LockMode mode);
  // Returns false if the request must wait for holders or earlier waiters.
  bool try_acquire(const LockRequest::Item& item);
  bool enqueue(AdmittedRequest& request);
  void grant(Lock& lock, std::vector<AdmittedRequest>& ready);

  absl::flat_hash_map<uint64_t, Lock> locks_;  // never iterated: its order is not deterministic
  OpTable<BlockedRequest> blocked_requests_;
  VORDB_FIELDS(LockTable, locks_, blocked_requests_)
};

}  // namespace vordb::coordinator
