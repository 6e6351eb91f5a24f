#include "core/coordinator/load/concurrency_control.h"

#include <algorithm>
#include <utility>

#include "core/coordinator/state/routing.h"

namespace vordb::coordinator {

namespace {

// A replica that is silent for this long is unresponsive. Overload causes only shorter gaps.
constexpr uint64_t kSilentReplicaUs = 1'000'000;

}  // namespace

void ConcurrencyControl::enqueue(ClientRequest&& request, const Turn& turn) {
  queue_.push(std::move(request),
              turn.env.clock.monotonic_us() + turn.env.knobs.coordinator.queue_timeout_us);
}

ClientError ConcurrencyControl::shed() {
  ++stats_.shed_requests;
  return {ErrorCode::kUnavailable, Outcome::kRejected, kOverloadedMessage,
          "retry after a delay, or send fewer requests"};
}

std::vector<ClientRequest> ConcurrencyControl::tick(size_t in_flight, const Turn& turn) {
  const NodeOptions& options = turn.options;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  retry_budget_.refill(turn.env.knobs.coordinator.retries_per_tick);
  // Keeps a high uncontended latency from raising the target to the timeouts. The target's floor
  // and the time on distant links are applied afterwards, and may exceed this value.
  const uint64_t max_target_us = options.min_quorum_timeout_us() / 3;
  stats_.limit.adjust(options.max_requests_in_flight, in_flight - exempt_count_ + queue_.size(),
                      max_target_us, now_us);
  update_limit(turn);
  if (queue_.empty()) return {};
  stats_.overloaded_until_us = now_us + options.write_quorum_timeout_ms * 1000;
  return queue_.take_expired(now_us);
}

// If every request times out, there are no successes to lower the limit. A timeout therefore counts
// too, unless it is due to a failed replica (I10).
void ConcurrencyControl::record_completion(const RequestState& pending, bool has_failed,
                                           size_t in_flight, const Turn& turn) {
  if (pending.is_exempt) --exempt_count_;
  // The latency of an exempt request, a listing or a bucket operation does not reflect the load.
  if (pending.is_exempt || !row_of(pending.operation).is_key_op) return;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  // Skip failures other than a timeout that waited for a responsive replica.
  if (has_failed && (now_us < pending.deadline_us || !pending.quorum ||
                     !awaits_responsive_replica(*pending.quorum, turn)))
    return;
  const bool was_uncontended = !has_failed && pending.is_uncontended && is_uncontended(in_flight);
  stats_.limit.record_latency(pending.elapsed_us(turn), was_uncontended, now_us,
                              pending.quorum ? network_time_us(*pending.quorum, turn) : 0);
}

void ConcurrencyControl::exempt_transfer(RequestState& pending, const Turn& turn) {
  if (!pending.is_exempt && exempt_count_ < turn.options.max_requests_in_flight) {
    pending.is_exempt = true;
    ++exempt_count_;
  }
  pending.is_uncontended = false;
}

void ConcurrencyControl::exempt_stuck_requests(OpTable<RequestState>& requests, const Turn& turn) {
  std::vector<OpId> stuck;
  requests.for_each([&](OpId op, const RequestState& pending) {
    if (!pending.quorum || pending.is_exempt || pending.awaits_bytes ||
        pending.elapsed_us(turn) < kSlowRequestUs)
      return;
    if (!awaits_responsive_replica(*pending.quorum, turn)) stuck.push_back(op);
  });
  for (const OpId op : stuck) requests.find(op)->is_exempt = true;
  exempt_count_ += stuck.size();
}

bool ConcurrencyControl::try_acquire_retry() {
  const bool is_acquired = retry_budget_.try_acquire();
  if (!is_acquired) ++stats_.deferred_retries;
  return is_acquired;
}

// An overloaded replica responds late but steadily, unlike one that is down or cut off.
bool ConcurrencyControl::is_responsive(NodeNumber node, const Turn& turn) const {
  if (node == turn.node) return !turn.disk_stalled;
  const auto last = stats_.last_response_us.find(node);
  return last != stats_.last_response_us.end() &&
         turn.env.clock.monotonic_us() < last->second + kSilentReplicaUs &&
         !turn.peers.is_suspected(node) && !turn.peers.is_slow(node);
}

bool ConcurrencyControl::awaits_responsive_replica(const QuorumState& quorum,
                                                   const Turn& turn) const {
  const OwnerMask awaited = quorum.awaited_replicas();
  return std::any_of(quorum.sets.nodes.begin(), quorum.sets.nodes.end(), [&](NodeNumber node) {
    return (quorum.sets.bit(node) & awaited) != 0 && is_responsive(node, turn);
  });
}

bool ConcurrencyControl::is_delayed_by_overload(const QuorumState& quorum, const Turn& turn) const {
  const OwnerMask awaited = quorum.awaited_replicas() & ~suspected_replicas(quorum.sets, turn);
  return is_overloaded(turn) && awaited != 0 &&
         std::all_of(quorum.sets.nodes.begin(), quorum.sets.nodes.end(), [&](NodeNumber node) {
           return (quorum.sets.bit(node) & awaited) == 0 || is_responsive(node, turn);
         });
}

}  // namespace vordb::coordinator
