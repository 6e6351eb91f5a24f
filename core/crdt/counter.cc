#include "core/crdt/counter.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::crdt {

namespace {

const LiveDot* newest(const Entry& entry) {
  return entry.live.empty() ? nullptr : &entry.live.back();
}

}  // namespace

Entry counter_add(const Entry& current, const Dot& dot, Number p, Number n) {
  Entry delta;
  delta.context = current.full_context();
  delta.baseline = current.baseline;
  Payload payload;
  if (const LiveDot* last = newest(current)) {
    payload = last->payload;
  } else {
    payload.counter_epoch = dot.counter;
  }
  payload.p += p;
  payload.n += n;
  VORDB_SLOW_ASSERT(payload.p <= kMaxCounterTotal && payload.n <= kMaxCounterTotal,
                    "an update that overflows a total must have been rejected");
  delta.live.push_back(LiveDot{dot, payload});
  return delta;
}

Entry counter_reset(const Entry& current, Hlc hlc) {
  Entry delta = current;
  if (!is_counter_present(current)) return delta;
  const Payload& totals = newest(current)->payload;
  delta.baseline =
      Baseline{totals.counter_epoch, totals.p, totals.n, std::max(hlc, current.baseline.reset_hlc)};
  return delta;
}

CounterSubtotal counter_subtotal(const Entry& entry) {
  const LiveDot* last = newest(entry);
  if (!last) return {};
  const Payload& totals = last->payload;
  if (entry.baseline.counter_epoch != totals.counter_epoch) return {totals.p, totals.n};
  // A baseline never exceeds the totals that it observed. Smaller totals are an older state whose
  // update is still in flight.
  return {totals.p - std::min(totals.p, entry.baseline.p),
          totals.n - std::min(totals.n, entry.baseline.n)};
}

bool can_drop_counter(const Entry& entry, Hlc global_stable) {
  return !entry.live.empty() && !is_counter_present(entry) &&
         entry.baseline.reset_hlc < global_stable;
}

// An entry that was reset may be dropped at any time, and only its creator can start a new epoch.
bool can_continue_counter(const Entry& entry, const ReplicaId& writer,
                          bool are_predecessors_sealed) {
  if (!are_predecessors_sealed || !is_counter_present(entry)) return false;
  const ReplicaId& last = newest(entry)->dot.replica;
  return last.node == writer.node && last.incarnation == writer.incarnation && last <= writer;
}

void CounterSum::add(const Entry& entry) {
  const CounterSubtotal subtotal = counter_subtotal(entry);
  add(subtotal.p, subtotal.n);
}

int64_t CounterSum::saturated_value() const {
  return sum_ > INT64_MAX ? INT64_MAX : sum_ < INT64_MIN ? INT64_MIN : int64_t(sum_);
}

}  // namespace vordb::crdt
