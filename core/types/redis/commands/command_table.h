// The table of all Redis commands. It is used for dispatch, for the replies of COMMAND, and to
// generate docs/reference/redis-commands.md. A "member" is an element or a hash field.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/types/redis/commands/resp.h"
#include "core/types/redis/data/key_layout.h"

namespace vordb::redis {

struct KeyCall;
class Job;
class Task;

// The implementation of a single-key command. It runs on the data that was loaded for the key
// (key_call.h), and must be deterministic.
using KeyFunction = void(KeyCall&);
// The implementation of a command that is not exactly one single-key request: a coroutine that runs
// on the client's node and may send any number of them (core/redis/job.h).
using Procedure = Task(Job&, Arguments);

// The category of a command in the Redis documentation.
enum class CommandGroup : uint8_t {
  kString,
  kGeneric,
  kSet,
  kHash,
  kList,
  kSortedSet,
  kConnection,
  kTransactions,
  kScripting,
  kPubSub,
  kServer
};
const char* to_string(CommandGroup group);

// The data that must be loaded before a KeyFunction runs. All values include the key's header,
// which is everything except its members. Argument 0 is the command name.
enum class Needs : uint8_t {
  kHeader,       // only the header
  kBlindWrite,   // like kHeader, but may skip the old string unless NX, XX, GET or KEEPTTL is set
  kOneMember,    // the member named by argument 2
  kEachMember,   // the members named by all arguments from 2 on
  kEachField,    // the members named by arguments 2, 4 and so on
  kAllMembers,   // every member, one page at a time
  kPage,         // the members that follow the cursor in argument 2
  kSample,       // random members; the optional argument 2 is their number
  kDeletion,     // the members of all types, to remove them; a large key takes several steps
  kEachScored,   // the members in the pairs that follow the options of ZADD
  kNewElements,  // like kHeader; the arguments from 2 on become list elements
  kRows,         // ordered rows, which the command requests as it runs (ordered/walk.h)
  kRank,         // kRows, and the member named by argument 2
};

struct Command {
  enum Flag : uint16_t {
    kReads = 1,        // requires the permission `read` on the database
    kWrites = 2,       // requires the permission `write`
    kAddsData = 4,     // rejected while disk space is low
    kBeforeLogin = 8,  // allowed without authentication
    // Starts only after the connection's earlier commands have finished. Except for SELECT, it
    // makes an atomic transaction (one on a single key) fail if a command on the key follows it.
    kChangesSession = 16,
    kNotQueued = 32,  // runs immediately, even between MULTI and EXEC
    kAdmin = 64,      // requires the permission `admin`
    // Requires the permission `script`. A script is sent as a mutation even if it only reads.
    kScript = 128,
    // Starts only after the connection's earlier commands have finished, but may appear anywhere in
    // a transaction. That transaction then continues if its client disconnects.
    kOrdered = 256,
    kForSubscribers = 512,  // allowed on a RESP2 connection that has subscriptions
    // May wait for other clients. No other command of the connection runs at the same time.
    kBlocks = 1024,
    // Adds elements that a blocked client can take, so it follows the connection's earlier writes.
    kPushes = 2048,
    kChecksWatch = 4096,  // runs as a mutation, so that it is ordered with the writes of the key
  };
  // The keys are every `step`-th argument from `first` to `last` inclusive. A negative `last`
  // counts from the end, where -1 is the last argument.
  struct KeyPositions {
    int8_t first = 0;  // 0: no keys, or see `count`
    int8_t last = 0;
    int8_t step = 0;
    int8_t count = 0;  // if not 0, this argument is the number of keys, which follow it
  };

  std::string_view name;  // lowercase; a subcommand is named "container|subcommand"
  int8_t arity = 0;       // the number of arguments, including the name; negative: the minimum
  uint16_t flags = 0;
  CommandGroup group = CommandGroup::kGeneric;
  KeyPositions keys;
  Needs needs = Needs::kHeader;
  KeyFunction* on_key = nullptr;
  // If `on_key` is set too, the procedure runs only when the command may need several requests.
  Procedure* procedure = nullptr;
  std::string_view syntax;  // the arguments, as shown in the documentation
  std::string_view summary;

  bool has(Flag flag) const { return (flags & flag) != 0; }
  // Whether a request with this command is a kRedisWrite rather than a kRedisRead.
  bool runs_as_mutation() const { return has(kWrites) || has(kScript) || has(kChecksWatch); }
  bool walks_rows() const { return needs == Needs::kRows || needs == Needs::kRank; }
  // The type whose members the command accesses. Meaningful only in the group of such a type.
  Type member_type() const;
  // Whether this number of arguments, including the name, matches `arity`.
  bool accepts(size_t arguments) const {
    return arity < 0 ? arguments >= size_t(-arity) : arguments == size_t(arity);
  }
  bool is_subcommand() const { return name.contains('|'); }
};

std::span<const Command> all_commands();
// Ignores case. Returns null for an unknown name.
const Command* find_command(std::string_view name);
// Like find_command(), but also finds the commands that only a session may send to an owner:
//   begin-watch KEY, check-watch KEY TOKEN                see on_key::watch
//   await-elements KEY ID TYPE, stop-waiting KEY ID TYPE  add and remove a waiter; reply as TYPE
const Command* find_internal_command(std::string_view name);
// `container` is a command such as CONFIG, and must be an element of all_commands().
std::vector<const Command*> subcommands_of(const Command& container);

// Returns the command or subcommand that `arguments` invoke. If there is none, or the number of
// arguments is wrong, returns null and sets `error` to the message that Redis would return.
const Command* resolve_command(Arguments arguments, std::string* error);
std::string arity_error(const Command& command);

// Returns the keys among the arguments of a resolved command.
std::vector<std::string_view> keys_of(const Command& command, Arguments arguments);

// Returns the error for a command that would have to be atomic on two keys.
std::string two_keys_error(std::string_view name);

// Like keys_of()[0], for a command with a single-key function. A script without keys runs on the
// empty key.
std::string_view first_key(const Command& command, Arguments arguments);

// Generates the content of docs/reference/redis-commands.md.
std::string command_reference();

}  // namespace vordb::redis
