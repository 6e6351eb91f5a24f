// Copies data between the owners of a key on behalf of a request. The coordinator sends no data
// itself. It sends a KeyPush to one owner, the sender, which pushes its entries to the target
// owners. Each target acknowledges to the coordinator once they are durable. Pushes have five uses:
// - Read repair updates the owners that returned stale entries to a read. Nothing waits for it.
// - A write-back (Stage::kWritingBack) stores a result on W owners before the client gets it, so
//   that no later quorum read returns an older state (C15).
// - A removal check (also Stage::kWritingBack) tells a removed write from one that a disk has lost
//   (D24). The state without the write is pushed, and an owner that has the write accepts this only
//   if the push carries a mutation that is new to it.
// - Stage::kRepairingOwner gives the owner that will execute a mutation, the mutator, the entries
//   that a quorum read has shown it to lack (C16).
// - Stage::kCollecting resends an applied mutation to the owners that have not acknowledged it.
//
// After a read, one responder that is up to date for all pushed entries is the only sender. If
// there is none, every responder sends its own entries, and a target has the merged result once it
// has acknowledged all senders. This holds because a sender's durable state only grows, and because
// a push also conveys removals: it includes the range of dots that the sender has seen.
//
// Acknowledgements count only under the current partition version, which changes with the owners of
// the partition (C11). An owner rejects a push under another version.
#pragma once

#include "core/coordinator/component.h"

namespace vordb::coordinator {

class Repairer : Component {
 public:
  explicit Repairer(const Component& parent) : Component(parent) {}

  // Sends missing entries to the owners whose responses were stale. The client does not wait.
  void read_repair(const RequestState& pending, const MergedResponses& merged);
  // Begins a removal check and returns true if one responder has a write that another has seen but
  // no longer holds. This applies only to the read before a mutation, and to a strict or
  // `all_replicas` read. Returns false if the caller can use `merged`: no check is needed, or an
  // earlier one has confirmed the removal, whose holders are then added to `merged`.
  bool try_check_removals(OpId op, MergedResponses& merged);
  // Requests PushProgress::senders to send their entries to the targets that still need them: the
  // mutator in Stage::kRepairingOwner, and otherwise all owners.
  void push_entries(OpId op);
  // Repeats the push, or the read before it, when kRepairingOwner or kWritingBack is overdue.
  void retry_push(OpId op);
  // In Stage::kCollecting, asks each owner that has not acknowledged the mutation whether it has
  // it, and asks the mutator to resend it to these owners.
  void push_mutation(OpId op);
  // Counts an owner's acknowledgement of a push or of a mutation's delta.
  void handle_ack(KeyAck ack);

 private:
  void check_push_acks(OpId op);
  void handle_conflict(OpId op, OwnerMask rejector, OwnerMask sender);
};

// The error for a key whose replicas differ although they have merged the same mutations.
ClientError replicas_differ();

// Returns the senders of a push. One of the `holders` of all entries suffices, preferably this
// node. Without a holder, every responder sends its copies, which the targets merge into the same
// result.
OwnerMask choose_senders(OwnerMask holders, const QuorumState& quorum, const Turn& turn);

}  // namespace vordb::coordinator
