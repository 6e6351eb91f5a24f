// Runs mutations. One owner, the *mutator*, executes a mutation and replicates the result. It
// succeeds once W owners of each owner set have stored it durably (C13). A moving partition has two
// owner sets. A mutation that depends on the key's state may begin with a quorum read (C16, D19),
// after which other owners *push* (send) to the mutator the entries that it lacks.
//
// A mutation must be executed at most once. A rejection proves that the attempt had no effect, so
// another may follow if the cause is specific to that owner, such as a full disk. An attempt
// without a reply may have been applied, so no other owner is tried. A mutation with an idempotency
// key (`request_token`) goes only to the owner that detects duplicates (D17), and may be resent.
//
// Redis commands are sent as a *program*, normally to the owner that orders them, the placement's
// *home* (state/home_route.h). A *flush* (FLUSHDB) replaces their bucket with an empty one.
#pragma once

#include "core/coordinator/component.h"

namespace vordb::coordinator {

// The points at which Writer::write() can be entered. In contrast, a Stage (state/request_state.h)
// names what the request waits for between two steps.
enum class WriteStep {
  kChooseOwner,  // begin an attempt: choose the mutator, and start the quorum read, if any
  kRepairOwner,  // have the entries that the mutator lacks pushed to it
  kExecute,      // send the mutation to the mutator
  kReplicate,    // check whether W owners have stored the mutation
  kWriteBack,    // push to W owners the unchanged entries that the reply depends on
  kReply         // send the reply
};

class Writer : Component {
 public:
  explicit Writer(const Component& parent) : Component(parent) {}

  // Checks and starts a mutation. If it needs nothing but the local vnode, it usually takes the
  // *direct path*: it is sent there without a QuorumState, which holds the progress of the steps
  // above. The coordinator then keeps no copy, and can retry only if the vnode returns the mutation
  // with its rejection.
  void start(AdmittedRequest&& request, const Bucket& bucket);
  // Runs a mutation from `step` until it must wait or ends. kRepairOwner needs `merged`, the result
  // of the quorum read.
  void write(OpId op, WriteStep step, const MergedResponses* merged = nullptr);

  // ---- events

  // Handles the mutator's result, rejection or progress report.
  void handle_mutation_reply(KeyMutationReply&& reply);
  // Continues an overdue stage: begins an attempt (kWaiting), resends a mutation with an
  // idempotency key (kMutating), or requests the missing acknowledgements (kCollecting).
  void retry(OpId op);
  // Repeats the current stage with the new owners in QuorumState::sets (C11). A mutation that was
  // sent is not executed again: only its acknowledgements are collected again.
  void adopt_new_owners(OpId op);
  // Restarts a Redis write in the bucket that has replaced its own. Any other mutation on a dropped
  // bucket, or one whose bucket has no replacement, fails.
  void restart_after_flush(OpId op);

 private:
  // Returns 0 if none of `candidates` can execute the mutation now. Redis commands ignore them
  // (H3).
  NodeNumber choose_mutator(RequestState& pending, OwnerMask candidates) const;
  // These two return true if write() can continue, and false if the request waits or has failed.
  bool try_begin_attempt(OpId op);
  bool try_confirm_mutator(OpId op, const MergedResponses& merged);
  void send_mutation(OpId op);
  // Here, true means that write() must stop: a write-back has begun, or the request has failed.
  bool try_write_back_unmodified(OpId op);
  void wait_for_owner(OpId op);
  void handle_rejection(KeyMutationReply&& reply);
  void handle_local_reply(KeyMutationReply&& reply);
};

// The total size of the value and the elements.
uint64_t payload_bytes(const KeyMutation& mutation);

}  // namespace vordb::coordinator
