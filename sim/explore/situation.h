// The state of a model (cluster, configuration log and clients) and its transition relation. Random
// walks and the model checker share these steps and their checks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "sim/explore/clients.h"
#include "sim/explore/entries.h"
#include "sim/explore/operators.h"
#include "sim/explore/setups.h"
#include "sim/explore/small_cluster.h"
#include "sim/explore/walk_report.h"

namespace vordb::sim::explore {

// The time limit for committing all entries of a model and for the owners to converge. It is 40
// seconds because a node may wait 30 seconds for a response from a peer (see VnodeKnobs).
inline constexpr int kTicksToEnd = 800;
// The time allowed for a change to propagate to all nodes.
inline constexpr int kQuietTicks = 40;

struct Step {
  enum class Kind : uint8_t {
    kDeliver,  // delivers a message
    kLose,     // drops a message
    kDelay,    // moves a message behind all other in-flight messages
    kDurable,  // makes the oldest pending batch of `node` durable
    kCrash,    // crashes and restarts `node` (see Crash)
    kTick,     // advances time by one tick
    kTell,     // sends the configuration of an epoch to `node`
    kEntry,    // commits the model's next configuration entry
    kDrained,  // commits the handoffs that former owners have completed
    kWrite,    // a client adds an element through `node`
    kRead,     // a client reads the set through `node`
    kWish,     // an operator sends the model's next admin command to `node`
    kPart,     // isolates a group of nodes
    kMiss,     // withholds configuration updates from `node`
    kHeal,     // ends kIsolate and kWithhold
  };

  Kind kind = Kind::kTick;
  size_t node = 0;
  // Depending on `kind`: a message index, an epoch, a bit mask of nodes, or Crash::encoded().
  uint64_t what = 0;
};

// The parameters of a kCrash step: how many pending batches become durable before the crash, and
// whether in-flight messages to and from the node are lost.
struct Crash {
  size_t kept = 0;
  bool loses_letters = false;

  explicit Crash(uint64_t what) : kept(what >> 1), loses_letters((what & 1) != 0) {}
  Crash(size_t batches, bool loses) : kept(batches), loses_letters(loses) {}
  uint64_t what() const { return kept << 1 | uint64_t(loses_letters); }
};

const char* name_of(Step::Kind kind);
inline constexpr size_t kStepKinds = size_t(Step::Kind::kHeal) + 1;

class Situation {
 public:
  // Builds the initial state, before the model's first entry or admin command. A model without
  // admin commands starts with one bucket. `model` must outlive this object.
  explicit Situation(const SetUp& setup);

  const SetUp& setup() const { return *setup_; }
  const SmallCluster& cluster() const { return cluster_; }
  SmallCluster& cluster() { return cluster_; }
  const EntryChain& chain() const { return chain_; }
  const Clients& clients() const { return clients_; }
  const Operators& operators() const { return operators_; }
  size_t crashes() const { return crashes_; }
  bool is_cut_off(size_t node) const { return (group_ >> node & 1) != 0; }
  uint64_t group() const { return group_; }
  // If true, the model issues admin commands and the ConfigLog is not used.
  bool members_keep_chain() const { return !setup_->wishes.empty(); }
  size_t misses_chain() const { return misses_chain_; }
  bool has_parted() const { return group_ != 0 || misses_chain_ != 0; }

  // Returns false, without changing the state, if the step is not enabled.
  bool take(const Step& step, WalkReport& report);
  // The number of the model's entries committed so far, and whether any remain.
  size_t entries() const { return entries_; }
  bool has_entries() const { return entries_ < setup_->entries.size(); }
  // The next configuration step of the default schedule: committing an entry or notifying a node.
  // Returns nullopt if none is enabled or the members run Paxos.
  std::optional<Step> chain_step() const;
  // Whether all entries are committed and no move or handoff is in progress.
  bool at_rest() const;
  // Returns why this is not a terminal state, or an empty string if it is: the configuration is
  // stable, all requests have completed and all owners hold identical data.
  std::string why_not_over() const;

  // Sends the latest configuration to all nodes and runs one tick.
  void let_pass(WalkReport& report);
  // Runs ticks and commits each entry once it is enabled, until the configuration is stable.
  // Returns false if that takes more than kTicksToEnd.
  bool come_to_rest();
  // Describes a step before it is taken. Returns an empty string for steps that take() logs itself.
  std::string describe(const Step& step) const;

  // Checks a terminal state: every member returns all acknowledged or observed elements, and
  // successful admin commands are still in effect. Advances time.
  void check_end(WalkReport& report);
  // Adds one element and waits until it has reached all owners.
  void add_first_element();

 private:
  void look(WalkReport& report);
  bool choose_next_entry(WalkReport& report);
  bool tell(size_t node, uint64_t epoch, WalkReport& report);
  void tell_all();

  const SetUp* setup_;
  SmallCluster cluster_;
  EntryChain chain_;
  Clients clients_;
  Operators operators_;
  size_t entries_ = 0;
  size_t crashes_ = 0;
  uint64_t group_ = 0;
  size_t misses_chain_ = 0;  // 0: none
};

}  // namespace vordb::sim::explore
