// The base class of a vnode's components (listed in vnode.h). A component is created on the stack
// for one call. It refers to the vnode's SharedState, to the current Turn (one event loop
// iteration) and, if its feature has private state, to that state. The base class provides disk
// reads, messaging, and the open *commit group*: this turn's write batch and its waiting replies.
// Rules such as D2 are in docs/internals/replication.md.
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "core/crdt/key_state.h"
#include "core/env/disk.h"
#include "core/storage/record_keys.h"
#include "core/types/data_type.h"
#include "core/vnode/common/replies.h"
#include "core/vnode/common/turn.h"
#include "core/vnode/state/commit_group.h"
#include "core/vnode/state/key_task.h"
#include "core/vnode/state/shared_state.h"

namespace vordb::pb {
class PeerMessage;
}  // namespace vordb::pb

namespace vordb::vnode {

struct Component {
  Component(SharedState& state, Turn& current_turn) : vnode(state), turn(current_turn) {}

  SharedState& vnode;
  Turn& turn;

  ActorId actor_id() const { return {.kind = ActorKind::kVnode, .placement = vnode.id}; }
  // The column family that stores this vnode's data.
  Family column_family() const;
  // These functions build a request for a whole table, one record or a range, but do not issue it.
  ReadRequest table_read(Table table) const;
  ReadRequest point_read(Table table, std::string_view name) const;
  ReadRequest range_read(Table table, std::string_view begin, std::string_view end) const;

  // Returns the type of a bucket. Any type will do for a dropped one, whose tasks store nothing.
  static const types::DataType& type_of(const Bucket* bucket) {
    return bucket ? types::data_type(*bucket) : types::set_type();
  }

  // Consumes and returns `read_result` if it is non-null. Otherwise issues `request()` and returns
  // its result. If the read has to wait for the disk, moves `task` into `parked`, which is a
  // ParkedTasks or has the same park(), and returns nullopt.
  template <typename Parked, typename Task, typename MakeRequest>
  std::optional<ReadResult> next_result(Parked& parked, Task& task, ReadResult*& read_result,
                                        MakeRequest&& request) {
    if (ReadResult* ready = std::exchange(read_result, nullptr)) return std::move(*ready);
    ReadRequest next = request();
    next.is_background = task.is_background();
    std::optional<ReadResult> result = turn.env.disk.read(actor_id(), vnode.tasks.new_op(), next);
    if (!result) parked.park(vnode.tasks.begin_wait(Task::kKind), std::move(task));
    return result;
  }
  // Runs the task again once the open commit group is durable, and keeps its key latched (locked)
  // meanwhile. A task on a large key calls this after each page, which bounds the work of a turn
  // and the size of a batch.
  TaskStatus continue_after_commit(KeyTask& task);
  // Whether the task's reads succeeded and the vnode is not corrupt.
  bool is_loaded(const KeyTask& task) const { return task.load.status.ok() && !vnode.is_corrupt(); }
  // The error for a client whose request failed in a disk read.
  ClientError read_error() const {
    return vnode.is_corrupt() ? corrupt_partition() : read_failed();
  }
  // The error for a request on a bucket that the configuration lacks.
  ClientError missing_bucket_error(BucketId bucket) const {
    if (!turn.configuration.is_future_bucket(bucket)) return bucket_deleted();
    return rejected(ErrorCode::kUnavailable, "the bucket is not known to this node yet", "retry");
  }
  // Decodes an entry. On corruption, returns null, updates `status` and calls check_corruption().
  SharedEntry decode(const Record& record, absl::Status* status);
  // If `status` is DataLoss, marks the vnode as corrupt and logs that once.
  void check_corruption(const absl::Status& status);

  // Returns the write batch being built, and schedules its commit for the end of the turn.
  CommitGroup& open_group();
  // Returns the ReplicaStatus for modification, and schedules a write of the vnode's state record.
  ReplicaStatus& mutable_status();

  // Sends `reply` to the coordinator of `request`.
  template <typename Request>
  void reply_to(const Request& request, Message&& reply) {
    turn.outbox.push_back(to_coordinator(vnode.self.node, request, std::move(reply)));
  }
  // Returns the limit on transfers from `source` if it is in another site or has a long round trip.
  // Otherwise returns null.
  TransferWindow* distant_window(NodeNumber source) const;
  // Whether the timestamp `sent` of the peer `from` must be ignored, with the data that carries it,
  // because it comes from another site and is too far ahead (S12).
  bool is_too_far_ahead(NodeNumber from, Hlc sent) const;
  // Whether a peer is unavailable or this vnode lags behind one, which stops the stable time.
  bool is_stable_time_blocked() const;
  // Records that a request to `source` was answered, or has timed out, now.
  void record_transfer_latency(NodeNumber source, uint64_t requested_us) const;
  // Returns a random nonzero ID for a snapshot transfer or scrub. It must be unique across
  // restarts, because messages of an earlier session may still be in flight.
  uint64_t new_session_id() { return std::max<uint64_t>(turn.env.random.next(), 1); }
  // Returns the hybrid logical clock (HLC) timestamp to report to the other owners. Later mutations
  // get higher timestamps.
  Hlc announced_time();
  // Sends a message to other owners, after filling in the fields that describe the sender.
  void send(std::span<const NodeNumber> to, pb::PeerMessage& message);
  void send(NodeNumber to, pb::PeerMessage& message) { send({&to, 1}, message); }
};

}  // namespace vordb::vnode
