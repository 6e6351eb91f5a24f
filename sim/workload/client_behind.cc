// Pipelining: a second call is sent on the same connection before the response to the first.
//
// If the calls conflict, a node executes the second only after it has responded to the first. They
// conflict if they use the same key and one is a mutation, or if one operates on the other's
// bucket. The oracles then treat the second call as beginning at the first response, so any earlier
// read or effect is a violation. The client handles the responses in the order of the calls.
#include <utility>

#include "sim/checkers/oracle.h"
#include "sim/workload/client.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kSoonUs = 1;

bool on_bucket(Operation operation) {
  return changes_table(operation) || operation == Operation::kGetBucket;
}

bool waits_for(const Call& first, const Call& call, bool node_alone) {
  if (first.operation == Operation::kPing || call.operation == Operation::kPing) return false;
  if (first.operation == Operation::kListBuckets || call.operation == Operation::kListBuckets)
    return changes_table(first.operation) || changes_table(call.operation);
  if (first.bucket != call.bucket) return false;
  if (on_bucket(first.operation) || on_bucket(call.operation)) return true;
  if (call.operation == Operation::kListKeys) return first.is_mutation();
  if (first.key != call.key) return false;
  // A single node executes two mutations in order, but acknowledges them together.
  if (first.is_mutation() && call.is_mutation()) return !node_alone;
  return first.is_mutation() || call.is_mutation();
}

}  // namespace

void SimClient::send_behind() {
  // The pipelined call would have to wait for all pages of the listing.
  if (current_->operation == Operation::kListKeys) return;
  Behind behind;
  behind.call = workload_->next_after(*current_, calls_behind_);
  Call& call = behind.call;
  dress(call, calls_behind_);
  call.id = host_->next_call_id();
  call.client = index_;
  call.node = current_->node;
  call.attempts = 1;
  ++figures_->pipelined;
  behind.request_id = request_id_ + 1;
  behind.begun = !waits_for(*current_, call, host_->nodes() == 1);
  if (behind.begun) {
    tell_begun(call, host_->step());
  } else {
    ++figures_->ordered;
  }
  if (host_->is_heard()) trace_call(call, "pipelined");
  host_->send_request(index_, call.node, call.user,
                      encode_call(catalogue_, call, behind.request_id));
  behind_ = std::move(behind);
}

bool SimClient::takes_at_once(std::string_view bytes) const {
  if (!behind_.has_value() || !waiting_) return false;
  const std::optional<Answer> answer = decode_answer(bytes);
  return answer.has_value() && answer->request_id == request_id_;
}

// Makes the pipelined call current, after the previous call has ended.
void SimClient::take_behind() {
  Behind behind = *std::exchange(behind_, std::nullopt);
  request_id_ = behind.request_id;
  waiting_ = true;
  listed_.clear();
  if (!behind.begun) {
    // The call cannot read or write anything before the next event.
    tell_begun(behind.call, host_->step() + 1);
    sent_at_us_ = host_->now_us();
  }
  current_ = std::move(behind.call);
  early_answer_ = std::move(behind.early);
  if (early_answer_.has_value()) host_->think_later(index_, kSoonUs);
}

// The connection was closed. A call that was waiting for the previous response never began.
void SimClient::drop_behind() {
  if (!behind_.has_value()) return;
  const Behind behind = *std::exchange(behind_, std::nullopt);
  request_id_ = behind.request_id;
  if (behind.begun && behind.call.is_mutation()) give_up(behind.call);
}

}  // namespace vordb::sim
