// A table of all peer message types: the sending actor, the receiving actor, and how the receiver
// handles the message in each of its states. The table is descriptive and does not drive dispatch.
// The simulator (sim/machine/message_coverage.h) counts which combinations of message and state
// occur, and reports any that are marked impossible. sim/machine/message_table_test.cc checks that
// every message type has a row.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "core/api/receiver_state.h"
#include "core/base/ids.h"

namespace vordb::pb {
class PeerMessage;
}

namespace vordb::sim {

enum class Handling : uint8_t {
  kImpossible,  // never occurs between correct nodes, even with network and disk faults
  kIgnored,     // dropped; the sender retransmits if necessary
  kRejected,    // the sender gets a negative response
  kHandled,     // passed to its handler, which may still discard it as stale
};

struct MessageSpec {
  bool is_cluster = false;  // a body of the nested pb::ClusterMessage
  int body = 0;             // field number in the oneof
  ActorKind from = ActorKind::kVnode;
  ActorKind to = ActorKind::kVnode;
  std::array<Handling, kReceiverStateCount> handling_by_state{};

  constexpr Handling handling(ReceiverState state) const {
    return handling_by_state[size_t(state)];
  }
  constexpr bool is_possible(ReceiverState state) const {
    return handling(state) != Handling::kImpossible;
  }
  // Returns the body's field name in the schema.
  const std::string& name() const;
};

inline constexpr size_t kMessageTypeCount = 42;
std::span<const MessageSpec, kMessageTypeCount> message_table();

// Returns the index of the message's row. The message must have a body.
size_t message_type_index(const pb::PeerMessage& message);

}  // namespace vordb::sim
