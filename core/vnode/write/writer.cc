#include "core/vnode/write/writer.h"

#include <algorithm>
#include <utility>

#include "core/crdt/register.h"
#include "core/crdt/set.h"
#include "core/env/vnode_knobs.h"
#include "core/types/redis/commands/program.h"
#include "core/storage/causal_token.h"
#include "core/vnode/replication/ack_sender.h"
#include "core/vnode/gc/garbage_collector.h"
#include "core/vnode/mutation_applier.h"
#include "core/vnode/redis_handler.h"
#include "core/vnode/common/replies.h"

namespace vordb::vnode {

using crdt::Entry;

namespace {

bool adds(Operation operation) {
  return operation != Operation::kDelete && operation != Operation::kSetRemove;
}

bool needs_space(const KeyMutation& mutation) {
  if (!is_redis(mutation.operation)) return adds(mutation.operation);
  const redis::Program program(mutation.value);
  return program.is_valid() && program.has(redis::Command::kAddsData);
}

bool is_collection(const Bucket& bucket) { return bucket.config.type != BucketType::kLww; }

}  // namespace

std::optional<ClientError> MutationHandler::admission_error(const KeyMutation& mutation) const {
  if (vnode.roles.epoch == 0 || !vnode.roles.is_owner || vnode.is_erased()) return not_owner();
  if (vnode.is_corrupt()) return corrupt_partition();
  if (!vnode.status.is_activated) return not_synced();
  if (turn.is_clock_ahead) return clock_ahead();
  if (turn.is_disk_stalled) return disk_stalled();
  const FreeSpace space = turn.env.disk.free_space();
  if (space == FreeSpace::kLow && needs_space(mutation)) {
    return rejected(ErrorCode::kDiskFull, "free disk space is below min_free_mb",
                    "free up disk space; reads, removals and deletions still work");
  }
  if (space == FreeSpace::kCritical) {
    return rejected(ErrorCode::kDiskFull, "free disk space is below half of min_free_mb",
                    "free up disk space; reads and bucket deletions still work");
  }
  const CausalToken* seen = mutation.causal_context.get();
  // RedisHandler checks the context of a Redis command once it has loaded the key.
  if (seen && seen->placement == vnode.id && !is_redis(mutation.operation) &&
      !vnode.has_applied(seen->past)) {
    return replica_behind();
  }
  return std::nullopt;
}

void MutationHandler::begin(KeyMutation&& mutation) {
  // A duplicate gets a reply only from a stored result: any other outcome could contradict that of
  // the original. With an idempotency key, it may be the retry after a lost reply (D17).
  const bool duplicate =
      mutation.from != 0 && !vnode.requests.try_record(mutation.from, mutation.shard, mutation.op);
  if (duplicate && mutation.request_token.empty()) return;
  if (std::optional<ClientError> error = admission_error(mutation)) {
    if (!duplicate) AckSender(*this).reject(mutation, *std::move(error));
    return;
  }
  if (const CausalToken* seen = mutation.causal_context.get()) {
    observe_token_time(*seen, turn.env.clock.now(), turn.options.max_clock_drift_ms,
                       vnode.time.clock());
  }
  vnode.time.observe(std::max(Hlc::from_ms(mutation.now_ms), mutation.min_hlc),
                     turn.env.clock.now());
  KeyTask task;
  task.bucket = mutation.bucket;
  task.hash = mutation.key_hash;
  task.key = mutation.key;
  // The original may still be queued, and resends must not lengthen the queue of a hot key (I8).
  if (duplicate && vnode.tasks.is_latched(task)) return;
  MutateTask& mutate = task.action.emplace<MutateTask>();
  if (mutation.timeout_ms != 0)
    mutate.deadline_us = turn.env.clock.monotonic_us() + uint64_t{mutation.timeout_ms} * 1000;
  mutate.is_duplicate = duplicate;
  mutate.mutation = std::move(mutation);
  vnode.tasks.start(std::move(task));
}

// Once true, it stays true, so a mutation that skipped its reads is never applied.
bool MutationHandler::has_timed_out(const MutateTask& mutate) const {
  return mutate.dots.empty() && turn.env.clock.monotonic_us() > mutate.deadline_us;
}

void MutationHandler::plan(KeyTask& task) {
  const MutateTask& mutate = std::get<MutateTask>(task.action);
  const KeyMutation& m = mutate.mutation;
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  if (!bucket || has_timed_out(mutate) || bucket->is_redis() != is_redis(m.operation)) return;
  if (bucket->is_redis()) return RedisHandler(*this).plan(task);
  KeyLoadState& load = task.load;
  if (!m.request_token.empty()) load.request_token = m.request_token;
  const bool has_expiry = bucket->has_expiry_entries();
  if (has_expiry) load.point_subkeys.push_back(crdt::meta_subkey());
  if (has_expiry && vnode.log.has_purges() && !vnode.is_sole_owner()) {
    load.probes.push_back(vnode.log.purge_range(task.bucket, task.key));
    load.is_log_checked = true;
  }
  if (mutate.is_purging || (m.operation == Operation::kDelete && is_collection(*bucket))) {
    load.reads_range = true;
    load.range_after = mutate.resume_after_subkey;
    if (!mutate.is_purging && mutate.resume_after_subkey)
      load.point_subkeys.push_back(*mutate.resume_after_subkey);
    // With some entries removed, a counter would show a value that it never had. It is therefore
    // deleted in one step, unless it has already expired.
    const bool whole = !mutate.is_purging && bucket->config.type == BucketType::kPnCounter;
    load.limit = whole ? 0 : uint32_t(turn.env.knobs.vnode.max_step_entries);
    return;
  }
  switch (m.operation) {
    case Operation::kSetAdd:
      if (vnode.allows_blind_writes() && !has_expiry) return;
      [[fallthrough]];
    case Operation::kSetRemove:
      for (const std::string& element : m.elements)
        load.point_subkeys.push_back(crdt::element_subkey(element));
      return;
    case Operation::kCounterIncrement:
    case Operation::kCounterDecrement:
      load.reads_range = true;
      return;
    default:
      // A blind put leaves the due-index row of an old expiry or tombstone behind. The garbage
      // collector deletes that row.
      if (vnode.allows_blind_writes() && bucket->config.ttl_seconds == 0 && !m.causal_context)
        return;
      load.point_subkeys.emplace_back(crdt::kRegisterSubkey);
  }
}

bool MutationHandler::apply(KeyTask& task) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  const KeyMutation& m = mutate.mutation;
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  if (mutate.is_duplicate) {
    const bool has_result =
        bucket && !vnode.is_corrupt() && task.load.status.ok() && task.load.stored_result;
    return !has_result || handle_retry(task);
  }
  const auto reject = [&](ClientError error) {
    // Earlier steps of a deletion are not rolled back.
    if ((m.operation == Operation::kDelete || is_redis(m.operation)) && !mutate.dots.empty())
      error.outcome = Outcome::kUnknown;
    AckSender(*this).reject(m, std::move(error));
    return true;
  };
  if (!bucket) {
    // The bucket was dropped, or its creation has not reached this node yet.
    const bool ahead = task.bucket > turn.configuration.epoch;
    return reject(ahead ? rejected(ErrorCode::kUnavailable,
                                   "the bucket is not known to this node yet", "retry")
                        : bucket_deleted());
  }
  if (vnode.is_corrupt()) return reject(corrupt_partition());
  if (!task.load.status.ok()) return reject(read_failed());
  if (task.load.stored_result) return handle_retry(task);
  if (has_timed_out(mutate)) {
    return reject(rejected(ErrorCode::kUnavailable, "the request timed out before it was applied",
                           "retry later"));
  }
  if (bucket->is_redis() != is_redis(m.operation))
    return reject(rejected(ErrorCode::kTypeMismatch, "bucket type mismatch", ""));
  if (bucket->is_redis()) return RedisHandler(*this).mutate(task);
  // A coordinator with a newer partition version may know that another owner has handled
  // idempotency keys in the meantime.
  if (!m.request_token.empty() &&
      (!vnode.has_all_results() || m.partition_version > vnode.roles.partition_version))
    return reject(idempotency_not_ready());
  const Hlc hlc = vnode.time.tick(turn.env.clock.now());
  const Entry* meta = task.load.state.find(crdt::meta_subkey());
  const bool expired = meta && !mutate.is_purged && crdt::is_expired_at(*meta, hlc.ms());
  if (m.checks_node_context && may_lack_writes(mutate, *bucket, expired ? meta : nullptr)) {
    AckSender(*this).request_read(std::move(mutate.mutation));
    return true;
  }
  if (mutate.is_purging || (expired && adds(m.operation))) {
    return clear_expired_key_step(task, hlc);
  }
  return MutationApplier(*this).apply(task, *bucket, hlc);
}

