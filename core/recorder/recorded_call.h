// A call into a shard, as decoded from a flight recording.
#pragma once

#include <cstdint>
#include <variant>

#include "core/api/messages.h"
#include "core/cluster/config/configuration.h"
#include "core/crdt/key_state.h"
#include "core/env/env.h"
#include "core/recorder/recording_format.h"
#include "core/storage/causal_token.h"
#include "proto/peer.pb.h"

namespace vordb::recorder {

struct PeerInput {
  Addressing addressing;
  pb::PeerMessage message;
  VORDB_FIELDS(PeerInput, addressing, message)
};

// The index of an alternative is the RecordKind of the call.
using CallArguments = std::variant<std::monostate, ClientRequest, Envelope, PeerInput,
                                   ClusterChange, DiskEvent, std::monostate, std::monostate>;
static_assert(std::variant_size_v<CallArguments> == size_t(RecordKind::kEndTurn) + 1);

struct RecordedCall {
  uint64_t number = 0;
  Instant time;
  CallArguments arguments;

  RecordKind kind() const { return RecordKind(arguments.index()); }
};

}  // namespace vordb::recorder
