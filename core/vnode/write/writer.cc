#include "core/vnode/write/writer.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/crdt/set.h"
#include "core/env/marks.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/causal_token.h"
#include "core/types/collection.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/common/key_loader.h"

namespace vordb::vnode {

namespace {

// Whether the key, which each changed entry repeats, is larger than the fixed cost of an entry.
bool has_long_key(const KeyMutation& mutation) { return mutation.key.size() > 256; }

bool is_first_step(const MutateTask& mutate) {
  return !mutate.is_purging && !mutate.is_purged && !mutate.resume_after_subkey;
}

}  // namespace

using crdt::Dot;
using crdt::Entry;

KeyTask Writer::make_task(KeyMutation&& mutation) {
  return {mutation.bucket, mutation.key_hash, mutation.key, MutateTask{std::move(mutation)}};
}

// The function is re-entered from the top after each disk read or other wait, and `task` holds the
// progress. A deletion or purge of a large key also runs it once per page of entries. Each page is
// a *step* with its own dot and batch, as in `is_last_step`. The numbers below mark *stages*.
// NOLINTNEXTLINE(readability-function-size): shows all stages of a write in one place
TaskStatus Writer::write(KeyTask& task, TaskInput input) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  KeyMutation& mutation = mutate.mutation;

  // 1. Admit the mutation, and wait for the writes of its read quorum and for the earlier tasks on
  // its key.
  if (!mutate.is_admitted) {
    if (!try_admit(task)) return TaskStatus::kRejected;
    if (const OwnerQuorums quorums = mutation.quorums; gate_.needs_cover(quorums)) {
      const BucketId bucket = task.bucket;
      gate_.await_cover(bucket, quorums, Box<KeyTask>(std::move(task)));
      return TaskStatus::kWaiting;
    }
    if (vnode.tasks.queue_if_blocked(task)) return TaskStatus::kWaiting;
  }

  // 2. Load the entries that it depends on, and check that it can be applied to them.
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  if (task.load.is_deferred) input.read_result = nullptr;
  // A load that is not done has just been extended, and continues.
  const bool is_extended = task.load.entries.extensions != 0 && !task.load.entries.is_done();
  if (!input.read_result && !is_extended) plan(task, bucket);
  // Disk wait: the task resumes with the result of the read.
  if (KeyLoader(*this).load(task, input) == LoadProgress::kWaiting) return TaskStatus::kWaiting;
  // Stored result: this is a retry of a mutation that was already applied.
  if (task.load.stored_result && bucket && is_loaded(task)) return repeat_result(task);
  // Duplicate without a stored result: only the original message gets a reply.
  if (mutate.is_duplicate) return TaskStatus::kFinished;
  // Rejection: for example, the bucket is gone, a read failed or the request timed out.
  if (auto error = execution_error(task, bucket)) return reject(mutate, *std::move(error));
  const types::DataType& type = types::data_type(*bucket);
  // Budget wait: the shard has too much uncommitted data from commands such as APPEND.
  if (task.load.is_deferred || (!is_extended && must_wait_for_budget(mutate, *bucket)))
    return wait_for_budget(task);
  turn.background_limits.expansions.remove_waiter(
      std::exchange(mutate.waiting_since_us, UINT64_MAX));
  const types::LoadedKey key = KeyLoader::loaded_key(task);
  const Hlc hlc = vnode.time.tick(turn.env.clock.now());
  VORDB_ASSERT(hlc > mutation.min_hlc || hlc.word == Hlc::kMaxWord,
               "a mutation must follow the timestamps that its node has shown (D19)");
  // Late: the owners have not allowed this timestamp, so the next home's could be lower (H11).
  if (mutation.quorums.write != 0 && !mutate.resume_after_subkey) {
    if (auto error = gate_.check_stamp(mutation.quorums, hlc))
      return reject(mutate, *std::move(error));
  }
  // The meta entry holds the expiration time of a set or counter. This is null unless it passed.
  const Entry* expired_meta = bucket->has_expiry_entries() && !mutate.is_purged
                                  ? types::expired_meta(key.state, hlc.ms())
                                  : nullptr;
  // Read first: the coordinator must fetch writes that this owner may lack, and then retry.
  if (mutation.checks_node_context && may_lack_writes(mutate, *bucket, expired_meta))
    return request_read(mutate);
  // Reread: the disk may have lost a record since the quorum read has compared it (D24). The steps
  // of a deletion must find the weight together.
  if (mutation.min_input_weight != 0) {
    mutation.min_input_weight -= std::min(mutation.min_input_weight,
                                          type.weigh_inputs(mutation, key.state, vnode.self.node));
    if (mutation.min_input_weight != 0 && !key.has_more()) return request_read(mutate);
  }
  // Purge: the old entries of an expired key go first, or the write would revive them.
  if (mutate.is_purging || (expired_meta && !types::is_removal(mutation.operation)))
    return purge_expired_key(task, type, hlc);

