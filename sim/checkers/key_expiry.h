// Tracks bounds on the expiry time of a set or counter in a bucket with a TTL. Each mutation renews
// the TTL from its HLC timestamp, which a client learns only from the response. Without a response,
// it is between the slowest wall clock and the highest time that any node can have reached.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "sim/checkers/call.h"

namespace vordb::sim {

class KeyExpiry {
 public:
  // Record a mutation that certainly or possibly moved the expiry into [`low_ms`, `high_ms`].
  void on_renewal(Span span, uint64_t low_ms, uint64_t high_ms) {
    low_ms_ = std::max(low_ms_, low_ms);
    possible_high_ms_ = std::max(possible_high_ms_, high_ms);
    last_renewal_step_ = std::max(last_renewal_step_, span.end);
  }
  void on_possible_renewal(Step end, uint64_t high_ms) {
    possible_high_ms_ = std::max(possible_high_ms_, high_ms);
    last_renewal_step_ = std::max(last_renewal_step_, end);
  }
  // Records a mutation with an unknown outcome that can no longer execute after `end`.
  void on_unknown_outcome(uint64_t call, Step end, uint64_t high_ms) {
    on_mutation_end(call);
    on_possible_renewal(end, high_ms);
  }
  void on_mutation_begin(uint64_t call) { in_flight_.push_back({call, low_ms_, std::nullopt}); }
  // Like on_mutation_begin(), for a key that has certainly expired.
  void on_mutation_begin_expired(uint64_t call, Step begin) {
    in_flight_.push_back({call, low_ms_, Span{last_renewal_step_ + 1, begin}});
  }
  // If the mutation began on an expired key, returns the span in which the old contents were
  // cleared. The result applies only if the call was acknowledged: a node that rejected it or
  // crashed has not exposed its time, and may return the old contents again after its clock is set
  // back.
  std::optional<Span> on_mutation_end(uint64_t call) {
    const auto at = find(call);
    if (at == in_flight_.end()) return std::nullopt;
    const std::optional<Span> clear_span = at->clear_span;
    in_flight_.erase(at);
    return clear_span;
  }

  // Whether every possible expiry time has passed and no mutation is in flight.
  bool is_certainly_expired(ClockBounds now) const {
    return last_renewal_step_ > 0 && in_flight_.empty() && last_renewal_step_ != kNever &&
           possible_high_ms_ < now.low_ms;
  }
  // Whether the key may have existed, if only through a mutation in flight, and may have expired.
  bool may_have_expired(ClockBounds now) const {
    return (last_renewal_step_ > 0 || !in_flight_.empty()) && low_ms_ <= now.high_ms;
  }
  // Whether the in-flight mutation `call` may have found the key expired. Ignores renewals since
  // the call began, because they may be ordered after it.
  bool may_have_found_expired(uint64_t call, ClockBounds now) const {
    const auto at = find(call);
    return (last_renewal_step_ > 0 || in_flight_.size() > 1) && at != in_flight_.end() &&
           at->low_ms <= now.high_ms;
  }

  // Whether a renewal is concurrent with `read`. A quorum may then find the key expired although
  // another owner has just renewed it, and the key reappears for later reads.
  bool has_concurrent_renewal(Span read) const {
    return !in_flight_.empty() || last_renewal_step_ >= read.begin;
  }

  // The last step at which a mutation may have renewed the key.
  Step last_renewal_step() const { return last_renewal_step_; }

 private:
  struct InFlightMutation {
    uint64_t call;
    uint64_t low_ms;                 // `low_ms_` when the call began
    std::optional<Span> clear_span;  // when the expired contents were cleared
  };

  std::vector<InFlightMutation>::const_iterator find(uint64_t call) const {
    return std::find_if(in_flight_.begin(), in_flight_.end(),
                        [call](const InFlightMutation& mutation) { return mutation.call == call; });
  }

  std::vector<InFlightMutation> in_flight_;
  uint64_t low_ms_ = 0;
  uint64_t possible_high_ms_ = 0;
  Step last_renewal_step_ = 0;
};

}  // namespace vordb::sim
