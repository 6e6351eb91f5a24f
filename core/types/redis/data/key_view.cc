#include "core/types/redis/data/key_view.h"

#include <algorithm>
#include <tuple>

#include "core/crdt/counter.h"
#include "core/types/redis/data/number_text.h"

namespace vordb::redis {

namespace {

// An instance before the horizon was created without knowledge of the expiration time: a replica
// that knows it creates an instance only after that time, or after a deletion.
Hlc horizon_of(const crdt::Payload& payload) {
  const Hlc expiry = Hlc::from_ms(payload.expires_at_ms);
  return std::max(payload.hlc,
                  payload.is_tombstone ? std::min(expiry, payload.deleted_at) : expiry);
}

// Horizons and cutoffs are exclusive bounds. Returns the lowest one that includes `instance`.
Hlc just_after(Hlc instance) { return Hlc{instance.word + 1}; }

}  // namespace

Value::Value(__int128 sum) : sum_(format_integer(sum)) {}

KeyView::KeyView(const KeyState& state, uint64_t now_ms)
    : state_(state), now_ms_(now_ms), summary_(Summary::stored_in(state)) {
  for (const KeyEntry& e : state.entries) {
    if (!is_header(e.subkey)) break;
    if (e.entry->live.empty()) continue;
    // A merge leaves each header entry with at most one live dot, the write that is in effect.
    const crdt::Payload& payload = e.entry->live.back().payload;
    if (e.subkey == crdt::kStringSubkey) {
      string_ = {.exists = true,
                 .has_value = !payload.is_tombstone,
                 .hlc = payload.hlc,
                 .horizon = std::max(horizon_of(payload), just_after(payload.hlc)),
                 .expires_at_ms = payload.expires_at_ms};
      if (string_.has_value)
        instances_.push_back({Type::kString, payload.hlc, /*is_string_value=*/true});
    } else if (e.subkey == crdt::kExpirySubkey) {
      // The string entry sorts first, so it is already known. Only the later of the two entries
      // keeps its full horizon; the earlier one covers no instance after its own timestamp.
      const bool is_later = string_.hlc < payload.hlc;
      expiry_ = {.exists = true,
                 .is_open = is_later && !payload.is_tombstone && payload.expires_at_ms != 0,
                 .hlc = payload.hlc,
                 .horizon = is_later ? horizon_of(payload) : payload.hlc,
                 .cutoff = payload.instance,
                 .expires_at_ms = payload.expires_at_ms,
                 .is_default = payload.counter_epoch != 0};
      if (is_later) string_.horizon = just_after(string_.hlc);
    } else if (is_subtotal(e.subkey) && crdt::is_counter_present(*e.entry)) {
      instances_.push_back({Type::kString, payload.instance});
    }
  }
  for (const Summary::Row& row : summary_.rows) instances_.push_back({row.type, row.instance});
  // The newest instance that is not obsolete determines the type (R3).
  for (const Instance& each : instances_) {
    if (is_obsolete(each.type, each.created) ||
        std::tie(each.created, each.type) < std::tie(instance_, type_))
      continue;
    type_ = each.type;
    instance_ = each.created;
  }
}

// Returns 0 if the instance does not expire. The TTL in the string entry covers only strings (R2).
uint64_t KeyView::expiry_of(Type type, Hlc instance) const {
  if (instance < expiry_.horizon) return expiry_.expires_at_ms;
  return type == Type::kString && instance < string_.horizon ? string_.expires_at_ms : 0;
}

bool KeyView::is_obsolete(Type type, Hlc instance) const {
  return instance < replaced_before() || has_passed(expiry_of(type, instance));
}

Hlc KeyView::obsolete_before() const {
  return std::max(replaced_before(), has_passed(expiry_.expires_at_ms) ? expiry_.horizon : Hlc{});
}

bool KeyView::has_members_since(Type type, Hlc instance) const {
  return std::any_of(summary_.rows.begin(), summary_.rows.end(), [&](const Summary::Row& row) {
    return (type == Type::kNone || row.type == type) && row.instance >= instance;
  });
}

Hlc KeyView::next_cutoff() const {
  if (!string_.exists || !is_obsolete(Type::kString, string_.hlc)) return obsolete_before();
  // The string is obsolete, and the new expiration time must not revive it or its subtotals.
  Hlc cutoff = std::max(obsolete_before(), just_after(string_.hlc));
  // Subtotals of the expired string may be in transit, so the cutoff rises toward its horizon. That
  // stops at the oldest instance that is not obsolete, such as a set that was created concurrently.
  Hlc expired_before = has_passed(string_.expires_at_ms) ? string_.horizon : Hlc{};
  for (const Instance& each : instances_) {
    if (is_obsolete(each.type, each.created)) {
      cutoff = std::max(cutoff, just_after(each.created));
    } else {
      expired_before = std::min(expired_before, each.created);
    }
  }
  return std::max(cutoff, expired_before);
}

bool KeyView::has_string_value() const {
  return string_.has_value && !is_obsolete(Type::kString, string_.hlc);
}

uint64_t KeyView::size() const {
  uint64_t size = 0;
  for (const Summary::Row& row : summary_.rows) {
    if (row.type == type_ && !is_obsolete(row.type, row.instance)) size += row.members;
  }
  return size;
}

// Concurrent increments can take the sum out of the range of int64. It is still shown exactly.
std::optional<Value> KeyView::add_subtotals(Type type, const std::string* text,
                                            std::span<const KeyEntry> subtotals) const {
  bool has_subtotals = false;
  __int128 sum = 0;
  for (const KeyEntry& e : subtotals) {
    if (!crdt::is_counter_present(*e.entry) || is_obsolete(type, e.entry->latest_instance()))
      continue;
    const crdt::CounterSubtotal subtotal = crdt::counter_subtotal(*e.entry);
    sum += static_cast<__int128>(subtotal.p) - static_cast<__int128>(subtotal.n);
    has_subtotals = true;
  }
  if (!text) return has_subtotals ? std::optional(Value(sum)) : std::nullopt;
  // Increments do not apply to a value that is not an integer.
  const std::optional<int64_t> base = has_subtotals ? parse_integer(*text) : std::nullopt;
  return base ? Value(sum + *base) : Value(*text);
}

std::optional<Value> KeyView::string() const {
  if (type_ != Type::kString) return std::nullopt;
  const std::string* text =
      has_string_value() ? &state_.find(crdt::kStringSubkey)->live.back().payload.value : nullptr;
  return add_subtotals(Type::kString, text, entries_with_prefix(state_, kStringSubtotalPrefix));
}

// The latest value wins. Dots are ascending, so the highest one wins a tie.
const crdt::Payload* KeyView::latest_write(Type type, const crdt::Entry& entry) const {
  const crdt::Payload* latest = nullptr;
  for (const crdt::LiveDot& live : entry.live) {
    if (!is_obsolete(type, live.payload.instance) && (!latest || latest->hlc <= live.payload.hlc))
      latest = &live.payload;
  }
  return latest;
}

std::optional<Value> KeyView::member(std::string_view member) const {
  const Type type = type_of(member);
  std::span<const KeyEntry> entries = entries_with_prefix(state_, member);
  const crdt::Payload* latest = nullptr;
  if (!entries.empty() && entries[0].subkey == member) {
    latest = latest_write(type, *entries[0].entry);
    entries = entries.subspan(1);
  }
  return add_subtotals(type, latest ? &latest->value : nullptr, entries);
}

std::optional<Hlc> KeyView::added_at(std::string_view field) const {
  std::optional<Hlc> earliest;
  for (const KeyEntry& e : entries_with_prefix(state_, field)) {
    if (is_subtotal(e.subkey) && !crdt::is_counter_present(*e.entry)) continue;
    for (const crdt::LiveDot& live : e.entry->live) {
      if (!is_obsolete(Type::kHash, live.payload.instance))
        earliest = std::min(earliest.value_or(live.payload.added_at), live.payload.added_at);
    }
  }
  return earliest;
}

std::vector<std::string_view> KeyView::members(std::string_view begin) const {
  std::vector<std::string_view> found;
  if (type_ != Type::kSet && type_ != Type::kHash && type_ != Type::kSortedSet) return found;
  for (const KeyEntry& e : entries_with_prefix(state_, members_begin(type_))) {
    const bool is_present =
        is_subtotal(e.subkey) ? crdt::is_counter_present(*e.entry) : !e.entry->live.empty();
    if (!is_present || e.subkey < begin || is_obsolete(type_, e.entry->latest_instance())) continue;
    const std::string_view subkey = member_of(e.subkey);
    if (found.empty() || found.back() != subkey) found.push_back(subkey);
  }
  return found;
}

// ---- garbage collection

bool KeyView::has_type_conflict() const {
  return std::any_of(instances_.begin(), instances_.end(), [&](const Instance& each) {
    return each.type != type_ && !is_obsolete(each.type, each.created);
  });
}

bool KeyView::expiry_applies_to_string() const {
  return string_.hlc < std::max(expiry_.hlc, expiry_.cutoff);
}

bool KeyView::has_data_before(Hlc time) const {
  return std::any_of(instances_.begin(), instances_.end(),
                     [&](const Instance& each) { return each.created < time; });
}

// The string entry hides earlier instances, and holds the expiration time of subtotals.
bool KeyView::is_string_needed() const {
  return std::any_of(instances_.begin(), instances_.end(), [&](const Instance& each) {
    return each.created < string_.hlc ||
           (each.created < string_.horizon && each.type == Type::kString && !each.is_string_value);
  });
}

bool KeyView::can_drop_string() const {
  if (!string_.exists || is_string_needed()) return false;
  // A tombstone can go. A value must have expired by its own TTL, with no later EXPIRE or PERSIST;
  // otherwise a purge removes it (R5).
  return !string_.has_value || (has_passed(string_.expires_at_ms) && !expiry_applies_to_string());
}

// A pending entry stays, or this owner could create an instance that expires only on the others.
bool KeyView::can_drop_expiry() const {
  return is_expiry_unused() && (!expiry_.is_open || has_passed(expiry_.expires_at_ms));
}

// Until the stable time has passed the entry, the data that it was written for may be in transit.
bool KeyView::is_expiry_abandoned() const {
  return is_expiry_unused() && !can_drop_expiry() && has_passed(expiry_.hlc.ms());
}

bool KeyView::can_clear_cutoff() const {
  return expiry_.cutoff != Hlc{} && !has_data_before(expiry_.cutoff);
}

std::optional<Hlc> KeyView::due_time() const {
  std::optional<Hlc> due;
  const auto lower_to = [&](Hlc time) { due = std::min(due.value_or(time), time); };
  const Instance* previous = nullptr;
  for (const Instance& each : instances_) {
    if (each.created < replaced_before()) {
      lower_to(replaced_before());
      continue;
    }
    if (const uint64_t expiry_ms = expiry_of(each.type, each.created); expiry_ms != 0)
      lower_to(Hlc::from_ms(expiry_ms));
    // In a type conflict, the loser is garbage from the creation of the later instance.
    if (previous && previous->type != each.type)
      lower_to(std::max(previous->created, each.created));
    previous = &each;
  }
  if (!string_.has_value && can_drop_string()) lower_to(string_.hlc);
  if (is_expiry_unused() || can_clear_cutoff()) lower_to(expiry_.hlc);
  return due;
}

}  // namespace vordb::redis
