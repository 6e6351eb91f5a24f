// Sends replies, and orders the requests of each connection: a request holds its locks
// (state/lock_table.h) from its start until its reply.
//
// The *node context* records the writes that later mutations through this node must supersede (D19
// in docs/internals/replication.md). In buckets that use it, a reply that shows writes of another
// node's replica is held until the key's shard has recorded them. An Observation carries the writes
// to that shard, which returns it as confirmation.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "core/coordinator/state/lock_table.h"
#include "core/coordinator/state/request_state.h"

namespace vordb::coordinator {

class Responder {
 public:
  Responder() = default;
  explicit Responder(uint16_t shard) : shard_(shard) {}

  // Returns false if the request must wait for a lock. It is then moved into a queue, and
  // pop_unblocked() returns it later. Requests without a connection (ID 0) are not ordered.
  bool acquire_locks(AdmittedRequest& request) {
    return request.connection == 0 || locks_.acquire(request);
  }
  const LockTable& locks() const { return locks_; }
  bool has_unblocked() const { return next_unblocked_ < unblocked_.size(); }
  AdmittedRequest pop_unblocked();  // requires has_unblocked(); the request holds its locks

  // Releases the locks and sends the reply. Its causal context, which clients send back with later
  // requests, is signed so that the cluster can verify it, or omitted if too large for a request.
  void respond(ClientId client, const LockRequest& locks, ClientReply&& reply, Turn& turn);
  // Like respond(), but holds the reply until release_held_reply() if the node context needs it.
  void complete(OpId op, const RequestState& pending, ClientReply&& reply, Turn& turn) {
    if (pending.quorum && pending.quorum->observation && try_hold_reply(op, pending, reply, turn))
      return;
    respond(pending.client, pending.locks, std::move(reply), turn);
  }
  // Sends the reply that was held for this Observation, which the key's shard has returned.
  void release_held_reply(const Observation& recorded, Turn& turn);
  // Call when the node has rejoined with an empty store, which clears its node context.
  void forget_recorded_timestamps() { recorded_hlcs_.clear(); }

  // The number of requests that are blocked, unblocked but not started, or have a held reply.
  size_t waiting_requests() const {
    return locks_.waiter_count() + (unblocked_.size() - next_unblocked_) + held_replies_.size();
  }
  // The number of replies whose causal context was omitted because it was too large.
  uint64_t omitted_contexts() const { return omitted_contexts_; }

 private:
  struct HeldReply {
    ClientId client = 0;
    LockRequest locks;
    ClientReply reply;
    VORDB_FIELDS(HeldReply, client, locks, reply)
  };

  bool try_hold_reply(OpId op, const RequestState& pending, ClientReply& reply, Turn& turn);

  uint16_t shard_ = 0;
  LockTable locks_;
  std::vector<AdmittedRequest> unblocked_;  // a queue of requests that have received their locks
  size_t next_unblocked_ = 0;               // the index of that queue's head
  std::map<OpId, HeldReply> held_replies_;
  std::map<uint16_t, Hlc> recorded_hlcs_;  // by shard: a timestamp that its node context covers
  uint64_t omitted_contexts_ = 0;
  VORDB_FIELDS(Responder, shard_, locks_, unblocked_, next_unblocked_, held_replies_,
               recorded_hlcs_, omitted_contexts_)
};

}  // namespace vordb::coordinator
