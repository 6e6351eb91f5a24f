// The coordinator executes client requests against the cluster. It finds the key's owners, which
// are the nodes that store a replica of it, sends them the request, waits for a quorum, and builds
// the reply. Each shard (thread) has one coordinator for the requests of its own connections.
//
// A placement is a partition at one replication factor, and a vnode is one owner's replica of it.
// Most methods take a Turn, which gives them the configuration and the means to send messages.
//
//   admission.h     the limits on requests, bytes and retries in flight
//   lock_table.h    locks that order the requests of a connection
//   coordinator.cc  admission, rejection, timeouts and retries; bucket operations
//   authorize.cc    authorization
//   key_request.cc  validation and dispatch of single-key requests
//   read.cc         single-replica and quorum reads
//   write.cc        mutations: one owner executes, W owners store the result
//   node_context.cc what mutations observe of earlier requests through this node
//   repair.cc       read repair and write-back
//   reply.cc        builds the client's reply from the entries (units of storage) of a key
//   list_keys.cc    key listing
//   redis.cc        the parts of reads and writes that are specific to Redis keys
//
// Invariants (C11 to C16):
// - When the owners of a partition change, so does its partition version, and each pending request
//   starts a new attempt with a new operation ID. Late responses to the old attempt are ignored. A
//   mutation that was already sent keeps its ID, because it must not be executed twice. Its
//   acknowledgements are then ignored until the executing owner has replied.
// - Quorums count distinct owners (owner_sets.h) and are never lowered.
// - Requests of one connection on one key take effect in order.
// - Each request gets exactly one reply. kRejected means that nothing was or will be applied. Once
//   a mutation has been sent to an owner, a failure is reported as kUnknown unless that owner
//   rejects it.
// Labels such as C11 refer to rules in docs/internals/membership.md.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/api/cached_read.h"
#include "core/api/client_api.h"
#include "core/api/node_options.h"
#include "core/api/receiver_state.h"
#include "core/api/service_level.h"
#include "core/base/fields.h"
#include "core/base/op_table.h"
#include "core/cluster/config/configuration.h"
#include "core/coordinator/admission.h"
#include "core/coordinator/lock_table.h"
#include "core/coordinator/request_state.h"
#include "core/crdt/hlc.h"
#include "core/env/env.h"

namespace vordb {
class KeyCache;
namespace pb {
class PeerMessage;
}  // namespace pb
}  // namespace vordb

namespace vordb::coordinator {

// The state and interfaces available to the coordinator in one iteration of its shard's event loop.
struct Turn {
  Env& env;
  const Configuration& configuration;
  const NodeOptions& options;
  const KeyCache& cache;          // the shard's key cache, used only for prefetching
  std::vector<Envelope>& outbox;  // messages that the shard delivers after the call
  NodeNumber node = 0;            // this node
  const PeerHealth& peers;
  ServiceLevel service = ServiceLevel::kNormal;
  bool clock_ahead = false;  // the wall clock is too far ahead to accept mutations (C33)
  LocalVnodes& vnodes;
  bool disk_stalled = false;  // the disk is stalled, so this node's vnodes reject requests
};

class Coordinator {
 public:
  Coordinator() = default;  // for decoding a checkpoint
  // `first_op` must be random, so that responses meant for an earlier process of the node do not
  // match an operation of this process.
  Coordinator(uint16_t shard, uint64_t first_op) : shard_(shard), pending_ops_(first_op) {}

