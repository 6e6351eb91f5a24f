// Tracks which of this vnode's announcements (its clock and status, sent to the other owners) were
// sent and which are due.
#pragma once

#include <cstdint>
#include <set>
#include <utility>

#include "core/base/fields.h"
#include "core/base/ids.h"

namespace vordb::vnode {

class OwnAnnouncements {
 public:
  // After a start or a change of owners, the next announcement is urgent: it is sent immediately
  // and requests the peers' announcements in return.
  void hurry() { in_a_hurry_ = true; }
  bool in_a_hurry() const { return in_a_hurry_; }
  void told_in_a_hurry() { in_a_hurry_ = false; }

  // Records the announcement_hash() of an announcement that was sent to all peers.
  void told_all(uint32_t content) { content_ = content; }
  bool all_know(uint32_t content) const { return content_ == content; }
  // Whether no announcement has been sent to all peers yet.
  bool none() const { return content_ == 0; }

  // Schedules an announcement to `peer` for when its gossip is durably merged. This acknowledges
  // the gossip, so that the peer can send more.
  void owe(NodeNumber peer) { owed_ = peer; }
  void cancel_owed(NodeNumber peer) {
    if (owed_ == peer) owed_ = 0;
  }
  // Returns and clears the scheduled peer; 0 if there is none.
  NodeNumber take_owed() { return std::exchange(owed_, 0); }

  // Returns true if the peer's announcement may be requested: at most once per sync interval.
  bool ask(NodeNumber peer) { return asked_.insert(peer).second; }
  void begin_interval() { asked_.clear(); }

 private:
  bool in_a_hurry_ = true;
  uint32_t content_ = 0;
  NodeNumber owed_ = 0;
  std::set<NodeNumber> asked_;
  VORDB_FIELDS(OwnAnnouncements, in_a_hurry_, content_, owed_, asked_)
};

}  // namespace vordb::vnode
