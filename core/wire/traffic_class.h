// Classifies peer messages by the treatment that they need on a congested link (S8 in
// docs/internals/sites.md). The real and the simulated network both follow these rules.
#pragma once

#include <cstdint>

namespace vordb {

namespace pb {
class PeerMessage;
}

enum class TrafficClass : uint8_t {
  kMembership,  // has a connection of its own to a distant node, so that data cannot delay it
  kAwaited,     // a client waits for it, so it overtakes the two classes below
  kTransfer,    // the receiver limits the amount in flight, and a loss costs it a timeout
  kRepairable,  // anti-entropy repairs its loss, or the receiver detects it
};

// Awaited messages overtake others once the oldest queued message has this age.
inline constexpr uint64_t kCongestedQueueUs = 50'000;
// Repairable messages are dropped from the first age until the queue has shrunk to the second.
// Transfers may keep it from ever being empty.
inline constexpr uint64_t kOverdueQueueUs = 1'000'000;
inline constexpr uint64_t kRecoveredQueueUs = 250'000;

enum class Congestion : uint8_t { kNone, kCongested, kOverdue };

// Returns the state of a link whose oldest queued message has this age; 0: the queue is empty.
constexpr Congestion next_congestion(Congestion current, uint64_t age_us) {
  if (age_us >= (current == Congestion::kOverdue ? kRecoveredQueueUs : kOverdueQueueUs))
    return Congestion::kOverdue;
  return age_us >= kCongestedQueueUs ? Congestion::kCongested : Congestion::kNone;
}

TrafficClass traffic_class(const pb::PeerMessage& message);

}  // namespace vordb
