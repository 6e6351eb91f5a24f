// What operators do to users during the load, and as whom clients ask. Secrets are checked outside
// of core, so a simulated request carries its user's id as a connection would hand it on.
#pragma once

#include <cstdint>
#include <vector>

#include "core/api/messages.h"
#include "core/cluster/configuration.h"
#include "sim/random/chooser.h"
#include "sim/workload/workload.h"

namespace vordb::sim {

// Requests for changes of users are numbered from here, above those for changes of members.
inline constexpr uint64_t kFirstUserRequest = uint64_t{1} << 32;

class UserWorkload {
 public:
  explicit UserWorkload(const WorkloadPlan& plan) : plan_(plan) {}

  // Some shard uses this configuration. Clients learn of its users at once, before other nodes do.
  void used(const Configuration& configuration);
  // Admin, a user of the newest configuration, or now and then a deleted one or kNoUser.
  UserId pick_user(const Choices& choices) const;
  // A change that `known` allows. It may meet a concurrent one, or `known` may be stale.
  ClusterChange next_change(const Configuration& known, const Choices& choices);

 private:
  Grant pick_grant(const Choices& choices) const;

  const WorkloadPlan& plan_;
  uint64_t newest_epoch_ = 0;
  std::vector<UserId> present_;
  std::vector<UserId> ever_ = {kNoUser};  // ascending
  uint64_t changes_ = 0;
};

}  // namespace vordb::sim
