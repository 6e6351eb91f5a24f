// The state that is private to SnapshotSender and SnapshotReceiver. A snapshot is a full copy of a
// vnode, which another owner fetches in parts. A task is parked while it waits for a disk read.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/vnode/snapshot/incoming_snapshot.h"
#include "core/vnode/snapshot/snapshot_page.h"
#include "core/vnode/snapshot/snapshot_session_table.h"
#include "core/vnode/state/parked_tasks.h"

namespace vordb::vnode {

// Reads the next part of an outgoing snapshot.
struct SnapshotSendTask {
  static constexpr TaskKind kKind = TaskKind::kSnapshotSend;
  static bool is_background() { return true; }

  NodeNumber to = 0;
  std::optional<SnapshotPage> page;  // set if the part consists of entries
  bool is_large = false;             // the receiver has requested a larger part
  VORDB_FIELDS(SnapshotSendTask, to, page, is_large)
};

// Scans the local entries at the end of an incoming snapshot, to find those that the snapshot
// lacks, because the sender may have removed them. In a key with a summary, a member is a set
// element or hash field, and the header consists of all other entries.
struct SnapshotScanTask {
  static constexpr TaskKind kKind = TaskKind::kSnapshotScan;
  static bool is_background() { return true; }

  std::string from;  // record key at which to continue
  // The header records of the key being scanned, if it has a summary. Changing any entry of the key
  // requires them.
  std::vector<Record> header_records = {};
  // The records of the member being scanned. Changing one of them requires the others too.
  std::vector<Record> member_records = {};
  // Whether the snapshot lacks an entry of the member, or of the header, that is being scanned.
  bool has_local_only_entry = false;
  VORDB_FIELDS(SnapshotScanTask, from, header_records, member_records, has_local_only_entry)
};

class SnapshotState {
 public:
  bool is_sending() const { return !sessions_.empty(); }
  bool is_fetching() const { return incoming_.in_progress(); }
  // Whether a fetch waits for the shard's limit on concurrent transfers.
  bool is_fetch_queued() const { return incoming_.queued_source() != 0; }
  // The number of keys whose log records are kept in memory until the fetch ends.
  size_t buffered_log_keys() const { return is_fetching() ? incoming_.tail().log.size() : 0; }
  // Whether this vnode has merged a snapshot of the incomplete `peer` under the partition version.
  bool has_partial_copy(NodeNumber peer, uint64_t partition_version) const {
    const auto found = partial_copies_.find(peer);
    return found != partial_copies_.end() && found->second == partition_version;
  }
  // The part of the state that the Merger maintains.
  SnapshotMerges& merges() { return incoming_.merges(); }

  void check_invariants() const {
    incoming_.check_invariants();
    sessions_.check_invariants();
  }

 private:
  friend class SnapshotReceiver;
  friend class SnapshotSender;

  IncomingSnapshot incoming_;
  std::map<NodeNumber, uint64_t> partial_copies_;  // the partition version, by sender
  bool has_aborted_ = false;                       // a transfer has failed, so any source will do
  ParkedTasks<SnapshotScanTask> scans_;
  SnapshotSessionTable sessions_;  // outgoing
  ParkedTasks<SnapshotSendTask> sends_;
  VORDB_FIELDS(SnapshotState, incoming_, partial_copies_, has_aborted_, scans_, sessions_, sends_)
};

}  // namespace vordb::vnode
