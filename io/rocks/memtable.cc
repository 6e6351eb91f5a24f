// A skip list (W. Pugh, "Skip lists: a probabilistic alternative to balanced trees", 1990) for one
// writer and any number of readers, which take no lock: an entry is linked in from the lowest level
// up, never moved, and lives as long as the list.
#include "io/rocks/memtable.h"

#include <array>
#include <atomic>
#include <bit>
#include <cstdint>
#include <cstring>
#include <new>
#include <optional>
#include <string_view>

namespace vordb::io {
namespace {

// An entry is reached by a quarter of the links on each next level: enough for 4^12 entries.
constexpr int kLevels = 12;
constexpr size_t kVersionBytes = 8;

// What entries are ordered by: user keys by their bytes, versions of one key from the newest.
struct Key {
  std::string_view user;
  uint64_t version;  // sequence number and type
};

Key split(const char* internal_key, size_t size) {
  uint64_t version;
  std::memcpy(&version, internal_key + size - kVersionBytes, kVersionBytes);
  return {{internal_key, size - kVersionBytes}, version};
}

// An entry begins with the length of its internal key, a varint; its value follows the key.
Key key_of(const char* entry) {
  uint32_t size = 0;
  for (int shift = 0;; shift += 7) {
    const uint8_t byte = uint8_t(*entry++);
    size |= uint32_t(byte & 0x7f) << shift;
    if (byte < 0x80) return split(entry, size);
  }
}

bool is(const char* entry, const Key& key) {
  const Key own = key_of(entry);
  return own.user == key.user && own.version == key.version;
}

bool is_before(const char* entry, const Key& key) {
  const Key own = key_of(entry);
  const int order = own.user.compare(key.user);
  return order < 0 || (order == 0 && own.version > key.version);
}

// Entries are named by their address. The links to the next entry on each level lie before it, the
// lowest one nearest.
using Link = std::atomic<const char*>;

Link& link(const char* entry, int level) {
  return reinterpret_cast<Link*>(const_cast<char*>(entry))[-1 - level];
}

class SkipList : public rocksdb::MemTableRep {
 public:
  explicit SkipList(rocksdb::Allocator* allocator) : MemTableRep(allocator) {}

  // Insert() of the same entry follows before the next call.
  rocksdb::KeyHandle Allocate(size_t bytes, char** entry) override {
    height_ = next_height();
    char* memory = nullptr;
    MemTableRep::Allocate(size_t(height_) * sizeof(Link) + alignof(Link) - 1 + bytes, &memory);
    const size_t past = reinterpret_cast<uintptr_t>(memory) % alignof(Link);
    if (past != 0) memory += alignof(Link) - past;
    for (int i = 0; i < height_; ++i) new (memory + size_t(i) * sizeof(Link)) Link(nullptr);
    *entry = memory + size_t(height_) * sizeof(Link);
    return *entry;
  }

  void Insert(rocksdb::KeyHandle handle) override {
    const char* entry = static_cast<const char*>(handle);
    std::array<const char*, kLevels> before;
    find(key_of(entry), before.data());
    for (int level = 0; level < height_; ++level) {
      link(entry, level)
          .store(link(before[size_t(level)], level).load(std::memory_order_relaxed),
                 std::memory_order_relaxed);
      link(before[size_t(level)], level).store(entry, std::memory_order_release);
    }
  }

  bool Contains(const char* entry) const override {
    const Key key = key_of(entry);
    const char* found = first_from(key);
    return found != nullptr && is(found, key);
  }

  size_t ApproximateMemoryUsage() override { return 0; }  // all of it is the allocator's

  Iterator* GetIterator(rocksdb::Arena* arena) override;
  // MemTableRep::Get() asks for this one without an arena, once for each lookup, and never ends it.
  Iterator* GetDynamicPrefixIterator(rocksdb::Arena* arena) override;

  // The first entry that is not before `key`; null: there is none.
  const char* first_from(const Key& key) const { return find(key, nullptr).after; }
  // The last entry before `key`; null: there is none.
  const char* last_before(const Key& key) const { return or_null(find(key, nullptr).before); }
  const char* first() const { return next(begin()); }
  const char* last() const {
    const char* at = begin();
    for (int level = kLevels - 1; level >= 0; --level) {
      while (const char* after = link(at, level).load(std::memory_order_acquire)) at = after;
    }
    return or_null(at);
  }
  static const char* next(const char* entry) {
    return link(entry, 0).load(std::memory_order_acquire);
  }

