#include "server/cli/cli.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdlib>
#include <istream>
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "core/tool/command_error.h"
#include "io/tcp/frame_client.h"
#include "proto/client.pb.h"
#include "server/cli/cli_json.h"
#include "server/cli/text_table.h"
#include "server/common/decimal_options.h"
#include "server/common/help_formatter.h"
#include "server/common/parse_arguments.h"
#include "server/common/printable.h"
#include "server/common/version.h"
#include "server/node/config.h"

namespace vordb::server {
namespace {

constexpr const char* kFooter =
    "Pass - as a value or element to read it from standard input.\n"
    "Exit status: 0 success, 1 not found, contains is false or invalid dump, 2 invalid arguments,\n"
    "3 rejected (not applied), 4 unknown outcome (may have been applied), 5 connection failed,\n"
    "7 incomplete result. See docs/reference/cli.md for details.";

int report_connect_error(Cli& cli, const absl::Status& status) {
  if (absl::IsFailedPrecondition(status)) return report_tls_error(cli, status);
  if (absl::IsPermissionDenied(status)) return report_secret_not_sent(cli, status);
  if (absl::IsUnauthenticated(status)) {
    print_error(cli, "UNAUTHENTICATED", std::string(status.message()),
                fmt::format("Check --user {} and --secret-file (VORDB_USER, VORDB_SECRET_FILE).",
                            cli.client->credentials->user),
                "rejected");
    return kCliRejected;
  }
  if (absl::IsAborted(status)) {
    print_error(cli, "UNAVAILABLE", std::string(status.message()), "", "rejected");
    return kCliRejected;
  }
  const std::string hint = fmt::format(
      "Check that a node is running at --host {} and --tcp-port {} (VORDB_HOST, VORDB_TCP_PORT); "
      "its log should contain \"vordb started\".",
      cli.host, cli.tcp_port);
  print_error(cli, "UNREACHABLE", std::string(status.message()), hint, "rejected");
  return kCliUnreachable;
}

int report_error_response(Cli& cli, const pb::ErrorResponse& error) {
  const bool rejected = error.outcome() == pb::REJECTED;
  print_error(cli, error.code(), error.message(), error.hint(), rejected ? "rejected" : "unknown");
  return rejected ? kCliRejected : kCliUnknown;
}

// Returns the variable's name, or an empty one if it holds a service link instead of a port.
std::string port_variable(const char* name) {
  const char* const value = std::getenv(name);
  return value != nullptr && is_service_url(value) ? "" : name;
}

// Scans the arguments directly, because a parse error occurs before any flag is set.
bool has_json_flag(const std::vector<std::string>& arguments) {
  const auto end = std::find(arguments.begin(), arguments.end(), "--");
  return std::find(arguments.begin(), end, "--json") != end;
}

int report_parse_error(Cli& cli, const CLI::App& app, const std::string& message) {
  if (!cli.json) {
    app.exit(CLI::ParseError(printable(message), kCliUsage), cli.out, cli.err);
  } else {
    print_error(cli, "BAD_USAGE", message, "Run vordb-cli --help for usage.", "rejected");
  }
  return kCliUsage;
}

}  // namespace

void print_error(Cli& cli, const std::string& code, const std::string& message,
                 const std::string& hint, const char* outcome) {
  if (cli.json) {
    Json json = {{"error", code}, {"message", message}};
    if (outcome) json["outcome"] = outcome;
    if (!hint.empty()) json["hint"] = hint;
    print_json(cli, json);
    return;
  }
  cli.err << fmt::format("vordb-cli: {}: {}{}\n", printable(code), printable(message),
                         outcome ? fmt::format(" (outcome: {})", outcome) : "");
  if (!hint.empty()) cli.err << "  hint: " << printable(hint) << '\n';
}

int report_usage_error(Cli& cli, const absl::Status& status, const std::string& hint) {
  print_error(cli, "BAD_USAGE", std::string(status.message()), hint, "rejected");
  return kCliUsage;
}

int report_tls_error(Cli& cli, const absl::Status& status) {
  print_error(cli, "TLS_FAILED", std::string(status.message()),
              "Check --host and --ca-file; `vordb-cli cert show HOST:PORT` prints the node's "
              "certificate. A node reloads its certificate on SIGHUP and every 30 s.",
              "rejected");
  return kCliUnreachable;
}

int cli_call(Cli& cli, const pb::Request& request, pb::Response* response) {
  if (const int status = prepare_connection(cli); status != kCliOk) return status;
  absl::StatusOr<io::FrameClient> client =
      io::FrameClient::connect(cli.host, cli.tcp_port, cli.timeout_ms, *cli.client);
  if (!client.ok()) return report_connect_error(cli, client.status());
  if (const absl::Status status = client->call(request, response); !status.ok()) {
    print_error(cli, "NO_ANSWER", std::string(status.message()), "", "unknown");
    return kCliUnknown;
  }
  return response->has_error() ? report_error_response(cli, response->error()) : kCliOk;
}

std::optional<std::string> argument_or_stdin(Cli& cli, const std::string& text) {
  if (text != "-") return text;
  if (cli.in.eof()) {
    print_error(cli, "BAD_USAGE", "standard input has already been read",
                "Pass - for at most one argument.", "rejected");
    return std::nullopt;
  }
  std::string bytes;
  char buffer[1 << 16];
  do {
    cli.in.read(buffer, sizeof buffer);
    bytes.append(buffer, size_t(cli.in.gcount()));
  } while (cli.in);
  if (!cli.in.bad()) return bytes;
  print_error(cli, "BAD_USAGE", "cannot read from standard input",
              "The argument - reads standard input; redirect it from a file or a pipe.",
              "rejected");
  return std::nullopt;
}

bool confirm_data_loss(Cli& cli, bool yes, const std::string& warning) {
  if (yes) return true;
  if (!cli.in_is_terminal) {
    print_error(cli, "BAD_USAGE", warning, "Pass --yes to confirm.", "rejected");
    return false;
  }
  cli.err << printable(warning) << "\nContinue? [y/N] " << std::flush;
  std::string input;
  std::getline(cli.in, input);
  if (input == "y" || input == "yes") return true;
  cli.err << "Aborted.\n";
  return false;
}

void declare_yes_flag(CLI::App& command, bool& yes) {
  command.add_flag("--yes", yes, "Do not prompt for confirmation");
}

void print_line(Cli& cli, const std::string& bytes) {
  cli.out << (cli.out_is_terminal ? printable(bytes) : bytes) << '\n';
}

std::string base64(const std::string& bytes) { return absl::WebSafeBase64Escape(bytes); }

bool from_base64(const std::string& text, std::string* bytes) {
  return absl::WebSafeBase64Unescape(text, bytes);
}

void declare_connection_options(CLI::App& app, Cli& cli) {
  app.add_option("--host", cli.host, "Connect to the node at this address")
      ->envname("VORDB_HOST")
      ->capture_default_str();
  app.add_option("--tcp-port,--tcp_port", cli.tcp_port, "Use this port for the binary protocol")
      ->envname(port_variable("VORDB_TCP_PORT"))
      ->check(CLI::Range(1, 65535))
      ->capture_default_str();
  app.add_option("--http-port,--http_port", cli.http_port, "Use this port for HTTP requests")
      ->envname(port_variable("VORDB_HTTP_PORT"))
      ->check(CLI::Range(1, 65535))
      ->capture_default_str();
  app.add_option("--ca-file", cli.ca_file, "Use TLS and trust the CA certificates in this file")
      ->envname("VORDB_CA_FILE")
      ->check(reject_empty);
  app.add_flag("--tls", cli.tls, "Use TLS and trust the system's CA certificates")
      ->envname("VORDB_TLS");
  app.add_option("--user", cli.user,
                 "Authenticate as this user; defaults to admin if a secret is given")
      ->envname("VORDB_USER")
      ->check(reject_empty);
  app.add_option("--secret-file", cli.secret_file, "Read the user's secret from this file")
      ->envname("VORDB_SECRET_FILE")
      ->check(reject_empty);
  app.add_flag("--allow-plaintext", cli.allow_plaintext,
               "Allow sending the secret without TLS to a non-loopback address")
      ->envname("VORDB_ALLOW_PLAINTEXT");
}

void declare_transfer_options(CLI::App& command, TransferOptions& options) {
  command
      .add_option("--retry-seconds", options.retry_seconds,
                  "Give up when no request succeeds for this long")
      ->check(CLI::Range(0, 86400))
      ->capture_default_str();
  command.add_flag("-q,--quiet", options.quiet, "Print only warnings and errors");
}

void declare_commands(CLI::App& app, Cli& cli) {
  declare_data_commands(app, cli);
  declare_bucket_commands(app, cli);
  declare_cluster_commands(app, cli);
  declare_check_command(app, cli);
  declare_activity_commands(app, cli);
  declare_user_commands(app, cli);
  declare_security_commands(app, cli);
  declare_dump_command(app, cli);
  declare_load_command(app, cli);
  declare_import_redis_command(app, cli);
}

int run_cli(const std::vector<std::string>& arguments, Cli& cli) {
  CLI::App app("Command-line client for VorDB.", "vordb-cli");
  set_help_formatter(app);
  app.footer(kFooter);
  app.require_subcommand(1);
  app.fallthrough();
  app.set_version_flag("--version", std::string("vordb-cli ") + version());
  declare_connection_options(app, cli);
  app.add_option("--timeout-ms", cli.timeout_ms, "Wait at most this many milliseconds for the node")
      ->check(CLI::Range(1, 3600000))
      ->capture_default_str();
  app.add_flag("--json", cli.json, "Print results and errors as JSON");
  app.add_flag("--raw", cli.raw,
               "Print the value returned by `get` without escaping or a trailing newline");
  declare_commands(app, cli);
  require_decimal(app);
  if (const std::optional<EarlyExit> early = parse_arguments(app, arguments)) {
    cli.json = has_json_flag(arguments);
    if (early->is_error) return report_parse_error(cli, app, early->text);
    cli.out << early->text;
    return kCliOk;
  }
  cli.explicitly_set = {app.count("--host") > 0, app.count("--tcp-port") > 0,
                        app.count("--http-port") > 0};
  try {
    return cli.action();
  } catch (const CommandError& error) {
    // Such a command may have completed some of its steps, so it has no single outcome.
    if (!error.code.empty())
      print_error(cli, error.code, error.what(),
                  std::string(absl::StripAsciiWhitespace(error.hint)), nullptr);
    return error.exit_status;
  } catch (const std::exception& error) {
    // The response is JSON, but does not have the expected structure.
    print_error(cli, "NO_ANSWER", fmt::format("unexpected response: {}", error.what()),
                "Check that the server is a VorDB node of the same version.", "unknown");
    return kCliUnknown;
  }
}

}  // namespace vordb::server
