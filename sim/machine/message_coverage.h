// Measures the test coverage of peer messages: how often each message type was received in each
// state of the receiver, such as starting or in the wrong cluster. A `type` is the index of a
// message type in sim/machine/message_table.h. Counting does not affect the run.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "sim/machine/message_table.h"

namespace vordb::sim {

class MessageCoverage {
 public:
  void record(size_t type, ReceiverState state, uint64_t times = 1) {
    counts_[type][size_t(state)] += times;
  }
  void add(const MessageCoverage& other);

  uint64_t deliveries(size_t type, ReceiverState state) const {
    return counts_[type][size_t(state)];
  }
  uint64_t deliveries(size_t type) const;  // in any state

  // How many receiver states are possible for a message type, and how many of them occurred.
  struct StateCoverage {
    uint64_t possible_states = 0;
    uint64_t covered_states = 0;
  };
  StateCoverage state_coverage(size_t type) const;

 private:
  std::array<std::array<uint64_t, kReceiverStateCount>, kMessageTypeCount> counts_{};
};

// The name of a serialized peer message in the table, or "malformed" if it cannot be parsed.
std::string peer_message_name(std::string_view bytes);

// Returns the state under which a delivery is counted: `before`, the state of the receiver before
// the delivery, or kIllFormed or kFutureDots if the shard rejected the message as invalid.
ReceiverState classify_delivery(const pb::PeerMessage& message, ReceiverState before,
                                bool was_rejected);

}  // namespace vordb::sim
