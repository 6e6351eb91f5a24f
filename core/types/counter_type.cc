// The bucket type `pn_counter`: a counter with one entry per replica ID (core/crdt/counter.h). An
// entry holds that replica's total increments (p) and decrements (n), which never decrease. They
// are in the payload of its newest write, the last of its live dots (`live.back()`). A deletion
// resets an entry by recording its totals as a baseline, which reads subtract. A reset entry is
// dropped once all owners have merged the reset. Collection implements deletion and expiry, with an
// additional "meta" entry.
#include <algorithm>
#include <utility>

#include "core/crdt/counter.h"
#include "core/types/collection.h"

namespace vordb::types {

namespace {

Edit overflow(const char* message, const char* hint) {
  return Edit::rejection({ErrorCode::kOverflow, Outcome::kRejected, message, hint});
}

// NOLINTNEXTLINE(cppcoreguidelines-virtual-class-destructor): final, and never deleted
class CounterType final : public Collection {
 public:
  // The header includes all entries: their subkeys begin with at most crdt::kCounterTag (2). A
  // deletion thus takes one step; a partly reset counter would show a value that it never had.
  constexpr CounterType() : Collection({.header_end = "\x03"}) {}

  // The sum of the totals. An update builds only on those of its executor.
  crdt::CounterTotal weigh_inputs(const KeyMutation& mutation, const KeyState& state,
                                  NodeNumber executor) const override {
    crdt::CounterTotal sum = 0;
    for (const KeyEntry& e : state.entries) {
      if (e.subkey == crdt::meta_subkey() || !is_present(*e.entry)) continue;
      const crdt::LiveDot& newest = e.entry->live.back();
      if (mutation.operation == Operation::kDelete || newest.dot.replica.node == executor)
        sum += newest.payload.p + newest.payload.n;
    }
    return sum;
  }

  Edit drop(KeyState& state, std::string_view subkey, const Stability& stability) const override {
    if (!crdt::can_drop_counter(*state.find(subkey), stability.global)) return {};
    return drop_entry(*this, state, subkey);
  }

  bool may_be_dropped(crdt::EntryKind kind, const crdt::Entry& entry, const KeyState&,
                      Hlc time) const override {
    return kind == crdt::EntryKind::kCounter && crdt::can_drop_counter(entry, time);
  }

 private:
  bool is_present(const crdt::Entry& entry) const override {
    return crdt::is_counter_present(entry);
  }

  ClientReply read_entries(const ReadQuery&, std::span<const KeyEntry> entries) const override {
    ClientReply reply;
    reply.kind = ClientReply::Kind::kNotFound;
    crdt::CounterSum sum;
    for (const KeyEntry& e : entries) {
      sum.add(*e.entry);
      if (crdt::is_counter_present(*e.entry)) reply.kind = ClientReply::Kind::kCounter;
    }
    reply.counter = sum.saturated_value();
    reply.saturated = !sum.fits_int64();
    return reply;
  }

  // The header, which Collection always loads for a type without members, is the whole counter.
  void plan_update(const KeyMutation&, const PlanContext&, LoadPlan&) const override {}

  Edit update(const KeyMutation& mutation, KeyState& state, const Stamp& stamp) const override {
    const bool increments = mutation.operation == Operation::kCounterIncrement;
    const uint64_t p = increments ? mutation.amount : 0;
    const uint64_t n = increments ? 0 : mutation.amount;
    crdt::CounterSum sum;
    for (const KeyEntry& e : state.entries) {
      if (e.subkey != crdt::meta_subkey()) sum.add(*e.entry);
    }
    sum.add(p, n);
    if (!sum.fits_int64())
      return overflow("counter value would overflow a signed 64-bit integer", "");
    std::string subkey = crdt::counter_subkey(stamp.dot.replica);
    // A vnode takes a new replica ID at each start. Once it has all mutations of its earlier IDs,
    // it continues an entry of theirs that is not reset, so that restarts do not add entries to the
    // counter (D13).
    const auto inherited =
        std::find_if(state.entries.begin(), state.entries.end(), [&](const KeyEntry& e) {
          return e.subkey != crdt::meta_subkey() &&
                 crdt::can_continue_counter(*e.entry, stamp.dot.replica,
                                            stamp.are_predecessors_sealed);
        });
    if (inherited != state.entries.end()) subkey = inherited->subkey;
    const crdt::Entry& current = entry_or_empty(state, subkey);
    const crdt::Payload* totals = current.live.empty() ? nullptr : &current.live.back().payload;
    if (totals &&
        (p > crdt::kMaxCounterTotal - totals->p || n > crdt::kMaxCounterTotal - totals->n)) {
      return overflow("the counter's total increments or decrements would exceed 2^96",
                      "delete the counter or use another key");
    }
    Edit edit;
    edit.merge(state, std::move(subkey), crdt::counter_add(current, stamp.dot, p, n), stamp.clock);
    return edit;
  }

  // `seen` holds the writes that the client has seen. An entry with a newer write is kept whole:
  // totals are cumulative, so the part that the client saw cannot be separated from the rest.
  std::optional<crdt::Entry> removal(const crdt::Entry& entry, const CausalToken* seen,
                                     Hlc hlc) const override {
    if (!crdt::is_counter_present(entry)) return std::nullopt;
    if (seen && !seen->past.contains(entry.live.back().dot)) return std::nullopt;
    return crdt::counter_reset(entry, hlc);
  }

  std::optional<Hlc> entry_due_time(const crdt::Entry& entry) const override {
    if (crdt::is_counter_present(entry)) return std::nullopt;
    return entry.baseline.reset_hlc;
  }
};

}  // namespace

const DataType& counter_type() {
  static constexpr CounterType kType;
  return kType;
}

}  // namespace vordb::types
