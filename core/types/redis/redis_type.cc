// The bucket type `redis`. It connects the commands (redis/commands) and the representation of keys
// (redis/data) to the DataType interface. A program is the list of commands in one request. Rules
// such as R5 are in docs/internals/redis.md, and those such as D26 in replication.md.
//
// A member is an element or hash field. Named members are sorted by a hash of their name, their
// position. The header is the rest of the key: the string, the expiry entry that EXPIRE writes, the
// summary that counts the members, and the string's subtotals, each of which holds one replica's
// increments. Overwriting or expiring a key only hides its members. A purge removes them later, and
// the header entries that hid them are dropped last.
#include "core/types/redis_type.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/assert.h"
#include "core/base/sort_unique.h"
#include "core/crdt/counter.h"
#include "core/crdt/register.h"
#include "core/storage/causal_token.h"
#include "core/types/data_type.h"
#include "core/types/redis/commands/program.h"
#include "core/types/redis/data/key_editor.h"
#include "core/types/redis/data/member_plan.h"
#include "core/types/redis/script/script_runner.h"

namespace vordb::types {

namespace {

using redis::KeyEditor;
using redis::KeyView;
using redis::KeyWriter;
using redis::Program;

const Program& program_of(const KeyMutation& mutation) {
  return mutation.parsed.parse<Program>(mutation.value);
}

ClientError malformed_error() {
  return {ErrorCode::kBadRequest, Outcome::kRejected, "the command is malformed or too large",
          "send at most 10,000,000 bytes per key"};
}

// Copies the changes of `editor` into `edit`, with the times at which the key is due for garbage
// collection before and after them.
void add_changes(KeyEditor& editor, Edit& edit) {
  if (!editor.has_changes()) return;
  const KeyState& state = editor.state();
  for (const KeyEditor::Change& change : editor.finish()) {
    EntryChange& added = edit.changes.emplace_back();
    added.subkey = change.subkey;
    added.before = change.before;
    added.after = state.share(change.subkey);
    added.is_local = crdt::is_derived(change.subkey);
    // A key without a summary has only its string entry.
    added.is_whole_key = change.subkey == crdt::kStringSubkey && !state.find(crdt::kSummarySubkey);
  }
  edit.added_elements = editor.added_elements();
  edit.old_due_time = editor.previous_due_time();
  const KeyView key(state, /*now_ms=*/0);
  edit.new_due_time = key.due_time();
  edit.added_queue = uint8_t(key.type());
}

Edit to_edit(KeyEditor& editor) {
  Edit edit;
  add_changes(editor, edit);
  return edit;
}

// Whether a deletion writes a tombstone that hides all members, instead of removing them page by
// page (R12). A program that also lists members is excluded, because they are not all loaded.
bool uses_tombstone(const Program& program, const LoadedKey& key, const WriteContext& context) {
  return key.has_more() && !program.lists_members() &&
         (context.is_sole_owner ||
          (key.selection.skips_large_key &&
           redis::is_worth_hiding(KeyView(key.state, context.stamp.hlc.ms()))));
}

// Whether the names of the changed members are too long for the log record of one dot.
bool exceeds_dot_size(KeyEditor& editor) {
  size_t bytes = 0;
  for (const KeyEditor::Change& change : editor.finish())
    bytes += crdt::is_derived(change.subkey) ? 0 : change.subkey.size();
  return bytes > kMaxDotBytes;
}

// Like Program::run(), for a program with scripts. The edits must be discarded if it sets
// `edit.next_run` (a script needs members that are not loaded) or `edit.error` (it was aborted).
std::optional<std::string> run_with_scripts(const Program& program, redis::RunContext run,
                                            const LoadedKey& key, const WriteContext& context,
                                            KeyWriter& writer, Edit& edit) {
  // `allows_blind_writes` implies that no entries of removed members are stored, which the summary
  // would not count. An empty summary then means that there is nothing to load.
  const bool has_all_members =
      context.allows_blind_writes && redis::Summary::stored_in(key.state) == redis::Summary{};
  redis::ScriptRunner scripts({.loaded = {key.selection, context.seed, context.script_cost},
                               .needed = program.select(/*page_begin=*/{}, context.seed),
                               .is_scan_truncated = key.has_more(),
                               .has_all_members = has_all_members,
                               .is_disk_low = context.is_disk_low},
                              writer, *context.clock, *context.load_member);
  run.scripts = &scripts;
  std::optional<std::string> result = program.run(key.state, &writer, run);
  if (result) scripts.add_caught_errors(*result);
  // The cost is converted to bytes of the shard's ExpansionBudget (16 MiB), so that further scripts
  // wait for a later turn after about 2,000,000 instructions or 8 ms.
  const ScriptCost cost = scripts.cost();
  edit.expanded_bytes = std::max(8 * (cost.instructions - context.script_cost.instructions),
                                 2000 * (cost.cpu_us - context.script_cost.cpu_us));
  if (std::optional<ScriptProgress> next = scripts.next_run()) {
    edit.next_run = Box<ScriptProgress>(*std::move(next));
    run.ranges->missing.clear();  // the next run begins with a new load
  } else if (!run.ranges->missing.empty()) {
    edit.next_run = Box<ScriptProgress>(scripts.progress());
  } else if (!scripts.error().empty()) {
    // Strips the prefix "ERR " or "OOM ".
    edit.error = rejected(ErrorCode::kBadRequest, scripts.error().substr(sizeof "ERR"), "");
    // kDiskFull lets the coordinator try another owner, which only a cheap script justifies.
    if (scripts.error().starts_with("OOM") && cost.instructions < 500'000 && cost.cpu_us < 10'000) {
      edit.error->code = ErrorCode::kDiskFull;
      edit.error->hint = "free up disk space; scripts that only read or delete still work";
      edit.error->problem = ReplicaProblem::kFailed;
    }
  }
  return result;
}

// Runs the commands of a mutation, and sets the fields of `edit` other than its changes. Returns
// false if the changes must be discarded.
bool run_commands(const Program& program, const KeyMutation& mutation, const LoadedKey& key,
                  const WriteContext& context, KeyWriter& writer, Edit& edit) {
  std::optional<redis::RangeContext> ranges;
  if (program.may_walk_rows()) ranges = program.make_range_context(key.ranges);
  const redis::RunContext run{.now_ms = context.stamp.hlc.ms(),
                              .is_resp3 = mutation.is_resp3,
                              .seed = context.seed,
                              .ranges = ranges ? &*ranges : nullptr,
                              .watch_id = context.watch_id};
  // The database's TTL applies last, so that a transaction can test for a key without one.
  const uint64_t ttl_ms = context.bucket.ttl_ms();
  if (ttl_ms != 0 && !program.is_transaction())
    writer.set_default_string_expiry(run.now_ms + ttl_ms);
  std::optional<std::string> result =
      program.has(redis::Command::kScript)
          ? run_with_scripts(program, run, key, context, writer, edit)
          : program.run(key.state, &writer, run);
  if (ranges && !ranges->missing.empty()) {
    writer.editor().roll_back();
    edit.missing_ranges = std::move(ranges->missing);
    return false;
  }
  if (program.may_expand())
    edit.expanded_bytes += key.state.bytes() + (result ? result->size() : redis::kMaxKeyReplyBytes);
  if (edit.next_run || edit.error) return false;
  const bool is_partly_deleted =
      key.has_more() && writer.has_removed_key() && !program.is_transaction();
  if (ttl_ms != 0 && !is_partly_deleted)
    writer.apply_default_expiry(run.now_ms, run.now_ms + ttl_ms);
  edit.needs_purge = writer.needs_purge();
  if (edit.needs_purge) return false;
  // Only scripts, transactions and SPOP can change too much for one dot. The client's node has
  // split other commands by size, and a step of DEL or of a walk is limited to a page.
  const bool may_exceed_dot = program.is_transaction() || key.selection.scan == MemberScan::kSample;
  if (!result || (may_exceed_dot && exceeds_dot_size(writer.editor()))) {
    edit.error = redis::too_large_error();
    return false;
  }
  edit.result = *std::move(result);
  return true;
}

// What a client can see of a key, apart from its members.
auto visible_header(const KeyView& key) {
  const std::optional<redis::Value> value = key.string();
  return std::tuple(key.type(), key.instance(), key.size(), key.expires_at_ms(),
                    std::string(value ? value->text() : ""));
}

// NOLINTNEXTLINE(cppcoreguidelines-virtual-class-destructor): final, and never deleted
class RedisType final : public DataType {
 public:
  constexpr RedisType()
      : DataType({.main_entry = crdt::kStringSubkey,
                  .header_end = redis::kMembersBegin,
                  .members_end = redis::kMembersEnd,
                  .has_summary = true,
                  .runs_programs = true}) {}

