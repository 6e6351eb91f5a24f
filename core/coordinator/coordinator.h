// The coordinator executes client requests against the cluster. It finds the key's owners, which
// are the nodes that store a replica of it, sends them the request, waits for a quorum, and builds
// the reply. Each shard (thread) has one coordinator for the requests of its own connections.
//
// A placement is a partition at one replication factor, and a vnode is one owner's replica of it.
// Most methods take a Turn, which gives them the configuration and the means to send messages.
// A request for a large value first reserves its size in the shard's ByteBudget, which limits the
// bytes in flight.
//
//   validation.h       the checks before a request starts
//   key_requests.h     cached reads, and the dispatch of requests for one key
//   reader.h           reads; Reader::read() shows the stages
//   writer.h           mutations; Writer::write() shows the stages
//   repairer.h         read repair and write-back
//   node_context.h     what mutations observe of earlier requests through this node
//   key_lister.h       key listings
//   bucket_requests.h  operations on buckets
//   broadcaster.h      Redis pub/sub and script loading between nodes
//   retrier.h          retries, timeouts and configuration changes
//   responder.h        replies, and the order of a connection's requests
//   load/              the limits on requests, bytes and retries in flight
//   state/             the state of a request, quorums, and the choice of replicas
//
// Invariants of the requests for one key (C11 to C16 in docs/internals/membership.md):
// - A partition's version changes with its owners, its home or the quorums. A pending request then
//   starts a new attempt with a new operation ID. Late responses to the old attempt are ignored. A
//   mutation that was already sent must not be executed twice, so it keeps its ID until the
//   executing owner replies. Its acknowledgements are then collected again under a new ID.
// - Quorums count distinct owners (owner_sets.h), and failures never lower them.
// - Requests of one connection on one key take effect in order, unless an outcome is kUnknown.
// - Each request gets exactly one reply. kRejected means that nothing was or will be applied. Once
//   a mutation has been sent, a failure is kUnknown (it may be applied), unless the owner has
//   rejected it or found nothing to change. After a resend, a failure is always kUnknown.
#pragma once

#include <cstdint>

#include "core/api/receiver_state.h"
#include "core/coordinator/component.h"

namespace vordb::pb {
class PeerMessage;
}  // namespace vordb::pb

namespace vordb::coordinator {

class Coordinator {
 public:
  Coordinator() = default;  // for decoding a checkpoint
  // `first_op` must be random, so that responses meant for an earlier process of the node do not
  // match an operation of this process. `start_id` identifies the process to its peers.
  Coordinator(uint16_t shard, uint64_t first_op, uint64_t start_id = 0);

  // Starts or queues a client request. The reply is delivered through Network::reply().
  void submit(ClientRequest&& request, Turn& turn);
  // Whether a request that was waiting for admission, for locks (lock_table.h) or for a byte
  // reservation can proceed. run_ready() requires this, and runs one such request. A request's
  // timeout begins once it has its locks.
  bool has_ready() const {
    return shared_.transfers.can_grant() || shared_.responder.has_unblocked() ||
           (!admission().empty() && shared_.concurrency.has_capacity(shared_.requests.size()));
  }
  void run_ready(Turn& turn);
  // Each overload handles one message from a vnode, the membership actor or a broadcaster.
  void step(KeyMutationReply&& reply, Turn& turn);
  void step(KeyReadReply&& reply, Turn& turn);
  void step(KeyListReply reply, Turn& turn);
  void step(KeyAck ack, Turn& turn);
  void step(KeyWake wake, Turn& turn) { shared_.waits.wake(wake.waiter, turn); }
  void step(BucketChangeReply reply, Turn& turn);
  void step(Broadcast&& message, Turn& turn) {
    shared_.broadcaster.receive(std::move(message), turn);
  }
  void step(BroadcastReply&& reply, Turn& turn) {
    shared_.broadcaster.receive(std::move(reply), turn);
  }
  // A reply that shows writes of another node's replica may be held until the key's shard has
  // recorded them, so that later mutations through this node supersede them (node_context.h). The
  // shard confirms this by returning the Observation, which releases the reply.
  void step(const Observation& recorded, Turn& turn);
  // Returns the state of the operation that a response from another node refers to. The simulator
  // uses it to classify messages.
  ReceiverState state_for(const pb::PeerMessage& response) const;
  // Adapts all pending single-key requests to new owners, removed members and dropped buckets.
  void configuration_changed(Turn& turn);
  // Call on shard 0 when a member has a new process, to detect lost pub/sub messages.
  void endpoints_changed(Turn& turn) { shared_.broadcaster.check_processes(turn); }
  // Sends retries, fails over to other replicas, and fails operations that have timed out.
  void tick(Turn& turn);
  // A completed read keeps its ByteBudget reservation until the shard calls
  // release_completed_reads() at the end of the event loop iteration. Local reads complete at once,
  // so a backlog of large ones would otherwise run without a break and block the event loop.
  bool has_completed_reads() const { return shared_.transfers.has_completed_reads(); }
  void release_completed_reads() { shared_.transfers.release_completed_reads(); }

  // Resets the hybrid logical clock (HLC). Only for a node that has rejoined with an empty store.
  void reset_clock() {
    shared_.hlc = HlcClock();
    shared_.responder.forget_recorded_timestamps();
  }

  // The number of requests that have not been replied to yet, plus the parts of key listings.
  size_t unfinished_requests() const {
    return admission().size() + shared_.requests.size() + shared_.responder.waiting_requests() +
           shared_.broadcaster.unfinished_requests() + shared_.waits.size();
  }
  // Whether so many requests are waiting that the caller should apply backpressure.
  bool is_saturated() const {
    return shared_.concurrency.is_saturated(shared_.responder.locks().waiter_count());
  }
  const AdmissionQueue& admission() const { return shared_.concurrency.queue(); }
  // The numbers of requests that were rejected, and of retries that were postponed, under overload.
  uint64_t shed_requests() const { return shared_.concurrency.shed_requests(); }
  uint64_t deferred_retries() const { return shared_.concurrency.deferred_retries(); }
  // The number of replies whose causal context was omitted because it was too large.
  uint64_t omitted_contexts() const { return shared_.responder.omitted_contexts(); }
  // The number of reads that found a stale replica and triggered read repair.
  uint64_t read_repairs() const { return shared_.read_repairs; }
  const SharedState& state() const { return shared_; }

 private:
  void start(ClientRequest&& request, Turn& turn);
  void enqueue(ClientRequest&& request, Turn& turn);
  // Rejects the request because of overload.
  void shed(const ClientRequest& request, Turn& turn);
  void run(AdmittedRequest&& request, Turn& turn);
  void check_invariants(const Turn& turn) const;

  SharedState shared_;
  VORDB_FIELDS(Coordinator, shared_)
};

}  // namespace vordb::coordinator
