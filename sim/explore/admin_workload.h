// The admin workload of the model checker when the members run Paxos, and its checks: each epoch
// has exactly one configuration, a command that was reported as successful has taken effect, and in
// the final state the remaining members can still change the configuration.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/base/fingerprint.h"
#include "sim/explore/path_report.h"
#include "sim/explore/small_cluster.h"

namespace vordb::sim::explore {

struct AdminCommand {
  enum class Kind : uint8_t { kJoin, kLeave, kRemove, kCreateBucket };
  Kind kind = Kind::kJoin;
  size_t receiver = 0;  // the member that receives the command
  size_t node = 0;      // the node that leaves or is removed
  std::string bucket;
};

class AdminWorkload {
 public:
  // `commands` must outlive this object.
  explicit AdminWorkload(const std::vector<AdminCommand>& commands) : commands_(&commands) {}

  bool has_commands() const { return issued_commands_.size() < commands_->size(); }
  const AdminCommand& next() const { return (*commands_)[issued_commands_.size()]; }
  // Issues the next command, or drops the command if its receiver is down.
  void issue_next(SmallCluster& cluster, PathReport& report);
  // Checks the responses that have arrived and the configurations that the members use.
  void poll(SmallCluster& cluster, PathReport& report);
  // Stops waiting for the commands issued through `node`, which has crashed.
  void abandon_requests(size_t node);

  // Returns why the cluster has not settled, or an empty string if it has: all commands have
  // finished, and all members use the same configuration, with no node joining or leaving.
  std::string unsettled_reason(const SmallCluster& cluster) const;
  // Checks that successful commands are still in effect and that the configuration can still
  // change. Requires a settled cluster. Advances time.
  void check_final_state(SmallCluster& cluster, PathReport& report) const;

  size_t successes() const { return successes_; }
  size_t epochs() const { return checksums_.size(); }
  // How often a node's configuration was compared with that of another node for the same epoch.
  size_t comparisons() const { return comparisons_; }
  void add_to(Fingerprint& fingerprint) const;

 private:
  struct IssuedCommand {
    uint64_t request = 0;  // ID of the cluster change, or the client ID for kCreateBucket
    size_t joining_node = 0;
    bool is_finished = false;
    bool has_succeeded = false;
  };

  void poll_command(size_t command_index, SmallCluster& cluster, PathReport& report);
  void check_agreement(const SmallCluster& cluster, PathReport& report);
  bool is_applied(size_t command_index, const Configuration& configuration) const;
  bool is_applied_anywhere(size_t command_index, const SmallCluster& cluster) const;

  const std::vector<AdminCommand>* commands_;
  std::vector<IssuedCommand> issued_commands_;  // parallel to a prefix of commands_
  size_t successes_ = 0;
  size_t comparisons_ = 0;
  std::map<uint64_t, uint64_t> checksums_;  // configuration checksum by epoch
  std::vector<uint64_t> checked_epoch_;     // per node: the last epoch checked
};

}  // namespace vordb::sim::explore