  // Starts or queues a client request. The reply is delivered through Network::reply().
  void submit(ClientRequest&& request, Turn& turn);
  // Whether a request that was waiting for admission, for locks (lock_table.h) or for a byte
  // reservation can proceed. Each call to run_ready() runs one such request. A request's timeout
  // begins once it has its locks.
  bool has_ready() const {
    return byte_budget_.can_grant() || next_ready_ < ready_requests_.size() ||
           (!admission_.empty() && has_capacity());
  }
  void run_ready(Turn& turn);
  // Each overload handles one response from a vnode or from the membership actor.
  void step(KeyMutationReply&& reply, Turn& turn);
  void step(KeyReadReply&& reply, Turn& turn);
  void step(KeyListReply reply, Turn& turn);
  void step(KeyAck ack, Turn& turn);
  void step(BucketChangeReply reply, Turn& turn);
  void step(const Observation& recorded, Turn& turn);
  // Returns the state of the operation that a response from another node refers to.
  ReceiverState state_for(const pb::PeerMessage& response) const;
  // Applies a new configuration to pending operations. An operation starts a new attempt if its
  // partition version has changed, and stops counting members that were removed.
  void configuration_changed(Turn& turn);
  // Sends retries, fails over to other replicas, and fails operations that have timed out.
  void tick(Turn& turn);
  // A completed read keeps its ByteBudget reservation until the shard calls
  // release_completed_reads() at the end of the event loop iteration. Local reads complete at once,
  // so a backlog of large ones would otherwise run without a break and block the event loop.
  bool has_completed_reads() const { return completed_read_bytes_ != 0; }
  void release_completed_reads() { byte_budget_.release(std::exchange(completed_read_bytes_, 0)); }

  // Resets the hybrid logical clock (HLC). Only for a node that has joined another cluster.
  void reset_clock() {
    hlc_ = HlcClock();
    recorded_hlcs_.clear();
  }

  // The number of requests that have not been replied to yet.
  size_t unfinished_requests() const {
    return admission_.size() + pending_ops_.size() + held_replies_.size() + locks_.waiter_count() +
           (ready_requests_.size() - next_ready_);
  }
  // Whether so many requests are waiting that the caller should apply backpressure.
  bool is_saturated() const {
    return admission_.size() + locks_.waiter_count() >= kSaturatedQueueFactor * concurrency_limit_;
  }
  const AdmissionQueue& admission() const { return admission_; }
  uint64_t shed_requests() const { return load_.shed_requests; }
  uint64_t deferred_retries() const { return load_.deferred_retries; }
  // The number of replies whose causal context was omitted because it was too large.
  uint64_t omitted_contexts() const { return omitted_contexts_; }
  // The number of reads that found a stale replica and triggered read repair.
  uint64_t read_repairs() const { return read_repairs_; }

 private:
  // The queue lengths at which backpressure and load shedding begin, as multiples of the
  // concurrency limit.
  static constexpr size_t kSaturatedQueueFactor = 8;
  static constexpr size_t kMaxQueueFactor = 16;

  // The measurements for overload control. They are excluded from Shard::fingerprint(), because
  // they contain times and affect behavior only under overload.
  struct LoadStats {
    std::map<NodeNumber, uint64_t> last_response_us;
    ConcurrencyLimit limit;
    // The shard counts as overloaded for one write timeout after requests last had to queue.
    uint64_t overloaded_until_us = 0;
    uint64_t shed_requests = 0;
    uint64_t deferred_retries = 0;
    void add_to(Fingerprint&) const {}
    VORDB_FIELDS(LoadStats, last_response_us, limit, overloaded_until_us, shed_requests,
                 deferred_retries)
  };

  // A large write that has been acknowledged to the client, but not yet by all replicas.
  struct Replication {
    uint64_t bytes = 0;  // still reserved
    uint64_t deadline_us = 0;
    std::vector<NodeNumber> nodes;  // the replicas that have not acknowledged
    VORDB_FIELDS(Replication, bytes, deadline_us, nodes)
  };

  // The reply to a completed request, while its Observation is on the way to the key's shard.
  struct HeldReply {
    ClientId client = 0;
    LockRequest locks;
    ClientReply reply;
    VORDB_FIELDS(HeldReply, client, locks, reply)
  };

