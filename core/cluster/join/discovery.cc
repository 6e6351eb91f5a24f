#include "core/cluster/join/discovery.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/base/host_port.h"
#include "core/cluster/join/bootstrap.h"
#include "core/cluster/join/bootstrap_settings.h"

namespace vordb::cluster {

namespace {

// Delays the first probe, so that an existing member has time to admit the node.
constexpr uint64_t kFirstProbeDelayUs = 1'000'000;
constexpr uint64_t kProbeIntervalUs = 300'000;
// Spans several probes, because some may be lost.
constexpr uint64_t kResponseLifetimeUs = 3'000'000;

pb::ClusterMessage make_probe(const std::string& seed, const std::string& responds_to,
                              const DiscoveredNode& sender, std::string settings) {
  pb::ClusterMessage body;
  pb::DiscoveryProbe* probe = body.mutable_discovery_probe();
  probe->set_seed_address(seed);
  probe->set_responds_to(responds_to);
  probe->set_node_id(sender.node_id);
  probe->set_address(sender.address);
  probe->set_disk_id(sender.disk_id);
  probe->set_settings(std::move(settings));
  return body;
}

}  // namespace

Discovery::Discovery(const NodeOptions& options, std::string disk_id, std::string settings)
    : self_{options.node_id, options.address, std::move(disk_id)}, settings_(std::move(settings)) {
  for (const std::string& seed : seed_addresses(options.seed_nodes)) responses_[seed];
}

void Discovery::tick(uint64_t now_us, Random& random,
                     std::vector<std::pair<std::string, pb::ClusterMessage>>* messages) {
  if (retry_us_ == 0) retry_us_ = now_us + kFirstProbeDelayUs;
  if (now_us < retry_us_) return;
  retry_us_ = now_us + kProbeIntervalUs + random.next() % kProbeIntervalUs;
  for (auto& [seed, response] : responses_) {
    if (seed == self_.address) {
      response = {self_, settings_, now_us};
    } else {
      messages->emplace_back(seed, make_probe(seed, "", self_, settings_));
    }
  }
}

void Discovery::receive(const pb::DiscoveryProbe& probe, uint64_t now_us) {
  const auto at = responses_.find(probe.seed_address());
  if (at == responses_.end()) return;
  if (probe.disk_id() != self_.disk_id && probe.responds_to() != self_.disk_id) return;
  at->second = {{probe.node_id(), probe.address(), probe.disk_id()}, probe.settings(), now_us};
}

const Discovery::Response* Discovery::find_response(const std::string& seed,
                                                    uint64_t now_us) const {
  const Response& response = responses_.at(seed);
  const bool is_recent =
      response.received_us != 0 && now_us < response.received_us + kResponseLifetimeUs;
  return is_recent ? &response : nullptr;
}

std::vector<DiscoveredNode> Discovery::initial_members(uint64_t now_us) const {
  if (responses_.size() < 2 || responses_.size() > kMaxInitialMembers) return {};
  std::map<std::string, DiscoveredNode> by_id;
  std::set<std::string> disks;
  for (const auto& [seed, unused] : responses_) {
    const Response* response = find_response(seed, now_us);
    if (!response || response->settings != settings_) return {};
    by_id[response->from.node_id] = response->from;
    disks.insert(response->from.disk_id);
  }
  const bool distinct = by_id.size() == responses_.size() && disks.size() == responses_.size();
  if (!distinct || !disks.contains(self_.disk_id)) return {};
  std::vector<DiscoveredNode> nodes;
  nodes.reserve(by_id.size());
  for (auto& [id, node] : by_id) nodes.push_back(std::move(node));
  return nodes;
}

std::vector<std::string> Discovery::seeds() const {
  std::vector<std::string> seeds;
  for (const auto& [seed, unused] : responses_) {
    if (seed != self_.address) seeds.push_back(seed);
  }
  return seeds;
}

std::string Discovery::wait_reason(uint64_t now_us) const {
  std::vector<std::string> unresponsive_nodes;
  std::map<std::string, std::string> seed_of;  // by disk ID
  std::string problem;
  const auto set_problem = [&](std::string text) {
    if (problem.empty()) problem = std::move(text);
  };
  for (const auto& [seed, unused] : responses_) {
    const Response* response = find_response(seed, now_us);
    if (!response) {
      unresponsive_nodes.push_back(seed);
      continue;
    }
    const std::string& name = response->from.node_id;
    if (response->from.disk_id.empty())
      return absl::StrCat(name, " at ", seed,
                          " is in a cluster, but has not admitted this node yet");
    if (response->settings != settings_)
      set_problem(settings_difference(self_.node_id, settings_, name, response->settings));
    const auto [other, is_new] = seed_of.emplace(response->from.disk_id, seed);
    if (!is_new)
      set_problem(absl::StrCat(other->second, " and ", seed, " are the same node, ", name));
  }
  const bool lists_itself = seed_of.contains(self_.disk_id);
  if (lists_itself && responses_.size() == 1)
    return "seed_nodes lists only this node; list a member to join, or leave it empty to create a "
           "cluster";
  if (!unresponsive_nodes.empty())
    return no_response_message(absl::StrJoin(unresponsive_nodes, ", ") + " (seed_nodes)",
                               self_.address);
  if (!lists_itself)
    set_problem(absl::StrCat("seed_nodes does not list this node, ", self_.address));
  if (responses_.size() > kMaxInitialMembers)
    set_problem(absl::StrCat("seed_nodes lists more than ", kMaxInitialMembers, " nodes"));
  if (problem.empty()) return "bootstrapping a cluster with the other seed nodes";
  return absl::StrCat(
      "no seed node is in a cluster, and they cannot bootstrap one: ", problem,
      ". Give every node the same seed_nodes, listing all of them, or use initial_members");
}

std::string no_response_message(const std::string& unresponsive_nodes, const std::string& address) {
  return absl::StrCat("no response from ", unresponsive_nodes,
                      "; check that they are running and can reach this node at ", address);
}

pb::ClusterMessage make_probe_response(const pb::DiscoveryProbe& probe,
                                       const DiscoveredNode& sender, std::string settings) {
  return make_probe(probe.seed_address(), probe.disk_id(), sender, std::move(settings));
}

}  // namespace vordb::cluster
