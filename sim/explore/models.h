// The models (cluster layouts with a workload) for the model checker and for random walks. Each has
// a few nodes and a single partition, so that its replicas (owners) interact within a few steps.
// The partition moves, owners fail or leave, and clients write and read through nodes with current
// and stale configurations. Each model fails if a particular protocol rule is violated (see
// docs/internals/membership.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "core/base/assert.h"
#include "core/cluster/config/quorum.h"
#include "sim/explore/admin_workload.h"
#include "sim/explore/config_log.h"

namespace vordb::sim::explore {

struct Model {
  std::string_view name;
  size_t nodes = 6;
  std::vector<size_t> owners;  // initial owners; must exclude node 0 if the partition moves
  uint8_t n = 3;               // the bucket's replication factor and quorums
  uint8_t w = 2;
  uint8_t r = 2;
  std::vector<ConfigEntry> entries;    // the configuration changes to commit, in order
  std::vector<AdminCommand> commands;  // if not empty, the members run Paxos instead of `entries`
  size_t writes = 8;                   // maximum numbers of writes, reads and restarts
  size_t reads = 12;
  size_t restarts = 0;
  size_t remote_nodes = 0;  // this many of the last nodes form a second site
  bool is_redis = false;    // the set is a Redis key, and has a home
  bool is_canary = false;   // self-test: require up-to-date reads even if W + R <= N

  // Whether reads must include all writes acknowledged before they started.
  bool has_strict_reads() const { return is_canary || is_redis || quorums_overlap(w, r, n); }
};

const std::vector<Model>& models();
// Models in which several members concurrently receive conflicting admin commands.
const std::vector<Model>& paxos_models();

// Returns the element of `all` with the given name, which must exist.
template <typename Item>
const Item& find_by_name(const std::vector<Item>& all, std::string_view name) {
  for (const Item& each : all) {
    if (each.name == name) return each;
  }
  VORDB_ASSERT(false, "no model has this name");
  return all.front();
}

}  // namespace vordb::sim::explore
