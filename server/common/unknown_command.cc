#include "server/common/unknown_command.h"

#include <CLI/CLI.hpp>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/base/closest_name.h"

namespace vordb::server {

std::string unknown_command_error(const CLI::App& app) {
  const CLI::App* current = &app;
  std::string prefix;
  while (!current->get_subcommands().empty()) {
    current = current->get_subcommands().back();
    absl::StrAppend(&prefix, current->get_name(), " ");
  }
  const std::vector<const CLI::App*> commands = current->get_subcommands(nullptr);
  const std::vector<std::string> remaining = app.remaining(true);
  if (remaining.empty()) return "";
  const bool is_option = remaining[0].starts_with('-') && remaining[0] != "--";
  if (commands.empty() && !is_option) return "";
  const std::string name =
      is_option ? remaining[0].substr(0, remaining[0].find('=')) : remaining[0];
  // Options are candidates too, since users often type `version` for `--version`.
  std::vector<std::string> names;
  for (const CLI::App* command : commands) {
    const bool is_hidden = command->get_group().empty();
    if (!is_hidden) names.push_back(command->get_name());
  }
  for (const CLI::App* scope : {current, &app}) {
    for (const CLI::Option* option : scope->get_options())
      for (const std::string& flag : option->get_lnames()) names.push_back("--" + flag);
  }
  std::erase(names, name);  // a valid name in the wrong position
  const std::string suggestion(closest_name(name, {names.begin(), names.end()}));
  const std::string kind = is_option ? "option `" : absl::StrCat("command `", prefix);
  return absl::StrCat("unknown ", kind, name, "`",
                      suggestion.empty() ? "" : absl::StrCat("; did you mean ", suggestion, "?"));
}

}  // namespace vordb::server
