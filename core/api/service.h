// The service level of a node: which requests it accepts from clients and peers. Membership sets it
// for all shards.
#pragma once

#include <cstdint>

namespace vordb {

enum class Service : uint8_t {
  // The node has started, and the other members have not yet accepted its process (C24). Requests
  // are queued until they do.
  kHeld,
  kUnconfirmed,  // like kStarting, but it has taken too long: requests are rejected
  kFull,
  kReadOnly,  // the node may be about to discard its data to join another cluster
  kNoData,    // the data was discarded: no vnodes until the node rejoins as a new member
  kClone,     // the disk is a clone of one that is serving elsewhere, or has served since
  // Like kUnconfirmed, because the node's timestamps are too far ahead of the other members' (C35).
  kQuarantined,
};

inline bool is_held(Service service) {
  return service == Service::kHeld || service == Service::kUnconfirmed ||
         service == Service::kQuarantined;
}
inline bool has_no_vnodes(Service service) {
  return service == Service::kNoData || service == Service::kClone;
}

}  // namespace vordb
