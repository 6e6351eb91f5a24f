#include "core/coordinator/state/merge_responses.h"

#include <algorithm>
#include <optional>

#include "core/base/assert.h"
#include "core/base/sort_unique.h"
#include "core/crdt/merge.h"

namespace vordb::coordinator {

using crdt::Entry;
using crdt::EntryKind;
using crdt::EntryWithBase;
using crdt::LiveDot;
using crdt::VersionVector;

namespace {

// Returns the lowest last subkey among the truncated pages. All responses are complete up to it.
std::optional<std::string> common_end(std::span<const OwnerResponse> responses) {
  std::optional<std::string> end;
  for (const OwnerResponse& response : responses) {
    if (!response.more || !response.state || response.state->entries.empty()) continue;
    const std::string& last = response.state->entries.back().subkey;
    if (!end || last < *end) end = last;
  }
  return end;
}

std::vector<std::string> all_subkeys(std::span<const OwnerResponse> responses,
                                     std::span<const std::string> requested,
                                     const std::optional<std::string>& end) {
  std::vector<std::string> subkeys(requested.begin(), requested.end());
  for (const OwnerResponse& response : responses) {
    if (!response.state) continue;
    for (const KeyEntry& e : response.state->entries) {
      if (end && *end < e.subkey) break;
      subkeys.push_back(e.subkey);
    }
  }
  sort_unique(subkeys);
  return subkeys;
}

// `baseline` holds the totals of a counter that a deletion has reset.
bool has_same_state(const Entry& a, const Entry& b) {
  return a.live == b.live && a.baseline == b.baseline;
}

SharedEntry find(const OwnerResponse& response, const std::string& subkey) {
  static const SharedEntry kAbsent = std::make_shared<const Entry>();
  if (!response.state) return kAbsent;
  const auto& entries = response.state->entries;
  const auto at =
      std::lower_bound(entries.begin(), entries.end(), subkey,
                       [](const KeyEntry& e, const std::string& s) { return e.subkey < s; });
  return at != entries.end() && at->subkey == subkey ? at->entry : kAbsent;
}

// The versions of one entry across all responses.
struct EntryVersions {
  EntryKind kind;
  std::span<const OwnerResponse> responses;
  std::vector<SharedEntry> entries;

  // Pairs an entry with its replica's base, which shows the writes that it has seen and removed.
  EntryWithBase filled(size_t i) const { return EntryWithBase{*entries[i], responses[i].base}; }

  SharedEntry merged() const {
    const bool equal = std::all_of(entries.begin(), entries.end(), [&](const SharedEntry& e) {
      return has_same_state(*e, *entries[0]);
    });
    if (equal) return entries[0];
    Entry result = *entries[0];
    // Each merge adds the other side's base to the result's context, so the first base suffices.
    for (size_t i = 1; i < entries.size(); ++i) {
      result = crdt::merge(kind, {result, responses[0].base}, filled(i));
    }
    return std::make_shared<const Entry>(std::move(result));
  }

  // Whether owner `i` has seen every dot that the merge removed. Always true for the kinds that
  // keep only their highest dot, such as registers and counters, where that dot outranks the rest.
  bool has_seen_removed(size_t i, const Entry& result) const {
    if (!crdt::keeps_all_dots(kind)) return true;
    for (const SharedEntry& other : entries) {
      for (const LiveDot& live : other->live) {
        if (!result.find(live.dot) && !filled(i).has_seen(live.dot)) return false;
      }
    }
    return true;
  }

  // Whether owner `i` has seen every write that any other owner has.
  bool has_seen_all(size_t i) const {
    VersionVector mine = responses[i].base;
    mine.join(entries[i]->context);
    for (size_t other = 0; other < entries.size(); ++other) {
      if (!mine.covers(responses[other].base) || !mine.covers(entries[other]->context))
        return false;
    }
    return true;
  }

  OwnerMask holders(const Entry& result, bool compare_clocks_if_absent) const {
    OwnerMask mask = 0;
    for (size_t i = 0; i < entries.size(); ++i) {
      const bool holds = has_same_state(*entries[i], result) && has_seen_removed(i, result) &&
                         (!compare_clocks_if_absent || !result.live.empty() || has_seen_all(i));
      if (holds) mask |= responses[i].owner;
    }
    return mask;
  }

  OwnerMask contestants(const Entry& result, OwnerMask holders) const {
    OwnerMask mask = 0;
    for (size_t i = 0; i < entries.size(); ++i) {
      if ((holders & responses[i].owner) == 0 && crdt::is_undone(kind, filled(i), result))
        mask |= responses[i].owner;
    }
    return mask;
  }
};

}  // namespace

MergedResponses merge_responses(std::span<const OwnerResponse> responses,
                                std::span<const std::string> requested_subkeys,
                                bool compare_clocks_if_absent) {
  VORDB_ASSERT(!responses.empty(), "a read must have a response");
  MergedResponses merged;
  const std::optional<std::string> end = common_end(responses);
  auto state = std::make_shared<KeyState>();
  for (std::string& subkey : all_subkeys(responses, requested_subkeys, end)) {
    EntryVersions versions{EntryKind::kRegister, responses, {}};
    if (!crdt::parse_kind(subkey, &versions.kind)) continue;  // malformed: no merge rule applies
    for (const OwnerResponse& response : responses)
      versions.entries.push_back(find(response, subkey));
    SharedEntry result = versions.merged();
    const bool exact =
        compare_clocks_if_absent &&
        std::binary_search(requested_subkeys.begin(), requested_subkeys.end(), subkey);
    const OwnerMask holders = versions.holders(*result, exact);
    const OwnerMask contestants = versions.contestants(*result, holders);
    if (!result->is_empty()) state->entries.push_back(KeyEntry{subkey, std::move(result)});
    merged.entries.push_back({std::move(subkey), holders, contestants});
  }
  merged.state = std::move(state);
  merged.more = end.has_value();
  if (end) merged.last_subkey = *end;
  return merged;
}

}  // namespace vordb::coordinator
