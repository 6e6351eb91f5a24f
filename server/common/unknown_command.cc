#include "server/common/unknown_command.h"

#include <CLI/CLI.hpp>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/base/closest_name.h"

namespace vordb::server {

std::string unknown_command(const CLI::App& app) {
  const CLI::App* at = &app;
  std::string before;
  while (!at->get_subcommands().empty()) {
    at = at->get_subcommands().back();
    absl::StrAppend(&before, at->get_name(), " ");
  }
  const std::vector<const CLI::App*> commands = at->get_subcommands(nullptr);
  const std::vector<std::string> left = app.remaining(true);
  if (commands.empty() || left.empty()) return "";
  // Options are candidates too, since users often type `version` for `--version`.
  std::vector<std::string> names;
  for (const CLI::App* command : commands) {
    const bool is_hidden = command->get_group().empty();
    if (!is_hidden) names.push_back(command->get_name());
  }
  for (const CLI::Option* option : app.get_options())
    for (const std::string& name : option->get_lnames()) names.push_back("--" + name);
  const std::string meant(closest_name(left[0], {names.begin(), names.end()}));
  const std::string what =
      left[0].starts_with('-') ? "option `" : absl::StrCat("command `", before);
  return absl::StrCat("unknown ", what, left[0], "`",
                      meant.empty() ? "" : absl::StrCat("; did you mean ", meant, "?"));
}

}  // namespace vordb::server
