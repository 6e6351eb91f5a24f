#include "sim/checkers/weak_counter_oracle.h"

#include <algorithm>

#include "sim/checkers/session_guarantee.h"

namespace vordb::sim {

using Sum = WeakCounter::Sum;

namespace {

int64_t amount_of(const Call& call) {
  const int64_t amount = int64_t(call.amount);
  return call.operation == Operation::kCounterIncrement ? amount : -amount;
}

}  // namespace

WeakCounterOracle::WeakCounterOracle(OracleContext& context) : context_(context) {
  for (const WorkloadBucket& plan : context.keyspace.buckets())
    keys_.emplace_back(plan.config.type == BucketType::kPnCounter ? plan.keys : 0);
}

void WeakCounterOracle::on_begin(const Call& call) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  key.expiry.on_mutation_begin(call.id);
  if (call.operation == Operation::kDelete) {
    key.model.on_reset_begin(call.id, call.node);
  } else {
    key.model.on_add_begin(amount_of(call));
  }
}

void WeakCounterOracle::on_response(const Call& call, const ClientReply& reply) {
  if (call.is_mutation()) {
    acknowledge(call, reply);
  } else if (call.operation == Operation::kCounterValue) {
    read(call, reply);
  }
}

void WeakCounterOracle::acknowledge(const Call& call, const ClientReply& reply) {
  Key& key = key_of(call);
  const uint64_t ttl = context_.ttl_ms(call);
  const uint32_t node = context_.executing_node(call);
  key.model.prune_before(context_.horizon);
  key.expiry.on_mutation_end(call.id);
  key.expiry.on_possible_renewal(call.span.end, reply.timestamp_ms + ttl + 1);
  if (call.operation == Operation::kDelete) {
    key.model.on_reset_acknowledged(call.id, call.span, node);
    return;
  }
  // An owner that has not received a renewal purges the increments that it has so far.
  if (ttl > 0 && key.oldest_ms != UINT64_MAX && key.oldest_ms + ttl <= call.clock_bounds.high_ms) {
    key.model.on_possible_loss(call.span.begin - 1);
    key.oldest_ms = UINT64_MAX;
  }
  key.oldest_ms = std::min(key.oldest_ms, reply.timestamp_ms);
  key.last_add_end = std::max(key.last_add_end, call.span.end);
  key.model.on_add_acknowledged(amount_of(call), call.span, node, context_.shape.nodes,
                                reply.timestamp_ms, !context_.may_be_lost(call));
}

// Sums the increments that the call's causal token covers and that no reset can have cleared.
Sum WeakCounterOracle::session_required_sum(const Call& call) const {
  Sum sum;
  const WeakCounter& model = keys_[call.bucket][call.key].model;
  for (const SessionGuarantee::RequiredWrite& part : call.guarantee->required_writes) {
    if (model.survives_resets(part.begin)) sum.add(part.amount, part.timestamp_ms);
  }
  return sum;
}

void WeakCounterOracle::read(const Call& call, const ClientReply& reply) {
  Findings& findings = context_.findings;
  Key& key = key_of(call);
  key.model.prune_before(context_.horizon);
  if (reply.kind == ClientReply::Kind::kCounter && context_.ttl_ms(call) > 0) {
    findings.record_check(Property::kWeakExpiry, true);
    if (key.expiry.is_certainly_expired(call.clock_bounds) &&
        key.expiry.last_renewal_step() < call.span.begin)
      return findings.record_violation(
          Property::kWeakExpiry, "counter: " + name_of(call) + " was returned after it expired");
  }
  check(call, reply, {}, Property::kWeakNoPhantomValues);
  const uint32_t node = context_.executing_node(call);
  check(call, reply, key.model.added_before(call.span.begin, node), Property::kNodeReadYourWrites);
  if (call.guarantee != nullptr)
    check(call, reply, session_required_sum(call), Property::kSessionReadYourWrites);
  if (!call.is_audit) return;
  check(call, reply, key.model.added_before(call.span.begin), Property::kFinalNoLostWrites);
  const bool found = reply.kind == ClientReply::Kind::kCounter;
  const bool gone = key.last_drop_step > 0 && key.last_add_end < key.last_drop_step;
  if (gone && found)
    findings.record_violation(
        Property::kBucketNoResurrection,
        "counter: " + name_of(call) + " was returned, but its bucket was dropped");
}

