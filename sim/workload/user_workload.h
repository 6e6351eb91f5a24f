// Generates administrative changes to users during the load, and chooses the user of each client
// request. Secrets are verified outside of core/, so a simulated request carries the user ID that
// an authenticated connection would supply.
#pragma once

#include <cstdint>
#include <vector>

#include "core/api/messages.h"
#include "core/cluster/config/configuration.h"
#include "sim/random/chooser.h"
#include "sim/workload/workload.h"

namespace vordb::sim {

// The first request ID for user changes. Lower IDs are for membership changes.
inline constexpr uint64_t kFirstUserRequest = uint64_t{1} << 32;

class UserWorkload {
 public:
  explicit UserWorkload(const WorkloadPlan& plan) : plan_(plan) {}

  // Records that some shard uses `configuration`. Clients start to act as its users immediately,
  // possibly before the configuration reaches other nodes.
  void on_configuration(const Configuration& configuration);
  // Returns admin, a user of the newest configuration, or occasionally a deleted user or kNoUser.
  UserId pick_user(const ChoiceStream& choices) const;
  // Returns a change that is valid in `configuration`. The cluster may still reject the change if
  // it conflicts with a concurrent change or if `configuration` is stale.
  ClusterChange next_change(const Configuration& configuration, const ChoiceStream& choices);

 private:
  Grant pick_grant(const ChoiceStream& choices) const;

  const WorkloadPlan& plan_;
  uint64_t newest_epoch_ = 0;
  std::vector<UserId> current_users_;
  std::vector<UserId> all_users_ = {kNoUser};  // ascending
  uint64_t change_count_ = 0;
};

}  // namespace vordb::sim