  // ---- coordinator.cc
  bool has_capacity() const { return pending_ops_.size() < concurrency_limit_ + exempt_count_; }
  void start(ClientRequest&& request, Turn& turn);
  void enqueue(ClientRequest&& request, Turn& turn);
  void shed(const ClientRequest& request, Turn& turn);
  void wait_for_bytes(OpId op, uint64_t bytes, Turn& turn);
  void grant_bytes(Turn& turn);
  void record_transfer(const RequestState& pending, const Turn& turn);
  void release_when_replicated(OpId op, const RequestState& pending, const Turn& turn);
  void update_replication(OpId op, NodeNumber acknowledged_by, const Turn& turn);
  void record_response(NodeNumber from, const Turn& turn);
  bool is_responsive(NodeNumber node, const Turn& turn) const;
  void record_latency(const RequestState& pending, bool has_failed, const Turn& turn);
  bool is_delayed_by_overload(const QuorumState& quorum, const Turn& turn) const;
  bool awaits_responsive_replica(const QuorumState& quorum, const Turn& turn) const;
  bool is_transfer_blocked(const RequestState& pending, const Turn& turn) const;
  void exempt_stuck_requests(Turn& turn);
  void run(AdmittedRequest&& request, Turn& turn);
  bool reject_if_unready(const AdmittedRequest& request, Turn& turn);
  void respond(ClientId client, const LockRequest& locks, ClientReply&& reply, Turn& turn);
  void finish(OpId op, ClientReply&& reply, Turn& turn);
  void fail(OpId op, ClientError error, Turn& turn);
  void reject(const AdmittedRequest& request, ErrorCode code, std::string message, std::string hint,
              Turn& turn);
  void serve_bucket_query(const AdmittedRequest& request, Turn& turn);
  void change_bucket(AdmittedRequest&& request, Turn& turn);
  void check_invariants(const Turn& turn) const;
  void expire(OpId op, Turn& turn);
  void retry(OpId op, Turn& turn);
  void apply_configuration(OpId op, Turn& turn);
  void fail_bucket_dropped(OpId op, Turn& turn);
  // Gives the operation a new ID and returns it, so that responses to the old ID are ignored.
  OpId renew_id(OpId op);

  // ---- authorize.cc
  void reject_forbidden(const AdmittedRequest& request, Turn& turn);

  // ---- key_request.cc
  bool try_cached_read(const ClientRequest& request, Turn& turn);
  // Looks up a key if the local vnode alone may serve it. On success, `now_ms` in the result is the
  // time at which expiry must be evaluated.
  std::optional<CachedKey> find_cached(const ClientRequest& request, const Bucket& bucket,
                                       Turn& turn);
  LockRequest locks_for(const ClientRequest& request, const Turn& turn) const;
  void access_key(AdmittedRequest&& request, Turn& turn);
  // The check_ methods and parse_context() reject the request if they return false.
  void handle_missing_bucket(const AdmittedRequest& request, Turn& turn);
  bool check_type(const AdmittedRequest& request, const Bucket& bucket, Turn& turn);
  bool check_quorum(const AdmittedRequest& request, const Bucket& bucket, PlacementId placement,
                    Turn& turn);
  bool check_replica_count(const AdmittedRequest& request, const QuorumState& quorum, Turn& turn);
  bool check_mutation(const AdmittedRequest& request, const Bucket& bucket,
                      const KeyMutation& mutation, Turn& turn);
  bool parse_context(const AdmittedRequest& request,
                     std::shared_ptr<const CausalToken>* causal_context, Turn& turn);
  RequestState make_pending(const AdmittedRequest& request, const Bucket& bucket,
                            PlacementId placement, Turn& turn) const;
  void mutate(AdmittedRequest&& request, const Bucket& bucket, Turn& turn);
  void read(AdmittedRequest&& request, const Bucket& bucket, Turn& turn);

  // ---- read.cc
  void read_next_replica(OpId op, Turn& turn);
  // Discards the responses and reads again, for example after `read` has changed.
  void restart_read(OpId op, Turn& turn);
  void begin_quorum_read(OpId op, Turn& turn);
  void send_reads(OpId op, OwnerMask to, Turn& turn);
  void handle_single_read(OpId op, KeyReadReply&& reply, Turn& turn);
  static void add_read_response(QuorumState& quorum, OwnerMask from, KeyReadReply&& reply);
  void handle_quorum_read(OpId op, KeyReadReply&& reply, Turn& turn);
  // Merges the responses if they are sufficient. Returns false if more are needed.
  bool try_merge_reads(OpId op, Turn& turn);
  void merge_reads(OpId op, Turn& turn);
  void complete_read(OpId op, const MergedResponses& merged, Turn& turn);
  // After an empty page of a set, starts a read to check if the set exists. Returns true if it did.
  bool probe_set(OpId op, ClientReply& reply, Turn& turn);
  void read_repair(const RequestState& pending, const MergedResponses& merged, Turn& turn);
  void prepare_mutation(OpId op, const MergedResponses& merged, Turn& turn);

