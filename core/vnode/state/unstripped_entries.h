// An in-memory index of the entries that still store a causal context, the dots (mutation IDs) that
// an entry has seen (D6). A dot in a context becomes redundant once it is within the base, the
// gap-free prefix of the vnode clock. Stripping an entry removes such dots from its context. The
// index is derived from the entries alone, so a strip that failed is found again by the next query.
//
// The index can grow large while a vnode fetches missed mutations, because every set element and
// counter that it receives keeps a context. Once the index is full, further entries are *spilled*:
// they are listed only on disk, in Table::kUnstripped, and memory holds just the union of their
// contexts. That table is scanned once the base covers the union.
#pragma once

#include <cstddef>
#include <cstdint>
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
  bool empty() const { return contexts_.empty() && spilled_.empty(); }
  // The number of indexed entries, plus one if any entries are spilled.
  size_t size() const { return contexts_.size() + !spilled_.empty(); }
  bool contains(const std::string& name) const { return contexts_.contains(name); }

  // Sets the context of the named entry. An empty context removes the entry from the index. A
  // new entry is spilled if the index would use more than about `max_bytes`.
  void update(const std::string& name, const crdt::VersionVector& context,
              uint64_t max_bytes = UINT64_MAX);
  // Removes the entries with names in [begin, end).
  void erase(const std::string& begin, const std::string& end);
  void clear();

  // Returns up to `limit` entries that can be stripped, because part of their context is within
  // `base`.
  std::vector<std::string> find_strippable(const crdt::VersionVector& base, size_t limit) const;

  // Records that `count` strip tasks were started.
  void begin_strips(size_t count) { active_strips_ += count; }
  void end_strip() {
    VORDB_ASSERT(active_strips_ > 0, "end_strip() must match a started strip");
    --active_strips_;
  }
  bool is_stripping() const { return active_strips_ > 0; }

  // Call while no scan or strip is running. Forgets the spilled entries if the last scan has
  // stripped them all. Returns true if the caller must start a scan.
  bool try_begin_spill_scan(const crdt::VersionVector& durable_base);
  // Records that a scan or strip has failed, so that the scan is repeated.
  void record_failure() { scan_covers_spilled_ = false; }

  // The highest counter of each replica in any context.
  crdt::VersionVector highest_counters() const;

  bool operator==(const UnstrippedEntries&) const = default;

 private:
  void unindex_dots(const std::string& name, const crdt::VersionVector& context);

  absl::btree_map<std::string, crdt::VersionVector> contexts_;
  absl::btree_set<std::pair<crdt::Dot, std::string>> by_dot_;
  size_t active_strips_ = 0;
  uint64_t bytes_ = 0;
  crdt::VersionVector spilled_;  // the join of the spilled entries' contexts
  // Set when a scan starts. Cleared if that scan may miss an entry, after a failure or a new spill.
  bool scan_covers_spilled_ = false;
  VORDB_FIELDS(UnstrippedEntries, contexts_, by_dot_, active_strips_, bytes_, spilled_,
               scan_covers_spilled_)
};

}  // namespace vordb::vnode
