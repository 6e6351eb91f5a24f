// The vordb-cli command `load`; see core/tool/load.h.
#include <fmt/format.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <system_error>

#include "core/tool/dump_file.h"
#include "core/tool/load.h"
#include "server/cli/cli_json.h"
#include "server/cli/cli_tool_env.h"
#include "server/common/parse_arguments.h"
#include "server/common/printable.h"

namespace vordb::server {
namespace {

int check_dump(Cli& cli, std::istream& in) {
  const DumpSummary summary = verify_dump(in);
  const std::vector<std::string> warnings = trailer_warnings(summary.trailer);
  if (cli.json) {
    Json buckets = Json::array();
    for (const auto& [name, bucket] : summary.buckets) buckets.push_back(name);
    print_json(cli, {{"ok", warnings.empty()},
                     {"created_at", summary.header.created_at()},
                     {"buckets", buckets},
                     {"keys", summary.keys},
                     {"users", summary.header.users_size()},
                     {"warnings", warnings}});
  } else {
    for (const std::string& warning : warnings)
      cli.err << "warning: " << printable(warning) << '\n';
    cli.out << fmt::format("{}: {} keys in {} buckets, {} users\n",
                           warnings.empty() ? "ok" : "incomplete", summary.keys,
                           summary.buckets.size(), summary.header.users_size());
  }
  return warnings.empty() ? kCliOk : kCliIncomplete;
}

int print_load_summary(Cli& cli, CliToolEnv& env, const LoadResult& result) {
  if (cli.json) {
    print_json(cli, {{"ok", result.is_complete},
                     {"buckets", result.buckets},
                     {"keys", result.keys},
                     {"users", result.users},
                     {"expired_records", result.expired_records}});
  } else {
    env.inform(fmt::format("loaded {} keys into {} buckets in {:.1f} s{}", result.keys,
                           result.buckets, env.elapsed_seconds(),
                           result.expired_records == 0 ? ""
                                                       : fmt::format("; skipped {} expired records",
                                                                     result.expired_records)));
    if (result.users != 0) env.inform(fmt::format("loaded {} users", result.users));
  }
  return result.is_complete ? kCliOk : kCliIncomplete;
}

void check_arguments(const Cli& cli, const LoadArguments& arguments) {
  if (arguments.file == "-" && cli.in_is_terminal)
    fail_usage("no dump was given", "Pass a file name, or redirect standard input.");
  if (!arguments.into.empty() && arguments.buckets.size() != 1)
    fail_usage("--into needs exactly one --bucket", "Load each bucket separately.");
  if (!arguments.quorums.empty() &&
      std::max(arguments.quorums[0], arguments.quorums[1]) > arguments.quorums[2])
    fail_usage("--quorums W,R,N: W and R must be at most N", "For example, use --quorums 2,2,3.");
  std::error_code ignored;
  if (!arguments.check && !arguments.resume && !arguments.replace &&
      std::filesystem::exists(arguments.state_file, ignored)) {
    fail_usage(
        "another load is running or was interrupted: " + arguments.state_file + " exists",
        "Continue it with --resume, start again with --replace, or pass another --state file.");
  }
  // The load would overwrite this file and then delete it.
  pb::LoadState state;
  if (std::ifstream file(arguments.state_file, std::ios::binary);
      file && !arguments.check &&
      (!state.ParseFromIstream(&file) ||
       !pb::LoadState::GetReflection()->GetUnknownFields(state).empty()))
    fail_usage(arguments.state_file + " is not the state file of a load",
               "Pass another --state file.");
}

// Copies a pipe to a file without a name, next to the state file, so that it can be read twice.
std::fstream copy_to_file(std::istream& in, const std::string& state_file) {
  std::string path = state_file + ".XXXXXX";
  std::fstream copy;
  if (const int fd = ::mkstemp(path.data()); fd >= 0) {
    copy.open(path, std::ios::in | std::ios::out | std::ios::binary);
    ::unlink(path.c_str());
    ::close(fd);
  }
  for (char buffer[1 << 16]; in && copy.is_open() && copy;)
    copy.write(buffer, in.read(buffer, sizeof buffer).gcount());
  if (!in.bad() && copy.is_open() && copy.flush() && copy.seekg(0)) return copy;
  throw CommandError(
      kCliDumpError, "IO_ERROR",
      fmt::format("cannot copy the dump to {}: {}", path, std::generic_category().message(errno)),
      "--replace verifies the whole dump first. Pass a file instead of a pipe, or a "
      "--state file in a directory with enough space.");
}

int load(Cli& cli, LoadArguments arguments) {
  const bool is_stdin = arguments.file == "-";
  if (arguments.state_file.empty())
    arguments.state_file =
        (is_stdin ? "stdin" : std::filesystem::path(arguments.file).filename().string()) +
        ".load-state";
  check_arguments(cli, arguments);
  std::ifstream file;
  if (!is_stdin) file.open(arguments.file, std::ios::binary);
  if (!is_stdin && !file) {
    const std::string reason = std::generic_category().message(errno);
    fail_usage(fmt::format("cannot open {}: {}", arguments.file, reason));
  }
  std::istream& input = is_stdin ? cli.in : file;
  if (arguments.check) return check_dump(cli, input);
  std::fstream copy;
  if (arguments.replace && input.tellg() == std::streampos(-1))
    copy = copy_to_file(input, arguments.state_file);
  CliToolEnv env(cli, arguments.quiet);
  return print_load_summary(cli, env, load_dump(env, arguments, copy.is_open() ? copy : input));
}

}  // namespace

void declare_load_command(CLI::App& app, Cli& cli) {
  const auto arguments = std::make_shared<LoadArguments>();
  CLI::App* const command = app.add_subcommand("load", "Restore a dump into a running cluster");
  command->add_option("file", arguments->file, "Dump file, or - for standard input")
      ->check(reject_empty);
  command->add_option("--bucket", arguments->buckets, "Load only this bucket; may be repeated")
      ->allow_extra_args(false);
  command->add_option("--into", arguments->into, "Load the bucket under this name")
      ->check(reject_empty);
  command
      ->add_option("--quorums", arguments->quorums,
                   "Create buckets with these quorums and replicas: W,R,N")
      ->delimiter(',')
      ->expected(3)
      ->allow_extra_args(false)
      ->check(CLI::Range(1, 9));
  command->add_flag("--replace", arguments->replace,
                    "Delete the existing contents of the loaded buckets");
  declare_yes_flag(*command, arguments->yes);
  command->add_flag("--allow-incomplete", arguments->allow_incomplete,
                    "Load a dump that is marked as incomplete");
  command->add_flag("--use-bucket-ttl", arguments->use_bucket_ttl,
                    "Proceed even if the TTL of a bucket changes when its keys expire");
  command->add_flag("--users", arguments->users, "Also load the users");
  command->add_flag("--resume", arguments->resume, "Continue an interrupted load");
  command
      ->add_option("--state", arguments->state_file,
                   "Record the progress in this file; default: NAME.load-state")
      ->check(reject_empty);
  declare_transfer_options(*command, *arguments);
  command->add_flag("--check", arguments->check, "Only verify the dump, without a cluster");
  command->callback(
      [&cli, arguments] { cli.action = [&cli, arguments] { return load(cli, *arguments); }; });
}

}  // namespace vordb::server
