// Limits the number of requests and retries in flight (I8), and tells an overloaded replica from a
// failed one (I10). It combines the queue, the limit and the retry budget of admission.h.
//
// `in_flight` is always the size of the coordinator's table of operations. Some of them are exempt
// from the limit for the rest of their run, because they have had to wait: for a failed replica, or
// for room in the ByteBudget, which limits the large values in flight.
// I8 and I10 are invariants in docs/internals/replication.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "core/base/fingerprint.h"
#include "core/base/op_table.h"
#include "core/coordinator/load/admission.h"
#include "core/coordinator/state/request_state.h"

namespace vordb::coordinator {

// A request that takes longer may be stuck.
inline constexpr uint64_t kSlowRequestUs = 250'000;

class ConcurrencyControl {
 public:
  // ---- admission
  // Refreshes the cached limit from ConcurrencyLimit and the node's options.
  void update_limit(const Turn& turn) {
    limit_ = stats_.limit.value(turn.options.max_requests_in_flight);
  }
  bool has_capacity(size_t in_flight) const { return in_flight < limit_ + exempt_count_; }
  // Whether so few requests are in flight that they do not delay each other.
  bool is_uncontended(size_t in_flight) const {
    return in_flight <= ConcurrencyLimit::kMin + exempt_count_;
  }
  const AdmissionQueue& queue() const { return queue_; }
  // Whether a request of `connection` must be rejected instead of queued. A full queue still takes
  // one request per connection, so that a flood cannot lock others out.
  bool is_queue_full(uint64_t connection) const {
    return queue_.size() >= kMaxQueueFactor * limit_ && queue_.has_requests(connection);
  }
  void enqueue(ClientRequest&& request, const Turn& turn);
  ClientRequest dequeue() { return queue_.pop(); }
  // Whether the caller should apply backpressure. `other_waiters` requests are waiting for locks.
  bool is_saturated(size_t other_waiters) const {
    return queue_.size() + other_waiters >= kSaturatedQueueFactor * limit_;
  }
  // Does not itself shed (reject) anything: it counts one rejection for overload, and returns the
  // error for the caller to send.
  ClientError shed();
  // Adjusts the limit. Removes and returns the queued requests that have waited too long.
  std::vector<ClientRequest> tick(size_t in_flight, const Turn& turn);

  // ---- requests in flight
  // Each admitted request earns a fraction of a retry.
  void record_start() { retry_budget_.record_request(); }
  // Frees the request's slot, and records its latency if that reflects the load.
  void record_completion(const RequestState& pending, bool has_failed, size_t in_flight,
                         const Turn& turn);
  // Exempts a request that waits for the ByteBudget, so that small requests can use its slot,
  // unless max_requests_in_flight requests are exempt already.
  void exempt_transfer(RequestState& pending, const Turn& turn);
  // Exempts the requests that are older than kSlowRequestUs and await no responsive replica (I10).
  void exempt_stuck_requests(OpTable<RequestState>& requests, const Turn& turn);
  size_t exempt_count() const { return exempt_count_; }
  // Returns false if the retry budget is exhausted, so that the retry must wait.
  bool try_acquire_retry();

  // ---- replicas
  // Records a response for is_responsive(). `from` is 0 for this node, whose health is known.
  void record_response(NodeNumber from, const Turn& turn) {
    if (from != 0) stats_.last_response_us[from] = turn.env.clock.monotonic_us();
  }
  // Whether a tick has found requests in the queue within the last write timeout.
  bool is_overloaded(const Turn& turn) const {
    return turn.env.clock.monotonic_us() < stats_.overloaded_until_us;
  }
  // Whether the request may be waiting for at least one replica that is_responsive().
  bool awaits_responsive_replica(const QuorumState& quorum, const Turn& turn) const;
  // Whether the missing responses are probably late rather than lost, so that a retry would only
  // add load.
  bool is_delayed_by_overload(const QuorumState& quorum, const Turn& turn) const;

  uint64_t shed_requests() const { return stats_.shed_requests; }
  uint64_t deferred_retries() const { return stats_.deferred_retries; }

 private:
  // The queue lengths at which backpressure and load shedding begin, as multiples of the
  // concurrency limit.
  static constexpr size_t kSaturatedQueueFactor = 8;
  static constexpr size_t kMaxQueueFactor = 16;

  // The measurements for overload control. They are excluded from Shard::fingerprint(), because
  // they contain times and affect behavior only under overload.
  struct LoadStats {
    std::map<NodeNumber, uint64_t> last_response_us;
    ConcurrencyLimit limit;
    uint64_t overloaded_until_us = 0;
    uint64_t shed_requests = 0;
    uint64_t deferred_retries = 0;
    void add_to(Fingerprint&) const {}
    VORDB_FIELDS(LoadStats, last_response_us, limit, overloaded_until_us, shed_requests,
                 deferred_retries)
  };

  // Whether the node is healthy and has responded recently. This node is, unless its disk stalls.
  bool is_responsive(NodeNumber node, const Turn& turn) const;

  AdmissionQueue queue_;
  size_t limit_ = NodeOptions().max_requests_in_flight;
  size_t exempt_count_ = 0;  // requests in flight that do not count against the limit
  RetryBudget retry_budget_;
  LoadStats stats_;
  VORDB_FIELDS(ConcurrencyControl, queue_, limit_, exempt_count_, retry_budget_, stats_)
};

}  // namespace vordb::coordinator
