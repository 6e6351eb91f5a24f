#include "core/shard/node_context.h"

#include <algorithm>
#include <memory>

#include "core/base/assert.h"
#include "core/storage/causal_token.h"

namespace vordb {

void NodeContext::add(const Observation& observation) {
  hlc_ = std::max(hlc_, observation.hlc);
  if (observation.dots.empty()) return;
  VORDB_ASSERT(!observation.replicas.empty(), "observed writes must have a source (D19)");
  auto& sources = dots_[slot_of(observation.placement, observation.key_hash)];
  for (const crdt::ReplicaId& replica : observation.replicas)
    sources[replica].join(observation.dots);
  if (sources.size() <= kMaxSources) return;
  crdt::VersionVector all;
  for (const auto& [replica, dots] : sources) all.join(dots);
  sources = {{crdt::ReplicaId(), std::move(all)}};
}

void NodeContext::attach(KeyMutation& mutation, const vnode::Vnode* local, bool is_remote) {
  const bool includes_local = local && is_remote;
  mutation.min_hlc = includes_local ? std::max(hlc_, local->highest_hlc()) : hlc_;
  if (!mutation.checks_node_context || mutation.has_read_first) return;
  mutation.node_context.clear();
  const auto require = [&](const crdt::ReplicaId& replica, crdt::VnodeClock dots) {
    if (dots.empty()) return;
    mutation.node_context.push_back({replica, std::make_shared<CausalToken>(covering_token(
                                                  mutation.placement, std::move(dots)))});
  };
  if (includes_local) require(local->self(), local->state().durable.exposed_dots());
  const auto slot = dots_.find(slot_of(mutation.placement, mutation.key_hash));
  if (slot == dots_.end()) return;
  for (auto& [replica, dots] : slot->second) {
    if (local) dots.remove_covered(local->durable_clock().base());
    require(replica, crdt::VnodeClock(dots));
  }
  std::erase_if(slot->second, [](const auto& source) { return source.second.empty(); });
  if (slot->second.empty()) dots_.erase(slot);
}

}  // namespace vordb
