// Node startup: loads and updates the persistent identity, configuration and Paxos votes before a
// shard begins to serve.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "core/api/node_options.h"
#include "core/api/service_level.h"
#include "core/base/fields.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/consensus/ballot.h"
#include "core/cluster/identity/peer_process_tracker.h"
#include "core/cluster/join/bootstrap.h"
#include "core/cluster/node/process_history.h"
#include "core/crdt/hlc.h"
#include "core/env/env.h"

namespace vordb {

// The persistent state of the node, as loaded by start_node().
struct StartupState {
  // Has epoch 0 if the node is not in a cluster yet; `node` and `incarnation` are then 0 too.
  std::shared_ptr<const Configuration> configuration;
  NodeNumber node = 0;
  uint64_t incarnation = 0;                    // the epoch at which this disk was admitted
  cluster::ProcessHistory history;             // the processes that ran on this disk
  cluster::PeerProcessTracker peer_processes;  // each peer's process that passed the clone check
  uint64_t nonce = 0;                          // identifies this disk in join requests
  uint16_t column_families = 0;
  ServiceLevel service = ServiceLevel::kNormal;  // initial service level
  Hlc hlc_upper_bound;                           // above all timestamps of earlier processes
  bool has_corruption = false;                   // corruption was recorded: the node must rebuild
  cluster::AcceptorState votes;
  cluster::BootstrapRecord bootstrap;  // empty unless started with initial_members or seed_nodes
  std::string displaced_by;            // see pb::NodeRecord
  uint64_t superseded_cluster = 0;     // likewise

  // The initial service level for the shards.
  ServiceLevel shard_service() const {
    return displaced_by.empty() ? service : ServiceLevel::kDisplaced;
  }
  VORDB_FIELDS(StartupState, configuration, node, incarnation, history, peer_processes, nonce,
               column_families, service, hlc_upper_bound, has_corruption, votes, bootstrap,
               displaced_by, superseded_cluster)
};

// Loads the state for one shard. On an empty disk, shard 0 creates a single-node cluster, unless
// seed_nodes or initial_members is set. Shard 0 also increments the boot number durably, so it must
// start before the other shards.
//
// Returns FailedPrecondition if initial_members is invalid, or if the disk belongs to another node,
// ring size or version, and DataLoss if a record is corrupt. Disk errors are passed on.
absl::StatusOr<StartupState> start_node(uint16_t shard, const NodeOptions& options, Env& env);

}  // namespace vordb
