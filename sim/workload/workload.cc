#include "sim/workload/workload.h"

#include <algorithm>

#include "core/base/sort_unique.h"
#include "core/wire/request_body.h"

namespace vordb::sim {

namespace {

constexpr uint32_t kMaxElementsPerCall = 5;
constexpr uint32_t kMaxPage = 40;
constexpr uint32_t kSameKeyPerMillion = 850'000;

// Returns the key operations of this type in table order, followed by the bucket operations.
std::vector<Operation> operations_of(BucketType type) {
  std::vector<Operation> operations;
  for (const OperationRow& row : kNativeOperations) {
    if (row.is_key_op && row.type == type && row.operation != Operation::kDelete)
      operations.push_back(row.operation);
  }
  operations.insert(operations.end(),
                    {Operation::kDelete, Operation::kListKeys, Operation::kCreateBucket,
                     Operation::kDeleteBucket, Operation::kGetBucket});
  // Listing buckets does not depend on the type, so it is generated only for register buckets.
  if (type == BucketType::kLww) operations.push_back(Operation::kListBuckets);
  return operations;
}

// Picks one element, or possibly more if `several`.
void pick_elements(bool several, const WorkloadBucket& plan, const ChoiceStream& choices,
                   Call& call) {
  uint32_t count = 1;
  if (several && choices.chance(Decision::kHasManyElements, plan.large_set ? 700'000 : 250'000))
    count = uint32_t(choices.between(Decision::kElementCount, 2, kMaxElementsPerCall));
  for (uint32_t i = 0; i < count; ++i)
    call.elements.push_back(uint32_t(choices.below(Decision::kElement, plan.elements)));
  // The oracles track each element separately, so a call must not name one twice.
  sort_unique(call.elements);
}

}  // namespace

Workload::Workload(const WorkloadPlan& plan, const WorkloadKeyspace& keyspace)
    : plan_(plan), keyspace_(keyspace) {
  for (const BucketTypeRow& row : kNativeBucketTypes)
    operations_.push_back(operations_of(row.type));
  for (uint32_t bucket = 0; bucket < keyspace.buckets().size(); ++bucket) {
    if (keyspace.bucket(bucket).has_random_clients()) buckets_.push_back(bucket);
  }
}

Operation Workload::pick_operation(const WorkloadBucket& plan, const ChoiceStream& choices) const {
  const std::vector<Operation>& operations = operations_[size_t(plan.config.type)];
  const auto weight = [&](Operation operation) -> uint64_t {
    const bool changes =
        operation == Operation::kCreateBucket || operation == Operation::kDeleteBucket;
    if (changes && !plan.recreate_during_run) return 0;
    if (operation == Operation::kGetBucket && plan.is_default) return 0;
    return plan_.weights[size_t(operation)];
  };
  uint64_t total = 0;
  for (const Operation operation : operations) total += weight(operation);
  if (total == 0) return Operation::kPing;
  uint64_t drawn = choices.below(Decision::kOperation, total);
  for (const Operation operation : operations) {
    if (drawn < weight(operation)) return operation;
    drawn -= weight(operation);
  }
  return Operation::kPing;
}

uint32_t Workload::pick_key(const WorkloadBucket& plan, const ChoiceStream& choices) const {
  const uint32_t hot = std::min(plan_.hot_keys, plan.keys);
  const bool is_hot = choices.chance(Decision::kIsKeyHot, plan_.hot_key_per_million);
  return uint32_t(choices.below(Decision::kKey, is_hot ? std::max(hot, 1u) : plan.keys));
}

Call Workload::next(const ChoiceStream& choices) const {
  Call call;
  call.bucket = buckets_[choices.below(Decision::kBucket, buckets_.size())];
  call.key = pick_key(keyspace_.bucket(call.bucket), choices);
  pick_operation_and_args(call, choices);
  return call;
}

Call Workload::next_after(const Call& first, const ChoiceStream& choices) const {
  if (!choices.chance(Decision::kReuseKey, kSameKeyPerMillion)) return next(choices);
  Call call;
  call.bucket = first.bucket;
  call.key = first.key;
  pick_operation_and_args(call, choices);
  return call;
}

// Chooses everything except the bucket and the key.
void Workload::pick_operation_and_args(Call& call, const ChoiceStream& choices) const {
  const WorkloadBucket& plan = keyspace_.bucket(call.bucket);
  call.operation = pick_operation(plan, choices);
  pb::Request empty;
  with_body(call.operation, &empty, [&](const auto* body) {
    if constexpr (requires { body->element(); }) {
      constexpr bool kSeveral = requires { body->elements(); };
      pick_elements(kSeveral, plan, choices, call);
    }
    // Only the oracles of strict buckets model explicit expiration times.
    if constexpr (requires { body->expires_at(); }) {
      const BucketConfig& config = plan.config;
      if (plan_.expires_at_per_million != 0 && config.ttl_seconds != 0 &&
          config.write_quorum + config.read_quorum > config.replication_n &&
          (plan_.sites == 1 || plan.site) &&
          choices.chance(Decision::kHasExpiry, plan_.expires_at_per_million))
        call.lifetime_ms = choices.between(Decision::kExpiry, 1, config.ttl_seconds * 1250);
    }
    if constexpr (requires { body->amount(); })
      call.amount = choices.between(Decision::kAmount, 1, 1'000'000);
  });
  if (call.operation == Operation::kSetMembers) {
    if (plan.large_set || choices.chance(Decision::kHasLimit, 200'000))
      call.limit = uint32_t(choices.between(Decision::kLimit, 1, kMaxPage));
    if (call.limit > 0 && choices.chance(Decision::kHasCursor, 500'000))
      call.after =
          WorkloadKeyspace::element_name(uint32_t(choices.below(Decision::kCursor, plan.elements)));
  }
  if (call.operation == Operation::kListKeys && choices.chance(Decision::kHasLimit, 500'000))
    call.limit = uint32_t(choices.between(Decision::kLimit, 1, kMaxPage));
  if (plan_.all_replicas_per_million != 0 &&
      (call.operation == Operation::kListKeys || call.operation == row_of(plan.config.type).read))
    call.all_replicas = choices.chance(Decision::kReadAllReplicas, plan_.all_replicas_per_million);
  // Request more replicas than a single node has. Never go below the bucket's quorums, because the
  // checked guarantees depend on them.
  if (choices.chance(Decision::kRaiseQuorum, plan_.quorum_per_million) &&
      row_of(call.operation).is_key_op) {
    call.w = std::max<uint32_t>(2, plan.config.write_quorum);
    call.r = std::max<uint32_t>(2, plan.config.read_quorum);
  }
}

std::vector<Call> Workload::audit_calls(const std::vector<uint32_t>& nodes) const {
  std::vector<Call> calls;
  for (const uint32_t bucket : buckets_) {
    const WorkloadBucket& plan = keyspace_.bucket(bucket);
    Call call;
    call.bucket = bucket;
    call.is_pinned = true;
    call.is_audit = true;
    const auto add_for_each_node = [&] {
      for (const uint32_t node : nodes) {
        call.node = node;
        calls.push_back(call);
      }
    };
    call.operation = row_of(plan.config.type).read;
    for (call.key = 0; call.key < plan.keys; ++call.key) add_for_each_node();
    call.key = 0;
    call.operation = Operation::kListKeys;
    add_for_each_node();
  }
  return calls;
}

}  // namespace vordb::sim
