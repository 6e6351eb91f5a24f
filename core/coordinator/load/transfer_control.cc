#include "core/coordinator/load/transfer_control.h"

#include <algorithm>

#include "core/coordinator/state/routing.h"

namespace vordb::coordinator {

namespace {

// Whether no second transfer of this size fits into the shard's budget. Smaller ones may still run
// beside it. The budget cannot reduce the concurrency of such transfers any further, so their
// durations drive TransferBackoff.
bool is_exclusive_transfer(const RequestState& pending, const Turn& turn) {
  return pending.transfer_bytes > shard_byte_budget(turn) / 2;
}

}  // namespace

void TransferControl::enqueue(OpId op, RequestState& pending, uint64_t bytes, const Turn& turn) {
  const bool is_upgrade = pending.reserved_bytes != 0;
  release(pending);
  pending.awaits_bytes = true;
  pending.transfer_bytes = 0;
  // The margin lets the data grow in the meantime.
  budget_.enqueue(op, bytes + bytes / 8, shard_byte_budget(turn), is_upgrade);
}

void TransferControl::begin_transfer(RequestState& pending, uint64_t bytes, const Turn& turn) {
  pending.awaits_bytes = false;
  pending.reserved_bytes = pending.transfer_bytes = bytes;
  pending.transfer_start_us = turn.env.clock.monotonic_us();
}

void TransferControl::record_completion(OpId op, const RequestState& pending, const Turn& turn) {
  if (is_exclusive_transfer(pending, turn)) record_duration(pending, turn);
  if (pending.reserved_bytes != 0) release_when_replicated(op, pending, turn);
}

// A transfer is slow if it timed out or took over two thirds of the timeout, since a request may
// wait the other third for its reservation. A delay due to failed replicas is no sign of overload.
void TransferControl::record_duration(const RequestState& pending, const Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const uint64_t duration_us = now_us - pending.transfer_start_us;
  if (now_us < pending.deadline_us && duration_us <= timeout_us(pending.operation, turn) * 2 / 3) {
    backoff_.record_fast();
  } else if ((suspected_replicas(pending.quorum->sets, turn) &
              pending.quorum->awaited_replicas()) == 0) {
    // Each shard may run one such transfer, so the node as a whole can exceed its budget. The
    // backoff grows with the number of node budgets that the other shards' transfers would fill.
    const uint64_t factor =
        1 + pending.transfer_bytes * (turn.options.shards - 1) / turn.options.max_bytes_in_flight;
    backoff_.record_slow(pending.transfer_bytes,
                         duration_us * std::min<uint64_t>(factor, turn.options.shards), now_us,
                         turn.env.random.next());
  }
}

// Ends the reservation of a completed request. A large write is still in flight until the remaining
// replicas have stored it. Otherwise writes with a low W would outrun their replication.
void TransferControl::release_when_replicated(OpId op, const RequestState& pending,
                                              const Turn& turn) {
  const QuorumState& quorum = *pending.quorum;
  if (!quorum.write) {
    completed_read_bytes_ += pending.reserved_bytes;
    return;
  }
  if (!quorum.is_applied() || !quorum.write->mutation.wants_acks)
    return budget_.release(pending.reserved_bytes);
  Replication& replication = replications_[op];
  replication.bytes = pending.reserved_bytes;
  replication.deadline_us =
      turn.env.clock.monotonic_us() + kSlowRequestUs + transfer_delay_us(pending, turn);
  const OwnerMask awaited = quorum.awaited_replicas();
  for (const NodeNumber node : quorum.sets.nodes) {
    if ((quorum.sets.bit(node) & awaited) != 0) replication.nodes.push_back(node);
  }
  record_ack(op, /*from=*/0, turn);
}

// Releases the bytes of a completed write once no healthy replica lacks it, or at its deadline.
void TransferControl::record_ack(OpId op, NodeNumber from, const Turn& turn) {
  const auto at = replications_.find(op);
  if (at == replications_.end()) return;
  std::erase_if(at->second.nodes, [&](NodeNumber node) {
    return node == from || turn.peers.is_suspected(node) || turn.peers.is_slow(node);
  });
  if (!at->second.nodes.empty() && turn.env.clock.monotonic_us() < at->second.deadline_us) return;
  budget_.release(at->second.bytes);
  replications_.erase(at);
}

void TransferControl::tick(const Turn& turn) {
  for (auto at = replications_.begin(); at != replications_.end();) {
    const OpId op = at->first;
    ++at;  // record_ack() may erase the element
    record_ack(op, /*from=*/0, turn);
  }
}

uint64_t TransferControl::bytes_of_requests() const {
  uint64_t bytes = budget_.reserved() - completed_read_bytes_;
  for (const auto& [op, replication] : replications_) bytes -= replication.bytes;
  return bytes;
}

uint64_t transfer_delay_us(const RequestState& pending, const Turn& turn) {
  const uint64_t budget = turn.options.max_bytes_in_flight;
  return timeout_us(pending.operation, turn) / 2 * std::min(pending.reserved_bytes, budget) /
         budget;
}

// Unless the replicas are suspected, their silence may be due to the transfer itself. It therefore
// gets extra time, and an exclusive transfer, which may take very long, is never taken as blocked.
bool is_transfer_blocked(const RequestState& pending, const ConcurrencyControl& concurrency,
                         const Turn& turn) {
  const QuorumState& quorum = *pending.quorum;
  if ((quorum.awaited_replicas() & ~suspected_replicas(quorum.sets, turn)) == 0) return true;
  if (is_exclusive_transfer(pending, turn)) return false;
  const uint64_t duration_us = turn.env.clock.monotonic_us() - pending.transfer_start_us;
  return duration_us >= kSlowRequestUs + transfer_delay_us(pending, turn) &&
         !concurrency.awaits_responsive_replica(quorum, turn);
}

}  // namespace vordb::coordinator
