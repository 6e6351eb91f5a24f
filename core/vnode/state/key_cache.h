// A per-shard cache of the decoded, durable state of keys. It may evict any key at
// any time and never differs from the disk, so it is not part of a vnode's state. It is still
// copied with the shard, because its content determines which reads go to the disk. It always
// has a key's whole header, and its members only with KeyState::has_all_members
// (core/types/layout.h).
//
// Most keys are registers or Redis strings. Their state is packed into one allocation with the
// key and unpacked for each reader. Other states are shared with readers.
//
// Eviction uses the CLOCK algorithm (Corbato, 1968). Keys are indexed by their 64-bit ring hash, so
// only one of two colliding keys can be cached at a time. Absent keys, such as those that have
// expired, are unlimited in number, so they get only a small share of the capacity.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "core/base/cow.h"
#include "core/base/fields.h"
#include "core/base/fingerprint.h"
#include "core/base/ids.h"
#include "core/crdt/key_state.h"
#include "core/vnode/state/row_windows.h"

namespace vordb {

class KeyCache {
 public:
  // Uses at most about `capacity_bytes`, and an eighth more for windows(). 0 disables the cache.
  explicit KeyCache(uint64_t capacity_bytes)
      : capacity_bytes_(capacity_bytes), windows_(capacity_bytes / 8) {}

  // Returns the key's cached entries, or null on a miss. `hash` is ring_hash(bucket, key).
  std::shared_ptr<const KeyState> find(uint64_t hash, BucketId bucket, std::string_view key);

  // Like find(), but without shared ownership: the result is valid only until the next call.
  const KeyState* peek(uint64_t hash, BucketId bucket, std::string_view key);

  // Counts neither a hit nor a miss.
  bool contains(uint64_t hash, BucketId bucket, std::string_view key) const {
    return locate(hash, bucket, key) != kNoSlot;
  }
  struct Coverage {
    bool has_all_members = false;
    bool is_compared = false;  // other owners have confirmed the cached entries (H12)
  };
  Coverage coverage(uint64_t hash, BucketId bucket, std::string_view key) const;
  // Has no effect if the key is not cached. put() and update() keep the flag of a cached key.
  void set_compared(uint64_t hash, BucketId bucket, std::string_view key, bool is_compared);
  // Prefetches the index memory that find() reads first.
  void prefetch(uint64_t hash) const { index_->prefetch(hash); }

  // Caches `state`, which must not be shared. Above kMaxStateBytes, it keeps at most the header.
  void put(uint64_t hash, BucketId bucket, std::string_view key, std::shared_ptr<KeyState> state);

  // Like put(), for a register or a Redis string that is the key's only entry.
  void put_value(uint64_t hash, BucketId bucket, std::string_view key, std::string_view subkey,
                 const SharedEntry& entry);

  // Applies an entry that became durable, which `subkey` identifies within the key. Returns false
  // if the key is not cached.
  bool update(uint64_t hash, BucketId bucket, std::string_view key, std::string_view subkey,
              const SharedEntry& entry);

  void erase(uint64_t hash);
  void clear();  // the windows too

  RowWindows& windows() { return windows_; }

  // Checkpoints (core/shard/shard.h) omit the index. After drop_index(), the cache cannot be used
  // until rebuild_index() is called.
  void drop_index() { index_ = {}; }
  void rebuild_index();
  // Frees a cache incrementally, a few pages per call, after drop_index(). Returns true if pages
  // remain.
  bool release_pages();

  uint64_t bytes() const { return bytes_; }
  uint64_t hits() const { return hits_; }
  uint64_t misses() const { return misses_; }

  // Larger keys are not cached.
  static constexpr size_t kMaxStateBytes = 64 << 10;

 private:
  struct Slot {
    uint64_t hash = 0;
    BucketId bucket = 0;
    uint32_t bytes = 0;  // memory usage; 0: the slot is free
    uint32_t key_bytes = 0;
    bool is_referenced = false;  // hit since the CLOCK hand last passed
    bool is_compared = false;
    std::string buffer;               // the key, followed by the packed state
    std::shared_ptr<KeyState> state;  // null if packed

    std::string_view key() const { return {buffer.data(), key_bytes}; }
    std::string_view packed() const {
      return {buffer.data() + key_bytes, buffer.size() - key_bytes};
    }
    VORDB_FIELDS(Slot, hash, bucket, bytes, key_bytes, is_referenced, is_compared, buffer, state)
  };
  // Scratch space for peek(). Copies, fingerprints and checkpoints ignore it.
  struct UnpackBuffer {
    static constexpr bool kIsScratch = true;

    KeyState state;
    std::shared_ptr<crdt::Entry> entry;  // the only entry of `state`; null before first use

    UnpackBuffer() = default;
    UnpackBuffer(const UnpackBuffer&) {}
    // NOLINTNEXTLINE(bugprone-unhandled-self-assignment): a no-op
    UnpackBuffer& operator=(const UnpackBuffer&) { return *this; }
    void add_to(Fingerprint&) const {}
    bool operator==(const UnpackBuffer&) const { return true; }
  };
  // Slots are stored in copy-on-write pages, so growth moves no slot and copies share most pages.
  // During a checkpoint, almost every request copies a page, so pages are small.
  static constexpr size_t kPageSlots = 32;
  using Page = std::array<Slot, kPageSlots>;
  // Never iterated: order is nondeterministic.
  using Index = absl::flat_hash_map<uint64_t, uint32_t>;
  static constexpr uint32_t kNoSlot = UINT32_MAX;

  const Slot& slot(size_t index) const { return (*pages_[index / kPageSlots])[index % kPageSlots]; }
  Slot& mutable_slot(size_t index) { return pages_[index / kPageSlots].edit()[index % kPageSlots]; }
  // locate() returns the key's slot index or kNoSlot. lookup() also counts the hit or miss.
  uint32_t locate(uint64_t hash, BucketId bucket, std::string_view key) const;
  const Slot* lookup(uint64_t hash, BucketId bucket, std::string_view key);
  void put(uint64_t hash, BucketId bucket, std::string_view key, const crdt::Entry* packed,
           bool is_string, std::shared_ptr<KeyState> state);
  void release(uint32_t index);
  void evict_for(uint64_t bytes);
  void record_absent_key(uint64_t hash);

  uint64_t capacity_bytes_;
  uint64_t bytes_ = 0;
  uint64_t hits_ = 0;
  uint64_t misses_ = 0;
  size_t clock_hand_ = 0;
  size_t slot_count_ = 0;
  std::vector<Cow<Page>> pages_;
  std::vector<uint32_t> free_slots_;
  std::deque<uint64_t> absent_keys_;  // the latest hashes that were cached as absent, oldest first
  Cow<Index> index_;
  UnpackBuffer unpack_buffer_;
  RowWindows windows_;
  VORDB_FIELDS(KeyCache, capacity_bytes_, bytes_, hits_, misses_, clock_hand_, slot_count_, pages_,
               free_slots_, absent_keys_, index_, unpack_buffer_, windows_)
};

}  // namespace vordb