  // ---- requests

  uint16_t partition_of(std::string_view key, uint64_t, uint32_t ring_size) const override {
    return redis::partition_of(key, ring_size);
  }

  std::optional<ClientError> validate(const ClientRequest& request) const override {
    const Program& program = request.parsed.parse<Program>(request.value);
    if (!program.is_valid() || program.runs_as_mutation() != mutates(request.operation))
      return malformed_error();
    // The size limits apply to the arguments, which in the binary protocol may name another key.
    const std::string_view key = redis::client_key(request.key);
    if (key.size() > kMaxCollectionKeyBytes && !request.restores_long_key &&
        !program.adds_members_only_to(key))
      return malformed_error();
    return std::nullopt;
  }

  MemberPlan plan_members(const Selection& selection, const MemberContext& context) const override {
    // Without the header, there is no summary from which to plan.
    return context.header ? redis::plan_members(selection, context)
                          : DataType::plan_members(selection, context);
  }

  // ---- reads

  LoadPlan plan_read(const ReadQuery& query, Random& random) const override {
    const Program& program = query.parsed->parse<Program>(query.program);
    if (!program.is_valid()) return {.needs_header = true};  // read() rejects it
    const uint64_t seed = program.draw_seed(random);
    return {/*needs_header=*/true, program.select(query.after.value_or(""), seed), seed,
            program.interest()};
  }

