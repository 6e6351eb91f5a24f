// The types that describe home replicas. The home of a placement (a partition at one replication
// factor) is the owner that executes its Redis commands, and so puts them in one order. A command
// that is executed without that guarantee is a *fallback*.
//
// A database with W + R > N is *fenced* (H11): it has no fallbacks. Instead, a *failover* entry in
// the configuration replaces a failed home, without that node's participation.
#pragma once

#include <cstdint>

#include "core/base/fields.h"
#include "core/base/ids.h"

namespace vordb {

struct Home {
  uint8_t n = 0;        // the placement's replication factor
  NodeNumber node = 0;  // 0: all owners were removed
  uint64_t epoch = 0;   // of the configuration that last named `node`
  // The epoch of the latest failover. Commands that were executed before it are not acknowledged.
  uint64_t failover_epoch = 0;

  bool is_failover() const { return failover_epoch != 0 && failover_epoch == epoch; }
  bool operator==(const Home&) const = default;
  VORDB_FIELDS(Home, n, node, epoch, failover_epoch)
};

// A proposal to make `to` the home. It is void unless `partition_version` is still current (H5).
struct HomeMove {
  PlacementId placement;
  uint64_t partition_version = 0;
  NodeNumber to = 0;
  bool is_failover = false;  // `to` may then be the current home
  bool operator==(const HomeMove&) const = default;
  VORDB_FIELDS(HomeMove, placement, partition_version, to, is_failover)
};

// The capacity in which a coordinator asks an owner to execute a request (H3, H4). These values are
// sent between nodes.
enum class HomeRole : uint8_t {
  kNone,        // the request needs no home
  kHome,        // the owner must be the home
  kFallback,    // the home has failed; the owner must not be known to lack writes
  kLastResort,  // all other owners have failed or lack writes too
};

}  // namespace vordb
