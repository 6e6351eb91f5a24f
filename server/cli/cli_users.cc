// The vordb-cli command `user`. Secrets are generated locally; the node receives only their hashes.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <ostream>

#include "absl/strings/escaping.h"
#include "core/tool/command_error.h"
#include "io/access/secret_file.h"
#include "server/cli/cli.h"
#include "server/cli/cli_json.h"
#include "server/cli/cli_tool_env.h"
#include "server/cli/text_table.h"
#include "server/common/parse_arguments.h"
#include "server/common/printable.h"

namespace vordb::server {
namespace {

constexpr const char* kGrantHelp =
    "Permissions, such as read,write:cart*, read,script:redis-0, buckets:tmp*, monitor or admin";

struct UserArguments {
  std::string name;
  std::vector<std::string> grants;
  std::string secret_file;
  bool finish = false;
  bool yes = false;
};

int list_users(Cli& cli) {
  Json response;
  const int status = cli_http_call(cli, "GET", "/admin/users", "", cli.timeout_ms, &response);
  if (status != kCliOk) return status;
  if (cli.json) return print_json(cli, response);
  TextTable table({"user", ">secrets", "grants"});
  for (const Json& user : response.at("users")) {
    table.add(
        {user.value("name", ""), std::to_string(user.at("secrets_sha256").size()),
         fmt::format("{}", fmt::join(user.at("grants").get<std::vector<std::string>>(), " "))});
  }
  cli.out << table.to_string();
  return kCliOk;
}

// Only the new secret goes to stdout, so that it can be redirected to a file.
int print_change(Cli& cli, Json response, const std::string& secret) {
  if (!secret.empty()) response["secret"] = secret;
  if (cli.json) return print_json(cli, response);
  print_line(cli, secret.empty() ? "ok" : secret);
  if (!secret.empty() && cli.out_is_terminal)
    cli.err << "Save this secret now; it cannot be shown again.\n";
  for (const std::string& warning : response.value("warnings", std::vector<std::string>{}))
    cli.err << "warning: " << printable(warning) << '\n';
  for (const std::string& member : response.value("unconfirmed", std::vector<std::string>{}))
    cli.err << printable(member)
            << " has not confirmed this change and will use the previous credentials and grants "
               "until it receives the update.\n";
  return kCliOk;
}

// Describes the loss that deleting the user or finishing its rotation causes.
std::string describe_loss(Cli& cli, const std::string& name, bool is_deletion) {
  Json response;
  exit_on_failure(cli_http_call(cli, "GET", "/admin/users", "", cli.timeout_ms, &response));
  for (const Json& user : response.at("users")) {
    if (user.at("name") != name) continue;
    if (is_deletion) {
      const auto grants = user.at("grants").get<std::vector<std::string>>();
      return fmt::format(
          "The user {} will be deleted with its secrets and grants ({}), and its connections will "
          "be closed.",
          name, grants.empty() ? "none" : fmt::format("{}", fmt::join(grants, " ")));
    }
    if (user.at("secrets_sha256").size() < 2)
      throw CommandError(kCliRejected, "CONFLICT", "no rotation is in progress",
                         "Start one with `vordb-cli user rotate " + name + "`.");
    return fmt::format(
        "The older secret of the user {} will be revoked, and the clients that still use it will "
        "be locked out.",
        name);
  }
  throw CommandError(kCliRejected, "NOT_FOUND", "no such user: " + name,
                     "`vordb-cli user list` shows the users.");
}

int change_user(Cli& cli, const std::string& verb, const UserArguments& arguments) {
  const bool is_irreversible = verb == "delete" || arguments.finish;
  if (is_irreversible && !arguments.yes)
    CliToolEnv(cli).require_confirmation(false,
                                         describe_loss(cli, arguments.name, verb == "delete"));
  Json body = {{"name", arguments.name}};
  if (!arguments.grants.empty()) body["grants"] = arguments.grants;
  std::string generated;
  if (!arguments.secret_file.empty()) {
    const auto given = io::read_secrets(arguments.secret_file);
    if (!given.ok()) return report_usage_error(cli, given.status());
    body["secret_sha256"] = absl::BytesToHexString(sha256(given->front()));
  } else if (verb == "rotate" || (verb == "create" && arguments.name != kAnonymousName)) {
    generated = io::new_secret();
    body["secret_sha256"] = absl::BytesToHexString(sha256(generated));
  }
  Json response;
  const int status = cli_http_call(cli, "POST", "/admin/users/" + verb,
                                   body.dump(-1, ' ', false, Json::error_handler_t::replace),
                                   std::max(cli.timeout_ms, kChangeTimeoutMs), &response);
  if (status == kCliOk) {
    // A member that has not confirmed a revocation still allows the access.
    const bool is_complete = (!is_irreversible && verb != "revoke") ||
                             response.value("unconfirmed", Json::array()).empty();
    print_change(cli, std::move(response), generated);
    return is_complete ? kCliOk : kCliIncomplete;
  }
  // The change may still take effect, and this is the only copy of the secret.
  if (status == kCliUnknown && !generated.empty()) print_change(cli, Json::object(), generated);
  return status;
}

}  // namespace

void declare_user_commands(CLI::App& app, Cli& cli) {
  CLI::App* const user = app.add_subcommand("user", "Manage users and permissions");
  user->require_subcommand(1);
  user->add_subcommand("list", "List all users and their grants")->callback([&cli] {
    cli.action = [&cli] { return list_users(cli); };
  });
  const auto arguments = std::make_shared<UserArguments>();
  const auto add = [&](const char* verb, const char* description) {
    CLI::App* const command = user->add_subcommand(verb, description);
    command->add_option("name", arguments->name, "Name of the user")->required();
    return command->callback([&cli, arguments, verb] {
      cli.action = [&cli, arguments, verb] {
        return change_user(cli, arguments->finish ? "finish-rotation" : verb, *arguments);
      };
    });
  };
  // Distinct from --secret-file, so that the caller's own secret is never assigned by accident.
  const auto add_secret_file = [&](CLI::App* command) {
    return command
        ->add_option("--new-secret-file", arguments->secret_file,
                     "Read the user's secret from this file instead of generating one")
        ->check(reject_empty);
  };
  CLI::App* const create = add("create", "Create a user and print its secret");
  create->add_option("--grant", arguments->grants, kGrantHelp)->allow_extra_args(false);
  add_secret_file(create);
  add("grant", "Grant permissions to a user")
      ->add_option("grant", arguments->grants, kGrantHelp)
      ->required();
  add("revoke", "Revoke permissions from a user")
      ->add_option("grant", arguments->grants, kGrantHelp)
      ->required();
  CLI::App* const rotate =
      add("rotate", "Add and print a new secret; the old one stays valid until --finish");
  rotate->add_flag("--finish", arguments->finish, "Revoke the old secret")
      ->excludes(add_secret_file(rotate));
  declare_yes_flag(*rotate, arguments->yes);
  declare_yes_flag(*add("delete", "Delete a user and close its connections"), arguments->yes);
}

}  // namespace vordb::server