  ClientReply read(const ReadQuery& query, const KeyState& state) const override {
    const Program& program = query.parsed->parse<Program>(query.program);
    if (!program.is_valid() || program.runs_as_mutation())
      return ClientReply::from_error(malformed_error());
    // A transaction cannot be paginated.
    if (query.is_too_large || (query.has_more && program.is_transaction()))
      return ClientReply::from_error(redis::too_large_error());
    // After the highest position, that of `page_end` wraps around to 0, so this is the last page.
    const std::string_view page_end = redis::position_of(query.page_end) == 0 ? "" : query.page_end;
    std::optional<redis::RangeContext> ranges;
    if (program.may_walk_rows()) ranges = program.make_range_context(query.ranges);
    ClientReply reply = redis::to_client_reply(program.run(state, /*writer=*/nullptr,
                                                           {.now_ms = query.now_ms,
                                                            .is_resp3 = query.is_resp3,
                                                            .seed = query.seed,
                                                            .page_begin = query.after.value_or(""),
                                                            .page_end = page_end,
                                                            .ranges = ranges ? &*ranges : nullptr,
                                                            .watch_id = query.watch_id}));
    if (ranges && query.missing_ranges) *query.missing_ranges = std::move(ranges->missing);
    if (!page_end.empty() && is_visible(state, query.now_ms)) reply.next = page_end;
    return reply;
  }

  bool is_visible(const KeyState& header, uint64_t now_ms) const override {
    return KeyView(header, now_ms).exists();
  }

  uint64_t count_members(const KeyState& header) const override {
    uint64_t members = 0;
    for (const redis::Summary::Row& row : redis::Summary::stored_in(header).rows)
      members += row.dots;
    return members;
  }

  // ---- mutations

  MutationTraits traits(const KeyMutation& mutation, const Bucket&) const override {
    const Program& program = program_of(mutation);
    return {.adds_data = program.is_valid() && program.has(redis::Command::kAddsData),
            .may_expand = program.is_valid() && program.may_expand()};
  }

  LoadPlan plan_write(const KeyMutation& mutation, const PlanContext& context) const override {
    const Program& program = program_of(mutation);
    if (!program.is_valid()) return {};  // apply() rejects it
    // A script that lacked members runs again with its extended selection.
    if (context.script)
      return {/*needs_header=*/true, context.script->selection, context.script->seed};
    const uint64_t seed = program.draw_seed(context.random);
    Selection selection = program.select(/*page_begin=*/{}, seed);
    selection.is_blind_write &= context.allows_blind_writes;
    selection.skips_large_key = selection.scan == MemberScan::kDeletion &&
                                context.may_hide_members && !context.resume_after &&
                                !program.lists_members() && !program.has(redis::Command::kScript);
    if (context.resume_after) {
      // A deletion continues after this entry, which is loaded too, for apply() to attach.
      selection.begin = page_end_after(*context.resume_after);
      selection.members.emplace_back(member_of(*context.resume_after));
    }
    return {/*needs_header=*/true, std::move(selection), seed};
  }

