// Entries change only by merging a delta, so a write can never move the state down the CRDT
// lattice.
#include "core/vnode/mutation_applier.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/sort_unique.h"
#include "core/crdt/counter.h"
#include "core/crdt/merge.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"
#include "core/storage/causal_token.h"
#include "core/vnode/replication/ack_sender.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/common/replies.h"

namespace vordb::vnode {

using crdt::Dot;
using crdt::Entry;

namespace {

// Returns 0 if the bucket has no TTL. Otherwise the result is after the mutation's timestamp,
// because garbage collection assumes that all writes of an expired key precede its expiry (D12).
uint64_t expiration_ms(const KeyMutation& mutation, const Bucket& bucket, Hlc hlc) {
  if (bucket.config.ttl_seconds == 0) return 0;
  const uint64_t latest_ms = hlc.ms() + bucket.ttl_ms();
  if (mutation.expires_at_ms == 0) return latest_ms;
  return std::clamp<uint64_t>(mutation.expires_at_ms, hlc.ms() + 1, latest_ms);
}

}  // namespace

bool MutationApplier::apply(KeyTask& task, const Bucket& bucket, Hlc hlc) {
  const KeyMutation& m = std::get<MutateTask>(task.action).mutation;
  VORDB_ASSERT(m.request_token.empty() || (vnode.has_all_results() && !task.load.stored_result),
               "an idempotency key must be known to be new before its mutation is applied (D17)");
  VORDB_ASSERT(hlc > m.min_hlc || hlc.word == Hlc::kMaxWord,
               "a mutation must follow the timestamps that its node has shown (D19)");
  if (bucket.config.type == BucketType::kLww) return apply_register(task, bucket, hlc);
  if (m.operation == Operation::kDelete) return apply_delete(task, hlc);
  if (bucket.config.type == BucketType::kOrswot) return apply_set(task, bucket, hlc);
  return apply_counter(task, bucket, hlc);
}

bool MutationApplier::apply_register(KeyTask& task, const Bucket& bucket, Hlc hlc) {
  KeyMutation& m = std::get<MutateTask>(task.action).mutation;
  const Entry* found = task.load.state.find(crdt::kRegisterSubkey);
  const Entry current = found ? *found : Entry{};
  const bool deletes = m.operation == Operation::kDelete;
  VORDB_ASSERT(hlc > current.highest_hlc() || hlc.word == Hlc::kMaxWord,
               "a write must win against the value that it replaces (D4)");
  if (deletes && m.causal_context) {
    // A client cannot delete a value that it has not seen.
    for (const crdt::LiveDot& live : current.live) {
      if (!m.causal_context->past.contains(live.dot)) {
        AckSender(*this).acknowledge_noop(task, hlc);
        return true;
      }
    }
  }
  const Dot dot = ChangeWriter(*this).assign_dot(task, hlc);
  const uint64_t expires = expiration_ms(m, bucket, hlc);
  // This must come first: the stored result's fingerprint covers the value, which is moved below.
  AckSender(*this).acknowledge(task, dot, hlc);
  const Entry delta = deletes ? crdt::register_delete(current, dot, hlc)
                              : crdt::register_put(current, dot, hlc, std::move(m.value), expires);
  std::vector<std::string> affected_subkeys;
  merge_delta(task, std::string(crdt::kRegisterSubkey), delta, affected_subkeys);
  ChangeWriter(*this).log_dot(task, dot, std::move(affected_subkeys), false);
  return true;
}

bool MutationApplier::apply_set(KeyTask& task, const Bucket& bucket, Hlc hlc) {
  const KeyMutation& m = std::get<MutateTask>(task.action).mutation;
  const bool adds = m.operation == Operation::kSetAdd;
  std::vector<std::string> subkeys, absent;
  for (const std::string& element : m.elements) {
    std::string subkey = crdt::element_subkey(element);
    const Entry* current = task.load.state.find(subkey);
    const bool changes = adds || (current && crdt::is_element_present(*current));
    (changes ? subkeys : absent).push_back(std::move(subkey));
  }
  sort_unique(subkeys);
  sort_unique(absent);
  if (subkeys.empty()) {
    AckSender(*this).acknowledge_noop(task, hlc);
    return true;
  }
  const Dot dot = ChangeWriter(*this).assign_dot(task, hlc);
  std::vector<std::string> affected_subkeys;
  for (std::string& subkey : subkeys) {
    const Entry* found = task.load.state.find(subkey);
    const Entry current = found ? *found : Entry{};
    const Entry delta = adds ? crdt::element_add(current, dot)
                        : m.causal_context
                            ? crdt::element_remove_observed(current, m.causal_context->past)
                            : crdt::element_remove(current);
    merge_delta(task, std::move(subkey), delta, affected_subkeys);
  }
  // The reply implies that these elements are absent, but only this owner may have removed them.
  for (std::string& subkey : absent)
    attach_unchanged_entry(task, std::move(subkey), affected_subkeys);
  // A renewal that is in flight may revive an expired set, so a removal must take effect there too.
  // It counts as a partial purge, and does not renew the expiry (D12).
  const Entry* meta = task.load.state.find(crdt::meta_subkey());
  const bool purge = !adds && meta && crdt::is_expired_at(*meta, hlc.ms());
  if (purge) {
    attach_unchanged_entry(task, crdt::meta_subkey(), affected_subkeys);
  } else {
    extend_expiry(task, bucket, hlc, dot, affected_subkeys);
  }
  AckSender(*this).acknowledge(task, dot, hlc);
  ChangeWriter(*this).log_dot(task, dot, std::move(affected_subkeys), purge);
  return true;
}

bool MutationApplier::apply_counter(KeyTask& task, const Bucket& bucket, Hlc hlc) {
  const KeyMutation& m = std::get<MutateTask>(task.action).mutation;
  const bool increments = m.operation == Operation::kCounterIncrement;
  const uint64_t p = increments ? m.amount : 0;
  const uint64_t n = increments ? 0 : m.amount;
  const std::string subkey = crdt::counter_subkey(vnode.self);
  const Entry* found = task.load.state.find(subkey);
  const Entry current = found ? *found : Entry{};
  crdt::CounterSum sum;
  for (const KeyEntry& e : task.load.state.entries) {
    if (e.subkey != crdt::meta_subkey()) sum.add(*e.entry);
  }
  sum.add(p, n);
  const crdt::Payload totals = current.live.empty() ? crdt::Payload{} : current.live.back().payload;
  if (!sum.fits_int64()) {
    AckSender(*this).reject(
        m,
        rejected(ErrorCode::kOverflow, "counter value would overflow a signed 64-bit integer", ""));
    return true;
  }
  if (p > crdt::kMaxCounterTotal - totals.p || n > crdt::kMaxCounterTotal - totals.n) {
    AckSender(*this).reject(
        m, rejected(ErrorCode::kOverflow,
                    "the counter's total increments or decrements would exceed 2^96",
                    "delete the counter or use another key"));
    return true;
  }
  const Dot dot = ChangeWriter(*this).assign_dot(task, hlc);
  std::vector<std::string> affected_subkeys;
  merge_delta(task, subkey, crdt::counter_add(current, dot, p, n), affected_subkeys);
  extend_expiry(task, bucket, hlc, dot, affected_subkeys);
  AckSender(*this).acknowledge(task, dot, hlc);
  ChangeWriter(*this).log_dot(task, dot, std::move(affected_subkeys), false);
  return true;
}

// Performs one step of deleting a set or counter. Returns false if another page must be read. The
// coordinator counts only the owners that have the last step's dot. Each step therefore also
// touches an entry of the previous step, so that the last dot's causal delta includes all steps
// (D3).
bool MutationApplier::apply_delete(KeyTask& task, Hlc hlc) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  const CausalToken* causal_token = mutate.mutation.causal_context.get();
  std::vector<std::string> links;
  if (!mutate.dots.empty()) links.push_back(*mutate.resume_after_subkey);
  if (task.load.has_more) links.push_back(task.load.last_subkey);
  const std::optional<Dot> dot =
      clear_entries(task, hlc, causal_token, !task.load.has_more, std::move(links));
  if (task.load.has_more) {
    mutate.resume_after_subkey = task.load.last_subkey;
    return false;
  }
  if (!dot) AckSender(*this).acknowledge_noop(task, hlc);
  return true;
}

