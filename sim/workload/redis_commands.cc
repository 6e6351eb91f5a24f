#include "sim/workload/redis_commands.h"

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <span>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "core/types/redis/commands/command_table.h"
#include "core/types/redis/script/script.h"
#include "sim/machine/trace.h"

namespace vordb::sim {

namespace {

using redis::CommandGroup;
using SyntaxTokens = std::span<const std::string>;

// The keyless commands that are sent in another way, or not at all. The simulated clients speak
// only RESP2, and must not disturb each other.
constexpr std::string_view kSpecialCommands[] = {
    "multi",       "exec",         "discard",     "eval",  "eval_ro", "evalsha",
    "evalsha_ro",  "flushdb",      "auth",        "hello", "quit",    "flushall",
    "script|load", "script|flush", "client|kill", "watch"};
// The data commands that the model lacks.
constexpr std::string_view kUnmodelledCommands[] = {"zunion", "zinter", "zdiff", "zintercard"};

bool is_data_command(const redis::Command& command) {
  return command.group <= CommandGroup::kSortedSet;
}

std::string upper_name(const redis::Command& command) {
  return absl::AsciiStrToUpper(std::string(command.name));
}

// The script's later steps depend on the replies, so the model must know them exactly.
bool has_exact_reply(const redis::Command& command) {
  return command.needs != redis::Needs::kPage && command.needs != redis::Needs::kSample &&
         !command.name.ends_with("ttl") && !command.name.ends_with("time") &&
         !command.name.ends_with("float") && !command.name.contains("lex");
}

// Returns the index of the first `token` outside brackets, or the size.
size_t find_top_level(SyntaxTokens tokens, std::string_view token) {
  int depth = 0;
  for (size_t i = 0; i < tokens.size(); ++i) {
    if (depth == 0 && tokens[i] == token) return i;
    depth += (tokens[i] == "[") - (tokens[i] == "]");
  }
  return tokens.size();
}

// Rewrites the syntax in the command table where that is ambiguous, or allows invalid arguments.
std::string exact_syntax(std::string_view name, std::string_view syntax) {
  if (name == "zrange") {
    syntax =
        "key start stop [REV] [WITHSCORES] | key min max BYSCORE [LIMIT offset count] | "
        "key max min BYSCORE REV [LIMIT offset count] [WITHSCORES]";
  }
  if (name == "lrem") syntax = "key index element";
  const bool is_by_name = name.contains("lex");
  return absl::StrReplaceAll(std::string(syntax),
                             {{"key key", "key same-key"},
                              {"LEFT | RIGHT", "side"},
                              {"BEFORE | AFTER", "place"},
                              {"MIN | MAX", "extreme"},
                              {"LIMIT offset count", "LIMIT length index"},
                              {"count] [MAXLEN", "length ] [ MAXLEN"},
                              {"min max", is_by_name ? "min-name max-name" : "min max"},
                              {"max min", is_by_name ? "max-name min-name" : "max min"},
                              {"[", "[ "},
                              {"]", " ]"}});
}

// Returns an argument of a command on a list or sorted set, or nullopt for other placeholders.
std::optional<std::string> ordered_argument(std::string_view placeholder, size_t digit) {
  constexpr std::pair<std::string_view, std::array<const char*, 6>> kArguments[] = {
      {"element", {"a", "a", "b", "b", "c", "d"}},
      {"pivot", {"a", "a", "b", "b", "c", "d"}},
      {"side", {"LEFT", "LEFT", "LEFT", "RIGHT", "RIGHT", "RIGHT"}},
      {"place", {"BEFORE", "BEFORE", "BEFORE", "AFTER", "AFTER", "AFTER"}},
      {"extreme", {"MIN", "MIN", "MIN", "MAX", "MAX", "MAX"}},
      {"stop", {"-2", "-1", "-1", "0", "2", "9"}},
      {"rank", {"-2", "-1", "-1", "1", "2", "2"}},
      {"length", {"0", "0", "1", "1", "2", "3"}},
      {"score", {"-1", "0", "1", "1", "1", "2"}},
      {"min", {"-inf", "-inf", "(-1", "0", "1", "(1"}},
      {"max", {"+inf", "+inf", "(2", "1", "(1", "0"}},
      {"min-name", {"-", "-", "[m1", "(m1", "[m3", "+"}},
      {"max-name", {"+", "+", "[m4", "(m4", "[m2", "-"}}};
  for (const auto& [name, values] : kArguments) {
    if (name == placeholder) return values[digit];
  }
  return std::nullopt;
}

std::string lua_call(const RedisCommand& command, const std::string& key,
                     const std::string& first_argument) {
  std::string call = absl::StrCat("r[#r+1]=redis.pcall('", command[0], "'");
  for (size_t i = 1; i < command.size(); ++i) {
    absl::StrAppend(&call, ",",
                    command[i] == key                   ? "KEYS[1]"
                    : i == 2 && !first_argument.empty() ? first_argument
                                                        : absl::StrCat("'", command[i], "'"));
  }
  return call + ")";
}

}  // namespace

const std::vector<std::string>& redis_data_commands() {
  static const std::vector<std::string> names = [] {
    std::vector<std::string> found;
    for (const redis::Command& command : redis::all_commands()) {
      if (is_data_command(command) && !std::ranges::contains(kUnmodelledCommands, command.name))
        found.push_back(upper_name(command));
    }
    return found;
  }();
  return names;
}

std::vector<RedisCommand> as_transaction(std::vector<RedisCommand> commands) {
  commands.insert(commands.begin(), {"MULTI"});
  commands.push_back({"EXEC"});
  return commands;
}

RedisCommandGenerator::RedisCommandGenerator(const ChoiceStream& choices,
                                             const std::vector<std::string>& names, uint64_t now_ms,
                                             std::string main_key,
                                             std::vector<std::string> other_keys)
    : choices_(choices),
      names_(names.empty() ? redis_data_commands() : names),
      now_ms_(now_ms),
      main_key_(std::move(main_key)),
      other_keys_(std::move(other_keys)) {}

std::string RedisCommandGenerator::argument(std::string_view placeholder) const {
  const auto is_one_of = [&](std::initializer_list<std::string_view> names) {
    return std::ranges::contains(names, placeholder);
  };
  const auto digit = int64_t(choices_.below(Decision::kElement, 6));
  const int64_t ttl_ms = digit == 0 ? 1'000'000'000 : 30 * digit * digit * digit;
  if (placeholder == "key" || placeholder == "newkey")
    return other_keys_.empty() ? main_key_ : other_keys_[size_t(digit) % other_keys_.size()];
  if (placeholder == "same-key") return main_key_;
  if (std::optional<std::string> word = ordered_argument(placeholder, size_t(digit))) return *word;
  if (placeholder == "value") return absl::StrCat(digit == 5 ? "v" : "", digit);
  if (placeholder == "member") return absl::StrCat("m", digit);
  if (placeholder == "field") return absl::StrCat("f", digit);
  if (placeholder == "seconds") return absl::StrCat(ttl_ms / 1000 + 1);
  if (placeholder == "milliseconds") return absl::StrCat(ttl_ms);
  if (placeholder == "unix-seconds") return absl::StrCat((int64_t(now_ms_) + ttl_ms) / 1000);
  if (placeholder == "unix-milliseconds") return absl::StrCat(int64_t(now_ms_) + ttl_ms - 100);
  if (is_one_of({"increment", "decrement", "start", "end", "index"}))
    return absl::StrCat(digit - 2);
  if (is_one_of({"count", "limit", "offset"})) return absl::StrCat(digit % 2 + 1);
  if (placeholder == "pattern") return digit < 4 ? "*" : "*1";
  if (placeholder == "type") return digit < 3 ? "string" : "hash";
  // The arguments of keyless commands, whose replies need only be well-formed.
  return placeholder == "cursor" ? "0" : absl::StrCat(digit);
}

// The syntax has literal words in upper case, placeholders, `[optional parts]`, `a | b`, and `...`
// after a sequence that may be repeated.
RedisCommand RedisCommandGenerator::expand(std::string_view name, std::string_view syntax,
                                           Scope scope) const {
  RedisCommand command = absl::StrSplit(absl::AsciiStrToUpper(std::string(name)), '|');
  size_t keys = 0;
  const std::function<void(SyntaxTokens)> add = [&](SyntaxTokens tokens) {
    if (const size_t bar = find_top_level(tokens, "|"); bar < tokens.size())
      return add(below(3) == 0 ? tokens.first(bar) : tokens.subspan(bar + 1));
    for (size_t i = 0; i < tokens.size(); ++i) {
      if (tokens[i] == "[") {
        const SyntaxTokens rest = tokens.subspan(i + 1);
        const SyntaxTokens part = rest.first(find_top_level(rest, "]"));
        i += part.size() + 1;
        if ((scope <= Scope::kAnyKeys || part[0] != "key") && below(2) == 0) add(part);
      } else if (tokens[i] == "...") {
        if (below(2) == 0) add(tokens.first(i));
      } else if (absl::ascii_isupper(uint8_t(tokens[i][0]))) {
        command.push_back(tokens[i]);
      } else {
        const bool is_first_key = tokens[i] == "key" && keys++ == 0;
        command.push_back(is_first_key ? main_key_ : argument(tokens[i]));
      }
    }
  };
  const std::vector<std::string> tokens =
      absl::StrSplit(exact_syntax(name, syntax), ' ', absl::SkipEmpty());
  add(tokens);
  if (const size_t at = find_top_level(tokens, "numkeys"); at < tokens.size())
    command[at + 1] = absl::StrCat(keys);
  // With INCR, ZADD takes only one member.
  if (const auto option = std::ranges::find(command, "INCR");
      name == "zadd" && option != command.end())
    command.erase(option + 3, command.end());
  if (name.ends_with("float") && below(2) == 0) command.back() = "0.5";
  if (name.find("rand") == 1 && command.size() > 2 && below(2) == 0) command[2].insert(0, "-");
  return command;
}

// Each key has a preferred type, or most commands would fail with WRONGTYPE. Reads of the TTL and
// similar commands are drawn less often than writes.
RedisCommand RedisCommandGenerator::data_command(Scope scope) const {
  constexpr CommandGroup kTypes[] = {CommandGroup::kString, CommandGroup::kSet, CommandGroup::kHash,
                                     CommandGroup::kList, CommandGroup::kSortedSet};
  // Keys with consecutive last letters prefer different types.
  const uint64_t stem = digest_of(std::string_view(main_key_).substr(0, main_key_.size() - 1)) >> 1;
  const CommandGroup preferred = kTypes[(stem + uint8_t(main_key_.back())) % std::size(kTypes)];
  std::vector<const redis::Command*> candidates;
  for (const std::string& name : names_) {
    const redis::Command* command = redis::find_command(name);
    if (scope != Scope::kTransaction && command->has(redis::Command::kBlocks)) continue;
    if (scope > Scope::kAnyKeys && command->on_key == nullptr) continue;
    if (scope == Scope::kScript && !has_exact_reply(*command)) continue;
    // Without frequent deletions, a key would keep the wrong type for most of the time.
    const size_t weight = (command->group == preferred || name == "DEL" ? 20
                           : command->group == CommandGroup::kGeneric   ? 3
                                                                        : 1) *
                          (command->has(redis::Command::kAddsData) || name == "DEL" ? 3 : 1);
    // One command has to fill a sorted set, and many empty it.
    candidates.insert(candidates.end(),
                      weight * (name == "ZADD" && command->group == preferred ? 8 : 1), command);
  }
  if (candidates.empty()) return {"EXISTS", main_key_};
  const redis::Command& command = *candidates[below(candidates.size())];
  return expand(command.name, command.syntax, scope);
}

// The arguments repeat the steps for the model, which does not run Lua.
RedisCommand RedisCommandGenerator::script(bool is_read_only) const {
  RedisCommand call = {is_read_only ? "EVAL_RO" : "EVAL", "local r={} ", "1", main_key_};
  for (uint64_t left = 1 + below(3); left > 0; --left) {
    RedisCommand step = data_command(Scope::kScript);
    if (is_read_only && redis::find_command(step[0])->has(redis::Command::kWrites))
      step = {"TYPE", main_key_};
    const std::string plain = lua_call(step, main_key_, "");
    const bool has_field = step[0][0] == 'H' && step.size() > 2;
    const std::pair<const char*, std::string> forms[] = {
        {"once", plain},
        {"if", absl::StrCat("if r[#r] and r[#r]~=0 then ", plain, " end")},
        {"unless", absl::StrCat("if not r[#r] or r[#r]==0 then ", plain, " end")},
        {"twice", absl::StrCat("for i=1,2 do ", plain, " end")},
        {"follow", lua_call(step, main_key_, "'f'..(type(r[#r])=='string' and r[#r] or '0')")}};
    const auto& [form, code] = forms[call.size() == 4 ? 0 : below(has_field ? 5 : 4)];
    absl::StrAppend(&call[1], code, " ");
    call.push_back(absl::StrCat(form, " ", absl::StrJoin(step, " ")));
  }
  call[1] += "return r";
  return call;
}

std::vector<RedisCommand> RedisCommandGenerator::atomic_commands() const {
  const std::string ttl = argument("milliseconds");
  switch (below(16)) {
    case 0:
      return {{"SET", main_key_, argument("value"), "NX", "PX", ttl}};
    case 1:
      return {{"INCR", main_key_}, {"PEXPIRE", main_key_, ttl, "NX"}};
    case 2:
      return {data_command(Scope::kMainKey), {"DEL", main_key_}, data_command(Scope::kMainKey)};
    case 3:
      return {data_command(Scope::kMainKey), data_command(Scope::kMainKey)};
    case 4:
    case 5:
    case 6:
      return {script(below(4) == 0)};
    default:
      return {data_command(Scope::kMainKey)};
  }
}

std::vector<RedisCommand> RedisCommandGenerator::pipeline() const {
  std::vector<RedisCommand> commands;
  const auto append = [&](const std::vector<RedisCommand>& more) {
    commands.insert(commands.end(), more.begin(), more.end());
  };
  for (uint64_t left = 1 + choices_.below(Decision::kRedisCommandCount, 3); left > 0; --left) {
    const uint64_t kind = below(16);
    if (kind < 6) {
      commands.push_back(data_command(Scope::kAnyKeys));
    } else if (kind < 10) {
      append(atomic_commands());
    } else if (kind == 10) {
      // Enough for the session to batch the writes to the main key.
      for (int i = 0; i < 12; ++i) commands.push_back(data_command(Scope::kMainKey));
    } else if (kind == 11) {
      RedisCommand call = script(below(4) == 0);
      commands.push_back(call);
      call[0].insert(4, "SHA");
      call[1] = redis::sha1_hex(call[1]);
      commands.push_back(std::move(call));
    } else if (kind == 12) {
      append(
          as_transaction({data_command(Scope::kTransaction), data_command(Scope::kTransaction)}));
      if (below(4) == 0) commands.back() = {"DISCARD"};
    } else {
      append(as_transaction(atomic_commands()));
    }
  }
  return commands;
}

RedisCommand RedisCommandGenerator::keyless_command() const {
  std::vector<const redis::Command*> candidates;
  for (const redis::Command& command : redis::all_commands()) {
    if (!is_data_command(command) && command.group != CommandGroup::kPubSub &&
        !std::ranges::contains(kSpecialCommands, command.name))
      candidates.push_back(&command);
  }
  const redis::Command& command = *candidates[below(candidates.size())];
  return expand(command.name, command.syntax, Scope::kMainKey);
}

}  // namespace vordb::sim