  // 3. Apply it to the entries in memory. The request's fingerprint, a hash that detects the reuse
  // of an idempotency key, is computed first, because apply() may move the value out of `mutation`.
  ChangeWriter changes(*this);
  const types::Stamp stamp = changes.next_stamp(hlc);
  std::optional<KeyedResult> result;
  if (!mutation.request_token.empty()) {
    VORDB_ASSERT(vnode.has_all_results() && !task.load.stored_result,
                 "an idempotency key must be known to be new before its mutation is applied (D17)");
    result = {mutation.request_token, StoredResult{stamp.dot, hlc, request_fingerprint(mutation)}};
  }
  std::optional<OpId> pending_read;
  const auto try_load_member = [&](const std::string& member) {
    return KeyLoader(*this).try_load_member(task, member, &pending_read);
  };
  const types::MemberLoader load_member = try_load_member;
  types::Edit edit = type.apply(
      mutation, key,
      {.bucket = *bucket,
       .stamp = stamp,
       .resume_after = mutate.resume_after_subkey,
       .has_earlier_edits = !mutate.dots.empty(),
       .is_sole_owner = vnode.is_sole_owner(),
       .seed = task.load.entries.seed,
       .certain_expiry_time = certain_expiry_time(mutation),
       .unseen_tombstones_before = mutation.home_role == HomeRole::kNone || home_.is_ready()
                                       ? Hlc{}
                                       : record_substitution(mutation, hlc),
       .is_purged = mutate.is_purged,
       .clock = &turn.env.clock,
       .load_member = &load_member,
       .script_cost = mutate.script ? mutate.script->cost : ScriptCost{},
       .allows_blind_writes = vnode.allows_blind_writes(),
       .is_disk_low = mutate.is_disk_low,
       .watch_id = vnode.observers.watch_id(task.hash, vnode.roles.home.epoch)});
  charge_budget(edit.expanded_bytes +
                (has_long_key(mutation) ? mutation.key.size() * edit.changes.size() : 0));
  // Comparison: the members that it has found on the disk must equal those of a read quorum (H12).
  if (mutation.quorums.read.of(vnode.roles.owners.size()) > 1 && must_compare_ranges(task, edit)) {
    gate_.await_comparison(std::move(task));
    return TaskStatus::kWaiting;
  }
  // Extension: the mutation has needed more ordered rows, and runs again with them.
  if (!edit.missing_ranges.empty()) {
    if (edit.next_run) mutate.script = std::move(edit.next_run);
    task.load.entries.extend(std::move(edit.missing_ranges));
    return write(task, {});
  }
  if (edit.error || edit.next_run || edit.needs_purge) {
    KeyLoader::discard(task);  // the next task must not reuse entries with uncommitted changes
    if (edit.error) return reject(mutate, *std::move(edit.error));
    if (edit.needs_purge) return purge_expired_key(task, type, hlc);
    // A script has needed more entries, and runs again with them.
    mutate.script = std::move(edit.next_run);
    turn.env.mark(Mark::kRerunScript);
    if (!pending_read) return write(task, {});
    task.load = {.is_deferred = true};
    vnode.tasks.park(*pending_read, std::move(task));
    return TaskStatus::kWaiting;
  }
  if (!mutate.resume_after_subkey) {
    home_.record_execution(mutation.home_role, mutation.bucket, mutation.key_hash);
    mutate.executed_version = vnode.roles.partition_version;
  }
  if (edit.highest_hlc != Hlc{}) vnode.time.observe(edit.highest_hlc, turn.env.clock.now());
  if (!edit.result.empty()) mutate.result = std::move(edit.result);

