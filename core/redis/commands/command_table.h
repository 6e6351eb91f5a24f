// The table of all Redis commands. It drives dispatch, and generates the replies of COMMAND and
// docs/reference/redis-commands.md.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/redis/commands/resp.h"
#include "core/redis/data/key_layout.h"

namespace vordb::redis {

struct KeyCall;
class Job;
class Task;

// Executes a command on the loaded entries of one key (key_call.h). It is deterministic.
using KeyFunction = void(KeyCall&);
// Executes a command on the client's node (core/redis/session/job.h). It may send any number of
// single-key commands.
using Procedure = Task(Job&, Arguments);

enum class Group : uint8_t { kString, kGeneric, kSet, kHash, kConnection, kTransactions, kServer };
const char* to_string(Group group);

// The entries that a KeyFunction reads, in addition to the key's header.
enum class Needs : uint8_t {
  kHeader,
  kNothing,     // not even the old value, unless an option refers to it
  kOneMember,   // the member named by argument 2
  kEachMember,  // the members named by all arguments from 2 on
  kEachField,   // the members named by arguments 2, 4 and so on
  kAllMembers,
  kPage,      // the members that follow the cursor in argument 2
  kSample,    // random members; argument 2 is their number
  kDeletion,  // all entries, including those that are not visible
};

struct Command {
  enum Flag : uint8_t {
    kReads = 1,            // requires the permission `read` on the database
    kWrites = 2,           // requires the permission `write`
    kAddsData = 4,         // rejected while disk space is low
    kBeforeLogin = 8,      // allowed without authentication
    kChangesSession = 16,  // waits for the connection's earlier commands
    kNotQueued = 32,       // runs at once between MULTI and EXEC
    kAdmin = 64,           // requires the permission `admin`
  };
  // The indexes of the keys among the arguments. A negative `last` counts from the end.
  struct KeyPositions {
    int8_t first = 0;  // 0: the command has no keys
    int8_t last = 0;
    int8_t step = 0;
  };

  std::string_view name;  // lowercase; a subcommand is named "container|subcommand"
  int8_t arity = 0;       // the number of arguments, including the name; negative: the minimum
  uint8_t flags = 0;
  Group group = Group::kGeneric;
  KeyPositions keys;
  Needs needs = Needs::kHeader;
  KeyFunction* on_key = nullptr;
  Procedure* procedure = nullptr;  // if there are both: for arguments that need several requests
  std::string_view syntax;         // of the arguments
  std::string_view summary;

  bool has(Flag flag) const { return (flags & flag) != 0; }
  // The type whose members the command reads.
  Type member_type() const { return group == Group::kSet ? Type::kSet : Type::kHash; }
  bool accepts(size_t arguments) const {
    return arity < 0 ? arguments >= size_t(-arity) : arguments == size_t(arity);
  }
  bool is_subcommand() const { return name.find('|') != std::string_view::npos; }
};

std::span<const Command> all_commands();
// Ignores case. Returns null for an unknown name.
const Command* find_command(std::string_view name);
std::vector<const Command*> subcommands_of(const Command& container);

// Returns the command or subcommand that `arguments` invoke. If there is none, or the number of
// arguments is wrong, returns null and sets `error` to the reply of Redis.
const Command* resolve_command(Arguments arguments, std::string* error);
std::string arity_error(const Command& command);

// Returns the keys among the arguments of a resolved command.
std::vector<std::string_view> keys_of(const Command& command, Arguments arguments);

// Returns docs/reference/redis-commands.md.
std::string command_reference();

}  // namespace vordb::redis