// D19: whether the mutation could miss data that it must remove, or the key's latest TTL.
// `expired_meta` is null unless the key has expired here. Only the first step is checked.
bool MutationHandler::may_lack_writes(const MutateTask& mutate, const Bucket& bucket,
                                      const Entry* expired_meta) const {
  const KeyMutation& m = mutate.mutation;
  if (mutate.is_purging || mutate.is_purged || mutate.resume_after_subkey) return false;
  const bool may_be_renewed =
      expired_meta && !GarbageCollector(*this).has_all_renewals(
                          bucket, Hlc::from_ms(crdt::meta_expiry_ms(*expired_meta)));
  if (!m.has_read_first && (may_be_renewed || vnode.is_stale() || !vnode.status.can_serve_reads))
    return true;
  const bool is_removal = !adds(m.operation) && !m.causal_context;
  return (is_removal || may_be_renewed) && m.node_context &&
         !vnode.has_applied(m.node_context->past);
}

// The idempotency key has a stored result. A retry of the same request gets that result once it is
// durable. A different request is rejected.
bool MutationHandler::handle_retry(KeyTask& task) {
  const KeyMutation& m = std::get<MutateTask>(task.action).mutation;
  const StoredResult& stored = *task.load.stored_result;
  if (stored.fingerprint != request_fingerprint(m)) {
    AckSender(*this).reject(m,
                            rejected(ErrorCode::kIdempotencyKeyReused,
                                     "the idempotency key was already used for a different request",
                                     "use a new idempotency key for each request"));
    return true;
  }
  AckSender(*this).acknowledge_noop(task, stored.hlc);
  return true;
}

// Performs one step of clearing an expired key before it is written again. Returns false if more
// must be loaded. The expiry is kept until the write renews it; otherwise an element that arrives
// late would never expire.
bool MutationHandler::clear_expired_key_step(KeyTask& task, Hlc hlc) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  const KeyMutation& m = mutate.mutation;
  if (!mutate.is_purging) {
    mutate.is_purging = true;
    return false;
  }
  MutationApplier(*this).clear_entries(task, hlc, nullptr, false);
  if (!task.load.has_more) {
    mutate.is_purging = false;
    mutate.is_purged = true;
    mutate.resume_after_subkey.reset();
    ++turn.metrics.keys_purged;
    return false;
  }
  mutate.resume_after_subkey = task.load.last_subkey;
  if (++mutate.purge_steps < turn.env.knobs.vnode.max_purge_steps) return false;
  AckSender(*this).reject(
      m, rejected(ErrorCode::kPurging,
                  "the key has expired and its old data is still being removed", "retry"));
  return true;
}

}  // namespace vordb::vnode
