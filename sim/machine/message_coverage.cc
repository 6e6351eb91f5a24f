#include "sim/machine/message_coverage.h"

#include "core/wire/peer_check.h"
#include "core/wire/peer_codec.h"
#include "proto/peer.pb.h"

namespace vordb::sim {

void MessageCoverage::add(const MessageCoverage& other) {
  for (size_t row = 0; row < kMessageRowCount; ++row) {
    for (size_t state = 0; state < kReceiverStateCount; ++state) {
      counts_[row][state] += other.counts_[row][state];
    }
  }
}

uint64_t MessageCoverage::deliveries(size_t row) const {
  uint64_t sum = 0;
  for (const uint64_t count : counts_[row]) sum += count;
  return sum;
}

MessageCoverage::RowCoverage MessageCoverage::row_coverage(size_t row) const {
  RowCoverage cells;
  for (size_t state = 0; state < kReceiverStateCount; ++state) {
    if (!message_table()[row].is_possible(ReceiverState(state))) continue;
    ++cells.possible_states;
    cells.covered_states += counts_[row][state] > 0;
  }
  return cells;
}

ReceiverState receiver_state_after(const pb::PeerMessage& message, ReceiverState before,
                                   bool was_rejected) {
  if (!was_rejected) return before;
  if (!check_peer_message(message).ok()) return ReceiverState::kIllFormed;
  // A rejected message that passes schema validation either refers to a state that the receiving
  // vnode has not reached, or is a request or response that failed to decode.
  return is_between_vnodes(message) ? ReceiverState::kFutureDots : ReceiverState::kIllFormed;
}

std::string peer_message_name(std::string_view bytes) {
  pb::PeerMessage message;
  if (!message.ParseFromArray(bytes.data(), int(bytes.size()))) return "bytes";
  return message_table()[message_row(message)].name();
}

}  // namespace vordb::sim
