// The exception thrown when a multi-step vordb-cli command fails. run_cli() prints it.
#pragma once

#include <stdexcept>
#include <string>
#include <utility>

#include "server/cli/cli.h"

namespace vordb::server {

struct CommandError : std::runtime_error {
  CommandError(int status, std::string error_code, const std::string& message,
               std::string remedy = "")
      : std::runtime_error(message),
        exit_status(status),
        code(std::move(error_code)),
        hint(std::move(remedy)) {}

  int exit_status;   // a CliExit
  std::string code;  // empty if the error has been printed already
  std::string hint;
};

[[noreturn]] inline void fail_usage(const std::string& problem, const std::string& remedy = "") {
  throw CommandError(kCliUsage, "BAD_USAGE", problem, remedy);
}

// Ends the command if `status`, the result of a function that prints its own errors, is not 0.
inline void exit_on_failure(int status) {
  if (status != 0) throw CommandError(status, "", "");
}

// Ends the command unless the user confirms the loss.
inline void require_confirmation(Cli& cli, bool yes, const std::string& warning) {
  if (!confirm_data_loss(cli, yes, warning)) exit_on_failure(kCliUsage);
}

}  // namespace vordb::server
