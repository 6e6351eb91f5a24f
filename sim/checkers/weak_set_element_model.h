// Checks the history of one set element in a weak bucket (W + R <= N), where reads may be stale.
// The set is add-wins: an acknowledged add must survive unless a remove may have observed the add.
// The add must disappear if a remove is known to have observed it.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/checkers/call.h"
#include "sim/checkers/running_max.h"

namespace vordb::sim {

class WeakSetElementModel {
 public:
  // An acknowledged add. Adds are ordered by `begin`, because a later add survives more removes.
  struct Add {
    Step begin = 0;
    uint64_t timestamp_ms = 0;
    bool operator<(const Add& other) const { return begin < other.begin; }
  };

  void on_begin(uint64_t call, bool is_add, Step begin);
  // `node` is the node that executed the call, or kNodeUnknown; `nodes` is the number of nodes. A
  // remove does not affect adds that began after `scope_end`. `is_retained` is false if the add may
  // have been lost with a dropped bucket or a lost disk.
  void on_acknowledged(uint64_t call, bool is_add, Span span, Step scope_end, uint32_t node,
                       uint32_t nodes, uint64_t timestamp_ms, bool is_retained);
  void on_rejected(uint64_t call, bool is_add);
  void on_no_longer_queued(uint64_t call, bool is_add,
                           Step end);  // no response, but no longer queued
  void on_indeterminate(uint64_t call, bool is_add, Step end);
  // The bucket was dropped: the adds acknowledged before `begin` no longer exist.
  void on_dropped(Step begin);
  // The adds acknowledged so far may have been lost.
  void on_possible_loss();

  // Returns the latest add acknowledged before `begin`.
  Add added_before(Step begin) const { return acked_adds_.max_before(begin); }
  // Same as above, but considers only the adds that `node` executed.
  Add added_before(Step begin, uint32_t node) const;

  // Returns true if the element may have been removed or may have expired since `required_add`. A
  // `ttl_ms` of 0 means that elements do not expire.
  bool may_be_missing(const Add& required_add, uint64_t ttl_ms, ClockBounds now) const;
  // Returns true if any add was issued and not rejected.
  bool may_be_present() const { return unrejected_adds_ > 0; }
  // Returns true if the element may be present after all writes have propagated.
  bool may_be_present_at_end() const;
  // Returns true if a read through `node` that began at `begin` may return the element.
  bool may_be_present(Step begin, uint32_t node) const;
  // Returns true if any remove may have taken effect and is no longer in flight.
  bool was_ever_removed() const { return last_remove_end_ > 0; }
  // Returns true if `node` acknowledged a remove before `begin`.
  bool was_removed_before(Step begin, uint32_t node) const {
    return node < nodes_.size() && nodes_[node].remove_steps.max_before(begin) > 0;
  }
  // Whether a bucket drop removed all adds.
  bool is_certainly_dropped() const {
    return last_drop_step_ > 0 && last_add_end_ < last_drop_step_;
  }

  void prune_before(Step horizon);  // discards history that no call since `horizon` needs

 private:
  struct Node {
    RunningMax<Add> acked_adds;
    RunningMax<Step> remove_steps;  // begin steps of the removes that the node executed
    Step last_add_end = 0;
    Step last_remove_begin = 0;
    uint32_t adds = 0;
  };

  bool end_remove(uint64_t call);

  RunningMax<Add> acked_adds_;
  std::vector<Node> nodes_;
  std::vector<uint64_t> removes_in_flight_;
  Step last_remove_end_ = 0;  // finished removes cannot affect adds that began later
  Step last_add_end_ = 0;     // latest end of an acknowledged or indeterminate add
  Step last_drop_step_ = 0;
  uint32_t unrejected_adds_ = 0;
  uint32_t attributed_adds_ = 0;  // acknowledged adds with a known executing node
  uint32_t adds_in_flight_ = 0;
};

}  // namespace vordb::sim
