// The base class of the coordinator's components, such as Reader and Writer (see coordinator.h). A
// component is created on the stack for one call. It advances a request, whose progress is in a
// RequestState that it finds by the request's operation ID.
#pragma once

#include <cstdint>

#include "core/base/op_table.h"
#include "core/coordinator/broadcaster.h"
#include "core/coordinator/load/concurrency_control.h"
#include "core/coordinator/load/transfer_control.h"
#include "core/coordinator/responder.h"
#include "core/coordinator/state/request_state.h"
#include "core/coordinator/state/routing.h"
#include "core/coordinator/state/wait_table.h"
#include "core/coordinator/validation.h"
#include "core/crdt/hlc.h"

namespace vordb::coordinator {

// The state that all requests of a shard share.
struct SharedState {
  uint16_t shard = 0;
  HlcClock hlc;  // the hybrid logical clock, for the time at which expiry is evaluated
  OpTable<RequestState> requests;  // the requests in flight, and the parts of key listings
  ConcurrencyControl concurrency;
  TransferControl transfers;
  Responder responder;
  LocalReplicas local_replicas;
  Broadcaster broadcaster;
  WaitTable waits;
  uint64_t read_repairs = 0;
  VORDB_FIELDS(SharedState, shard, hlc, requests, concurrency, transfers, responder, local_replicas,
               broadcaster, waits, read_repairs)
};

// Whether keys of the bucket may have a TTL. Any Redis key (`runs_programs`) may.
inline bool can_expire(const Bucket& bucket) {
  return bucket.config.ttl_seconds != 0 || types::data_type(bucket).layout().runs_programs;
}

struct Component {
  SharedState& shared;
  Turn& turn;  // this turn's environment, configuration and options

  // ---- for a request that has no operation ID yet
  // Both return the initial state of the request, whose timeout begins now. The second is for a
  // request on one key. Inserting the state into `shared.requests` assigns the ID.
  RequestState make_pending(const AdmittedRequest& request) const;
  RequestState make_key_state(const AdmittedRequest& request, const Bucket& bucket,
                              PlacementId placement) const;
  // Both end the request: they send its reply and release its locks.
  void respond(const AdmittedRequest& request, ClientReply&& reply);
  void reject(const AdmittedRequest& request, ClientError error);

  // ---- for a request in flight. Its ID and references to its state become invalid when it ends
  // or gets a new ID.
  RequestState& state_of(OpId op) const { return *shared.requests.find(op); }
  QuorumState& quorum_of(OpId op) const { return *state_of(op).quorum; }  // requests on one key
  // Gives the request a new ID and returns it, so that responses to the old ID are ignored.
  OpId renew_id(OpId op);
  // Suspends the request, under a new ID, until `bytes` are reserved for it in the budget for large
  // values in flight. Its read or mutation then restarts. It is rejected if the wait is too long.
  void wait_for_bytes(OpId op, uint64_t bytes);
  // Removes the request, updates the load statistics, and passes the reply to the Responder.
  void finish(OpId op, ClientReply&& reply);
  // Finishes with an error. If the request's mutation was applied or resent, the error's outcome
  // becomes kUnknown, which tells the client that the mutation may have taken effect.
  void fail(OpId op, ClientError error);

  // Whether other owners are preferred: the local vnode has recently failed a mutation as not ready
  // or corrupt, or this node's disk is stalled.
  bool should_avoid_local(PlacementId placement) const {
    return shared.local_replicas.should_avoid(placement, turn);
  }
};

}  // namespace vordb::coordinator
