// Validates the requests of clients and operators, and submits them as configuration changes. Each
// request gets exactly one response.
//
// The commands leave, remove, replace and force are guarded (C36). They cannot be undone, and are
// safe only if the operator knows which members are running. The failure detector's view may be
// seconds old, so each of them waits until every other member has either sent a new message or
// become unresponsive.
#pragma once

#include <cstdint>
#include <vector>

#include "core/api/messages.h"
#include "core/base/fields.h"
#include "core/cluster/forced_recovery.h"
#include "core/cluster/node/context.h"

namespace vordb::cluster {

class Commands {
 public:
  void receive(BucketChange change, Context& ctx);
  void receive(ClusterChange change, Context& ctx);
  // Executes or rejects the guarded commands that need not wait any longer.
  void run_guards(Context& ctx);
  // Submits the flushes for which every member has responded, and rejects the overdue ones (C41).
  void run_flushes(Context& ctx);
  // Continues or rejects the changes that wait for the check of an unopened database (H9).
  void run_unchecked(Context& ctx);
  // Rejects all pending commands. Call it when the node is admitted to a cluster, for which they
  // were not meant.
  void abort_all(Context& ctx);

  ForcedRecovery& forced_recovery() { return forced_recovery_; }

  void check(const LocalNode& node) const;  // asserts the invariants

 private:
  struct GuardedChange {
    ClusterChange change;
    uint64_t since_us = 0;
    VORDB_FIELDS(GuardedChange, change, since_us)
  };

  struct PendingChange {
    BucketChange change;
    uint64_t since_us = 0;
    VORDB_FIELDS(PendingChange, change, since_us)
  };

  std::vector<GuardedChange> guarded_changes_;
  std::vector<PendingChange> flushes_;
  std::vector<PendingChange> unchecked_;
  ForcedRecovery forced_recovery_;
  VORDB_FIELDS(Commands, guarded_changes_, flushes_, unchecked_, forced_recovery_)
};

}  // namespace vordb::cluster
