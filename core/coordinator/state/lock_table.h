// A lock table that makes the pipelined requests of one connection take effect in order. A request
// takes up to two locks once it is admitted. It waits for every earlier request that it conflicts
// with, including those that are still waiting. No request waits for a later one, so there is no
// deadlock.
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

// There are three kinds of locks. Each has up to four modes, numbered from a multiple of four.
enum class LockMode : uint8_t {
  // The lock on a key.
  kRead = 0,  // shared with other reads
  kMutation,  // exclusive
  // Shared with mutations in the same mode. They go directly to the key's only replica, which
  // applies them in arrival order.
  kMutationInOrder,
  // The lock on a bucket. The first two modes are intention locks, held with the lock on a key.
  kIntentRead = 4,   // reads a key of the bucket
  kIntentWrite,      // mutates a key of the bucket
  kListing,          // lists the bucket's keys; conflicts with kIntentWrite
  kBucketExclusive,  // conflicts with all: creates, deletes, flushes or describes the bucket
  // The lock on the list of all buckets. Each of these modes conflicts only with the other.
  kBucketTableChange = 8,  // creates, deletes or flushes a bucket
  kBucketTableList,        // lists the buckets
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

// Returns the locks that a request needs. `bucket` is the name, even for a default bucket. Pings,
// broadcasts and requests without a connection need none. Set `in_order` if a mutation would go
// directly to the key's only replica (see LockMode::kMutationInOrder).
LockRequest locks_for_request(const ClientRequest& request, std::string_view bucket, bool in_order);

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
  // moved into the table until its locks are granted. A mutation that has to wait locks its key
  // exclusively, because the key may have more than one replica by the time it proceeds.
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
    std::vector<Waiter> waiters;  // a FIFO queue
    size_t first = 0;             // the index of the queue's head in `waiters`
    VORDB_FIELDS(Lock, holder_counts, waiting_modes, waiters, first)
  };
  struct BlockedRequest {
    AdmittedRequest request;
    uint8_t missing_locks = 0;  // the number of locks not yet granted
    VORDB_FIELDS(BlockedRequest, request, missing_locks)
  };

  static uint8_t granted_modes(const Lock& lock);
  static bool can_acquire(const Lock& lock, LockMode mode);
  // Takes one lock and returns true, or returns false if a holder or earlier waiter conflicts.
  bool try_acquire(const LockRequest::Item& item);
  // Takes the locks that are free, and queues the request for the others. The result is not a
  // status: it is always false ("must wait"), for acquire() to return.
  bool enqueue(AdmittedRequest& request);
  void grant(Lock& lock, std::vector<AdmittedRequest>& ready);

  absl::flat_hash_map<uint64_t, Lock> locks_;  // never iterated: its order is not deterministic
  OpTable<BlockedRequest> blocked_requests_;
  VORDB_FIELDS(LockTable, locks_, blocked_requests_)
};

}  // namespace vordb::coordinator
