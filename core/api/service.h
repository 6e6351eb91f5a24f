// How far a node serves its clients and the other nodes. Membership decides it for all shards.
#pragma once

#include <cstdint>

namespace vordb {

enum class Service : uint8_t {
  // After a start, until the other members have confirmed that they know this node's new
  // incarnation (core/cluster/recognition.h). Requests wait for that.
  kHeld,
  kWaiting,  // The same, but it has taken long: requests are refused.
  kFull,
  kReading,  // no mutations: the node may give up its data to join another cluster
  kNothing,  // the disk's data is given up: no vnode lives until the node is another member
  kCopy,     // the disk is a copy of one that serves elsewhere, or has served since
  // Like kWaiting, because the node's hybrid time is ahead of the other members' (C35).
  kQuarantined,
};

inline bool is_held(Service service) {
  return service == Service::kHeld || service == Service::kWaiting ||
         service == Service::kQuarantined;
}
// Whether the node has no vnodes.
inline bool is_without_vnodes(Service service) {
  return service == Service::kNothing || service == Service::kCopy;
}

}  // namespace vordb
