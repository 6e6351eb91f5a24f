#include "core/coordinator/load/admission.h"

#include <bit>
#include <iterator>
#include <utility>

#include "core/base/assert.h"

namespace vordb::coordinator {

void AdmissionQueue::push(ClientRequest&& request, uint64_t deadline_us) {
  std::deque<QueuedRequest>& queue = queues_[request.connection];
  queue.push_back({std::move(request), deadline_us});
  ++size_;
}

ClientRequest AdmissionQueue::pop() {
  VORDB_ASSERT(!empty(), "the admission queue is empty");
  auto queue = queues_.find(current_connection_);
  if (queue == queues_.end() || served_count_ == kQuantum) {
    queue = queues_.upper_bound(current_connection_);
    if (queue == queues_.end()) queue = queues_.begin();
    current_connection_ = queue->first;
    served_count_ = 0;
  }
  ClientRequest request = std::move(queue->second.front().request);
  queue->second.pop_front();
  ++served_count_;
  --size_;
  if (queue->second.empty()) queues_.erase(queue);
  return request;
}

std::vector<ClientRequest> AdmissionQueue::take_expired(uint64_t now_us) {
  std::vector<ClientRequest> expired;
  for (auto at = queues_.begin(); at != queues_.end();) {
    std::deque<QueuedRequest>& queue = at->second;
    for (; !queue.empty() && queue.front().deadline_us <= now_us; queue.pop_front())
      expired.push_back(std::move(queue.front().request));
    at = queue.empty() ? queues_.erase(at) : std::next(at);
  }
  size_ -= expired.size();
  return expired;
}

// Under overload, one pass through the queue takes all the time that a request may wait. A second
// one would shed every request that underestimates its size, such as a write over a larger value.
void ByteBudget::enqueue(uint64_t op, uint64_t bytes, uint64_t limit, bool is_upgrade) {
  queue_.insert(is_upgrade ? queue_.begin() + upgrades_++ : queue_.end(), {op, bytes});
  limit_ = limit;
}

ByteBudget::Reservation ByteBudget::grant() {
  const Reservation granted = queue_.front();
  queue_.pop_front();
  if (upgrades_ > 0) --upgrades_;
  reserved_ += granted.bytes;
  return granted;
}

void TransferBackoff::record_slow(uint64_t bytes, uint64_t base_us, uint64_t now_us,
                                  uint64_t random) {
  exponent_ = std::min(exponent_ + 1, kMaxExponent);
  const uint64_t range_us = std::min(base_us << exponent_, kMaxDelayUs);
  until_us_ = now_us + range_us / 4 + random % (range_us - range_us / 4 + 1);
  min_bytes_ = bytes / 4;
}

ResponseSizes::Key ResponseSizes::make_key(uint64_t id, const KeyRead& read) {
  return {id, uint8_t(read.is_whole_key() ? 0 : 1 + std::bit_width(read.limit))};
}

uint64_t ResponseSizes::estimate(const KeyRead& read, uint64_t initial) const {
  if (!read.subkeys.empty()) return 0;  // reads of named entries are not tracked
  if (const auto key = keys_.find(make_key(read.key_hash, read)); key != keys_.end())
    return key->second;
  const auto bucket = buckets_.find(make_key(read.bucket, read));
  return bucket != buckets_.end() ? bucket->second : initial;
}

void ResponseSizes::record(const KeyRead& read, uint64_t bytes, uint64_t max_small_bytes) {
  if (!read.subkeys.empty()) return;
  if (buckets_.size() >= kMaxEntries) buckets_.clear();
  if (keys_.size() >= kMaxEntries) keys_.clear();
  if (bytes <= max_small_bytes) bytes = 0;
  uint64_t& expected = buckets_[make_key(read.bucket, read)];
  // A small response in a bucket of small values needs no record for its key.
  if (bytes == 0 && expected == 0 && !keys_.contains(make_key(read.key_hash, read))) return;
  const auto [key, is_new] = keys_.try_emplace(make_key(read.key_hash, read), 0);
  const bool became_large = key->second == 0 && bytes != 0;
  key->second = bytes;
  // Repeated responses for a hot key say nothing about the other keys.
  if (!is_new && !became_large) return;
  // The bucket's estimate rises at once, but falls by at most half per key, until it is small.
  expected = std::max(bytes, expected / 2 > max_small_bytes ? expected / 2 : 0);
}

void ConcurrencyLimit::record_latency(uint64_t latency_us, bool is_uncontended, uint64_t now_us,
                                      uint64_t network_us) {
  network_us = std::min(network_us, latency_us);
  if (is_uncontended) base_latency_us_ = (15 * base_latency_us_ + latency_us - network_us) / 16;
  // Requests from before the last decrease do not show its effect.
  if (now_us < last_decrease_us_ + latency_us) return;
  latency_sum_us_ += latency_us;
  network_sum_us_ += network_us;
  ++samples_;
}

void ConcurrencyLimit::adjust(size_t max, size_t demand, uint64_t max_target_us, uint64_t now_us) {
  if (samples_ == 0) return;  // no evidence for a change in either direction
  // Finished requests count too, because a burst may have ended all at once, by timing out.
  demand += samples_;
  network_us_ = std::exchange(network_sum_us_, 0) / samples_;
  const uint64_t latency_us = std::exchange(latency_sum_us_, 0) / std::exchange(samples_, 0);
  const uint64_t target_us =
      network_us_ + std::max(kMinTargetUs, std::min(2 * base_latency_us_, max_target_us));
  const size_t limit = value(max);
  // Grow by an eighth, or shrink in proportion to the excess latency. With a demand of at most
  // kMin, no permitted limit would hold a request back, so the limit stays.
  if (latency_us <= target_us) {
    limit_ = limit + limit / 8 + 1;
  } else if (demand > kMin) {
    // min(limit, demand): expensive requests can overload a node before the limit is reached, and
    // lowering only the unused part of the limit would have no effect.
    limit_ = std::max<size_t>(kMin, std::min(limit, demand) * target_us / latency_us);
    last_decrease_us_ = now_us;
  }
}

}  // namespace vordb::coordinator
