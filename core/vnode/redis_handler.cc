#include "core/vnode/redis_handler.h"

#include <algorithm>
#include <utility>

#include "core/base/sort_unique.h"
#include "core/env/vnode_fault_points.h"
#include "core/types/redis/commands/program.h"
#include "core/vnode/replication/ack_sender.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/gc/garbage_collector.h"
#include "core/vnode/common/replies.h"

namespace vordb::vnode {

namespace {

void select_entry(std::string_view subkey, redis::Selection& selection) {
  if (!redis::is_header(subkey)) selection.members.emplace_back(redis::member_of(subkey));
}

bool must_wait(const redis::Program& program, const Turn& turn) {
  return turn.background_limits.expansions.is_exhausted(turn.env.clock.monotonic_us()) &&
         program.may_expand();
}

// Whether this owner may have a member that the read quorum has removed (C16). A removal leaves no
// entry, so the coordinator cannot push it for a member that it did not see. If the owner has all
// dots of the quorum, a difference is due to concurrent commands. The digest of a key that is too
// large for a recount omits its members, so a command that needs them all requires those dots.
bool is_behind_quorum(const KeyTask& task, State& vnode) {
  const KeyMutation& mutation = std::get<MutateTask>(task.action).mutation;
  if (!mutation.causal_context) return false;
  const redis::Selection& selection = task.load.redis->selection;
  const redis::Summary summary = redis::Summary::stored_in(task.load.state);
  const bool has_unchecked_members =
      (selection.scan == MemberScan::kDeletion || selection.scan == MemberScan::kAllTypes) &&
      !mutation.digest_covers_all_members && !summary.rows.empty();
  return (has_unchecked_members ||
          redis::member_digest(summary, task.load.state, selection.members,
                               mutation.digest_covers_all_members) != mutation.member_digest) &&
         !vnode.has_applied(mutation.causal_context->past);
}

// Whether the names of the changed members are too long for the log record of one dot.
bool exceeds_dot_size(redis::KeyEditor& editor) {
  size_t bytes = 0;
  for (const redis::KeyEditor::Change& change : editor.finish()) bytes += change.subkey.size();
  return bytes > kMaxDotBytes;
}

}  // namespace

bool RedisHandler::is_key_sweep(const KeyTask& task) {
  const auto* sweep = std::get_if<SweepTask>(&task.action);
  return sweep && sweep->subkey == crdt::kSummarySubkey;
}

void RedisHandler::plan(KeyTask& task) {
  task.load.redis = Box<RedisLoad>::make();
  redis::Selection& selection = task.load.redis->selection;
  if (std::holds_alternative<MutateTask>(task.action)) return plan_mutation(task);
  if (is_key_sweep(task)) return plan_sweep(task);
  if (const auto* merge = std::get_if<MergeTask>(&task.action)) {
    for (const KeyEntry& entry : merge->entries) select_entry(entry.subkey, selection);
    sort_unique(selection.members);
  } else if (const auto* sweep = std::get_if<SweepTask>(&task.action)) {
    select_entry(sweep->subkey, selection);
  } else {
    select_entry(std::get<StripTask>(task.action).subkey, selection);
  }
}

// ---- mutations

void RedisHandler::plan_mutation(KeyTask& task) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  RedisLoad& load = *task.load.redis;
  const redis::Program program(mutate.mutation.value);
  if (!program.is_valid()) return;
  load.is_deferred = must_wait(program, turn);
  if (load.is_deferred) {
    load.stage = RedisLoad::Stage::kDone;
    return;
  }
  mutate.seed = program.draw_seed(turn.env.random);
  load.selection = program.select({}, mutate.seed);
  load.selection.is_blind_write &= vnode.allows_blind_writes();
  load.max_bytes = std::max<uint64_t>(2 * turn.options.max_reply_bytes, 32 << 20);
  if (!mutate.resume_after_subkey) return;
  load.selection.begin = redis::position_end(*mutate.resume_after_subkey);
  select_entry(*mutate.resume_after_subkey, load.selection);
}

// The loaded state may hold edits that will not be stored.
bool RedisHandler::reject(KeyTask& task, ClientError error) {
  const MutateTask& mutate = std::get<MutateTask>(task.action);
  task.load.redis->has_header = false;
  if (!mutate.dots.empty()) error.outcome = Outcome::kUnknown;
  AckSender(*this).reject(mutate.mutation, std::move(error));
  return true;
}