  // 4. Commit the edit with this turn's batch. A no-op stores its result too, because a retry must
  // not affect data that is written later. Results are replicated only with dots, so it gets one.
  const bool is_last_step = !edit.resume_after;
  const bool has_effect = !edit.changes.empty();
  if (!is_last_step) result.reset();
  if (result) result->second.is_noop = !has_effect;
  // An earlier step of a deletion is no purge, but is marked as one because it needs the same
  // treatment: a repair must never send a later write of the key without it (D3).
  edit.is_purge |= !is_last_step;
  std::optional<LoggedDot> committed;
  if (has_effect || result) {
    committed = changes.commit(task, type, edit, stamp, std::move(result));
    mutate.dots.push_back(stamp.dot);
  }

  // 5. Acknowledge it once the batch is durable. That holds for a no-op too: the state that it
  // observed and its timestamp may not be durable yet.
  if (is_last_step) acknowledge(task, has_effect ? stamp.dot : Dot{}, hlc);

  // 6. Replicate it once the batch is durable. It must not arrive before a purge of its key (D12),
  // and an acknowledgement of its last step must imply the earlier ones.
  if (committed && !vnode.is_sole_owner()) {
    const bool is_awaited = is_last_step && has_effect;
    std::optional<AckRequest> ack_request;
    if (is_awaited && mutation.wants_acks) {
      const bool is_local = mutation.from == 0;
      const NodeNumber coordinator = is_local ? vnode.self.node : mutation.from;
      ack_request = {{mutation.op, coordinator, mutation.shard}, mutation.partition_version};
    }
    const bool needs_dependencies =
        follows_purge(task, edit) || (is_awaited && mutate.dots.size() > 1);
    changes.replicate(task, *std::move(committed), ack_request, needs_dependencies);
  }

  if (is_last_step) return TaskStatus::kFinished;
  mutate.resume_after_subkey = std::move(edit.resume_after);
  return wait_for_commit(task);
}

// ---- admission

// A duplicate gets a reply only from a stored result: any other outcome could contradict that of
// the original. With an idempotency key, it may be the retry after a lost reply (D17).
bool Writer::try_admit(KeyTask& task) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  KeyMutation& mutation = mutate.mutation;
  // The coordinator may not know yet that the database is fenced.
  if (const Bucket* fenced =
          mutation.quorums.write == 0 ? home_.fenced_database(mutation.bucket) : nullptr;
      fenced && !vnode.is_sole_owner())
    mutation.quorums = {fenced->quorums().read, fenced->quorums().write};
  // Only the network duplicates messages, and `from` is 0 for a coordinator on this node.
  mutate.is_duplicate = mutation.from != 0 &&
                        !state_.requests_.try_record(mutation.from, mutation.shard, mutation.op);
  if (mutate.is_duplicate && mutation.request_token.empty()) return false;
  const FreeSpace space = turn.env.disk.free_space();
  mutate.is_disk_low = space != FreeSpace::kEnough;
  if (std::optional<ClientError> error = admission_error(mutation, space)) {
    if (!mutate.is_duplicate) reject(mutate, *std::move(error));
    return false;
  }
  if (const CausalToken* seen = mutation.causal_context.get()) {
    observe_token_time(*seen, turn.env.clock.now(), turn.options.max_clock_drift_ms,
                       vnode.time.clock());
  }
  vnode.time.observe(std::max(Hlc::from_ms(mutation.now_ms), mutation.min_hlc),
                     turn.env.clock.now());
  // The original may still be queued, and resends must not lengthen the queue of a hot key (I8).
  if (mutate.is_duplicate && vnode.tasks.is_latched(task)) return false;
  if (mutation.timeout_ms != 0)
    mutate.deadline_us = turn.env.clock.monotonic_us() + uint64_t{mutation.timeout_ms} * 1000;
  mutate.is_admitted = true;
  return true;
}

