// The admin workload of a model in which the members run Paxos, and its checks: each epoch has
// exactly one configuration, a command that was reported as successful has taken effect, and in the
// final state the remaining members can still change the configuration.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/base/fingerprint.h"
#include "sim/explore/small_cluster.h"
#include "sim/explore/walk_report.h"

namespace vordb::sim::explore {

struct Wish {
  enum class Kind : uint8_t { kJoin, kLeave, kRemove, kCreateBucket };
  Kind kind = Kind::kJoin;
  size_t through = 0;  // the member that receives the command
  size_t node = 0;     // the node that leaves or is removed
  std::string bucket;
};

class Operators {
 public:
  // `commands` must outlive this object.
  explicit Operators(const std::vector<Wish>& wishes) : wishes_(&wishes) {}

  bool has_wishes() const { return asked_.size() < wishes_->size(); }
  const Wish& next() const { return (*wishes_)[asked_.size()]; }
  // Issues the next command. It is dropped if the target member is down.
  void ask(SmallCluster& cluster, WalkReport& report);
  // Checks the responses that have arrived and the configurations that the members use.
  void look(SmallCluster& cluster, WalkReport& report);
  // Stops waiting for the commands issued through `node`, which has crashed.
  void lose_answers(size_t node);

  // Returns why the cluster has not settled, or an empty string if it has: all commands have
  // finished, and all members use the same configuration, with no node joining or leaving.
  std::string why_unsettled(const SmallCluster& cluster) const;
  // Requires a settled cluster. Advances time.
  void check_end(SmallCluster& cluster, WalkReport& report) const;

  size_t done() const { return done_; }
  size_t epochs() const { return chosen_.size(); }
  // How often a node's configuration was compared with that of another node for the same epoch.
  size_t compared() const { return compared_; }
  void add_to(Fingerprint& fingerprint) const;

 private:
  struct Asked {
    uint64_t request = 0;  // ID of the cluster change, or the client ID for kCreateBucket
    size_t joiner = 0;
    bool answered = false;
    bool done = false;
  };

  void judge(size_t wish, SmallCluster& cluster, WalkReport& report);
  void compare(const SmallCluster& cluster, WalkReport& report);
  bool holds(size_t wish, const Configuration& configuration) const;
  bool holds_anywhere(size_t wish, const SmallCluster& cluster) const;

  const std::vector<Wish>* wishes_;
  std::vector<Asked> asked_;  // parallel to a prefix of commands_
  size_t done_ = 0;
  size_t compared_ = 0;
  std::map<uint64_t, uint64_t> chosen_;  // epoch -> checksum
  std::vector<uint64_t> used_;           // per node: the last epoch checked
};

}  // namespace vordb::sim::explore
