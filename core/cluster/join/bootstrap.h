// Creates a new cluster from several empty nodes (C28), which are either listed in initial_members
// or discovered through seed_nodes. Class Bootstrap is one node's part of the protocol, as a pure
// state machine that returns the messages to send and the state to persist. The protocol ends when
// the node stores the "entry": the first entry of the configuration log.
//
// The initial member with the lowest node ID is the leader. The members introduce themselves with
// hello messages. Every other member then binds itself to the leader: it persists the random ID of
// the leader's disk and never changes it. Once all members are bound, the leader creates the entry.
// A member accepts only an entry that carries the leader's disk ID and lists its own. A leader that
// loses its disk therefore cannot create a second cluster.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "core/api/node_options.h"
#include "core/base/fields.h"
#include "core/base/host_port.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/join/discovery.h"
#include "core/env/random.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

inline constexpr size_t kMaxInitialMembers = 16;
static_assert(kMaxInitialMembers <= kMaxSites, "each initial member may be in a site of its own");

// Parses initial_members and sorts them by node ID. Returns InvalidArgument unless there are 1 to
// 16 members with distinct names and addresses, including this node, and seed_nodes is empty. The
// caller prefixes the error message with the name of the setting.
absl::StatusOr<std::vector<Seed>> parse_initial_members(const NodeOptions& options);

// Formats the list canonically, so that it compares equal on all members.
std::string format_members(const std::vector<Seed>& members);

// Returns the first configuration of a new cluster, with a random cluster ID.
Configuration make_bootstrap_entry(const NodeOptions& options, std::vector<Member> members,
                                   Random& random);

// Returns a new disk ID of 128 random bits.
std::string random_disk_id(Random& random);
// Derives the Member::nonce of an initial member from its disk ID.
uint64_t nonce_from_disk_id(std::string_view disk_id);

// The persistent bootstrap state of a node.
struct BootstrapRecord {
  std::string disk_id;
  std::string leader_disk_id;                  // the leader that this node is bound to
  std::shared_ptr<const Configuration> entry;  // the first configuration; set only on the leader
  VORDB_FIELDS(BootstrapRecord, disk_id, leader_disk_id, entry)
};

struct BootstrapEffects {
  std::vector<std::pair<std::string, pb::ClusterMessage>> messages;  // with destination address
  bool record_changed = false;  // persist record(), then call on_durable()
  std::shared_ptr<const Configuration> chosen_configuration;  // must be persisted before use
  std::vector<std::string> warnings;
};

class Bootstrap {
 public:
  Bootstrap() = default;  // for decoding a checkpoint
  Bootstrap(const NodeOptions& options, BootstrapRecord record);

  void tick(uint64_t now_us, Random& random, BootstrapEffects& effects);
  void step(const pb::ClusterMessage& message, uint64_t now_us, BootstrapEffects& effects);
  // Called when the last change to record() is durable.
  void on_durable(BootstrapEffects& effects);

  const BootstrapRecord& record() const { return record_; }
  // The formatted initial_members; empty if the members were discovered.
  std::string initial_members_text() const { return discovery_ ? "" : format_members(members_); }
  // Explains why a node with seed_nodes can neither join nor bootstrap a cluster yet.
  std::string wait_reason(uint64_t now_us) const {
    return discovery_ ? discovery_->wait_reason(now_us) : "";
  }

 private:
  struct BoundMember {
    std::string disk_id;
    std::string zone;
    std::string site;
    Features features;
    VORDB_FIELDS(BoundMember, disk_id, zone, site, features)
  };

  bool is_leader() const;
  // The leader's disk ID as persisted by this node; on the leader, its own disk ID.
  const std::string& leader_disk_id() const {
    return is_leader() ? record_.disk_id : record_.leader_disk_id;
  }
  void set_members(const std::vector<DiscoveredNode>& nodes);
  void receive_probe(const pb::DiscoveryProbe& probe, uint64_t now_us, BootstrapEffects& effects);
  void receive_hello(const pb::BootstrapHello& hello, BootstrapEffects& effects);
  void receive_entry(const pb::BootstrapEntry& entry, BootstrapEffects& effects);
  void receive_stored(const pb::BootstrapStored& stored);
  void try_create_entry(Random& random, BootstrapEffects& effects);
  void send_hello(const std::string& address, BootstrapEffects& effects) const;
  void send_entries(BootstrapEffects& effects) const;
  void check_chosen(BootstrapEffects& effects) const;
  void warn_once(const std::string& text, BootstrapEffects& effects);

  NodeOptions options_;
  std::string settings_;                // the result of bootstrap_settings()
  std::optional<Discovery> discovery_;  // used if initial_members is not set
  std::vector<Seed> members_;           // sorted by node ID; empty until discovery completes
  BootstrapRecord record_;
  bool is_writing_ = false;                           // record_ is not durable yet
  std::map<std::string, BoundMember> bound_members_;  // on the leader; keyed by node ID
  std::set<std::string> confirmed_disks_;  // disks of other members that stored the entry
  std::set<std::string> rejected_nodes_;   // node IDs rejected in this round of hellos
  std::set<std::string> logged_warnings_;
  uint64_t retry_us_ = 0;
  VORDB_FIELDS(Bootstrap, options_, settings_, discovery_, members_, record_, is_writing_,
               bound_members_, confirmed_disks_, rejected_nodes_, logged_warnings_, retry_us_)
};

// Returns a member's response to a node that is still bootstrapping: the current configuration if
// it contains the node's disk, otherwise a rejection.
pb::ClusterMessage respond_to_hello(const pb::BootstrapHello& hello, const Configuration& current,
                                    const std::string& leader_disk_id,
                                    const std::string& reply_address);
pb::ClusterMessage make_bootstrap_rejection(const pb::BootstrapHello& hello, std::string reason);

}  // namespace vordb::cluster
