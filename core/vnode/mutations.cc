#include "core/vnode/mutations.h"

#include <utility>

#include "core/crdt/register.h"
#include "core/crdt/set.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/causal_token.h"
#include "core/vnode/acknowledgements.h"
#include "core/vnode/mutation_applier.h"
#include "core/vnode/replies.h"

namespace vordb::vnode {

using crdt::Entry;

namespace {

bool adds(Operation operation) {
  return operation != Operation::kDelete && operation != Operation::kSetRemove;
}

bool is_collection(const Bucket& bucket) { return bucket.config.type != BucketType::kLww; }

}  // namespace

std::optional<ClientError> Mutations::admission_error(const KeyMutation& mutation) const {
  if (vnode.roles.epoch == 0 || !vnode.roles.owner || vnode.lifecycle.dropped()) return not_owner();
  if (vnode.corrupt()) return corrupt_partition();
  if (!vnode.status.fenced) return not_synced();
  if (turn.clock_ahead) return clock_ahead();
  if (turn.disk_stalled) return disk_stalled();
  const FreeSpace space = turn.env.disk.free_space();
  if (space == FreeSpace::kLow && adds(mutation.operation)) {
    return rejected(ErrorCode::kDiskFull, "free disk space is below min_free_mb",
                    "free up disk space; reads, removals and deletions still work");
  }
  if (space == FreeSpace::kCritical) {
    return rejected(ErrorCode::kDiskFull, "free disk space is below half of min_free_mb",
                    "free up disk space; reads and bucket deletions still work");
  }
  const CausalToken* seen = mutation.seen.get();
  if (seen && seen->placement == vnode.id &&
      !vnode.durable.token(vnode.id)->seen.past.covers(seen->past)) {
    return replica_behind();
  }
  return std::nullopt;
}

void Mutations::begin(KeyMutation&& mutation) {
  // A duplicate gets a reply only from a stored result: any other outcome could contradict that of
  // the original. With an idempotency key, it may be the retry after a lost reply (D17).
  const bool duplicate =
      mutation.from != 0 && !vnode.requests.try_record(mutation.from, mutation.shard, mutation.op);
  if (duplicate && mutation.request_token.empty()) return;
  if (std::optional<ClientError> error = admission_error(mutation)) {
    if (!duplicate) Acknowledgements(*this).reject(mutation, *std::move(error));
    return;
  }
  if (const CausalToken* seen = mutation.seen.get()) {
    observe_token_time(*seen, turn.env.clock.now(), turn.options.max_clock_drift_ms,
                       vnode.time.clock());
  }
  vnode.time.observe(Hlc::from_ms(mutation.now_ms), turn.env.clock.now());
  KeyTask task;
  task.bucket = mutation.bucket;
  task.hash = mutation.key_hash;
  task.key = mutation.key;
  MutateTask& mutate = task.action.emplace<MutateTask>();
  if (mutation.timeout_ms != 0)
    mutate.deadline_us = turn.env.clock.monotonic_us() + uint64_t{mutation.timeout_ms} * 1000;
  mutate.duplicate = duplicate;
  mutate.mutation = std::move(mutation);
  vnode.tasks.start(std::move(task));
}

// Once true, it stays true, so a mutation that skipped its reads is never applied.
bool Mutations::is_overdue(const MutateTask& mutate) const {
  return mutate.dots.empty() && turn.env.clock.monotonic_us() > mutate.deadline_us;
}

void Mutations::plan(KeyTask& task) {
  const MutateTask& mutate = std::get<MutateTask>(task.action);
  const KeyMutation& m = mutate.mutation;
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  if (!bucket || is_overdue(mutate)) return;
  Load& load = task.load;
  if (!m.request_token.empty()) load.request_token = m.request_token;
  const bool deadline = bucket->has_deadlines();
  if (deadline) load.points.push_back(crdt::meta_subkey());
  if (deadline && vnode.log.has_purges() && !vnode.sole_owner()) {
    load.probes.push_back(vnode.log.purge_range(task.bucket, task.key));
    load.purges_probed = true;
  }
  if (mutate.purging || (m.operation == Operation::kDelete && is_collection(*bucket))) {
    load.whole_range = true;
    load.range_after = mutate.purge_after;
    if (!mutate.purging && mutate.purge_after) load.points.push_back(*mutate.purge_after);
    // With some entries removed, a counter would show a value that it never had. It is therefore
    // deleted in one step, unless it has already expired.
    const bool whole = !mutate.purging && bucket->config.type == BucketType::kPnCounter;
    load.limit = whole ? 0 : uint32_t(turn.env.knobs.vnode.step_entries_max);
    return;
  }
  switch (m.operation) {
    case Operation::kSetAdd:
      if (vnode.allows_blind_writes() && !deadline) return;
      [[fallthrough]];
    case Operation::kSetRemove:
      for (const std::string& element : m.elements)
        load.points.push_back(crdt::element_subkey(element));
      return;
    case Operation::kCounterIncrement:
    case Operation::kCounterDecrement:
      load.whole_range = true;
      return;
    default:
      // A blind put leaves the due-index row of an old expiry or tombstone behind. The garbage
      // collector deletes that row.
      if (vnode.allows_blind_writes() && bucket->config.ttl_seconds == 0 && !m.seen) return;
      load.points.emplace_back(crdt::kRegisterSubkey);
  }
}

bool Mutations::apply(KeyTask& task) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  const KeyMutation& m = mutate.mutation;
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  if (mutate.duplicate) {
    const bool has_result =
        bucket && !vnode.corrupt() && task.load.status.ok() && task.load.stored_result;
    return !has_result || handle_retry(task);
  }
  const auto reject = [&](ClientError error) {
    // Earlier steps of a deletion are not rolled back.
    if (m.operation == Operation::kDelete && !mutate.dots.empty())
      error.outcome = Outcome::kUnknown;
    Acknowledgements(*this).reject(m, std::move(error));
    return true;
  };
  if (!bucket) {
    // The bucket was dropped, or its creation has not reached this node yet.
    const bool ahead = task.bucket > turn.configuration.epoch;
    return reject(ahead ? rejected(ErrorCode::kUnavailable,
                                   "the bucket is not known to this node yet", "retry")
                        : bucket_deleted());
  }
  if (vnode.corrupt()) return reject(corrupt_partition());
  if (!task.load.status.ok()) return reject(read_failed());
  if (task.load.stored_result) return handle_retry(task);
  if (is_overdue(mutate)) {
    return reject(rejected(ErrorCode::kUnavailable, "the request timed out before it was applied",
                           "retry later"));
  }
  // A coordinator with a newer partition version may know that another owner has handled
  // idempotency keys in the meantime.
  if (!m.request_token.empty() && (!vnode.has_all_results() || m.pv > vnode.roles.pv))
    return reject(idempotency_not_ready());
  const Hlc hlc = vnode.time.tick(turn.env.clock.now());
  const Entry* meta = task.load.state.find(crdt::meta_subkey());
  const bool expired = meta && !mutate.purged && crdt::meta_expired(*meta, hlc.ms());
  if (mutate.purging || (expired && adds(m.operation))) {
    return purge_step(task, hlc);
  }
  return MutationApplier(*this).apply(task, *bucket, hlc);
}

