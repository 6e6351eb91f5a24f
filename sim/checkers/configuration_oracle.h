// Checks that all nodes follow one configuration log: each epoch has exactly one configuration, and
// a running shard never returns to an earlier epoch. After a crash, a node may apply again the
// epochs that it had not persisted.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "core/cluster/config/configuration.h"
#include "sim/checkers/findings.h"

namespace vordb::sim {

class ConfigurationOracle {
 public:
  explicit ConfigurationOracle(Findings& findings) : findings_(findings) {}

  // Records that a shard of `machine` has switched from epoch `previous_epoch` to `configuration`.
  void on_configuration(uint32_t machine, uint64_t previous_epoch,
                        const Configuration& configuration);

 private:
  struct FirstUse {
    uint64_t checksum = 0;
    uint32_t machine = 0;
  };

  Findings& findings_;
  // By cluster and epoch. A node that is forced to continue alone forms a new cluster.
  std::map<std::pair<uint64_t, uint64_t>, FirstUse> first_uses_;
};

}  // namespace vordb::sim