void WeakCounterOracle::check(const Call& call, const ClientReply& reply, Sum required_sum,
                              Property property) {
  const Key& key = key_of(call);
  const uint64_t ttl = context_.ttl_ms(call);
  if (ttl > 0 && required_sum.calls > 0 &&
      required_sum.oldest_ms + ttl <= call.clock_bounds.high_ms)
    required_sum = Sum{};
  const bool found = reply.kind == ClientReply::Kind::kCounter;
  context_.findings.record_check(
      property, required_sum.calls > 0 || (found && property == Property::kWeakNoPhantomValues));
  const bool fits = found ? key.model.may_return(reply.counter, required_sum, call.is_audit)
                          : key.model.may_be_missing(required_sum);
  if (fits) return;
  context_.findings.record_violation(
      property, "counter: " + name_of(call) +
                    (found ? " returned " + std::to_string(reply.counter) : " found nothing") +
                    "; it must include +" + std::to_string(required_sum.positive) + " and " +
                    std::to_string(required_sum.negative) + " from " +
                    std::to_string(required_sum.calls) + " acknowledged calls");
}

void WeakCounterOracle::on_rejected(const Call& call) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  key.expiry.on_mutation_end(call.id);
  if (call.operation == Operation::kDelete) {
    key.model.on_reset_rejected(call.id);
  } else {
    key.model.on_add_rejected(amount_of(call));
  }
}

void WeakCounterOracle::on_indeterminate(const Call& call, Step end) {
  if (call.is_mutation() && !call.is_drained) on_no_longer_queued(call, end);
  if (call.is_mutation() && call.operation != Operation::kDelete)
    key_of(call).last_add_end = std::max(key_of(call).last_add_end, end);
}

void WeakCounterOracle::on_no_longer_queued(const Call& call, Step end) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  key.expiry.on_unknown_outcome(call.id, end, call.clock_bounds.high_ms + context_.ttl_ms(call));
  if (call.operation == Operation::kDelete) key.model.on_reset_drained(call.id, end);
}

// A session must see its own increments until it resets the counter.
std::shared_ptr<const SessionGuarantee> WeakCounterOracle::implied_guarantee(
    const Call& call, const ClientReply& reply) {
  auto guarantee = std::make_shared<SessionGuarantee>();
  guarantee->since = call.span.begin;
  if (call.guarantee != nullptr) *guarantee = *call.guarantee;
  if (!call.is_mutation()) return guarantee;
  std::vector<SessionGuarantee::RequiredWrite>& parts = guarantee->required_writes;
  if (call.operation == Operation::kDelete) {
    parts.clear();
    return guarantee;
  }
  parts.push_back({call.span.begin, reply.timestamp_ms, amount_of(call), 0});
  if (parts.size() > SessionGuarantee::kMaxRequiredWrites) parts.erase(parts.begin());
  return guarantee;
}

void WeakCounterOracle::on_possible_loss(uint32_t bucket, uint32_t key) {
  keys_[bucket][key].model.on_possible_loss(context_.loss_of(bucket, key).last_loss);
}

void WeakCounterOracle::on_bucket_drop_begin(const Call& call) {
  for (Key& key : keys_[call.bucket]) key.model.on_reset_begin(call.id, kNodeUnknown);
}

void WeakCounterOracle::clear_required_sums(const Call& call, Step end) {
  for (Key& key : keys_[call.bucket]) key.model.on_reset_drained(call.id, end);
}

void WeakCounterOracle::on_bucket_drop_end(const Call& call, bool rejected) {
  if (!rejected) clear_required_sums(call, call.span.end);
  for (Key& key : keys_[call.bucket]) {
    if (rejected) {
      key.model.on_reset_rejected(call.id);
    } else {
      key.last_drop_step = std::max(key.last_drop_step, call.span.begin);
    }
  }
}

void WeakCounterOracle::on_bucket_drop_indeterminate(const Call& call, Step end) {
  clear_required_sums(call, end);
}

bool WeakCounterOracle::listing_may_include(const Call& call, uint32_t key_index) const {
  return key_index < keys_[call.bucket].size() &&
         keys_[call.bucket][key_index].model.was_ever_added();
}

bool WeakCounterOracle::listing_may_omit(const Call& call, uint32_t key_index) const {
  const Key& key = keys_[call.bucket][key_index];
  const Sum required_sum = key.model.added_before(call.span.begin);
  const uint64_t ttl = context_.ttl_ms(call);
  return required_sum.calls == 0 ||
         (ttl > 0 && required_sum.oldest_ms + ttl <= call.clock_bounds.high_ms);
}

}  // namespace vordb::sim
