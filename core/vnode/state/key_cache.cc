#include "core/vnode/state/key_cache.h"

#include <algorithm>
#include <cstring>
#include <type_traits>
#include <utility>

namespace vordb {

namespace {

// The metadata of a register's single live dot (the write in effect). The value follows it.
struct PackedDot {
  Number incarnation;
  Number generation;
  Number counter;
  Number hlc;
  Number expires_at_ms;
  NodeNumber node;
  uint16_t tombstone;
  uint16_t is_string;
};
static_assert(std::has_unique_object_representations_v<PackedDot>,
              "PackedDot must not contain padding");

// Whether PackedDot can represent the entry: one write, and all other fields at their defaults.
bool can_pack(const crdt::Entry& entry) {
  if (entry.live.size() != 1 || !entry.context.empty() || entry.baseline != crdt::Baseline{})
    return false;
  const crdt::Payload& payload = entry.live[0].payload;
  return payload.counter_epoch == 0 && payload.instance == Hlc{} && payload.deleted_at == Hlc{} &&
         payload.added_at == Hlc{} && payload.p == 0 && payload.n == 0;
}

void pack(std::string_view key, const crdt::Entry& entry, bool is_string, std::string& buffer) {
  const crdt::Dot& dot = entry.live[0].dot;
  const crdt::Payload& payload = entry.live[0].payload;
  const PackedDot packed = {
      dot.replica.incarnation, dot.replica.generation, dot.counter,          payload.hlc.word,
      payload.expires_at_ms,   dot.replica.node,       payload.is_tombstone, is_string};
  const size_t bytes = key.size() + sizeof packed + payload.value.size();
  // Reallocate exactly: a string may double its capacity when it grows, and never shrinks.
  if (buffer.capacity() < bytes || buffer.capacity() > 2 * bytes) {
    buffer = std::string();
    buffer.reserve(bytes);
  }
  buffer.assign(key);
  buffer.append(reinterpret_cast<const char*>(&packed), sizeof packed);
  buffer.append(payload.value);
}

// Returns the subkey.
std::string_view unpack(std::string_view buffer, crdt::LiveDot& live) {
  PackedDot packed;
  std::memcpy(&packed, buffer.data(), sizeof packed);
  live.dot = {{packed.node, packed.incarnation, packed.generation}, packed.counter};
  live.payload.hlc.word = packed.hlc;
  live.payload.expires_at_ms = packed.expires_at_ms;
  live.payload.is_tombstone = packed.tombstone != 0;
  live.payload.value.assign(buffer.substr(sizeof packed));
  return packed.is_string != 0 ? crdt::kStringSubkey : crdt::kRegisterSubkey;
}

std::shared_ptr<KeyState> unpack(std::string_view buffer) {
  auto entry = std::make_shared<crdt::Entry>();
  const std::string_view subkey = unpack(buffer, entry->live.emplace_back());
  auto state = std::make_shared<KeyState>();
  state->entries.push_back({std::string(subkey), std::move(entry)});
  return state;
}

// Estimated overhead per allocation and per index slot (17 bytes at a load factor between 7/16 and
// 14/16).
constexpr size_t kAllocationBytes = 16;
constexpr size_t kIndexBytes = 27;
// One absent key is kept per this many bytes of capacity, so they take about 1% of it.
constexpr uint64_t kCapacityPerAbsentKey = 16 << 10;
constexpr uint64_t kMinAbsentKeys = 64;

}  // namespace

uint32_t KeyCache::locate(uint64_t hash, BucketId bucket, std::string_view key) const {
  const auto it = index_->find(hash);
  if (it == index_->end()) return kNoSlot;
  const Slot& found = slot(it->second);
  return found.bucket == bucket && found.key() == key ? it->second : kNoSlot;
}

const KeyCache::Slot* KeyCache::lookup(uint64_t hash, BucketId bucket, std::string_view key) {
  const uint32_t index = locate(hash, bucket, key);
  if (index == kNoSlot) {
    ++misses_;
    return nullptr;
  }
  ++hits_;
  if (!slot(index).is_referenced) mutable_slot(index).is_referenced = true;
  return &slot(index);
}

std::shared_ptr<const KeyState> KeyCache::find(uint64_t hash, BucketId bucket,
                                               std::string_view key) {
  const Slot* found = lookup(hash, bucket, key);
  if (!found) return nullptr;
  return found->state ? found->state : unpack(found->packed());
}

KeyCache::Coverage KeyCache::coverage(uint64_t hash, BucketId bucket, std::string_view key) const {
  const uint32_t index = locate(hash, bucket, key);
  if (index == kNoSlot) return {};
  const Slot& found = slot(index);
  return {!found.state || found.state->has_all_members, found.is_compared};
}

void KeyCache::set_compared(uint64_t hash, BucketId bucket, std::string_view key,
                            bool is_compared) {
  const uint32_t index = locate(hash, bucket, key);
  if (index != kNoSlot && slot(index).is_compared != is_compared)
    mutable_slot(index).is_compared = is_compared;
}

const KeyState* KeyCache::peek(uint64_t hash, BucketId bucket, std::string_view key) {
  const Slot* found = lookup(hash, bucket, key);
  if (!found) return nullptr;
  if (found->state) return found->state.get();
  if (!unpack_buffer_.entry) {
    unpack_buffer_.entry = std::make_shared<crdt::Entry>();
    unpack_buffer_.entry->live.emplace_back();
    unpack_buffer_.state.entries.push_back(
        {std::string(crdt::kRegisterSubkey), unpack_buffer_.entry});
  }
  const std::string_view subkey = unpack(found->packed(), unpack_buffer_.entry->live[0]);
  std::string& current = unpack_buffer_.state.entries[0].subkey;
  // The two possible subkeys differ in length.
  if (current.size() != subkey.size()) current = subkey;
  return &unpack_buffer_.state;
}

void KeyCache::put(uint64_t hash, BucketId bucket, std::string_view key,
                   std::shared_ptr<KeyState> state) {
  if (state->entries.size() == 1 && crdt::is_single_value(state->entries[0].subkey))
    return put_value(hash, bucket, key, state->entries[0].subkey, state->entries[0].entry);
  put(hash, bucket, key, /*packed=*/nullptr, /*is_string=*/false, std::move(state));
}

void KeyCache::put_value(uint64_t hash, BucketId bucket, std::string_view key,
                         std::string_view subkey, const SharedEntry& entry) {
  if (entry && can_pack(*entry))
    return put(hash, bucket, key, entry.get(), subkey == crdt::kStringSubkey, /*state=*/nullptr);
  auto state = std::make_shared<KeyState>();
  state->set(subkey, entry);
  put(hash, bucket, key, /*packed=*/nullptr, /*is_string=*/false, std::move(state));
}

// Exactly one of `packed` and `state` is non-null.
void KeyCache::put(uint64_t hash, BucketId bucket, std::string_view key, const crdt::Entry* packed,
                   bool is_string, std::shared_ptr<KeyState> state) {
  const size_t state_bytes =
      packed ? sizeof(PackedDot) + packed->live[0].payload.value.size() : state->bytes();
  const size_t bytes = sizeof(Slot) + kIndexBytes + kAllocationBytes + key.size() + state_bytes;
  if (bytes > kMaxStateBytes || bytes > capacity_bytes_) {
    if (!state || !state->has_all_members) return erase(hash);
    state->drop_members();
    return put(hash, bucket, key, std::move(state));
  }
  uint32_t index = locate(hash, bucket, key);
  if (index == kNoSlot) {
    erase(hash);  // another key with the same hash, if any
    evict_for(bytes);
    if (free_slots_.empty()) {
      index = uint32_t(slot_count_++);
      if (index % kPageSlots == 0) pages_.emplace_back();
    } else {
      index = free_slots_.back();
      free_slots_.pop_back();
    }
    index_.edit()[hash] = index;
  }
  Slot& slot = mutable_slot(index);
  bytes_ += bytes - slot.bytes;
  slot.hash = hash;
  slot.bucket = bucket;
  slot.bytes = uint32_t(bytes);
  slot.key_bytes = uint32_t(key.size());
  if (packed) {
    pack(key, *packed, is_string, slot.buffer);
  } else {
    slot.buffer = std::string(key);
  }
  slot.state = std::move(state);
  if (slot.state && slot.state->entries.empty()) record_absent_key(hash);
  if (bytes_ > capacity_bytes_) evict_for(0);
}

void KeyCache::record_absent_key(uint64_t hash) {
  absent_keys_.push_back(hash);
  if (absent_keys_.size() <= std::max(capacity_bytes_ / kCapacityPerAbsentKey, kMinAbsentKeys))
    return;
  const auto oldest = index_->find(absent_keys_.front());
  absent_keys_.pop_front();
  if (oldest == index_->end()) return;
  const std::shared_ptr<KeyState>& state = slot(oldest->second).state;
  if (state && state->entries.empty()) release(oldest->second);
}

bool KeyCache::update(uint64_t hash, BucketId bucket, std::string_view key, std::string_view subkey,
                      const SharedEntry& entry) {
  const uint32_t index = locate(hash, bucket, key);
  if (index == kNoSlot) return false;
  if (crdt::is_member(subkey) && !(slot(index).state && slot(index).state->has_all_members))
    return true;
  if (subkey == crdt::kRegisterSubkey || (crdt::is_single_value(subkey) && !slot(index).state)) {
    put_value(hash, bucket, key, subkey, entry);
    return true;
  }
  // mutable_slot() unshares the page first; otherwise use_count() would miss copies of the cache.
  std::shared_ptr<KeyState> state = mutable_slot(index).state;
  if (!state) state = unpack(slot(index).packed());
  // The slot and `state` hold two references. Any other belongs to a reader or to a copy of the
  // cache, which must not see the update.
  if (state.use_count() > 2) state = std::make_shared<KeyState>(*state);
  state->set(subkey, entry);
  put(hash, bucket, key, std::move(state));
  return true;
}

void KeyCache::clear() {
  windows_.clear();
  for (size_t index = 0; index < slot_count_; ++index) {
    if (slot(index).bytes > 0) erase(slot(index).hash);
  }
}

void KeyCache::rebuild_index() {
  Index& index = index_.edit();
  index.reserve(slot_count_ - free_slots_.size());
  for (size_t at = 0; at < slot_count_; ++at) {
    if (slot(at).bytes > 0) index[slot(at).hash] = uint32_t(at);
  }
}

bool KeyCache::release_pages() {
  constexpr size_t kPagesPerStep = 64;
  for (size_t i = 0; i < kPagesPerStep && !pages_.empty(); ++i) pages_.pop_back();
  return !pages_.empty();
}

void KeyCache::erase(uint64_t hash) {
  const auto it = index_->find(hash);
  if (it != index_->end()) release(it->second);
}

void KeyCache::release(uint32_t index) {
  Slot& released = mutable_slot(index);
  bytes_ -= released.bytes;
  index_.edit().erase(released.hash);
  released = Slot{};
  free_slots_.push_back(index);
}

void KeyCache::evict_for(uint64_t bytes) {
  while (bytes_ + bytes > capacity_bytes_ && !index_->empty()) {
    clock_hand_ = clock_hand_ + 1 < slot_count_ ? clock_hand_ + 1 : 0;
    const Slot& candidate = slot(clock_hand_);
    if (candidate.bytes == 0) continue;
    if (candidate.is_referenced) {
      mutable_slot(clock_hand_).is_referenced = false;
      continue;
    }
    release(uint32_t(clock_hand_));
  }
}

}  // namespace vordb
