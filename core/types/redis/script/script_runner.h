// Executes the Lua scripts of one program, and the commands that they call (L1, L2). A script may
// access only the program's key, and the members that it needs are not known beforehand. The runner
// loads those that are in memory, and collects the others, so that the program can be run again.
// Such an access to data that is not loaded is a miss. A run with a miss is discarded.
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
  struct Inputs {
    ScriptProgress loaded;           // the loaded selection, and the cost of the earlier runs
    Selection needed;                // the selection of the program's other commands
    bool is_scan_truncated = false;  // the key is too large for the selection's scan
    bool has_all_members = false;    // the key stores no members, not even removed ones
    bool is_disk_low = false;        // a command that adds data aborts the script
  };

  // See types::MemberLoader.
  using MemberLoader = absl::FunctionRef<bool(const std::string& member)>;

  ScriptRunner(Inputs inputs, KeyWriter& writer, Clock& clock, MemberLoader load_member);

  // Executes EVAL or EVAL_RO.
  void evaluate(KeyCall& call);

  // If either of these two has a result, the edits and replies must be discarded.
  // Returns the inputs of the next run, if a command has needed more data.
  std::optional<ScriptProgress> next_run() const;
  // The Redis error if a script was aborted, and otherwise an empty string.
  const std::string& error() const { return budget_.error(); }

  ScriptCost cost() const { return budget_.cost(); }
  // Adds the errors for unsupported commands that `replies` lacks; see caught_errors.h.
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
  CommandSequence commands_;
  ScriptBudget budget_;
  const bool is_scan_empty_;                  // the key has no members that a scan could load
  std::set<std::string> members_;             // the subkeys that the scripts have named
  std::set<std::string> unsupported_errors_;  // encoded in RESP
  size_t popped_members_ = 0;
  size_t calls_ = 0;
  size_t written_bytes_ = 0;
  bool has_missed_ = false;
};

}  // namespace vordb::redis
