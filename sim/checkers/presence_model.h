// Checks the history of one item that is either present or absent, such as a set element or a
// bucket. Writes and observations are given as spans of simulation steps, and each observation must
// be consistent with a linearizable order.
//
// An observation needs a *candidate*, a write of the observed state, with no *evidence* of the
// opposite state certainly between the two. A write with an unknown outcome is a candidate but
// never evidence. The check is sound: it never rejects a valid history. It is not complete, because
// it compares only pairs and may miss a violation that involves three concurrent calls.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/checkers/call.h"

namespace vordb::sim {

class PresenceModel {
 public:
  // The item is initially absent.
  PresenceModel();

  // A write of the state `present` began. Until it ends, it may take effect at any later step.
  void on_begin(uint64_t call, bool present, Step begin);

  // The write took effect within `span`. A removal with a causal context affects only the adds that
  // the context covers, so `scope` is the span of the call that returned the context. Otherwise it
  // equals `span`.
  void on_acknowledged(uint64_t call, Span span, Span scope);
  void on_acknowledged(uint64_t call, Span span) { on_acknowledged(call, span, span); }

  // The write had no effect and never will.
  void on_rejected(uint64_t call);

  // The call is no longer queued anywhere. If it is a removal, it removes no add that began after
  // `end`, but its effect may become visible later.
  void on_drained(uint64_t call, Step end);

  // The write took effect up to step `end`, or never.
  void on_indeterminate(uint64_t call, Step end);

  // The item was removed within `span` without a call, such as by expiry; possibly, unless
  // `is_certain`.
  void on_cleared(Span span, bool is_certain);

  // Both return whether a read within `span` may observe `present`. observe() also records the
  // observation.
  bool may_observe(bool present, Span span) const;
  bool observe(bool present, Span span);

  // Allows old history to be discarded. No call in flight may have begun before `horizon`.
  void prune_before(Step horizon);

  // Whether the latest certain write or observation is of this state, and no opposite write can
  // have followed.
  bool is_known_state(bool present) const;

  bool has_write_in_flight() const;

  size_t size() const;

 private:
  struct Candidate {
    uint64_t call;
    Step begin;
    Step end;        // the latest step at which it can take effect
    Step scope_end;  // writes that began after this survive it
    bool has_ended;
  };
  struct Evidence {
    Step begin;
    Step end;
  };

  // Returns the latest `begin` among the entries of `list` that ended before `step`.
  static Step latest_begin(const std::vector<Evidence>& list, Step step);
  static void merge_before(std::vector<Evidence>& list, Step horizon);
  Candidate* find(uint64_t call, bool& present);
  void compact();

  // Index 0: absent, 1: present.
  std::vector<Candidate> candidates_[2];
  std::vector<Evidence> writes_[2];
  std::vector<Evidence> observations_[2];
  Step horizon_ = 0;
};

}  // namespace vordb::sim
