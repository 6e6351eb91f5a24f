// An in-memory index of the entries that still store a causal context, the dots (mutation IDs) that
// an entry has seen (D6). A dot in a context becomes redundant once it is within the base, the
// gap-free prefix of the vnode clock. Stripping an entry removes such dots from its context. The
// index is derived from the entries alone, so a strip that failed is found again by the next query.
// Rule numbers refer to docs/internals/replication.md.
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "core/base/assert.h"
#include "core/base/fields.h"
#include "core/crdt/dot.h"
#include "core/crdt/version_vector.h"

namespace vordb::vnode {

class UnstrippedEntries {
 public:
  bool empty() const { return contexts_.empty(); }
  size_t size() const { return contexts_.size(); }
  bool contains(const std::string& name) const { return contexts_.contains(name); }

  // Sets the context of the named entry. An empty context removes the entry from the index.
  void update(const std::string& name, const crdt::VersionVector& context);
  // Removes the entries with names in [begin, end).
  void erase(const std::string& begin, const std::string& end);
  void clear();

  // Returns up to `limit` entries that can be stripped, because part of their context is within
  // `base`.
  std::vector<std::string> find_strippable(const crdt::VersionVector& base, size_t limit) const;

  // Records that `count` strip tasks were started. No more are started until all have ended.
  void begin_strips(size_t count) { active_strips_ = count; }
  void end_strip() {
    VORDB_ASSERT(active_strips_ > 0, "end_strip() must match a started strip");
    --active_strips_;
  }
  bool is_stripping() const { return active_strips_ > 0; }
  // The highest counter of each replica in any context.
  crdt::VersionVector highest_counters() const;

  bool operator==(const UnstrippedEntries&) const = default;

 private:
  void unindex_dots(const std::string& name, const crdt::VersionVector& context);

  absl::btree_map<std::string, crdt::VersionVector> contexts_;
  absl::btree_set<std::pair<crdt::Dot, std::string>> by_dot_;
  size_t active_strips_ = 0;
  VORDB_FIELDS(UnstrippedEntries, contexts_, by_dot_, active_strips_)
};

}  // namespace vordb::vnode
