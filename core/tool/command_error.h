// The exit statuses of vordb-cli, and the exception thrown when a multi-step command fails.
#pragma once

#include <stdexcept>
#include <string>
#include <utility>

namespace vordb {

// Exit statuses, documented in docs/reference/cli.md.
enum CliExit : int {
  kCliOk = 0,
  kCliNotFound = 1,     // not found, or `contains` is false
  kCliDumpError = 1,    // dump and load: the dump is invalid, or a file cannot be written
  kCliWarning = 1,      // check: the cluster needs attention
  kCliUsage = 2,        // invalid arguments
  kCliRejected = 3,     // rejected by the node: nothing was applied
  kCliUnknown = 4,      // unknown outcome: it may have been applied, or may still be
  kCliUnreachable = 5,  // connection failed: nothing was sent
  kCliCritical = 6,     // check: requests or replication are failing
  kCliIncomplete = 7,   // the command took effect, but its result is incomplete
};

// The timeout for cluster configuration changes, to which a node responds within 40 s.
inline constexpr int kChangeTimeoutMs = 45000;
struct CommandError : std::runtime_error {
  CommandError(int status, std::string error_code, const std::string& message,
               std::string remedy = "")
      : std::runtime_error(message),
        exit_status(status),
        code(std::move(error_code)),
        hint(std::move(remedy)) {}

  // Appends a sentence. The hints of a node do not end with a period.
  void add_hint(const std::string& sentence) {
    if (!hint.empty()) hint += hint.ends_with('.') ? " " : ". ";
    hint += sentence;
  }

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

}  // namespace vordb
