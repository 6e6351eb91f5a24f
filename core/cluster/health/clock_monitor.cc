#include "core/cluster/health/clock_monitor.h"

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

namespace vordb::cluster {

namespace {

constexpr uint64_t kSampleLifetimeUs = 10'000'000;
// Assumed for a message whose round trip is unknown.
constexpr int64_t kAssumedDelayMs = 10'000;
// Non-members send readings too, so the number of names needs a bound.
constexpr size_t kSamplesMax = 1024;
// Changes of the estimate below this fraction of the allowed drift are ignored as jitter.
constexpr int64_t kJitterDivisor = 50;

}  // namespace

void ClockMonitor::record(const std::string& peer, const Reading& reading, const Instant& now) {
  if (samples_.size() >= kSamplesMax && !samples_.contains(peer)) samples_.clear();
  const bool has_round_trip = reading.echo_us != 0 && reading.echo_us <= now.monotonic_us;
  samples_[peer] = {.offset_ms = clock_offset_ms({reading.wall_ms, now.monotonic_us}),
                    .delay_ms_max = has_round_trip
                                        ? int64_t((now.monotonic_us - reading.echo_us) / 1000)
                                        : kAssumedDelayMs,
                    .lead_ms = int64_t(now.wall_ms) - int64_t(reading.wall_ms),
                    .sent_us = reading.sent_us,
                    .received_us = now.monotonic_us};
}

uint64_t ClockMonitor::echo_us(std::string_view peer, uint64_t now_us) const {
  const auto found = samples_.find(peer);
  if (found == samples_.end() || found->second.sent_us == 0) return 0;
  // The two monotonic clocks may differ in rate by up to 0.1%.
  const uint64_t held_us = now_us - found->second.received_us;
  return found->second.sent_us + held_us - held_us / 1000;
}

std::optional<int64_t> ClockMonitor::lead_ms(std::string_view peer) const {
  const auto found = samples_.find(peer);
  if (found == samples_.end()) return std::nullopt;
  return found->second.lead_ms;
}

void ClockMonitor::defer_to_peers() {
  previous_offset_ms_.reset();
  joining_ = true;
}

int64_t ClockMonitor::median(std::span<int64_t> offsets, int64_t drift_ms,
                             const Instant& now) const {
  std::sort(offsets.begin(), offsets.end());
  const int64_t lower = offsets[(offsets.size() - 1) / 2];
  const int64_t upper = offsets[offsets.size() / 2];
  if (upper - lower <= drift_ms) return lower;
  // The clocks split evenly into two groups. The one that continues the cluster's history wins.
  if (const std::optional<int64_t> previous = previous_offset_ms_)
    return std::abs(upper - *previous) < std::abs(lower - *previous) ? upper : lower;
  if (joining_) return lower == clock_offset_ms(now) ? upper : lower;
  if (lower + drift_ms < clock_offset_ms({stored_ms_, now.monotonic_us})) return upper;
  // If wrong, the earlier time shortens the TTLs of new writes only; the later one expires stored
  // keys.
  return lower;
}

bool ClockMonitor::update(std::span<const std::string_view> peers, uint64_t drift_ms_max,
                          const Instant& now) {
  const std::pair before(state_, cluster_offset_ms_);
  const int64_t drift_ms = int64_t(drift_ms_max);
  const int64_t own = clock_offset_ms(now);
  std::vector<int64_t> offsets = {own};
  for (const std::string_view peer : peers) {
    const auto found = samples_.find(peer);
    if (found == samples_.end()) continue;
    const Sample& sample = found->second;
    if (now.monotonic_us >= sample.received_us + kSampleLifetimeUs) continue;
    // A delayed message is no evidence against the local clock.
    const int64_t latest = sample.offset_ms + sample.delay_ms_max;
    offsets.push_back(own > latest + drift_ms ? sample.offset_ms
                                              : std::clamp(own, sample.offset_ms, latest));
  }
  const bool isolated = offsets.size() == 1;
  if (peers.empty()) {
    cluster_offset_ms_.reset();
    previous_offset_ms_ = own;
  } else if (isolated) {
    cluster_offset_ms_ = previous_offset_ms_;
  } else {
    const int64_t estimate = median(offsets, drift_ms, now);
    if (!cluster_offset_ms_ || std::abs(estimate - *cluster_offset_ms_) > drift_ms / kJitterDivisor)
      cluster_offset_ms_ = estimate;
    previous_offset_ms_ = cluster_offset_ms_;
  }
  const int64_t error_ms = own - cluster_offset_ms_.value_or(own);
  if (!previous_offset_ms_) {
    state_ = State::kUncompared;
  } else if (std::abs(error_ms) <= drift_ms) {
    state_ = State::kInSync;
  } else if (isolated) {
    state_ = State::kUnverified;
  } else {
    state_ = error_ms > 0 ? State::kAhead : State::kBehind;
  }
  return before != std::pair(state_, cluster_offset_ms_);
}

}  // namespace vordb::cluster
