#include "sim/checkers/weak_register_oracle.h"

#include <algorithm>

#include "sim/checkers/session_guarantee.h"

namespace vordb::sim {

using Verdict = WeakRegister::Verdict;

WeakRegisterOracle::WeakRegisterOracle(OracleContext& context) : context_(context) {
  for (const WorkloadBucket& plan : context.keyspace.buckets())
    keys_.emplace_back(plan.config.type == BucketType::kLww ? plan.keys : 0);
}

void WeakRegisterOracle::on_begin(const Call& call) {
  if (call.is_mutation())
    key_of(call).model.on_begin(call.id, call.operation == Operation::kPut, call.span.begin);
}

void WeakRegisterOracle::on_response(const Call& call, const ClientReply& reply) {
  Key& key = key_of(call);
  key.acked_writes.prune_before(context_.horizon);
  for (RunningMax<AckedWrite>& node : key.by_node) node.prune_before(context_.horizon);
  if (call.is_mutation()) {
    acknowledge(call, reply);
  } else if (call.operation == Operation::kGet) {
    read(call, reply);
  }
}

void WeakRegisterOracle::acknowledge(const Call& call, const ClientReply& reply) {
  Key& key = key_of(call);
  key.model.on_acknowledged(call.id, call.span.end, reply.timestamp_ms);
  if (context_.may_be_lost(call)) return;
  const AckedWrite required_write{reply.timestamp_ms, call.operation == Operation::kDelete};
  key.acked_writes.record(call.span.end, required_write);
  const uint32_t node = context_.executing_node(call);
  if (node == kNodeUnknown) return;
  if (key.by_node.empty()) key.by_node.resize(context_.shape.nodes);
  key.by_node[node].record(call.span.end, required_write);
}

void WeakRegisterOracle::read(const Call& call, const ClientReply& reply) {
  Findings& findings = context_.findings;
  Key& key = key_of(call);
  std::optional<uint64_t> writer;
  if (reply.kind == ClientReply::Kind::kValue) {
    writer = context_.keyspace.writer_of(call.bucket, call.key, reply.value);
    findings.record_check(Property::kRegisterNoPhantomValues, true);
    if (!writer.has_value()) {
      findings.record_violation(Property::kRegisterNoPhantomValues,
                                name_of(call) + " returned a value that no client wrote");
      return;
    }
  }
  check(call, writer, {}, Property::kWeakNoPhantomValues);
  if (call.guarantee != nullptr)
    check(call, writer, {call.guarantee->timestamp_ms, false}, Property::kSessionReadYourWrites);
  const uint32_t node = context_.executing_node(call);
  if (node < key.by_node.size())
    check(call, writer, key.by_node[node].max_before(call.span.begin),
          Property::kNodeReadYourWrites);
  if (!call.is_audit) return;
  const AckedWrite newest = key.acked_writes.max_before(call.span.begin);
  check(call, writer, newest,
        newest.is_delete ? Property::kFinalNoResurrection : Property::kFinalNoLostWrites);
}

void WeakRegisterOracle::check(const Call& call, std::optional<uint64_t> writer,
                               AckedWrite required_write, Property property) {
  Findings& findings = context_.findings;
  Key& key = key_of(call);
  const uint64_t ttl = context_.ttl_ms(call);
  findings.record_check(property, writer.has_value() ? property == Property::kWeakNoPhantomValues ||
                                                           required_write.timestamp_ms > 0
                                                     : required_write.timestamp_ms > 0);
  if (ttl > 0 && writer.has_value()) findings.record_check(Property::kWeakExpiry, true);
  const Verdict verdict =
      writer.has_value()
          ? key.model.check_read(*writer, required_write.timestamp_ms, ttl, call.clock_bounds,
                                 call.is_audit)
          : key.model.check_absent(required_write.timestamp_ms, ttl, call.clock_bounds);
  if (verdict == Verdict::kOk) return;
  if (verdict == Verdict::kExpired) property = Property::kWeakExpiry;
  if (verdict == Verdict::kDropped) property = Property::kBucketNoResurrection;
  if (verdict == Verdict::kNeverWritten) property = Property::kWeakNoPhantomValues;
  static constexpr const char* kReasons[] = {"",
                                             "was rejected or never written",
                                             "is too old",
                                             "has expired",
                                             "contradicts an acknowledged put",
                                             "was dropped with its bucket"};
  findings.record_violation(
      property, name_of(call) + " read " +
                    (writer.has_value() ? "the value of call " + std::to_string(*writer)
                                        : std::string("nothing")) +
                    ", which " + kReasons[int(verdict)] + "; expected a timestamp of at least " +
                    std::to_string(required_write.timestamp_ms));
}

void WeakRegisterOracle::on_rejected(const Call& call) {
  if (call.is_mutation() && !key_of(call).model.on_rejected(call.id))
    context_.findings.record_violation(Property::kWeakNoPhantomValues,
                                       name_of(call) + " was rejected, but its value was read");
}

void WeakRegisterOracle::on_indeterminate(const Call& call, Step) {
  if (call.is_mutation()) key_of(call).model.on_indeterminate(call.id, call.clock_bounds.high_ms);
}

void WeakRegisterOracle::on_no_longer_queued(const Call& call, Step) {
  if (call.is_mutation()) key_of(call).model.on_indeterminate(call.id, call.clock_bounds.high_ms);
}

std::shared_ptr<const SessionGuarantee> WeakRegisterOracle::implied_guarantee(
    const Call& call, const ClientReply& reply) {
  auto guarantee = std::make_shared<SessionGuarantee>();
  guarantee->since = call.span.begin;
  if (call.guarantee != nullptr) *guarantee = *call.guarantee;
  uint64_t seen = call.is_mutation() ? reply.timestamp_ms : 0;
  if (reply.kind == ClientReply::Kind::kValue) {
    const auto writer = context_.keyspace.writer_of(call.bucket, call.key, reply.value);
    if (writer.has_value()) seen = key_of(call).model.timestamp_of(*writer);
  }
  guarantee->timestamp_ms = std::max(guarantee->timestamp_ms, seen);
  return guarantee;
}

void WeakRegisterOracle::clear_acked_writes(uint32_t bucket) {
  for (uint32_t key = 0; key < keys_[bucket].size(); ++key) on_possible_loss(bucket, key);
}

void WeakRegisterOracle::on_possible_loss(uint32_t bucket, uint32_t key) {
  keys_[bucket][key].acked_writes.clear();
  keys_[bucket][key].by_node.clear();
}

void WeakRegisterOracle::on_bucket_drop_begin(const Call&) {}

void WeakRegisterOracle::on_bucket_drop_end(const Call& call, bool rejected) {
  if (rejected) return;
  clear_acked_writes(call.bucket);
  for (Key& key : keys_[call.bucket]) key.model.on_dropped(call.span.begin);
}

void WeakRegisterOracle::on_bucket_drop_indeterminate(const Call& call, Step) {
  clear_acked_writes(call.bucket);
}

bool WeakRegisterOracle::listing_may_include(const Call& call, uint32_t key) const {
  return key < keys_[call.bucket].size() && keys_[call.bucket][key].model.has_unrejected_write();
}

bool WeakRegisterOracle::listing_may_omit(const Call& call, uint32_t key_index) const {
  const Key& key = keys_[call.bucket][key_index];
  const AckedWrite newest = key.acked_writes.max_before(call.span.begin);
  return newest.is_delete || key.model.check_absent(newest.timestamp_ms, context_.ttl_ms(call),
                                                    call.clock_bounds) == Verdict::kOk;
}

bool WeakRegisterOracle::is_certainly_present(uint32_t bucket, uint32_t key_index) const {
  const Key& key = keys_[bucket][key_index];
  const AckedWrite newest = key.acked_writes.max_before(kNever);
  return newest.timestamp_ms > 0 && key.model.is_after_all_deletes(newest.timestamp_ms);
}

}  // namespace vordb::sim
