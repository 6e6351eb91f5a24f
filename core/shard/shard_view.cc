// The const methods of Shard: stats, state diffs and receiver states.
#include <algorithm>
#include <utility>

#include "core/base/describe.h"
#include "core/base/fingerprint.h"
#include "core/shard/shard_impl.h"
#include "core/wire/peer_codec.h"
#include "proto/peer.pb.h"

namespace vordb {

std::optional<ReceiverState> Shard::Impl::rejection_reason(const Addressing& addressing,
                                                           const pb::PeerMessage& message) const {
  const NodeNumber from = message.from_node();
  if (configuration->epoch == 0) return ReceiverState::kNoCluster;
  if (message.cluster() != configuration->cluster_hash()) return ReceiverState::kForeign;
  if (addressing.to != started.node) return ReceiverState::kMisaddressed;
  if (!configuration->is_member(from)) return ReceiverState::kNonMember;
  if (from == started.node) return ReceiverState::kFromSelf;
  const auto member = endpoints.find(from);
  if (addressing.start_id != 0 && member != endpoints.end() &&
      member->second.start_id != addressing.start_id)
    return ReceiverState::kUnacceptedSender;
  return std::nullopt;
}

ReceiverState Shard::receiver_state(const Addressing& addressing,
                                    const pb::PeerMessage& message) const {
  const Impl& s = *impl_;
  const ActorKind actor = peer_target(message);
  if (actor == ActorKind::kMembership) {
    return s.membership ? (*s.membership)->state_for({addressing, message})
                        : ReceiverState::kMisplaced;
  }
  if (is_held(s.service)) return ReceiverState::kHeld;
  if (const auto reason = s.rejection_reason(addressing, message)) return *reason;
  const Configuration& configuration = *s.configuration;
  if (message.has_digest()) return ReceiverState::kShard;
  if (actor == ActorKind::kCoordinator) return s.coordinator->state_for(message);
  const PlacementId id{uint8_t(message.replication_n()), uint16_t(message.partition())};
  if (!s.is_local(id)) return ReceiverState::kMisplaced;
  if (const vnode::Vnode* vnode = s.vnodes.peek(id)) {
    return vnode->state_for(message, configuration);
  }
  return s.vnodes.serves(id, configuration) ? ReceiverState::kNotCreated : ReceiverState::kAbsent;
}

std::shared_ptr<const Configuration> Shard::configuration() const { return impl_->configuration; }

Service Shard::service() const { return impl_->service; }

NodeNumber Shard::node() const { return impl_->started.node; }

bool Shard::turn_has_work() const {
  return !impl_->vnodes.unflushed.empty() || impl_->committed_in_turn;
}

bool Shard::is_saturated() const { return impl_->coordinator->saturated(); }

bool Shard::is_idle() const {
  const Impl& s = *impl_;
  if (!s.held_requests.empty() || s.coordinator->waiting() > 0 ||
      (s.membership && !(*s.membership)->idle()))
    return false;
  return s.vnodes.is_idle();
}

ShardStats Shard::stats(uint64_t now_ms) const {
  const Impl& s = *impl_;
  ShardStats stats;
  stats.cache_hits = s.cache.hits();
  stats.cache_misses = s.cache.misses();
  stats.cache_bytes = s.cache.bytes();
  stats.commits = s.commits;
  stats.service = s.service;
  stats.waiting_operations = s.coordinator->waiting();
  stats.queued_requests = s.coordinator->admission().size();
  stats.shed_requests = s.coordinator->shed_requests();
  stats.deferred_retries = s.coordinator->deferred_retries();
  stats.contexts_withheld = s.coordinator->contexts_withheld();
  stats.repairs = s.coordinator->repairs();
  stats.rejected_messages = s.rejected_messages;
  stats.suspected = s.peers.nodes;
  stats.disk = s.backlog;
  stats.isolated = s.configuration->has_other_members(s.started.node) &&
                   std::all_of(s.configuration->members.begin(), s.configuration->members.end(),
                               [&](const Member& member) {
                                 return member.node == s.started.node ||
                                        member.status == MemberStatus::kRemoved ||
                                        s.peers.is_suspected(member.node);
                               });
  if (s.membership) {
    stats.rebuilding = (*s.membership)->is_rebuilding();
    stats.joining_reason = (*s.membership)->join_wait_reason();
    if (is_held(s.service)) stats.awaited_members = (*s.membership)->awaited();
    for (const auto& [node, ahead_ms] : (*s.membership)->clock_leads())
      stats.peers[node].clock_ahead_ms = ahead_ms;
    for (const Member& m : s.configuration->members) {
      const uint64_t epoch = (*s.membership)->epoch_of(m.node);
      if (epoch != 0 && m.status != MemberStatus::kRemoved) stats.peers[m.node].epoch = epoch;
    }
  }
  s.vnodes.add_to(stats, *s.configuration, now_ms, (s.ticks - s.configured_at) * kTickMs);
  return stats;
}

uint64_t Shard::keys_purged() const { return impl_->vnodes.metrics.keys_purged; }
const vnode::ScrubStats& Shard::scrub_stats() const { return impl_->vnodes.metrics.scrub; }

void Shard::Impl::add_to(Fingerprint& fingerprint) const {
  for_each_field(
      [&](std::string_view name, const auto& field) {
        const bool included =
            name != "cache" && name != "ticks" && name != "reported_at" &&
            name != "configured_at" && name != "commits" && name != "rejected_messages" &&
            (name != "configuration" || !membership);  // already covered by the membership actor
        if (included) add_fields(field, fingerprint);
      },
      *this);
}

std::pair<uint64_t, uint64_t> Shard::fingerprint() const { return digest_of_fields(*impl_); }

namespace {

// Calls visit(actor, before, after) for each actor that exists in both shards and is not shared.
template <typename Impl, typename Visit>
void for_each_actor_pair(const Impl& old_state, const Impl& new_state, const Visit& visit) {
  if (!old_state.coordinator.shares(new_state.coordinator))
    visit(ActorId{ActorKind::kCoordinator, new_state.index, {}}, *old_state.coordinator,
          *new_state.coordinator);
  if (old_state.membership && new_state.membership &&
      !old_state.membership->shares(*new_state.membership))
    visit(ActorId{ActorKind::kMembership, 0, {}}, **old_state.membership, **new_state.membership);
  new_state.vnodes.for_each_pair(
      old_state.vnodes, [&](const VnodeTable::Slot& old, const VnodeTable::Slot& now) {
        if (old.shares(now)) return;
        visit(ActorId{ActorKind::kVnode, new_state.index, now->id()}, old->state(), now->state());
      });
}

// Strips the trailing underscore of a private field's name.
std::string_view display_name(std::string_view field) {
  if (field.ends_with('_')) field.remove_suffix(1);
  return field;
}

}  // namespace

void Shard::diff_fields(const Shard& before, const VisitDifference& visit) const {
  for_each_actor_pair(
      *before.impl_, *impl_, [&](ActorId actor, const auto& old_state, const auto& new_state) {
        for_each_difference(old_state, new_state, [&](const char* name, size_t index) {
          visit(actor, display_name(name), uint8_t(index));
        });
      });
}

void Shard::diff_values(const Shard& before, size_t max, const VisitChange& visit) const {
  for_each_actor_pair(
      *before.impl_, *impl_, [&](ActorId actor, const auto& old_state, const auto& new_state) {
        const auto compare = [&](const char* name, const auto& old, const auto& now) {
          if (same_fields(old, now)) return;
          visit(actor, display_name(name), debug_string(old, max), debug_string(now, max));
        };
        for_each_field(compare, old_state, new_state);
      });
}

void Shard::describe(size_t max, const VisitField& visit) const {
  const auto describe_actor = [&](ActorId actor, const auto& state) {
    const auto describe_field = [&](const char* name, const auto& field) {
      visit(actor, display_name(name), debug_string(field, max));
    };
    for_each_field(describe_field, state);
  };
  const Impl& s = *impl_;
  if (s.membership) describe_actor({ActorKind::kMembership, 0, {}}, **s.membership);
  describe_actor({ActorKind::kCoordinator, s.index, {}}, *s.coordinator);
  s.vnodes.for_each([&](const vnode::Vnode& vnode) {
    describe_actor({ActorKind::kVnode, s.index, vnode.id()}, vnode.state());
  });
}

bool Shard::operator==(const Shard& other) const { return same_fields(*impl_, *other.impl_); }

}  // namespace vordb
