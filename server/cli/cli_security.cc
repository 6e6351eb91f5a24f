// The commands that make secrets. They ask no node.
#include <CLI/CLI.hpp>
#include <memory>
#include <ostream>

#include "io/access/secret_file.h"
#include "server/cli/cli.h"

namespace vordb::server {
namespace {

// A new file that only its owner may read.
int write_private(Cli& cli, const std::string& path, const std::string& text) {
  const absl::Status created = io::create_file(path, text, 0600);
  if (created.ok()) return kCliOk;
  print_error(
      cli, "BAD_USAGE", std::string(created.message()),
      absl::IsAlreadyExists(created) ? "to add a secret to it: vordb-cli secret >> " + path : "",
      "rejected");
  return kCliUsage;
}

}  // namespace

void declare_security_commands(CLI::App& app, Cli& cli) {
  const auto path = std::make_shared<std::string>();
  CLI::App* const secret =
      app.add_subcommand("secret", "Makes a new secret, for cluster_secret_file");
  secret->add_option("file", *path, "A new file for it; without one it is printed");
  secret->callback([&cli, path] {
    cli.action = [&cli, path] {
      const std::string line = io::new_secret() + "\n";
      if (!path->empty()) return write_private(cli, *path, line);
      cli.out << line;
      return int(kCliOk);
    };
  });
}

}  // namespace vordb::server