  // The first step runs the commands. Further steps only continue the deletion of a large key.
  // Consecutive steps attach (replicate unchanged) a shared entry, so that an owner that
  // acknowledges the last step has the earlier ones too.
  Edit apply(KeyMutation& mutation, const LoadedKey& key,
             const WriteContext& context) const override {
    const Program& program = program_of(mutation);
    if (!program.is_valid()) return Edit::rejection(malformed_error());
    const bool has_tombstone = uses_tombstone(program, key, context);
    // A transaction or script has only one step, so it fails if its members are not all loaded,
    // unless a tombstone can delete them.
    if (key.is_too_large || (key.has_more() && program.is_transaction() && !has_tombstone)) {
      Edit edit = Edit::rejection(redis::too_large_error());
      edit.expanded_bytes = key.member_bytes;
      return edit;
    }
    const auto& [dot, hlc, clock, are_predecessors_sealed] = context.stamp;
    KeyEditor editor(key.state);
    KeyWriter writer(editor, clock, dot, hlc, are_predecessors_sealed);
    if (has_tombstone) writer.delete_with_tombstones();
    if (context.unseen_tombstones_before != Hlc{} &&
        redis::needs_new_instance(KeyView(key.state, hlc.ms()), context.unseen_tombstones_before,
                                  /*is_fenced=*/mutation.quorums.write != 0))
      writer.avoid_earlier_instances();
    if (context.certain_expiry_time)
      writer.limit_cutoff(*context.certain_expiry_time, /*may_purge=*/!context.is_purged);
    Edit edit;
    if (context.resume_after) {
      writer.remove_key();
      editor.attach(*context.resume_after);
    } else if (!run_commands(program, mutation, key, context, writer, edit)) {
      return edit;
    }
    edit.highest_hlc = writer.hlc();
    if (key.has_more() && writer.has_removed_key() && !has_tombstone) {
      edit.resume_after = key.last_subkey;
      editor.attach(key.last_subkey);
    }
    add_changes(editor, edit);
    return edit;
  }

  // ---- merges

  Edit replace(KeyState& state, Replacements&& entries) const override {
    KeyEditor editor(state);
    for (auto& [subkey, entry] : entries) editor.put(subkey, std::move(entry));
    return to_edit(editor);
  }

  bool is_visible_change(const KeyState& state, const Edit& edit, uint64_t now_ms) const override {
    KeyState before = state, after = state;
    for (const EntryChange& change : edit.changes) {
      before.set(change.subkey, change.before);
      after.set(change.subkey, change.after);
    }
    const KeyView old_key(before, now_ms), new_key(after, now_ms);
    const auto changes_member = [&](const EntryChange& change) {
      if (redis::is_header(change.subkey) || redis::type_of(change.subkey) != new_key.type() ||
          change.is_local)
        return false;
      const std::optional<redis::Value> old_value = old_key.member(member_of(change.subkey)),
                                        new_value = new_key.member(member_of(change.subkey));
      return old_value && new_value ? old_value->text() != new_value->text()
                                    : old_value || new_value;
    };
    return visible_header(old_key) != visible_header(new_key) ||
           std::ranges::any_of(edit.changes, changes_member);
  }

  // ---- garbage collection

  // Only subtotals that were reset, for example by DEL, are collected one by one, as in a counter.
  // key_due_time() covers the rest.
  std::optional<Hlc> due_time(std::string_view subkey, const crdt::Entry& entry) const override {
    crdt::EntryKind kind;
    if (!crdt::parse_kind(subkey, &kind) || kind != crdt::EntryKind::kRedisCounter)
      return std::nullopt;
    return counter_type().due_time(subkey, entry);
  }

  Edit drop(KeyState& state, std::string_view subkey, const Stability& stability) const override {
    if (subkey == crdt::kSummarySubkey)
      return drop_header(state, *stability.clock, stability.local);
    if (!crdt::can_drop_counter(*state.find(subkey), stability.global)) return {};
    return drop_entry(*this, state, subkey);
  }

