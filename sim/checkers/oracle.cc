#include "sim/checkers/oracle.h"

#include <algorithm>
#include <set>

#include "sim/checkers/audit_oracle.h"
#include "sim/checkers/bucket_oracle.h"
#include "sim/checkers/counter_oracle.h"
#include "sim/checkers/error_oracle.h"
#include "sim/checkers/register_oracle.h"
#include "sim/checkers/removal_oracle.h"
#include "sim/checkers/session_guarantee.h"
#include "sim/checkers/set_oracle.h"
#include "sim/checkers/timestamp_oracle.h"
#include "sim/checkers/weak_counter_oracle.h"
#include "sim/checkers/weak_register_oracle.h"
#include "sim/checkers/weak_set_oracle.h"

namespace vordb::sim {

OracleContext::OracleContext(const WorkloadKeyspace& workload, Findings& results,
                             ClusterShape cluster)
    : keyspace(workload), findings(results), shape(cluster), losses(workload.buckets().size()) {}

bool OracleContext::is_strict(uint32_t bucket) const {
  if (is_single_node()) return true;
  const WorkloadBucket& plan = keyspace.bucket(bucket);
  const BucketConfig& config = plan.config;
  return !plan.recreate_during_run && (shape.sites == 1 || plan.site) &&
         config.write_quorum + config.read_quorum > config.replication_n;
}

uint32_t OracleContext::executing_node(const Call& call) const {
  const WorkloadBucket& plan = keyspace.bucket(call.bucket);
  // Only the first owner executes a request with an idempotency key, and any sufficiently current
  // owner serves one with a causal token. A node's bucket table may also be stale.
  const bool anywhere =
      !call.request_token.empty() || !call.context.empty() || plan.recreate_during_run;
  const bool own = shape.is_stable && plan.config.replication_n >= shape.nodes_per_site();
  // A mutation of an expired set or counter that is still being purged may be forwarded too.
  const bool purges =
      call.is_mutation() && plan.config.ttl_seconds > 0 && plan.config.type != BucketType::kLww;
  const bool reads_one =
      call.is_mutation() || (plan.config.read_quorum == 1 && call.r <= 1 && !call.all_replicas);
  return own && reads_one && !anywhere && !purges && !may_be_forwarded ? call.node : kNodeUnknown;
}

struct OracleDispatcher::Impl {
  Impl(const WorkloadKeyspace& keyspace, Findings& findings, ClusterShape shape)
      : context(keyspace, findings, shape),
        registers(context),
        sets(context),
        counters(context),
        weak_registers(context),
        weak_sets(context),
        weak_counters(context),
        removals(context),
        audit(context),
        buckets(context),
        timestamps(context),
        errors(context) {}

  Oracle& oracle_for(uint32_t bucket) {
    const bool is_strict = context.is_strict(bucket);
    switch (context.keyspace.bucket(bucket).config.type) {
      case BucketType::kOrswot:
        return is_strict ? static_cast<Oracle&>(sets) : weak_sets;
      case BucketType::kPnCounter:
        return is_strict ? static_cast<Oracle&>(counters) : weak_counters;
      default:
        return is_strict ? static_cast<Oracle&>(registers) : weak_registers;
    }
  }

  bool is_checked(const Call& call) const {
    return row_of(call.operation).is_key_op && !context.loss_of(call.bucket, call.key).is_excused;
  }

  void excuse_bucket(uint32_t bucket) {
    for (uint32_t key = 0; key < context.keyspace.bucket(bucket).keys; ++key)
      context.key_losses[{bucket, key}].is_excused = true;
  }

  // A context guarantees nothing if the writes that it covers may have been lost.
  Call without_lost_guarantee(Call call) const {
    if (call.guarantee &&
        call.guarantee->since <= context.loss_of(call.bucket, call.key).last_loss) {
      call.guarantee = nullptr;
    }
    return call;
  }

