// The state of a model (a small cluster, its configuration log and clients) and its transitions.
// Random walks and the model checker share these steps and their checks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "sim/explore/admin_workload.h"
#include "sim/explore/client_workload.h"
#include "sim/explore/config_log.h"
#include "sim/explore/models.h"
#include "sim/explore/path_report.h"
#include "sim/explore/small_cluster.h"

namespace vordb::sim::explore {

// The time limit for committing all entries of a model and for the owners to converge. 800 ticks of
// 50 ms are 40 seconds, which exceeds the 30 seconds that a node may wait for a response from a
// peer (see VnodeKnobs).
inline constexpr int kMaxTicksToFinish = 800;
// The time allowed for a change to propagate to all nodes: 40 ticks of 50 ms, or 2 seconds.
inline constexpr int kPropagationTicks = 40;

struct Step {
  enum class Kind : uint8_t {
    kDeliver,         // delivers a message
    kLose,            // drops a message
    kDelay,           // moves a message behind all other in-flight messages
    kMakeDurable,     // makes the oldest pending batch of `node` durable
    kCrash,           // crashes and restarts `node` (see Crash)
    kTick,            // advances time by one tick
    kSendConfig,      // sends the configuration of an epoch to `node`
    kCommitEntry,     // commits the model's next configuration entry
    kCommitHandoffs,  // commits the data handoffs that former owners have completed
    kWrite,           // a client adds an element through `node`
    kRead,            // a client reads the set through `node`
    kAdmin,           // sends the model's next admin command to `node`
    kIsolate,         // isolates a group of nodes
    kWithhold,        // withholds configuration updates from `node`
    kHeal,            // ends kIsolate and kWithhold
  };

  Kind kind = Kind::kTick;
  size_t node = 0;
  // Depending on `kind`: a message index, an epoch, a bit mask of nodes, or Crash::encoded().
  uint64_t arg = 0;
};

// The parameters of a kCrash step: how many pending batches become durable before the crash, and
// whether in-flight messages to and from the node are lost.
struct Crash {
  size_t surviving_batches = 0;
  bool loses_packets = false;

  explicit Crash(uint64_t encoded)
      : surviving_batches(encoded >> 1), loses_packets((encoded & 1) != 0) {}
  Crash(size_t batches, bool drops_packets)
      : surviving_batches(batches), loses_packets(drops_packets) {}
  uint64_t encoded() const { return surviving_batches << 1 | uint64_t(loses_packets); }
};

const char* name_of(Step::Kind kind);
inline constexpr size_t kStepKinds = size_t(Step::Kind::kHeal) + 1;

class SystemState {
 public:
  // Builds the initial state, before the model's first entry or admin command. A model without
  // admin commands starts with one bucket. `model` must outlive this object.
  explicit SystemState(const Model& model);

  const Model& model() const { return *model_; }
  const SmallCluster& cluster() const { return cluster_; }
  SmallCluster& cluster() { return cluster_; }
  const ConfigLog& config_log() const { return config_log_; }
  const ClientWorkload& clients() const { return clients_; }
  const AdminWorkload& admin_workload() const { return admin_workload_; }
  size_t crashes() const { return crashes_; }
  bool is_isolated(size_t node) const { return (isolated_nodes_ >> node & 1) != 0; }
  uint64_t isolated_nodes() const { return isolated_nodes_; }
  // If true, the model issues admin commands and the ConfigLog is not used.
  bool runs_paxos() const { return !model_->commands.empty(); }
  size_t stale_node() const { return stale_node_; }
  bool has_active_fault() const { return isolated_nodes_ != 0 || stale_node_ != 0; }

  // Returns false, without changing the state, if the step is not enabled.
  bool take(const Step& step, PathReport& report);
  // Returns the number of the model's entries committed so far.
  size_t committed_entries() const { return committed_entries_; }
  bool has_remaining_entries() const { return committed_entries_ < model_->entries.size(); }
  // The next configuration step of a fault-free run: committing an entry or sending it to a node.
  // Returns nullopt if none is enabled or the members run Paxos.
  std::optional<Step> config_step() const;
  // Whether all entries are committed and no move or handoff is in progress.
  bool is_config_stable() const;
  // Returns why this is not a terminal state, or an empty string if it is: the configuration is
  // stable, all requests have completed and all owners hold identical data.
  std::string nonterminal_reason() const;

  // Sends the latest configuration to all nodes and runs one tick.
  void run_tick(PathReport& report);
  // Runs ticks and commits each entry once it is enabled, until the configuration is stable.
  // Returns false if that takes more than kMaxTicksToFinish.
  bool run_until_stable();
  // Describes a step before it is taken. Returns an empty string for steps that take() logs itself.
  std::string describe(const Step& step) const;

  // Checks a terminal state: every member returns all acknowledged or observed elements, and
  // successful admin commands are still in effect. Advances time.
  void check_final_state(PathReport& report);
  // Adds one element and waits until it has reached all owners.
  void add_first_element();

 private:
  void poll(PathReport& report);
  bool commit_next_entry(PathReport& report);
  bool notify(size_t node, uint64_t epoch, PathReport& report);
  void notify_all();

  const Model* model_;
  SmallCluster cluster_;
  ConfigLog config_log_;
  ClientWorkload clients_;
  AdminWorkload admin_workload_;
  size_t committed_entries_ = 0;
  size_t crashes_ = 0;
  uint64_t isolated_nodes_ = 0;
  size_t stale_node_ = 0;  // the target of kWithhold; 0: none
};

}  // namespace vordb::sim::explore
