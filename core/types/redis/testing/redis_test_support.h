// Helpers for the tests and checks of Redis keys.
#pragma once

#include <string>
#include <string_view>

#include "core/crdt/key_state.h"

namespace vordb::sim {

// Encodes text such as "SET k 1;GET k" as a sequence of RESP commands.
std::string encode_inline_commands(std::string_view commands);

// Describes how the key's summary, the entry that counts its set elements and hash fields, differs
// from a recount; empty if they agree. `state` must hold all stored entries of the key.
std::string describe_summary_mismatch(const KeyState& state);

}  // namespace vordb::sim
