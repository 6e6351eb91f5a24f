// Generates administrative changes to users during the load, and chooses the user of each client
// request. It also keeps the secrets with which clients log in.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/api/messages.h"
#include "core/cluster/config/configuration.h"
#include "sim/random/chooser.h"
#include "sim/workload/workload.h"

namespace vordb::sim {

// The first request ID for user changes. Lower IDs are for membership changes.
inline constexpr uint64_t kFirstUserRequest = uint64_t{1} << 32;

inline constexpr const char* kAdminSecret = "the secret of admin";

class UserWorkload {
 public:
  explicit UserWorkload(const WorkloadPlan& plan) : plan_(plan) {}

  // Records that some shard uses `configuration`. Clients start to act as its users immediately,
  // possibly before the configuration reaches other nodes.
  void on_configuration(const Configuration& configuration);
  // Returns admin, a user of the newest configuration, or occasionally a deleted user or kNoUser.
  UserId pick_user(const ChoiceStream& choices) const;
  // Nullopt for kNoUser, and if authentication is disabled.
  std::optional<Credentials> credentials_of(UserId user) const;
  // Whether any change so far has asked to give a user of this name the permission, or admin.
  bool was_granted(UserId user, Permission permission) const;
  // Returns a change that is valid in `configuration`. The cluster may still reject the change if
  // it conflicts with a concurrent change or if `configuration` is stale.
  ClusterChange next_change(const Configuration& configuration, const ChoiceStream& choices);

 private:
  Grant pick_grant(const ChoiceStream& choices) const;

  const WorkloadPlan& plan_;
  uint64_t newest_epoch_ = 0;
  std::vector<UserId> current_users_;
  std::vector<UserId> all_users_ = {kNoUser};   // ascending
  std::map<std::string, std::string> secrets_;  // by hash
  std::map<UserId, Credentials> credentials_;
  std::map<std::string, uint32_t> granted_;  // permissions, by name
  uint64_t change_count_ = 0;
};

}  // namespace vordb::sim
