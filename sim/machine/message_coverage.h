// Measures the test coverage of peer messages: how often each message type was received in each
// state of the receiver, such as starting or in the wrong cluster. A `row` is the index of a
// message type in core/wire/message_table.h. Counting does not affect the run.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/wire/message_table.h"

namespace vordb::sim {

class MessageCoverage {
 public:
  void record(size_t row, ReceiverState state, uint64_t times = 1) {
    counts_[row][size_t(state)] += times;
  }
  void add(const MessageCoverage& other);

  uint64_t deliveries(size_t row, ReceiverState state) const { return counts_[row][size_t(state)]; }
  uint64_t deliveries(size_t row) const;  // in any state

  // How many receiver states are possible for a message type, and how many of them occurred.
  struct RowCoverage {
    uint64_t possible_states = 0;
    uint64_t covered_states = 0;
  };
  RowCoverage row_coverage(size_t row) const;

 private:
  std::array<std::array<uint64_t, kReceiverStateCount>, kMessageRowCount> counts_{};
};

// The name of a serialized peer message in the table, or "bytes" if it cannot be parsed.
std::string peer_message_name(std::string_view bytes);

// Classifies a delivered message. `before` is the receiver's state before the delivery, and
// `was_rejected` is true if the shard reported a constraint violation.
ReceiverState receiver_state_after(const pb::PeerMessage& message, ReceiverState before,
                                   bool was_rejected);

}  // namespace vordb::sim