  // ---- write.cc
  NodeNumber choose_mutator(const RequestState& pending, Turn& turn) const;
  void begin_mutation(OpId op, Turn& turn);
  void wait_for_owner(OpId op, Turn& turn);
  void send_mutation(OpId op, Turn& turn);
  void handle_rejection(KeyMutationReply&& reply, Turn& turn);
  void check_write_quorum(OpId op, Turn& turn);
  // Copies to W owners the entries that the reply depends on but the mutation did not change.
  void write_back_unmodified(OpId op, Turn& turn);
  void handle_local_reply(KeyMutationReply&& reply, Turn& turn);

  // ---- node_context.cc
  // The observe_ methods record that the reply shows a write that the local replica may lack.
  static void observe_entry(RequestState& pending, const crdt::Entry& entry, const Turn& turn);
  static void observe_mutation(RequestState& pending, const Turn& turn);
  bool hold_reply(OpId op, const RequestState& pending, ClientReply& reply, Turn& turn);
  static bool plan_read_first(QuorumState& quorum, const KeyMutationReply& rejection);
  void abandon_read_first(OpId op, Turn& turn);
  bool try_complete_read_first(OpId op, Turn& turn);

  // ---- repair.cc
  // Asks QuorumState::senders to send their entries to the owners that are not up to date.
  void push_entries(OpId op, Turn& turn);
  // Asks the executing owner to resend the mutation to the owners that have not acknowledged it.
  void push_mutation(OpId op, Turn& turn);
  void check_push_acks(OpId op, Turn& turn);
  static OwnerMask entry_holders(const QuorumState& quorum);

  // ---- reply.cc
  // Expiry is evaluated at `now_ms`. For a page of a set, `limit` is the page size, `more` is
  // whether the set continues, and `last` is the last subkey that the replicas read.
  static ClientReply to_reply(Operation operation, const KeyState& state, uint64_t now_ms,
                              uint32_t limit = 0, bool more = false, std::string_view last = {});

  // ---- redis.cc
  bool try_cached_redis_read(const ClientRequest& request, Turn& turn);
  // Moves the request's commands into `quorum`, and selects the entries that they need.
  static void plan_redis_read(AdmittedRequest& request, QuorumState& quorum, Turn& turn);
  // Restarts the read so that it loads the whole set or hash, if the result may depend on elements
  // or fields that were not read. Returns true if it restarted the read.
  bool widen_redis_read(OpId op, Turn& turn);
  // Falls back to the original read after widen_redis_read(), because the key is too large.
  void abandon_recount(OpId op, Turn& turn);
  // Stores the key's element counts (redis::Summary) in `merged`.
  static void add_redis_summary(const QuorumState& quorum, MergedResponses& merged);
  // Adds a hash of the quorum read's result to the mutation. The executing owner uses it to detect
  // that it still has set elements or hash fields that the quorum has removed (C16).
  static void attach_read_result(QuorumState& quorum, const KeyState& merged);
  // Runs the commands on `state`. If `more`, `state` is a partial page that ends at subkey `last`.
  static ClientReply redis_reply(const RequestState& pending, const KeyState& state, bool more,
                                 std::string_view last);

  // ---- list_keys.cc
  void list_keys(AdmittedRequest&& request, Turn& turn);
  void request_next_parts(OpId op, std::string after, Turn& turn);
  void request_part(OpId op, Turn& turn);
  void merge_part(KeyListReply&& reply, Turn& turn);
  bool try_complete_part(OpId op, Turn& turn);
  void collect_parts(OpId op, Turn& turn);
  void end_listing(OpId op, ClientReply reply, Turn& turn);

  bool should_avoid_local(PlacementId placement, Turn& turn) const;

