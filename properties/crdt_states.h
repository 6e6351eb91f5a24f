// Generates arbitrary well-formed states of one CRDT entry, for testing the merge laws.
//
// A StateGenerator first fixes all mutations of the entry: each dot (mutation ID) has one payload,
// and each replica's HLC timestamps increase with its counters. A state merges a prefix of each
// replica's mutations. The prefixes are recorded in the entry's causal context and in the base (a
// version vector shared by all entries of a replica). In addition, a well-formed state satisfies:
// - Element or metadata entry: any dot of the prefix may be live or removed, because a removal
//   deletes whichever dots it observed.
// - Register: the live dot is the highest (hlc, dot) of the prefix. Only a tombstone or an expired
//   value may be dropped, and only by a replica that has merged every mutation with a lower HLC
//   (D10, D11). Otherwise merging a dropped tombstone with a value that it superseded would depend
//   on the order.
// - Counter: there is one writer. Its newest dot in the prefix is live and carries the cumulative
//   totals of its counter epoch. The baseline is the totals that a reset observed at an earlier dot
//   of the same epoch. The entry may be dropped only after the final totals of an epoch were reset,
//   and only then can a new epoch begin (D13). Totals of different epochs are never compared.
// - Redis member or subtotal: like an element or a counter, with an instance in each payload.
// - Redis string or expiry entry: like a register, but a tombstone can have the timestamp of any
//   replica's write (R4). Any entry may be dropped once all writes that rank below it are merged.
// - Redis expiry entry: the live dot has the highest cutoff of the prefix. A replica clears or
// drops
//   a cutoff that hides nothing (R6), so the laws hold up to such cutoffs: see normalized().
//
// RapidCheck tests the laws on random values (properties/property.h). vordb-proofs compiles the
// same header and proves them for all values (properties/proofs).
#pragma once

#include <algorithm>
#include <ostream>
#include <utility>
#include <vector>

#include "core/crdt/entry.h"
#include "core/crdt/merge.h"

namespace vordb::crdt {

// Streams cannot print 128-bit integers. The totals in a counterexample are small.
inline uint64_t printable(unsigned __int128 total) { return uint64_t(total); }

// RapidCheck's hook for printing an entry in a counterexample.
// NOLINTNEXTLINE(readability-identifier-naming): RapidCheck requires this name
inline void showValue(const Entry& entry, std::ostream& out) {
  out << "{";
  for (const LiveDot& l : entry.live) {
    out << "(" << l.dot.replica.node << "," << l.dot.counter << " hlc " << l.payload.hlc.word
        << " epoch " << l.payload.counter_epoch << " p " << printable(l.payload.p) << " n "
        << printable(l.payload.n) << " instance " << l.payload.instance.word
        << (l.payload.is_tombstone ? " tombstone" : "") << " deleted " << l.payload.deleted_at.word
        << ")";
  }
  out << "|";
  for (const auto& c : entry.context.components())
    out << c.replica.node << "->" << c.counter << " ";
  out << "| baseline " << entry.baseline.counter_epoch << " " << printable(entry.baseline.p) << " "
      << printable(entry.baseline.n) << " " << entry.baseline.reset_hlc.word << "}";
}

}  // namespace vordb::crdt

namespace vordb::properties {

// An entry together with its vnode's clock base.
struct EntryState {
  crdt::Entry entry;
  crdt::VersionVector base;

  crdt::EntryWithBase with_base() const { return {entry, base}; }
};

// Returns the canonical form of a state: its entry with the base joined into the context.
inline crdt::Entry canonical(const EntryState& state) {
  crdt::Entry entry = state.entry;
  entry.context.join(state.base);
  return entry;
}

// Joins two states as a replica does: merges them, then omits the context that its base covers.
inline EntryState join(crdt::EntryKind kind, const EntryState& local, const EntryState& remote) {
  EntryState joined{crdt::merge(kind, local.with_base(), remote.with_base()), local.base};
  joined.entry.context.remove_covered(joined.base);
  return joined;
}

constexpr bool is_counter(crdt::EntryKind kind) {
  return kind == crdt::EntryKind::kCounter || kind == crdt::EntryKind::kRedisCounter;
}

// Whether the write `b` to a Redis string or expiry entry must win over `a`.
inline bool ranks_below(const crdt::LiveDot& a, const crdt::LiveDot& b) {
  if (a.payload.hlc != b.payload.hlc) return a.payload.hlc < b.payload.hlc;
  if (a.payload.is_tombstone != b.payload.is_tombstone) return b.payload.is_tombstone;
  if (a.payload.deleted_at != b.payload.deleted_at)
    return b.payload.deleted_at < a.payload.deleted_at;
  return a.dot < b.dot;
}

// A fixed set of mutations of one entry, from which states are drawn. `Draw` supplies the choices
// through static functions:
//   boolean()       a bool
//   index(end)      a size_t less than `end`
//   above(low)      a Number greater than `low`
//   up_to(high)     a Number of at most `high`
//   at_least(low)   a CounterTotal of at least `low`
template <typename Draw>
class StateGenerator {
 public:
  // A counter entry always has one replica; `replicas` is then ignored.
  explicit StateGenerator(crdt::EntryKind kind, size_t replicas = 3, size_t dots_per_replica = 4)
      : kind_(kind),
        replicas_(is_counter(kind) ? 1 : replicas),
        dots_per_replica_(dots_per_replica) {
    if (kind == crdt::EntryKind::kRedisExpiry) useless_cutoff_ = Hlc{Draw::above(0)};
    if (is_counter(kind)) {
      make_counter();
    } else {
      make_concurrent();
    }
  }

