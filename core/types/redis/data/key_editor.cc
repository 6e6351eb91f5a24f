#include "core/types/redis/data/key_editor.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/sort_unique.h"
#include "core/crdt/counter.h"

namespace vordb::redis {

using crdt::Entry;

namespace {

SharedEntry share(Entry&& entry) {
  return entry.is_empty() ? nullptr : std::make_shared<const Entry>(std::move(entry));
}

bool is_live(const SharedEntry& entry) { return entry && !entry->live.empty(); }

}  // namespace

KeyEditor::KeyEditor(KeyState& state) : state_(state) {
  const KeyView view(state, /*now_ms=*/0);
  summary_ = view.summary();
  previous_due_time_ = view.due_time();
}

void KeyEditor::attach(std::string_view subkey) {
  changes_.push_back({std::string(subkey), state_.share(subkey)});
}

void KeyEditor::put(std::string_view subkey, Entry entry) {
  if (subkey.starts_with(crdt::kScoredMemberTag) || subkey.starts_with(crdt::kListElementTag))
    return put_element(std::string(subkey), state_.share(subkey), share(std::move(entry)));
  attach(subkey);
  // `subkey` may point into the entry that is removed.
  subkey = changes_.back().subkey;
  const bool is_member = !is_header(subkey);
  if (is_member) summary_.subtract(entries_with_prefix(state_, member_of(subkey)));
  state_.set(subkey, share(std::move(entry)));
  if (is_member) summary_.add(entries_with_prefix(state_, member_of(subkey)));
}

void KeyEditor::put_indexed(const std::string& member, const SharedEntry& stored, Entry entry) {
  put_element(member, stored, share(std::move(entry)));
}

void KeyEditor::put_element(const std::string& subkey, const SharedEntry& before,
                            const SharedEntry& after) {
  if (before) summary_.subtract(std::array{KeyEntry{subkey, before}});
  if (after) summary_.add(std::array{KeyEntry{subkey, after}});
  added_elements_ += is_live(after) && !is_live(before);
  apply(subkey, before, after);
  if (crdt::is_ordered_row(subkey)) return;
  // Each concurrent write has a row, because the time decides which of them is in effect (O1).
  for (size_t i = 0; before && i < before->live.size(); ++i)
    apply(index_subkey(subkey, before->live[i].payload), before, nullptr);
  for (size_t i = 0; after && i < after->live.size(); ++i)
    apply(index_subkey(subkey, after->live[i].payload), nullptr, after);
}

void KeyEditor::apply(const std::string& subkey, const SharedEntry& before,
                      const SharedEntry& after) {
  changes_.push_back({subkey, before, /*was_loaded=*/state_.find(subkey) != nullptr});
  state_.set(subkey, after);
  if (!crdt::is_ordered_row(subkey)) return;
  if (is_live(after)) {
    added_rows_.push_back(subkey);
  } else if (!state_.complete_ranges.empty()) {
    removed_rows_.push_back(subkey);
  }
}

bool KeyEditor::try_find_indexed(const std::string& member) {
  if (state_.find(member) ||
      std::ranges::any_of(changes_, [&](const Change& change) { return change.subkey == member; }))
    return true;
  const std::span<const KeyEntry> rows = entries_between(state_.entries, kMembersEnd, kSortKeysEnd);
  const auto row = std::ranges::find_if(
      rows, [&](const KeyEntry& e) { return indexed_name(e.subkey) == name_of(member); });
  if (row == rows.end()) return false;
  state_.set(member, row->entry);
  return true;
}

void KeyEditor::begin_rows(Type type, Hlc instance) {
  const std::string prefix = row_prefix(type, instance);
  std::vector<SubkeyRange>& ranges = state_.complete_ranges;
  if (ranges.empty() || ranges.back().begin != prefix)
    ranges.push_back({prefix, prefix + std::string(kSortKeysEnd)});
}

void KeyEditor::update_summary() {
  std::string gaps(encoded_gaps(state_));
  if (!gaps.empty() || !removed_rows_.empty()) {
    // A gap stays known to this request when a new row splits it. No fetch could replace that: the
    // position of a pushed element differs in each run.
    if (!added_rows_.empty()) {
      std::vector<SubkeyRange> known;
      for (const RangeView& range : known_ranges(state_))
        known.push_back({std::string(range.begin), std::string(range.end)});
      state_.complete_ranges = std::move(known);
    }
    Gaps updated(state_);
    for (const std::string& row : added_rows_) updated.record_addition(row);
    sort_unique(removed_rows_);
    if (!removed_rows_.empty()) updated.record_removals(state_, removed_rows_);
    gaps = updated.encode(summary_);
  }
  added_rows_.clear();
  removed_rows_.clear();
  SharedEntry before = state_.share(crdt::kSummarySubkey);
  summary_.store_in(state_, std::move(gaps));
  if (state_.find(crdt::kSummarySubkey) != before.get())
    changes_.push_back({std::string(crdt::kSummarySubkey), std::move(before)});
}

void KeyEditor::roll_back() {
  for (; !changes_.empty(); changes_.pop_back()) {
    const Change& change = changes_.back();
    state_.set(change.subkey, change.was_loaded ? change.before : nullptr);
  }
}

std::span<const KeyEditor::Change> KeyEditor::finish() {
  update_summary();
  if (changes_.size() == 1) return changes_;
  // The first change of an entry has its original state.
  std::stable_sort(changes_.begin(), changes_.end(),
                   [](const Change& a, const Change& b) { return a.subkey < b.subkey; });
  changes_.erase(std::unique(changes_.begin(), changes_.end(),
                             [](const Change& a, const Change& b) { return a.subkey == b.subkey; }),
                 changes_.end());
  return changes_;
}

void KeyWriter::begin_next_command() {
  editor_.update_summary();
  hlc_ = Hlc{std::min(hlc().word + 1, Hlc::kMaxWord)};
  added_fields_ = 0;
}

Hlc KeyWriter::assign_added_at(const KeyView& key, std::string_view field) {
  if (const std::optional<Hlc> added_at = key.added_at(field)) return *added_at;
  ++added_fields_;
  return hlc();
}

// A purge assumes that the write which sets an expiration time is not later than that time (R5).
uint64_t KeyWriter::clamp_expiry_to_now(uint64_t time_ms) const {
  return time_ms == 0 ? 0 : std::max(time_ms, hlc_.ms());
}

// The context of the result lists the live dots of the current entry, so that a merge removes them.
// It omits those in the gap-free prefix (the base) of the vnode clock, which are implied.
Entry KeyWriter::make_superseding_entry(const Entry* current) const {
  Entry entry;
  if (!current) return entry;
  entry.context = current->context;
  for (const crdt::LiveDot& live : current->live) {
    if (live.dot != dot_ && clock_.base_of(live.dot.replica) < live.dot.counter)
      entry.context.raise(live.dot);
  }
  return entry;
}

void KeyWriter::replace(std::string_view subkey, crdt::Payload payload) {
  VORDB_ASSERT(dot_.counter != 0, "a command must write its entries under its dot (R4)");
  VORDB_ASSERT(subkey != crdt::kSummarySubkey, "a summary must not be replicated (R7)");
  Entry entry = make_superseding_entry(subkey);
  entry.live.push_back({dot_, std::move(payload)});
  editor_.put(subkey, std::move(entry));
}

void KeyWriter::set_string(std::string_view value, uint64_t expires_at_ms) {
  crdt::Payload payload;
  payload.hlc = hlc_;
  payload.expires_at_ms =
      clamp_expiry_to_now(expires_at_ms != 0 ? expires_at_ms : string_expiry_ms_);
  payload.value = value;
  replace(crdt::kStringSubkey, std::move(payload));
}

void KeyWriter::replace_with_tombstone() {
  crdt::Payload payload;
  payload.hlc = hlc_;
  payload.is_tombstone = true;
  replace(crdt::kStringSubkey, std::move(payload));
}

// Returns the cutoff for set_expiry(); see limit_cutoff(). `full` covers all instances that are
// obsolete now, and `certain` those that no other owner can have renewed. If it returns `certain`,
// the entries between the two must be removed: those of the header here, and members by a purge.
Hlc KeyWriter::prepare_cutoff(const KeyView& key) {
  // A purge of more members would delay the command for too long.
  constexpr uint64_t kMaxPurgedMembers = 50'000;
  const Hlc full = key.next_cutoff();
  const Hlc certain =
      stable_time_ ? KeyView::at_stable_time(state(), *stable_time_).next_cutoff() : full;
  if (full <= certain) return full;
  // A row can have entries but no members, because a field counts only under its latest instance.
  // Such a row needs a purge too.
  uint64_t members = 0;
  for (const Summary::Row& row : key.summary().rows) {
    if (certain <= row.instance && row.instance < full)
      members += std::max<uint64_t>(row.members, 1);
  }
  if (members != 0 && (!may_purge_ || members > kMaxPurgedMembers)) return full;
  needs_purge_ |= members != 0;
  purge_header(key);
  return certain;
}

void KeyWriter::apply_default_expiry(uint64_t now_ms, uint64_t expires_at_ms) {
  if (!editor_.has_changes()) return;
  begin_next_command();
  const KeyView key(state(), now_ms);
  if (key.exists() && key.expires_at_ms() == 0) set_expiry(key, expires_at_ms, /*is_default=*/true);
}

void KeyWriter::set_expiry(const KeyView& key, uint64_t expires_at_ms, bool is_default) {
  crdt::Payload payload;
  payload.counter_epoch = is_default ? 1 : 0;
  payload.hlc = hlc_;
  payload.expires_at_ms = clamp_expiry_to_now(expires_at_ms);
  payload.instance = prepare_cutoff(key);  // keeps obsolete instances from being revived
  replace(crdt::kExpirySubkey, std::move(payload));
  // Another owner may still hold an expired string that this one has dropped. The new expiry
  // would revive it there.
  if (!key.has_string_value()) editor_.attach(crdt::kStringSubkey);
}

// Keeps a pending expiration time from applying to the instances that are created from now on. The
// tombstone keeps the entry's timestamp, so that it does not override a concurrent EXPIRE.
void KeyWriter::delete_expiry() {
  const Entry* expiry = state().find(crdt::kExpirySubkey);
  if (!expiry || expiry->live.empty()) return;
  crdt::Payload payload = expiry->live.back().payload;
  if (payload.is_tombstone || payload.expires_at_ms <= hlc_.ms()) return;
  payload.is_tombstone = true;
  payload.deleted_at = hlc_;
  replace(crdt::kExpirySubkey, std::move(payload));
  editor_.attach(crdt::kStringSubkey);  // as in set_expiry()
}

crdt::Payload KeyWriter::make_member_payload(const KeyView& key, Type type,
                                             std::string_view value) {
  VORDB_ASSERT(!key.exists() || key.type() == type,
               "a member must join an instance of its own type (R1, R3)");
  if (!key.exists()) delete_expiry();  // a new key must not inherit a leftover TTL (R4)
  if (!joins_instance(key) && (type == Type::kList || type == Type::kSortedSet))
    editor_.begin_rows(type, hlc_);
  crdt::Payload payload;
  payload.instance = instance_for(key);
  if (type != Type::kSet) payload.hlc = hlc_;
  payload.value = value;
  return payload;
}

void KeyWriter::set_member(const KeyView& key, std::string_view member, std::string_view value) {
  crdt::Payload payload = make_member_payload(key, type_of(member), value);
  if (type_of(member) == Type::kHash) payload.added_at = assign_added_at(key, member);
  replace(member, std::move(payload));
  reset_subtotals(member);
}

void KeyWriter::add_element(const KeyView& key, std::string_view sort_key, std::string_view value) {
  replace(row_prefix(Type::kList, instance_for(key)).append(sort_key),
          make_member_payload(key, Type::kList, value));
}

void KeyWriter::replace_element(const KeyEntry& row, std::string_view value) {
  crdt::Payload payload;
  payload.hlc = hlc_;
  payload.instance = row.entry->latest_instance();
  payload.value = value;
  replace(row.subkey, std::move(payload));
}

void KeyWriter::remove_row(const KeyEntry& row) {
  Entry removal = make_superseding_entry(row.entry.get());
  if (type_of(row.subkey) == Type::kList) return editor_.put(row.subkey, std::move(removal));
  editor_.put_indexed(indexed_member(row.subkey), row.entry, std::move(removal));
}

void KeyWriter::remove_member(std::string_view member) {
  editor_.put(member, make_superseding_entry(member));
  reset_subtotals(member);
}

// A reset cancels the increments seen so far. Subtotals that are already reset are attached too, or
// this write could overtake their reset, and an owner would add them to the new value.
void KeyWriter::reset_subtotals(std::string_view field) {
  const std::span<const KeyEntry> entries = entries_with_prefix(state(), field);
  for (const KeyEntry& e : std::vector(entries.begin(), entries.end())) {
    if (e.subkey == field) continue;
    editor_.attach(e.subkey);
    remove(e);
  }
}

// Returns a subtotal of one of this vnode's retired replica IDs that it may continue, or null.
// Continuing it keeps each restart from adding a subtotal to the key.
const KeyEntry* KeyWriter::find_inherited_subtotal(std::string_view prefix, Hlc instance) const {
  for (const KeyEntry& e : entries_with_prefix(state(), prefix)) {
    if (is_subtotal(e.subkey) && e.entry->latest_instance() == instance &&
        crdt::can_continue_counter(*e.entry, dot_.replica, are_predecessors_sealed_))
      return &e;
  }
  return nullptr;
}

bool KeyWriter::increment(const KeyView& key, std::string_view prefix, int64_t amount) {
  const Type type = prefix == kStringSubtotalPrefix ? Type::kString : Type::kHash;
  VORDB_ASSERT(!key.exists() || key.type() == type,
               "a subtotal must join an instance of its own type (R1, R8)");
  const Hlc instance = instance_for(key);
  std::string subkey = subtotal_subkey(prefix, dot_.replica, /*index=*/0);
  const Entry* continued = nullptr;
  // A subtotal belongs to one instance, and concurrently created instances can all be in effect.
  // This replica's subtotals differ in the last byte of the subkey, their index. Continue the one
  // of this instance. If there is none, continue an inherited one, or start at the first index that
  // is absent, reset or obsolete. If all 256 are in use, continue the last.
  unsigned index = 0;
  const std::string_view own(subkey.data(), subkey.size() - 1);
  for (const KeyEntry& e : entries_with_prefix(state(), own)) {
    if (e.entry->live.empty()) continue;
    const Hlc created = e.entry->latest_instance();
    const bool is_next = uint8_t(e.subkey.back()) == index;
    const bool is_used = crdt::is_counter_present(*e.entry) && !key.is_obsolete(type, created);
    if (created == instance || (is_next && is_used && index == UINT8_MAX)) {
      continued = e.entry.get();
      index = uint8_t(e.subkey.back());
      break;
    }
    if (is_next && is_used) ++index;
  }
  subkey.back() = char(index);
  if (const KeyEntry* inherited = continued ? nullptr : find_inherited_subtotal(prefix, instance)) {
    subkey = inherited->subkey;
    continued = inherited->entry.get();
  }
  Entry entry = make_superseding_entry(subkey);
  crdt::Payload totals;
  totals.counter_epoch = dot_.counter;  // a new series of totals, which old resets do not affect
  totals.instance = instance;
  if (continued) {
    totals = continued->live.back().payload;
    entry.baseline = continued->baseline;
  }
  if (type == Type::kHash) totals.added_at = assign_added_at(key, prefix);
  // `p` sums the increments and `n` the decrements. An increment of 0 adds 1 to both, because it
  // must still create the key. The negation is unsigned, so that INT64_MIN does not overflow.
  totals.p += amount == 0 ? 1 : uint64_t(std::max<int64_t>(amount, 0));
  totals.n += amount == 0 ? 1 : 0 - uint64_t(std::min<int64_t>(amount, 0));
  if (totals.p > crdt::kMaxCounterTotal || totals.n > crdt::kMaxCounterTotal) return false;
  entry.live.push_back({dot_, std::move(totals)});
  editor_.put(subkey, std::move(entry));
  if (!key.exists()) delete_expiry();
  return true;
}

// Removes what this replica has seen of one entry. The string keeps its timestamp, so that the
// removal does not hide a concurrent write, and its expiration time, which its subtotals depend on.
void KeyWriter::remove(const KeyEntry& e) {
  if (e.entry->live.empty()) return;
  if (e.subkey == crdt::kStringSubkey) {
    const crdt::Payload& current = e.entry->live.back().payload;
    if (current.is_tombstone) return;
    crdt::Payload tombstone;
    tombstone.hlc = current.hlc;
    tombstone.expires_at_ms = current.expires_at_ms;
    tombstone.is_tombstone = true;
    tombstone.deleted_at = hlc_;
    replace(e.subkey, std::move(tombstone));
  } else if (!is_subtotal(e.subkey)) {
    editor_.put(e.subkey, make_superseding_entry(e.subkey));
  } else if (crdt::is_counter_present(*e.entry)) {
    editor_.put(e.subkey, crdt::counter_reset(*e.entry, hlc_));
  }
}

void KeyWriter::remove_key() {
  has_removed_key_ = true;
  if (uses_tombstones_) return replace_with_tombstone();
  // Backwards, so that a removal neither moves the remaining entries nor changes their indexes.
  for (size_t i = state().entries.size(); i-- > 0;) {
    const KeyEntry e = state().entries[i];
    if (type_of(e.subkey) != Type::kNone) remove(e);
  }
  delete_expiry();
}

void KeyWriter::purge_entry(const KeyEntry& e, const KeyView& stable,
                            bool is_hidden_by_other_type) {
  const Type type = type_of(e.subkey);
  if (is_hidden_by_other_type) return remove(e);
  if (e.subkey == crdt::kStringSubkey) {
    // A string that has expired by its own TTL needs no mutation: each owner drops it (R6).
    if (!stable.has_string_value() && stable.expiry_applies_to_string()) remove(e);
    return;
  }
  Entry kept = make_superseding_entry(e.subkey);
  for (const crdt::LiveDot& live : e.entry->live) {
    if (!stable.is_obsolete(type, live.payload.instance)) kept.live.push_back(live);
  }
  if (kept.live.size() == e.entry->live.size()) return;
  if (is_subtotal(e.subkey)) return remove(e);
  editor_.put(e.subkey, std::move(kept));
}

void KeyWriter::purge_header(const KeyView& key) {
  for (size_t i = state().entries.size(); i-- > 0;) {
    const KeyEntry e = state().entries[i];
    if (e.subkey == crdt::kStringSubkey) {
      if (!key.has_string_value()) remove(e);
    } else if (is_header(e.subkey) && is_subtotal(e.subkey)) {
      purge_entry(e, key, /*is_hidden_by_other_type=*/false);
    }
  }
}

// The purge is replicated with its reasons: the string, the expiry entry and, in a type conflict,
// one entry of the type that has won. Otherwise they could be lost with this owner's disk, and the
// other owners would have removed data for no reason.
void KeyWriter::purge(const KeyView& now, const KeyView& stable, std::string_view begin,
                      std::string_view end) {
  const auto instance_of = [](const KeyEntry& e) {
    const bool is_string = e.subkey == crdt::kStringSubkey && !e.entry->live.empty();
    return is_string ? e.entry->live.back().payload.hlc : e.entry->latest_instance();
  };
  // In a type conflict, the subkey of an entry of the visible instance.
  std::optional<std::string> winner;
  for (const KeyEntry& e : state().entries) {
    if (now.has_type_conflict() && type_of(e.subkey) == now.type() &&
        instance_of(e) == now.instance() &&
        (!is_subtotal(e.subkey) || crdt::is_counter_present(*e.entry)))
      winner = e.subkey;
  }
  for (size_t i = state().entries.size(); i-- > 0;) {
    const KeyEntry e = state().entries[i];
    const Type type = type_of(e.subkey);
    if (type == Type::kNone || (!is_header(e.subkey) && (e.subkey < begin || e.subkey >= end)))
      continue;
    // An entry that has lost a type conflict is removed only if `winner` can be sent as the reason.
    const bool is_hidden = winner && type != now.type() && !now.is_obsolete(type, instance_of(e));
    purge_entry(e, stable, is_hidden);
  }
  if (stable.is_expiry_abandoned()) delete_expiry();
  if (!editor_.has_changes()) return;
  const Entry* string = state().find(crdt::kStringSubkey);
  if (string) editor_.attach(crdt::kStringSubkey);
  // A later expiry entry would override the string's own expiration time, so the absence of that
  // entry is a reason too (D24).
  if (state().find(crdt::kExpirySubkey) ||
      (string && !string->live.empty() && string->live.back().payload.expires_at_ms != 0))
    editor_.attach(crdt::kExpirySubkey);
  if (winner) editor_.attach(*winner);
}

}  // namespace vordb::redis
