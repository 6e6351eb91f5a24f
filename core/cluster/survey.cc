#include "core/cluster/survey.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/base/host_port.h"
#include "core/cluster/founder_settings.h"
#include "core/cluster/founding.h"

namespace vordb::cluster {

namespace {

// Delays the first probe, so that an existing member has time to admit the node.
constexpr uint64_t kFirstUs = 1'000'000;
constexpr uint64_t kAgainUs = 300'000;
// Spans several probes, because some may be lost.
constexpr uint64_t kAnsweredUs = 3'000'000;

pb::ClusterMessage call_to(const std::string& seed, const std::string& answers, const Founder& by,
                           std::string settings) {
  pb::ClusterMessage body;
  pb::SeedCall* call = body.mutable_seed_call();
  call->set_seed_address(seed);
  call->set_answers(answers);
  call->set_node_id(by.node_id);
  call->set_address(by.address);
  call->set_disk_id(by.disk_id);
  call->set_settings(std::move(settings));
  return body;
}

}  // namespace

Survey::Survey(const NodeOptions& options, std::string disk_id, std::string settings)
    : self_{options.node_id, options.address, std::move(disk_id)}, settings_(std::move(settings)) {
  for (const std::string& seed : seed_addresses(options.seed_nodes)) answers_[seed];
}

void Survey::tick(uint64_t now_us, Random& random,
                  std::vector<std::pair<std::string, pb::ClusterMessage>>* letters) {
  if (again_us_ == 0) again_us_ = now_us + kFirstUs;
  if (now_us < again_us_) return;
  again_us_ = now_us + kAgainUs + random.next() % kAgainUs;
  for (auto& [seed, answer] : answers_) {
    if (seed == self_.address) {
      answer = {self_, settings_, now_us};
    } else {
      letters->emplace_back(seed, call_to(seed, "", self_, settings_));
    }
  }
}

void Survey::hear(const pb::SeedCall& call, uint64_t now_us) {
  const auto at = answers_.find(call.seed_address());
  if (at == answers_.end()) return;
  if (call.disk_id() != self_.disk_id && call.answers() != self_.disk_id) return;
  at->second = {{call.node_id(), call.address(), call.disk_id()}, call.settings(), now_us};
}

const Survey::Answer* Survey::answer(const std::string& seed, uint64_t now_us) const {
  const Answer& answer = answers_.at(seed);
  const bool counts = answer.heard_us != 0 && now_us < answer.heard_us + kAnsweredUs;
  return counts ? &answer : nullptr;
}

std::vector<Founder> Survey::founders(uint64_t now_us) const {
  if (answers_.size() < 2 || answers_.size() > kFoundersMax) return {};
  std::map<std::string, Founder> by_id;
  std::set<std::string> disks;
  for (const auto& [seed, none] : answers_) {
    const Answer* said = answer(seed, now_us);
    if (!said || said->settings != settings_) return {};
    by_id[said->from.node_id] = said->from;
    disks.insert(said->from.disk_id);
  }
  const bool distinct = by_id.size() == answers_.size() && disks.size() == answers_.size();
  if (!distinct || !disks.contains(self_.disk_id)) return {};
  std::vector<Founder> founders;
  for (auto& [id, founder] : by_id) founders.push_back(std::move(founder));
  return founders;
}

std::vector<std::string> Survey::seeds() const {
  std::vector<std::string> seeds;
  for (const auto& [seed, none] : answers_) {
    if (seed != self_.address) seeds.push_back(seed);
  }
  return seeds;
}

std::string Survey::obstacle(uint64_t now_us) const {
  std::vector<std::string> silent;
  std::map<std::string, std::string> seed_of;  // by disk ID
  std::string problem;
  const auto note = [&](std::string text) {
    if (problem.empty()) problem = std::move(text);
  };
  for (const auto& [seed, none] : answers_) {
    const Answer* said = answer(seed, now_us);
    if (!said) {
      silent.push_back(seed);
      continue;
    }
    const std::string& name = said->from.node_id;
    if (said->from.disk_id.empty())
      return absl::StrCat(name, " at ", seed,
                          " is in a cluster, but has not admitted this node yet");
    if (said->settings != settings_)
      note(settings_difference(self_.node_id, settings_, name, said->settings));
    const auto [other, is_new] = seed_of.emplace(said->from.disk_id, seed);
    if (!is_new) note(absl::StrCat(other->second, " and ", seed, " are the same node, ", name));
  }
  const bool lists_itself = seed_of.contains(self_.disk_id);
  if (lists_itself && answers_.size() == 1)
    return "seed_nodes lists only this node; list a member to join, or leave it empty to create a "
           "cluster";
  if (!silent.empty())
    return silence_text(absl::StrJoin(silent, ", ") + " (seed_nodes)", self_.address);
  if (!lists_itself) note(absl::StrCat("seed_nodes does not list this node, ", self_.address));
  if (answers_.size() > kFoundersMax)
    note(absl::StrCat("seed_nodes lists more than ", kFoundersMax, " nodes"));
  if (problem.empty()) return "bootstrapping a cluster with the other seed nodes";
  return absl::StrCat(
      "no seed node is in a cluster, and they cannot bootstrap one: ", problem,
      ". Give every node the same seed_nodes, listing all of them, or use initial_members");
}

std::string silence_text(const std::string& silent, const std::string& address) {
  return absl::StrCat("no response from ", silent,
                      "; check that they are running and can reach this node at ", address);
}

pb::ClusterMessage answer_to(const pb::SeedCall& call, const Founder& by, std::string settings) {
  return call_to(call.seed_address(), call.disk_id(), by, std::move(settings));
}

}  // namespace vordb::cluster
