// Sends a snapshot, a full copy of the vnode, to another owner (D16). It consists of the entries,
// then the log of recent mutations (dot log), then the stored results of idempotent requests. Each
// part also carries the vnode clock, the set of dots in the snapshot. The receiver requests one
// part at a time. All parts are read from one disk snapshot, and a lost part is resent unchanged.
#pragma once

#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "core/vnode/common/component.h"
#include "core/vnode/snapshot/snapshot_state.h"

namespace vordb::pb {
class SnapshotPart;
class SnapshotPull;
}  // namespace vordb::pb

namespace vordb::vnode {

class SnapshotSender : Component {
 public:
  SnapshotSender(const Component& component, SnapshotState& state)
      : Component(component), state_(state) {}

  // Handles a request for a part, beginning a session if necessary.
  void handle_request(const pb::SnapshotPull& pull, NodeNumber from);
  // Responds that the session is unknown or no snapshot is available. The receiver then aborts.
  void reject(const pb::SnapshotPull& pull, NodeNumber from);
  // Continues the task that has waited for the disk operation `op`.
  void resume(OpId op, ReadResult& result) { read_part(state_.sends_.unpark(op), &result); }
  // Ends the sessions that were delivered, have timed out, or whose receiver has left.
  void end_idle_sessions();

 private:
  void read_part(SnapshotSendTask task, ReadResult* read_result);
  absl::Status consume_clock(NodeNumber to, const ReadResult& result);
  PartLimits part_limits(const SnapshotSendTask& task) const;
  // Returns the next read, or nullopt if `task.page` is complete.
  std::optional<ReadRequest> next_read(const SnapshotSession& session, SnapshotSendTask& task);
  // Sends `task.page` if the part consists of entries, otherwise `rows`.
  void send_part(const SnapshotSendTask& task, const ReadResult& rows);
  void resend(NodeNumber to);
  absl::Status add_log(const std::vector<Record>& records, pb::SnapshotPart* part);
  absl::Status add_results(const std::vector<Record>& records, pb::SnapshotPart* part);
  void end_session(NodeNumber to);

  SnapshotState& state_;
};

}  // namespace vordb::vnode
