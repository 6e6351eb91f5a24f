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

// Replaces the file atomically, so that a running node never reads a partial one.
absl::Status replace_file(const std::string& path, const std::string& text, mode_t mode) {
  const std::string temp_path = path + ".new";
  std::error_code error;
  std::filesystem::remove(temp_path, error);
  if (absl::Status created = io::create_file(temp_path, text, mode); !created.ok()) return created;
  std::filesystem::rename(temp_path, path, error);
  return error ? absl::InternalError(path + ": " + error.message()) : absl::OkStatus();
}

// Loads the CA certificate and key from the directory, creating them if neither exists.
absl::StatusOr<io::CertificateAndKey> load_or_create_ca(const std::string& directory) {
  const std::string certificate_path = directory + "/ca.crt", key_path = directory + "/ca.key";
  if (!path_exists(certificate_path) && !path_exists(key_path)) {
    std::error_code ignored;
    std::filesystem::create_directories(directory, ignored);
    const io::CertificateAndKey generated = io::new_certificate_authority();
    absl::Status written = io::create_file(key_path, generated.key, 0400);
    if (written.ok()) written = io::create_file(certificate_path, generated.certificate, 0644);
    if (!written.ok()) return written;
  }
  const absl::StatusOr<std::string> certificate = io::read_small_file(certificate_path);
  if (!certificate.ok()) return certificate.status();
  const absl::StatusOr<std::string> key = io::read_private_file(key_path);
  if (!key.ok()) return key.status();
  return io::CertificateAndKey{*certificate, *key};
}

int create_certificate(Cli& cli, const CertArguments& arguments) {
  const std::string& directory = arguments.location;
  if (directory.empty())
    return report_usage_error(cli, absl::InvalidArgumentError("the directory name is empty"));
  const absl::StatusOr<io::CertificateAndKey> authority = load_or_create_ca(directory);
  if (!authority.ok()) return report_usage_error(cli, authority.status());
  const absl::StatusOr<io::CertificateAndKey> pair =
      io::issue_certificate(*authority, arguments.names, arguments.days);
  if (!pair.ok()) return report_usage_error(cli, pair.status());
  absl::Status written = replace_file(directory + "/node.key", pair->key, 0600);
  if (written.ok()) written = replace_file(directory + "/node.crt", pair->certificate, 0644);
  if (!written.ok()) return report_usage_error(cli, written);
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
