#include "core/node/metrics/metrics.h"

#include <algorithm>

namespace vordb {

RequestStatus classify_reply(const ClientReply& reply) {
  if (reply.kind == ClientReply::Kind::kNotFound) return RequestStatus::kNotFound;
  if (reply.kind != ClientReply::Kind::kError) return RequestStatus::kOk;
  return http_status(reply.error, reply.operation) == 503 ? RequestStatus::kUnavailable
                                                          : RequestStatus::kError;
}

Operation operation_for_metrics(Operation requested_operation, bool by_bucket_type,
                                const ClientReply& reply) {
  if (!by_bucket_type) return requested_operation;
  const bool is_read =
      reply.operation == Operation::kSetMembers || reply.operation == Operation::kCounterValue;
  if (reply.kind == ClientReply::Kind::kMembers) return Operation::kSetMembers;
  if (reply.kind == ClientReply::Kind::kCounter) return Operation::kCounterValue;
  return is_read ? reply.operation : requested_operation;
}

void ShardMetrics::record_request(Operation operation, Protocol protocol, RequestStatus status,
                                  uint64_t duration_us, uint64_t now_us) {
  if (status == RequestStatus::kUnavailable) {
    ++unavailable_responses_;
    last_unavailable_us_ = now_us;
    status = RequestStatus::kError;
  }
  ++requests_[int(operation)][int(protocol)][int(status)];
  durations_[int(operation)][int(protocol)].record(duration_us);
}

void ShardMetrics::on_connection_opened(Protocol protocol, bool is_plaintext) {
  ConnectionCounts& connections = connections_[int(protocol)];
  ++connections.open;
  connections.plaintext_open += is_plaintext;
  connections.plaintext_total += is_plaintext;
}

void ShardMetrics::on_connection_closed(Protocol protocol, bool is_plaintext) {
  ConnectionCounts& connections = connections_[int(protocol)];
  --connections.open;
  connections.plaintext_open -= is_plaintext;
}

void ShardMetrics::add(const ShardMetrics& other) {
  for (int operation = 0; operation < kOperationCount; ++operation) {
    for (int protocol = 0; protocol < kProtocols; ++protocol) {
      for (int status = 0; status < kRequestStatuses; ++status) {
        requests_[operation][protocol][status] += other.requests_[operation][protocol][status];
      }
      durations_[operation][protocol].add(other.durations_[operation][protocol]);
    }
  }
  for (int protocol = 0; protocol < kProtocols; ++protocol) {
    ConnectionCounts& into = connections_[protocol];
    const ConnectionCounts& from = other.connections_[protocol];
    into.open += from.open;
    into.rejected += from.rejected;
    into.plaintext_open += from.plaintext_open;
    into.plaintext_total += from.plaintext_total;
    into.failed_logins += from.failed_logins;
  }
  unavailable_responses_ += other.unavailable_responses_;
  last_unavailable_us_ = std::max(last_unavailable_us_, other.last_unavailable_us_);
}

ShardMetrics sum_metrics(const std::vector<ShardSample>& samples) {
  ShardMetrics sum;
  for (const ShardSample& sample : samples) sum.add(sample.metrics);
  return sum;
}

}  // namespace vordb
