// Runs scrubs, which find entries that differ between owners although those have merged the same
// mutations, as after silent corruption (D21).
//
// The *initiator* hashes one page of its entries, and sends the hash to all other owners. An owner
// whose hash of that range differs responds with a hash of each entry. range_comparison.h tells
// writes in flight from real differences. Each owner repairs only its own entries (D22), so an
// initiator that finds another owner to be wrong asks it to run a scrub.
// Rules such as D21 are in docs/internals/replication.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/api/scrub_report.h"
#include "core/base/box.h"
#include "core/vnode/common/component.h"
#include "core/vnode/scrub/range_comparison.h"
#include "core/vnode/scrub/scrub_task.h"

namespace vordb::pb {
class ScrubRequest;
class ScrubResponse;
}  // namespace vordb::pb

namespace vordb::vnode {

// The state that is private to the Scrubber.
class ScrubState {
 public:
  bool in_progress() const { return bool(run_); }
  // Whether a scrub is in progress that runs as fast as the shard's rate limit allows. A periodic
  // one compares one range per sync interval.
  bool is_urgent() const { return run_ && run_->is_urgent; }
  // Whether another owner has just compared a range while this one waits for its repairs.
  bool is_delegate_active() const { return delegate_ticks_ != 0; }
  const std::vector<ScrubFinding>& findings() const { return findings_; }
  size_t unresolved_keys() const {
    return size_t(std::count_if(findings_.begin(), findings_.end(), [](const ScrubFinding& f) {
      return f.state == ScrubFinding::State::kUnresolved;
    }));
  }

 private:
  friend class Scrubber;

  struct Range {
    std::string begin;  // the first entry name
    std::string end;    // the start of the next range; empty: the end of the table
    RangeComparison comparison;
    uint64_t session = 0;                    // of the current round; 0: none is in progress
    uint64_t retry_us = 0;                   // the next round begins at this time at the latest
    uint32_t rounds = 0;                     // since the last progress
    std::map<NodeNumber, RangeCopy> copies;  // those that the current round has collected
    bool needs_recheck = false;              // this owner has begun to repair one of its entries
    bool is_recheck = false;                 // the range is compared again after those repairs
    VORDB_FIELDS(Range, begin, end, comparison, session, retry_us, rounds, copies, needs_recheck,
                 is_recheck)
  };
  struct Run {
    std::vector<NodeNumber> owners;  // of all sites, including this one
    bool is_urgent = false;
    NodeNumber trusted_node = 0;
    Hlc began_at;
    bool has_left_difference = false;
    std::set<NodeNumber> wrong_nodes;  // the owners that can repair their entries
    Range range;
    VORDB_FIELDS(Run, owners, is_urgent, trusted_node, began_at, has_left_difference, wrong_nodes,
                 range)
  };

  uint64_t due_us_ = 0;            // the start of the next periodic scrub; 0: not scheduled yet
  bool has_checked_copy_ = false;  // a scrub was begun because this vnode is an unverified copy
  uint8_t delegate_ticks_ = 0;     // the remaining ticks of is_delegate_active()
  Box<Run> run_;
  std::vector<ScrubFinding> findings_;  // the latest ones, oldest first
  // The Redis keys of the current range that this owner has repaired.
  std::set<std::pair<BucketId, std::string>> repaired_keys_;
  ParkedTasks<ScrubTask> tasks_;

  VORDB_FIELDS(ScrubState, due_us_, has_checked_copy_, delegate_ticks_, run_, findings_,
               repaired_keys_, tasks_)
};

class Scrubber : Component {
 public:
  Scrubber(const Component& component, ScrubState& state, bool is_fetching_snapshot)
      : Component(component), state_(state), is_fetching_snapshot_(is_fetching_snapshot) {}

  // Called every sync interval. Begins a scrub if one is scheduled, or continues one.
  void tick();
  // Begins the next round of a scrub in progress, unless it must wait.
  void compare_if_due();
  // Begins a scrub, which replaces one in progress. See ScrubCommand for `trusted_node`.
  void begin(bool is_urgent, NodeNumber trusted_node);

  void receive(const pb::ScrubRequest& request, NodeNumber from, uint64_t epoch);
  void receive(const pb::ScrubResponse& response, NodeNumber from);
  // Continues the task that has waited for the disk operation `op`.
  void resume(OpId op, ReadResult& result) { read_range(state_.tasks_.unpark(op), &result); }
  // Runs a RepairTask.
  TaskStatus repair(KeyTask& task);
  // Runs a RecountTask.
  TaskStatus recount(KeyTask& task, ReadResult* read_result);

 private:
  // The values of pb::ScrubResponse::verdict and pb::ScrubRequest::conclusion.
  enum Verdict : uint32_t { kSame, kDifferent, kIncomparable, kTooLarge };
  enum Conclusion : uint32_t { kNone, kVerified, kMustRepair };

  bool can_scrub() const;
  bool are_owners_available() const;
  uint64_t interval_us() const { return turn.options.scrub_interval_ms * 1000; }
  void charge(uint64_t records);
  void read_range(ScrubTask task, ReadResult* read_result);
  absl::Status add_key(std::span<const Record> records, const ScrubTask& task, RangeCopy& copy);
  void start_recount(BucketId bucket, std::string_view key);
  void recount_repaired_keys();
  void store_summary(KeyTask& task);
  void send_requests(const ScrubTask& task, RangeCopy&& copy);
  void respond(const ScrubTask& task, Verdict verdict, const RangeCopy& copy = {});
  void end_round();
  void resolve(const Difference& difference);
  void resolve_summary(const Difference& difference, const EntryName& name);
  void record_finding(BucketId bucket, std::string_view key, ScrubFinding::State state,
                      std::vector<NodeNumber> nodes);
  void retire_findings(uint64_t except_time_ms);
  void update_disputed_keys();
  void conclude();
  void record_verification(Hlc began_at);
  void abandon();

  ScrubState& state_;
  bool is_fetching_snapshot_;
};

}  // namespace vordb::vnode
