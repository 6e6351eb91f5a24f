// Laws about the results of reads. A merge that always picked the older value would still be
// commutative, associative and idempotent; only these laws rule it out.
#include <algorithm>
#include <utility>

#include "core/crdt/causal_past.h"
#include "core/crdt/counter.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"
#include "properties/proofs/law.h"

namespace vordb::proofs {

namespace {

using crdt::CounterTotal;
using crdt::Dot;
using crdt::Entry;
using crdt::EntryKind;

// Returns the entry after its own vnode has applied a mutation and recorded the mutation's dot.
Entry applied(EntryKind kind, const Entry& before, const Entry& delta, const Dot& dot) {
  Entry after = merge_entries(kind, before, delta);
  after.context.raise(dot);
  return after;
}

// A put or a deletion by the vnode of one replica.
struct Write {
  std::string value;
  bool deletes;
  Hlc hlc;
  Dot dot;
  Entry before;
  Entry after;

  Write(const StateGenerator& generator, size_t replica, std::string written)
      : value(std::move(written)),
        deletes(SymbolicDraw::boolean()),
        dot(generator.next_dot(replica)),
        before(generator.entry_at_replica(replica)) {
    hlc = Hlc{SymbolicDraw::above(before.highest_hlc().word)};
    const Entry delta = deletes ? crdt::register_delete(before, dot, hlc)
                                : crdt::register_put(before, dot, hlc, value, 0);
    after = applied(EntryKind::kRegister, before, delta, dot);
    show((value + (deletes ? ", a deletion" : ", a put")).c_str(), after);
  }
};

bool later_write_wins() {
  const StateGenerator generator(EntryKind::kRegister, 2, 1);
  const Write a(generator, 0, "a");
  const Write b(generator, 1, "b");
  const Write& later = std::pair(a.hlc, a.dot) < std::pair(b.hlc, b.dot) ? b : a;
  const Entry both = merge_entries(EntryKind::kRegister, a.after, b.after);
  show("merged", both);
  const crdt::Payload* read_value = crdt::register_read(both, any_symbolic());
  return later.deletes ? read_value == nullptr
                       : read_value != nullptr && read_value->value == later.value;
}

bool expired_value_is_hidden() {
  const StateGenerator generator(EntryKind::kRegister, 1, 1);
  const Entry before = generator.entry_at_replica(0);
  const Dot dot = generator.next_dot(0);
  const Number deadline = any_symbolic();
  const Number now = any_symbolic();
  const Hlc hlc{SymbolicDraw::above(before.highest_hlc().word)};
  const Entry after = applied(EntryKind::kRegister, before,
                              crdt::register_put(before, dot, hlc, "value", deadline), dot);
  show("expiry", deadline);
  show("now", now);
  return (crdt::register_read(after, now) != nullptr) == (deadline == 0 || now < deadline);
}

bool unseen_addition_survives() {
  const StateGenerator generator(EntryKind::kElement, 2, 1);
  const Entry adder = generator.entry_at_replica(0);
  const Dot dot = generator.next_dot(0);
  const Entry added = applied(EntryKind::kElement, adder, crdt::element_add(adder, dot), dot);
  const Entry remover = generator.entry_at_replica(1);
  const Entry removed = merge_entries(EntryKind::kElement, remover, crdt::element_remove(remover));
  show("after the addition", added);
  show("after the removal", removed);
  return crdt::is_element_present(merge_entries(EntryKind::kElement, added, removed));
}

bool seen_addition_is_removed() {
  const StateGenerator generator(EntryKind::kElement, 2, 1);
  const Entry other = generator.entry();
  const Entry remover = merge_entries(EntryKind::kElement, generator.entry(), other);
  const Entry removed = merge_entries(EntryKind::kElement, remover, crdt::element_remove(remover));
  show("another owner", other);
  show("after the removal", removed);
  return !crdt::is_element_present(merge_entries(EntryKind::kElement, other, removed));
}

bool removal_deletes_observed_dots() {
  const StateGenerator generator(EntryKind::kElement, 1, 2);
  const Entry before = generator.entry();
  crdt::CausalPast read;
  for (const crdt::LiveDot& live : before.live) {
    if (SymbolicDraw::boolean()) read.add(live.dot);
  }
  const Entry after =
      merge_entries(EntryKind::kElement, before, crdt::element_remove_observed(before, read));
  show("before", before);
  show("after", after);
  for (const crdt::LiveDot& live : before.live) {
    if ((after.find(live.dot) != nullptr) == read.contains(live.dot)) return false;
  }
  return true;
}

bool deadline_is_never_shortened() {
  const StateGenerator generator(EntryKind::kMeta, 2, 1);
  const Entry before = generator.entry_at_replica(0);
  const Dot dot = generator.next_dot(0);
  const Number requested = any_symbolic();
  const Entry renewed =
      applied(EntryKind::kMeta, before, crdt::meta_extend_expiry(before, dot, requested), dot);
  const Number deadline = crdt::meta_expiry_ms(renewed);
  show("before", before);
  show("requested", requested);
  show("expiry", deadline);
  return deadline == std::max(requested, crdt::meta_expiry_ms(before));
}

// An increment by (p, n) on the replica that owns the counter entry.
struct Increment {
  Number p = any_symbolic();
  Number n = any_symbolic();
  Entry after;

