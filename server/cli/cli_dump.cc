// The vordb-cli command `dump`; see core/tool/dump.h.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <memory>

#include "core/tool/dump.h"
#include "server/cli/cli_json.h"
#include "server/cli/cli_tool_env.h"
#include "server/common/parse_arguments.h"

namespace vordb::server {
namespace {

int print_dump_summary(Cli& cli, CliToolEnv& env, const DumpResult& result) {
  if (cli.json) {
    print_json(cli, {{"ok", result.is_complete},
                     {"buckets", result.buckets},
                     {"keys", result.totals.keys()},
                     {"bytes", result.bytes},
                     {"missing_replicas", result.totals.missing_replicas()},
                     {"deleted_buckets", result.totals.deleted_buckets()},
                     {"skipped_keys", result.totals.skipped_keys()}});
  } else {
    env.inform(fmt::format("dumped {} keys from {} buckets ({:.1f} MB) in {:.1f} s{}",
                           result.totals.keys(), result.buckets, double(result.bytes) / 1e6,
                           env.elapsed_seconds(),
                           result.is_complete ? "" : "; the dump is incomplete, so repeat it"));
  }
  return result.is_complete ? kCliOk : kCliIncomplete;
}

int dump(Cli& cli, DumpArguments arguments) {
  if (arguments.output == "-") arguments.output.clear();
  std::error_code ignored;
  const auto existing = std::filesystem::symlink_status(arguments.output, ignored);
  if (exists(existing) && !is_regular_file(existing))
    fail_usage(arguments.output + " is not a regular file",
               "Pass a file name, or redirect standard output instead.");
  if (arguments.output.empty() && cli.json)
    fail_usage("--json would mix messages into the dump",
               "Pass --output FILE, or use --format jsonl for a dump in JSON.");
  if (arguments.output.empty() && cli.out_is_terminal && arguments.format != "jsonl")
    fail_usage("a binary dump cannot be written to a terminal",
               "Pass --output FILE, or redirect standard output.");
  if (arguments.resume && (arguments.output.empty() || arguments.format == "jsonl"))
    fail_usage("only a binary dump to a file can be resumed", "Start again without --resume.");
  if (const std::string partial = StagedOutput::partial_path(arguments.output);
      arguments.resume &&
      (!std::filesystem::exists(partial, ignored) || std::filesystem::is_empty(partial, ignored)))
    fail_usage("there is no interrupted dump: " + partial + " is missing or empty",
               "Start again without --resume.");
  CliToolEnv env(cli, arguments.quiet);
  return print_dump_summary(cli, env, dump_cluster(env, arguments, cli.out));
}

}  // namespace

void declare_dump_command(CLI::App& app, Cli& cli) {
  const auto arguments = std::make_shared<DumpArguments>();
  CLI::App* const command = app.add_subcommand("dump", "Write a backup of a running cluster");
  command->add_option("bucket", arguments->buckets, "Buckets to dump; default: all");
  command
      ->add_option("-o,--output", arguments->output,
                   "Write to this file instead of standard output")
      ->check(reject_empty);
  command
      ->add_option("--format", arguments->format,
                   "Write the checksummed binary format, or JSON Lines")
      ->check(CLI::IsMember({"binary", "jsonl"}))
      ->capture_default_str();
  command->add_flag("--users", arguments->users,
                    "Include users, their grants and the hashes of their secrets");
  command->add_flag("--resume", arguments->resume,
                    "Continue an interrupted dump to the --output file");
  command->add_option("--r", arguments->r, "Override the read quorum of all buckets")
      ->check(CLI::Range(1, 9));
  declare_yes_flag(*command, arguments->yes);
  declare_transfer_options(*command, *arguments);
  command->callback(
      [&cli, arguments] { cli.action = [&cli, arguments] { return dump(cli, *arguments); }; });
}

}  // namespace vordb::server
