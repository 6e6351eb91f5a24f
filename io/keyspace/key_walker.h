// Reads the keys of one bucket in one partition directly from RocksDB, for statistics. It bypasses
// the shards and fills no cache. Errors end a walk early, because the shards report them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "core/base/ids.h"
#include "core/cluster/config/configuration.h"

namespace vordb::io {

class RocksStore;

struct KeySize {
  std::string key;       // as stored
  uint64_t entries = 0;  // the records that were read, except those of a score index
  uint64_t bytes = 0;    // before compression
  bool is_exact = true;  // false if the size of the remaining entries is RocksDB's estimate
  bool exists = false;   // false if it is deleted or has expired
  bool expires = false;
};

class KeyWalker {
 public:
  KeyWalker(RocksStore& store, PlacementId placement, const Bucket& bucket);

  // Visits the next keys until `visit` returns false, reading at most `max_key_entries` of each.
  void walk(uint64_t max_key_entries, absl::FunctionRef<bool(const KeySize&)> visit);
  bool is_done() const { return is_done_; }
  // RocksDB's estimates of the space of the whole range, and of the part that has been visited.
  // They include obsolete records, and exclude values of 32 KiB or more.
  uint64_t approximate_bytes() const { return approximate(begin_, end_); }
  uint64_t approximate_visited_bytes() const { return approximate(begin_, position_); }

 private:
  uint64_t approximate(std::string_view begin, std::string_view end) const;

  RocksStore& store_;
  PlacementId placement_;
  const Bucket& bucket_;
  std::string begin_, end_, position_;  // record keys
  bool is_done_ = false;
};

}  // namespace vordb::io