  Increment(const StateGenerator& generator, const Entry& before) {
    const Dot dot = generator.next_dot(0);
    after = applied(EntryKind::kCounter, before, crdt::counter_add(before, dot, p, n), dot);
    show("before", before);
    show("p", p);
    show("n", n);
    show("after the increment", after);
  }
};

bool increment_is_counted_once() {
  const StateGenerator generator(EntryKind::kCounter, 1, 2);
  const Entry before = generator.entry_at_replica(0);
  const Increment increment(generator, before);
  const crdt::CounterSubtotal old_subtotal = crdt::counter_subtotal(before);
  const crdt::CounterSubtotal new_subtotal = crdt::counter_subtotal(increment.after);
  return new_subtotal.p == old_subtotal.p + increment.p &&
         new_subtotal.n == old_subtotal.n + increment.n;
}

bool reset_clears_observed_increments() {
  const StateGenerator generator(EntryKind::kCounter, 1, 2);
  const Entry before = generator.entry_at_replica(0);
  const Increment increment(generator, before);
  const Entry reset = merge_entries(EntryKind::kCounter, before,
                                    crdt::counter_reset(before, Hlc{SymbolicDraw::above(0)}));
  show("after the reset", reset);
  const Entry both = merge_entries(EntryKind::kCounter, increment.after, reset);
  show("merged", both);
  const crdt::CounterSubtotal remaining = crdt::counter_subtotal(both);
  return remaining.p == increment.p && remaining.n == increment.n;
}

// Mutations are inflationary: merging a delayed copy of the previous state has no effect.
bool includes(EntryKind kind, const Entry& after, const Entry& before) {
  show("before", before);
  show("after", after);
  return merge_entries(kind, after, before) == after && merge_entries(kind, before, after) == after;
}

bool write_is_inflationary() {
  const Write write(StateGenerator(EntryKind::kRegister, 2, 1), 0, "a");
  return includes(EntryKind::kRegister, write.after, write.before);
}

bool set_update_is_inflationary() {
  const StateGenerator generator(EntryKind::kElement, 2, 1);
  const Entry before = generator.entry_at_replica(0);
  if (SymbolicDraw::boolean()) {
    return includes(EntryKind::kElement,
                    merge_entries(EntryKind::kElement, before, crdt::element_remove(before)),
                    before);
  }
  const Dot dot = generator.next_dot(0);
  return includes(EntryKind::kElement,
                  applied(EntryKind::kElement, before, crdt::element_add(before, dot), dot),
                  before);
}

bool counter_update_is_inflationary() {
  const StateGenerator generator(EntryKind::kCounter, 1, 2);
  const Entry before = generator.entry_at_replica(0);
  if (SymbolicDraw::boolean()) {
    const Entry reset = crdt::counter_reset(before, Hlc{SymbolicDraw::above(0)});
    return includes(EntryKind::kCounter, merge_entries(EntryKind::kCounter, before, reset), before);
  }
  return includes(EntryKind::kCounter, Increment(generator, before).after, before);
}

// Merging two replicas' latest writes keeps the one that ranks higher, and the higher cutoff.
bool redis_header_keeps_winner(EntryKind kind) {
  const StateGenerator generator(kind, 2, 1);
  const Entry a = generator.entry_at_replica(0);
  const Entry b = generator.entry_at_replica(1);
  assume(!a.live.empty() && !b.live.empty());
  const Entry both = merge_entries(kind, a, b);
  show("a", a);
  show("b", b);
  show("merged", both);
  crdt::LiveDot winner = properties::ranks_below(a.live[0], b.live[0]) ? b.live[0] : a.live[0];
  winner.payload.instance = std::max(a.live[0].payload.instance, b.live[0].payload.instance);
  return both.live.size() == 1 && both.live[0] == winner;
}

}  // namespace

std::vector<Law> value_laws() {
  const std::string one_each = "2 replicas with 1 mutation each, and ";
  return {
      {"register-later-write-wins", "register_linearizable",
       "a read returns the result of the later of two puts or deletions", one_each + "2 writes",
       later_write_wins},
      {"register-expiry", "register_expiry",
       "a value is readable until it expires and not afterwards", "1 mutation and a put",
       expired_value_is_hidden},
      {"set-add-wins", "set_no_lost_adds",
       "an element survives a removal that did not observe its addition",
       one_each + "an addition and a removal", unseen_addition_survives},
      {"set-no-resurrection", "set_no_resurrection",
       "an element does not reappear after a removal that observed it", one_each + "a removal",
       seen_addition_is_removed},
      {"set-removal-deletes-observed", "set_observed_remove",
       "a client's removal deletes exactly the additions that it has read",
       "1 replica with 2 mutations, and a removal", removal_deletes_observed_dots},
      {"set-expiry-monotonic", "set_no_lost_adds",
       "renewing a set's TTL keeps the later of the two expiry times", one_each + "a renewal",
       deadline_is_never_shortened},
      {"counter-increment-counted", "counter_sum_valid",
       "a counter includes each increment exactly once", "2 mutations and an increment",
       increment_is_counted_once},
      {"counter-reset-clears-observed", "counter_no_resurrection",
       "only increments that a reset did not observe survive it",
       "2 mutations, an increment and a reset", reset_clears_observed_increments},
      {"register-inflationary", "converged", "merging an older state of a register has no effect",
       one_each + "a put or deletion", write_is_inflationary},
      {"set-inflationary", "converged", "merging an older state of a set element has no effect",
       one_each + "an addition or removal", set_update_is_inflationary},
      {"counter-inflationary", "converged", "merging an older state of a counter has no effect",
       "2 mutations, and an increment or reset", counter_update_is_inflationary},
      {"redis-string-winner", "redis_no_lost_writes",
       "a deletion wins over the value that it deletes, but not over a later one",
       "2 replicas with 1 mutation each",
       [] { return redis_header_keeps_winner(EntryKind::kRedisString); }},
      {"redis-expiry-winner", "redis_no_lost_writes",
       "the later expiration time wins, with its earliest deletion and the highest cutoff",
       "2 replicas with 1 mutation each",
       [] { return redis_header_keeps_winner(EntryKind::kRedisExpiry); }},
  };
}

}  // namespace vordb::proofs
