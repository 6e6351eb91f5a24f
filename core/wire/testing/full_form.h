// Expands the compressed replica IDs of a peer message, for tests that bypass read_peer_message().
#pragma once

#include "core/wire/peer_wire.h"
#include "proto/peer.pb.h"

namespace vordb {

inline pb::PeerMessage in_full_form(pb::PeerMessage message) {
  convert_to_form(WireForm::kFull, &message);
  return message;
}

}  // namespace vordb
