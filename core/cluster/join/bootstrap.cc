#include "core/cluster/join/bootstrap.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/base/big_endian.h"
#include "core/cluster/config/quorum.h"
#include "core/cluster/consensus/config_operations.h"
#include "core/cluster/join/bootstrap_settings.h"

namespace vordb::cluster {

namespace {

constexpr size_t kMaxAddressBytes = 1024;
constexpr uint64_t kHelloIntervalUs = 300'000;
constexpr size_t kMaxWarnings = 64;

pb::ClusterMessage entry_message(const Configuration& configuration,
                                 const std::string& leader_disk_id,
                                 const std::string& reply_address) {
  pb::ClusterMessage body;
  pb::BootstrapEntry* entry = body.mutable_bootstrap_entry();
  entry->set_leader_disk_id(leader_disk_id);
  to_pb(configuration, entry->mutable_configuration());
  entry->set_reply_address(reply_address);
  return body;
}

}  // namespace

absl::StatusOr<std::vector<Seed>> parse_initial_members(const NodeOptions& options) {
  std::vector<Seed> members;
  bool includes_self = false;
  for (const std::string& text : options.initial_members) {
    const std::optional<Seed> member = parse_initial_member(text);
    if (!member || member->address.size() > kMaxAddressBytes) {
      return absl::InvalidArgumentError(
          absl::StrCat("contains the invalid entry \"", text,
                       "\": expected node_id=host:port, with a cluster port from 1 to 65535 and "
                       "IPv6 addresses in brackets"));
    }
    for (const Seed& other : members) {
      if (other.name == member->name || other.address == member->address) {
        return absl::InvalidArgumentError(
            absl::StrCat("contains both ", member->name, "=", member->address, " and ", other.name,
                         "=", other.address, ": names and addresses must be unique"));
      }
    }
    includes_self |= member->name == options.node_id;
    members.push_back(*member);
  }
  if (members.size() > kMaxInitialMembers) {
    return absl::InvalidArgumentError(
        absl::StrCat("must list at most ", kMaxInitialMembers, " members"));
  }
  if (!includes_self) {
    return absl::InvalidArgumentError(absl::StrCat("must include this node, ", options.node_id));
  }
  if (!options.seed_nodes.empty()) {
    return absl::InvalidArgumentError(
        "and seed_nodes are mutually exclusive; set only one of them");
  }
  std::sort(members.begin(), members.end(),
            [](const Seed& a, const Seed& b) { return a.name < b.name; });
  return members;
}

std::string format_members(const std::vector<Seed>& members) {
  return absl::StrJoin(members, ",", [](std::string* out, const Seed& member) {
    absl::StrAppend(out, member.name, "=", member.address);
  });
}

Configuration make_bootstrap_entry(const NodeOptions& options, std::vector<Member> members,
                                   Random& random) {
  std::string cluster_id;
  append_big_endian(cluster_id, random.next());
  append_big_endian(cluster_id, random.next());
  BucketConfig defaults;
  defaults.ttl_seconds = options.default_ttl_seconds;
  defaults.replication_n = options.replication_n;
  defaults.set_quorums(options.default_quorums);
  return initial_configuration(std::move(cluster_id), options.ring_size, std::move(members),
                               defaults);
}

std::string random_disk_id(Random& random) {
  std::string disk_id;
  append_big_endian(disk_id, random.next());
  append_big_endian(disk_id, random.next());
  return disk_id;
}

uint64_t nonce_from_disk_id(std::string_view disk_id) {
  return read_big_endian<uint64_t>(disk_id.substr(0, sizeof(uint64_t))) | 1;
}

Bootstrap::Bootstrap(const NodeOptions& options, BootstrapRecord record)
    : options_(options), settings_(bootstrap_settings(options)), record_(std::move(record)) {
  if (options_.initial_members.empty()) {
    discovery_.emplace(options_, record_.disk_id, settings_);
  } else {
    // Validated at startup.
    members_ = *parse_initial_members(options_);
  }
}

// The first member by node ID leads, unless it is already bound to an earlier leader.
bool Bootstrap::is_leader() const {
  if (record_.entry) return true;
  if (members_.empty() || members_.front().name != options_.node_id) return false;
  return record_.leader_disk_id.empty() || record_.leader_disk_id == record_.disk_id;
}

// A binding from a member's previous disk is not valid for its current disk.
void Bootstrap::set_members(const std::vector<DiscoveredNode>& nodes) {
  members_.clear();
  for (const DiscoveredNode& discovered : nodes) {
    members_.push_back({discovered.node_id, discovered.address});
    const auto bound = bound_members_.find(discovered.node_id);
    if (bound != bound_members_.end() && bound->second.disk_id != discovered.disk_id)
      bound_members_.erase(bound);
  }
}

void Bootstrap::tick(uint64_t now_us, Random& random, BootstrapEffects& effects) {
  if (discovery_) {
    discovery_->tick(now_us, random, &effects.messages);
    set_members(discovery_->initial_members(now_us));
  }
  if (is_leader() && !record_.entry) try_create_entry(random, effects);
  check_chosen(effects);
  if (now_us < retry_us_) return;
  retry_us_ = now_us + kHelloIntervalUs + random.next() % kHelloIntervalUs;
  rejected_nodes_.clear();
  if (record_.entry && !is_writing_) send_entries(effects);
  for (const Seed& member : members_) {
    if (member.name != options_.node_id) send_hello(member.address, effects);
  }
}

void Bootstrap::step(const pb::ClusterMessage& message, uint64_t now_us,
                     BootstrapEffects& effects) {
  if (message.has_discovery_probe()) receive_probe(message.discovery_probe(), now_us, effects);
  if (message.has_bootstrap_hello()) receive_hello(message.bootstrap_hello(), effects);
  if (message.has_bootstrap_entry()) receive_entry(message.bootstrap_entry(), effects);
  if (message.has_bootstrap_stored()) receive_stored(message.bootstrap_stored());
  if (message.has_bootstrap_rejection() &&
      message.bootstrap_rejection().disk_id() == record_.disk_id) {
    warn_once(message.bootstrap_rejection().message(), effects);
  }
  check_chosen(effects);
}

void Bootstrap::receive_probe(const pb::DiscoveryProbe& probe, uint64_t now_us,
                              BootstrapEffects& effects) {
  if (!probe.responds_to().empty() || probe.disk_id() == record_.disk_id) {
    if (discovery_) discovery_->receive(probe, now_us);
    return;
  }
  const DiscoveredNode self{options_.node_id, options_.address, record_.disk_id};
  effects.messages.emplace_back(probe.address(), make_probe_response(probe, self, settings_));
}

void Bootstrap::on_durable(BootstrapEffects& effects) {
  is_writing_ = false;
  if (!is_leader()) {
    if (!members_.empty()) send_hello(members_.front().address, effects);
    return;
  }
  send_entries(effects);
  check_chosen(effects);
}

// The entry is chosen once a majority of the initial members have stored it.
void Bootstrap::check_chosen(BootstrapEffects& effects) const {
  if (!record_.entry || is_writing_) return;
  if (is_majority(1 + confirmed_disks_.size(), record_.entry->members.size()))
    effects.chosen_configuration = record_.entry;
}

void Bootstrap::receive_hello(const pb::BootstrapHello& hello, BootstrapEffects& effects) {
  const auto reject = [&](std::string reason) {
    warn_once(reason, effects);
    if (!rejected_nodes_.insert(hello.node_id()).second) return;
    effects.messages.emplace_back(hello.reply_address(),
                                  make_bootstrap_rejection(hello, std::move(reason)));
  };
  if (hello.settings() != settings_) {
    return reject("bootstrap: settings differ: " + settings_difference(options_.node_id, settings_,
                                                                       hello.node_id(),
                                                                       hello.settings()));
  }
  if (hello.node_id() == options_.node_id || members_.empty()) return;
  if (hello.node_id() != members_.front().name) {
    if (!is_leader() || is_writing_) return;
    if (record_.entry) {
      const Member* member = member_by_id(*record_.entry, hello.node_id());
      if (member && member->disk_id == hello.disk_id()) return;
      return reject(
          absl::StrCat("bootstrap: ", hello.node_id(),
                       " is in the initial configuration with a different disk ID; replace the "
                       "member once the cluster is serving. If the cluster never starts serving, "
                       "empty the data directories of all initial members and restart them"));
    }
    bound_members_.erase(hello.node_id());
    if (hello.leader_disk_id() == record_.disk_id) {
      bound_members_[hello.node_id()] =
          BoundMember{hello.disk_id(), hello.zone(), hello.site(),
                      Features(hello.features().begin(), hello.features().end())};
    }
    return;
  }
  if (record_.leader_disk_id.empty()) {
    record_.leader_disk_id = hello.disk_id();
    is_writing_ = effects.record_changed = true;
  } else if (record_.leader_disk_id != hello.disk_id()) {
    reject(absl::StrCat("bootstrap: ", options_.node_id, " is bound to a lost disk of ",
                        hello.node_id(),
                        ". If no initial member is serving, no write was acknowledged: empty the "
                        "data directories of all initial members and restart them"));
  } else if (!is_writing_) {
    send_hello(hello.reply_address(), effects);
  }
}

// Every member must be bound to this disk. One that is not may be bound to another disk of the
// leader, or may have stored that disk's entry.
void Bootstrap::try_create_entry(Random& random, BootstrapEffects& effects) {
  std::vector<Member> members;
  for (const Seed& listed : members_) {
    const bool is_self = listed.name == options_.node_id;
    const auto bound = bound_members_.find(listed.name);
    if (!is_self && bound == bound_members_.end()) return;
    Member member;
    member.node = NodeNumber(members.size() + 1);
    member.node_id = listed.name;
    member.address = listed.address;
    member.zone = is_self ? options_.zone : bound->second.zone;
    member.site = is_self ? options_.site : bound->second.site;
    member.features = is_self ? options_.features : bound->second.features;
    member.disk_id = is_self ? record_.disk_id : bound->second.disk_id;
    member.nonce = nonce_from_disk_id(member.disk_id);
    members.push_back(std::move(member));
  }
  record_.entry = std::make_shared<const Configuration>(
      make_bootstrap_entry(options_, std::move(members), random));
  record_.leader_disk_id = record_.disk_id;
  is_writing_ = effects.record_changed = true;
}

void Bootstrap::receive_entry(const pb::BootstrapEntry& entry, BootstrapEffects& effects) {
  // The leader only waits for confirmations of its own entry.
  if (is_leader() || is_writing_) return;
  absl::StatusOr<Configuration> received = vordb::from_pb(entry.configuration());
  if (!received.ok() || received->ring_size != options_.ring_size) {
    return warn_once("bootstrap: rejected a malformed initial configuration", effects);
  }
  const Member* self = member_by_id(*received, options_.node_id);
  if (entry.leader_disk_id() != record_.leader_disk_id || !self ||
      self->disk_id != record_.disk_id) {
    return warn_once("bootstrap: rejected an initial configuration that is not for this disk",
                     effects);
  }
  effects.chosen_configuration = std::make_shared<const Configuration>(*std::move(received));
}

void Bootstrap::receive_stored(const pb::BootstrapStored& stored) {
  if (!record_.entry || stored.leader_disk_id() != record_.disk_id) return;
  for (const Member& m : record_.entry->members) {
    if (m.disk_id == stored.disk_id() && m.disk_id != record_.disk_id)
      confirmed_disks_.insert(m.disk_id);
  }
}

// A hello reports the binding only once it is durable.
void Bootstrap::send_hello(const std::string& address, BootstrapEffects& effects) const {
  pb::ClusterMessage body;
  pb::BootstrapHello* hello = body.mutable_bootstrap_hello();
  hello->set_node_id(options_.node_id);
  hello->set_disk_id(record_.disk_id);
  hello->set_zone(options_.zone);
  hello->set_site(options_.site);
  if (!is_writing_) hello->set_leader_disk_id(leader_disk_id());
  hello->set_settings(settings_);
  hello->set_reply_address(options_.address);
  hello->mutable_features()->Assign(options_.features.begin(), options_.features.end());
  effects.messages.emplace_back(address, std::move(body));
}

void Bootstrap::send_entries(BootstrapEffects& effects) const {
  // The members may have swapped addresses.
  if (discovery_) {
    for (const std::string& seed : discovery_->seeds()) {
      effects.messages.emplace_back(
          seed, entry_message(*record_.entry, record_.disk_id, options_.address));
    }
    return;
  }
  for (const Member& m : record_.entry->members) {
    if (m.disk_id == record_.disk_id || confirmed_disks_.contains(m.disk_id)) continue;
    effects.messages.emplace_back(m.address,
                                  entry_message(*record_.entry, record_.disk_id, options_.address));
  }
}

void Bootstrap::warn_once(const std::string& text, BootstrapEffects& effects) {
  if (logged_warnings_.size() < kMaxWarnings && logged_warnings_.insert(text).second) {
    effects.warnings.push_back(text);
  }
}

pb::ClusterMessage respond_to_hello(const pb::BootstrapHello& hello, const Configuration& current,
                                    const std::string& leader_disk_id,
                                    const std::string& reply_address) {
  for (const Member& m : current.members) {
    if (m.disk_id.empty() || m.disk_id != hello.disk_id()) continue;
    if (m.status == MemberStatus::kRemoved) {
      return make_bootstrap_rejection(
          hello, absl::StrCat("bootstrap: the cluster has removed this disk of ", m.node_id,
                              ". To rejoin, restart this node with an empty data directory and "
                              "with seed_nodes instead of initial_members"));
    }
    return entry_message(current, leader_disk_id, reply_address);
  }
  if (member_by_id(current, hello.node_id())) {
    return make_bootstrap_rejection(
        hello, absl::StrCat("bootstrap: ", hello.node_id(),
                            " is already a member with a different disk ID; replace the member, or "
                            "restart this node with seed_nodes instead of initial_members"));
  }
  return make_bootstrap_rejection(
      hello, absl::StrCat("bootstrap: the cluster already exists, and ", hello.node_id(),
                          " is not a member. To join the cluster, restart this node with "
                          "seed_nodes instead of initial_members"));
}

pb::ClusterMessage make_bootstrap_rejection(const pb::BootstrapHello& hello, std::string reason) {
  pb::ClusterMessage body;
  body.mutable_bootstrap_rejection()->set_disk_id(hello.disk_id());
  body.mutable_bootstrap_rejection()->set_message(std::move(reason));
  return body;
}

}  // namespace vordb::cluster