void Writer::reject_as_former_owner(const KeyTask& task) {
  const MutateTask& mutate = std::get<MutateTask>(task.action);
  if (!mutate.is_duplicate) reject(mutate, not_owner());
}

std::optional<ClientError> Writer::admission_error(const KeyMutation& mutation, FreeSpace space) {
  // Epoch 0 means that the vnode has no configuration yet.
  if (vnode.roles.epoch == 0 || !vnode.roles.is_owner || vnode.is_erased()) return not_owner();
  if (vnode.is_corrupt()) return corrupt_partition();
  if (turn.is_clock_ahead) return clock_ahead();
  if (turn.is_disk_stalled) return disk_stalled();
  if (auto error = home_.check(mutation.home_role, mutation.bucket, mutation.partition_version))
    return error;
  if (!vnode.status.is_activated) return not_synced();
  if (auto error = gate_.check(mutation.quorums, /*is_write=*/true)) return error;
  const Bucket* bucket =
      space == FreeSpace::kEnough ? nullptr : turn.configuration.bucket(mutation.bucket);
  if (bucket && space != FreeSpace::kCritical &&
      types::data_type(*bucket).traits(mutation, *bucket).adds_data) {
    return disk_full("free disk space is below the reserve (see min_free_mb)",
                     "free up disk space; reads, removals and deletions still work");
  }
  if (space == FreeSpace::kCritical) {
    return disk_full("free disk space is below half of min_free_mb",
                     "free up disk space; reads and bucket deletions still work");
  }
  const CausalToken* seen = mutation.causal_context.get();
  // A causal token constrains only the placement that issued it.
  if (seen && seen->placement == vnode.id && !vnode.has_applied(seen->past))
    return types::replica_behind();
  return std::nullopt;
}

// ---- loading and checking

// Once true, it stays true, so a mutation that skipped its reads is never applied.
bool Writer::has_timed_out(const MutateTask& mutate) const {
  return mutate.dots.empty() && turn.env.clock.monotonic_us() > mutate.deadline_us;
}

// The budget limits the shard's uncommitted bytes from mutations that write much more than their
// requests contain. It is released when earlier batches become durable.
bool Writer::must_wait_for_budget(const MutateTask& mutate, const Bucket& bucket) const {
  return turn.background_limits.expansions.must_wait(mutate.waiting_since_us,
                                                     turn.env.clock.monotonic_us()) &&
         (mutate.waiting_since_us != UINT64_MAX || has_long_key(mutate.mutation) ||
          types::data_type(bucket).traits(mutate.mutation, bucket).may_expand);
}

TaskStatus Writer::wait_for_budget(KeyTask& task) {
  uint64_t& since_us = std::get<MutateTask>(task.action).waiting_since_us;
  since_us = std::min(since_us, turn.env.clock.monotonic_us());
  turn.background_limits.expansions.add_waiter(since_us);
  return wait_for_commit(task);
}

void Writer::charge_budget(uint64_t bytes) {
  if (bytes == 0) return;
  open_group().expanded_bytes += bytes;
  turn.background_limits.expansions.charge(bytes, turn.env.clock.monotonic_us());
}

