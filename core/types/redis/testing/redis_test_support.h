// Helpers for the tests and checks of Redis keys.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/crdt/key_state.h"

namespace vordb::sim {

// Encodes text such as "SET k 1;GET k" as a sequence of RESP commands.
std::string encode_inline_commands(std::string_view commands);

// Describes how the key's derived data, which is its summary, gaps and score index, contradicts its
// members; empty if they agree. `state` must hold all stored entries of the key.
std::string describe_summary_mismatch(const KeyState& state);

// Whether two owners' values of the entry record `key` are equal, except for their local gaps.
bool are_replicas_equal(std::string_view key, std::string_view one, std::string_view other);

// Describes a list as "[a b]", and a sorted set with its scores as "[x 1 y 2]". Returns an empty
// string for other types. `state` must hold all stored entries of the key.
std::string describe_ordered(KeyState state, uint64_t now_ms);

}  // namespace vordb::sim