 private:
  // What the links to the first entries lie before.
  const char* begin() const { return reinterpret_cast<const char*>(first_.data() + kLevels); }
  const char* or_null(const char* entry) const { return entry == begin() ? nullptr : entry; }

  // Two entries that were neighbours at one moment of a search. A reader must not follow the link
  // of `before` again: it may lead to a new entry by now, which is before the key too.
  struct Gap {
    const char* before;  // the last entry before the key, or begin()
    const char* after;   // the first entry that is not before the key, or null
  };

  // `before`, if given, receives Gap::before for each level.
  Gap find(const Key& key, const char** before) const {
    const char* at = begin();
    const char* not_before = nullptr;  // is reached on several levels, and compared once
    for (int level = kLevels - 1; level >= 0; --level) {
      for (;;) {
        const char* after = link(at, level).load(std::memory_order_acquire);
        if (after == nullptr || after == not_before || !is_before(after, key)) {
          not_before = after;
          break;
        }
        at = after;
      }
      if (before != nullptr) before[level] = at;
    }
    return {at, not_before};
  }

  // xorshift64 (G. Marsaglia, 2003).
  int next_height() {
    random_ ^= random_ << 13;
    random_ ^= random_ >> 7;
    random_ ^= random_ << 17;
    return 1 + std::countr_zero(random_ | uint64_t(1) << 2 * (kLevels - 1)) / 2;
  }

  std::array<Link, kLevels> first_{};
  int height_ = 0;  // of the entry that was allocated last
  uint64_t random_ = 0x9e3779b97f4a7c15;
};

// Gives back the memory of an iterator that RocksDB ends without `delete`. It wants the memory from
// its arena then, whose class is not public. As the first base of an iterator this one is destroyed
// last, when nothing touches the memory any more.
struct Ending {
  void* memory = nullptr;
  ~Ending() { ::operator delete(memory); }
};

class SkipListIterator : Ending, public rocksdb::MemTableRep::Iterator {
 public:
  SkipListIterator(const SkipList& list, void* own_memory) : Ending{own_memory}, list_(list) {}

  bool Valid() const override { return at_ != nullptr; }
  const char* key() const override { return at_; }
  void Next() override { at_ = SkipList::next(at_); }
  void Prev() override { at_ = list_.last_before(key_of(at_)); }
  void Seek(const rocksdb::Slice& internal_key, const char* entry) override {
    at_ = list_.first_from(sought(internal_key, entry));
  }
  void SeekForPrev(const rocksdb::Slice& internal_key, const char* entry) override {
    const Key key = sought(internal_key, entry);
    at_ = list_.first_from(key);
    if (at_ == nullptr || !is(at_, key)) at_ = list_.last_before(key);
  }
  void SeekToFirst() override { at_ = list_.first(); }
  void SeekToLast() override { at_ = list_.last(); }

 private:
  static Key sought(const rocksdb::Slice& internal_key, const char* entry) {
    return entry != nullptr ? key_of(entry) : split(internal_key.data(), internal_key.size());
  }

  const SkipList& list_;
  const char* at_ = nullptr;
};

rocksdb::MemTableRep::Iterator* SkipList::GetIterator(rocksdb::Arena* arena) {
  if (arena == nullptr) return new SkipListIterator(*this, nullptr);
  void* memory = ::operator new(sizeof(SkipListIterator));
  return new (memory) SkipListIterator(*this, memory);
}

rocksdb::MemTableRep::Iterator* SkipList::GetDynamicPrefixIterator(rocksdb::Arena* arena) {
  if (arena != nullptr) return GetIterator(arena);
  thread_local std::optional<SkipListIterator> lookup;
  return &lookup.emplace(*this, nullptr);
}

class SkipListFactory : public rocksdb::MemTableRepFactory {
 public:
  const char* Name() const override { return "vordb.SkipList"; }
  using MemTableRepFactory::CreateMemTableRep;
  rocksdb::MemTableRep* CreateMemTableRep(const rocksdb::MemTableRep::KeyComparator&,
                                          rocksdb::Allocator* allocator,
                                          const rocksdb::SliceTransform*,
                                          rocksdb::Logger*) override {
    return new SkipList(allocator);
  }
};

}  // namespace

std::shared_ptr<rocksdb::MemTableRepFactory> new_memtable_factory() {
  return std::make_shared<SkipListFactory>();
}

}  // namespace vordb::io
