// Runs mutations. One owner, the mutator, executes a mutation exactly once and replicates the
// resulting state. W owners of each owner set must store it durably before the client gets its
// reply (C13). A partition has two owner sets while it moves. A mutation that depends on the key's
// state may begin with a quorum read, whose result is first pushed (copied) to the mutator (C16).
//
// A mutation that an owner rejects was not applied there and never will be, so the next owner is
// tried. A mutation without a reply may have been applied, so no other owner is tried. It is resent
// only if it has an idempotency key (`request_token`), and only to the same owner, which detects
// the duplicate. For a Redis command, a HomeRoute chooses the owners instead (home_route.h).
// Rules C1 to C38 are in docs/internals/membership.md, and the D and I rules in replication.md.
#pragma once

#include "core/coordinator/component.h"

namespace vordb::coordinator {

class Writer : Component {
 public:
  explicit Writer(const Component& parent) : Component(parent) {}

  // Chooses the executing owner, and sends it the mutation or starts the read that precedes it.
  void begin_mutation(OpId op);
  // Continues after that read. It first repairs the executing owner if that lacks merged entries.
  void prepare_mutation(OpId op, const MergedResponses& merged);
  // Sends the mutation to the chosen mutator.
  void send_mutation(OpId op);
  // Handles the mutator's result, rejection or progress report.
  void handle_mutation_reply(KeyMutationReply&& reply);
  // Continues with write_back_unmodified() if W owners have stored the mutation.
  void check_write_quorum(OpId op);
  // Copies to W owners the entries that the reply depends on but the mutation did not change, and
  // completes the request.
  void write_back_unmodified(OpId op);
  // Starts a mutation whose bucket is gone again in the bucket that has replaced it, or fails it.
  void restart_after_flush(OpId op);

 private:
  NodeNumber choose_mutator(RequestState& pending) const;
  void wait_for_owner(OpId op);
  void handle_rejection(KeyMutationReply&& reply);
  void handle_local_reply(KeyMutationReply&& reply);
};

// Returns the initial state for a mutation that involves other replicas. The state owns `planned`.
Box<QuorumState> plan_mutation(KeyMutation&& planned, const Bucket& bucket, uint8_t w,
                               bool read_first, const Turn& turn);

// The total size of the value and the elements.
uint64_t payload_bytes(const KeyMutation& mutation);

}  // namespace vordb::coordinator
