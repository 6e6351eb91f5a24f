// Establishes which process runs as each member, and at which address. A node probes every
// candidate address of a missing member with a handshake of four messages (AddressProber, C27).
// Each side uses the handshake to decide which process of the other to accept (PeerProcessTracker)
// and whether it may serve itself (CloneDetector, C24).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "core/api/addressing.h"
#include "core/base/fields.h"
#include "core/cluster/identity/address_prober.h"
#include "core/cluster/identity/peer_process_tracker.h"
#include "core/cluster/node/context.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

class Handshakes {
 public:
  Handshakes() = default;  // for decoding a checkpoint
  Handshakes(const NodeOptions& options, PeerProcessTracker stored)
      : peer_processes_(std::move(stored)), prober_(options) {}
  // Forgets all peers after the node has become a new member.
  void reset(const NodeOptions& options);

  // ---- Other members

  // Whether a message is addressed to this node, and comes from the accepted process of `from`.
  bool is_verified(NodeNumber from, const Addressing& addressing, const LocalNode& node) const {
    return addressing.to == node.number() && peer_processes_.accepts(from, addressing.start_id);
  }
  // Whether the process is the accepted one of `from`, or none is known.
  bool accepts(NodeNumber from, uint64_t start_id) const {
    return peer_processes_.accepts(from, start_id);
  }
  // The verified address of the member, or else its address in the configuration.
  const std::string& address_of(const Member& member) const;
  // The addresses at which a missing member may be running, including its known one.
  std::set<std::string> candidate_addresses(const Context& ctx) const;
  // Adds the sender's address and those of its reachable members to the candidates.
  void add_candidates(const pb::Handshake& handshake);
  // Whether the sender's disk lacks writes that the member is known to have made.
  bool is_from_stale_disk(NodeNumber from, const pb::Handshake& handshake) const;
  // Persists the fact that the member's process is serving when a heartbeat first shows it.
  void record_heartbeat(NodeNumber from, const pb::Heartbeat& heartbeat, Context& ctx);

  // Erases the processes of the members that `next` does not list, because it may assign their
  // numbers to other disks (F2). Call it before installing `next`, so that it is durable first.
  void erase_unlisted_members(const Configuration& next, Context& ctx);

  // Persists the lag behind each member, which a restart would otherwise hide.
  void record_lags(const std::map<NodeNumber, uint64_t>& lags_ms, Context& ctx);

  void record_link(LinkChanged link);
  // The members that would not receive a request, in ascending order (PeerHealth::offline_nodes).
  std::vector<NodeNumber> offline_members(const Context& ctx) const;

  // Returns a nonce to send to `address`. A node proves that it runs there by echoing the nonce.
  uint64_t nonce_for(const std::string& address, Context& ctx) {
    return prober_.nonce_for(address, ctx.now_us(), ctx.env.random);
  }
  bool is_valid_echo(const std::string& address, uint64_t nonce, const Context& ctx) const {
    return prober_.nonce_sent_us(address, nonce, ctx.now_us()).has_value();
  }

  // ---- Handshakes

  // Starts a handshake at each address at which a missing member may be running.
  void probe_missing_members(Context& ctx);
  // Each of these handles the first message of a handshake, or a response with a valid echo.
  void receive_from_member(const pb::PeerMessage& message, Context& ctx);
  void receive_from_outsider(const pb::PeerMessage& message, Context& ctx);
  // The sender is another process that claims this node's member number.
  void receive_from_duplicate(const pb::Handshake& handshake, Context& ctx);
  // Called for every commit of the actor. Sends the handshake message that has waited for it.
  void on_durable(OpId op, Context& ctx);

  // ---- This process

  // Discards all acceptances if the process was suspended, because it may have been cloned.
  void check_for_pause(Context& ctx);
  // Acts on the members' reports. The process may mark itself as a clone, or start a commit of
  // WriteKind::kServing, after which it may serve.
  void run_clone_check(Context& ctx);
  // Persists whether an exit would be planned, which the next process reports.
  void store_handover(bool is_complete, Context& ctx) const;

 private:
  // One message of a handshake (pb::Handshake) that is yet to be sent.
  struct Step {
    std::string address;
    NodeNumber to = 0;        // the member expected at the address; 0: unknown
    uint32_t step = 1;        // the position of the message in the handshake, 1 to 4
    uint64_t echo_nonce = 0;  // the nonce of the message that this one responds to
    VORDB_FIELDS(Step, address, to, step, echo_nonce)
  };

  // Returns nullopt after the last message of a handshake.
  static std::optional<Step> response_to(const pb::Handshake& handshake, NodeNumber from);
  void record_startup(NodeNumber from, const pb::Heartbeat& heartbeat);
  bool is_missing(const Member& member, const Context& ctx) const;
  void send(const Step& next, Context& ctx);
  OpId store_process_history(WriteKind kind, Context& ctx) const;

  PeerProcessTracker peer_processes_;
  AddressProber prober_;
  std::map<OpId, Step> held_steps_;           // keyed by the commit that must be durable first
  std::map<std::string, LinkChanged> links_;  // the last event for each address
  std::set<NodeNumber> starting_members_;
  VORDB_FIELDS(Handshakes, peer_processes_, prober_, held_steps_, links_, starting_members_)
};

// Adds the process history to a batch that makes this disk a member. A new member serves
// immediately.
void put_initial_process_history(Batch* batch, Context& ctx);

}  // namespace vordb::cluster
