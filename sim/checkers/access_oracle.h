// Checks authorization (C31): the response to a request must be consistent with the cluster
// configurations that the shard used between the request's arrival and the response. The oracle
// evaluates grants and required permissions with its own code, so it cannot share a bug with the
// node. Other oracles check that a rejected write has no effect.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/api/client_api.h"
#include "core/cluster/config/configuration.h"
#include "sim/checkers/findings.h"

namespace vordb::sim {

// Whether `configuration` includes both the creation and the deletion of the user.
bool is_deleted_user(const Configuration& configuration, UserId id);

// One instance checks one request.
class AccessOracle {
 public:
  AccessOracle(const ClientRequest& request,
               std::shared_ptr<const Configuration> initial_configuration);

  // Records that the request's shard has switched to `configuration`.
  void on_configuration(std::shared_ptr<const Configuration> configuration);
  void on_response(const ClientReply& reply, Findings& findings) const;

 private:
  bool allows(const Configuration& configuration) const;
  bool listing_matches(const Configuration& configuration, const ClientReply& reply) const;

  UserId user_;
  Operation operation_;
  std::string bucket_;
  uint32_t extra_permissions_;  // besides that of the operation
  std::vector<std::shared_ptr<const Configuration>> configurations_;  // oldest first
};

}  // namespace vordb::sim
