// A log of cluster configurations that the model checker controls in place of the nodes' Paxos.
// Entries are appended in a predefined order, as soon as the cluster's rules allow each entry. A
// node receives a new configuration only through an explicit step.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/cow.h"
#include "core/cluster/config/configuration.h"
#include "sim/explore/small_cluster.h"

namespace vordb::sim::explore {

struct ConfigEntry {
  enum class Kind : uint8_t {
    kMove,        // starts moving the partition to `owners`; aborts if they are the current owners
    kCutOver,     // completes the move once enough new owners have the data
    kLeave,       // removes `node` after it has handed off all its data
    kRemoveLost,  // removes `node`, whose disk is lost
    kClaim,       // makes `node` the home
    kFailover,    // likewise, without the participation of the current home
    kStop,        // `node` begins to stop, and gives the home to `owners[0]` if it has it
    kExit,        // like kRemoveLost, once the stopping `node` reports that it may exit
  };
  Kind kind = Kind::kMove;
  std::vector<size_t> owners;
  size_t node = 0;

  bool removes_node() const {
    return kind == Kind::kLeave || kind == Kind::kRemoveLost || kind == Kind::kExit;
  }
};

class ConfigLog {
 public:
  explicit ConfigLog(const Configuration& first) : configurations_(std::vector{first}) {}

  const Configuration& newest() const { return configurations_->back(); }
  const Configuration& at(uint64_t epoch) const {
    return (*configurations_)[epoch - configurations_->front().epoch];
  }

  void append(Configuration next) { configurations_.edit().push_back(std::move(next)); }
  // Returns the configuration that results from `entry`, or nullopt if the entry is not yet
  // enabled.
  std::optional<Configuration> next_with(const ConfigEntry& entry,
                                         const SmallCluster& cluster) const;
  // Returns the configuration that records the handoffs completed by former owners, or nullopt if
  // there are none.
  std::optional<Configuration> next_with_handoffs(const SmallCluster& cluster) const;
  // Appends `next`, or returns false if it is nullopt.
  bool try_append(std::optional<Configuration> next);

 private:
  bool can_cut_over(const SmallCluster& cluster) const;

  Cow<std::vector<Configuration>> configurations_;  // consecutive epochs
};

}  // namespace vordb::sim::explore