// Loads nothing for a mutation that execution_error() will reject.
void Writer::plan(KeyTask& task, const Bucket* bucket) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  const KeyMutation& mutation = mutate.mutation;
  const KeyLoader loader(*this);
  if (!bucket || has_timed_out(mutate) || !types::data_type(*bucket).accepts(mutation.operation))
    return loader.plan(task, {});
  // On an overloaded key, every mutation begins just before its deadline, and would be rejected
  // after its reads. This adds at most half of the time that the coordinator has kept in reserve.
  if (!std::exchange(mutate.has_begun, true)) {
    mutate.deadline_us = std::max(mutate.deadline_us, turn.env.clock.monotonic_us() +
                                                          uint64_t{mutation.timeout_ms} * 1000 / 6);
  }
  const types::DataType& type = types::data_type(*bucket);
  if (must_wait_for_budget(mutate, *bucket)) {
    task.load = {.is_deferred = true};
    return;
  }
  types::LoadPlan plan =
      mutate.is_purging
          ? types::DataType::plan_purge(mutate.resume_after_subkey)
          : type.plan_write(mutation, {.bucket = *bucket,
                                       .resume_after = mutate.resume_after_subkey,
                                       .allows_blind_writes = vnode.allows_blind_writes(),
                                       .random = turn.env.random,
                                       .script = mutate.script ? &*mutate.script : nullptr,
                                       .may_hide_members = may_hide_members(mutation)});
  if (mutate.is_purging) plan.selection.purge_time = Hlc::from_ms(vnode.time.last().ms() + 1);
  loader.plan(task, std::move(plan));
  if (mutation.quorums.read.of(vnode.roles.owners.size()) > 1 && !mutate.has_compared_ranges &&
      mutate.dots.empty() && turn.env.knobs.vnode.comparison_wait_us != 0) {
    task.load.entries.recording =
        mutate.script ? EntryLoad::Recording::kAll : EntryLoad::Recording::kScans;
  }
  if (!mutation.request_token.empty()) task.load.request_token = mutation.request_token;
  // Searches the replication log for purges of the key, and sets `has_log_record` if it finds one.
  if (bucket->has_expiry_entries() && vnode.log.has_purges() && !vnode.is_sole_owner()) {
    task.load.probes.push_back(vnode.log.purge_range(task.bucket, task.key));
    task.load.is_log_checked = true;
  }
}

std::optional<ClientError> Writer::execution_error(const KeyTask& task, const Bucket* bucket) {
  const MutateTask& mutate = std::get<MutateTask>(task.action);
  const KeyMutation& mutation = mutate.mutation;
  if (!bucket) return missing_bucket_error(task.bucket);
  if (vnode.is_corrupt()) return corrupt_partition();
  if (mutation.quorums.is_disputed) return disputed_copy();
  if (!task.load.status.ok()) return read_failed();
  if (has_timed_out(mutate)) {
    return rejected(ErrorCode::kUnavailable,
                    gate_.needs_cover(mutation.quorums) ? "timed out waiting for replicas"
                                                        : kNotAppliedInTimeMessage,
                    "retry later");
  }
  if (!types::data_type(*bucket).accepts(mutation.operation))
    return rejected(ErrorCode::kTypeMismatch, "bucket type mismatch", "");
  // A coordinator with a newer partition version may know that another owner has handled
  // idempotency keys in the meantime.
  if (!mutation.request_token.empty() &&
      (!vnode.has_all_results() || mutation.partition_version > vnode.roles.partition_version))
    return idempotency_not_ready();
  // The home may have changed while the mutation was waiting. A deletion that has begun continues,
  // except after a failover: it could then remove the acknowledged writes of the new home (H11).
  const bool is_deposed = mutation.quorums.write != 0 && !mutate.is_purging &&
                          mutate.executed_version < vnode.roles.home.failover_epoch;
  if (mutate.resume_after_subkey && is_deposed)
    return rejected(ErrorCode::kUnavailable, "the key's home replica was replaced", "retry");
  if (mutate.resume_after_subkey) return std::nullopt;
  return home_.check(mutation.home_role, mutation.bucket, mutation.partition_version);
}

