#include "core/crdt/key_state.h"

#include <algorithm>

#include "core/crdt/counter.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"

namespace vordb {

namespace {

template <typename Entries>
auto lower(Entries& entries, std::string_view subkey) {
  return std::lower_bound(
      entries.begin(), entries.end(), subkey,
      [](const KeyEntry& e, std::string_view s) { return std::string_view(e.subkey) < s; });
}

}  // namespace

std::span<const KeyEntry> entries_between(std::span<const KeyEntry> entries, std::string_view begin,
                                          std::string_view end) {
  const auto first = lower(entries, begin);
  return {first, std::max(first, lower(entries, end))};
}

const crdt::Entry* KeyState::find(std::string_view subkey) const {
  const auto at = lower(entries, subkey);
  return at != entries.end() && at->subkey == subkey ? at->entry.get() : nullptr;
}

SharedEntry KeyState::share(std::string_view subkey) const {
  const auto at = lower(entries, subkey);
  return at != entries.end() && at->subkey == subkey ? at->entry : nullptr;
}

void KeyState::set(std::string_view subkey, SharedEntry entry) {
  const auto at = lower(entries, subkey);
  const bool exists = at != entries.end() && at->subkey == subkey;
  const bool vacant = !entry || entry->is_empty();
  if (exists && vacant) {
    entries.erase(at);
  } else if (exists) {
    at->entry = std::move(entry);
  } else if (!vacant) {
    entries.insert(at, KeyEntry{std::string(subkey), std::move(entry)});
  }
}

void KeyState::drop_members() {
  while (!entries.empty() && crdt::is_member(entries.back().subkey)) entries.pop_back();
  has_all_members = false;
  complete_ranges.clear();
}

size_t KeyState::bytes() const {
  size_t total = sizeof *this;
  for (const KeyEntry& e : entries) {
    total += sizeof e + e.subkey.size() + sizeof(crdt::Entry) + 32;
    // Not capacity(): it depends on the allocation history, which a replay does not reproduce.
    for (const crdt::LiveDot& l : e.entry->live) total += l.payload.value.size();
    if (e.entry->live.size() > 1) total += e.entry->live.size() * sizeof(crdt::LiveDot);
  }
  return total;
}

bool expires_between(std::string_view subkey, const crdt::Entry& entry, uint64_t earlier_ms,
                     uint64_t later_ms) {
  if (crdt::guards_key(subkey)) {
    return crdt::is_expired_at(entry, later_ms) && !crdt::is_expired_at(entry, earlier_ms);
  }
  return subkey == crdt::kRegisterSubkey && !crdt::register_read(entry, later_ms) &&
         crdt::register_read(entry, earlier_ms);
}

bool expires_between(const KeyState& state, uint64_t earlier_ms, uint64_t later_ms) {
  // Entries with an expiration time sort first. At most a Redis key's summary precedes them.
  const auto end = state.entries.begin() + std::min<size_t>(state.entries.size(), 3);
  return std::any_of(state.entries.begin(), end, [&](const KeyEntry& e) {
    return expires_between(e.subkey, *e.entry, earlier_ms, later_ms);
  });
}

}  // namespace vordb
