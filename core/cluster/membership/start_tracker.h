// Tracks which start (process lifetime) of each other member this node accepts, and its address.
//
// A disk and its clone can run as two processes with the same member number. To avoid counting
// both, a node accepts one start per member until it ends, and ignores messages from any other
// (C24).
// Rule numbers refer to docs/internals/membership.md.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "core/api/addressing.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/membership/start_history.h"
#include "proto/storage.pb.h"

namespace vordb::cluster {

struct AcceptedStart {
  uint64_t id = 0;  // random start ID
  std::string address;
  StartPoint last_serving;  // last start seen serving
  std::string serving_address;
  bool has_ended = false;
  VORDB_FIELDS(AcceptedStart, id, address, last_serving, serving_address, has_ended)
};

class StartTracker {
 public:
  StartTracker() = default;
  explicit StartTracker(const pb::StartsRecord& record);
  // Serializes the state that must be durable before a member is notified of its acceptance.
  void add_to(pb::StartsRecord& record) const;

  // Whether messages from this start are accepted. Also true if no start of the member is known, or
  // if `start_id` is 0 (a version without start IDs).
  bool accepts(NodeNumber node, uint64_t start_id) const;
  // Returns null if no start of the member is known.
  const AcceptedStart* find(NodeNumber node) const;
  std::map<NodeNumber, MemberEndpoint> endpoints() const;

  struct Candidate {
    NodeNumber node = 0;
    StartHistory history;
    std::string address;
    bool is_serving = false;
    bool is_accepted_unresponsive = false;  // the accepted start has sent nothing recently
  };
  // Considers a start whose address has been verified. It replaces the accepted start if that one
  // has ended and the candidate's disk descends from the last start seen serving. After kUpdated,
  // the state must be persisted.
  enum class Verdict { kUnchanged, kUpdated, kRejected };
  Verdict consider(const Candidate& candidate);
  // Records a heartbeat of the accepted start. Returns true if it is seen serving for the first
  // time.
  bool record_heartbeat(NodeNumber node, const StartPoint& start, bool is_serving);
  // Records that a start has identified its disk as a clone. If it was the accepted start, reverts
  // to the last start seen serving and returns true.
  bool record_clone(NodeNumber node, uint64_t start_id);

 private:
  std::map<NodeNumber, AcceptedStart> starts_;
  VORDB_FIELDS(StartTracker, starts_)
};

StartPoint from_pb(const pb::StartPoint& point);
void to_pb(const StartPoint& from, pb::StartPoint* to);

}  // namespace vordb::cluster
