// Caches parts of large lists and score indexes, so that most pops need no disk read. A *window*
// holds all live ordered rows (core/types/layout.h) of a range of subkeys. Unlike the other cached
// data, it includes uncommitted writes, so only mutations may use it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/key_state.h"

namespace vordb {

class RowWindows {
 public:
  // A mutation that needs fewer rows from the disk reads ahead up to these limits.
  static constexpr uint32_t kReadAheadRows = 64;
  static constexpr uint64_t kReadAheadBytes = 32 << 10;

  struct KeyName {
    uint64_t hash;  // ring_hash(bucket, key)
    BucketId bucket;
    std::string_view key;
  };
  struct Window {
    SubkeyRange range;
    std::vector<KeyEntry> rows;  // sorted
    uint64_t bytes = 0;
    VORDB_FIELDS(Window, range, rows, bytes)
  };

  explicit RowWindows(uint64_t capacity_bytes = 0) : capacity_bytes_(capacity_bytes) {}

  // Returns a window that includes the start of a scan over [begin, end), or null.
  const Window* find(const KeyName& name, std::string_view begin, std::string_view end,
                     bool is_reverse) const;
  // Adds a window, unless it is too large. It may evict others.
  void put(const KeyName& name, const SubkeyRange& range, const std::vector<KeyEntry>& rows);
  // Must be called for every write of an ordered row. `entry` is empty for a removal.
  void update(const KeyName& name, const std::string& subkey, const SharedEntry& entry);
  void clear() { *this = RowWindows(capacity_bytes_); }

 private:
  struct Key {
    BucketId bucket = 0;
    std::string key;
    std::vector<Window> windows;  // oldest first
    uint64_t bytes = 0;
    VORDB_FIELDS(Key, bucket, key, windows, bytes)
  };
  using Keys = std::map<uint64_t, Key>;

  // Enforces the size limits after a change of the key's windows.
  void limit_size(Keys::iterator changed);

  uint64_t capacity_bytes_;
  uint64_t bytes_ = 0;
  Keys keys_;  // by hash
  VORDB_FIELDS(RowWindows, capacity_bytes_, bytes_, keys_)
};

}  // namespace vordb
