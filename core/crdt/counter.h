// The PN-counter (pn_counter). It has one entry per replica ID, which holds cumulative totals of
// increments (p) and decrements (n) that only this replica and its successors raise. Any owner may
// reset the counter by raising each entry's baseline, the amount that reads subtract, to the totals
// that it has observed. The baseline is stored separately from the totals (D13), so a concurrent
// increment survives the reset and an observed one does not reappear.
//
// An entry that was dropped and is written again starts a new counter epoch, with totals from zero.
// A baseline applies only to the totals of its own counter epoch.
#pragma once

#include <cstdint>

#include "core/crdt/entry.h"
#include "core/crdt/number.h"
#include "core/crdt/vnode_clock.h"

namespace vordb::crdt {

// Returns the delta that adds (p, n) to the totals of `dot`'s replica. `dot` is the mutation's ID.
// If the entry has no totals, this starts a new counter epoch.
Entry counter_add(const Entry& current, const Dot& dot, Number p, Number n);

// Returns the delta that resets the totals in `current`. It equals `current` if the reset is a
// no-op and can be skipped.
Entry counter_reset(const Entry& current, Hlc hlc);

// An entry's contribution to the counter: its totals minus its baseline.
struct CounterSubtotal {
  CounterTotal p = 0;
  CounterTotal n = 0;
};
CounterSubtotal counter_subtotal(const Entry& entry);

// Whether the entry has increments or decrements that no reset has observed.
inline bool is_counter_present(const Entry& entry) {
  const CounterSubtotal subtotal = counter_subtotal(entry);
  return subtotal.p != 0 || subtotal.n != 0;
}

// Whether the entry is fully reset and every owner has merged the reset. `global_stable` is the
// timestamp up to which all owners have merged all mutations.
bool can_drop_counter(const Entry& entry, Hlc global_stable);

// The exact sum of several entries' subtotals. Reads saturate at the limits of int64, and
// increments that would exceed them are rejected.
class CounterSum {
 public:
  void add(const Entry& entry);
  void add(CounterTotal p, CounterTotal n) {
    sum_ += static_cast<__int128>(p) - static_cast<__int128>(n);
  }
  bool fits_int64() const { return sum_ >= INT64_MIN && sum_ <= INT64_MAX; }
  int64_t saturated_value() const;

 private:
  __int128 sum_ = 0;
};

// The largest total. It allows 2^33 maximal increments per replica and counter epoch, and the sum
// of 2^31 such totals cannot overflow.
inline constexpr CounterTotal kMaxCounterTotal = (CounterTotal{1} << 96) - 1;

// Whether `writer` may add to this entry, which an earlier generation of it has created. It needs
// the final totals of those generations, so they must be sealed (D13).
bool can_continue_counter(const Entry& entry, const ReplicaId& writer,
                          bool are_predecessors_sealed);

}  // namespace vordb::crdt
