// The sender's state of snapshot transfers (D16), with one session per receiver. A transfer copies
// a whole vnode in parts, which the receiver requests (pulls) one at a time. The table decides how
// to handle each request and when a session can end. The vnode clock (the set of merged dots) and
// all parts of a session are read from one disk snapshot.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/version_vector.h"
#include "core/crdt/vnode_clock.h"
#include "core/env/disk.h"
#include "core/vnode/peers/peer_view.h"
#include "core/vnode/snapshot/snapshot_page.h"

namespace vordb::pb {
class SnapshotPull;
}

namespace vordb::vnode {

struct SnapshotSession {
  uint64_t id = 0;
  uint64_t receiver_session = 0;  // the receiver's ID for this session
  SnapshotId disk_snapshot = 0;
  bool has_clock = false;  // `clock` and `base` have been read
  crdt::VnodeClock clock;  // the IDs of the mutations in the snapshot
  // Per replica, the counter up to which every entry has implicitly seen all mutation IDs.
  crdt::VersionVector base;
  uint64_t part = 0;       // index of the current part
  SnapshotPosition begin;  // start position of the current part
  // The serialized current part; empty while it is being read. A repeated request is served from
  // this copy, because a second read could end at a different position and leave a gap before the
  // next part.
  std::string encoded_part;
  std::optional<SnapshotPosition> next;  // start of the following part; nullopt after the last
  uint64_t requested_us = 0;             // monotonic time of the last request
  VORDB_FIELDS(SnapshotSession, id, receiver_session, disk_snapshot, has_clock, clock, base, part,
               begin, encoded_part, next, requested_us)
};

class SnapshotSessionTable {
 public:
  enum class Action : uint8_t {
    kNone,        // ignore the request
    kReject,      // unknown session; the receiver must abort
    kNewSession,  // begin a session and read its first part
    kResend,      // resend the current part
    kNextPart,    // read the next part
  };

  bool empty() const { return sessions_.empty(); }
  std::vector<NodeNumber> receivers() const;
  // Whether the receiver has a session with no read in progress. Only such a session may be ended.
  bool is_idle(NodeNumber receiver) const;
  // Whether the receiver has an idle session but `pull` belongs to a different one.
  bool is_outdated(NodeNumber receiver, const pb::SnapshotPull& pull) const;

  // Returns the action that the request requires. Advances the session if it is kNextPart.
  Action handle_request(NodeNumber receiver, const pb::SnapshotPull& pull, uint64_t now_us);
  void begin(NodeNumber receiver, const pb::SnapshotPull& pull, uint64_t id,
             SnapshotId disk_snapshot, uint64_t now_us);
  const SnapshotSession& get(NodeNumber receiver) const { return sessions_.at(receiver); }

  // Stores the vnode clock of the disk snapshot. The receiver joins `transfer_clock` into its own
  // clock, and uses `base` as the implicit causal context of the entries. The IDs of lost mutations
  // are in `base` but not in `transfer_clock` (D9).
  void set_clock(NodeNumber receiver, crdt::VnodeClock transfer_clock, crdt::VersionVector base);
  // Stores the part that is about to be sent, for retransmission.
  void store_part(NodeNumber receiver, std::string part, std::optional<SnapshotPosition> next);

  // Whether the receiver has sent no request for `timeout_us`.
  bool has_timed_out(NodeNumber receiver, uint64_t now_us, uint64_t timeout_us) const;
  // Whether the receiver's reported clock shows that it has the snapshot's data. A receiver that
  // has restarted may have obtained the data from another owner.
  bool is_delivered(NodeNumber receiver, const PeerView& receiver_view) const;
  // Ends the session and returns its disk snapshot, which the caller must close.
  SnapshotId end(NodeNumber receiver);

  void check_invariants() const;

 private:
  std::map<NodeNumber, SnapshotSession> sessions_;
  VORDB_FIELDS(SnapshotSessionTable, sessions_)
};

// Returns the position after `rows`, a page of the replication log or of the stored results, or
// nullopt at the end of the snapshot.
std::optional<SnapshotPosition> position_after(Table table, const ReadResult& rows);

}  // namespace vordb::vnode
