// The methods of Shard that only the simulator and the tests call. They instantiate templates for
// all state of all actors, which is slow to compile, so the server's build omits them.
#include <optional>
#include <string_view>
#include <utility>

#include "core/base/describe.h"
#include "core/base/field_codec.h"
#include "core/base/fields.h"
#include "core/base/fingerprint.h"
#include "core/shard/shard.h"
#include "core/shard/shard_impl.h"
#include "proto/peer.pb.h"

namespace vordb {

std::optional<Shard> Shard::decode(std::string_view bytes) {
  Shard shard(0, {});
  ByteReader in(bytes);
  decode_fields(in, *shard.impl_);
  if (!in.ok() || !in.rest().empty()) return std::nullopt;
  shard.impl_->cache.rebuild_index();
  return shard;
}

void Shard::Impl::add_to(Fingerprint& fingerprint) const {
  for_each_field(
      [&](std::string_view name, const auto& field) {
        const bool included =
            name != "cache" && name != "ticks" && name != "pause" && name != "last_tick_us" &&
            name != "last_report_tick" && name != "last_config_tick" &&
            name != "last_converged_ms" && name != "commits" && name != "rejected_messages" &&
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
  if (!old_state.coordinator.shares_value_with(new_state.coordinator))
    visit(ActorId{ActorKind::kCoordinator, new_state.index, {}}, *old_state.coordinator,
          *new_state.coordinator);
  if (old_state.membership && new_state.membership &&
      !old_state.membership->shares_value_with(*new_state.membership))
    visit(ActorId{ActorKind::kMembership, 0, {}}, **old_state.membership, **new_state.membership);
  new_state.vnodes.for_each_pair(
      old_state.vnodes, [&](const VnodeTable::Slot& old, const VnodeTable::Slot& now) {
        if (old.shares_value_with(now)) return;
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

void Shard::diff_values(const Shard& before, size_t max_bytes, const VisitChange& visit) const {
  for_each_actor_pair(
      *before.impl_, *impl_, [&](ActorId actor, const auto& old_state, const auto& new_state) {
        const auto compare = [&](const char* name, const auto& old, const auto& now) {
          if (same_fields(old, now)) return;
          visit(actor, display_name(name), debug_string(old, max_bytes),
                debug_string(now, max_bytes));
        };
        for_each_field(compare, old_state, new_state);
      });
}

void Shard::describe(size_t max_bytes, const VisitField& visit) const {
  const auto describe_actor = [&](ActorId actor, const auto& state) {
    const auto describe_field = [&](const char* name, const auto& field) {
      visit(actor, display_name(name), debug_string(field, max_bytes));
    };
    for_each_field(describe_field, state);
  };
  const Impl& s = *impl_;
  if (s.membership) describe_actor({ActorKind::kMembership, 0, {}}, **s.membership);
  describe_actor({ActorKind::kCoordinator, s.index, {}}, s.coordinator->state());
  s.vnodes.for_each([&](const vnode::Vnode& vnode) {
    describe_actor({ActorKind::kVnode, s.index, vnode.id()}, vnode.state());
    describe_actor({ActorKind::kVnode, s.index, vnode.id()}, vnode.features());
  });
}

bool Shard::operator==(const Shard& other) const { return same_fields(*impl_, *other.impl_); }

}  // namespace vordb
