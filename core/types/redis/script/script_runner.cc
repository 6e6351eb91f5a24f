#include "core/types/redis/script/script_runner.h"

#include <algorithm>
#include <utility>

#include "core/api/caught_errors.h"
#include "core/base/sort_unique.h"
#include "core/types/redis/commands/functions.h"
#include "core/types/redis/script/script.h"

namespace vordb::redis {

namespace {

// A script continues for this long after its first miss, as if the missing members were absent.
// A loop over many members then takes two runs instead of one per member.
constexpr uint64_t kLookaheadInstructions = 500'000;
constexpr uint64_t kInstructionsPerLoadedEntry = 100;
// A member's name is held by the runner, the selections of this run and the next, and its entry.
constexpr uint64_t kCopiesPerName = 4;
constexpr size_t kMaxCaughtErrors = 4;

bool loads_all_members(const Selection& selection) {
  return selection.scan == MemberScan::kAllTypes || selection.scan == MemberScan::kDeletion;
}

// Executes the commands without a key that scripts may call. Returns false for any other.
bool try_call_without_key(const Command& command, Arguments arguments, uint64_t now_ms,
                          ReplyWriter& out) {
  if (command.name == "time") {
    out.array(2);
    out.bulk(std::to_string(now_ms / 1000));
    out.bulk(std::to_string(now_ms % 1000 * 1000));
  } else if (command.name == "echo" || command.name == "ping") {
    arguments.size() == 1 ? out.status("PONG") : out.bulk(arguments[1]);
  } else {
    return false;
  }
  return true;
}

// Answers HGET or HMGET in a run that will be discarded. Arithmetic on an absent field would end
// the run before it has named the next field.
bool try_guess_values(const Command& command, Arguments arguments, ReplyWriter& out) {
  if (command.name != "hget" && command.name != "hmget") return false;
  if (command.name == "hmget") out.array(arguments.size() - 2);
  for (size_t i = 2; i < arguments.size(); ++i) out.bulk("1");
  return true;
}

// Returns the error for a call that the script may catch, or an empty string. `command` is null if
// the number of arguments is wrong. PUBLISH passes, so that call_command() aborts the script.
std::string call_error(const Command* command, bool is_read_only) {
  if (!command) return "ERR Wrong number of args calling Redis command from script";
  if (command->has(Command::kScript) || command->has(Command::kNotQueued) ||
      !(command->has(Command::kReads) || command->has(Command::kWrites) ||
        command->name == "publish"))
    return "ERR This Redis command is not allowed from script";
  if (is_read_only && command->has(Command::kWrites))
    return "ERR Write commands are not allowed from read-only scripts.";
  return {};
}

}  // namespace

ScriptRunner::ScriptRunner(Inputs inputs, KeyWriter& writer, Clock& clock, MemberLoader load_member)
    : inputs_(std::move(inputs)),
      load_member_(load_member),
      editor_(writer.editor()),
      commands_(writer.state(), &writer),
      budget_(clock, inputs_.loaded.cost),
      is_scan_empty_(Summary::stored_in(writer.state()).rows.empty()) {
  for (const std::string& member : inputs_.loaded.selection.members) charge_member(member);
}

bool ScriptRunner::charge_member(const std::string& member) {
  return budget_.charge_memory(kCopiesPerName * member.size()) &&
         budget_.charge(kInstructionsPerLoadedEntry);
}

void ScriptRunner::evaluate(KeyCall& call) {
  const std::optional<int64_t> count = call.integer(2);
  if (!count) return;
  if (*count < 0) return call.out.error("ERR Number of keys can't be negative");
  const Arguments rest = call.args.subspan(3);
  if (uint64_t(*count) > rest.size())
    return call.out.error("ERR Number of keys can't be greater than number of args");
  const Arguments keys = rest.first(size_t(*count));
  commands_.restart();
  const auto handle = [&](Arguments arguments, bool is_read_only, ReplyWriter& out) {
    call_command(call, keys, arguments, is_read_only || !call.command.has(Command::kWrites), out);
  };
  run_script({call.args[1], keys, rest.subspan(keys.size()), call.random_below(UINT64_MAX)}, handle,
             budget_, call.out);
}

void ScriptRunner::call_command(KeyCall& script, Arguments keys, Arguments arguments,
                                bool is_read_only, ReplyWriter& out) {
  // The arguments may be thousands of references to one string, and commands copy each of them.
  size_t bytes = 0;
  for (const std::string_view argument : arguments) bytes += argument.size();
  if (bytes > kMaxTransactionOnKeyBytes)
    return budget_.abort(script_limit_error("10,000,000 bytes in a command"));
  // For RENAME: a value that changes whenever the key is replaced or created again.
  if (arguments[0] == "key-instance" && !keys.empty()) {
    const KeyView key(script.writer->state(), script.context.now_ms);
    return out.bulk(std::to_string(key.instance().word));
  }
  std::string error;
  const Command* const command = resolve_command(arguments, &error);
  if (command && try_call_without_key(*command, arguments, script.context.now_ms, out)) return;
  if (error.starts_with("ERR unknown command")) return reject_unsupported(arguments[0], out);
  if (error.starts_with("ERR unknown subcommand"))
    return reject_unsupported(concat({arguments[0], "|", arguments[1].substr(0, 64)}), out);
  if (const std::string invalid = call_error(command, is_read_only); !invalid.empty())
    return out.error(invalid);
  if (command->keys.first == 0 && !command->on_key) {
    return budget_.abort(concat({"ERR a script cannot call ", to_upper(command->name),
                                 ", because it accesses more than one key or none; the script had "
                                 "no effect; send the command separately"}));
  }
  if (keys.empty() || !has_one_key(*command, arguments) ||
      first_key(*command, arguments) != keys[0]) {
    return budget_.abort(
        concat({"ERR a script may access only one key, KEYS[1], but its ", to_upper(command->name),
                " accesses something else; the script had no effect; use one "
                "script per key"}));
  }
  // A command such as SINTER or RENAME, even if it names only this key.
  if (!command->on_key) return out.error("ERR This Redis command is not allowed from script");
  error = size_error(*command, arguments);
  if (!error.empty()) return out.error(error);
  if (inputs_.is_disk_low && command->has(Command::kAddsData))
    return budget_.abort("OOM free disk space is below the reserve (see min_free_mb)");
  bool lacks_member = false;
  if (!try_charge(*command, arguments) || !try_require_data(*command, arguments, &lacks_member))
    return;
  const bool is_first_run = inputs_.loaded.cost.instructions == 0;
  // The first run treats missing fields as absent. If it has to be repeated, later runs guess.
  if (lacks_member && !is_first_run && try_guess_values(*command, arguments, out)) return;
  const RangeContext& ranges = *script.context.ranges;
  const uint64_t visited_rows = ranges.visited_rows;
  if (const char* limit = commands_.run(*command, arguments, script.context, out))
    budget_.abort(script_limit_error(limit));
  if (!ranges.missing.empty()) budget_.abort("ERR the rows are not loaded");
  budget_.charge(ranges.visited_rows - visited_rows);
}

void ScriptRunner::reject_unsupported(std::string_view name, ReplyWriter& out) {
  std::string error;
  ReplyWriter(&error, /*is_resp3=*/false)
      .error(concat({"ERR Unknown Redis command called from script: '", name.substr(0, 64), "'"}));
  out.raw(error);
  if (unsupported_errors_.size() < kMaxCaughtErrors) unsupported_errors_.insert(std::move(error));
}

void ScriptRunner::add_caught_errors(std::string& replies) const {
  constexpr size_t kSearchedBytes = 64 << 10;
  for (const std::string& error : unsupported_errors_) {
    // An uncaught error continues with the script's name instead of the line break.
    const std::string_view text = std::string_view(error).substr(0, error.size() - 2);
    if (!std::string_view(replies).substr(0, kSearchedBytes).contains(text))
      prepend_caught_error(error, replies);
  }
}

// Counts a command against the limits of a transaction on one key. Returns false after an abort.
bool ScriptRunner::try_charge(const Command& command, Arguments arguments) {
  if (++calls_ > kMaxProgramCommands) budget_.abort(script_limit_error("10,000 commands"));
  if (command.has(Command::kWrites)) {
    for (const std::string_view argument : arguments.subspan(2)) written_bytes_ += argument.size();
    if (command.needs == Needs::kSample || command.needs == Needs::kNewElements)
      unnamed_members_ += member_count(command, arguments);
  }
  if (written_bytes_ > kMaxTransactionOnKeyBytes)
    budget_.abort(script_limit_error("10,000,000 written bytes"));
  return !budget_.is_aborted();
}

bool ScriptRunner::check_member_count() {
  if (members_.size() + unnamed_members_ > kMaxProgramMembers)
    budget_.abort(script_limit_error("1,000 different members or fields"));
  return !budget_.is_aborted();
}

// Records the members and the scan that the command needs, and loads members if possible. Sets
// `lacks_member` after a miss of a named member, which lets the run continue; a missing scan ends
// it. Returns false if the command must not run.
bool ScriptRunner::try_require_data(const Command& command, Arguments arguments,
                                    bool* lacks_member) {
  Selection& needed = inputs_.needed;
  const Selection& loaded = inputs_.loaded.selection;
  const size_t known = needed.members.size();
  add_to_selection(needed, command, arguments, inputs_.loaded.seed);
  // A scan omits removed members, whose causality metadata a write must keep.
  const bool is_covered =
      inputs_.has_all_members ||
      (!command.has(Command::kWrites) && loads_all_members(loaded) && !inputs_.is_scan_truncated);
  for (; needed.members.size() > known; needed.members.pop_back()) {
    const std::string& member = needed.members.back();
    const bool is_selected = std::ranges::binary_search(loaded.members, member);
    if (!is_selected && !members_.contains(member) && !charge_member(member)) return false;
    members_.insert(member);
    if (!check_member_count()) return false;
    // A pop may have removed the member without loading it.
    if (is_covered || is_selected ||
        (type_of(member) == Type::kSortedSet && editor_.try_find_indexed(member)) ||
        try_load_member(member))
      continue;
    *lacks_member = true;
    if (!std::exchange(has_missed_, true)) budget_.limit_remaining(kLookaheadInstructions);
  }
  if (!check_member_count()) return false;
  if (!is_scan_loaded()) {
    has_missed_ = true;
    budget_.abort("ERR the members are not loaded");
  } else if (inputs_.is_scan_truncated && lists_members(command)) {
    budget_.abort(script_limit_error(loaded.scan == MemberScan::kDeletion
                                         ? "1,000 members in a key that it lists and deletes"
                                         : "10,000 members in a key that it lists"));
  }
  return !budget_.is_aborted();
}

// Loads nothing after a miss or with a scan, because the script may then already have changed a
// member outside the selection.
bool ScriptRunner::try_load_member(const std::string& member) {
  Selection& loaded = inputs_.loaded.selection;
  if (has_missed_ || loaded.scan != MemberScan::kNone || !load_member_(member)) return false;
  loaded.members.insert(std::ranges::lower_bound(loaded.members, member), member);
  return true;
}

// Whether the loaded scan includes the one that the commands so far need. A scan of all members
// serves any other, except that a deletion needs its own kind.
bool ScriptRunner::is_scan_loaded() const {
  const Selection &needed = inputs_.needed, &loaded = inputs_.loaded.selection;
  if (needed.scan == MemberScan::kNone || is_scan_empty_) return true;
  if (loads_all_members(loaded))
    return loaded.scan == MemberScan::kDeletion || needed.scan != MemberScan::kDeletion;
  // Earlier commands may have removed members of the sample.
  return needed.scan == loaded.scan && needed.begin == loaded.begin &&
         needed.limit + needed.members.size() + members_.size() <= loaded.limit;
}

// The selection only grows, so the runs end, at the latest with the instruction budget.
std::optional<ScriptProgress> ScriptRunner::next_run() const {
  if (!has_missed_) return std::nullopt;
  ScriptProgress next = progress();
  std::vector<std::string>& members = next.selection.members;
  members.insert(members.end(), members_.begin(), members_.end());
  sort_unique(members);
  if (!is_scan_loaded()) {
    Selection scan = inputs_.needed;
    // A sample doubles, so that a loop of SPOP takes few runs.
    if (scan.scan == MemberScan::kSample)
      scan.limit = uint32_t(std::min<uint64_t>(2 * (scan.limit + members.size()), INT32_MAX));
    add_scan(next.selection, scan);
  }
  return next;
}

namespace on_key {

void eval(KeyCall& call) { call.context.scripts->evaluate(call); }

// The session replaces EVALSHA with EVAL if it knows the script.
void evalsha(KeyCall& call) { call.out.error("NOSCRIPT No matching script. Please use EVAL."); }

}  // namespace on_key

}  // namespace vordb::redis
