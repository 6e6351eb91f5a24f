// Runs scrubs, which detect silent divergence by comparing hashes of this vnode's entries with
// those of the other owners, range by range (scrub_task.h).
//
// The initiator hashes one page of entries and its *vnode clock*, the set of merged mutations. The
// responder hashes the same range and replies with a verdict. Entries are comparable only under
// equal clocks and configurations (epochs). Even then, a read repair may have delivered a change
// early, so a difference is reported only after all owners have confirmed that clock. A scrub
// repairs nothing, because it cannot determine which owner is correct.
#pragma once

#include "core/vnode/common/component.h"
#include "core/vnode/scrub/scrub_progress.h"
#include "core/vnode/scrub/scrub_task.h"

namespace vordb::pb {
class ScrubRequest;
class ScrubResponse;
}  // namespace vordb::pb

namespace vordb::vnode {

// The state that is private to the Scrubber.
class ScrubState {
 public:
  bool in_progress() const { return progress_.in_progress(); }
  void check_invariants() const { progress_.check_invariants(); }

 private:
  friend class Scrubber;
  ScrubProgress progress_;
  ParkedTasks<ScrubTask> tasks_;
  VORDB_FIELDS(ScrubState, progress_, tasks_)
};

class Scrubber : Component {
 public:
  Scrubber(const Component& component, ScrubState& state, bool is_fetching_snapshot)
      : Component(component), state_(state), is_fetching_snapshot_(is_fetching_snapshot) {}

  // Called every sync interval. Begins a scrub if one is scheduled, and sends pending requests.
  void tick();
  // Continues a scrub that is not waiting for a response. A comparison needs the clock rows on
  // disk, so call this also when a spill is durable (D20).
  void compare_if_due();
  // Begins a scrub now: with all other owners if `is_urgent`, otherwise only with those that have
  // higher node numbers, so that each pair is compared once.
  void begin(bool is_urgent);
  void receive(const pb::ScrubRequest& request, NodeNumber from, uint64_t epoch);
  void receive(const pb::ScrubResponse& response, NodeNumber from);
  // Continues the task that has waited for the disk operation `op`.
  void resume(OpId op, ReadResult& result) { hash_range(state_.tasks_.unpark(op), &result); }

 private:
  // The result for one range. It is kIncomparable if, for example, the owners have merged different
  // mutations or have different configurations.
  enum Verdict : uint32_t { kSame, kDifferent, kIncomparable };

  bool can_scrub() const;
  uint64_t interval_us() const { return turn.options.scrub_interval_ms * 1000; }
  void compare_range();
  void check_suspected_mismatch();
  void advance();
  void abandon_peer();
  void hash_range(ScrubTask task, ReadResult* read_result);
  std::optional<ReadRequest> next_read(const ScrubTask& task) const;
  absl::Status consume(const ReadResult& result, ScrubTask& task);
  absl::Status hash_entry(const Record& record, ScrubTask& task) const;
  void finish(ScrubTask task);
  void respond(NodeNumber to, uint64_t session, Verdict verdict, uint64_t entries);

  ScrubState& state_;
  bool is_fetching_snapshot_;
};

}  // namespace vordb::vnode