// Collects the disk reads of all runs, and returns true after the last one.
bool Writer::must_compare_ranges(KeyTask& task, const types::Edit& edit) {
  std::vector<SubkeyRange>& ranges = std::get<MutateTask>(task.action).uncompared_ranges;
  for (SubkeyRange& range : std::exchange(task.load.entries.recorded_ranges, {}))
    ranges.push_back(std::move(range));
  return !ranges.empty() && edit.missing_ranges.empty() && !edit.next_run && !edit.needs_purge;
}

// D19: whether the mutation could miss data that it must remove, or the key's latest TTL.
// `expired_meta` is null unless the key has expired here. Only the first step is checked.
bool Writer::may_lack_writes(const MutateTask& mutate, const Bucket& bucket,
                             const Entry* expired_meta) const {
  const KeyMutation& m = mutate.mutation;
  if (!is_first_step(mutate)) return false;
  // A renewal is a write on another owner that has extended the TTL.
  const bool may_be_renewed =
      expired_meta &&
      !vnode.has_all_renewals(bucket, Hlc::from_ms(crdt::meta_expiry_ms(*expired_meta)),
                              turn.configuration);
  // Until the coordinator has read all owners, any sign of missing writes requires that read. After
  // it, only the node context, the writes that the client's node has shown, can require another.
  if (!m.has_read_first && (may_be_renewed || is_stale_ || !vnode.status.can_serve_reads))
    return true;
  const bool is_removal = types::is_removal(m.operation) && !m.causal_context;
  return (is_removal || may_be_renewed) &&
         std::ranges::any_of(m.node_context, [&](const ShownWrites& writes) {
           return writes.replica != vnode.self && !vnode.has_applied(writes.token->past);
         });
}

// ---- large and expired keys

// A home of a fenced database stamps its writes above those of its predecessors (H11). Fallbacks
// have no such order, so another home writes no tombstone while a member may be executing them.
bool Writer::may_hide_members(const KeyMutation& mutation) const {
  if (mutation.home_role != HomeRole::kHome || vnode.roles.has_remote_peers()) return false;
  const auto is_planned = [&](NodeNumber node) { return turn.configuration.is_stopping(node); };
  return mutation.quorums.write != 0 ||
         (home_.is_ready() && std::ranges::all_of(turn.suspected_peers, is_planned) &&
          std::ranges::all_of(turn.offline_peers, is_planned));
}

Hlc Writer::record_substitution(const KeyMutation& mutation, Hlc now) {
  const Home& home = vnode.roles.home;
  if (vnode.roles.has_remote_peers() || (mutation.quorums.write != 0 && !home.is_failover()))
    return {};
  if (std::exchange(state_.substitute_epoch_, home.epoch) != home.epoch ||
      state_.substitute_since_ <= vnode.stable_time.local)
    state_.substitute_since_ = now;
  return state_.substitute_since_;
}

// A home that reaches all owners has executed every renewal itself, unless there are other sites.
std::optional<Hlc> Writer::certain_expiry_time(const KeyMutation& mutation) const {
  const bool is_fallback =
      mutation.home_role != HomeRole::kNone && mutation.home_role != HomeRole::kHome;
  if (!is_fallback && !vnode.roles.has_remote_peers() && turn.suspected_peers.empty() &&
      turn.offline_peers.empty())
    return std::nullopt;
  return vnode.stable_time.local;
}

