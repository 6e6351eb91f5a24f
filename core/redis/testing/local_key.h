// One Redis key on a single replica, entirely in memory. It is the sequential model against which
// the simulator compares a cluster's replies.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/crdt/key_state.h"
#include "core/crdt/vnode_clock.h"

namespace vordb::sim {

// Encodes text such as "SET k 1;GET k" as a sequence of RESP commands.
std::string encode_inline_commands(std::string_view commands);

class LocalKey {
 public:
  // Runs encoded commands at this Unix time, and returns their RESP2 replies.
  std::string execute(std::string_view encoded, uint64_t now_ms);

 private:
  KeyState state_;
  crdt::VnodeClock clock_;
  HlcClock hlc_;
};

// Describes how the key's stored summary differs from its entries; empty if they are consistent.
// `state` must hold all stored entries of the key.
std::string describe_summary_mismatch(const KeyState& state);

}  // namespace vordb::sim