bool RedisHandler::mutate(KeyTask& task) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  const RedisLoad& load = *task.load.redis;
  const redis::Program program(mutate.mutation.value);
  if (!program.is_valid())
    return reject(task, rejected(ErrorCode::kBadRequest, "the command is malformed", ""));
  // The task is planned again after this vnode's next commit, which follows the earlier ones.
  if (load.is_deferred || must_wait(program, turn)) {
    task.load = {};
    task.load.has_more = true;
    return false;
  }
  if (load.is_too_large) return reject(task, redis::too_large_error());
  if (!mutate.resume_after_subkey && is_behind_quorum(task, vnode))
    return reject(task, replica_behind());
  const bool is_truncated = !load.page_end.empty();
  // Without other owners, no concurrent write needs to survive. The sweep removes the members.
  const bool uses_tombstone = is_truncated && vnode.is_sole_owner() && !program.lists_members();
  if (is_truncated && program.is_transaction() && !uses_tombstone)
    return reject(task, redis::too_large_error());
  const Hlc hlc = vnode.time.tick(turn.env.clock.now());
  redis::KeyEditor editor(task.load.state);
  redis::KeyWriter writer(editor, vnode.clock, ChangeWriter(*this).next_dot(), hlc);
  if (uses_tombstone) writer.delete_with_tombstones();
  if (mutate.resume_after_subkey) {
    writer.remove_key();
    editor.attach(*mutate.resume_after_subkey);
  } else {
    std::optional<std::string> result =
        program.run(task.load.state, &writer, {hlc.ms(), mutate.mutation.is_resp3, mutate.seed});
    const bool may_exceed_dot =
        (program.is_transaction() || load.selection.scan == MemberScan::kSample) &&
        load.bytes + mutate.mutation.value.size() > kMaxDotBytes;
    if (!result || (may_exceed_dot && exceeds_dot_size(editor)))
      return reject(task, redis::too_large_error());
    mutate.result = *std::move(result);
    if (program.may_expand())
      charge_expansion_budget(task.load.state.bytes() + mutate.result.size());
  }
  vnode.time.observe(writer.hlc(), turn.env.clock.now());
  task.load.has_more = is_truncated && writer.has_removed_key() && !uses_tombstone;
  commit(task, editor, hlc);
  return !task.load.has_more;
}

void RedisHandler::charge_expansion_budget(uint64_t bytes) {
  open_group().expanded_bytes += bytes;
  turn.background_limits.expansions.charge(bytes, turn.env.clock.monotonic_us());
}

// The steps of a deletion are chained like those of a set's (MutationApplier::apply_delete).
void RedisHandler::commit(KeyTask& task, redis::KeyEditor& editor, Hlc hlc) {
  MutateTask& mutate = std::get<MutateTask>(task.action);
  const bool is_final = !task.load.has_more;
  if (!is_final) {
    mutate.resume_after_subkey = task.load.redis->last_subkey;
    editor.attach(*mutate.resume_after_subkey);
  }
  if (editor.has_changes()) {
    const crdt::Dot dot = ChangeWriter(*this).assign_dot(task, hlc);
    std::vector<std::string> subkeys = ChangeWriter(*this).write_redis_changes(task, editor);
    if (is_final) AckSender(*this).acknowledge(task, dot, hlc);
    ChangeWriter(*this).log_dot(task, dot, std::move(subkeys), !is_final);
  } else {
    AckSender(*this).acknowledge_noop(task, hlc);
  }
  if (is_final) open_group().waiters.back().result = std::move(mutate.result);
}

// ---- garbage collection

void RedisHandler::plan_sweep(KeyTask& task) {
  const SweepTask& sweep = std::get<SweepTask>(task.action);
  redis::Selection& selection = task.load.redis->selection;
  if (GarbageCollector(*this).may_purge(sweep.due_time, vnode.time.tick(turn.env.clock.now()))) {
    selection.scan = MemberScan::kPurge;
    selection.begin = sweep.resume_after_subkey.value_or(std::string(redis::kMembersBegin));
  }
  if (vnode.is_sole_owner()) {
    task.load.is_log_checked = true;
  } else if (!sweep.resume_after_subkey && sweep.due_time < vnode.stable_time.local) {
    // A batch that is in flight now may become durable after the probe has read the disk.
    task.load.is_log_checked = true;
    task.load.has_log_record =
        ChangeWriter(*this).has_uncommitted_log(task, &LoggedKey::affects_data);
    task.load.probes.push_back(vnode.log.key_range(task.bucket, task.key));
  }
}