// Removes one page of an expired key's entries before the key is written again. The expiration time
// is kept until the write renews it; otherwise an element that arrives late would never expire.
TaskStatus Writer::purge_expired_key(KeyTask& task, const types::DataType& type, Hlc hlc) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  if (!mutate.is_purging) {
    turn.env.mark(Mark::kPurgeBeforeWrite);
    mutate.is_purging = true;
    return write(task, {});  // loads the first page
  }
  ChangeWriter changes(*this);
  const types::Stamp stamp = changes.next_stamp(hlc);
  types::Edit edit = type.purge(KeyLoader::loaded_key(task), stamp, vnode.stable_time.local);
  if (!edit.changes.empty()) {
    edit.is_purge = edit.is_purge || edit.resume_after;
    changes.replicate(task, changes.commit(task, type, edit, stamp), /*ack_request=*/std::nullopt,
                      /*needs_dependencies=*/follows_purge(task, edit));
    mutate.dots.push_back(stamp.dot);
  }
  mutate.resume_after_subkey = std::move(edit.resume_after);
  if (!mutate.resume_after_subkey) {
    mutate.is_purging = false;
    mutate.is_purged = true;
    ++turn.metrics.keys_purged;
    return write(task, {});
  }
  if (++mutate.purge_steps < turn.env.knobs.vnode.max_purge_steps) return wait_for_commit(task);
  return reject(mutate,
                rejected(ErrorCode::kPurging,
                         "the key has expired and its old data is still being removed", "retry"));
}

// Whether the edit adds to a key with a purge that some owner may still lack.
bool Writer::follows_purge(const KeyTask& task, const types::Edit& edit) const {
  return !edit.is_purge && (task.load.has_log_record ||
                            ChangeWriter(*this).has_uncommitted_log(task, &LoggedKey::is_purge));
}

// Once the mutation has changed the key, its coordinator is told to keep waiting whenever a quarter
// of the timeout has elapsed.
TaskStatus Writer::wait_for_commit(KeyTask& task) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const uint64_t timeout_us = uint64_t{mutate.mutation.timeout_ms} * 1000;
  if (!mutate.dots.empty() && now_us + timeout_us * 3 / 4 >= mutate.deadline_us) {
    mutate.deadline_us = now_us + timeout_us;
    reply_to(mutate.mutation, KeyMutationReply{.op = mutate.mutation.op, .is_in_progress = true});
  }
  return continue_after_commit(task);
}

// ---- replies

void Writer::acknowledge(KeyTask& task, const Dot& dot, Hlc hlc) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  const KeyMutation& m = mutate.mutation;
  open_group().waiters.push_back(Waiter{m.op, m.from, m.shard, m.partition_version, hlc.ms(), dot,
                                        make_reply_token(task, hlc), std::move(mutate.result),
                                        task.bucket, m.quorums.write, mutate.executed_version});
}

// The client's new causal token covers the token it sent and its own mutation. The reply reveals
// nothing else of the vnode's state.
std::string Writer::make_reply_token(const KeyTask& task, Hlc hlc) const {
  const MutateTask& mutate = std::get<MutateTask>(task.action);
  if (type_of(turn.configuration.bucket(task.bucket)).layout().runs_programs) return {};
  // The common case is encoded without building a CausalToken.
  if (mutate.dots.size() == 1 && !mutate.mutation.causal_context && !task.load.stored_result)
    return encode_token(vnode.id, hlc, mutate.dots[0]);
  CausalToken seen;
  const CausalToken* given = mutate.mutation.causal_context.get();
  if (given && given->placement == vnode.id) seen = *given;
  seen.placement = vnode.id;
  seen.hlc = std::max(seen.hlc, hlc);
  for (const Dot& dot : mutate.dots) seen.past.add(dot);
  if (task.load.stored_result && task.load.stored_result->dot.counter != 0)
    seen.past.add(task.load.stored_result->dot);
  return encode_token(seen);
}

// The idempotency key has a stored result. A retry of the same request gets that result once it is
// durable. The other owners may still lack the original mutation, so the reply includes its dot.
TaskStatus Writer::repeat_result(KeyTask& task) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  mutate.executed_version = vnode.roles.partition_version;
  const StoredResult& stored = *task.load.stored_result;
  if (stored.fingerprint != request_fingerprint(mutate.mutation)) {
    return reject(mutate, rejected(ErrorCode::kIdempotencyKeyReused,
                                   "the idempotency key was already used for a different request",
                                   "use a new idempotency key for each request"));
  }
  acknowledge(task, stored.effective_dot(), stored.hlc);
  open_group().waiters.back().is_repeated = true;
  return TaskStatus::kFinished;
}

