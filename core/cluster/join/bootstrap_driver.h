// Creates a cluster together with other empty nodes: performs the I/O of the Bootstrap state
// machine (C28). The node becomes a member by persisting its identity and the first configuration
// in one batch. It then helps the initial members that are still bootstrapping.
#pragma once

#include <optional>
#include <string>

#include "core/base/fields.h"
#include "core/cluster/join/bootstrap.h"
#include "core/cluster/node/context.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

// Whether the message belongs to bootstrap or discovery, whose senders need not be members.
bool is_bootstrap_message(const pb::ClusterMessage& body);

class BootstrapDriver {
 public:
  BootstrapDriver() = default;  // for a member that has joined an existing cluster
  BootstrapDriver(const LocalNode& node, const BootstrapRecord& stored);

  void tick(Context& ctx);
  // Requires is_bootstrap_message().
  void receive(const pb::ClusterMessage& message, Context& ctx);
  // Called when a commit of WriteKind::kBootstrapRecord is durable.
  void on_record_durable(Context& ctx);
  // Called when the commit of WriteKind::kBootstrapEntry is durable. Ends the protocol.
  void on_entry_durable();

  // Present until the node is in a cluster.
  const std::optional<Bootstrap>& protocol() const { return protocol_; }
  // A join requested by an operator suspends the bootstrap. A node with seed_nodes attempts both,
  // and completes whichever becomes possible first.
  bool is_running(const LocalNode& node, const JoinDriver& join) const;

 private:
  void apply(BootstrapEffects effects, Context& ctx);
  void put_record(NodeNumber number, Batch* batch, const Context& ctx) const;
  void respond_as_member(const pb::ClusterMessage& message, Context& ctx) const;

  std::optional<Bootstrap> protocol_;
  std::string leader_disk_id_;  // empty on a member that is not an initial member
  VORDB_FIELDS(BootstrapDriver, protocol_, leader_disk_id_)
};

}  // namespace vordb::cluster
