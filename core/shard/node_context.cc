#include "core/shard/node_context.h"

#include <algorithm>
#include <memory>

#include "core/storage/causal_token.h"

namespace vordb {

void NodeContext::add(const Observation& observation) {
  hlc_ = std::max(hlc_, observation.hlc);
  if (!observation.dots.empty())
    dots_[slot_of(observation.placement, observation.key_hash)].join(observation.dots);
}

void NodeContext::attach(KeyMutation& mutation, const vnode::Vnode* local, bool is_remote) {
  const bool includes_local = local && is_remote;
  mutation.min_hlc = includes_local ? std::max(hlc_, local->highest_hlc()) : hlc_;
  if (!mutation.checks_node_context || mutation.has_read_first) return;
  crdt::VnodeClock dots =
      includes_local ? local->state().durable.exposed_dots() : crdt::VnodeClock();
  if (const auto slot = dots_.find(slot_of(mutation.placement, mutation.key_hash));
      slot != dots_.end()) {
    if (local) slot->second.remove_covered(local->durable_clock().base());
    dots.join(crdt::VnodeClock(slot->second));
    if (slot->second.empty()) dots_.erase(slot);
  }
  if (!dots.empty()) {
    mutation.node_context =
        std::make_shared<const CausalToken>(covering_token(mutation.placement, std::move(dots)));
  }
}

}  // namespace vordb
