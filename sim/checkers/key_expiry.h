// Tells the checkers of sets and counters whether a key with a TTL may have, or must have, expired.
//
// Each mutation renews the key: it moves the expiry time to the mutation's hybrid logical clock
// timestamp plus the TTL. A client learns that timestamp only from the response, so the checker
// knows only an earliest and a latest possible expiry time. In this file, `call` is the ID of a
// client request, a Step is an event number, and a Span is a range of steps (see call.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "sim/checkers/call.h"

namespace vordb::sim {

class KeyExpiry {
 public:
  // Records a mutation that is known to have set the expiry time within [`low_ms`, `high_ms`].
  void on_renewal(Span span, uint64_t low_ms, uint64_t high_ms) {
    earliest_expiry_ms_ = std::max(earliest_expiry_ms_, low_ms);
    latest_expiry_ms_ = std::max(latest_expiry_ms_, high_ms);
    last_renewal_step_ = std::max(last_renewal_step_, span.end);
  }
  // Records a mutation that may have extended the expiry time, up to `high_ms`.
  void on_possible_renewal(Step end, uint64_t high_ms) {
    latest_expiry_ms_ = std::max(latest_expiry_ms_, high_ms);
    last_renewal_step_ = std::max(last_renewal_step_, end);
  }
  // Records a mutation with an unknown outcome that can no longer execute after `end`.
  void on_unknown_outcome(uint64_t call, Step end, uint64_t high_ms) {
    on_mutation_end(call);
    on_possible_renewal(end, high_ms);
  }
  // Records that a client has sent a mutation. It is in flight until on_mutation_end().
  void on_mutation_begin(uint64_t call) {
    in_flight_.push_back({call, earliest_expiry_ms_, std::nullopt});
  }
  // Like on_mutation_begin(), for a key for which is_certainly_expired() is true.
  void on_mutation_begin_after_expiry(uint64_t call, Step begin) {
    in_flight_.push_back({call, earliest_expiry_ms_, Span{last_renewal_step_ + 1, begin}});
  }
  // Records that the mutation is no longer in flight. If it began on an expired key, returns the
  // steps during which the old contents were cleared. Use the result only if the call was
  // acknowledged: otherwise the node may not have persisted its timestamp, so the old contents can
  // reappear after a clock rollback.
  std::optional<Span> on_mutation_end(uint64_t call) {
    const auto at = find(call);
    if (at == in_flight_.end()) return std::nullopt;
    const std::optional<Span> clear_span = at->clear_span;
    in_flight_.erase(at);
    return clear_span;
  }

  // Returns true if the latest possible expiry time has passed and no mutation is in flight.
  bool is_certainly_expired(ClockBounds now) const {
    return last_renewal_step_ > 0 && in_flight_.empty() && last_renewal_step_ != kNever &&
           latest_expiry_ms_ < now.low_ms;
  }
  // Returns true if the key may have been written (including by in-flight writes) and its earliest
  // expiry time may have passed.
  bool may_have_expired(ClockBounds now) const {
    return (last_renewal_step_ > 0 || !in_flight_.empty()) && earliest_expiry_ms_ <= now.high_ms;
  }
  // Returns true if the in-flight mutation `call` may have found the key expired. Ignores renewals
  // since the call began, because they may be ordered after the call.
  bool may_have_found_expired(uint64_t call, ClockBounds now) const {
    const auto at = find(call);
    return (last_renewal_step_ > 0 || in_flight_.size() > 1) && at != in_flight_.end() &&
           at->earliest_expiry_ms <= now.high_ms;
  }

  // Returns true if a renewal is concurrent with `read`. The read quorum may then find the key
  // expired while another owner has already renewed it, so later reads may see the key again.
  bool has_concurrent_renewal(Span read) const {
    return !in_flight_.empty() || last_renewal_step_ >= read.begin;
  }

  // The last step at which a mutation may have renewed the key.
  Step last_renewal_step() const { return last_renewal_step_; }

 private:
  struct InFlightMutation {
    uint64_t call;
    uint64_t earliest_expiry_ms;     // as known when the call began
    std::optional<Span> clear_span;  // the result of on_mutation_end()
  };

  std::vector<InFlightMutation>::const_iterator find(uint64_t call) const {
    return std::find_if(in_flight_.begin(), in_flight_.end(),
                        [call](const InFlightMutation& mutation) { return mutation.call == call; });
  }

  std::vector<InFlightMutation> in_flight_;
  uint64_t earliest_expiry_ms_ = 0;  // the key cannot expire before this time
  uint64_t latest_expiry_ms_ = 0;    // no finished mutation can have set a later expiry time
  Step last_renewal_step_ = 0;       // 0 if no finished mutation can have written the key
};

}  // namespace vordb::sim