  // Only the string, the expiry entry and reset subtotals lose data without a mutation. No owner
  // drops a string with a visible value, or an expiry entry whose time is pending or that was
  // written after the visible key was created.
  bool may_be_dropped(crdt::EntryKind kind, const crdt::Entry& entry, const KeyState& key,
                      Hlc time) const override {
    if (kind == crdt::EntryKind::kRedisString)
      return crdt::can_drop_register(entry, time) && !KeyView(key, time.ms()).has_string_value();
    if (kind == crdt::EntryKind::kRedisCounter) return crdt::can_drop_counter(entry, time);
    if (kind != crdt::EntryKind::kRedisExpiry) return false;
    const KeyView view(key, time.ms());
    const bool applies_to_data =
        view.exists() && !entry.live.empty() && view.instance() < entry.live.back().payload.hlc;
    return !view.has_pending_expiry() && !applies_to_data;
  }

  std::optional<Hlc> key_due_time(const KeyState& header) const override {
    return KeyView(header, /*now_ms=*/0).due_time();
  }

  // Removes the hidden entries in one page of the key (R5). `stable_time` is the timestamp up to
  // which this owner has merged all mutations.
  Edit purge(const LoadedKey& key, const Stamp& stamp, Hlc stable_time) const override {
    const std::string_view end = key.has_more() ? key.page_end : redis::kMembersEnd;
    KeyEditor editor(key.state);
    KeyWriter writer(editor, stamp.clock, stamp.dot, stamp.hlc);
    // If set, data that has expired before this time is purged ahead of the stable time (R9, D26).
    const Hlc purge_time = key.selection.purge_time;
    const KeyView stable = KeyView::at_stable_time(key.state, std::max(stable_time, purge_time));
    if (purge_time != Hlc{}) writer.purge_header(stable);
    const KeyView now(key.state, stamp.hlc.ms());
    const bool did_exist = now.exists();
    writer.purge(now, stable, key.selection.begin, end);
    Edit edit = to_edit(editor);
    VORDB_SLOW_ASSERT(is_visible(key.state, stamp.hlc.ms()) == did_exist,
                      "a purge must neither remove nor revive a key (R5)");
    if (end != redis::kMembersEnd) edit.resume_after = end;  // inclusive for a purge
    return edit;
  }

 private:
  // Drops the header entries that no longer hide anything, on this owner only (R6).
  static Edit drop_header(KeyState& header, const crdt::VnodeClock& clock, Hlc stable_time) {
    KeyEditor editor(header);
    // Once an entry is dropped, only the base (the gap-free prefix) of the vnode clock keeps its
    // write from returning.
    const auto is_under_base = [&](std::string_view subkey) {
      const crdt::Dot& dot = header.find(subkey)->live.back().dot;
      return dot.counter <= clock.base_of(dot.replica);
    };
    const auto drop = [&](std::string_view subkey) {
      crdt::Entry rest;
      rest.context = header.find(subkey)->context;
      editor.put(subkey, std::move(rest));
    };
    const KeyView key = KeyView::at_stable_time(header, stable_time);
    // Each of the two entries limits which data the other's expiration time applies to, so if one
    // of them is waiting only for the base, the other waits too.
    if ((key.can_drop_string() && !is_under_base(crdt::kStringSubkey)) ||
        (key.can_drop_expiry() && !is_under_base(crdt::kExpirySubkey)))
      return {};
    if (key.can_drop_string()) drop(crdt::kStringSubkey);
    if (key.can_drop_expiry()) {
      drop(crdt::kExpirySubkey);
    } else if (key.can_clear_cutoff()) {
      // `instance` holds the cutoff, which hides all data that was created before it.
      crdt::Entry expiry = *header.find(crdt::kExpirySubkey);
      expiry.live.back().payload.instance = {};
      editor.put(crdt::kExpirySubkey, std::move(expiry));
    }
    return to_edit(editor);
  }
};

}  // namespace

const DataType& redis_type() {
  static constexpr RedisType kType;
  return kType;
}

bool redis_commands_write(std::string_view commands) {
  return Program(commands).runs_as_mutation();
}

void set_redis_permissions(ClientRequest& request) {
  const Program& program = request.parsed.parse<Program>(request.value);
  request.returns_data = program.returns_data();
  request.runs_script = program.has(redis::Command::kScript);
}

}  // namespace vordb::types
