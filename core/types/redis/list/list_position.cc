#include "core/types/redis/list/list_position.h"

#include <algorithm>

#include "core/base/big_endian.h"
#include "core/base/split_mix.h"

namespace vordb::redis {

namespace {

// A level is a side, the timestamp (8 bytes), the ordinal (2) and a hash of the dot (8). The last
// level is followed by kEnd, which sorts an element between its left and right descendants.
constexpr char kLeft = 0, kEnd = 1, kRight = 2;
constexpr size_t kLevelBytes = 1 + 8 + 2 + 8;
constexpr size_t kMaxPositionBytes = 64 << 10;

uint64_t hash_of(const crdt::Dot& dot) {
  uint64_t hash = dot.replica.node;
  for (const uint64_t part : {dot.replica.incarnation, dot.replica.generation, dot.counter})
    hash = split_mix(hash) ^ part;
  return split_mix(hash);
}

// Returns the outermost position on one side of the path `parent`.
std::string child_of(std::string_view parent, bool is_left, const ElementId& id) {
  std::string position(parent);
  position.push_back(is_left ? kLeft : kRight);
  append_big_endian(position, uint64_t{is_left ? ~id.hlc.word : id.hlc.word});
  append_big_endian(position, is_left ? uint16_t(~id.ordinal) : id.ordinal);
  append_big_endian(position, hash_of(id.dot));
  position.push_back(kEnd);
  return position;
}

}  // namespace

std::string position_at_end(bool is_left, const ElementId& id) {
  return child_of(/*parent=*/{}, is_left, id);
}

// The paths differ at one level. The new element is the last one below that level of `left`. If
// `left` has no such level, it is an ancestor of `right`, and the roles are exchanged.
std::optional<std::string> position_between(std::string_view left, std::string_view right,
                                            const ElementId& id) {
  const auto common = size_t(std::ranges::mismatch(left, right).in1 - left.begin());
  const size_t parent_bytes = (common / kLevelBytes + 1) * kLevelBytes;
  if (parent_bytes + kLevelBytes > kMaxPositionBytes) return std::nullopt;
  const bool is_left = left.size() < parent_bytes;
  return child_of((is_left ? right : left).substr(0, parent_bytes), is_left, id);
}

}  // namespace vordb::redis
