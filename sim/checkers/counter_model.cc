#include "sim/checkers/counter_model.h"

#include <algorithm>
#include <bit>

namespace vordb::sim {

namespace {
constexpr size_t kCompactAddsAbove = 24;
}

void CounterModel::on_add_begin(uint64_t call, int64_t amount, Step begin) {
  adds_.push_back({call, begin, kNever, amount, false, false, false});
}

void CounterModel::on_reset_begin(uint64_t call, Step begin) {
  bases_.push_back({call, begin, kNever, 0, false, false, false});
}

void CounterModel::on_purge_begin(uint64_t call, Step begin) {
  Base base{call, begin, kNever, 0, false, false, false};
  base.is_purge = true;
  bases_.push_back(base);
}

void CounterModel::cancel_purge(uint64_t call) {
  std::erase_if(bases_, [call](const Base& base) { return base.call == call && base.is_purge; });
}

void CounterModel::on_acknowledged(uint64_t call, Span span) {
  const auto settle = [&](auto& list) {
    for (auto& item : list) {
      if (item.call != call || item.has_ended) continue;
      item.end = std::min(item.end, span.end);
      item.is_certain = item.has_ended = true;
    }
  };
  settle(adds_);
  settle(bases_);
  for (Base& base : bases_) {
    if (base.call == call && base.is_purge) base.is_certain = false;
  }
  compact();
}

bool CounterModel::on_rejected(uint64_t call) {
  const bool observed = std::any_of(adds_.begin(), adds_.end(), [call](const Add& add) {
    return add.call == call && add.was_observed;
  });
  std::erase_if(adds_, [call](const Add& add) { return add.call == call && !add.has_ended; });
  std::erase_if(bases_, [call](const Base& base) { return base.call == call && !base.has_ended; });
  return !observed;
}

void CounterModel::on_indeterminate(uint64_t call, Step end) {
  const auto settle = [&](auto& list) {
    for (auto& item : list) {
      if (item.call != call || item.has_ended) continue;
      item.end = std::min(item.end, end);
      item.has_ended = true;
    }
  };
  settle(adds_);
  settle(bases_);
  for (Base& base : bases_) {
    if (base.call == call) base.may_appear_late = false;
  }
  compact();
}

void CounterModel::on_no_longer_queued(uint64_t call, Step end) {
  for (Base& base : bases_) {
    if (base.call != call || base.has_ended) continue;
    base.end = end;
    base.has_ended = base.may_appear_late = true;
  }
  compact();
}

void CounterModel::on_cleared(Span span, bool is_certain) {
  bases_.push_back({0, span.begin, span.end, 0, false, is_certain, true});
  compact();
}

bool CounterModel::is_usable(const Base& base, Span span) const {
  if (base.begin > span.end) return false;
  return std::none_of(bases_.begin(), bases_.end(), [&](const Base& other) {
    return other.is_certain && other.begin > base.end && other.end < span.begin;
  });
}

CounterModel::IncrementSums CounterModel::sums_after(const Base& base, Span span) const {
  IncrementSums sums;
  for (const Add& add : adds_) {
    if (add.begin >= span.end || add.end < base.begin) continue;
    if (add.is_certain && add.begin > base.end && add.end < span.begin) {
      sums.required_sum += add.amount;
      sums.has_required = true;
    } else {
      sums.optional_amounts.push_back(add.amount);
      sums.calls.push_back(add.call);
    }
  }
  return sums;
}

bool CounterModel::can_reach(const IncrementSums& sums, __int128 target, bool needs_increment) {
  __int128 low = sums.required_sum, high = sums.required_sum;
  for (const int64_t amount : sums.optional_amounts) (amount < 0 ? low : high) += amount;
  if (target < low || target > high) return false;
  const bool has_increment = !needs_increment || sums.has_required;
  if (sums.optional_amounts.size() > kMaxOptionalIncrements)
    return has_increment || !sums.optional_amounts.empty();
  __int128 sum = sums.required_sum;
  if (sum == target && has_increment) return true;
  // Gray code: each step flips one member of the subset.
  uint32_t chosen = 0;
  for (uint32_t i = 1; i < (1u << sums.optional_amounts.size()); ++i) {
    const int flip = std::countr_zero(i);
    chosen ^= 1u << flip;
    sum += (chosen >> flip & 1) ? sums.optional_amounts[size_t(flip)]
                                : -__int128{sums.optional_amounts[size_t(flip)]};
    if (sum == target && (has_increment || chosen != 0)) return true;
  }
  return false;
}

bool CounterModel::fits_partial_reset(int64_t value, Span span) const {
  const bool overlaps_reset = std::any_of(bases_.begin(), bases_.end(), [&](const Base& base) {
    const bool complete = base.is_certain && base.end < span.begin;
    return base.call != 0 && !base.is_purge && !complete && is_usable(base, span);
  });
  if (!overlaps_reset) return false;
  return std::any_of(bases_.begin(), bases_.end(), [&](const Base& base) {
    if (!is_usable(base, span)) return false;
    // The per-replica shares of a nonzero base are unknown, so any value is accepted.
    if (base.value != 0) return true;
    IncrementSums sums;
    for (const Add& add : adds_) {
      if (add.begin < span.end && add.end >= base.begin)
        sums.optional_amounts.push_back(add.amount);
    }
    return can_reach(sums, value, !base.exists);
  });
}

bool CounterModel::check_read(int64_t value, Span span, bool allow_partial_reset) {
  for (const Base& base : bases_) {
    if (!is_usable(base, span)) continue;
    if (can_reach(sums_after(base, span), __int128{value} - base.value, !base.exists)) {
      if (!allow_partial_reset || !fits_partial_reset(value, span)) confirm_increments(value, span);
      record_base(value, true, span);
      return true;
    }
  }
  return allow_partial_reset && fits_partial_reset(value, span);
}

// Marks as certain the increments that every explanation of the read includes.
void CounterModel::confirm_increments(int64_t value, Span span) {
  const auto open = [&](const Add& add) { return !add.is_certain && add.begin < span.end; };
  if (std::none_of(adds_.begin(), adds_.end(), open)) return;
  std::vector<uint64_t> common;
  bool any = false;
  for (const Base& base : bases_) {
    if (!is_usable(base, span)) continue;
    const IncrementSums sums = sums_after(base, span);
    if (sums.optional_amounts.size() > kMaxOptionalIncrements) return;
    const __int128 target = __int128{value} - base.value;
    __int128 sum = sums.required_sum;
    uint32_t chosen = 0, always = UINT32_MAX;
    bool explains = false;
    for (uint32_t i = 0; i < (1u << sums.optional_amounts.size()); ++i) {
      if (i > 0) {
        const size_t flip = size_t(std::countr_zero(i));
        chosen ^= 1u << flip;
        sum += (chosen >> flip & 1) ? sums.optional_amounts[flip]
                                    : -__int128{sums.optional_amounts[flip]};
      }
      if (sum != target || (chosen == 0 && !base.exists && !sums.has_required)) continue;
      always &= chosen;
      explains = true;
    }
    if (!explains) continue;
    std::vector<uint64_t> counted;
    for (size_t i = 0; i < sums.calls.size(); ++i) {
      if ((always >> i & 1) != 0 && (!any || std::ranges::contains(common, sums.calls[i])))
        counted.push_back(sums.calls[i]);
    }
    common = std::move(counted);
    any = true;
    if (common.empty()) return;
  }
  for (Add& add : adds_) {
    if (!std::ranges::contains(common, add.call)) continue;
    add.is_certain = add.was_observed = true;
    add.end = std::min(add.end, span.end);
  }
}

bool CounterModel::check_absent(Span span) {
  if (!may_be_absent(span)) return false;
  record_base(0, false, span);
  return true;
}

bool CounterModel::may_be_absent(Span span) const {
  return std::any_of(bases_.begin(), bases_.end(), [&](const Base& base) {
    return !base.exists && is_usable(base, span) && !sums_after(base, span).has_required;
  });
}

bool CounterModel::may_be_present(Span span) const {
  return std::any_of(bases_.begin(), bases_.end(), [&](const Base& base) {
    if (!is_usable(base, span)) return false;
    const IncrementSums sums = sums_after(base, span);
    return base.exists || sums.has_required || !sums.optional_amounts.empty();
  });
}

void CounterModel::record_base(int64_t value, bool exists, Span span) {
  const auto disjoint = [&](const auto& item) {
    return item.end < span.begin || item.begin > span.end;
  };
  const auto late = [](const Base& base) { return base.may_appear_late; };
  if (!std::all_of(adds_.begin(), adds_.end(), disjoint) ||
      !std::all_of(bases_.begin(), bases_.end(), disjoint) ||
      std::any_of(bases_.begin(), bases_.end(), late))
    return;
  Step newest = 0;
  for (const Base& base : bases_) {
    if (base.is_certain) newest = std::max(newest, base.begin);
  }
  const auto before = [&](const auto& item) { return item.end <= newest; };
  const auto known = [&](const Base& base) { return base.is_certain || before(base); };
  // Nothing has changed since the last base, so another one would be redundant.
  if (std::all_of(adds_.begin(), adds_.end(), before) &&
      std::all_of(bases_.begin(), bases_.end(), known))
    return;
  bases_.push_back({0, span.begin, span.end, value, exists, true, true});
  compact();
}

bool CounterModel::is_known_present() const {
  Step newest = 0;
  for (const Add& add : adds_) {
    if (add.is_certain) newest = std::max(newest, add.begin);
  }
  for (const Base& base : bases_) {
    if (base.exists && base.is_certain) newest = std::max(newest, base.begin);
  }
  return newest > 0 && std::none_of(bases_.begin(), bases_.end(), [&](const Base& base) {
           return !base.exists && base.end >= newest;
         });
}

bool CounterModel::is_known_absent() const {
  Step newest = 0;
  for (const Base& base : bases_) {
    if (!base.exists && base.is_certain) newest = std::max(newest, base.begin);
  }
  return newest > 0 &&
         std::none_of(adds_.begin(), adds_.end(),
                      [&](const Add& add) { return add.end >= newest; }) &&
         std::none_of(bases_.begin(), bases_.end(),
                      [&](const Base& base) { return base.exists && base.end >= newest; });
}

bool CounterModel::has_unknown_outcome() const {
  return std::any_of(adds_.begin(), adds_.end(),
                     [](const Add& add) { return add.has_ended && !add.is_certain; });
}

void CounterModel::prune_before(Step horizon) { horizon_ = std::max(horizon_, horizon); }

void CounterModel::compact() {
  if (size() <= compaction_threshold_) return;
  // Drop the bases that a later certain base supersedes for all future reads, and the increments
  // that matter only to them.
  const std::vector<Base> all = bases_;
  std::erase_if(bases_, [&](const Base& base) {
    return base.has_ended && std::any_of(all.begin(), all.end(), [&](const Base& other) {
             return other.is_certain && other.begin > base.end && other.end < horizon_;
           });
  });
  Step first = kNever;
  for (const Base& base : bases_) first = std::min(first, base.begin);
  std::erase_if(adds_, [&](const Add& add) { return add.has_ended && add.end < first; });
  // Fold into every base the certain increments that follow all bases and precede the horizon.
  Step last = 0;
  for (const Base& base : bases_) last = std::max(last, base.end);
  std::erase_if(adds_, [&](const Add& add) {
    if (!add.is_certain || add.begin <= last || add.end >= horizon_) return false;
    for (Base& base : bases_) {
      base.value += add.amount;
      base.exists = true;
    }
    return true;
  });
  compaction_threshold_ = std::max(kCompactAddsAbove, 2 * size());
}

}  // namespace vordb::sim
