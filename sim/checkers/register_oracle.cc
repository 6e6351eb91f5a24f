#include "sim/checkers/register_oracle.h"

#include <algorithm>

namespace vordb::sim {

RegisterOracle::RegisterOracle(OracleContext& context) : context_(context) {
  for (const WorkloadBucket& plan : context.keyspace.buckets())
    keys_.emplace_back(plan.config.type == BucketType::kLww ? plan.keys : 0);
}

RegisterModel::ExpiryBounds RegisterOracle::expiry_bounds(const Call& call,
                                                          const ClientReply* reply) const {
  const uint64_t ttl_ms = context_.keyspace.bucket(call.bucket).config.ttl_seconds * 1000;
  if (ttl_ms == 0) return {};
  if (reply != nullptr)
    return {call.expiry_ms(reply->timestamp_ms, ttl_ms),
            call.expiry_ms(reply->timestamp_ms, ttl_ms) + 1};
  // While the call can still be executed, its deadline has no upper bound.
  const bool ended = call.is_drained || call.span.end != kNever;
  return {call.expiry_ms(call.clock_bounds.low_ms, ttl_ms),
          ended ? call.expiry_ms(call.clock_bounds.high_ms, ttl_ms) : kNever};
}

void RegisterOracle::on_begin(const Call& call) {
  if (call.operation == Operation::kPut)
    key_of(call).model.on_put_begin(call.id, call.span.begin, expiry_bounds(call, nullptr));
  if (call.operation == Operation::kDelete)
    key_of(call).model.on_delete_begin(call.id, call.span.begin);
}

void RegisterOracle::on_response(const Call& call, const ClientReply& reply) {
  key_of(call).model.prune_before(context_.horizon);
  switch (call.operation) {
    case Operation::kPut:
    case Operation::kDelete:
      key_of(call).model.on_acknowledged(call.id, call.span, expiry_bounds(call, &reply));
      key_of(call).last_write = call.span.end;
      key_of(call).last_node = call.node;
      break;
    case Operation::kGet:
      if (reply.kind == ClientReply::Kind::kValue) read_value(call, reply);
      if (reply.kind == ClientReply::Kind::kNotFound) read_absent(call);
      break;
    default:
      break;
  }
}

Property RegisterOracle::violated_property(const Call& call, const Key& key,
                                           Property fallback) const {
  const bool via_other_node = key.last_write > 0 && key.last_node != call.node;
  return via_other_node && !context_.is_single_node() ? Property::kQuorumReadYourWrites : fallback;
}

void RegisterOracle::record_checks(const Call& call, const Key& key) {
  Findings& findings = context_.findings;
  const bool has_value = key.model.is_known_state(true);
  const bool after_crash = context_.last_crash > 0 && key.last_write < context_.last_crash;
  findings.record_check(Property::kRegisterLinearizable, key.last_write > 0);
  findings.record_check(Property::kQuorumReadYourWrites,
                        violated_property(call, key, Property::kRegisterLinearizable) !=
                            Property::kRegisterLinearizable);
  findings.record_check(Property::kRegisterDurability, has_value && after_crash);
  findings.record_check(Property::kRegisterAtMostOnce, key.model.has_unknown_outcome());
  findings.record_check(Property::kRegisterNoResurrection,
                        key.last_write > 0 && key.model.is_known_state(false));
  if (context_.keyspace.bucket(call.bucket).config.ttl_seconds > 0)
    findings.record_check(Property::kRegisterExpiry,
                          key.model.is_certainly_expired(call.clock_bounds));
}

void RegisterOracle::read_value(const Call& call, const ClientReply& reply) {
  Findings& findings = context_.findings;
  Key& key = key_of(call);
  record_checks(call, key);
  const auto writer = context_.keyspace.writer_of(call.bucket, call.key, reply.value);
  findings.record_check(Property::kRegisterNoPhantomValues, true);
  if (!writer.has_value()) {
    findings.record_violation(Property::kRegisterNoPhantomValues,
                              name_of(call) + " returned a value that no client wrote");
    return;
  }
  const bool deleted = key.model.is_known_state(false);
  const bool dropped = context_.dropped_since(call, key.last_write);
  const std::string prefix = name_of(call) + " read the value of call " + std::to_string(*writer);
  switch (key.model.check_read(*writer, call.span, call.clock_bounds)) {
    case RegisterModel::Verdict::kNeverWritten:
      findings.record_violation(
          Property::kRegisterLinearizable,
          prefix + ", which was rejected, or overwritten before the retained history");
      break;
    case RegisterModel::Verdict::kStale:
      findings.record_violation(
          violated_property(call, key,
                            dropped   ? Property::kBucketNoResurrection
                            : deleted ? Property::kRegisterNoResurrection
                                      : Property::kRegisterLinearizable),
          prefix + (deleted ? ", which was deleted" : ", which was already overwritten"));
      break;
    case RegisterModel::Verdict::kStaleIndeterminate:
      findings.record_violation(
          violated_property(call, key, Property::kRegisterAtMostOnce),
          prefix + ", which contradicts the observed order of a write with an unknown outcome");
      break;
    case RegisterModel::Verdict::kExpired:
      findings.record_violation(Property::kRegisterExpiry, prefix + ", which has expired");
      break;
    default:
      break;
  }
}

void RegisterOracle::read_absent(const Call& call) {
  Key& key = key_of(call);
  record_checks(call, key);
  if (key.model.check_absent(call.span, call.clock_bounds) == RegisterModel::Verdict::kOk) return;
  const bool after_crash = context_.last_crash > 0 && key.last_write < context_.last_crash;
  context_.findings.record_violation(
      violated_property(
          call, key, after_crash ? Property::kRegisterDurability : Property::kRegisterLinearizable),
      name_of(call) + " found nothing, but an acknowledged value must exist at time " +
          std::to_string(call.clock_bounds.low_ms) + ".." +
          std::to_string(call.clock_bounds.high_ms));
}

void RegisterOracle::on_rejected(const Call& call) {
  if (!call.is_mutation()) return;
  if (!key_of(call).model.on_rejected(call.id))
    context_.findings.record_violation(Property::kRegisterLinearizable,
                                       name_of(call) + " was rejected, but its value was read");
}

void RegisterOracle::on_no_longer_queued(const Call& call, Step) {
  if (call.operation == Operation::kPut)
    key_of(call).model.on_no_longer_queued(call.id, expiry_bounds(call, nullptr));
}

void RegisterOracle::on_indeterminate(const Call& call, Step end) {
  if (!call.is_mutation()) return;
  Call ended = call;
  ended.span.end = end;
  key_of(call).model.on_indeterminate(call.id, end, expiry_bounds(ended, nullptr));
}

void RegisterOracle::on_bucket_drop_begin(const Call& call) {
  for (Key& key : keys_[call.bucket]) key.model.on_delete_begin(call.id, call.span.begin);
}

void RegisterOracle::on_bucket_drop_end(const Call& call, bool rejected) {
  for (Key& key : keys_[call.bucket]) {
    if (rejected) {
      key.model.on_rejected(call.id);
    } else {
      key.model.on_acknowledged(call.id, call.span, {});
    }
  }
}

void RegisterOracle::on_bucket_drop_indeterminate(const Call& call, Step end) {
  for (Key& key : keys_[call.bucket]) key.model.on_indeterminate(call.id, end, {});
}

bool RegisterOracle::listing_may_include(const Call& call, uint32_t key) const {
  return key < keys_[call.bucket].size() &&
         keys_[call.bucket][key].model.may_be_present(call.span, call.clock_bounds);
}

bool RegisterOracle::listing_may_omit(const Call& call, uint32_t key) const {
  return keys_[call.bucket][key].model.may_be_absent(call.span, call.clock_bounds);
}

}  // namespace vordb::sim
