#include "core/coordinator/state/lock_table.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/fingerprint.h"
#include "core/cluster/config/ring.h"

namespace vordb::coordinator {

namespace {

// A lock has at most four modes, so a set of modes is a mask of four bits.
constexpr uint8_t kAllModes = 0xf;

constexpr unsigned index_of(LockMode mode) { return unsigned(mode) % 4; }
constexpr uint8_t bit_of(LockMode mode) { return uint8_t(1u << index_of(mode)); }

// The modes of the same lock that conflict with `mode`.
constexpr uint8_t conflicts(LockMode mode) {
  using enum LockMode;
  switch (mode) {
    case kRead:
      return bit_of(kMutation) | bit_of(kMutationInOrder);
    case kMutation:
      return kAllModes;
    case kMutationInOrder:
      return bit_of(kRead) | bit_of(kMutation);
    case kIntentRead:
      return bit_of(kBucketExclusive);
    case kIntentWrite:
      return bit_of(kListing) | bit_of(kBucketExclusive);
    case kListing:
      return bit_of(kIntentWrite) | bit_of(kBucketExclusive);
    case kBucketExclusive:
      return kAllModes;
    case kBucketTableChange:
      return bit_of(kBucketTableList);
    case kBucketTableList:
      return bit_of(kBucketTableChange);
  }
  return 0;
}

// The low bits of a lock ID, so that locks of different kinds never collide and no ID is 0.
enum LockKind : uint64_t { kTable = 1, kBucket, kKey };

uint64_t lock_id(uint64_t parent, LockKind kind, std::string_view name) {
  return (cluster::ring_hash(parent, name) & ~uint64_t{3}) | kind;
}

}  // namespace

LockRequest locks_for_request(const ClientRequest& request, std::string_view bucket,
                              bool in_order) {
  using enum LockMode;
  const uint64_t connection = request.connection;
  if (connection == 0 || request.operation == Operation::kPing ||
      request.operation == Operation::kRedisBroadcast)
    return {};
  if (request.operation == Operation::kListBuckets) {
    return {{{{lock_id(connection, kTable, {}), kBucketTableList}, {}}}};
  }
  const uint64_t bucket_lock = lock_id(connection, kBucket, bucket);
  switch (request.operation) {
    case Operation::kGetBucket:
      return {{{{bucket_lock, kBucketExclusive}, {}}}};
    case Operation::kCreateBucket:
    case Operation::kDeleteBucket:
    case Operation::kRedisOpen:
    case Operation::kRedisFlush:
      return {{{{bucket_lock, kBucketExclusive},
                {lock_id(connection, kTable, {}), kBucketTableChange}}}};
    case Operation::kListKeys:
    case Operation::kRedisScan:
      return {{{{bucket_lock, kListing}, {}}}};
    default:
      break;
  }
  const uint64_t key_lock = lock_id(bucket_lock, kKey, request.key);
  if (!mutates(request.operation)) return {{{{bucket_lock, kIntentRead}, {key_lock, kRead}}}};
  return {{{{bucket_lock, kIntentWrite}, {key_lock, in_order ? kMutationInOrder : kMutation}}}};
}

uint8_t LockTable::granted_modes(const Lock& lock) {
  uint8_t modes = 0;
  for (unsigned i = 0; i < lock.holder_counts.size(); ++i) {
    if (lock.holder_counts[i] != 0) modes |= uint8_t(1u << i);
  }
  return modes;
}

bool LockTable::can_acquire(const Lock& lock, LockMode mode) {
  return ((granted_modes(lock) | lock.waiting_modes) & conflicts(mode)) == 0;
}

bool LockTable::can_acquire(const LockRequest& locks) const {
  return std::all_of(locks.items.begin(), locks.items.end(), [&](const LockRequest::Item& item) {
    const auto at = locks_.find(item.lock);
    return at == locks_.end() || can_acquire(at->second, item.mode);
  });
}

bool LockTable::try_acquire(const LockRequest::Item& item) {
  if (item.lock == 0) return true;
  Lock& lock = locks_[item.lock];
  if (!can_acquire(lock, item.mode)) return false;
  ++lock.holder_counts[index_of(item.mode)];
  return true;
}

bool LockTable::acquire(AdmittedRequest& request) {
  const auto& [first, second] = request.locks.items;
  if (!try_acquire(first)) return enqueue(request);
  if (try_acquire(second)) return true;
  // Undo the first acquisition, because enqueue() acquires or queues for both locks.
  if (first.lock != 0) --locks_[first.lock].holder_counts[index_of(first.mode)];
  return enqueue(request);
}

bool LockTable::enqueue(AdmittedRequest& request) {
  std::array<LockRequest::Item, 2>& request_items = request.locks.items;
  for (LockRequest::Item& item : request_items) {
    if (item.mode == LockMode::kMutationInOrder) item.mode = LockMode::kMutation;
  }
  const std::array<LockRequest::Item, 2> items = request_items;
  const OpId id = blocked_requests_.insert({std::move(request), 0});
  for (const LockRequest::Item& item : items) {
    if (item.lock == 0) continue;
    if (try_acquire(item)) continue;
    ++blocked_requests_.find(id)->missing_locks;
    Lock& lock = locks_[item.lock];
    lock.waiting_modes |= bit_of(item.mode);
    lock.waiters.push_back({id, item.mode});
  }
  return false;
}

void LockTable::release(const LockRequest& locks, std::vector<AdmittedRequest>& ready) {
  for (const LockRequest::Item& item : locks.items) {
    if (item.lock == 0) continue;
    const auto at = locks_.find(item.lock);
    VORDB_ASSERT(at != locks_.end() && at->second.holder_counts[index_of(item.mode)] != 0,
                 "a request must hold its locks until its only reply");
    Lock& lock = at->second;
    // While another holder has the same mode, the same waiters stay blocked.
    if (--lock.holder_counts[index_of(item.mode)] != 0) continue;
    if (!lock.waiters.empty()) grant(lock, ready);
    if (lock.waiters.empty() && granted_modes(lock) == 0) locks_.erase(at);
  }
}

// Grants the lock to each waiter that conflicts neither with a holder nor with an earlier waiter.
void LockTable::grant(Lock& lock, std::vector<AdmittedRequest>& ready) {
  std::vector<Waiter>& waiters = lock.waiters;
  uint8_t held_modes = granted_modes(lock);
  uint8_t blocked = 0;  // modes that conflict with a waiter that remains queued
  uint8_t waiting_modes = 0;
  size_t kept = lock.first;
  size_t at = lock.first;
  for (; at < waiters.size() && blocked != kAllModes; ++at) {
    const Waiter waiter = waiters[at];
    const uint8_t bit = bit_of(waiter.mode);
    if ((held_modes & conflicts(waiter.mode)) != 0 || (blocked & bit) != 0) {
      waiting_modes |= bit;
      blocked |= conflicts(waiter.mode);
      waiters[kept++] = waiter;
      continue;
    }
    ++lock.holder_counts[index_of(waiter.mode)];
    held_modes |= bit;
    if (--blocked_requests_.find(waiter.request)->missing_locks == 0) {
      ready.push_back(blocked_requests_.take(waiter.request).request);
    }
  }
  // The modes of unvisited waiters stay in `waiting_modes`, so that no request overtakes them.
  lock.waiting_modes =
      at == waiters.size() ? waiting_modes : uint8_t(lock.waiting_modes | waiting_modes);
  // Close the gap that the granted waiters have left by moving the kept ones towards the tail. The
  // unused prefix is erased only once it is half of the vector, which amortizes the cost.
  const auto visited_end = waiters.begin() + ptrdiff_t(at);
  const size_t still_waiting = kept - lock.first;
  if (kept != at) {  // std::move_backward() must not move a range onto itself
    std::move_backward(waiters.begin() + ptrdiff_t(lock.first), waiters.begin() + ptrdiff_t(kept),
                       visited_end);
  }
  lock.first = at - still_waiting;
  if (lock.first * 2 < waiters.size()) return;
  waiters.erase(waiters.begin(), waiters.begin() + ptrdiff_t(lock.first));
  lock.first = 0;
}

}  // namespace vordb::coordinator
