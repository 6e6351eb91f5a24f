// Admission control (I8). A coordinator runs a limited number of requests at once, so that overload
// does not raise their latency to the point of retries and timeouts. Further requests wait here,
// before any work is spent on them. To *shed* a request is to reject it because of overload.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "core/api/client_api.h"
#include "core/api/messages.h"
#include "core/base/assert.h"
#include "core/base/fields.h"

namespace vordb::coordinator {

// A queue per connection, served round-robin, so that one connection cannot starve the others.
class AdmissionQueue {
 public:
  // The most consecutive requests that one connection gets per round. Their responses can then be
  // sent with one socket write.
  static constexpr uint32_t kQuantum = 8;

  bool empty() const { return size_ == 0; }
  size_t size() const { return size_; }
  bool has_requests(uint64_t connection) const { return !empty() && queues_.contains(connection); }

  void push(ClientRequest&& request, uint64_t deadline_us);
  // Removes the next request in round-robin order. The queue must not be empty.
  ClientRequest pop();
  // Removes the requests whose deadline has passed.
  std::vector<ClientRequest> take_expired(uint64_t now_us);

 private:
  struct QueuedRequest {
    ClientRequest request;
    uint64_t deadline_us = 0;
    VORDB_FIELDS(QueuedRequest, request, deadline_us)
  };

  std::map<uint64_t, std::deque<QueuedRequest>> queues_;  // none is empty
  uint64_t current_connection_ = 0;                       // the connection that is being served
  uint32_t served_count_ = 0;                             // requests served in its current quantum
  size_t size_ = 0;
  VORDB_FIELDS(AdmissionQueue, queues_, current_connection_, served_count_, size_)
};

// The number of requests that may be in flight. It shrinks towards kMin if their latency exceeds a
// target, and otherwise grows up to a maximum. As in TCP Vegas (Brakmo and Peterson, 1995), the
// target follows the latency at low concurrency. *Network time*, spent on links to distant
// replicas, is no sign of overload: it raises both the target and the maximum.
class ConcurrencyLimit {
 public:
  static constexpr size_t kMin = 32;
  static constexpr uint64_t kMinTargetUs = 100'000;

  // Each kScaleStepUs of mean network time adds `max` to the maximum, up to kMaxScale * `max`.
  static constexpr uint64_t kScaleStepUs = 10'000;
  static constexpr uint64_t kMaxScale = 8;

  // Returns the current limit. `max` is its maximum without distant replicas.
  size_t value(size_t max) const {
    return std::min<size_t>(limit_, max * std::min(1 + network_us_ / kScaleStepUs, kMaxScale));
  }
  // Records the latency of a finished request, of which `network_us` is network time. A request is
  // uncontended if at most kMin others counted against the limit when it began and when it ended.
  void record_latency(uint64_t latency_us, bool is_uncontended, uint64_t now_us,
                      uint64_t network_us = 0);
  // Recomputes the limit, and must be called on every tick. `demand` is the number of requests in
  // flight or waiting for admission. The target is twice the uncontended latency, first lowered to
  // `max_target_us`, then raised to kMinTargetUs, plus network time. It can therefore exceed
  // `max_target_us`.
  void adjust(size_t max, size_t demand, uint64_t max_target_us, uint64_t now_us);

 private:
  size_t limit_ = SIZE_MAX;
  uint64_t base_latency_us_ = 0;  // moving average of the latency of uncontended requests
  uint64_t last_decrease_us_ = 0;
  uint64_t latency_sum_us_ = 0;  // total latency recorded since the last adjust()
  uint64_t samples_ = 0;         // the number of latencies in that total
  uint64_t network_sum_us_ = 0;  // the part of that total that is due to distance
  uint64_t network_us_ = 0;      // its mean, as of the last adjust()
  VORDB_FIELDS(ConcurrencyLimit, limit_, base_latency_us_, last_decrease_us_, latency_sum_us_,
               samples_, network_sum_us_, network_us_)
};

// Limits the total size of the large values in flight. A request reserves the size of its value
// before it sends or reads the value. Reservations are granted in order of arrival. A reservation
// that exceeds the whole budget is granted when no other reservation is held.
class ByteBudget {
 public:
  struct Reservation {
    uint64_t op = 0;
    uint64_t bytes = 0;
    VORDB_FIELDS(Reservation, op, bytes)
  };

  // Queues a reservation of `bytes` for operation `op`, and sets the size of the budget to `limit`.
  // An upgrade replaces a granted reservation that was too small, and precedes all but the earlier
  // upgrades.
  void enqueue(uint64_t op, uint64_t bytes, uint64_t limit, bool is_upgrade);
  bool can_grant() const {
    return !queue_.empty() && (reserved_ == 0 || reserved_ + queue_.front().bytes <= limit_);
  }
  // Grants the next reservation. Requires can_grant().
  Reservation grant();
  void release(uint64_t bytes) {
    VORDB_ASSERT(bytes <= reserved_, "only reserved bytes may be released (I8)");
    reserved_ -= bytes;
  }
  uint64_t reserved() const { return reserved_; }

