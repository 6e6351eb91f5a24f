// Recovery from the permanent loss of a majority (C10). No consensus is possible, so the node that
// receives the command agrees on a new configuration with every survivor, in two rounds:
//
// 1. Each survivor reports its configuration and its complete replicas. The node derives the forced
//    configuration from the latest one (F1), and reports the incomplete placements (F3).
// 2. Each survivor installs it, unless its own has changed since its report (F2).
//
// If the command is interrupted, the survivors differ in their cluster ID, and a repetition forces
// again. The survivors later stop any removed member that returns (F4).
// Rules such as F1 are in docs/internals/sites.md, and those such as C10 in membership.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/api/messages.h"
#include "core/base/fields.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/node/context.h"

namespace vordb::pb {
class ForceReport;
class ForceRequest;
}  // namespace vordb::pb

namespace vordb::cluster {

class ForcedRecovery {
 public:
  // Starts the command. `survivors` are members, and include this node.
  void begin(const ClusterChange& change, const std::vector<NodeNumber>& survivors, Context& ctx);
  // Repeats unanswered requests, and ends a command that has timed out. `shards` holds the latest
  // report of each shard.
  void tick(std::span<const ShardReport> shards, Context& ctx);
  // Fails the running command, if any.
  void abort(std::string reason, Context& ctx);

  // These handle the messages of both rounds, which may come from another cluster ID.
  void receive(NodeNumber from, const pb::ForceRequest& request,
               std::span<const ShardReport> shards, Context& ctx);
  void receive(NodeNumber from, const pb::ForceReport& report, Context& ctx);

 private:
  struct Survivor {
    std::shared_ptr<const Configuration> configuration;  // as reported; null: no report yet
    std::vector<PlacementId> complete;                   // the placements with a full copy
    bool is_superseded = false;                          // see Outsiders::is_superseded()
    bool has_installed = false;
    VORDB_FIELDS(Survivor, configuration, complete, is_superseded, has_installed)
  };
  struct Command {
    uint64_t request = 0;  // ClusterChange::request
    bool accept_loss = false;
    uint64_t id = 0;
    uint64_t deadline_us = 0;
    uint64_t retry_us = 0;
    std::map<NodeNumber, Survivor> survivors = {};
    std::shared_ptr<const Configuration> forced = {};  // set in the second round
    VORDB_FIELDS(Command, request, accept_loss, id, deadline_us, retry_us, survivors, forced)
  };

  // Whether the current round still needs a report from this survivor.
  bool is_awaited(const Survivor& survivor) const {
    return command_->forced ? !survivor.has_installed : !survivor.configuration;
  }
  // Ends the first round.
  void decide(Context& ctx);
  std::optional<ClientError> check_reports(const Configuration& latest, const Context& ctx) const;
  std::vector<PlacementId> lost_placements(const Configuration& latest) const;
  void finish(std::optional<ClientError> error, Context& ctx);

  std::optional<Command> command_;
  VORDB_FIELDS(ForcedRecovery, command_)
};

}  // namespace vordb::cluster
