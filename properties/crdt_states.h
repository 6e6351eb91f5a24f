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
//
// RapidCheck tests the laws on random values (properties/property.h). vordb-proofs compiles the
// same header and proves them for all values (properties/proofs).
// Labels such as D10 refer to rules in docs/internals/replication.md.
#pragma once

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
        << printable(l.payload.n) << (l.payload.is_tombstone ? " tombstone" : "") << ")";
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
        replicas_(kind == crdt::EntryKind::kCounter ? 1 : replicas),
        dots_per_replica_(dots_per_replica) {
    if (kind == crdt::EntryKind::kCounter) {
      make_counter();
    } else {
      make_concurrent();
    }
  }

  // Returns an arbitrary state in canonical form: the context covers all merged mutations.
  crdt::Entry entry() const { return entry_at_replica(kNoReplica); }

  // Like entry(), but the state includes all mutations of `replica`, as on that replica itself.
  crdt::Entry entry_at_replica(size_t replica) const {
    return kind_ == crdt::EntryKind::kCounter    ? counter_entry(replica)
           : kind_ == crdt::EntryKind::kRegister ? register_entry(replica)
                                                 : element_entry(replica);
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
        }
        dots_.push_back(dot);
        last = dot;
      }
    }
  }

  void make_counter() {
    crdt::LiveDot dot;
    dot.dot.replica = replica(0);
    for (size_t i = 0; i < dots_per_replica_; ++i) {
      dot.dot.counter = Draw::above(dot.dot.counter);
      if (i == 0 || Draw::boolean()) dot.payload = {.counter_epoch = dot.dot.counter};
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
};

}  // namespace vordb::properties
