// Handles messages from outsiders (see OutsiderTracker). A member sends its configuration to every
// member that it finds unresponsive, so a node learns from these updates that another cluster
// (C37), or another history of its own cluster (C38), regards it as a member. If clients expect
// that other cluster at this address, the node is displaced: it keeps its data, but rejects
// requests.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/cluster/identity/outsider_tracker.h"
#include "core/cluster/node/context.h"
#include "proto/peer.pb.h"

namespace vordb::pb {
class ForceNotice;
}

namespace vordb::cluster {

// Whether a message from this cluster comes from a disk that `current` does not list.
bool is_from_outsider(const pb::PeerMessage& message, const Configuration& current);

class Outsiders {
 public:
  Outsiders() = default;
  // The arguments are the stored result of an earlier process; see pb::NodeRecord.
  Outsiders(std::string displaced_by, uint64_t superseded_cluster)
      : displaced_by_(std::move(displaced_by)), superseded_cluster_(superseded_cluster) {}

  // Handles a message from another cluster that was meant for its member `addressee` (C37).
  void receive_foreign(const pb::PeerMessage& message, NodeNumber addressee, Context& ctx);
  // These handle a handshake, and any other message, for which is_from_outsider() holds (C38).
  void record_handshake(const pb::PeerMessage& message, const Context& ctx);
  void receive(const pb::PeerMessage& message, Context& ctx);
  // Handles a member's notice that this node is an outsider to it (C38).
  void receive_rejection(NodeNumber from, Context& ctx);

  // Handles a survivor's notice that a forced recovery has removed this node (F4).
  void receive_notice(NodeNumber from, const pb::ForceNotice& notice, Context& ctx);
  // Forgets silent outsiders, and calls update_displacement().
  void tick(Context& ctx);
  // Starts or ends a displacement if the configuration or the known outsiders require it.
  void update_displacement(Context& ctx);

  bool is_displaced() const { return !displaced_by_.empty() || is_contested_; }
  // Whether the displacement is due to such a notice.
  bool is_superseded() const { return superseded_cluster_ != 0; }
  // Explains the displacement, with the remedy. Requires is_displaced().
  std::string displacement_reason(const LocalNode& node) const;
  // Describes each node that wrongly treats this node as a member of its cluster.
  std::vector<std::string> problems() const { return tracker_.problems(); }

  void check(const LocalNode& node) const;  // asserts the invariants

 private:
  void displace(std::string other_node, Context& ctx);
  void publish_displacement(LogLevel level, Context& ctx) const;

  OutsiderTracker tracker_;
  std::string displaced_by_;  // the name and address of the node that revealed the displacement
  // Another cluster sends heartbeats to this address, and has yet to name the member it expects.
  bool is_contested_ = false;
  uint64_t superseded_cluster_ = 0;  // the hash of this node's cluster ID if is_superseded()
  VORDB_FIELDS(Outsiders, tracker_, displaced_by_, is_contested_, superseded_cluster_)
};

}  // namespace vordb::cluster
