// The const methods of Shard: stats, state diffs and receiver states.
#include <algorithm>
#include <utility>

#include "core/base/describe.h"
#include "core/base/fingerprint.h"
#include "core/shard/shard_impl.h"
#include "core/wire/peer_codec.h"
#include "proto/peer.pb.h"

namespace vordb {

std::optional<ReceiverState> Shard::Impl::stopped_at_door(const Delivery& by,
                                                          const pb::PeerMessage& message) const {
  const NodeNumber from = message.from_node();
  if (configuration->epoch == 0) return ReceiverState::kNoCluster;
  if (message.cluster() != configuration->cluster_hash()) return ReceiverState::kForeign;
  if (by.to != started.node) return ReceiverState::kMisaddressed;
  if (!configuration->is_member(from)) return ReceiverState::kNoMember;
  if (from == started.node) return ReceiverState::kFromSelf;
  const auto member = found.find(from);
  if (by.life != 0 && member != found.end() && member->second.life != by.life)
    return ReceiverState::kUnfollowedSender;
  return std::nullopt;
}

ReceiverState Shard::receiver_state(const Delivery& by, const pb::PeerMessage& message) const {
  const Impl& s = *impl_;
  const ActorKind actor = peer_target(message);
  if (actor == ActorKind::kMembership) {
    return s.membership ? (*s.membership)->state_for({by, message}) : ReceiverState::kMisplaced;
  }
  if (is_held(s.service)) return ReceiverState::kHeld;
  if (const auto stopped = s.stopped_at_door(by, message)) return *stopped;
  const Configuration& configuration = *s.configuration;
  if (message.has_digest()) return ReceiverState::kShard;
  if (actor == ActorKind::kCoordinator) return s.coordinator->state_for(message);
  const PlacementId id{uint8_t(message.replication_n()), uint16_t(message.partition())};
  if (!s.holds(id)) return ReceiverState::kMisplaced;
  if (const vnode::Vnode* vnode = s.vnodes.look_up(id)) {
    return vnode->state_for(message, configuration);
  }
  return s.vnodes.serves(id, configuration) ? ReceiverState::kUnmade : ReceiverState::kAbsent;
}

std::shared_ptr<const Configuration> Shard::configuration() const { return impl_->configuration; }

Service Shard::service() const { return impl_->service; }

NodeNumber Shard::node() const { return impl_->started.node; }

bool Shard::turn_has_work() const {
  return !impl_->vnodes.unflushed.empty() || impl_->committed_in_turn;
}

bool Shard::saturated() const { return impl_->coordinator->saturated(); }

bool Shard::idle() const {
  const Impl& s = *impl_;
  if (!s.held.empty() || s.coordinator->waiting() > 0 || (s.membership && !(*s.membership)->idle()))
    return false;
  return s.vnodes.idle();
}

ShardFigures Shard::figures(uint64_t now_ms) const {
  const Impl& s = *impl_;
  ShardFigures figures;
  figures.cache_hits = s.cache.hits();
  figures.cache_misses = s.cache.misses();
  figures.cache_bytes = s.cache.bytes();
  figures.commits = s.commits;
  figures.service = s.service;
  figures.waiting_operations = s.coordinator->waiting();
  figures.queued_requests = s.coordinator->admission().size();
  figures.shed_requests = s.coordinator->shed_requests();
  figures.deferred_retries = s.coordinator->deferred_retries();
  figures.contexts_withheld = s.coordinator->contexts_withheld();
  figures.repairs = s.coordinator->repairs();
  figures.turned_away = s.turned_away;
  figures.suspected = s.peers.nodes;
  figures.disk = s.backlog;
  figures.alone = s.configuration->has_others(s.started.node) &&
                  std::all_of(s.configuration->members.begin(), s.configuration->members.end(),
                              [&](const Member& member) {
                                return member.node == s.started.node ||
                                       member.status == MemberStatus::kRemoved ||
                                       s.peers.is_suspected(member.node);
                              });
  if (s.membership) {
    figures.heals = (*s.membership)->heals();
    figures.why_joining = (*s.membership)->why_joining();
    if (is_held(s.service)) figures.awaited = (*s.membership)->awaited();
    for (const auto& [node, ahead_ms] : (*s.membership)->clock_leads())
      figures.peers[node].clock_ahead_ms = ahead_ms;
    for (const Member& m : s.configuration->members) {
      const uint64_t epoch = (*s.membership)->epoch_of(m.node);
      if (epoch != 0 && m.status != MemberStatus::kRemoved) figures.peers[m.node].epoch = epoch;
    }
  }
  s.vnodes.add_to(figures, *s.configuration, now_ms, (s.ticks - s.configured_at) * kTickMs);
  return figures;
}

uint64_t Shard::keys_purged() const { return impl_->vnodes.metrics.keys_purged; }
const vnode::ScrubFigures& Shard::scrubbed() const { return impl_->vnodes.metrics.scrubbed; }

void Shard::Impl::add_to(Fingerprint& fingerprint) const {
  for_each_field(
      [&](std::string_view name, const auto& field) {
        const bool decides =
            name != "cache" && name != "ticks" && name != "reported_at" &&
            name != "configured_at" && name != "commits" && name != "turned_away" &&
            (name != "configuration" || !membership);  // already covered by the membership actor
        if (decides) add_fields(field, fingerprint);
      },
      *this);
}

std::pair<uint64_t, uint64_t> Shard::fingerprint() const { return digest_of_fields(*impl_); }

namespace {

// Calls visit(actor, before, after) for each actor that exists in both shards and is not shared.
template <typename Impl, typename Visit>
void for_each_actor_pair(const Impl& was, const Impl& is, const Visit& visit) {
  if (!was.coordinator.shares(is.coordinator))
    visit(ActorId{ActorKind::kCoordinator, is.index, {}}, *was.coordinator, *is.coordinator);
  if (was.membership && is.membership && !was.membership->shares(*is.membership))
    visit(ActorId{ActorKind::kMembership, 0, {}}, **was.membership, **is.membership);
  is.vnodes.for_each_pair(
      was.vnodes, [&](const VnodeTable::Slot& old, const VnodeTable::Slot& now) {
        if (old.shares(now)) return;
        visit(ActorId{ActorKind::kVnode, is.index, now->id()}, old->state(), now->state());
      });
}

// Strips the trailing underscore of a private field's name.
std::string_view shown(std::string_view field) {
  if (field.ends_with('_')) field.remove_suffix(1);
  return field;
}

}  // namespace

void Shard::differences(const Shard& before, const VisitDifference& visit) const {
  for_each_actor_pair(*before.impl_, *impl_, [&](ActorId actor, const auto& was, const auto& is) {
    for_each_difference(was, is, [&](const char* name, size_t index) {
      visit(actor, shown(name), uint8_t(index));
    });
  });
}

void Shard::changes(const Shard& before, size_t max, const VisitChange& visit) const {
  for_each_actor_pair(*before.impl_, *impl_, [&](ActorId actor, const auto& was, const auto& is) {
    const auto compare = [&](const char* name, const auto& old, const auto& now) {
      if (same_fields(old, now)) return;
      visit(actor, shown(name), described(old, max), described(now, max));
    };
    for_each_field(compare, was, is);
  });
}

void Shard::describe(size_t max, const VisitField& visit) const {
  const auto tell = [&](ActorId actor, const auto& state) {
    const auto one = [&](const char* name, const auto& field) {
      visit(actor, shown(name), described(field, max));
    };
    for_each_field(one, state);
  };
  const Impl& s = *impl_;
  if (s.membership) tell({ActorKind::kMembership, 0, {}}, **s.membership);
  tell({ActorKind::kCoordinator, s.index, {}}, *s.coordinator);
  s.vnodes.for_each([&](const vnode::Vnode& vnode) {
    tell({ActorKind::kVnode, s.index, vnode.id()}, vnode.state());
  });
}

bool Shard::operator==(const Shard& other) const { return same_fields(*impl_, *other.impl_); }

}  // namespace vordb
