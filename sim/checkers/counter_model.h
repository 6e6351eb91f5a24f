// Checks the history of one counter in a bucket with overlapping quorums (W + R > N). See call.h
// for Step and Span; `call` is the ID of a client request.
//
// A *base* is a point at which the counter's value is known: the initial state, a reset (deletion),
// an expiry, or a read while no mutation was in flight. A read must return the value of a base,
// plus all increments known to be ordered between that base and the read, plus any subset of the
// *optional* increments. An increment is optional if it is concurrent with the base or the read, or
// if its outcome is unknown.
//
// A reset clears each replica's subtotal separately. In a cluster, a concurrent read may
// therefore see some subtotals before the reset and others after it, so any subset of the affected
// increments may be missing.
//
// If a read's value cannot be reached without a given increment, the increment must have taken
// effect. Later reads must then include the increment, even if it was never acknowledged.
//
// The check never rejects a valid history. It is exact for a read that overlaps no mutation,
// because such a read determines all earlier outcomes. With more than kMaxOptionalIncrements
// optional increments, the model checks only that the value is between the lowest and highest
// possible sums.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/checkers/call.h"

namespace vordb::sim {

class CounterModel {
 public:
  static constexpr size_t kMaxOptionalIncrements = 14;

  void on_add_begin(uint64_t call, int64_t amount, Step begin);
  void on_reset_begin(uint64_t call, Step begin);
  // Records that the increment `call` may find the counter expired and purge (clear) it first. Call
  // cancel_purge() if it turns out that the counter cannot have expired.
  void on_purge_begin(uint64_t call, Step begin);
  void cancel_purge(uint64_t call);
  void on_acknowledged(uint64_t call, Span span);
  // Records that the call had no effect. Returns false if a read has already included its amount.
  bool on_rejected(uint64_t call);
  // Records that an unanswered call is no longer queued on any node. A reset then cannot clear
  // increments that began after `end`, although the reset may become visible later.
  void on_no_longer_queued(uint64_t call, Step end);
  void on_indeterminate(uint64_t call, Step end);  // took effect by `end`, or never will

  // Records that the counter was cleared within `span` without a call, for example by expiry. If
  // `is_certain` is false, the counter may or may not have been cleared.
  void on_cleared(Span span, bool is_certain);

  // Returns true if a read of `value` is consistent with the history, and if so records the read.
  // If `allow_partial_reset` is true, a concurrent reset may be partly visible.
  bool check_read(int64_t value, Span span, bool allow_partial_reset = false);
  // Like check_read(), for a read that found no counter.
  bool check_absent(Span span);

  // Returns true if a read within `span` may find the counter.
  bool may_be_present(Span span) const;
  // Returns true if a read within `span` may find no counter.
  bool may_be_absent(Span span) const;

  void prune_before(Step horizon);  // discards history that no call since `horizon` needs

  // Returns true if the counter is known to have existed and no reset can have followed.
  bool is_known_present() const;
  // Returns true if the counter is known to have been cleared and no increment can have followed.
  bool is_known_absent() const;
  // Returns true if some finished increment may or may not have taken effect.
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
    bool may_appear_late = false;  // an unanswered reset that ran by `end` but may show up later
    bool is_purge = false;         // the implicit purge of an expired counter before an increment
  };
  struct IncrementSums {
    __int128 required_sum = 0;
    bool has_required = false;
    std::vector<int64_t> optional_amounts;
    std::vector<uint64_t> calls;  // the call of each optional amount
  };

  // Whether a read within `span` may build on `base`, that is, no later base supersedes it.
  bool is_usable(const Base& base, Span span) const;
  IncrementSums sums_after(const Base& base, Span span) const;
  bool fits_partial_reset(int64_t value, Span span) const;
  // Returns true if the required sum plus some subset of the optional amounts equals `target`. With
  // `needs_increment`, at least one increment must be included.
  static bool can_reach(const IncrementSums& sums, __int128 target, bool needs_increment);
  void confirm_increments(int64_t value, Span span);  // marks increments that the read proves
  void record_base(int64_t value, bool exists, Span span);
  void compact();

  std::vector<Add> adds_;
  std::vector<Base> bases_{{0, 0, 0, 0, false, true, true}};
  Step horizon_ = 0;  // see prune_before()
  size_t compaction_threshold_ = 24;
};

}  // namespace vordb::sim
