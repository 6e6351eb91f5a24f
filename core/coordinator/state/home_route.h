// Chooses the *executor*, the owner that executes a Redis request (H3, H4). That is normally the
// placement's *home*, which the configuration names so that its commands run in one order. If the
// home is unavailable, faulty or stale (it lacks writes), coordinators prefer the same other owner,
// so that commands usually stay in one order. A request on a *fenced* database (H11) goes only to
// the home, and waits for the configuration to replace a failed one.
#pragma once

#include <optional>

#include "core/api/home.h"
#include "core/coordinator/state/owner_sets.h"
#include "core/coordinator/state/turn.h"

namespace vordb::coordinator {

class HomeRoute {
 public:
  HomeRoute() = default;  // for a request that any owner may execute
  // The route of a request that must go to the home, or to the owner that stands in for it.
  static HomeRoute required() {
    HomeRoute route;
    route.role_ = HomeRole::kHome;
    return route;
  }

  bool is_required() const { return role_ != HomeRole::kNone; }
  // The result of the last choose(). The role is kHome, kFallback for another owner, or kLastResort
  // for one that has reported being stale.
  NodeNumber executor() const { return executor_; }
  HomeRole role() const { return role_; }

  // Chooses and returns the executor. Returns 0 if no owner is left, and the next call then starts
  // over. Also returns 0 if the home is unavailable just after this process was paused (suspended).
  NodeNumber choose(const OwnerSets& sets, PlacementId placement, BucketId bucket,
                    const Turn& turn);
  // Records that `node` has rejected the request. Returns true if that reveals a new problem of the
  // owner, so that the caller should choose again now, and false if it should wait for a tick.
  bool record_rejection(const OwnerSets& sets, NodeNumber node, const ClientError& error);
  // Gives up on an executor that has not served a read in time, if another owner is available. At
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
  OwnerMask failed_ = 0;  // the owners that have reported a faulty disk or clock
  OwnerMask stale_ = 0;   // those that have reported that they lack writes
  OwnerMask late_ = 0;    // the one that was abandoned
  VORDB_FIELDS(HomeRoute, role_, executor_, failed_, stale_, late_)
};

// Returns an error if the bucket is fenced, and this node can expect no home to execute a request
// soon: too few owners are available, or the home has failed and no majority can replace it.
std::optional<ClientError> check_fenced_home(BucketId bucket, PlacementId placement,
                                             const Turn& turn);

}  // namespace vordb::coordinator
