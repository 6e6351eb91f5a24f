#include "core/types/collection.h"

#include <algorithm>
#include <utility>

#include "core/crdt/set.h"

namespace vordb::types {

namespace {

void attach_if_unchanged(Edit& edit, const KeyState& state, std::string_view subkey) {
  const bool is_changed = std::any_of(edit.changes.begin(), edit.changes.end(),
                                      [&](const EntryChange& c) { return c.subkey == subkey; });
  if (!is_changed) edit.attach(state, std::string(subkey));
}

// Attaches the meta entry to an edit that leaves it unchanged: a deletion, a purge, or a removal
// from an expired key. No owner then receives part of the key without its expiration time, or the
// removal of expired data after that time's renewal (D12). If the key has expired, the edit counts
// as a purge.
void attach_expiry(Edit& edit, const KeyState& state, Hlc hlc) {
  if (!state.find(crdt::meta_subkey())) return;
  edit.is_purge = expired_meta(state, hlc.ms()) != nullptr;
  attach_if_unchanged(edit, state, crdt::meta_subkey());
}

}  // namespace

ClientReply Collection::read(const ReadQuery& query, const KeyState& state) const {
  const crdt::Entry* meta = state.find(crdt::meta_subkey());
  if (!meta) return read_entries(query, state.entries);
  if (crdt::is_expired_at(*meta, query.now_ms))
    return read_entries({query.operation}, /*entries=*/{});
  // The meta entry sorts first.
  ClientReply reply = read_entries(query, std::span<const KeyEntry>(state.entries).subspan(1));
  // Only a response with the data of the key reports its expiration time.
  if (reply.kind != ClientReply::Kind::kNotFound && reply.kind != ClientReply::Kind::kContains)
    reply.expires_at_ms = crdt::meta_expiry_ms(*meta);
  return reply;
}

bool Collection::is_visible(const KeyState& state, uint64_t now_ms) const {
  return !expired_meta(state, now_ms) && std::ranges::any_of(state.entries, [&](const KeyEntry& e) {
    return e.subkey != crdt::kMetaSubkey && is_present(*e.entry);
  });
}

// A mutation depends on earlier writes if it must know whether the key has expired, or what to
// remove. A removal of elements with a causal context need not know the latter: the context lists
// the writes that the client has seen, and only those are removed. However, such a removal and a
// counter update build on their owner's entries, which a quorum read checks (D24).
MutationTraits Collection::traits(const KeyMutation& mutation, const Bucket& bucket) const {
  return {.depends_on_state = bucket.has_expiry_entries() ||
                              (bucket.is_strict() && mutation.operation != Operation::kSetAdd) ||
                              mutation.operation == Operation::kDelete ||
                              (is_removal(mutation.operation) && !mutation.causal_context),
          .adds_data = !is_removal(mutation.operation)};
}

LoadPlan Collection::plan_write(const KeyMutation& mutation, const PlanContext& context) const {
  // The header holds the meta entry and, if the type has no members, all data.
  LoadPlan plan{.needs_header = context.bucket.has_expiry_entries() || !layout().has_members()};
  if (mutation.operation != Operation::kDelete) {
    plan_update(mutation, context, plan);
    return plan;
  }
  plan.selection.scan = MemberScan::kDeletion;
  if (context.resume_after) {
    plan.selection.begin = page_end_after(*context.resume_after);
    plan.selection.members = {*context.resume_after};  // delete_page() attaches it
  }
  return plan;
}

Edit Collection::apply(KeyMutation& mutation, const LoadedKey& key,
                       const WriteContext& context) const {
  if (mutation.operation == Operation::kDelete) return delete_page(mutation, key, context);
  const auto& [dot, hlc, clock, unused] = context.stamp;
  Edit edit = update(mutation, key.state, context.stamp);
  if (edit.changes.empty() || !context.bucket.has_expiry_entries()) return edit;
  if (is_removal(mutation.operation) && expired_meta(key.state, hlc.ms())) {
    // Another owner's renewal of the TTL may still revive the key, so the removal must take effect
    // although the key has expired. It counts as a partial purge, and does not renew the TTL (D12).
    attach_expiry(edit, key.state, hlc);
    return edit;
  }
  edit.merge(key.state, crdt::meta_subkey(),
             crdt::meta_extend_expiry(entry_or_empty(key.state, crdt::meta_subkey()), dot,
                                      expiration_ms(mutation, context.bucket, hlc)),
             clock);
  return edit;
}

// Owners acknowledge only the last step of a deletion. Consecutive steps therefore share an entry,
// the last one of the earlier page. An entry is replicated with the mutations that touched it (D3),
// so an owner that has the last step has all steps. Those before the first change need no link.
Edit Collection::delete_page(const KeyMutation& mutation, const LoadedKey& key,
                             const WriteContext& context) const {
  Edit edit = remove_entries(key, mutation.causal_context.get(), context.stamp);
  if (context.has_earlier_edits) attach_if_unchanged(edit, key.state, *context.resume_after);
  if (edit.changes.empty()) return edit;
  if (key.has_more()) attach_if_unchanged(edit, key.state, key.last_subkey);
  attach_expiry(edit, key.state, context.stamp.hlc);
  return edit;
}

// Removes the loaded data, or only the writes in `seen` if that is not null.
Edit Collection::remove_entries(const LoadedKey& key, const CausalToken* seen,
                                const Stamp& stamp) const {
  std::vector<std::pair<std::string, crdt::Entry>> deltas;
  for (const KeyEntry& e : key.state.entries) {
    if (e.subkey == crdt::meta_subkey()) continue;
    if (std::optional<crdt::Entry> delta = removal(*e.entry, seen, stamp.hlc))
      deltas.emplace_back(e.subkey, *std::move(delta));
  }
  Edit edit;
  for (auto& [subkey, delta] : deltas)
    edit.merge(key.state, std::move(subkey), std::move(delta), stamp.clock);
  if (key.has_more()) edit.resume_after = key.last_subkey;
  return edit;
}

std::optional<Hlc> Collection::due_time(std::string_view subkey, const crdt::Entry& entry) const {
  if (entry.live.empty()) return std::nullopt;
  if (subkey == crdt::meta_subkey()) return Hlc::from_ms(crdt::meta_expiry_ms(entry));
  return entry_due_time(entry);
}

std::optional<Hlc> Collection::entry_due_time(const crdt::Entry&) const { return std::nullopt; }

// The caller has established that the key has expired, so all data is removed.
Edit Collection::purge(const LoadedKey& key, const Stamp& stamp, Hlc) const {
  Edit edit = remove_entries(key, /*seen=*/nullptr, stamp);
  // Unlike the steps of a deletion, those of a purge share no data entry: the next one starts at
  // `resume_after`, not after it.
  if (key.has_more()) edit.resume_after = key.page_end;
  if (!edit.changes.empty()) attach_expiry(edit, key.state, stamp.hlc);
  return edit;
}

const crdt::Entry* expired_meta(const KeyState& state, uint64_t now_ms) {
  const crdt::Entry* meta = state.find(crdt::meta_subkey());
  return meta && crdt::is_expired_at(*meta, now_ms) ? meta : nullptr;
}

Edit remove_expiry(KeyState& state, const crdt::VnodeClock& clock) {
  Edit edit;
  edit.merge(state, crdt::meta_subkey(), crdt::element_remove(*state.find(crdt::meta_subkey())),
             clock);
  return edit;
}

}  // namespace vordb::types
