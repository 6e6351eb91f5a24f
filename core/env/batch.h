// An atomic write batch: either all of its writes become durable or none does. The batch is a
// single flat buffer, so adding a write is an append and iteration copies nothing.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "core/base/assert.h"
#include "core/base/fields.h"

namespace vordb {

// A column family. Family 0 holds the node's own records and vnode metadata; the others hold data.
using Family = uint16_t;
inline constexpr Family kMetaFamily = 0;

class Batch {
 public:
  enum class Kind : uint8_t { kPut, kDelete, kDeleteRange };
  // Bounds of all keys in a data family, whose first byte is a replication factor.
  static constexpr std::string_view kFamilyBegin{"\0", 1};
  static constexpr std::string_view kFamilyEnd{"\xff", 1};

  // The views point into the batch and are valid until it is modified.
  struct Write {
    Kind kind;
    Family family;
    std::string_view key;
    std::string_view value;  // for kDeleteRange: the exclusive end of the range

    bool erases_family() const {
      return kind == Kind::kDeleteRange && key == kFamilyBegin && value == kFamilyEnd;
    }
  };

  void put(Family family, std::string_view key, std::string_view value) {
    append(Kind::kPut, family, key, value);
  }
  void erase(Family family, std::string_view key) { append(Kind::kDelete, family, key, {}); }
  void erase_range(Family family, std::string_view begin, std::string_view end) {
    append(Kind::kDeleteRange, family, begin, end);
  }
  // Erases all records of the family, including corrupt ones. The caller must not write to the
  // family until the batch is durable.
  void erase_family(Family family) { erase_range(family, kFamilyBegin, kFamilyEnd); }
  void append(const Batch& other) {
    rep_ += other.rep_;
    writes_ += other.writes_;
  }

  bool empty() const { return writes_ == 0; }
  uint32_t writes() const { return writes_; }
  size_t bytes() const { return rep_.size(); }
  const std::string& rep() const { return rep_; }
  void clear() {
    rep_.clear();
    writes_ = 0;
  }

  // Calls visit(Write) for each write, in insertion order.
  template <typename Visitor>
  void for_each(Visitor&& visit) const {
    const char* at = rep_.data();
    const char* const end = at + rep_.size();
    while (at < end) {
      Header header;
      std::memcpy(&header, at, sizeof header);
      at += sizeof header;
      VORDB_ASSERT(size_t(end - at) >= size_t{header.key_bytes} + header.value_bytes,
                   "truncated write in batch");
      visit(Write{Kind(header.kind), header.family, std::string_view(at, header.key_bytes),
                  std::string_view(at + header.key_bytes, header.value_bytes)});
      at += size_t{header.key_bytes} + header.value_bytes;
    }
  }

  bool operator==(const Batch&) const = default;

 private:
  static constexpr size_t kMinBytes = 512;  // fits the batch of a typical mutation

  struct Header {
    uint32_t value_bytes;
    uint32_t key_bytes;
    Family family;
    uint16_t kind;
  };

  void append(Kind kind, Family family, std::string_view key, std::string_view value) {
    const Header header{uint32_t(value.size()), uint32_t(key.size()), family, uint16_t(kind)};
    // Reserve first, so that a write reallocates at most once.
    const size_t bytes = rep_.size() + sizeof header + key.size() + value.size();
    if (bytes > rep_.capacity()) rep_.reserve(std::max({bytes, 2 * rep_.capacity(), kMinBytes}));
    rep_.append(reinterpret_cast<const char*>(&header), sizeof header);
    rep_.append(key);
    rep_.append(value);
    ++writes_;
  }

  std::string rep_;
  uint32_t writes_ = 0;
  VORDB_FIELDS(Batch, rep_, writes_)
};

}  // namespace vordb
