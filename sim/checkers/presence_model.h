// Checks the history of one item that is either present or absent, such as a set element or a
// bucket. Writes and observations are given as spans of simulation steps, and each observation must
// be consistent with a linearizable order.
//
// An observation is valid if there is a *candidate* (a write of the observed state) and no
// *evidence* (a write or observation of the opposite state) must be ordered between the candidate
// and the observation. A write with an unknown outcome is a candidate but never evidence. The check
// never rejects a valid history. It compares only pairs of calls, so it may miss a violation that
// involves three concurrent calls.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/checkers/call.h"

namespace vordb::sim {

class PresenceModel {
 public:
  // The item is initially absent.
  PresenceModel();

  // Records the start of a write of the state `present`. Until the write ends, it may take effect
  // at any step from `begin` on.
  void on_begin(uint64_t call, bool present, Step begin);

  // Records that the write took effect within `span`. A removal with a causal context removes only
  // the adds that the context covers; for such a removal, `scope` is the span of the call that
  // returned the context. For all other writes, `scope` equals `span`.
  void on_acknowledged(uint64_t call, Span span, Span scope);
  void on_acknowledged(uint64_t call, Span span) { on_acknowledged(call, span, span); }

  // The write had no effect and never will.
  void on_rejected(uint64_t call);

  // Records that an unanswered call is no longer queued on any node. A removal then cannot remove
  // adds that began after `end`, although the removal may become visible later.
  void on_no_longer_queued(uint64_t call, Step end);

  // Records that the write either took effect by step `end` or never will.
  void on_indeterminate(uint64_t call, Step end);

  // Records that the item was removed within `span` without a call, for example by expiry. If
  // `is_certain` is false, the item may or may not have been removed.
  void on_cleared(Span span, bool is_certain);

  // Returns true if a read within `span` may observe the state `present`.
  bool may_observe(bool present, Span span) const;
  // Like may_observe(), but also records the observation.
  bool observe(bool present, Span span);

  // Allows old history to be discarded. No call in flight may have begun before `horizon`.
  void prune_before(Step horizon);

  // Returns true if the item is known to have been in state `present` and no write of the opposite
  // state can have followed.
  bool is_known_state(bool present) const;

  bool has_write_in_flight() const;

  size_t size() const;

 private:
  struct Candidate {
    uint64_t call;
    Step begin;
    Step end;        // the latest step at which the write can take effect
    Step scope_end;  // writes that began after this step are not overwritten
    bool has_ended;
  };
  struct Evidence {
    Step begin;
    Step end;
  };

  // Returns the latest `begin` among the entries of `list` that ended before `step`.
  static Step latest_begin(const std::vector<Evidence>& list, Step step);
  // Replaces all entries of `list` that ended before `horizon` with one equivalent entry.
  static void merge_before(std::vector<Evidence>& list, Step horizon);
  Candidate* find(uint64_t call, bool& present);
  void compact();

  // Index 0: absent, 1: present.
  std::vector<Candidate> candidates_[2];
  std::vector<Evidence> writes_[2];
  std::vector<Evidence> observations_[2];
  Step horizon_ = 0;  // see prune_before()
};

}  // namespace vordb::sim
