#include "sim/checkers/counter_oracle.h"

namespace vordb::sim {

CounterOracle::CounterOracle(OracleContext& context) : context_(context) {
  for (const WorkloadBucket& plan : context.keyspace.buckets())
    keys_.emplace_back(plan.config.type == BucketType::kPnCounter ? plan.keys : 0);
}

uint64_t CounterOracle::ttl_ms(const Call& call) const {
  return context_.keyspace.bucket(call.bucket).config.ttl_seconds * 1000;
}

void CounterOracle::on_begin(const Call& call) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  if (ttl_ms(call) > 0 && key.expiry.is_certainly_expired(call.clock_bounds)) {
    key.expiry.on_mutation_begin_after_expiry(call.id, call.span.begin);
    context_.findings.record_check(Property::kCounterExpiry, true);
  } else {
    key.expiry.on_mutation_begin(call.id);
  }
  if (call.operation == Operation::kDelete)
    return key.model.on_reset_begin(call.id, call.span.begin);
  const int64_t amount = int64_t(call.amount);
  if (ttl_ms(call) > 0) key.model.on_purge_begin(call.id, call.span.begin);
  key.model.on_add_begin(call.id, call.operation == Operation::kCounterIncrement ? amount : -amount,
                         call.span.begin);
}

void CounterOracle::on_response(const Call& call, const ClientReply& reply) {
  if (call.is_mutation()) {
    acknowledge(call, reply);
  } else if (call.operation == Operation::kCounterValue) {
    read(call, reply);
  }
}

void CounterOracle::acknowledge(const Call& call, const ClientReply& reply) {
  Key& key = key_of(call);
  const uint64_t ttl = ttl_ms(call);
  key.model.prune_before(context_.horizon);
  if (!key.expiry.may_have_found_expired(call.id, call.clock_bounds))
    key.model.cancel_purge(call.id);
  if (const auto gone = key.expiry.on_mutation_end(call.id)) key.model.on_cleared(*gone, true);
  key.model.on_acknowledged(call.id, call.span);
  // It is unspecified whether deleting an absent counter renews the deadline.
  if (call.operation == Operation::kDelete) {
    key.expiry.on_possible_renewal(call.span.end, call.expiry_ms(reply.timestamp_ms, ttl) + 1);
  } else {
    key.expiry.on_renewal(call.span, call.expiry_ms(reply.timestamp_ms, ttl),
                          call.expiry_ms(reply.timestamp_ms, ttl) + 1);
  }
  key.last_write = call.span.end;
  key.last_node = call.node;
}

void CounterOracle::read(const Call& call, const ClientReply& reply) {
  Key& key = key_of(call);
  Findings& findings = context_.findings;
  key.model.prune_before(context_.horizon);
  const bool found = reply.kind == ClientReply::Kind::kCounter;
  const bool after_crash = context_.last_crash > 0 && key.last_write < context_.last_crash;
  const bool known_absent = key.model.is_known_absent();
  findings.record_check(Property::kCounterSumValid, key.last_write > 0);
  findings.record_check(Property::kCounterDurability, after_crash && key.model.is_known_present());
  findings.record_check(Property::kCounterNoResurrection, known_absent);
  const bool via_other_node =
      !context_.is_single_node() && key.last_write > 0 && key.last_node != call.node;
  findings.record_check(Property::kQuorumReadYourWrites, via_other_node);
  const std::string name = "counter: " + name_of(call);
  if (ttl_ms(call) > 0) {
    const bool expired = key.expiry.is_certainly_expired(call.clock_bounds) &&
                         key.expiry.last_renewal_step() < call.span.begin;
    findings.record_check(Property::kCounterExpiry, expired);
    if (expired && found) {
      findings.record_violation(Property::kCounterExpiry, name + " was returned after it expired");
      return;
    }
    if (!found && key.expiry.may_have_expired(call.clock_bounds)) {
      if (!context_.is_single_node() && key.expiry.has_concurrent_renewal(call.span)) return;
      if (!key.model.may_be_absent(call.span)) key.model.on_cleared(call.span, false);
    }
  }
  const bool explained =
      found ? key.model.check_read(reply.counter, call.span, !context_.is_single_node())
            : key.model.check_absent(call.span);
  if (explained) return;
  const bool dropped = found && context_.dropped_since(call, key.last_write);
  const Property property = via_other_node ? Property::kQuorumReadYourWrites
                            : dropped      ? Property::kBucketNoResurrection
                            : known_absent ? Property::kCounterNoResurrection
                            : after_crash  ? Property::kCounterDurability
                                           : Property::kCounterSumValid;
  findings.record_violation(
      property, name + (found ? " returned " + std::to_string(reply.counter) : " found nothing") +
                    ", which is inconsistent with every order of the calls");
}

void CounterOracle::on_rejected(const Call& call) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  key.expiry.on_mutation_end(call.id);
  if (!key.model.on_rejected(call.id))
    context_.findings.record_violation(
        Property::kCounterSumValid,
        "counter: " + name_of(call) + " was rejected, but a read included its increment");
  // The call may have started to purge an expired counter.
  if (ttl_ms(call) > 0 && key.expiry.may_have_expired(call.clock_bounds))
    key.model.on_cleared(call.span, false);
}

void CounterOracle::on_indeterminate(const Call& call, Step end) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  if (!call.is_drained)
    key.expiry.on_unknown_outcome(call.id, end,
                                  call.expiry_ms(call.clock_bounds.high_ms, ttl_ms(call)));
  key.model.on_indeterminate(call.id, end);
}

void CounterOracle::on_no_longer_queued(const Call& call, Step end) {
  if (!call.is_mutation()) return;
  Key& key = key_of(call);
  key.expiry.on_unknown_outcome(call.id, end,
                                call.expiry_ms(call.clock_bounds.high_ms, ttl_ms(call)));
  key.model.on_no_longer_queued(call.id, end);
}

void CounterOracle::on_bucket_drop_begin(const Call& call) {
  for (Key& key : keys_[call.bucket]) key.model.on_reset_begin(call.id, call.span.begin);
}

void CounterOracle::on_bucket_drop_end(const Call& call, bool rejected) {
  for (Key& key : keys_[call.bucket]) {
    if (rejected) {
      key.model.on_rejected(call.id);
    } else {
      key.model.on_acknowledged(call.id, call.span);
    }
  }
}

void CounterOracle::on_bucket_drop_indeterminate(const Call& call, Step end) {
  for (Key& key : keys_[call.bucket]) key.model.on_indeterminate(call.id, end);
}

bool CounterOracle::listing_may_include(const Call& call, uint32_t key_index) const {
  if (key_index >= keys_[call.bucket].size()) return false;
  const Key& key = keys_[call.bucket][key_index];
  if (ttl_ms(call) > 0 && key.expiry.is_certainly_expired(call.clock_bounds) &&
      key.expiry.last_renewal_step() < call.span.begin)
    return false;
  return key.model.may_be_present(call.span);
}

bool CounterOracle::listing_may_omit(const Call& call, uint32_t key_index) const {
  const Key& key = keys_[call.bucket][key_index];
  return (ttl_ms(call) > 0 && key.expiry.may_have_expired(call.clock_bounds)) ||
         key.model.may_be_absent(call.span);
}

}  // namespace vordb::sim