  uint16_t shard_;
  HlcClock hlc_;
  OpTable<RequestState> pending_ops_;
  AdmissionQueue admission_;
  size_t concurrency_limit_ = NodeOptions().max_requests_in_flight;
  size_t exempt_count_ = 0;  // requests that are exempt from the concurrency limit
  RetryBudget retry_budget_;
  ByteBudget byte_budget_;
  uint64_t completed_read_bytes_ = 0;
  TransferBackoff transfer_backoff_;
  ResponseSizes response_sizes_;
  std::map<OpId, Replication> replications_;  // acknowledged writes that still hold a reservation
  std::map<OpId, HeldReply> held_replies_;
  std::map<uint16_t, Hlc> recorded_hlcs_;  // by shard: a timestamp that its node context covers
  LoadStats load_;
  LockTable locks_;
  std::vector<AdmittedRequest> ready_requests_;  // a queue of requests that have their locks
  size_t next_ready_ = 0;                        // the index of that queue's head
  uint64_t omitted_contexts_ = 0;
  uint64_t read_repairs_ = 0;
  // Placements whose local vnode recently rejected a request. Other replicas are preferred until
  // the given time.
  std::map<PlacementId, uint64_t> avoid_local_until_us_;
  VORDB_FIELDS(Coordinator, shard_, hlc_, pending_ops_, admission_, concurrency_limit_,
               exempt_count_, retry_budget_, byte_budget_, completed_read_bytes_, transfer_backoff_,
               response_sizes_, replications_, held_replies_, recorded_hlcs_, load_, locks_,
               ready_requests_, next_ready_, omitted_contexts_, read_repairs_,
               avoid_local_until_us_)
};

// Returns the bucket name in the request's `config`, or else its `bucket`.
std::string_view target_bucket_name(const ClientRequest& request);

// Returns the placement of a key, where `key_hash` is its ring_hash().
PlacementId placement_of(const Bucket& bucket, std::string_view key, uint64_t key_hash,
                         const Configuration& configuration);

// Returns the initial state for a mutation that involves other replicas. The state owns `planned`.
Box<QuorumState> plan_mutation(KeyMutation&& planned, const Bucket& bucket, uint8_t w,
                               bool read_first, const Turn& turn);

// Whether requests on the bucket update and use the node context (D19).
bool uses_node_context(const Bucket& bucket, const Turn& turn);

// Whether the user's grants allow the request.
bool is_granted(const ClientRequest& request, const Configuration& configuration);
// Like is_granted(), but costs only one comparison when authentication is disabled.
inline bool is_allowed(const ClientRequest& request, const Turn& turn) {
  return request.user == kAdminUser || is_granted(request, turn.configuration);
}

// Returns the best replica that is in `candidates` and not in `excluded`, or 0 if there is none.
// The order of preference is this node (unless `self_last`), healthy nodes, slow or partly
// connected nodes, and suspected nodes (C34).
NodeNumber choose_replica(const OwnerSets& sets, OwnerMask candidates, OwnerMask excluded,
                          bool self_last, const Turn& turn);

// Returns the replicas to query first for a read quorum. Slow and partly connected ones are omitted
// if the others suffice, because a replica that responds may have to repair other replicas.
OwnerMask preferred_quorum(const QuorumState& quorum, const Turn& turn);

// Addresses `message` to the vnode of its placement on `node`.
template <typename M>
Envelope to_owner(NodeNumber node, M message, const Turn& turn) {
  const ActorId to{ActorKind::kVnode, 0, message.placement};
  return Envelope{to, std::move(message), node == turn.node ? 0 : node};
}

inline uint64_t shard_byte_budget(const Turn& turn) {
  return turn.options.max_bytes_in_flight / turn.options.shards;
}
// Values up to this size need no reservation, because the concurrency limit bounds their total.
inline uint64_t max_unreserved_bytes(const Turn& turn) {
  return shard_byte_budget(turn) / turn.options.max_requests_in_flight;
}

uint64_t payload_bytes(const KeyMutation& mutation);
uint64_t timeout_us(Operation operation, const Turn& turn);
OwnerMask suspected_replicas(const OwnerSets& sets, const Turn& turn);

// The time that a replica has to apply a mutation. The rest of the request's timeout is left for
// the response, so that the client of an overdue mutation learns that it was rejected.
uint32_t apply_timeout_ms(const RequestState& pending, const Turn& turn);

// The delay before retry number `round`, with exponential backoff.
uint64_t retry_delay_us(uint8_t round, const Turn& turn);

}  // namespace vordb::coordinator
