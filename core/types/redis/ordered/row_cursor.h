// Iterates over the visible rows of a list or sorted set (key_layout.h), in the order of their sort
// keys. A key has several instances if replicas have created it concurrently. The rows of each are
// stored separately, and the cursor merges them.
//
// The rows are loaded on demand. A cursor that reaches a range that is not loaded has a *miss*: it
// ends early, and the request runs again once that range is loaded.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "core/types/layout.h"
#include "core/types/redis/data/gaps.h"
#include "core/types/redis/data/key_view.h"

namespace vordb::redis {

class RowCursor {
 public:
  // `range` is one of sort keys. The key must not change while the cursor is in use.
  RowCursor(const KeyView& key, const SubkeyRange& range, bool is_reverse);

  // Returns null at the end of the range, and after a miss.
  const KeyEntry* next();
  bool has_missed() const { return has_missed_; }
  // After a miss, appends the fetches that load up to `limit` further rows of each instance.
  void add_fetches(uint64_t limit, std::vector<types::Fetch>& fetches) const;
  // Before the first next(), appends the fetches for all parts of the range that are not loaded.
  void add_all_fetches(uint64_t limit, std::vector<types::Fetch>& fetches);

 private:
  // The rows of one instance.
  struct Source {
    Hlc instance;
    std::span<const KeyEntry> rows;  // loaded, and not visited yet
    SubkeyRange rest;                // the subkeys that follow them
  };

  const KeyEntry& first(const Source& source) const {
    return is_reverse_ ? source.rows.back() : source.rows.front();
  }
  void drop_first(Source& source) const;
  bool is_visible(const Source& source, const KeyEntry& row) const;
  // Advances to the source's next visible row or its end. Returns false if that is not loaded.
  bool try_advance(Source& source) const;

  const KeyView& key_;
  const bool is_reverse_;
  const RangeViews known_;
  absl::InlinedVector<Source, 1> sources_;
  bool has_missed_ = false;
};

}  // namespace vordb::redis
