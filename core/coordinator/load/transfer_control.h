// Limits the total size of the large values in flight (I8). A transfer is a request that has
// reserved the size of its value in the shard's ByteBudget. The class combines that budget with two
// other parts of admission.h: TransferBackoff, which rejects (sheds) very large transfers for a
// while after a slow one, and ResponseSizes, which predicts the size of a read.
// I8 and I10 are invariants in docs/internals/replication.md.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "core/coordinator/load/admission.h"
#include "core/coordinator/load/concurrency_control.h"
#include "core/coordinator/state/request_state.h"

namespace vordb::coordinator {

class TransferControl {
 public:
  // Queues a reservation of about `bytes` for the request, in place of the one that it holds.
  void enqueue(OpId op, RequestState& pending, uint64_t bytes, const Turn& turn);
  bool can_grant() const { return budget_.can_grant(); }
  // Grants the next reservation. The caller passes it to begin_transfer() or cancel().
  ByteBudget::Reservation grant() { return budget_.grant(); }
  // Assigns the granted bytes to the request, and starts timing its transfer.
  static void begin_transfer(RequestState& pending, uint64_t bytes, const Turn& turn);
  // Returns granted bytes to the budget, if their request has ended, restarted or is being shed.
  void cancel(uint64_t bytes) { budget_.release(bytes); }
  // Whether transfers of this size are shed, because a recent one was too slow.
  bool is_backing_off(uint64_t bytes, const Turn& turn) const {
    return backoff_.should_reject(bytes, turn.env.clock.monotonic_us());
  }
  // Ends the reservation of a request that continues.
  void release(RequestState& pending) { budget_.release(std::exchange(pending.reserved_bytes, 0)); }

  // Ends a transfer. A read keeps its reservation until release_completed_reads(), and an applied
  // write until the remaining healthy replicas have acknowledged it or tick() finds it overdue.
  void record_completion(OpId op, const RequestState& pending, const Turn& turn);
  // Records that node `from` has stored a write. With 0, it only checks whether the wait is over.
  void record_ack(OpId op, NodeNumber from, const Turn& turn);
  void tick(const Turn& turn);
  // The shard releases completed reads at the end of its turn. Local reads complete at once, so a
  // backlog of large ones would otherwise run without a break and block the event loop.
  bool has_completed_reads() const { return completed_read_bytes_ != 0; }
  void release_completed_reads() { budget_.release(std::exchange(completed_read_bytes_, 0)); }

  // The bytes that unfinished requests have reserved.
  uint64_t bytes_of_requests() const;
  ResponseSizes& response_sizes() { return response_sizes_; }

 private:
  // A large write whose client has its reply, but that not all replicas have acknowledged.
  struct Replication {
    uint64_t bytes = 0;  // still reserved
    uint64_t deadline_us = 0;
    std::vector<NodeNumber> nodes;  // the replicas that have not acknowledged
    VORDB_FIELDS(Replication, bytes, deadline_us, nodes)
  };

  void record_duration(const RequestState& pending, const Turn& turn);
  void release_when_replicated(OpId op, const RequestState& pending, const Turn& turn);

  ByteBudget budget_;
  uint64_t completed_read_bytes_ = 0;
  TransferBackoff backoff_;
  ResponseSizes response_sizes_;
  std::map<OpId, Replication> replications_;
  VORDB_FIELDS(TransferControl, budget_, completed_read_bytes_, backoff_, response_sizes_,
               replications_)
};

// Returns the time by which a transfer's retries are delayed, because an early one would duplicate
// it. The time is proportional to the size, up to half of the timeout at max_bytes_in_flight.
uint64_t transfer_delay_us(const RequestState& pending, const Turn& turn);

// Whether a transfer waits for no responsive replica, and should give up its reservation (I10).
bool is_transfer_blocked(const RequestState& pending, const ConcurrencyControl& concurrency,
                         const Turn& turn);

}  // namespace vordb::coordinator