// If there is nothing to remove, no dot is assigned, unless earlier steps have dots and
// `link_subkeys` has entries that chain this step to them. The expiry is kept but touched by the
// dot, so that no owner receives part of the key without its expiry, or the removal of expired data
// after the expiry's renewal (D12).
std::optional<Dot> MutationApplier::clear_entries(KeyTask& task, Hlc hlc,
                                                  const CausalToken* causal_token,
                                                  bool is_final_step,
                                                  std::vector<std::string> link_subkeys) {
  std::vector<std::pair<std::string, Entry>> deltas;
  for (const KeyEntry& e : task.load.state.entries) {
    crdt::EntryKind kind;
    if (!crdt::parse_kind(e.subkey, &kind)) continue;
    if (kind == crdt::EntryKind::kElement && crdt::is_element_present(*e.entry)) {
      Entry delta = causal_token ? crdt::element_remove_observed(*e.entry, causal_token->past)
                                 : crdt::element_remove(*e.entry);
      if (!delta.context.empty()) deltas.emplace_back(e.subkey, std::move(delta));
    } else if (kind == crdt::EntryKind::kCounter && crdt::is_counter_present(*e.entry)) {
      // Totals are cumulative, so the part that the client saw cannot be separated from a newer
      // total.
      const bool unseen = causal_token && !causal_token->past.contains(e.entry->live.back().dot);
      if (!unseen) deltas.emplace_back(e.subkey, crdt::counter_reset(*e.entry, hlc));
    }
  }
  const bool links_steps = !link_subkeys.empty() && !std::get<MutateTask>(task.action).dots.empty();
  if (deltas.empty() && !links_steps) return std::nullopt;
  const Dot dot = ChangeWriter(*this).assign_dot(task, hlc);
  if (is_final_step) AckSender(*this).acknowledge(task, dot, hlc);
  std::vector<std::string> affected_subkeys;
  for (auto& [subkey, delta] : deltas)
    merge_delta(task, std::move(subkey), delta, affected_subkeys);
  bool purge = false;
  const std::string expiry_subkey = crdt::meta_subkey();
  if (const Entry* meta = task.load.state.find(expiry_subkey); meta && !vnode.is_sole_owner()) {
    purge = crdt::is_expired_at(*meta, hlc.ms());
    link_subkeys.push_back(expiry_subkey);
  }
  for (std::string& subkey : link_subkeys) {
    const bool changed = std::find(affected_subkeys.begin(), affected_subkeys.end(), subkey) !=
                         affected_subkeys.end();
    if (!changed) attach_unchanged_entry(task, std::move(subkey), affected_subkeys);
  }
  // A non-final step is indexed like a purge, so that a causal delta never omits it.
  const bool continued = task.load.has_more && std::holds_alternative<MutateTask>(task.action);
  ChangeWriter(*this).log_dot(task, dot, std::move(affected_subkeys), purge || continued);
  return dot;
}