  void record_excuses(const Call& call) {
    const OracleContext::KeyLossState loss = context.loss_of(call.bucket, call.key);
    if (call.is_mutation()) return;
    if (call.is_audit && !context.is_strict(call.bucket) &&
        (loss.is_excused || loss.has_lost_writes))
      context.findings.record_excuse(Property::kFinalNoLostWrites);
    if (!loss.is_excused) return;
    context.findings.record_excuse(context.is_strict(call.bucket) ? Property::kQuorumReadYourWrites
                                                                  : Property::kWeakNoPhantomValues);
  }

  void record_table_change(const Call& call, Step step) {
    if (!changes_bucket_table(call.operation)) return;
    context.losses[call.bucket].last_table_change =
        std::max(context.losses[call.bucket].last_table_change, step);
  }

  void record_mutation(const Call& call, bool is_in_flight) {
    if (!call.is_mutation() || !row_of(call.operation).is_key_op) return;
    auto& [in_flight, has_overlap] = mutations[{call.bucket, call.key}];
    in_flight.erase(call.id);
    has_overlap = !in_flight.empty() && (has_overlap || is_in_flight);
    if (is_in_flight) in_flight.insert(call.id);
  }

  void on_bucket_drop_begin(const Call& call) {
    OracleContext::BucketLossState& losses = context.losses[call.bucket];
    ++losses.drops_in_flight;
    losses.drop_propagation_step = kNever;
    oracle_for(call.bucket).on_bucket_drop_begin(call);
  }

  void on_bucket_drop_end(const Call& call, Step end) {
    OracleContext::BucketLossState& losses = context.losses[call.bucket];
    --losses.drops_in_flight;
    losses.last_drop_end = std::max(losses.last_drop_end, end);
  }

