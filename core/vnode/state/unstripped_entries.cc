#include "core/vnode/state/unstripped_entries.h"

#include <cstdint>
#include <iterator>
#include <string_view>

namespace vordb::vnode {

using crdt::Dot;
using crdt::VersionVector;

namespace {

// An estimate: the name is stored once in `contexts_`, and once per dot in `by_dot_`.
uint64_t memory_bytes(const std::string& name, const VersionVector& context) {
  constexpr uint64_t kOverheadBytes = 96;
  return (1 + context.components().size()) * (name.size() + kOverheadBytes);
}

}  // namespace

void UnstrippedEntries::update(const std::string& name, const VersionVector& context,
                               uint64_t max_bytes) {
  const auto it = contexts_.find(name);
  if (it != contexts_.end()) {
    if (it->second == context) return;
    unindex_dots(name, it->second);
    if (context.empty()) {
      contexts_.erase(it);
      return;
    }
    it->second = context;
  } else {
    if (context.empty()) return;
    if (bytes_ + memory_bytes(name, context) > max_bytes) {
      spilled_.join(context);
      scan_covers_spilled_ = false;
      return;
    }
    contexts_.emplace(name, context);
  }
  bytes_ += memory_bytes(name, context);
  for (const auto& c : context.components()) by_dot_.insert({Dot{c.replica, c.counter}, name});
}

void UnstrippedEntries::unindex_dots(const std::string& name, const VersionVector& context) {
  bytes_ -= memory_bytes(name, context);
  for (const auto& c : context.components()) by_dot_.erase({Dot{c.replica, c.counter}, name});
}

void UnstrippedEntries::erase(const std::string& begin, const std::string& end) {
  const auto first = contexts_.lower_bound(begin);
  const auto last = contexts_.lower_bound(end);
  for (auto it = first; it != last; ++it) unindex_dots(it->first, it->second);
  contexts_.erase(first, last);
}

void UnstrippedEntries::clear() {
  contexts_.clear();
  by_dot_.clear();
  bytes_ = 0;
  spilled_ = {};
}

bool UnstrippedEntries::try_begin_spill_scan(const VersionVector& durable_base) {
  if (scan_covers_spilled_) spilled_ = {};
  scan_covers_spilled_ = !spilled_.empty() && durable_base.covers(spilled_);
  return scan_covers_spilled_;
}

std::vector<std::string> UnstrippedEntries::find_strippable(const VersionVector& base,
                                                            size_t limit) const {
  // An entry may be indexed under several dots, but is returned once.
  absl::btree_set<std::string_view> names;
  for (auto it = by_dot_.begin(); it != by_dot_.end() && names.size() < limit;) {
    const Dot& dot = it->first;
    if (base.covers(dot)) {
      names.insert(it->second);
      ++it;
    } else {
      // Dots are sorted, so skip to the next replica.
      it = by_dot_.lower_bound({Dot{dot.replica, UINT64_MAX}, std::string()});
    }
  }
  return {names.begin(), names.end()};
}

VersionVector UnstrippedEntries::highest_counters() const {
  VersionVector highest_counters = spilled_;
  for (auto it = by_dot_.begin(); it != by_dot_.end();) {
    const crdt::ReplicaId replica = it->first.replica;
    // Skip to the next replica. The preceding element has this replica's highest counter.
    it = by_dot_.lower_bound({Dot{replica, UINT64_MAX}, std::string()});
    highest_counters.raise(std::prev(it)->first);
  }
  return highest_counters;
}

}  // namespace vordb::vnode
