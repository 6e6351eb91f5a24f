// The service level of a node determines which requests it accepts from clients and peers. The
// membership actor sets it for all shards.
#pragma once

#include <cstdint>

namespace vordb {

enum class ServiceLevel : uint8_t {
  // The node has just started, and waits for the other members to confirm that its disk is not a
  // stale clone (C24). Requests are queued.
  kStarting,
  // The confirmation is overdue. The node keeps waiting, but rejects requests.
  kUnconfirmed,
  // Normal operation: the node serves reads and writes.
  kNormal,
  // The node is trying to join another cluster, which would discard its data. It rejects writes.
  kReadOnly,
  // The node has discarded its data. It has no vnodes until it rejoins as a new member.
  kNoData,
  // The node's disk is a stale copy of a member's disk: the original is in use by another process,
  // or was written to after the copy was made. The node has no vnodes and rejects requests.
  kClone,
  // The node's timestamps are too far ahead of the other members' (C35). It rejects requests.
  kQuarantined,
  // The cluster that clients expect at this address does not include this disk (C37, C38). The node
  // keeps its data, but rejects requests.
  kDisplaced,
};

inline bool is_waiting_to_serve(ServiceLevel service) {
  return service == ServiceLevel::kStarting || service == ServiceLevel::kUnconfirmed ||
         service == ServiceLevel::kQuarantined || service == ServiceLevel::kDisplaced;
}
inline bool has_no_vnodes(ServiceLevel service) {
  return service == ServiceLevel::kNoData || service == ServiceLevel::kClone;
}

}  // namespace vordb