  // Returns an arbitrary state in canonical form: the context covers all merged mutations.
  crdt::Entry entry() const { return entry_at_replica(kNoReplica); }

  // Like entry(), but the state includes all mutations of `replica`, as on that replica itself.
  crdt::Entry entry_at_replica(size_t replica) const {
    if (is_counter(kind_)) return counter_entry(replica);
    if (crdt::keeps_all_dots(kind_)) return element_entry(replica);
    return kind_ == crdt::EntryKind::kRegister ? register_entry(replica)
                                               : redis_header_entry(replica);
  }

  // Clears a cutoff that hides nothing. Has no effect on the other kinds of entries.
  crdt::Entry normalized(crdt::Entry entry) const {
    for (crdt::LiveDot& live : entry.live) {
      if (kind_ == crdt::EntryKind::kRedisExpiry && live.payload.instance <= useless_cutoff_)
        live.payload.instance = {};
    }
    return entry;
  }

  // Returns a dot for a new mutation by `replica`.
  crdt::Dot next_dot(size_t replica) const {
    const crdt::Dot& last = last_dot(replica);
    return {last.replica, Draw::above(last.counter)};
  }

  // Like entry(), but the merged mutations are split arbitrarily between the base and the context.
  EntryState state() const {
    EntryState state{entry(), {}};
    const crdt::VersionVector prefix = std::exchange(state.entry.context, {});
    for (const auto& [replica, counter] : prefix.components()) {
      const Number in_base = Draw::up_to(counter);
      state.base.raise(replica, in_base);
      if (counter > in_base) state.entry.context.raise(replica, counter);
    }
    return state;
  }

 private:
  static constexpr size_t kNoReplica = SIZE_MAX;

  static crdt::ReplicaId replica(size_t index) { return {NodeNumber(index + 1), 16, 1}; }

  void make_concurrent() {
    for (size_t r = 0; r < replicas_; ++r) {
      crdt::LiveDot last;
      for (size_t i = 0; i < dots_per_replica_; ++i) {
        crdt::LiveDot dot;
        dot.dot = {replica(r), Draw::above(last.dot.counter)};
        if (kind_ == crdt::EntryKind::kRegister) {
          dot.payload.hlc = Hlc{Draw::above(last.payload.hlc.word)};
          dot.payload.is_tombstone = Draw::boolean();
        } else if (kind_ == crdt::EntryKind::kMeta) {
          dot.payload.expires_at_ms = Draw::above(0);
        } else if (kind_ == crdt::EntryKind::kRedisMember) {
          dot.payload.hlc = Hlc{Draw::above(last.payload.hlc.word)};
          dot.payload.instance = Hlc{Draw::up_to(dot.payload.hlc.word)};
          // A field's value, a score or a list element, which must stay with its dot.
          dot.payload.value = std::string(1, char('a' + dots_.size()));
        } else if (crdt::is_redis(kind_)) {
          dot.payload = redis_header_payload(last.payload);
        }
        dots_.push_back(dot);
        last = dot;
      }
    }
  }

  // Returns a write that outranks `last`, the previous one of the same replica.
  crdt::Payload redis_header_payload(const crdt::Payload& last) const {
    crdt::Payload payload;
    payload.is_tombstone = Draw::boolean();
    const bool deletes_last =
        payload.is_tombstone && !last.is_tombstone && last.hlc != Hlc{} && Draw::boolean();
    payload.hlc = deletes_last ? last.hlc : Hlc{Draw::above(last.hlc.word)};
    if (payload.is_tombstone) payload.deleted_at = Hlc{Draw::above(payload.hlc.word)};
    if (kind_ == crdt::EntryKind::kRedisExpiry)
      payload.instance = Hlc{Draw::up_to(payload.hlc.word)};
    return payload;
  }

  void make_counter() {
    crdt::LiveDot dot;
    dot.dot.replica = replica(0);
    for (size_t i = 0; i < dots_per_replica_; ++i) {
      dot.dot.counter = Draw::above(dot.dot.counter);
      if (i == 0 || Draw::boolean()) {
        dot.payload = {.counter_epoch = dot.dot.counter};
        if (crdt::is_redis(kind_)) dot.payload.instance = Hlc{Draw::above(0)};
      }
      dot.payload.p = Draw::at_least(dot.payload.p);
      dot.payload.n = Draw::at_least(dot.payload.n);
      dots_.push_back(dot);
    }
  }

