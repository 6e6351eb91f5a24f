#include "sim/cli/common/command_line.h"

#include <CLI/CLI.hpp>
#include <utility>

#include "server/common/help_formatter.h"
#include "server/common/parse_arguments.h"
#include "server/common/printable.h"
#include "server/common/version.h"
#include "sim/cli/common/exit_code.h"
#include "sim/cli/common/output.h"

namespace vordb::sim::cli {

void Subcommand::option(const char* names, std::string& target, const std::string& help) {
  CLI::Option* const option = app_.add_option(names, target, help);
  // Without a default, the command could not distinguish an empty value from an omitted option.
  if (target.empty()) option->check(server::reject_empty);
}

void Subcommand::option(const char* names, std::vector<std::string>& target,
                        const std::string& help) {
  app_.add_option(names, target, help);
}

void Subcommand::required(const char* names, std::string& target, const std::string& help) {
  app_.add_option(names, target, help)->required();
}

void Subcommand::required(const char* names, std::vector<std::string>& target,
                          const std::string& help) {
  app_.add_option(names, target, help)->required();
}

void Subcommand::repeated(const char* names, std::vector<std::string>& target,
                          const std::string& help) {
  app_.add_option(names, target, help)->allow_extra_args(false);
}

void Subcommand::flag(const char* names, bool& target, const std::string& help) {
  app_.add_flag(names, target, help);
}

CommandLine::CommandLine(const std::string& help)
    : app_(std::make_unique<CLI::App>(help, "vordb-sim")) {
  server::set_help_formatter(*app_);
  app_->require_subcommand(1);
  app_->set_version_flag("--version", std::string("vordb-sim ") + server::version());
}

CommandLine::~CommandLine() = default;

Subcommand CommandLine::add(const char* name, const std::string& help, std::function<int()> run) {
  CLI::App& command = *app_->add_subcommand(name, help);
  command.callback([this, run = std::move(run)] { selected_command_ = run; });
  return Subcommand(command);
}

int CommandLine::run(int argc, const char* const* argv) {
  const std::optional<server::EarlyExit> early =
      server::parse_arguments(*app_, {argv + 1, argv + argc});
  if (!early) return selected_command_();
  if (early->is_error)
    return app_->exit(CLI::ParseError(server::printable(early->text), kExitUsage));
  return print(early->text, kExitPass);
}

}  // namespace vordb::sim::cli
