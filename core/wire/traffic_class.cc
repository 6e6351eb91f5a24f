#include "core/wire/traffic_class.h"

#include <algorithm>

#include "proto/peer.pb.h"

namespace vordb {

TrafficClass traffic_class(const pb::PeerMessage& message) {
  switch (message.body_case()) {
    case pb::PeerMessage::kClusterMessage:
      return TrafficClass::kMembership;
    case pb::PeerMessage::kDelta: {
      const auto& keys = message.delta().keys();
      const auto has_origin = [](const pb::KeyUpdate& key) { return key.origins_size() != 0; };
      return std::any_of(keys.begin(), keys.end(), has_origin) ? TrafficClass::kAwaited
                                                               : TrafficClass::kRepairable;
    }
    // An announcement must not overtake the deltas that it covers.
    case pb::PeerMessage::kAnnouncement:
      return message.announcement().catch_up() ? TrafficClass::kTransfer
                                               : TrafficClass::kRepairable;
    case pb::PeerMessage::kDigest:
      return TrafficClass::kRepairable;
    case pb::PeerMessage::kBroadcast:
      return message.broadcast().query() != 0 ? TrafficClass::kAwaited : TrafficClass::kRepairable;
    case pb::PeerMessage::kGossip:
    case pb::PeerMessage::kSnapshotPull:
    case pb::PeerMessage::kSnapshotPart:
    case pb::PeerMessage::kScrubRequest:
    case pb::PeerMessage::kScrubResponse:
      return TrafficClass::kTransfer;
    default:
      return TrafficClass::kAwaited;
  }
}

}  // namespace vordb
