#include "core/redis/unsupported.h"

#include <algorithm>

#include "core/types/redis/commands/text.h"

namespace vordb::redis {

namespace {

// Anything else may be data or a secret that a confused client has sent in place of a command.
std::string printable_name(std::string_view word) {
  const std::string name = to_lower(word);
  const bool is_name = !name.empty() && name.size() <= 24 && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || c == '.' || c == '_' || c == '-' || c == '|';
  });
  return is_name ? name : "other";
}

}  // namespace

std::string unsupported_feature(std::string_view command, std::string_view error) {
  error = error.substr(0, 256);
  std::string name;
  const auto has_name_after = [&](std::string_view prefix) {
    if (!error.starts_with(prefix)) return false;
    const std::string_view rest = error.substr(prefix.size());
    name = printable_name(rest.substr(0, rest.find_first_of("',")));
    return true;
  };
  if (has_name_after("-ERR unknown command '") ||
      has_name_after("-ERR Unknown Redis command called from script: '"))
    return name;
  if (has_name_after("-ERR unknown subcommand '")) return concat({command, "|", name});
  if (has_name_after("-ERR a script cannot call ")) return concat({name, " in a script"});
  if (error.contains("atomic on two keys")) return concat({command, " on two keys"});
  if (error.starts_with("-ERR a script may access only one key")) return "scripts on several keys";
  if (error.contains("exceeds maximum allowed size: it has"))
    return concat({command, " with an oversized argument"});
  if (error.contains("invalid bulk length: the command exceeds")) return "oversized commands";
  if (error.starts_with("-EXECABORT the transaction on one key is too large"))
    return "oversized transactions";
  if (error.starts_with("-ERR RENAME had no effect")) return "rename of a large key";
  for (const std::string_view library : {"cmsgpack", "struct"}) {
    if (error.contains(concat({"nonexistent global variable '", library, "'"})))
      return concat({library, " in a script"});
  }
  if (error.contains(kNoNotificationsReason)) return "keyspace notifications";
  return {};
}

}  // namespace vordb::redis
