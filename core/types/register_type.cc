// The bucket type `lww`: a last-writer-wins register (core/crdt/register.h). A key is one entry, in
// which the write with the highest timestamp (HLC) wins. A deletion writes a tombstone. Tombstones
// and expired values are dropped after the stable time has passed them, which is the timestamp up
// to which this owner has merged all mutations.
#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/crdt/register.h"
#include "core/storage/causal_token.h"
#include "core/types/data_type.h"

namespace vordb::types {

namespace {

// NOLINTNEXTLINE(cppcoreguidelines-virtual-class-destructor): final, and never deleted
class RegisterType final : public DataType {
 public:
  // The register's subkey is empty. kMetaSubkey, a zero byte, is only the header's exclusive end.
  constexpr RegisterType()
      : DataType({.main_entry = crdt::kRegisterSubkey, .header_end = crdt::kMetaSubkey}) {}

  ClientReply read(const ReadQuery& query, const KeyState& state) const override {
    ClientReply reply;
    reply.kind = ClientReply::Kind::kNotFound;
    const crdt::Entry* entry = state.find(crdt::kRegisterSubkey);
    const crdt::Payload* payload = entry ? crdt::register_read(*entry, query.now_ms) : nullptr;
    if (!payload) return reply;
    reply.kind = ClientReply::Kind::kValue;
    reply.value = payload->value;
    reply.expires_at_ms = payload->expires_at_ms;
    reply.timestamp_ms = payload->hlc.ms();
    return reply;
  }

  // A blind write does not load the old value. It thus cannot remove that value's row from the
  // garbage collection queue, where the row stays until it is due. Without a TTL, only tombstones
  // have rows. With a TTL, every value has one, so the queue would grow with the number of writes
  // instead of keys. Such writes are therefore never blind. Nor are those with a causal context,
  // because a deletion must check that the context includes the old write.
  LoadPlan plan_write(const KeyMutation& mutation, const PlanContext& context) const override {
    const bool is_blind = context.allows_blind_writes && context.bucket.config.ttl_seconds == 0 &&
                          !mutation.causal_context;
    return {.needs_header = !is_blind};
  }

  Edit apply(KeyMutation& mutation, const LoadedKey& key,
             const WriteContext& context) const override {
    const auto& [dot, hlc, clock, unused] = context.stamp;
    const crdt::Entry& current = entry_or_empty(key.state, crdt::kRegisterSubkey);
    VORDB_ASSERT(hlc > current.highest_hlc() || hlc.word == Hlc::kMaxWord,
                 "a write must win against the value that it replaces (D4)");
    const bool deletes = mutation.operation == Operation::kDelete;
    Edit edit;
    if (deletes && mutation.causal_context) {
      // The causal context lists the writes that the client has seen. It cannot delete others.
      for (const crdt::LiveDot& live : current.live) {
        if (!mutation.causal_context->past.contains(live.dot)) return edit;
      }
    }
    edit.merge(key.state, std::string(crdt::kRegisterSubkey),
               deletes ? crdt::register_delete(current, dot, hlc)
                       : crdt::register_put(current, dot, hlc, std::move(mutation.value),
                                            expiration_ms(mutation, context.bucket, hlc)),
               clock);
    return edit;
  }

  bool is_visible(const KeyState& state, uint64_t now_ms) const override {
    return crdt::register_read(entry_or_empty(state, crdt::kRegisterSubkey), now_ms) != nullptr;
  }

  std::optional<Hlc> due_time(std::string_view, const crdt::Entry& entry) const override {
    if (entry.live.empty()) return std::nullopt;
    // A merge keeps only the winning write, so there is one live dot.
    const crdt::Payload& payload = entry.live.back().payload;
    if (payload.is_tombstone) return payload.hlc;
    if (payload.expires_at_ms == 0) return std::nullopt;
    return std::max(payload.hlc, Hlc::from_ms(payload.expires_at_ms));
  }

  // Once the entry is deleted, only the gap-free prefix of the vnode clock (the set of merged dots)
  // keeps older values from returning. The stable time implies that the prefix covers them, unless
  // they follow an unsealed gap: a missing dot that the owners have not yet declared lost (D9).
  Edit drop(KeyState& state, std::string_view subkey, const Stability& stability) const override {
    if (!crdt::can_drop_register(*state.find(subkey), stability.local) ||
        stability.has_unsealed_gaps)
      return {};
    return drop_entry(*this, state, subkey);
  }

  bool may_be_dropped(crdt::EntryKind, const crdt::Entry& entry, const KeyState&,
                      Hlc time) const override {
    return crdt::can_drop_register(entry, time);
  }
};

}  // namespace

const DataType& register_type() {
  static constexpr RegisterType kType;
  return kType;
}

}  // namespace vordb::types
