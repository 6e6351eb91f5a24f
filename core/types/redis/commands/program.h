// A program is the list of Redis commands in a single-key request: one command, or a transaction on
// one key. The commands' arguments determine which of the key's members (elements or hash
// fields) must be loaded. One of the key's replicas then runs the commands without interruption.
// Only the deletion of a large key continues in further steps.
//
// The key's other entries, its header, are loaded too, except that a blind write
// (Needs::kBlindWrite) may skip the old string. A Selection lists the members to load by subkey,
// their identifier in storage, and may add one scan over consecutive members. Commands on
// lists and sorted sets request their rows only as they run (ordered/walk.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "core/api/client_api.h"
#include "core/api/key_interest.h"
#include "core/api/selection.h"
#include "core/env/random.h"
#include "core/types/redis/commands/command_table.h"
#include "core/types/redis/commands/key_call.h"
#include "core/types/redis/commands/route.h"

namespace vordb::redis {

// The limits of a program. They bound the work of one event loop iteration and the size of a
// replication message.
inline constexpr size_t kMaxProgramMembers = 1000;  // distinct members, named or popped
inline constexpr size_t kMaxProgramCommands = 10'000;
// The client's node splits a command with more bytes into several that name fewer members. A
// transaction or a single value may be larger.
inline constexpr size_t kMaxProgramBytes = 3 << 20;
// The limit on the encoded size of any program, even of one command.
inline constexpr size_t kMaxTransactionOnKeyBytes = kMaxValueBytes + 2 * kMaxMemberBytes;
inline constexpr size_t kMaxScriptBytes = 256 << 10;
// The number of members that a command names or pushes, or the count of SPOP. It is at least 1.
size_t member_count(const Command& command, Arguments arguments);
// The `what` of oversize_error() for types::kMaxCollectionKeyBytes.
inline constexpr std::string_view kCollectionKeyName = "key of a hash, list, set or sorted set";
// Returns the error for something of `bytes` bytes that exceeds `limit`.
std::string oversize_error(std::string_view what, size_t bytes, size_t limit);
// Returns the error for a key, member or value that exceeds its size limit, or an empty string.
std::string size_error(const Command& command, Arguments arguments);
// Whether the command needs the permission `read`.
bool returns_data(const Command& command, Arguments arguments);
// Whether the command is a script, or a write whose reply has a stored value or member. Such a
// reply may be large, so a session limits how many are in flight.
bool writes_and_returns_value(const Command& command, Arguments arguments);
// Whether the command has at least one key, and all its keys are equal. True for EVAL and its
// variants with any keys, because a script may access only the first.
bool has_one_key(const Command& command, Arguments arguments);
// Whether the command returns members that it does not name.
bool lists_members(const Command& command);

// Extends the scan of a transaction, `all`, so that it also serves the scan of `next`. Samples of
// random members from the same start add up. Any other scan makes it load all members.
void add_scan(Selection& all, const Selection& next);
// Extends a transaction's selection by one command. The named members are appended unsorted.
void add_to_selection(Selection& all, const Command& command, Arguments arguments, uint64_t seed);

// The error for a request that would load or return too much data.
ClientError too_large_error();
// Converts the result of Program::run() to the response of a read.
ClientReply to_client_reply(std::optional<std::string> result);

// Runs commands one after another on the loaded state of a key.
class CommandSequence {
 public:
  // `writer` must edit `state`; it may be null if no command writes.
  CommandSequence(const KeyState& state, KeyWriter* writer) : state_(state), writer_(writer) {}

  // Runs one command and appends its reply, which may be an error, to `out`. Returns null, or the
  // limit that the commands have exceeded, such as "14 MiB in a reply". The edits must then be
  // discarded, as they must if the command has missed rows (RangeContext::missing).
  const char* run(const Command& command, Arguments arguments, RunContext& context,
                  ReplyWriter& out);
  // Makes the next command skip KeyWriter::begin_next_command(). Call at the start of a script, for
  // which the program's own sequence has already begun a command.
  void restart() { is_first_ = true; }

 private:
  const KeyState& state_;
  KeyWriter* writer_;
  bool is_first_ = true;
  size_t rewritten_bytes_ = 0;
  size_t scanned_bytes_ = 0;
  size_t visited_entries_ = 0;                // counted only without a writer
  const crdt::Entry* last_string_ = nullptr;  // the latest version counted in `rewritten_bytes_`
};

class Program {
 public:
  // `encoded` holds commands encoded with append_command(), and must outlive the program.
  explicit Program(std::string_view encoded);

  // False if `encoded` is malformed, exceeds a limit or contains a command that is not a single-key
  // command. Only has(), runs_as_mutation() and returns_data() may be called on an invalid program.
  bool is_valid() const { return is_valid_; }
  bool has(Command::Flag flag) const { return (flags_ & flag) != 0; }  // in any command
  // Whether the request is a kRedisWrite rather than a kRedisRead. True even for EVAL_RO.
  bool runs_as_mutation() const {
    return has(Command::kWrites) || has(Command::kScript) || has(Command::kChecksWatch);
  }
  // Whether all scripts, and all commands that add members, name this key.
  bool adds_members_only_to(std::string_view key) const;
  bool returns_data() const;  // whether a command needs the permission `read`
  // Whether the stored data or the replies can be much larger than the commands (MutationTraits).
  bool may_expand() const;
  // Whether there are several commands or a script. They cannot be paginated or take several steps.
  bool is_transaction() const { return steps_.size() > 1 || has(Command::kScript); }
  // Whether a command returns members that it does not name. Those in scripts do not count.
  bool lists_members() const;
  // Whether RunContext::ranges is required.
  bool may_walk_rows() const { return walks_rows_ || has(Command::kScript); }
  // Returns the watch or waiter that the program registers.
  KeyInterest interest() const;
  // Returns the initial RunContext::ranges.
  RangeContext make_range_context(types::RangeLoad load) const;
  // Returns a random seed for select() and RunContext, or 0 without scripts and random members.
  uint64_t draw_seed(Random& random) const;

  // Returns the members to load. `page_begin` is the subkey at which a paginated command such as
  // SMEMBERS continues, or empty for the first page.
  Selection select(std::string_view page_begin, uint64_t seed) const;
  // Returns the concatenated replies of all commands, or nullopt if they miss rows or exceed a
  // limit of CommandSequence::run(). `state` must hold the header and the members that select()
  // returned.
  std::optional<std::string> run(const KeyState& state, KeyWriter* writer,
                                 RunContext context) const;

 private:
  // One command. This is unrelated to the steps of a deletion.
  struct Step {
    const Command* command = nullptr;
    ArgumentList arguments;
  };

  // Like the sum of member_count(), but a name that is repeated counts once, and a command that
  // needs only the header does not count.
  size_t distinct_members() const;

  absl::InlinedVector<Step, 1> steps_;
  std::string_view resume_;  // the encoded kResumeCommand, or empty
  uint16_t flags_ = 0;
  bool walks_rows_ = false;
  bool is_valid_ = false;
};

}  // namespace vordb::redis
