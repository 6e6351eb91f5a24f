// Checks the history of one counter in a strict bucket (W + R > N). A value that is read must equal
// a base, plus all increments that are certainly ordered between the base and the read, plus some
// subset of the increments that may be: concurrent ones and those with an unknown outcome. A base
// is the initial state, a reset, an expiry, or a value read while no mutation was in flight.
//
// A reset clears each replica's share separately. In a cluster, a concurrent read may therefore see
// some shares before the reset and others after it, so any subset of the affected increments may be
// missing.
//
// If every explanation of a read includes an increment, that increment took effect. Later reads
// must include it too, even if it was never acknowledged.
//
// The check is sound: it never rejects a valid history. It is exact for a read that overlaps no
// mutation, because such a read fixes all earlier outcomes. With more than kMaxSubset uncertain
// increments, only the range of their sums is checked.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/checkers/call.h"

namespace vordb::sim {

class CounterModel {
 public:
  static constexpr size_t kMaxSubset = 14;

  void on_add_begin(uint64_t call, int64_t amount, Step begin);
  void on_reset_begin(uint64_t call, Step begin);
  // An increment may find the counter expired and purge it first. The purge ends with the
  // increment, or is cancelled if the counter cannot have expired.
  void on_purge_begin(uint64_t call, Step begin);
  void cancel_purge(uint64_t call);
  void on_acknowledged(uint64_t call, Span span);
  // The call had no effect and never will. Returns false if a read has already included it.
  bool on_rejected(uint64_t call);
  // The call is no longer queued anywhere. If it is a reset, it clears no increment that began
  // after `end`, but its effect may become visible later.
  void on_drained(uint64_t call, Step end);
  void on_indeterminate(uint64_t call, Step end);  // it took effect by `end`, or never

  // The counter was cleared within `span` without a call, such as by expiry; possibly, unless
  // `is_certain`.
  void on_cleared(Span span, bool is_certain);

  // Check a read that returned `value` or found no counter, and record it if it is consistent with
  // the history. With `allow_partial_reset`, a concurrent reset may be partly visible.
  bool check_read(int64_t value, Span span, bool allow_partial_reset = false);
  bool check_absent(Span span);

  bool may_be_present(Span span) const;
  bool may_be_absent(Span span) const;

  void prune_before(Step horizon);  // discards history that no call since `horizon` needs

  // Whether the latest certain change left the counter present, and no reset can have followed.
  bool is_known_present() const;
  // Whether the latest certain change is a reset, and no increment can have followed.
  bool is_known_absent() const;
  bool has_unknown_outcome() const;

  size_t size() const { return adds_.size() + bases_.size(); }

 private:
  struct Add {
    uint64_t call;
    Step begin;
    Step end;
    int64_t amount;
    bool is_certain;  // known to have taken effect
    bool has_ended;
    bool was_observed = false;  // included in a read
  };
  struct Base {
    uint64_t call;
    Step begin;
    Step end;
    int64_t value;
    bool exists;
    bool is_certain;
    bool has_ended;
    bool may_appear_late = false;  // its scope is fixed, but it may become visible later
    bool is_purge = false;         // the implicit purge of an expired counter before an increment
  };
  struct IncrementSums {
    __int128 required_sum = 0;
    bool has_required = false;
    std::vector<int64_t> optional_amounts;
    std::vector<uint64_t> calls;  // the call of each optional amount
  };

  bool is_usable(const Base& base, Span span) const;
  IncrementSums sums_after(const Base& base, Span span) const;
  bool fits_partial_reset(int64_t value, Span span) const;
  static bool can_reach(const IncrementSums& sums, __int128 target, bool needs_increment);
  void confirm_increments(int64_t value, Span span);
  void record_base(int64_t value, bool exists, Span span);
  void compact();

  std::vector<Add> adds_;
  std::vector<Base> bases_{{0, 0, 0, 0, false, true, true}};
  Step horizon_ = 0;
  size_t compaction_threshold_ = 24;
};

}  // namespace vordb::sim
