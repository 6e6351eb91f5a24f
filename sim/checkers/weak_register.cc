#include "sim/checkers/weak_register.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::sim {

void WeakRegister::on_begin(uint64_t call, bool is_put, Step) {
  // Usually appends, but a pipelined call may get its ID some time before it begins.
  const auto at = std::upper_bound(writes_.begin(), writes_.end(), call,
                                   [](uint64_t id, const Write& write) { return id < write.call; });
  VORDB_ASSERT(at == writes_.begin() || (at - 1)->call != call, "call began twice");
  writes_.insert(at, {call, kNever, 0, UINT64_MAX, is_put, true, false, false});
  ++unrejected_writes_;
  deletes_in_flight_ += !is_put;
}

WeakRegister::Write* WeakRegister::find(uint64_t call) {
  const auto found =
      std::lower_bound(writes_.begin(), writes_.end(), call,
                       [](const Write& write, uint64_t id) { return write.call < id; });
  return found == writes_.end() || found->call != call ? nullptr : &*found;
}

void WeakRegister::end_write(Write& write, uint64_t low_ms, uint64_t high_ms) {
  write.low_ms = low_ms;
  write.high_ms = high_ms;
  if (!write.is_in_flight) return;
  write.is_in_flight = false;
  if (write.is_put) return;
  --deletes_in_flight_;
  if (!write.is_rejected) last_delete_ms_ = std::max(last_delete_ms_, high_ms);
}

void WeakRegister::on_acknowledged(uint64_t call, Step end, uint64_t timestamp_ms) {
  Write* write = find(call);
  VORDB_ASSERT(write != nullptr, "acknowledged write never began");
  write->end = end;
  end_write(*write, timestamp_ms, timestamp_ms);
}

bool WeakRegister::on_rejected(uint64_t call) {
  Write* write = find(call);
  VORDB_ASSERT(write != nullptr, "rejected write never began");
  write->is_rejected = true;
  --unrejected_writes_;
  end_write(*write, 0, 0);
  return !write->was_observed;
}

void WeakRegister::on_indeterminate(uint64_t call, uint64_t high_ms) {
  Write* write = find(call);
  VORDB_ASSERT(write != nullptr, "indeterminate write never began");
  end_write(*write, 0, high_ms);
}

WeakRegister::Verdict WeakRegister::check_read(uint64_t put, uint64_t min_timestamp_ms,
                                               uint64_t ttl_ms, ClockBounds now,
                                               bool drops_propagated) {
  Write* write = find(put);
  if (write == nullptr || !write->is_put || write->is_rejected) return Verdict::kNeverWritten;
  write->was_observed = true;
  if (drops_propagated && write->end < last_drop_step_) return Verdict::kDropped;
  if (write->high_ms < min_timestamp_ms) return Verdict::kStale;
  const bool expires = ttl_ms > 0 && write->high_ms < UINT64_MAX - ttl_ms;
  return expires && write->high_ms + ttl_ms < now.low_ms ? Verdict::kExpired : Verdict::kOk;
}

WeakRegister::Verdict WeakRegister::check_absent(uint64_t min_timestamp_ms, uint64_t ttl_ms,
                                                 ClockBounds now) const {
  if (min_timestamp_ms == 0 || deletes_in_flight_ > 0 || last_delete_ms_ >= min_timestamp_ms)
    return Verdict::kOk;
  const bool expired = ttl_ms > 0 && min_timestamp_ms + ttl_ms <= now.high_ms;
  return expired ? Verdict::kOk : Verdict::kMissing;
}

uint64_t WeakRegister::timestamp_of(uint64_t call) const {
  const Write* write = find(call);
  return write == nullptr || write->end == kNever ? 0 : write->low_ms;
}

}  // namespace vordb::sim
