#include "core/cluster/liveness/clock_monitor.h"
#include "core/api/node_options.h"

#include <algorithm>
#include <cstdlib>
#include <tuple>
#include <vector>

namespace vordb::cluster {

namespace {

constexpr uint64_t kSampleLifetimeUs = 10'000'000;
// Assumed for a message whose round trip is unknown.
constexpr int64_t kAssumedDelayMs = 10'000;
// Non-members send readings too, so the number of names needs a bound.
constexpr size_t kMaxSamples = 1024;
// Changes of the estimate below this fraction of the allowed drift are ignored as jitter.
constexpr int64_t kJitterDivisor = 50;

}  // namespace

void ClockMonitor::record(const std::string& peer, const Reading& reading, const Instant& now) {
  if (samples_.size() >= kMaxSamples && !samples_.contains(peer)) samples_.clear();
  const bool has_round_trip = reading.echo_us != 0 && reading.echo_us <= now.monotonic_us;
  samples_[peer] = {.offset_ms = clock_offset_ms({reading.wall_ms, now.monotonic_us}),
                    .hlc_offset_ms = clock_offset_ms({reading.hlc_ms, now.monotonic_us}),
                    .max_delay_ms = has_round_trip
                                        ? int64_t((now.monotonic_us - reading.echo_us) / 1000)
                                        : kAssumedDelayMs,
                    .lead_ms = int64_t(now.wall_ms) - int64_t(reading.wall_ms),
                    .sent_us = reading.sent_us,
                    .received_us = now.monotonic_us,
                    .is_remote = reading.is_remote,
                    .is_hlc_confirmed = reading.hlc_confirmed};
  // The data of a confirmed peer advances the local HLCs (D4). That of another site is first
  // checked by plausible_peers().
  if (reading.hlc_confirmed && !reading.is_remote) observe(reading.hlc_ms, now.monotonic_us);
}

const ClockMonitor::Sample* ClockMonitor::find_recent(std::string_view peer,
                                                      uint64_t now_us) const {
  const auto found = samples_.find(peer);
  if (found == samples_.end() || now_us >= found->second.received_us + kSampleLifetimeUs)
    return nullptr;
  return &found->second;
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
  is_joining_ = true;
}

void ClockMonitor::reset_history() {
  stored_ms_ = 0;
  hlc_ = HlcClock();
  verdict_ = Verdict::kUnconfirmed;
}

// The nodes of an isolated site can agree on a wrong time, and may outnumber those of this site. A
// node without a time of its own, from an earlier estimate or from its site, believes the others.
std::vector<std::string_view> ClockMonitor::plausible_peers(std::span<const std::string_view> peers,
                                                            int64_t drift_ms, const Instant& now) {
  const int64_t tolerance_ms = int64_t(NodeOptions::hlc_tolerance_ms(uint64_t(drift_ms)));
  const int64_t own = clock_offset_ms(now);
  const int64_t own_hlc = clock_offset_ms({hlc_ms(now.monotonic_us), now.monotonic_us});
  const bool has_own_time =
      previous_offset_ms_ || std::any_of(peers.begin(), peers.end(), [&](std::string_view peer) {
        const Sample* sample = find_recent(peer, now.monotonic_us);
        return sample && !sample->is_remote;
      });
  const int64_t previous = previous_offset_ms_.value_or(own);
  std::vector<std::string_view> plausible;
  for (const std::string_view peer : peers) {
    const Sample* sample = find_recent(peer, now.monotonic_us);
    if (sample && sample->is_remote) {
      const auto contradicts = [&](int64_t offset_ms) {
        return sample->offset_ms > offset_ms + tolerance_ms ||
               sample->offset_ms + sample->max_delay_ms < offset_ms - tolerance_ms;
      };
      if (has_own_time && contradicts(own) && contradicts(previous)) continue;
      if (sample->is_hlc_confirmed &&
          sample->hlc_offset_ms <= std::max(own_hlc, previous) + tolerance_ms)
        observe(uint64_t(sample->hlc_offset_ms + int64_t(now.monotonic_us / 1000)),
                now.monotonic_us);
    }
    plausible.push_back(peer);
  }
  return plausible;
}

// One confirmation suffices: if only this node's time is wrong, no peer gives one.
ClockMonitor::Verdict ClockMonitor::compare_hlc(std::span<const std::string_view> peers,
                                                int64_t drift_ms, uint64_t now_us) const {
  if (peers.empty()) return Verdict::kConfirmed;
  const int64_t tolerance_ms = int64_t(NodeOptions::hlc_tolerance_ms(uint64_t(drift_ms)));
  const int64_t own = clock_offset_ms({hlc_ms(now_us), now_us});
  const int64_t cluster = *cluster_offset_ms_;
  Verdict verdict = Verdict::kUnconfirmed;
  for (const std::string_view peer : peers) {
    const Sample* sample = find_recent(peer, now_us);
    if (!sample) continue;
    // The stored time of a peer that has just started may be old, so its wall clock counts too.
    const int64_t theirs = std::max(sample->hlc_offset_ms, std::min(sample->offset_ms, cluster));
    // If the cluster's clocks were ahead and have been corrected, the remaining leads differ,
    // because an HLC does not advance on a stopped node.
    const bool is_ahead_too =
        sample->hlc_offset_ms > std::max(sample->offset_ms, cluster) + tolerance_ms;
    if (own <= theirs + tolerance_ms || is_ahead_too) return Verdict::kConfirmed;
    if (own > theirs + tolerance_ms + sample->max_delay_ms) verdict = Verdict::kQuarantined;
  }
  return verdict;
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
  if (is_joining_) return lower == clock_offset_ms(now) ? upper : lower;
  if (lower + drift_ms < clock_offset_ms({stored_ms_, now.monotonic_us})) return upper;
  // If wrong, the earlier time shortens the TTLs of new writes only; the later one expires stored
  // keys.
  return lower;
}

bool ClockMonitor::update(std::span<const std::string_view> peers, uint64_t max_drift_ms,
                          const Instant& now) {
  const std::tuple before(state_, cluster_offset_ms_, verdict_);
  const int64_t drift_ms = int64_t(max_drift_ms);
  const int64_t own = clock_offset_ms(now);
  std::vector<int64_t> offsets = {own};
  for (const std::string_view peer : plausible_peers(peers, drift_ms, now)) {
    const Sample* sample = find_recent(peer, now.monotonic_us);
    if (!sample) continue;
    // A delayed message is no evidence against the local clock.
    const int64_t latest = sample->offset_ms + sample->max_delay_ms;
    offsets.push_back(own > latest + drift_ms ? sample->offset_ms
                                              : std::clamp(own, sample->offset_ms, latest));
  }
  const bool isolated = offsets.size() == 1;
  if (peers.empty()) {
    cluster_offset_ms_.reset();
    previous_offset_ms_ = own;
  } else if (isolated && previous_offset_ms_) {
    cluster_offset_ms_ = previous_offset_ms_;
  } else {
    const int64_t estimate = isolated ? own : median(offsets, drift_ms, now);
    if (!cluster_offset_ms_ || std::abs(estimate - *cluster_offset_ms_) > drift_ms / kJitterDivisor)
      cluster_offset_ms_ = estimate;
    if (!isolated) previous_offset_ms_ = cluster_offset_ms_;
  }
  const int64_t error_ms = own - cluster_offset_ms_.value_or(own);
  if (!previous_offset_ms_) {
    state_ = State::kAwaitingPeer;
  } else if (std::abs(error_ms) <= drift_ms) {
    state_ = State::kInSync;
  } else if (isolated) {
    state_ = State::kUnverified;
  } else {
    state_ = error_ms > 0 ? State::kAhead : State::kBehind;
  }
  observe(now.wall_ms - uint64_t(error_ms), now.monotonic_us);
  if (verdict_ != Verdict::kConfirmed) verdict_ = compare_hlc(peers, drift_ms, now.monotonic_us);
  return before != std::tuple(state_, cluster_offset_ms_, verdict_);
}

}  // namespace vordb::cluster
