// vordb-cli, the command-line client. Each group of commands is declared in its own cli_*.cc file.
// This header has their shared parts: connection options, output helpers and exit statuses.
#pragma once

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/tool/tool_env.h"
#include "io/net/client_stream.h"

namespace CLI {  // NOLINT(readability-identifier-naming): declared by CLI11
class App;
}

namespace vordb::pb {
class Request;
class Response;
}  // namespace vordb::pb

namespace vordb::server {

// The timeout for commands that wait for a transfer of data. The node ends one that cannot proceed.
inline constexpr int kTransferTimeoutMs = INT32_MAX;

inline constexpr const char* kPackageConfigFile = "/etc/vordb/vordb.toml";

// The streams and global options of one invocation.
struct Cli {
  std::istream& in;
  std::ostream& out;
  std::ostream& err;
  bool in_is_terminal = false;
  bool out_is_terminal = false;
  bool err_is_terminal = false;

  std::string host = "127.0.0.1";
  uint16_t tcp_port = 5001;
  uint16_t http_port = 4001;
  int timeout_ms = 15000;
  bool json = false;
  bool raw = false;
  bool tls = false;
  bool allow_plaintext = false;
  std::string ca_file = {};
  std::string user = {};
  std::string secret_file = {};
  // Whether a flag or environment variable has set each option. If not, the value may be taken from
  // the settings of a node on this machine.
  struct {
    bool host = false, tcp_port = false, http_port = false;
  } explicitly_set = {};
  std::optional<io::ClientOptions> client = {};  // set by prepare_connection()

  // Runs the selected command and returns the exit status.
  std::function<int()> action = {};
};

// Parses and runs a command line, without the program name. Returns the exit status.
int run_cli(const std::vector<std::string>& arguments, Cli& cli);

// Declares the flags for address, TLS and credentials, which vordb-bench shares.
void declare_connection_options(CLI::App& app, Cli& cli);

// declare_commands() calls all of the others.
void declare_commands(CLI::App& app, Cli& cli);
void declare_data_commands(CLI::App& app, Cli& cli);
void declare_bucket_commands(CLI::App& app, Cli& cli);
void declare_cluster_commands(CLI::App& app, Cli& cli);
void declare_activity_commands(CLI::App& app, Cli& cli);
void declare_check_command(CLI::App& app, Cli& cli);
void declare_user_commands(CLI::App& app, Cli& cli);
void declare_security_commands(CLI::App& app, Cli& cli);
void declare_dump_command(CLI::App& app, Cli& cli);
void declare_load_command(CLI::App& app, Cli& cli);
void declare_import_redis_command(CLI::App& app, Cli& cli);

void declare_transfer_options(CLI::App& command, TransferOptions& options);

// Prints an error to stderr or, with --json, as one object to stdout. `outcome` is "rejected",
// "unknown" or null.
void print_error(Cli& cli, const std::string& code, const std::string& message,
                 const std::string& hint, const char* outcome);

// These print an error and return its exit status.
int report_usage_error(Cli& cli, const absl::Status& status, const std::string& hint = "");
int report_secret_not_sent(Cli& cli, const absl::Status& status);
int report_tls_error(Cli& cli, const absl::Status& status);

// Sets `cli.client` from the flags, or else from the settings of a node on this machine. Fails if
// the flags are incomplete or a certificate or secret cannot be read.
absl::Status resolve_connection(Cli& cli);
// Calls resolve_connection() once. On failure, prints the error and returns its exit status.
int prepare_connection(Cli& cli);

// Sends one request over the binary protocol. Returns kCliOk with the result in `response`, or
// prints the error and returns its exit status.
int cli_call(Cli& cli, const pb::Request& request, pb::Response* response);

// Returns `text`, or all of stdin if `text` is "-". If stdin is unreadable, prints an error and
// returns nullopt; the caller then exits with kCliUsage.
std::optional<std::string> argument_or_stdin(Cli& cli, const std::string& text);

// Returns whether the user accepts the loss that `warning` describes, either with --yes or at a
// prompt. Without a terminal, --yes is required. On false, the caller exits with kCliUsage.
bool confirm_data_loss(Cli& cli, bool yes, const std::string& warning);
void declare_yes_flag(CLI::App& command, bool& yes);

// Prints `bytes` and a newline. Control characters are escaped only on a terminal.
void print_line(Cli& cli, const std::string& bytes);

// URL-safe base64, for causal contexts and pagination cursors.
std::string base64(const std::string& bytes);
bool from_base64(const std::string& text, std::string* bytes);

}  // namespace vordb::server
