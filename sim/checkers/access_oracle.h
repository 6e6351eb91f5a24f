// Judges the answers to users by the configurations that their shard used from a request's arrival
// to its answer (C31). It reads the grants itself and knows the right of each operation itself, so
// that it shares no mistake with the node. That a refused write has no effect is judged by the
// oracles of the data.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/api/client_api.h"
#include "core/cluster/configuration.h"
#include "sim/checkers/findings.h"

namespace vordb::sim {

// Of one request.
class AccessOracle {
 public:
  AccessOracle(const ClientRequest& request, std::shared_ptr<const Configuration> at_arrival);

  // The request's shard uses this configuration now.
  void used(std::shared_ptr<const Configuration> configuration);
  void answered(const ClientReply& reply, Findings& findings) const;

 private:
  bool allows(const Configuration& configuration) const;
  bool lists(const Configuration& configuration, const ClientReply& reply) const;

  UserId user_;
  Operation operation_;
  std::string bucket_;
  std::vector<std::shared_ptr<const Configuration>> used_;  // oldest first
};

}  // namespace vordb::sim