 private:
  std::deque<Reservation> queue_;
  uint32_t upgrades_ = 0;  // the number of upgrades, which are at the front of `queue_`
  uint64_t reserved_ = 0;
  uint64_t limit_ = 0;
  VORDB_FIELDS(ByteBudget, queue_, upgrades_, reserved_, limit_)
};

// The messages of two rejections: for overload, and for a mutation that would miss writes that its
// node has already shown to clients (D19).
inline constexpr char kOverloadedMessage[] = "the node is overloaded";
inline constexpr char kUnreachableWritesMessage[] =
    "no reachable replica has all writes that were read or written through this node";

// Sheds requests for very large values while the cluster is too slow to transfer them. ByteBudget
// cannot do this, because it always lets each shard run one transfer of any size.
//
// After a slow transfer, the shard rejects those of at least a quarter of its size for a random
// time. Within limits, the bound on that time doubles with each slow transfer and halves with each
// fast one, as in the binary exponential backoff of Ethernet (Metcalfe and Boggs, 1976).
class TransferBackoff {
 public:
  static constexpr uint64_t kMaxDelayUs = 30'000'000;

  void record_fast() {
    if (exponent_ > 0) --exponent_;
  }
  // Starts a backoff after a slow transfer of `bytes`. Its upper bound is 2 to 16 times `base_us`,
  // and at most kMaxDelayUs. `random`, which must be uniformly distributed, selects a duration
  // between 25% and 100% of that bound.
  void record_slow(uint64_t bytes, uint64_t base_us, uint64_t now_us, uint64_t random);
  bool should_reject(uint64_t bytes, uint64_t now_us) const {
    return now_us < until_us_ && bytes >= min_bytes_;
  }

 private:
  static constexpr uint32_t kMaxExponent = 4;

  uint32_t exponent_ = 0;
  uint64_t until_us_ = 0;   // the end of the current backoff
  uint64_t min_bytes_ = 0;  // smaller transfers are not rejected
  VORDB_FIELDS(TransferBackoff, exponent_, until_us_, min_bytes_)
};

// Predicts the response size of a read, so that the coordinator can reserve it in the ByteBudget in
// advance. Asking a replica for the size is expensive, because the replica has to read the value.
// The estimate is the key's last recorded size or, for an unknown key, a decaying maximum of those
// in its bucket. Pages of a set are tracked separately for each range of page sizes.
class ResponseSizes {
 public:
  // Returns the expected size in bytes, or 0 if the response is expected to be small or the read
  // names its entries. Returns `initial` if neither key nor bucket has a record for such a read.
  uint64_t estimate(const KeyRead& read, uint64_t initial) const;
  // Records the size of a response. Sizes up to `max_small_bytes` count as small.
  void record(const KeyRead& read, uint64_t bytes, uint64_t max_small_bytes);

 private:
  static constexpr size_t kMaxEntries = 16384;  // per map; a full one is cleared to bound memory

  // A bucket ID or key hash, and a size class: 0 for a whole key, or else 1 plus the number of bits
  // of the page length.
  using Key = std::pair<uint64_t, uint8_t>;
  static Key make_key(uint64_t id, const KeyRead& read);

  std::map<Key, uint64_t> buckets_;  // expected bytes for an unknown key, by bucket ID
  std::map<Key, uint64_t> keys_;     // bytes of the previous response, by key hash
  VORDB_FIELDS(ResponseSizes, buckets_, keys_)
};

// Limits retries that make a replica read and send data, so that they cannot amplify an overload.
// Each kRequestsPerRetry requests earn one, refill() adds more, and up to kBurst can be saved. See
// "Handling Overload" in Site Reliability Engineering (2016).
class RetryBudget {
 public:
  static constexpr uint64_t kRequestsPerRetry = 10;
  static constexpr uint64_t kBurst = 256;  // retries

  void record_request() {
    if (debt_ > 0) --debt_;
  }
  void refill(uint64_t retries) { debt_ -= std::min(debt_, retries * kRequestsPerRetry); }
  // Spends one retry. Returns false if the budget is exhausted and the retry must wait.
  bool try_acquire() {
    if (debt_ + kRequestsPerRetry > kBurst * kRequestsPerRetry) return false;
    debt_ += kRequestsPerRetry;
    return true;
  }

 private:
  // The spent part of the budget. A retry adds kRequestsPerRetry, and a request subtracts one.
  uint64_t debt_ = 0;
  VORDB_FIELDS(RetryBudget, debt_)
};

}  // namespace vordb::coordinator
