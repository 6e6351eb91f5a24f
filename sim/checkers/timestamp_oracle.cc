#include "sim/checkers/timestamp_oracle.h"

#include <algorithm>

namespace vordb::sim {

TimestampOracle::TimestampOracle(OracleContext& context) : context_(context) {
  for (const WorkloadBucket& plan : context.keyspace.buckets()) keys_.emplace_back(plan.keys);
}

void TimestampOracle::on_response(const Call& call, const ClientReply& reply) {
  context_.findings.record_check(Property::kTimestampsBounded, call.clock_bounds.low_ms > 0);
  if (reply.timestamp_ms < call.clock_bounds.low_ms ||
      reply.timestamp_ms > call.clock_bounds.high_ms)
    context_.findings.record_violation(
        Property::kTimestampsBounded,
        name_of(call) + " got timestamp " + std::to_string(reply.timestamp_ms) +
            ", but the clocks ranged from " + std::to_string(call.clock_bounds.low_ms) + " to " +
            std::to_string(call.clock_bounds.high_ms));
  const WorkloadBucket& plan = context_.keyspace.bucket(call.bucket);
  // A recreated bucket starts with new keys, and no client waits for an abandoned call.
  if (plan.recreate_during_run || call.span.begin < context_.horizon) return;
  Key& key = keys_[call.bucket][call.key];
  const bool reads_first = plan.config.type == BucketType::kLww && context_.is_strict(call.bucket);
  const uint32_t node = context_.executing_node(call);
  if (context_.is_single_node() || reads_first) {
    check_monotonic(call, reply, key.timestamps);
  } else if (node != kNodeUnknown) {
    if (key.by_node.empty()) key.by_node.resize(context_.shape.nodes);
    check_monotonic(call, reply, key.by_node[node]);
  }
  key.last_end = call.span.end;
}

void TimestampOracle::check_monotonic(const Call& call, const ClientReply& reply,
                                      RunningMax<uint64_t>& timestamps) {
  const Step last_end = keys_[call.bucket][call.key].last_end;
  const bool over_crash = context_.last_crash > 0 && last_end > 0 && last_end < context_.last_crash;
  context_.findings.record_check(Property::kTimestampsMonotonic, over_crash);
  const uint64_t min_timestamp_ms = timestamps.max_before(call.span.begin);
  if (reply.timestamp_ms < min_timestamp_ms)
    context_.findings.record_violation(Property::kTimestampsMonotonic,
                                       name_of(call) + " got timestamp " +
                                           std::to_string(reply.timestamp_ms) + " after " +
                                           std::to_string(min_timestamp_ms));
  timestamps.prune_before(context_.horizon);
  timestamps.record(call.span.end, reply.timestamp_ms);
}

}  // namespace vordb::sim
