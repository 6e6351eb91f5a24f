#include "core/vnode/scrub/range_comparison.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "core/base/fingerprint.h"
#include "core/crdt/merge.h"
#include "core/crdt/set.h"
#include "core/storage/record_keys.h"

namespace vordb::vnode {
namespace {

// One settled round is not enough: an owner may have received an entry and removed it again.
constexpr uint8_t kConfirmingRounds = 2;
constexpr size_t kMaxWantedEntries = 1000;

std::vector<uint64_t> contents_of(uint64_t name, std::span<const RangeCopy> copies) {
  std::vector<uint64_t> contents;
  for (const RangeCopy& copy : copies) {
    const auto found = copy.contents.find(name);
    contents.push_back(found == copy.contents.end() ? 0 : found->second);
  }
  return contents;
}

bool are_all_equal(const std::vector<uint64_t>& contents) {
  return std::adjacent_find(contents.begin(), contents.end(), std::not_equal_to<>()) ==
         contents.end();
}

// Returns nullopt if an owner has not sent the entry that it has hashed.
std::optional<Difference> collect_difference(uint64_t name, std::span<const RangeCopy> copies) {
  Difference difference;
  for (const RangeCopy& copy : copies) {
    difference.origins.push_back(copy.origin);
    SharedEntry& entry = difference.copies.emplace_back();
    if (!copy.contents.contains(name)) continue;
    const auto sent = copy.wanted.find(name);
    if (sent == copy.wanted.end() ||
        content_hash(sent->second.name, *sent->second.entry) != copy.contents.at(name))
      return std::nullopt;
    difference.name = sent->second.name;
    entry = sent->second.entry;
  }
  return difference;
}

}  // namespace

uint64_t content_hash(std::string_view name, const crdt::Entry& entry) {
  EntryName parsed;
  const bool has_cutoff = parse_entry_name(name, &parsed) && crdt::has_cutoff(parsed.subkey);
  Fingerprint fingerprint;
  for (const crdt::LiveDot& live : entry.live) {
    if (!has_cutoff) {
      add_fields(live, fingerprint);
      continue;
    }
    crdt::LiveDot without_cutoff = live;
    without_cutoff.payload.instance = {};
    add_fields(without_cutoff, fingerprint);
  }
  add_fields(entry.baseline, fingerprint);
  return fingerprint.digest().first | 1;  // 0 means absent
}

uint64_t RangeCopy::hash() const {
  Fingerprint fingerprint;
  for (const auto& [name, content] : contents) {
    fingerprint.add(name);
    fingerprint.add(content);
  }
  return fingerprint.digest().first;
}

bool Difference::are_equal(size_t owner, size_t other) const {
  const SharedEntry &a = copies[owner], &b = copies[other];
  return a && b ? content_hash(name, *a) == content_hash(name, *b) : a == b;
}

std::optional<size_t> Difference::find_majority() const {
  std::vector<size_t> voters;
  for (size_t owner = 0; owner < copies.size(); ++owner) {
    const auto is_original = [&](size_t voter) {
      return origins[voter] == origins[owner] && are_equal(voter, owner);
    };
    if (std::ranges::none_of(voters, is_original)) voters.push_back(owner);
  }
  for (const size_t owner : voters) {
    const auto agrees = [&](size_t voter) { return are_equal(owner, voter); };
    if (2 * size_t(std::ranges::count_if(voters, agrees)) > voters.size()) return owner;
  }
  return std::nullopt;
}

// Without contexts, a merge removes only the writes that others supersede.
bool Difference::can_replace(size_t owner, size_t source, crdt::EntryKind kind) const {
  if (!copies[source] || !copies[owner]) return copies[source] != nullptr;
  if (kind == crdt::EntryKind::kMeta)  // a renewal never lowers the expiration time
    return crdt::meta_expiry_ms(*copies[owner]) <= crdt::meta_expiry_ms(*copies[source]);
  const crdt::Entry replaced{.live = copies[owner]->live}, kept{.live = copies[source]->live};
  const crdt::VersionVector no_base;
  const crdt::Entry merged = crdt::merge(kind, {replaced, no_base}, {kept, no_base});
  return std::all_of(merged.live.begin(), merged.live.end(),
                     [&](const crdt::LiveDot& live) { return kept.find(live.dot) != nullptr; });
}

std::vector<uint64_t> RangeComparison::begin_round(Hlc stable_time) {
  is_settled_ = stable_time >= settled_at_;
  wanted_.clear();
  for (const auto& [name, suspect] : suspects_) {
    if (is_settled_ && suspect.settled_rounds + 1 == kConfirmingRounds &&
        wanted_.size() < kMaxWantedEntries)
      wanted_.push_back(name);
  }
  return wanted_;
}

void RangeComparison::add_suspects(std::span<const RangeCopy> copies, std::set<uint64_t>& watched) {
  for (const RangeCopy& copy : copies) {
    if (&copy != &copies.front() && copy.contents == copies.front().contents) continue;
    for (const auto& [name, content] : copy.contents) {
      std::vector<uint64_t> contents = contents_of(name, copies);
      if (are_all_equal(contents)) continue;
      suspects_[name] = {std::move(contents), std::vector<uint8_t>(copies.size())};
      watched.insert(name);
    }
  }
}

std::vector<Difference> RangeComparison::end_round(std::span<const RangeCopy> copies,
                                                   std::set<uint64_t>& watched) {
  std::vector<Difference> confirmed;
  bool needs_new_barrier = is_settled_;
  const bool is_first_round = suspects_.empty();
  for (auto next = suspects_.begin(); next != suspects_.end();) {
    const auto current = next++;
    auto& [name, suspect] = *current;
    const std::vector<uint64_t> before = std::exchange(suspect.contents, contents_of(name, copies));
    for (size_t owner = 0; owner < before.size(); ++owner)
      suspect.has_changed[owner] |= before[owner] != suspect.contents[owner];
    if (are_all_equal(suspect.contents) || !std::ranges::contains(suspect.has_changed, 0)) {
      watched.erase(name);
      suspects_.erase(current);
    } else if (watched.insert(name).second || before != suspect.contents) {
      suspect.settled_rounds = 0;
      needs_new_barrier = true;
    } else if (!std::binary_search(wanted_.begin(), wanted_.end(), name)) {
      if (is_settled_ && suspect.settled_rounds + 1 < kConfirmingRounds) ++suspect.settled_rounds;
    } else if (std::optional<Difference> difference = collect_difference(name, copies)) {
      confirmed.push_back(*std::move(difference));
      suspects_.erase(current);
    }
  }
  if (is_first_round) add_suspects(copies, watched);
  for (const RangeCopy& copy : copies) {
    if (needs_new_barrier) settled_at_ = std::max(settled_at_, copy.hlc);
  }
  return confirmed;
}

}  // namespace vordb::vnode
