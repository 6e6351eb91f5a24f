#include "server/sim/common/command_line.h"

#include <CLI/CLI.hpp>
#include <utility>

#include "server/common/printable.h"
#include "server/common/unknown_command.h"
#include "server/common/version.h"
#include "server/sim/common/exit_code.h"

namespace vordb::server {

void Subcommand::option(const char* names, std::string& to, const std::string& meaning) {
  app_.add_option(names, to, meaning);
}

void Subcommand::option(const char* names, std::vector<std::string>& to,
                        const std::string& meaning) {
  app_.add_option(names, to, meaning);
}

void Subcommand::required(const char* names, std::string& to, const std::string& meaning) {
  app_.add_option(names, to, meaning)->required();
}

void Subcommand::required(const char* names, std::vector<std::string>& to,
                          const std::string& meaning) {
  app_.add_option(names, to, meaning)->required();
}

void Subcommand::repeated(const char* names, std::vector<std::string>& to,
                          const std::string& meaning) {
  app_.add_option(names, to, meaning)->allow_extra_args(false);
}

void Subcommand::flag(const char* names, bool& to, const std::string& meaning) {
  app_.add_flag(names, to, meaning);
}

CommandLine::CommandLine(const std::string& meaning) : app_(std::make_unique<CLI::App>(meaning)) {
  app_->require_subcommand(1);
  app_->set_version_flag("--version", std::string("vordb-sim ") + version());
}

CommandLine::~CommandLine() = default;

Subcommand CommandLine::add(const char* name, const std::string& meaning,
                            std::function<int()> run) {
  CLI::App& command = *app_->add_subcommand(name, meaning);
  command.callback([this, run = std::move(run)] { chosen_ = run; });
  return Subcommand(command);
}

int CommandLine::run(int argc, const char* const* argv) {
  try {
    app_->parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    // CLI11 reports --help as an exception with exit code 0.
    if (error.get_exit_code() == 0) {
      app_->exit(error);
      return kExitPass;
    }
    const std::string unknown = unknown_command(*app_);
    app_->exit(CLI::ParseError(server::printable(unknown.empty() ? error.what() : unknown),
                               error.get_exit_code()));
    return kExitUsage;
  }
  return chosen_();
}

}  // namespace vordb::server
