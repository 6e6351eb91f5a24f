// The vordb-cli commands `secret` and `cert`, which do not require a running node.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <memory>
#include <ostream>

#include "core/base/host_port.h"
#include "io/access/secret_file.h"
#include "io/net/client_stream.h"
#include "server/cli/cli.h"
#include "server/cli/cli_json.h"
#include "server/cli/text_table.h"
#include "server/common/parse_arguments.h"
#include "server/common/printable.h"

namespace vordb::server {
namespace {

struct CertArguments {
  std::string location;  // a directory, a file or host:port
  std::vector<std::string> names;
  int days = 5 * 365;
  bool yes = false;
};

bool path_exists(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(path, ignored);
}

int generate_secret(Cli& cli, const std::string& path) {
  const std::string secret = io::new_secret();
  if (path.empty()) {
    if (cli.json) return print_json(cli, {{"secret", secret}});
    print_line(cli, secret);
    return kCliOk;
  }
  const absl::Status created = io::create_file(path, secret + "\n", 0600);
  if (absl::IsAlreadyExists(created))
    return report_usage_error(cli, created, "To append a secret, run: vordb-cli secret >> " + path);
  if (!created.ok()) return report_usage_error(cli, created);
  return cli.json ? print_json(cli, {{"ok", true}}) : kCliOk;
}

int print_certificate(Cli& cli, const io::CertificateInfo& info) {
  const int64_t days_left = info.seconds_left() / 86400;
  if (cli.json) {
    return print_json(cli, {{"names", info.names},
                            {"issuer", info.issuer},
                            {"expires", info.expiry_text()},
                            {"days_left", days_left},
                            {"fingerprint", info.fingerprint}});
  }
  cli.out << fmt::format(
      "names: {}\nissuer: {}\nexpires: {}, {}\nfingerprint: {}\n", printable(info.names_text()),
      printable(info.issuer), info.expiry_text(),
      info.seconds_left() > 0 ? fmt::format("{} days left", days_left) : "EXPIRED",
      info.fingerprint);
  return kCliOk;
}

// Replaces each file atomically, so that a running node never reads a partial one. Both are written
// before either is replaced, so that a full disk does not separate a key from its certificate.
absl::Status replace_node_files(const std::string& directory, const io::CertificateAndKey& pair) {
  const std::string key = directory + "/node.key", certificate = directory + "/node.crt";
  std::error_code error;
  for (const std::string& path : {key, certificate}) {
    if (std::filesystem::is_directory(path, error))
      return absl::InvalidArgumentError(path + " is a directory");
    std::filesystem::remove(path + ".new", error);
  }
  absl::Status status = io::create_file(key + ".new", pair.key, 0600);
  if (status.ok()) status = io::create_file(certificate + ".new", pair.certificate, 0644);
  for (const std::string& path : {key, certificate}) {
    if (status.ok()) {
      std::filesystem::rename(path + ".new", path, error);
      if (error) status = absl::InternalError(path + ": " + error.message());
    }
    std::filesystem::remove(path + ".new", error);
  }
  return status;
}

absl::StatusOr<io::CertificateAndKey> read_ca(const std::string& directory) {
  const absl::StatusOr<std::string> certificate = io::read_small_file(directory + "/ca.crt");
  if (!certificate.ok()) return certificate.status();
  const absl::StatusOr<std::string> key = io::read_private_file(directory + "/ca.key");
  if (!key.ok()) return key.status();
  return io::CertificateAndKey{*certificate, *key};
}

absl::Status write_ca(const std::string& directory, const io::CertificateAndKey& authority) {
  std::error_code ignored;
  std::filesystem::create_directories(directory, ignored);
  const absl::Status status = io::create_file(directory + "/ca.key", authority.key, 0400);
  return status.ok() ? io::create_file(directory + "/ca.crt", authority.certificate, 0644) : status;
}

std::string describe_replacement(const std::string& directory, bool has_ca) {
  const absl::StatusOr<std::string> text = io::read_small_file(directory + "/node.crt");
  const auto old = text.ok() ? io::parse_certificate(*text) : text.status();
  return fmt::format(
      "{0}/node.key and {0}/node.crt{1} will be replaced.{2}", directory,
      old.ok() ? fmt::format(" (for {}, expires {})", old->names_text(), old->expiry_text()) : "",
      has_ca ? "" : " The new certificate comes from a new CA, which no client trusts yet.");
}

int create_certificate(Cli& cli, const CertArguments& arguments) {
  const std::string& directory = arguments.location;
  if (directory.empty())
    return report_usage_error(cli, absl::InvalidArgumentError("the directory name is empty"));
  const bool has_ca = path_exists(directory + "/ca.crt") || path_exists(directory + "/ca.key");
  const absl::StatusOr<io::CertificateAndKey> authority =
      has_ca ? read_ca(directory) : io::new_certificate_authority();
  if (!authority.ok()) return report_usage_error(cli, authority.status());
  const absl::StatusOr<io::CertificateAndKey> pair =
      io::issue_certificate(*authority, arguments.names, arguments.days);
  if (absl::IsFailedPrecondition(pair.status()))
    return report_usage_error(cli, pair.status(),
                              "Create a new CA by passing an empty directory, and give its ca.crt "
                              "to the clients.");
  if (!pair.ok()) return report_usage_error(cli, pair.status());
  if ((path_exists(directory + "/node.key") || path_exists(directory + "/node.crt")) &&
      !confirm_data_loss(cli, arguments.yes, describe_replacement(directory, has_ca)))
    return kCliUsage;
  absl::Status written = has_ca ? absl::OkStatus() : write_ca(directory, *authority);
  if (written.ok()) written = replace_node_files(directory, *pair);
  if (!written.ok()) return report_usage_error(cli, written);
  if (const io::CertificateInfo ca = *io::parse_certificate(authority->certificate);
      ca.seconds_left() / 86400 + 1 < arguments.days) {
    cli.err << fmt::format(
        "warning: the certificate expires with its CA at {}, before the {} days\n",
        ca.expiry_text(), arguments.days);
  }
  if (!cli.json) {
    cli.out << fmt::format(
        "Install {0}/node.crt and {0}/node.key on the nodes, and {0}/ca.crt on the clients. Do not "
        "copy {0}/ca.key to the nodes.\n",
        directory);
  }
  return print_certificate(cli, *io::parse_certificate(pair->certificate));
}

int show_certificate(Cli& cli, const std::string& location) {
  if (const std::optional<HostPort> server = parse_address(location);
      server && !path_exists(location)) {
    const auto certificate =
        io::ClientStream::fetch_certificate(server->host, server->port, cli.timeout_ms);
    if (certificate.ok()) return print_certificate(cli, *certificate);
    print_error(cli, "UNREACHABLE", std::string(certificate.status().message()), "", "rejected");
    return kCliUnreachable;
  }
  const absl::StatusOr<std::string> text = io::read_small_file(location);
  const auto info = text.ok() ? io::parse_certificate(*text) : text.status();
  if (!info.ok())
    return report_usage_error(cli, info.status(),
                              "Pass a certificate file, such as node.crt, or HOST:PORT.");
  return print_certificate(cli, *info);
}

}  // namespace

void declare_security_commands(CLI::App& app, Cli& cli) {
  const auto path = std::make_shared<std::string>();
  CLI::App* const secret = app.add_subcommand("secret", "Generate a random secret");
  secret->add_option("file", *path, "File to create; default: print the secret")
      ->check(reject_empty);
  secret->callback(
      [&cli, path] { cli.action = [&cli, path] { return generate_secret(cli, *path); }; });

  const auto arguments = std::make_shared<CertArguments>();
  CLI::App* const cert = app.add_subcommand("cert", "Manage TLS certificates");
  cert->require_subcommand(1);
  CLI::App* const create = cert->add_subcommand(
      "create", "Create node.crt and node.key, and a CA (ca.crt, ca.key) if there is none");
  create->add_option("directory", arguments->location, "Output directory")->required();
  create
      ->add_option("name", arguments->names, "Host names and IP addresses that clients connect to")
      ->required();
  create->add_option("--days", arguments->days, "Set the validity period in days")
      ->check(CLI::Range(1, 3650))
      ->capture_default_str();
  declare_yes_flag(*create, arguments->yes);
  create->callback([&cli, arguments] {
    cli.action = [&cli, arguments] { return create_certificate(cli, *arguments); };
  });
  CLI::App* const show =
      cert->add_subcommand("show", "Show the names, issuer and expiry of a certificate");
  show->add_option("certificate", arguments->location, "Certificate file, or HOST:PORT of a server")
      ->required();
  show->callback([&cli, arguments] {
    cli.action = [&cli, arguments] { return show_certificate(cli, arguments->location); };
  });
}

}  // namespace vordb::server
