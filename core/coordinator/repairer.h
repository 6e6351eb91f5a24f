// Read repair and write-back: instructs owners to push entries and dots to each other on behalf of
// a request, and tracks which owners hold them.
//
// An owner that acknowledges a push of entries from `source` durably holds, under the attempt's
// partition version, at least the state that `source` returned for the read, including removals.
// This is because a push is built from durable state, which only grows, and each entry is sent with
// its clock base. An owner therefore holds the merged entries once it has acknowledged the push of
// every sender. One sender is enough if its response already equaled the merged result (see
// merge_responses.h). A sender holds the entries that it sent.
//
// An owner that acknowledges a dot has it in its durable clock, so it has merged the mutation's
// effect on all entries.
#pragma once

#include "core/coordinator/component.h"

namespace vordb::coordinator {

class Repairer : Component {
 public:
  explicit Repairer(const Component& parent) : Component(parent) {}

  // Sends missing entries to the owners whose responses were stale. The client does not wait.
  void read_repair(const RequestState& pending, const MergedResponses& merged);
  // Asks QuorumState::senders to send their entries to the owners that are not up to date.
  void push_entries(OpId op);
  // Queries each owner that has not acknowledged the mutation, and asks the executing owner to send
  // it to them.
  void push_mutation(OpId op);
  void handle_ack(KeyAck ack);

 private:
  void check_push_acks(OpId op);
};

// Picks one owner from `mask` to send entries, preferring this node.
OwnerMask pick_owner(OwnerMask mask, const OwnerSets& sets, const Turn& turn);

}  // namespace vordb::coordinator