// The idempotency key has a stored result. A retry of the same request gets that result once it is
// durable. A different request is rejected.
bool Mutations::handle_retry(KeyTask& task) {
  const KeyMutation& m = std::get<MutateTask>(task.action).mutation;
  const StoredResult& stored = *task.load.stored_result;
  if (stored.fingerprint != fingerprint_of(m)) {
    Acknowledgements(*this).reject(
        m, rejected(ErrorCode::kTokenReused,
                    "the idempotency key was already used for a different request",
                    "use a new idempotency key for each request"));
    return true;
  }
  Acknowledgements(*this).acknowledge_unchanged(task, stored.hlc);
  return true;
}

// Performs one step of clearing an expired key before it is written again. Returns false if more
// must be loaded. The expiry is kept until the write renews it; otherwise an element that arrives
// late would never expire.
bool Mutations::purge_step(KeyTask& task, Hlc hlc) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  const KeyMutation& m = mutate.mutation;
  if (!mutate.purging) {
    mutate.purging = true;
    return false;
  }
  MutationApplier(*this).clear_entries(task, hlc, nullptr, false);
  if (!task.load.more) {
    mutate.purging = false;
    mutate.purged = true;
    mutate.purge_after.reset();
    ++turn.metrics.keys_purged;
    return false;
  }
  mutate.purge_after = task.load.last;
  if (++mutate.purge_steps < turn.env.knobs.vnode.purge_steps_max) return false;
  Acknowledgements(*this).reject(
      m, rejected(ErrorCode::kPurging, "the key has expired and its old data is still being removed", "retry"));
  return true;
}

}  // namespace vordb::vnode