bool RedisHandler::sweep(KeyTask& task) {
  if (!is_loaded(task) || !turn.configuration.bucket(task.bucket) || vnode.is_erased()) return true;
  const SweepTask& sweep = std::get<SweepTask>(task.action);
  redis::KeyEditor editor(task.load.state);
  if (!sweep.resume_after_subkey && editor.previous_due_time() != sweep.due_time) {
    GarbageCollector(*this).erase_gc_queue_row(task);
    return true;
  }
  vnode.stable_time.request(Hlc::from_ms(sweep.due_time.ms() + 1));
  if (task.load.redis->selection.scan == MemberScan::kPurge && vnode.roles.is_owner)
    purge(task, editor);
  if (!editor.has_changes() && may_drop(task)) drop_garbage(task, editor);
  return true;
}

// Each page is a task of its own, so that clients can use the key in between.
void RedisHandler::purge(KeyTask& task, redis::KeyEditor& editor) {
  const RedisLoad& load = *task.load.redis;
  const KeyState& state = task.load.state;
  const Hlc now = vnode.time.tick(turn.env.clock.now());
  redis::KeyWriter(editor, vnode.clock, ChangeWriter(*this).next_dot(), now)
      .purge(redis::KeyView(state, now.ms()),
             redis::KeyView::at_stable_time(state, vnode.stable_time.local), load.selection.begin,
             load.page_end.empty() ? redis::kMembersEnd : load.page_end);
  if (editor.has_changes()) {
    const crdt::Dot dot = ChangeWriter(*this).assign_dot(task, now);
    ChangeWriter(*this).log_dot(task, dot, ChangeWriter(*this).write_redis_changes(task, editor),
                                false);
  }
  if (load.page_end.empty() || load.page_end == redis::kMembersEnd) return;
  KeyTask next = KeyTask::of(task.bucket, task.key);
  next.action = SweepTask{std::string(crdt::kSummarySubkey),
                          std::get<SweepTask>(task.action).due_time, load.page_end};
  open_group().next_tasks.push_back(std::move(next));
}

// R6. No logged dot names the key, so every owner has announced its header. This owner also has all
// that they had written before, so no older entry that the header hides can still arrive.
bool RedisHandler::may_drop(const KeyTask& task) const {
  if (!task.load.is_log_checked || task.load.has_log_record ||
      turn.env.buggify(VnodeFaultPoint::kKeepObsoleteEntry))
    return false;
  if (vnode.is_sole_owner()) return true;
  const auto views = vnode.peers.agreeing_views(vnode.peer_context(turn.configuration));
  return views && !GarbageCollector(*this).has_unsealed_gaps() &&
         std::all_of(views->begin(), views->end(),
                     [&](const PeerView* view) { return vnode.clock.covers(view->clock); });
}

void RedisHandler::drop_garbage(const KeyTask& task, redis::KeyEditor& editor) {
  const KeyState& state = task.load.state;
  const auto is_under_base = [&](std::string_view subkey) {
    const crdt::Dot& dot = state.find(subkey)->live.back().dot;
    return dot.counter <= vnode.clock.base_of(dot.replica);
  };
  const auto drop = [&](std::string_view subkey) {
    crdt::Entry rest;
    rest.context = state.find(subkey)->context;
    editor.put(subkey, std::move(rest));
  };
  const redis::KeyView key = redis::KeyView::at_stable_time(state, vnode.stable_time.local);
  // Each of the two entries limits the other's horizon, so neither may go ahead of the other.
  if ((key.can_drop_string() && !is_under_base(crdt::kStringSubkey)) ||
      (key.can_drop_expiry() && !is_under_base(crdt::kExpirySubkey)))
    return;
  if (key.can_drop_string()) drop(crdt::kStringSubkey);
  if (key.can_drop_expiry()) {
    drop(crdt::kExpirySubkey);
  } else if (key.can_clear_cutoff()) {
    crdt::Entry expiry = *state.find(crdt::kExpirySubkey);
    expiry.live.back().payload.instance = {};
    editor.put(crdt::kExpirySubkey, std::move(expiry));
  }
  if (!editor.has_changes()) return;
  ChangeWriter(*this).write_redis_changes(task, editor);
  turn.metrics.keys_purged += state.entries.empty();
}

}  // namespace vordb::vnode
