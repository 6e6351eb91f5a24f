#include "sim/checkers/weak_register.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::sim {

void WeakRegister::on_begin(uint64_t call, bool value, Step) {
  // Usually appends, but a pipelined call may get its ID some time before it begins.
  const auto at = std::upper_bound(writes_.begin(), writes_.end(), call,
                                   [](uint64_t id, const Write& write) { return id < write.call; });
  VORDB_ASSERT(at == writes_.begin() || (at - 1)->call != call, "call began twice");
  writes_.insert(at, {call, kNever, 0, UINT64_MAX, value, true, false, false});
  ++unrejected_;
  open_deletes_ += !value;
}

WeakRegister::Write* WeakRegister::find(uint64_t call) {
  const auto found =
      std::lower_bound(writes_.begin(), writes_.end(), call,
                       [](const Write& write, uint64_t id) { return write.call < id; });
  return found == writes_.end() || found->call != call ? nullptr : &*found;
}

void WeakRegister::close(Write& write, uint64_t low_ms, uint64_t high_ms) {
  write.low_ms = low_ms;
  write.high_ms = high_ms;
  if (!write.open) return;
  write.open = false;
  if (write.value) return;
  --open_deletes_;
  if (!write.rejected) deleted_ms_ = std::max(deleted_ms_, high_ms);
}

void WeakRegister::on_acknowledged(uint64_t call, Step end, uint64_t timestamp_ms) {
  Write* write = find(call);
  VORDB_ASSERT(write != nullptr, "acknowledged write never began");
  write->end = end;
  close(*write, timestamp_ms, timestamp_ms);
}

bool WeakRegister::on_rejected(uint64_t call) {
  Write* write = find(call);
  VORDB_ASSERT(write != nullptr, "rejected write never began");
  write->rejected = true;
  --unrejected_;
  close(*write, 0, 0);
  return !write->observed;
}

void WeakRegister::on_indeterminate(uint64_t call, uint64_t high_ms) {
  Write* write = find(call);
  VORDB_ASSERT(write != nullptr, "indeterminate write never began");
  close(*write, 0, high_ms);
}

WeakRegister::Verdict WeakRegister::read_value(uint64_t put, uint64_t floor_ms, uint64_t ttl_ms,
                                               ClockBounds now, bool drops_propagated) {
  Write* write = find(put);
  if (write == nullptr || !write->value || write->rejected) return Verdict::kNeverWritten;
  write->observed = true;
  if (drops_propagated && write->end < dropped_) return Verdict::kDropped;
  if (write->high_ms < floor_ms) return Verdict::kOlder;
  const bool expires = ttl_ms > 0 && write->high_ms < UINT64_MAX - ttl_ms;
  return expires && write->high_ms + ttl_ms < now.low_ms ? Verdict::kExpired : Verdict::kOk;
}

WeakRegister::Verdict WeakRegister::read_absent(uint64_t floor_ms, uint64_t ttl_ms,
                                                ClockBounds now) const {
  if (floor_ms == 0 || open_deletes_ > 0 || deleted_ms_ >= floor_ms) return Verdict::kOk;
  const bool expired = ttl_ms > 0 && floor_ms + ttl_ms <= now.high_ms;
  return expired ? Verdict::kOk : Verdict::kMissing;
}

uint64_t WeakRegister::timestamp_of(uint64_t call) const {
  const Write* write = find(call);
  return write == nullptr || write->end == kNever ? 0 : write->low_ms;
}

}  // namespace vordb::sim
