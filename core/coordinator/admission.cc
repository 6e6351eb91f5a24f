#include "core/coordinator/admission.h"

#include <iterator>
#include <utility>

#include "core/base/assert.h"

namespace vordb::coordinator {

void AdmissionQueue::push(ClientRequest&& request, uint64_t deadline_us) {
  std::deque<Queued>& queue = queues_[request.connection];
  queue.push_back({std::move(request), deadline_us});
  ++size_;
}

ClientRequest AdmissionQueue::pop() {
  VORDB_ASSERT(!empty(), "the admission queue is empty");
  auto queue = queues_.find(current_);
  if (queue == queues_.end() || served_ == kQuantum) {
    queue = queues_.upper_bound(current_);
    if (queue == queues_.end()) queue = queues_.begin();
    current_ = queue->first;
    served_ = 0;
  }
  ClientRequest request = std::move(queue->second.front().request);
  queue->second.pop_front();
  ++served_;
  --size_;
  if (queue->second.empty()) queues_.erase(queue);
  return request;
}

std::vector<ClientRequest> AdmissionQueue::take_expired(uint64_t now_us) {
  std::vector<ClientRequest> expired;
  for (auto at = queues_.begin(); at != queues_.end();) {
    std::deque<Queued>& queue = at->second;
    for (; !queue.empty() && queue.front().deadline_us <= now_us; queue.pop_front())
      expired.push_back(std::move(queue.front().request));
    at = queue.empty() ? queues_.erase(at) : std::next(at);
  }
  size_ -= expired.size();
  return expired;
}

void ConcurrencyLimit::record_success(uint64_t latency_us, bool uncontended, uint64_t now_us) {
  if (uncontended) base_latency_us_ = (15 * base_latency_us_ + latency_us) / 16;
  // Requests from before the last decrease do not show its effect.
  if (now_us < decreased_us_ + latency_us) return;
  latency_sum_us_ += latency_us;
  ++samples_;
}

void ConcurrencyLimit::adjust(size_t max, bool limiting, uint64_t now_us) {
  if (samples_ == 0) return;
  const uint64_t latency_us = std::exchange(latency_sum_us_, 0) / std::exchange(samples_, 0);
  const uint64_t target_us = std::max(kTargetUsMin, 2 * base_latency_us_);
  const size_t limit = value(max);
  if (latency_us <= target_us) {
    limit_ = limit + limit / 8 + 1;
  } else if (limiting) {
    limit_ = std::max<size_t>(kMin, limit * target_us / latency_us);
    decreased_us_ = now_us;
  }
}

}  // namespace vordb::coordinator
