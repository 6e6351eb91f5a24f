#include "sim/machine/message_coverage.h"

#include "core/wire/peer_check.h"
#include "core/wire/peer_codec.h"
#include "proto/peer.pb.h"

namespace vordb::sim {

void MessageCoverage::add(const MessageCoverage& other) {
  for (size_t type = 0; type < kMessageTypeCount; ++type) {
    for (size_t state = 0; state < kReceiverStateCount; ++state) {
      counts_[type][state] += other.counts_[type][state];
    }
  }
}

uint64_t MessageCoverage::deliveries(size_t type) const {
  uint64_t sum = 0;
  for (const uint64_t count : counts_[type]) sum += count;
  return sum;
}

MessageCoverage::StateCoverage MessageCoverage::state_coverage(size_t type) const {
  StateCoverage cells;
  for (size_t state = 0; state < kReceiverStateCount; ++state) {
    if (!message_table()[type].is_possible(ReceiverState(state))) continue;
    ++cells.possible_states;
    cells.covered_states += counts_[type][state] > 0;
  }
  return cells;
}

ReceiverState classify_delivery(const pb::PeerMessage& message, ReceiverState before,
                                bool was_rejected) {
  if (!was_rejected) return before;
  if (!check_peer_message(message).ok()) return ReceiverState::kIllFormed;
  // A rejected message that passes schema validation either refers to a state that the receiving
  // vnode has not reached, or is a request or response that failed to decode.
  return is_between_vnodes(message) ? ReceiverState::kFutureDots : ReceiverState::kIllFormed;
}

std::string peer_message_name(std::string_view bytes) {
  pb::PeerMessage message;
  if (!message.ParseFromArray(bytes.data(), int(bytes.size()))) return "malformed";
  return message_table()[message_type_index(message)].name();
}

}  // namespace vordb::sim