// Rejects the mutation, and asks its coordinator to read the key first (D19, D24).
// Another owner may execute the next attempt, so the required writes include those that the
// coordinator's own replica has shown. A remote coordinator has added these already.
TaskStatus Writer::request_read(MutateTask& mutate) {
  KeyMutation& mutation = mutate.mutation;
  const bool is_local = mutation.from == 0;
  KeyMutationReply reply;
  reply.op = mutation.op;
  reply.error = rejected(ErrorCode::kUnavailable,
                         "the replica may not have received all writes of the key yet", "retry");
  if (!mutate.dots.empty()) reply.error->outcome = Outcome::kUnknown;
  reply.needs_read = true;
  reply.required_writes = mutation.node_context;
  if (is_local) {
    reply.required_writes.push_back({vnode.self, std::make_shared<CausalToken>(covering_token(
                                                     vnode.id, vnode.durable.exposed_dots()))});
  }
  Envelope envelope = to_coordinator(vnode.self.node, mutation, std::move(reply));
  // A local coordinator gets the mutation back for the retry.
  if (is_local)
    std::get<KeyMutationReply>(envelope.message).mutation = Box<KeyMutation>(std::move(mutation));
  turn.outbox.push_back(std::move(envelope));
  return TaskStatus::kFinished;
}

// The earlier steps of a deletion are not rolled back. Those of a purge have no visible effect.
TaskStatus Writer::reject(const MutateTask& mutate, ClientError error) {
  turn.background_limits.expansions.remove_waiter(mutate.waiting_since_us);
  if (!mutate.dots.empty() && !mutate.is_purging && !mutate.is_purged)
    error.outcome = Outcome::kUnknown;
  const KeyMutation& mutation = mutate.mutation;
  KeyMutationReply reply{mutation.op, std::move(error)};
  // A local coordinator gets a program back, to wait for the home or to fall back (H3), or to
  // repeat it after a flush.
  if (mutation.home_role != HomeRole::kNone && mutation.from == 0 &&
      !(vnode.is_sole_owner() && turn.configuration.bucket(mutation.bucket))) {
    reply.mutation = Box<KeyMutation>(KeyMutation(mutation));
    reply.mutation->quorums.is_covered = reply.mutation->quorums.is_disputed = false;
  }
  reply_to(mutation, std::move(reply));
  return TaskStatus::kFinished;
}

void Writer::send_reply(Waiter&& waiter) {
  VORDB_ASSERT(waiter.dot.replica != vnode.self || vnode.durable.clock.contains(waiter.dot),
               "a mutation must be durable before its reply is sent");
  KeyMutationReply reply;
  reply.op = waiter.op;
  reply.timestamp_ms = waiter.timestamp_ms;
  reply.context = std::move(waiter.causal_token);
  reply.result = std::move(waiter.result);
  reply.dot = waiter.dot;
  reply.is_repeated = waiter.is_repeated;
  reply.has_version_changed =
      waiter.partition_version != vnode.roles.partition_version || !vnode.roles.is_serving();
  // A mutation with an effect carries its time to the other owners.
  DelayedReply delayed{to_coordinator(vnode.self.node, waiter, std::move(reply)),
                       waiter.executed_version, waiter.bucket, waiter.write_quorum,
                       /*expiry_ms=*/waiter.dot.counter == 0 ? waiter.timestamp_ms : 0};
  if (turn.env.buggify(VnodeFaultPoint::kDuplicateMutationReply))
    gate_.send_reply(DelayedReply(delayed));
  gate_.send_reply(std::move(delayed));
}

}  // namespace vordb::vnode
