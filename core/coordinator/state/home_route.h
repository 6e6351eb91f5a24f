// Chooses the owner that executes a Redis request (H3, H4). That is the placement's *home*, unless
// it has failed. The home is the owner that the configuration names to execute all Redis commands
// of the placement, which puts them in one order. After its failure, all coordinators prefer the
// same other owner, so that commands usually stay in one order.
#pragma once

#include "core/api/home.h"
#include "core/coordinator/state/owner_sets.h"
#include "core/coordinator/state/turn.h"

namespace vordb::coordinator {

class HomeRoute {
 public:
  HomeRoute() = default;  // for a request that any owner may execute
  static HomeRoute required() {
    HomeRoute route;
    route.role_ = HomeRole::kHome;
    return route;
  }

  bool is_required() const { return role_ != HomeRole::kNone; }
  // The result of the last choose().
  NodeNumber executor() const { return executor_; }
  HomeRole role() const { return role_; }

  // Chooses and returns the executor. Returns 0 if no owner is left, and the next call then starts
  // over. Also returns 0 if the home is unavailable while this node is reconnecting after a pause.
  NodeNumber choose(const OwnerSets& sets, PlacementId placement, const Turn& turn);
  // Records that `node` has rejected the request. Returns true if another owner should be tried
  // now, and false if the same one should be tried again at the next tick.
  bool record_rejection(const OwnerSets& sets, NodeNumber node, const ClientError& error);
  // Gives up on an executor that has not served a read in time, unless it is the only choice. At
  // most one executor is abandoned until reset().
  void abandon_executor(const OwnerSets& sets, const Turn& turn);
  // Whether every owner has reported a failure, so that waiting is pointless.
  bool have_all_failed(const OwnerSets& sets) const {
    return failed_ != 0 && (sets.owners & sets.members & ~failed_) == 0;
  }
  // Forgets the rejections and the abandoned executor. Call when the owners change.
  void reset() { failed_ = stale_ = late_ = 0; }

 private:
  HomeRole role_ = HomeRole::kNone;
  NodeNumber executor_ = 0;
  OwnerMask failed_ = 0;  // the owners that have reported ReplicaProblem::kFailed
  OwnerMask stale_ = 0;   // those that have reported ReplicaProblem::kStale
  OwnerMask late_ = 0;    // the one that was abandoned
  VORDB_FIELDS(HomeRoute, role_, executor_, failed_, stale_, late_)
};

}  // namespace vordb::coordinator
