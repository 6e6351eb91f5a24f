#include "sim/checkers/bucket_oracle.h"

#include <algorithm>

namespace vordb::sim {

namespace {
constexpr uint64_t kPropagationUs = 10'000'000;
}

BucketOracle::BucketOracle(OracleContext& context)
    : context_(context),
      buckets_(context.keyspace.buckets().size()),
      was_dropped_(context.keyspace.buckets().size(), false) {}

void BucketOracle::on_begin(const Call& call) {
  if (call.operation == Operation::kCreateBucket)
    buckets_[call.bucket].on_begin(call.id, true, call.span.begin);
  if (call.operation == Operation::kDeleteBucket)
    buckets_[call.bucket].on_begin(call.id, false, call.span.begin);
}

// In a cluster, a node may respond from a stale bucket table, so the span starts at the last step
// up to which all changes have propagated.
Span BucketOracle::visible_span(const Call& call) const {
  if (context_.is_single_node()) return call.span;
  return {std::min(call.span.begin, context_.table_propagation_step), call.span.end};
}

bool BucketOracle::may_have_changed(const Call& call) const {
  return !context_.keyspace.bucket(call.bucket).is_default &&
         buckets_[call.bucket].may_observe(false, visible_span(call));
}

void BucketOracle::on_response(const Call& call, const ClientReply& reply) {
  PresenceModel& presence = buckets_[call.bucket];
  prune(presence);
  switch (call.operation) {
    case Operation::kCreateBucket:
    case Operation::kDeleteBucket: {
      // A successful delete implies that the bucket existed, and a create that it did not.
      const bool found = call.operation == Operation::kDeleteBucket;
      context_.findings.record_check(Property::kBucketPresence, presence.is_known_state(found));
      if (!context_.losses[call.bucket].is_excused && !presence.may_observe(found, call.span))
        context_.findings.record_violation(
            Property::kBucketPresence,
            "bucket " + std::to_string(call.bucket) + ": call " + std::to_string(call.id) +
                (found ? " succeeded in deleting it, but it did not exist"
                       : " succeeded in creating it, but it already existed"));
      presence.on_acknowledged(call.id, call.span);
      was_dropped_[call.bucket] = was_dropped_[call.bucket] || found;
      break;
    }
    case Operation::kGetBucket:
      observe(call, call.bucket, true);
      break;
    case Operation::kListBuckets:
      for (uint32_t bucket = 0; bucket < buckets_.size(); ++bucket) {
        const BucketConfig& config = context_.keyspace.bucket(bucket).config;
        const auto found =
            std::find_if(reply.buckets.begin(), reply.buckets.end(),
                         [&](const BucketConfig& c) { return c.name == config.name; });
        if (context_.keyspace.bucket(bucket).is_default) continue;
        // AccessOracle checks which buckets are hidden from a user.
        if (found == reply.buckets.end() && call.user != kAdminUser) continue;
        observe(call, bucket, found != reply.buckets.end());
        if (found != reply.buckets.end() && !(*found == config) &&
            !context_.keyspace.bucket(bucket).change_quorums)
          context_.findings.record_violation(
              Property::kBucketPresence,
              "bucket " + config.name + " is listed with the wrong settings");
      }
      break;
    default:
      check_data_call(call, true);
  }
}

void BucketOracle::on_rejected(const Call& call, ErrorCode code) {
  PresenceModel& presence = buckets_[call.bucket];
  if (changes_bucket_table(call.operation)) presence.on_rejected(call.id);
  if (code == ErrorCode::kBucketNotFound) observe(call, call.bucket, false);
  if (code == ErrorCode::kBucketExists) observe(call, call.bucket, true);
}

void BucketOracle::on_indeterminate(const Call& call, Step end) {
  if (changes_bucket_table(call.operation)) buckets_[call.bucket].on_indeterminate(call.id, end);
}

void BucketOracle::check_data_call(const Call& call, bool present) {
  const WorkloadBucket& plan = context_.keyspace.bucket(call.bucket);
  if (plan.is_default) {
    if (!present)
      context_.findings.record_violation(Property::kBucketPresence,
                                         "default bucket " + plan.config.name + " is missing");
    return;
  }
  if (plan.recreate_during_run && !call.is_mutation())
    context_.findings.record_check(Property::kBucketNoResurrection, was_dropped_[call.bucket]);
  observe(call, call.bucket, present);
}

void BucketOracle::observe(const Call& call, uint32_t bucket, bool present) {
  // The client has abandoned the call, and the history needed to check it may be pruned.
  if (call.span.begin < context_.horizon) return;
  if (context_.losses[bucket].is_excused)
    return context_.findings.record_excuse(Property::kBucketPresence);
  PresenceModel& presence = buckets_[bucket];
  prune(presence);
  context_.findings.record_check(Property::kBucketPresence, presence.is_known_state(present));
  if (context_.is_single_node()) {
    // The shards of a node apply a change one after another, and all do so before the response.
    // Until then, one shard may expose the change while another still does not.
    const bool everywhere = changes_bucket_table(call.operation) || !presence.has_write_in_flight();
    if (everywhere ? presence.observe(present, call.span)
                   : presence.may_observe(present, call.span))
      return;
  } else if (presence.may_observe(present, visible_span(call))) {
    return;  // a possibly stale observation is not recorded as evidence
  }
  context_.findings.record_violation(
      Property::kBucketPresence, "bucket " + context_.keyspace.bucket(bucket).config.name + " is " +
                                     (present ? "present" : "missing") + " for call " +
                                     std::to_string(call.id) + " (" + to_string(call.operation) +
                                     ") by client " + std::to_string(call.client));
}

void BucketOracle::prune(PresenceModel& presence) {
  presence.prune_before(context_.is_single_node()
                            ? context_.horizon
                            : std::min(context_.horizon, context_.table_propagation_step));
}

void BucketOracle::on_tick(Step step, uint64_t now_us, bool quiescent) {
  if (!quiescent) return quiescent_ticks_.clear();
  quiescent_ticks_.push_back({now_us, step});
  while (quiescent_ticks_.front().time_us + kPropagationUs <= now_us) {
    mark_propagated(quiescent_ticks_.front().step, step);
    quiescent_ticks_.pop_front();
  }
}

void BucketOracle::mark_propagated(Step cutoff, Step now) {
  context_.table_propagation_step = std::max(context_.table_propagation_step, cutoff);
  for (OracleContext::BucketLossState& losses : context_.losses) {
    if (losses.drop_propagation_step == kNever && losses.drops_in_flight == 0 &&
        losses.last_drop_end <= context_.table_propagation_step)
      losses.drop_propagation_step = now;
  }
}

}  // namespace vordb::sim
