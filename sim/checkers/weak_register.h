// Checks the history of one register in a weak bucket (W + R <= N), where reads may be stale. The
// write with the later HLC timestamp wins, regardless of the order in which clients issued the
// writes. An acknowledgement includes that timestamp, so comparisons between acknowledged writes
// are exact under any clock skew.
//
// A write with an unknown outcome may have any timestamp up to ClockBounds::high_ms of its call.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/checkers/call.h"

namespace vordb::sim {

class WeakRegister {
 public:
  enum class Verdict : uint8_t {
    kOk,
    kNeverWritten,  // also if the write was rejected
    kStale,         // older than a write that the read must reflect
    kExpired,
    kMissing,  // not found, although a value must exist
    kDropped,  // written before its bucket was dropped
  };

  void on_begin(uint64_t call, bool is_put, Step begin);
  void on_acknowledged(uint64_t call, Step end, uint64_t timestamp_ms);
  // Returns false if a read has already returned the write.
  bool on_rejected(uint64_t call);
  void on_indeterminate(uint64_t call, uint64_t high_ms);
  // The bucket was dropped: the writes acknowledged before `begin` no longer exist.
  void on_dropped(Step begin) { last_drop_step_ = std::max(last_drop_step_, begin); }

  // Checks a read that returned the value of `put`. The read must reflect a write with a timestamp
  // of at least `min_timestamp_ms` (0 means no constraint). A `ttl_ms` of 0 means that values do
  // not expire. `drops_propagated` means that every node has applied all bucket drops.
  Verdict check_read(uint64_t put, uint64_t min_timestamp_ms, uint64_t ttl_ms, ClockBounds now,
                     bool drops_propagated);
  // Like check_read(), for a read that found no value.
  Verdict check_absent(uint64_t min_timestamp_ms, uint64_t ttl_ms, ClockBounds now) const;

  // Returns the timestamp of an acknowledged write, or 0 if it is unknown.
  uint64_t timestamp_of(uint64_t call) const;
  bool has_unrejected_write() const { return unrejected_writes_ > 0; }
  // Returns true if no delete can have a timestamp of `timestamp_ms` or later.
  bool is_after_all_deletes(uint64_t timestamp_ms) const {
    return deletes_in_flight_ == 0 && last_delete_ms_ < timestamp_ms;
  }

 private:
  struct Write {
    uint64_t call;
    Step end;         // kNever: not acknowledged
    uint64_t low_ms;  // bounds on its HLC timestamp
    uint64_t high_ms;
    bool is_put;
    bool is_in_flight;
    bool is_rejected;
    bool was_observed;
  };

  Write* find(uint64_t call);
  const Write* find(uint64_t call) const { return const_cast<WeakRegister*>(this)->find(call); }
  void end_write(Write& write, uint64_t low_ms, uint64_t high_ms);

  std::vector<Write> writes_;    // sorted by call
  uint64_t last_delete_ms_ = 0;  // upper bound on the timestamps of completed deletes
  uint32_t deletes_in_flight_ = 0;
  uint32_t unrejected_writes_ = 0;
  Step last_drop_step_ = 0;
};

}  // namespace vordb::sim
