#include "core/shard/node_context.h"

#include <algorithm>
#include <memory>

#include "core/storage/causal_token.h"

namespace vordb {

void NodeContext::add(const Observation& observation) {
  hlc_ = std::max(hlc_, observation.hlc);
  for (const auto& [replica, dots] : observation.dots) {
    std::vector<Source>& sources = sources_[slot_of(observation.placement, observation.key_hash)];
    if (const auto known = std::ranges::find(sources, replica, &Source::replica);
        known != sources.end()) {
      std::rotate(known, known + 1, sources.end());
    } else {
      sources.push_back({replica, {}});
    }
    sources.back().dots.join(dots);
    if (sources.size() <= kMaxSources) continue;
    sources[0].replica = {};
    sources[0].dots.join(sources[1].dots);
    sources.erase(sources.begin() + 1);
  }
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
  const auto slot = sources_.find(slot_of(mutation.placement, mutation.key_hash));
  if (slot == sources_.end()) return;
  for (auto& [replica, dots] : slot->second) {
    if (local) dots.remove_covered(local->durable_clock().base());
    require(replica, crdt::VnodeClock(dots));
  }
  std::erase_if(slot->second, [](const Source& source) { return source.dots.empty(); });
  if (slot->second.empty()) sources_.erase(slot);
}

}  // namespace vordb
