// Executes the Lua scripts in one run of a program (the commands of one request), and the commands
// that they call (L1, L2). A script may access only the program's key, and the members (set
// elements or hash fields) that it needs are not known beforehand. The runner loads a named member
// on demand if it can do so without waiting. Any other access to data that is not loaded is a miss.
// A run with a miss is discarded, and a new runner repeats it once the missed data is loaded.
// Missed rows of a list or sorted set are reported in RunContext::ranges instead of next_run().
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "absl/functional/function_ref.h"
#include "core/api/script_progress.h"
#include "core/types/redis/commands/program.h"
#include "core/types/redis/script/script_budget.h"

namespace vordb::redis {

class ScriptRunner {
 public:
  // The runner modifies its copies of `loaded` and `needed` during the run.
  struct Inputs {
    // The loaded selection, the seed and the cost of the earlier runs. Gains each member that is
    // loaded on demand.
    ScriptProgress loaded;
    Selection needed;  // the selection of the other commands, extended by the scripts' scans
    bool is_scan_truncated = false;  // the key is too large for the selection's scan
    bool has_all_members = false;    // nothing can miss: no members are stored, even removed ones
    bool is_disk_low = false;        // a command that adds data aborts the script
  };

  // Loads a member by its subkey. After it returns false, it must not be called again.
  using MemberLoader = absl::FunctionRef<bool(const std::string& member)>;

  ScriptRunner(Inputs inputs, KeyWriter& writer, Clock& clock, MemberLoader load_member);

  // Executes EVAL or EVAL_RO.
  void evaluate(KeyCall& call);

  // If either of these two has a result, the edits and replies must be discarded. next_run() takes
  // precedence, because the error of a run with a miss may be due only to the missing data.
  // Returns Inputs::loaded for the next run, if this one has had a miss.
  std::optional<ScriptProgress> next_run() const;
  // The Redis error if a script was aborted, and otherwise an empty string.
  const std::string& error() const { return budget_.error(); }

  // Inputs::loaded for a run that follows a miss of only rows.
  ScriptProgress progress() const {
    return {inputs_.loaded.selection, inputs_.loaded.seed, cost()};
  }
  ScriptCost cost() const { return budget_.cost(); }  // includes the earlier runs
  // Prepends the errors for unsupported commands that scripts have caught; see caught_errors.h.
  void add_caught_errors(std::string& replies) const;

 private:
  void call_command(KeyCall& script, Arguments keys, Arguments arguments, bool is_read_only,
                    ReplyWriter& out);
  void reject_unsupported(std::string_view name, ReplyWriter& out);
  bool try_charge(const Command& command, Arguments arguments);
  bool charge_member(const std::string& member);
  bool check_member_count();
  bool try_require_data(const Command& command, Arguments arguments, bool* lacks_member);
  bool try_load_member(const std::string& member);
  bool is_scan_loaded() const;

  Inputs inputs_;
  MemberLoader load_member_;
  KeyEditor& editor_;
  CommandSequence commands_;
  ScriptBudget budget_;
  const bool is_scan_empty_;                  // the key has no members that a scan could load
  std::set<std::string> members_;             // the subkeys that the scripts have named
  std::set<std::string> unsupported_errors_;  // encoded in RESP
  // These cover all scripts of this run. Unlike instructions and time, they restart with each run.
  size_t unnamed_members_ = 0;  // of pushes and SPOP; with `members_`, at most kMaxProgramMembers
  size_t calls_ = 0;            // commands on the key; at most kMaxProgramCommands
  size_t written_bytes_ = 0;  // writes' arguments after the key; at most kMaxTransactionOnKeyBytes
  bool has_missed_ = false;
};

}  // namespace vordb::redis
