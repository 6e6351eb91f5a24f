// Tracks which start of each other member this node accepts, and that start's address (C24).
//
// A disk and its clone can run as two processes with the same member number. To avoid counting
// both, a node accepts one start per member until that start is gone, and ignores messages from any
// other.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "core/api/delivery.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/disk_life.h"
#include "proto/storage.pb.h"

namespace vordb::cluster {

struct FollowedLife {
  uint64_t taken = 0;  // start ID
  std::string taken_at;
  LifePoint served;  // last start seen serving
  std::string served_at;
  bool gone = false;  // the accepted start has ended
  VORDB_FIELDS(FollowedLife, taken, taken_at, served, served_at, gone)
};

class Lives {
 public:
  Lives() = default;
  explicit Lives(const pb::LivesRecord& record);
  // Serializes the state that must be durable before a member is notified of its acceptance.
  void add_to(pb::LivesRecord& record) const;

  // Whether messages from this start are accepted. Also true if no start of the member is known, or
  // if `start_id` is 0 (a version without start IDs).
  bool follows(NodeNumber node, uint64_t life) const;
  // Returns null if no start of the member is known.
  const FollowedLife* find(NodeNumber node) const;
  std::map<NodeNumber, FoundMember> found() const;

  struct Met {
    NodeNumber node = 0;
    DiskLife life;
    std::string address;
    bool serves = false;
    bool silent = false;  // the accepted start has sent nothing recently
  };
  // Considers a start whose address has been verified. It replaces the accepted start if that one
  // is gone and the candidate's disk descends from the last start seen serving. After kUpdated, the
  // state must be persisted.
  enum class Verdict { kKnown, kFollowed, kRefused };
  Verdict meet(const Met& met);
  // Records a heartbeat of the accepted start. Returns true if it is seen serving for the first
  // time.
  bool heard(NodeNumber node, const LifePoint& life, bool serves);
  // Records that a start has identified its disk as a clone. If it was the accepted start, reverts
  // to the last start seen serving and returns true.
  bool is_copy(NodeNumber node, uint64_t life);

 private:
  std::map<NodeNumber, FollowedLife> lives_;
  VORDB_FIELDS(Lives, lives_)
};

LifePoint from_pb(const pb::LifePoint& point);
void to_pb(const LifePoint& from, pb::LifePoint* to);

}  // namespace vordb::cluster
