// Sends a vnode's replies to request coordinators: the result of a mutation, and the
// acknowledgement of data replicated from another owner. Both are sent only once the data is
// durable.
// Rules such as D17 are in docs/internals/replication.md, and those such as C12 in membership.md.
#pragma once

#include <string>

#include "core/storage/stored_result.h"
#include "core/vnode/common/component.h"
#include "core/vnode/state/commit_group.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

class AckSender : Component {
 public:
  explicit AckSender(const Component& component) : Component(component) {}

  // Schedules the reply to the task's mutation. The reply is sent once `dot`, the mutation's ID, is
  // durable.
  void acknowledge(KeyTask& task, const crdt::Dot& dot, Hlc hlc);
  // Schedules the reply to a mutation that had no effect.
  void acknowledge_noop(KeyTask& task, Hlc hlc);
  // Stores the result of a request under its idempotency key, for retries (D17).
  void store_result(const KeyedResult& result);
  // Called between the steps of a mutation. Keeps the coordinator from timing out.
  void report_progress(MutateTask& mutate);
  // Sends an error reply immediately.
  void reject(const KeyMutation& mutation, ClientError error);
  // Rejects the mutation, and asks its coordinator to read the key from all owners first (D19).
  void request_read(KeyMutation&& mutation);
  // Sends the reply to a mutation that has become durable.
  void send_reply(Waiter&& waiter);
  // Acknowledges data from another owner once all pending write batches are durable. If
  // `is_rejected` is set, sends a rejection immediately instead.
  void acknowledge_merge(const AckWaiter& waiter, bool is_rejected);
  // Acknowledges data that is already durable, or rejects it if the partition's owners have changed
  // since it was sent (C12). If the sender has a newer configuration, the acknowledgement is
  // delayed until this node has it too.
  void acknowledge_durable(const AckWaiter& waiter);
  void send_ack(const AckWaiter& waiter, bool is_rejected);

 private:
  void add_waiter(const KeyTask& task, const crdt::Dot& dot, Hlc hlc);
  std::string make_reply_token(const KeyTask& task, Hlc hlc) const;
};

}  // namespace vordb::vnode
