// What this vnode has announced of itself, and to whom it owes another announcement.
#pragma once

#include <cstdint>
#include <set>
#include <utility>

#include "core/base/fields.h"
#include "core/base/ids.h"

namespace vordb::vnode {

class OwnAnnouncements {
 public:
  // After a start and after a change of the owners, all others are told at once, and asked in
  // return.
  void hurry() { in_a_hurry_ = true; }
  bool in_a_hurry() const { return in_a_hurry_; }
  void told_in_a_hurry() { in_a_hurry_ = false; }

  // `content`: announced_content() of an announcement that went to all others.
  void told_all(uint32_t content) { content_ = content; }
  bool all_know(uint32_t content) const { return content_ == content; }
  // Nothing was announced to all others yet.
  bool none() const { return content_ == 0; }

  // The peer has sent gossip and may have more: once that is merged durably, it is told.
  void owe(NodeNumber peer) { owed_ = peer; }
  void cancel_owed(NodeNumber peer) {
    if (owed_ == peer) owed_ = 0;
  }
  // 0: no peer.
  NodeNumber take_owed() { return std::exchange(owed_, 0); }

  // Whether the peer may be asked for its announcement: once in each sync interval.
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