void MutationApplier::remove_expiry(KeyTask& task, Hlc hlc) {
  const std::string expiry_subkey = crdt::meta_subkey();
  const Entry meta = *task.load.state.find(expiry_subkey);
  VORDB_ASSERT(Hlc::from_ms(crdt::meta_expiry_ms(meta)) < vnode.stable_time.local,
               "an expiration time must be stable before it is removed (D12)");
  const Dot dot = ChangeWriter(*this).assign_dot(task, hlc);
  std::vector<std::string> affected_subkeys;
  merge_delta(task, expiry_subkey, crdt::element_remove(meta), affected_subkeys);
  ChangeWriter(*this).log_dot(task, dot, std::move(affected_subkeys), false);
}

void MutationApplier::extend_expiry(KeyTask& task, const Bucket& bucket, Hlc hlc, const Dot& dot,
                                    std::vector<std::string>& affected_subkeys) {
  if (bucket.config.ttl_seconds == 0) return;
  const std::string subkey = crdt::meta_subkey();
  const Entry* found = task.load.state.find(subkey);
  const Entry current = found ? *found : Entry{};
  const KeyMutation& m = std::get<MutateTask>(task.action).mutation;
  merge_delta(task, subkey, crdt::meta_extend_expiry(current, dot, expiration_ms(m, bucket, hlc)),
              affected_subkeys);
}

// Makes the dot touch an entry without changing it, so that every owner that receives the dot also
// receives the entry's local state. The entry must be loaded.
void MutationApplier::attach_unchanged_entry(const KeyTask& task, std::string subkey,
                                             std::vector<std::string>& affected_subkeys) {
  if (vnode.is_sole_owner()) return;
  const Entry* found = task.load.state.find(subkey);
  auto entry = std::make_shared<const Entry>(found ? *found : Entry{});
  open_group().changes.push_back(
      Change{task.bucket, task.hash, task.key, subkey, std::move(entry)});
  affected_subkeys.push_back(std::move(subkey));
}

// Merges `delta` into the entry. Both sides use an empty clock base: the vnode's clock already has
// the delta's dot, so with the real base the merge would treat that dot as removed.
void MutationApplier::merge_delta(KeyTask& task, std::string subkey, const Entry& delta,
                                  std::vector<std::string>& affected_subkeys) {
  static const crdt::VersionVector kEmptyBase;
  crdt::EntryKind kind;
  VORDB_ASSERT(crdt::parse_kind(subkey, &kind), "locally built subkeys must be valid");
  const Entry* before = task.load.state.find(subkey);
  Entry after = before ? crdt::merge(kind, {*before, kEmptyBase}, {delta, kEmptyBase}) : delta;
  if (!after.context.empty()) after.context.remove_covered(vnode.clock.base());
  SharedEntry written = ChangeWriter(*this).write_entry(task, subkey, before, std::move(after));
  task.load.state.set(subkey, std::move(written));
  affected_subkeys.push_back(std::move(subkey));
}

}  // namespace vordb::vnode
