// Resolves the address, TLS settings and credentials that vordb-cli and vordb-bench connect with.
#include <unistd.h>

#include <ostream>

#include "core/base/host_port.h"
#include "io/access/secret_file.h"
#include "server/cli/cli.h"
#include "server/node/config.h"

namespace vordb::server {
namespace {

// Returns the local node's settings if it has security files or is installed as a package, and the
// target host is this machine. Its admin secret is never sent to another host.
std::optional<Settings> local_node_settings(const Cli& cli) {
  Environment environment = process_environment();
  environment.erase("VORDB_HOST");  // here it names the target node, which may be remote
  const bool is_packaged = !environment.contains("VORDB_CONFIG") &&
                           access("vordb.toml", F_OK) != 0 && access(kPackageConfigFile, R_OK) == 0;
  const Config config =
      load_config({}, environment, is_packaged ? kPackageConfigFile : "vordb.toml");
  if (!config.untrusted_file_error.empty())
    cli.err << "warning: " << config.untrusted_file_error << '\n';
  const Settings& settings = config.settings;
  if (!is_packaged && settings.admin_secret_file.empty() && settings.tls_cert_file.empty())
    return std::nullopt;
  const std::string_view host = without_brackets(cli.host);
  const bool is_local = host == settings.host || host == "127.0.0.1" || host == "::1" ||
                        host == "localhost" || is_wildcard_address(host);
  return is_local ? std::optional(settings) : std::nullopt;
}

absl::Status choose_trust(const Cli& cli, const Settings& local, io::ClientOptions* options) {
  if (cli.tls || !cli.ca_file.empty()) {
    options->tls = io::TrustOptions{.ca_file = cli.ca_file};
  } else if (!local.tls_cert_file.empty()) {
    const absl::StatusOr<std::string> text = io::read_small_file(local.tls_cert_file);
    const auto certificate = text.ok() ? io::parse_certificate(*text) : text.status();
    if (!certificate.ok()) return certificate.status();
    options->tls = io::TrustOptions{.fingerprint = certificate->fingerprint};
  }
  return absl::OkStatus();
}

absl::Status choose_user(const Cli& cli, const Settings& local, io::ClientOptions* options) {
  const std::string user = cli.user.empty() ? std::string(kAdminName) : cli.user;
  if (user == kAnonymousName) return absl::OkStatus();
  const bool uses_local_secret = cli.secret_file.empty() && user == kAdminName;
  const std::string& path = uses_local_secret ? local.admin_secret_file : cli.secret_file;
  if (path.empty() && cli.user.empty()) return absl::OkStatus();
  if (path.empty())
    return absl::InvalidArgumentError("--user requires --secret-file (VORDB_SECRET_FILE)");
  const absl::StatusOr<std::vector<std::string>> secrets = io::read_secrets(path);
  if (secrets.ok()) options->credentials = Credentials{user, secrets->front()};
  if (uses_local_secret) {
    options->destination = io::AllowedDestination::kThisMachine;
  } else if (!options->tls && !cli.allow_plaintext) {
    options->destination = io::AllowedDestination::kLoopback;
  }
  return secrets.status();
}

}  // namespace

int report_secret_not_sent(Cli& cli, const absl::Status& status) {
  print_error(
      cli, "BAD_USAGE", "the secret was not sent: " + std::string(status.message()),
      cli.client->destination == io::AllowedDestination::kLoopback
          ? "Use TLS (--ca-file or --tls), or pass --allow-plaintext to send it unencrypted."
          : "A node's admin_secret_file is used only on its own machine; pass --secret-file.",
      "rejected");
  return kCliUsage;
}

absl::Status resolve_connection(Cli& cli) {
  const std::optional<Settings> local = local_node_settings(cli);
  if (local && !cli.explicitly_set.host && !is_wildcard_address(local->host))
    cli.host = local->host;
  if (local && !cli.explicitly_set.tcp_port) cli.tcp_port = uint16_t(local->tcp_port);
  if (local && !cli.explicitly_set.http_port) cli.http_port = uint16_t(local->http_port);
  const Settings files = local.value_or(Settings{});
  io::ClientOptions options;
  absl::Status status = choose_trust(cli, files, &options);
  if (status.ok()) status = choose_user(cli, files, &options);
  if (status.ok()) cli.client = std::move(options);
  return status;
}

int prepare_connection(Cli& cli) {
  if (cli.client) return kCliOk;
  const absl::Status status = resolve_connection(cli);
  if (status.ok()) return kCliOk;
  return report_usage_error(cli, status, "Check --ca-file, --user and --secret-file.");
}

}  // namespace vordb::server
