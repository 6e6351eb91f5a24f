// The service level of a node: which requests it accepts from clients and peers. Membership sets it
// for all shards.
// Rule numbers refer to docs/internals/membership.md.
#pragma once

#include <cstdint>

namespace vordb {

enum class ServiceLevel : uint8_t {
  // The node has started, and the other members have not yet accepted its process (C24). Requests
  // are queued until they do.
  kStarting,
  kUnconfirmed,  // like kStarting, but it has taken too long: requests are rejected
  kFull,
  kReadOnly,  // the node may be about to discard its data to join another cluster
  kNoData,    // the data was discarded: no vnodes until the node rejoins as a new member
  kClone,     // the disk is a clone of one that is serving elsewhere, or has served since
  // Like kUnconfirmed, because the node's timestamps are too far ahead of the other members' (C35).
  kQuarantined,
};

inline bool is_waiting_to_serve(ServiceLevel service) {
  return service == ServiceLevel::kStarting || service == ServiceLevel::kUnconfirmed ||
         service == ServiceLevel::kQuarantined;
}
inline bool has_no_vnodes(ServiceLevel service) {
  return service == ServiceLevel::kNoData || service == ServiceLevel::kClone;
}

}  // namespace vordb
