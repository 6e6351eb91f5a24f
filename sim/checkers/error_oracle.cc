#include "sim/checkers/error_oracle.h"

#include <algorithm>

#include "sim/checkers/expected_quorums.h"

namespace vordb::sim {

bool ErrorOracle::has_cause(const Call& call, const ClientError& error,
                            const ErrorCauses& causes) const {
  const WorkloadBucket& plan = context_.keyspace.bucket(call.bucket);
  const bool alone = context_.is_single_node();
  const bool cluster_faulty =
      !alone && (causes.node_unreachable || causes.membership_changing || causes.non_member);
  // A node whose clock is far ahead of its peers rejects writes.
  const bool ahead = !alone && causes.clock_step && call.is_mutation();
  // The bucket was deleted after the request had been passed to an owner.
  const bool raced_with_drop = plan.recreate_during_run && error.outcome == Outcome::kUnknown;
  const ExpectedQuorums quorums =
      expected_quorums(plan.config, std::min(context_.shape.nodes, causes.site_size));
  const uint32_t w = std::max(call.w, uint32_t(quorums.write));
  const uint32_t r = std::max(call.r, uint32_t(quorums.read));
  // With overlapping quorums, a read may write back, and a write may read first.
  const bool needs_both =
      plan.config.write_quorum + plan.config.read_quorum > plan.config.replication_n;
  const uint32_t needed = plan.change_quorums  ? plan.config.replication_n
                          : needs_both         ? std::max(w, r)
                          : call.is_mutation() ? w
                                               : r;
  const bool is_damaged = context_.loss_of(call.bucket, call.key).is_damaged;
  const bool may_exceed_purge_limit = call.operation == Operation::kSetAdd &&
                                      plan.config.ttl_seconds > 0 &&
                                      plan.elements >= causes.purge_limit;
  switch (error.code) {
    case ErrorCode::kBucketNotFound:
      return plan.recreate_during_run || call.operation == Operation::kCreateBucket ||
             (!alone && !plan.is_default);
    case ErrorCode::kBucketExists:
      return call.operation == Operation::kCreateBucket;
    // The quorum exceeds the number of existing or reachable nodes, or a disk is unresponsive.
    // Requests may also time out while a process is paused.
    case ErrorCode::kUnavailable:
      return needed > std::min(context_.shape.nodes, causes.site_size) ||
             (causes.site_lag && !call.context.empty()) || causes.corruption ||
             causes.node_starting || causes.stall || causes.overload || cluster_faulty || ahead ||
             raced_with_drop || context_.may_have_stale_table(call) || is_damaged ||
             ((causes.transfer_backoff || may_exceed_purge_limit) &&
              error.outcome == Outcome::kRejected);
    case ErrorCode::kBadRequest:
      return call.is_context_tampered || (causes.forced_recovery && !call.context.empty()) ||
             std::max(call.w, call.r) > plan.config.replication_n;
    case ErrorCode::kDiskFull:
      return causes.disk_full;
    case ErrorCode::kCorrupt:
      return causes.corruption || is_damaged;
    case ErrorCode::kForbidden:        // checked by AccessOracle
    case ErrorCode::kUnauthenticated:  // and by BinaryClients
      return call.user != kAdminUser;
    default:
      return false;
  }
}

void ErrorOracle::on_response(const Call& call, const ClientError& error,
                              const ErrorCauses& causes) {
  context_.findings.record_check(Property::kErrorsHaveCause, true);
  if (has_cause(call, error, causes)) return;
  context_.findings.record_violation(
      Property::kErrorsHaveCause,
      std::string("call ") + std::to_string(call.id) + " (" + to_string(call.operation) +
          ") failed although no fault explains the error: " + http_error_code(error.code) + ", " +
          error.message);
}

}  // namespace vordb::sim
