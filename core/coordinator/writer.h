// Runs mutations. One owner, the mutator, executes a mutation exactly once and replicates the
// resulting state. W owners of each owner set must store it durably before the client gets its
// reply (C13). A partition has two owner sets while it moves. A mutation that depends on the key's
// state may begin with a quorum read, whose result is first pushed (copied) to the mutator (C16).
//
// A mutation that an owner rejects was not applied there and never will be, so the next owner is
// tried. A mutation without a reply may have been applied, so no other owner is tried. It is resent
// only if it has an idempotency key (`request_token`), and only to the same owner, which detects
// the duplicate. Redis commands are sent as a *program*, which the placement's *home* executes
// unless it has failed (home_route.h). A flush (FLUSHDB) replaces their bucket with an empty one.
#pragma once

#include "core/coordinator/component.h"

namespace vordb::coordinator {

// The points at which a mutation continues after a wait. See Writer::write().
enum class WriteStep { kChooseOwner, kRepairOwner, kExecute, kReplicate, kWriteBack, kReply };

class Writer : Component {
 public:
  explicit Writer(const Component& parent) : Component(parent) {}

  // Checks and starts a mutation. If the local vnode's reply alone completes it, it is sent there
  // without a QuorumState, and gets one only if that vnode rejects it or the owners change.
  void start(AdmittedRequest&& request, const Bucket& bucket);
  // Runs the stages of a mutation from `step` until it must wait. kRepairOwner needs `merged`, the
  // result of the quorum read.
  void write(OpId op, WriteStep step, const MergedResponses* merged = nullptr);

  // ---- events

  // Handles the mutator's result, rejection or progress report.
  void handle_mutation_reply(KeyMutationReply&& reply);
  // Call when the stage kWaiting, kMutating or kCollecting is overdue.
  void retry(OpId op);
  // Call when QuorumState::sets has a new partition version (C11).
  void adopt_new_owners(OpId op);
  // Restarts a mutation in the bucket that has replaced its own. Fails it if there is none.
  void restart_after_flush(OpId op);

 private:
  NodeNumber choose_mutator(RequestState& pending) const;
  bool try_begin_attempt(OpId op);
  bool try_confirm_mutator(OpId op, const MergedResponses& merged);
  void send_mutation(OpId op);
  bool try_write_back_unmodified(OpId op);
  void wait_for_owner(OpId op);
  void handle_rejection(KeyMutationReply&& reply);
  void handle_local_reply(KeyMutationReply&& reply);
};

// The total size of the value and the elements.
uint64_t payload_bytes(const KeyMutation& mutation);

}  // namespace vordb::coordinator
