// The base class of a vnode's parts. A part is created on the stack for one call and acts on the
// vnode's state within a turn. All parts share reads of the disk, the open commit group, and
// messages to the other owners.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "core/crdt/key_state.h"
#include "core/env/disk.h"
#include "core/vnode/state.h"
#include "core/vnode/state/commit_group.h"
#include "core/vnode/state/tasks.h"
#include "core/vnode/turn.h"

namespace vordb::pb {
class PeerMessage;
class Updates;
}  // namespace vordb::pb

namespace vordb::vnode {

struct Part {
  Part(State& state, Turn& of) : vnode(state), turn(of) {}

  State& vnode;
  Turn& turn;

  // The column family of this vnode's data.
  Family family() const;
  ReadRequest whole(Table table) const;
  ReadRequest point(Table table, std::string_view name) const;
  ReadRequest range(Table table, std::string_view begin, std::string_view end) const;

  // The result, if the disk can answer at once; else nullopt, and the caller parks its task.
  std::optional<ReadResult> read(const ReadRequest& request);
  // The result that the task waited for, if it has `arrived`; it is taken once. Otherwise the
  // result of `request()`; nullopt: the disk does not answer at once, and the task was parked.
  template <typename AnyTask, typename MakeRequest>
  std::optional<ReadResult> next_result(AnyTask& task, ReadResult*& arrived,
                                        MakeRequest&& request) {
    if (ReadResult* came = std::exchange(arrived, nullptr)) return std::move(*came);
    ReadRequest next = request();
    next.background = is_background(task);
    std::optional<ReadResult> result = read(next);
    if (!result) vnode.tasks.park(std::move(task));
    return result;
  }
  // Everything that the task must read has come, and the data can be trusted.
  bool loaded(const KeyTask& task) const { return task.load.status.ok() && !vnode.corrupt(); }
  // Null and a status if the record is damaged.
  SharedEntry decode(const Record& record, absl::Status* status);
  // On data loss, marks the vnode as corrupt and logs that once.
  void note_damage(const absl::Status& status);

  // The open commit group, which takes every change and is committed at the end of the turn.
  CommitGroup& open();
  ReplicaStatus& change_status();

  // Adds a causal delta, with the time of the durable state.
  void add_updates(const CausalDelta& causal_delta, pb::Updates* updates) const;
  // The time that may be announced now; every later tick is above it.
  Hlc announced_time();
  // Sends a message to other owners, after filling in the fields that describe the sender.
  void send(std::span<const NodeNumber> to, pb::PeerMessage& message);
  void send(NodeNumber to, pb::PeerMessage& message) { send({&to, 1}, message); }
};

}  // namespace vordb::vnode