  OracleContext context;
  RegisterOracle registers;
  SetOracle sets;
  CounterOracle counters;
  WeakRegisterOracle weak_registers;
  WeakSetOracle weak_sets;
  WeakCounterOracle weak_counters;
  RemovalOracle removals;
  AuditOracle audit;
  BucketOracle buckets;
  TimestampOracle timestamps;
  ErrorOracle errors;
  bool has_stale_replicas = false;  // a restored disk has served
  struct Mutations {
    std::set<uint64_t> in_flight;
    bool has_overlap = false;  // since the last time that none was in flight
  };
  std::map<std::pair<uint32_t, uint32_t>, Mutations> mutations;  // by bucket and key index
};

OracleDispatcher::OracleDispatcher(const WorkloadKeyspace& keyspace, Findings& findings,
                                   ClusterShape shape)
    : impl_(std::make_unique<Impl>(keyspace, findings, shape)) {}
OracleDispatcher::~OracleDispatcher() = default;

void OracleDispatcher::on_begin(const Call& call) {
  impl_->record_table_change(call, call.span.begin);
  impl_->record_mutation(call, /*is_in_flight=*/true);
  impl_->buckets.on_begin(call);
  impl_->removals.on_begin(call);
  if (impl_->is_checked(call)) impl_->oracle_for(call.bucket).on_begin(call);
  if (call.operation == Operation::kDeleteBucket) impl_->on_bucket_drop_begin(call);
}

void OracleDispatcher::on_response(const Call& call, const ClientReply& reply,
                                   const ErrorCauses& causes) {
  impl_->record_table_change(call, call.span.end);
  impl_->record_mutation(call, /*is_in_flight=*/false);
  impl_->context.may_be_forwarded =
      causes.node_starting || causes.disk_full || causes.corruption || causes.forwarding;
  if (reply.kind == ClientReply::Kind::kError) {
    impl_->errors.on_response(call, reply.error, causes);
    impl_->buckets.on_rejected(call, reply.error.code);
    impl_->removals.on_rejected(call);
    if (impl_->is_checked(call)) impl_->oracle_for(call.bucket).on_rejected(call);
    if (call.operation == Operation::kDeleteBucket) {
      impl_->oracle_for(call.bucket).on_bucket_drop_end(call, true);
      impl_->on_bucket_drop_end(call, 0);
    }
    return;
  }
  impl_->buckets.on_response(call, reply);
  if (impl_->is_checked(call)) {
    impl_->oracle_for(call.bucket).on_response(impl_->without_lost_guarantee(call), reply);
    if (call.is_mutation()) impl_->timestamps.on_response(call, reply);
    impl_->removals.on_response(call, reply);
  }
  if (row_of(call.operation).is_key_op) {
    impl_->record_excuses(call);
    const OracleContext::KeyLossState loss = impl_->context.loss_of(call.bucket, call.key);
    if (call.is_audit && !(loss.is_damaged && loss.is_excused))
      impl_->audit.on_response(call, reply);
  }
  if (call.operation == Operation::kDeleteBucket) {
    impl_->oracle_for(call.bucket).on_bucket_drop_end(call, false);
    impl_->on_bucket_drop_end(call, call.span.end);
  }
  if (!call.request_token.empty() && call.spans_crash)
    impl_->context.findings.record_check(Property::kRetryIdempotent, true);
}

void OracleDispatcher::on_attempt_failed(const Call& call, const ClientError& error,
                                         const ErrorCauses& causes) {
  impl_->errors.on_response(call, error, causes);
}

void OracleDispatcher::on_indeterminate(const Call& call, Step end) {
  impl_->record_table_change(call, end);
  impl_->record_mutation(call, /*is_in_flight=*/false);
  impl_->buckets.on_indeterminate(call, end);
  if (impl_->is_checked(call)) impl_->oracle_for(call.bucket).on_indeterminate(call, end);
  if (call.operation == Operation::kDeleteBucket) {
    impl_->oracle_for(call.bucket).on_bucket_drop_indeterminate(call, end);
    impl_->on_bucket_drop_end(call, end);
  }
}

void OracleDispatcher::on_no_longer_queued(const Call& call, Step end) {
  if (impl_->is_checked(call)) impl_->oracle_for(call.bucket).on_no_longer_queued(call, end);
}

std::shared_ptr<const SessionGuarantee> OracleDispatcher::implied_guarantee(
    const Call& call, const ClientReply& reply) {
  if (!impl_->is_checked(call)) return nullptr;
  return impl_->oracle_for(call.bucket)
      .implied_guarantee(impl_->without_lost_guarantee(call), reply);
}

// The strict oracles cannot forget a write, so they stop checking the key.
void OracleDispatcher::on_key_loss(Step step, uint32_t bucket, uint32_t key, KeyLoss loss) {
  OracleContext::KeyLossState& state = impl_->context.key_losses[{bucket, key}];
  state.is_damaged |= loss >= KeyLoss::kDamaged;
  // The quorum read of a mutation cannot check a write that has followed it (D24).
  const bool is_unchecked = impl_->mutations[{bucket, key}].has_overlap &&
                            impl_->context.keyspace.bucket(bucket).config.type != BucketType::kLww;
  if (loss == KeyLoss::kDamaged && !is_unchecked) return;
  state.last_loss = step;
  state.has_lost_writes |= loss == KeyLoss::kEverywhere;
  state.is_excused |= loss == KeyLoss::kUnknown || impl_->context.is_strict(bucket);
  if (loss == KeyLoss::kEverywhere) impl_->oracle_for(bucket).on_possible_loss(bucket, key);
}

void OracleDispatcher::excuse_strict_buckets() {
  impl_->has_stale_replicas = true;
  for (uint32_t bucket = 0; bucket < impl_->context.losses.size(); ++bucket) {
    if (impl_->context.is_strict(bucket)) impl_->excuse_bucket(bucket);
  }
}

void OracleDispatcher::excuse_recreated_buckets() {
  for (uint32_t bucket = 0; bucket < impl_->context.losses.size(); ++bucket) {
    if (!impl_->context.keyspace.bucket(bucket).recreate_during_run) continue;
    impl_->context.losses[bucket].is_excused = true;
    impl_->excuse_bucket(bucket);
  }
}

void OracleDispatcher::on_duplicate(const Call& call, const ClientReply& first,
                                    const ClientReply& second) {
  Findings& findings = impl_->context.findings;
  if (impl_->context.may_be_lost(call) || !impl_->is_checked(call))
    return findings.record_excuse(Property::kRetryIdempotent);
  findings.record_check(Property::kRetryIdempotent, true);
  if (second.kind == ClientReply::Kind::kOk && second.timestamp_ms == first.timestamp_ms) return;
  findings.record_violation(
      Property::kRetryIdempotent,
      "call " + std::to_string(call.id) +
          " was resent with the same idempotency key and returned " +
          (second.kind == ClientReply::Kind::kError ? second.error.message
                                                    : std::to_string(second.timestamp_ms)) +
          " instead of the original timestamp " + std::to_string(first.timestamp_ms));
}

void OracleDispatcher::on_listing(const Call& call, const std::vector<std::string>& names) {
  Findings& findings = impl_->context.findings;
  impl_->buckets.check_data_call(call, true);
  const WorkloadBucket& plan = impl_->context.keyspace.bucket(call.bucket);
  const Oracle& oracle = impl_->oracle_for(call.bucket);
  // In a cluster, a listing queries one owner per partition, which may lack recent writes.
  const bool exact = impl_->context.is_single_node() || call.is_audit;
  // A dump relies on this: together, the replicas of the only site have every acknowledged write.
  const bool is_complete = exact || (call.all_replicas && !call.has_missed_replica &&
                                     impl_->context.shape.sites == 1 && !impl_->has_stale_replicas);
  // If the bucket is recreated between two pages, its keys map to other partitions and may repeat.
  const bool once = !impl_->buckets.may_have_changed(call);
  std::vector<bool> named(plan.keys, false);
  for (const std::string& name : names) {
    const auto key = WorkloadKeyspace::key_index(name);
    if (!key.has_value() || *key >= plan.keys || (named[*key] && once)) {
      findings.record_violation(Property::kKeyListingAccurate,
                                "call " + std::to_string(call.id) + " lists " + name +
                                    (key.has_value() ? " twice" : ", which was never written"));
      return;
    }
    named[*key] = true;
  }
  for (uint32_t key = 0; key < plan.keys; ++key) {
    // A listing does not compare replicas.
    const OracleContext::KeyLossState loss = impl_->context.loss_of(call.bucket, key);
    if (loss.is_excused || loss.is_damaged) {
      findings.record_excuse(Property::kKeyListingAccurate);
      continue;
    }
    findings.record_check(Property::kKeyListingAccurate, named[key]);
    if (!(named[key] ? exact : is_complete)) continue;
    if (named[key] ? oracle.listing_may_include(call, key) : oracle.listing_may_omit(call, key))
      continue;
    findings.record_violation(Property::kKeyListingAccurate,
                              "call " + std::to_string(call.id) + " on bucket " + plan.config.name +
                                  (named[key] ? " lists key " : " omits key ") +
                                  std::to_string(key) + " of " + std::to_string(names.size()));
  }
}

bool OracleDispatcher::is_certainly_present(uint32_t bucket, uint32_t key) const {
  if (impl_->context.loss_of(bucket, key).is_excused) return false;
  return impl_->context.is_strict(bucket) ? impl_->registers.is_certainly_present(bucket, key)
                                          : impl_->weak_registers.is_certainly_present(bucket, key);
}

void OracleDispatcher::on_tick(Step step, uint64_t now_us, bool quiescent) {
  impl_->buckets.on_tick(step, now_us, quiescent);
}

void OracleDispatcher::on_converged(Step step) { impl_->buckets.mark_propagated(step, step); }

void OracleDispatcher::on_crash(uint32_t node, Step step) {
  impl_->context.last_crash = step;
  impl_->removals.on_crash(node, step);
}

void OracleDispatcher::prune_before(Step horizon) {
  impl_->context.horizon = std::max(impl_->context.horizon, horizon);
}

}  // namespace vordb::sim
