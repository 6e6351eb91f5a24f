// Tracks which of this vnode's announcements were sent and which are pending. An announcement
// reports the vnode's status and the mutations that it has merged to the other owners (its peers),
// which then resend the mutations that it lacks.
#pragma once

#include <cstdint>
#include <set>
#include <utility>

#include "core/base/fields.h"
#include "core/base/ids.h"

namespace vordb::vnode {

class AnnouncementSchedule {
 public:
  // After the vnode starts or the owners change, the next announcement is urgent: it is sent
  // immediately and requests the peers' announcements in return.
  void mark_urgent() { is_urgent_ = true; }
  bool is_urgent() const { return is_urgent_; }
  void clear_urgent() { is_urgent_ = false; }

  // Records the announcement_hash() of an announcement that was sent to all peers.
  void record_broadcast(uint32_t content_hash) { content_hash_ = content_hash; }
  bool is_last_broadcast(uint32_t content_hash) const { return content_hash_ == content_hash; }
  bool is_first_broadcast_pending() const { return content_hash_ == 0; }

  // Schedules an announcement to `peer`, to be sent once the mutations that it has resent are
  // durable here. The announcement acknowledges them, so that the peer can send more.
  void schedule_ack(NodeNumber peer) { ack_peer_ = peer; }
  void cancel_ack(NodeNumber peer) {
    if (ack_peer_ == peer) ack_peer_ = 0;
  }
  // Returns and clears the scheduled peer; 0 if there is none.
  NodeNumber take_ack_peer() { return std::exchange(ack_peer_, 0); }

  // Rate-limits requests for a peer's announcement. Returns true at most once per peer, until
  // its announcement arrives or the next interval begins.
  bool try_request(NodeNumber peer) { return requested_peers_.insert(peer).second; }
  void end_request(NodeNumber peer) { requested_peers_.erase(peer); }
  void begin_interval() { requested_peers_.clear(); }

 private:
  bool is_urgent_ = true;
  uint32_t content_hash_ = 0;  // 0 before the first broadcast; no announcement hashes to 0
  NodeNumber ack_peer_ = 0;
  std::set<NodeNumber> requested_peers_;
  VORDB_FIELDS(AnnouncementSchedule, is_urgent_, content_hash_, ack_peer_, requested_peers_)
};

}  // namespace vordb::vnode
