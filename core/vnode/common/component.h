// The base class of a vnode's components (listed in vnode.h). A component has no state of its own.
// It is created on the stack for one call and operates on the vnode's State within a Turn (one
// event loop iteration). The base class provides disk reads, the open commit group, and messaging
// to the other owners.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "core/crdt/key_state.h"
#include "core/env/disk.h"
#include "core/vnode/state/shared_state.h"
#include "core/vnode/state/commit_group.h"
#include "core/vnode/state/key_task.h"
#include "core/vnode/common/turn.h"

namespace vordb::pb {
class PeerMessage;
class Updates;
}  // namespace vordb::pb

namespace vordb::vnode {

struct Component {
  Component(State& state, Turn& current_turn) : vnode(state), turn(current_turn) {}

  State& vnode;
  Turn& turn;

  // The column family that stores this vnode's data.
  Family column_family() const;
  // These functions build a request for a whole table, one record or a range, but do not issue it.
  ReadRequest table_read(Table table) const;
  ReadRequest point_read(Table table, std::string_view name) const;
  ReadRequest range_read(Table table, std::string_view begin, std::string_view end) const;

  // Issues a disk read. Returns the result if it is available immediately. Otherwise the caller
  // must suspend its task with TaskTable::park().
  std::optional<ReadResult> read(const ReadRequest& request);
  // Consumes and returns `read_result` if it is non-null. Otherwise issues `request()` and returns
  // its result, or suspends the task and returns nullopt if the read has to wait for the disk.
  template <typename AnyTask, typename MakeRequest>
  std::optional<ReadResult> next_result(AnyTask& task, ReadResult*& read_result,
                                        MakeRequest&& request) {
    if (ReadResult* ready = std::exchange(read_result, nullptr)) return std::move(*ready);
    ReadRequest next = request();
    next.is_background = is_background(task);
    std::optional<ReadResult> result = read(next);
    if (!result) vnode.tasks.park(std::move(task));
    return result;
  }
  // Whether the task's reads succeeded and the vnode is not corrupt.
  bool is_loaded(const KeyTask& task) const { return task.load.status.ok() && !vnode.is_corrupt(); }
  // Decodes an entry. If it is corrupt, returns null, updates `status` and calls
  // check_corruption().
  SharedEntry decode(const Record& record, absl::Status* status);
  // If `status` is DataLoss, marks the vnode as corrupt and logs that once.
  void check_corruption(const absl::Status& status);

  // Returns the write batch being built, and schedules its commit for the end of the turn.
  CommitGroup& open_group();
  // Returns the ReplicaStatus for modification, and schedules a write of the vnode's state record.
  ReplicaStatus& mutable_status();

  // Copies `causal_delta` and the timestamp of the durable state into a replication message.
  void add_updates(const CausalDelta& causal_delta, pb::Updates* updates) const;
  // Returns the HLC timestamp to report to the other owners. Later mutations get higher timestamps.
  Hlc announced_time();
  // Sends a message to other owners, after filling in the fields that describe the sender.
  void send(std::span<const NodeNumber> to, pb::PeerMessage& message);
  void send(NodeNumber to, pb::PeerMessage& message) { send({&to, 1}, message); }
};

}  // namespace vordb::vnode
