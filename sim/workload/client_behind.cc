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

bool is_bucket_operation(Operation operation) {
  return changes_bucket_table(operation) || operation == Operation::kGetBucket;
}

bool waits_for(const Call& first, const Call& call, bool single_node) {
  if (first.operation == Operation::kPing || call.operation == Operation::kPing) return false;
  if (first.operation == Operation::kListBuckets || call.operation == Operation::kListBuckets)
    return changes_bucket_table(first.operation) || changes_bucket_table(call.operation);
  if (first.bucket != call.bucket) return false;
  if (is_bucket_operation(first.operation) || is_bucket_operation(call.operation)) return true;
  if (call.operation == Operation::kListKeys) return first.is_mutation();
  if (first.key != call.key) return false;
  // A single node executes two mutations in order, but acknowledges them together.
  if (first.is_mutation() && call.is_mutation()) return !single_node;
  return first.is_mutation() || call.is_mutation();
}

}  // namespace

void SimClient::send_pipelined() {
  // The pipelined call would have to wait for all pages of the listing.
  if (current_->operation == Operation::kListKeys) return;
  PipelinedCall pipelined;
  pipelined.call = workload_->next_after(*current_, pipelined_calls_);
  Call& call = pipelined.call;
  add_request_options(call, pipelined_calls_);
  call.id = host_->next_call_id();
  call.client = index_;
  call.node = current_->node;
  call.attempts = 1;
  ++stats_->pipelined;
  pipelined.request_id = request_id_ + 1;
  pipelined.begun = !waits_for(*current_, call, host_->nodes() == 1);
  if (pipelined.begun) {
    report_begin(call, host_->step());
  } else {
    ++stats_->ordered;
  }
  if (host_->is_tracing()) trace_call(call, "pipelined");
  host_->send_request(index_, call.node, call.user,
                      encode_call(catalogue_, call, pipelined.request_id));
  pipelined_ = std::move(pipelined);
}

bool SimClient::needs_immediate_delivery(std::string_view bytes) const {
  if (!pipelined_.has_value() || !waiting_) return false;
  const std::optional<DecodedResponse> response = decode_client_response(bytes);
  return response.has_value() && response->request_id == request_id_;
}

// Makes the pipelined call current, after the previous call has ended.
void SimClient::promote_pipelined() {
  PipelinedCall pipelined = *std::exchange(pipelined_, std::nullopt);
  request_id_ = pipelined.request_id;
  waiting_ = true;
  listed_.clear();
  if (!pipelined.begun) {
    // The call cannot read or write anything before the next event.
    report_begin(pipelined.call, host_->step() + 1);
    sent_at_us_ = host_->now_us();
  }
  current_ = std::move(pipelined.call);
  early_response_ = std::move(pipelined.early_response);
  if (early_response_.has_value()) host_->schedule_wakeup(index_, kSoonUs);
}

// The connection was closed. A call that was waiting for the previous response never began.
void SimClient::drop_pipelined() {
  if (!pipelined_.has_value()) return;
  const PipelinedCall pipelined = *std::exchange(pipelined_, std::nullopt);
  request_id_ = pipelined.request_id;
  if (pipelined.begun && pipelined.call.is_mutation()) give_up(pipelined.call);
}

}  // namespace vordb::sim