  const crdt::Dot& last_dot(size_t replica) const {
    return dots_[(replica + 1) * dots_per_replica_ - 1].dot;
  }

  crdt::VersionVector any_prefix(size_t owner) const {
    crdt::VersionVector prefix;
    for (size_t r = 0; r < replicas_; ++r) {
      const crdt::Dot& last = last_dot(r);
      prefix.raise(last.replica, r == owner ? last.counter : Draw::up_to(last.counter));
    }
    return prefix;
  }

  crdt::Entry element_entry(size_t owner) const {
    crdt::Entry entry;
    entry.context = any_prefix(owner);
    for (const crdt::LiveDot& dot : dots_) {
      if (entry.context.covers(dot.dot) && Draw::boolean()) entry.live.push_back(dot);
    }
    return entry;
  }

  // Returns the mutation with the highest (hlc, dot) that `prefix` covers, or null if there is
  // none.
  const crdt::LiveDot* latest(const crdt::VersionVector& prefix) const {
    const crdt::LiveDot* latest = nullptr;
    for (const crdt::LiveDot& dot : dots_) {
      if (!prefix.covers(dot.dot)) continue;
      if (!latest ||
          std::pair(latest->payload.hlc, latest->dot) < std::pair(dot.payload.hlc, dot.dot))
        latest = &dot;
    }
    return latest;
  }

  crdt::Entry register_entry(size_t owner) const {
    crdt::Entry entry;
    entry.context = any_prefix(owner);
    const crdt::LiveDot* live = latest(entry.context);
    if (live && live->payload.is_tombstone && Draw::boolean()) {
      // The tombstone is stable, so all earlier mutations have been merged.
      const Hlc stable = live->payload.hlc;
      for (const crdt::LiveDot& dot : dots_) {
        if (dot.payload.hlc <= stable) entry.context.raise(dot.dot);
      }
      live = latest(entry.context);
      if (live->payload.is_tombstone) return entry;
    }
    if (live) entry.live.push_back(*live);
    return entry;
  }

  // To limit the paths of a proof, contexts end at a dot, and the smallest histories clear no
  // cutoff without dropping its entry.
  crdt::Entry redis_header_entry(size_t owner) const {
    crdt::Entry entry;
    const crdt::LiveDot* live = nullptr;
    for (size_t r = 0; r < replicas_; ++r) {
      const size_t merged = r == owner ? dots_per_replica_ : Draw::index(dots_per_replica_ + 1);
      if (merged == 0) continue;
      const crdt::LiveDot& last = dots_[r * dots_per_replica_ + merged - 1];
      entry.context.raise(last.dot);
      if (!live || ranks_below(*live, last)) live = &last;
    }
    if (!live) return entry;
    crdt::LiveDot kept = *live;
    crdt::Entry dropped = entry;
    bool may_drop = true;
    for (const crdt::LiveDot& dot : dots_) {
      if (ranks_below(*live, dot)) continue;
      dropped.context.raise(dot.dot);
      may_drop = may_drop && dot.payload.instance <= useless_cutoff_;
      if (entry.context.covers(dot.dot))
        kept.payload.instance = std::max(kept.payload.instance, dot.payload.instance);
    }
    if (may_drop && Draw::boolean()) return dropped;
    entry.live.push_back(kept);
    const bool may_clear = kind_ == crdt::EntryKind::kRedisExpiry && dots_per_replica_ > 1;
    return may_clear && Draw::boolean() ? normalized(entry) : entry;
  }

  crdt::Entry counter_entry(size_t owner) const {
    crdt::Entry entry;
    const size_t merged = owner == 0 ? dots_.size() : Draw::index(dots_.size() + 1);
    if (merged == 0) return entry;
    const crdt::LiveDot& live = dots_[merged - 1];
    entry.context.raise(live.dot);
    const auto in_this_epoch = [&](size_t index) {
      return dots_[index].payload.counter_epoch == live.payload.counter_epoch;
    };
    const size_t reset = Draw::index(merged + 1);  // mutations observed by a reset
    const bool observed = reset > 0 && in_this_epoch(reset - 1);
    if (observed) {
      const crdt::Payload& totals = dots_[reset - 1].payload;
      if (totals.p != 0 || totals.n != 0)
        entry.baseline = {totals.counter_epoch, totals.p, totals.n, Hlc{Draw::above(0)}};
    }
    const bool fully_reset =
        reset == merged && entry.baseline.counter_epoch == live.payload.counter_epoch;
    const bool last_of_epoch = merged == dots_.size() || !in_this_epoch(merged);
    if (fully_reset && last_of_epoch && Draw::boolean()) {
      entry.baseline = {};
    } else {
      entry.live.push_back(live);
    }
    return entry;
  }

  crdt::EntryKind kind_;
  size_t replicas_;
  size_t dots_per_replica_;
  std::vector<crdt::LiveDot> dots_;  // sorted
  Hlc useless_cutoff_;  // the key has no data of earlier instances, and none can arrive
};

}  // namespace vordb::properties
