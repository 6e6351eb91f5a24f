// The positions of list elements (O2 in docs/internals/redis.md). A position is an element's sort
// key. It is unique and never reused, so concurrent pushes all survive, in the order of their
// times.
//
// A position is a path in a tree, as in Treedoc (Preguica et al., "A commutative replicated data
// type for cooperative editing", 2009). Each *level* of the path has a side, left or right, and the
// timestamp of its command. Newer levels are further from their parent. A push has one level, and
// an insertion between two elements extends the path of one of them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/crdt/dot.h"
#include "core/crdt/hlc.h"

namespace vordb::redis {

// Identifies a new element. `hlc` must be higher than that of every position in the list.
struct ElementId {
  Hlc hlc;
  uint16_t ordinal = 0;  // among the elements of its command
  crdt::Dot dot;
};

// Returns a position before or after all elements.
std::string position_at_end(bool is_left, const ElementId& id);
// Returns a position between the adjacent positions `left` and `right`, or nullopt if it would
// exceed 64 KiB. It has at most one level more than the longer of them, and repeated insertions
// next to one element add at most two levels in all.
std::optional<std::string> position_between(std::string_view left, std::string_view right,
                                            const ElementId& id);

}  // namespace vordb::redis
