// vordb-bench: the load generator and benchmark suite. Exit status: 0 success, 1 the server was
// unreachable or returned errors, 2 invalid arguments.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <map>
#include <optional>
#include <system_error>

#include "server/bench/bench_report.h"
#include "server/bench/bench_runs.h"
#include "server/bench/local_cluster.h"
#include "server/cli/cli.h"
#include "server/common/decimal_options.h"
#include "server/common/help_formatter.h"
#include "server/common/parse_arguments.h"
#include "server/common/printable.h"
#include "server/common/version.h"

namespace vordb::server {
namespace {

struct Arguments {
  std::vector<std::string> runs = {"load"};
  std::string protocol = "tcp";
  BenchOptions options;
  Cli connection{std::cin, std::cout, std::cerr};
  size_t start_nodes = 0;
  bool seconds_given = false;
  bool json = false;
};

void declare_type_option(CLI::App& app, LoadSpec& spec) {
  app.add_option_function<std::string>(
         "--type", [&spec](const std::string& name) { spec.type = find_bucket_type(name)->type; },
         "Use this data type")
      ->check(CLI::IsMember(bucket_type_names(kNativeBucketTypes)))
      ->type_name("");
}

void declare_load_options(CLI::App& app, Arguments& arguments) {
  LoadSpec& spec = arguments.options.spec;
  app.add_option("--clients", spec.clients, "Open this many connections")
      ->check(CLI::Range(1, 10000))
      ->capture_default_str();
  app.add_option(
         "--depth", spec.depth,
         "Limit the requests in flight per connection; default: 1, or 1000 if --rate is given")
      ->check(CLI::Range(1u, kMaxBenchDepth));
  app.add_option("--reads", spec.read_percent, "Set the percentage of reads")
      ->check(CLI::Range(0, 100))
      ->capture_default_str();
  app.add_flag("--zipfian", spec.is_zipfian,
               "Choose keys with YCSB's Zipfian distribution, not uniformly");
  std::map<std::string, uint32_t> workloads;
  for (const YcsbWorkload& workload : kYcsbWorkloads)
    workloads[workload.name] = workload.read_percent;
  app.add_option_function<std::string>(
         "--workload",
         [&spec, workloads](const std::string& name) {
           spec.read_percent = workloads.at(name);
           spec.is_zipfian = true;
         },
         "Run a YCSB workload: Zipfian keys with 50% (A), 95% (B) or 100% (C) reads")
      ->transform(CLI::IsMember(workloads, CLI::ignore_case))
      ->excludes("--reads");
  app.add_option("--rate", spec.rate,
                 "Send this many requests per second, regardless of the response time (open loop)")
      ->check(CLI::Range(1, 100000000));
  app.add_option("--keys", spec.keys, "Use this many distinct keys")
      ->check(CLI::Range(1, 1000000000))
      ->capture_default_str();
  app.add_option("--value-bytes", spec.value_bytes, "Set the size of register values")
      ->check(CLI::Range(0, 13000000))
      ->capture_default_str();
  app.add_option("--elements", spec.elements, "Set the number of elements per set")
      ->check(CLI::Range(1, 100000000))
      ->capture_default_str();
  app.add_option("--max-elements", arguments.options.max_elements,
                 "Limit the set size in the `sets` benchmark")
      ->check(CLI::Range(10, 100000000))
      ->capture_default_str();
  declare_type_option(app, spec);
  app.add_option("--bucket", spec.bucket, "Use this bucket instead of the type's default bucket");
  app.add_option("--seconds", spec.seconds,
                 "Set the duration of each measurement in seconds; default: 5 (8 for `report`, "
                 "1200 for `soak`)")
      ->check(CLI::Range(0.01, 86400.0))
      ->check([](const std::string& text) {  // NaN passes every range check
        return std::isnan(std::strtod(text.c_str(), nullptr)) ? text + " is not a number" : "";
      });
  app.add_option("--operations", spec.operations,
                 "Stop each measurement after this many requests; 0 = no limit")
      ->excludes("--rate")
      ->capture_default_str();
  app.add_flag("--no-fill", arguments.options.skip_preload,
               "Skip the load phase and use the keys of an earlier run");
  app.add_option("--threads", spec.threads, "Use this many client threads")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  app.add_option("--seed", spec.seed, "Set the random seed for key selection")
      ->capture_default_str();
  app.add_option("--ring-size", arguments.options.ring_size,
                 "Set the number of partitions for the `balance` benchmark; 0 = query the node")
      ->check(CLI::Range(0, 4096))
      ->capture_default_str();
}

void declare_cluster_options(CLI::App& app, Arguments& arguments) {
  app.add_option_function<std::vector<std::string>>(
         "--node",
         [&nodes = arguments.options.spec.nodes](const std::vector<std::string>& texts) {
           nodes.clear();
           for (const std::string& text : texts) {
             const absl::StatusOr<BenchNode> node = parse_bench_node(text);
             if (!node.ok())
               throw CLI::ValidationError("--node", std::string(node.status().message()));
             nodes.push_back(*node);
           }
         },
         "Spread the connections over these nodes, each host:tcp_port:http_port")
      ->type_name("NODE");
  app.add_option("--start-nodes", arguments.start_nodes,
                 "Start this many temporary nodes and measure them")
      ->check(CLI::Range(1, 9))
      ->excludes("--node");
  std::error_code ignored;
  arguments.options.server_path =
      std::filesystem::read_symlink("/proc/self/exe", ignored).replace_filename("vordb");
  app.add_option("--server", arguments.options.server_path,
                 "Start nodes with this binary; default: vordb in the directory of vordb-bench");
  app.add_option("--cache-mb", arguments.options.cache_mb,
                 "Set each node's cache size for the `soak` benchmark, in MiB; ten times as much "
                 "data is preloaded")
      ->check(CLI::Range(1, 1024))
      ->capture_default_str();
}

void declare_options(CLI::App& app, Arguments& arguments) {
  std::string runs = "Select one or more benchmarks:";
  std::vector<std::string> names = {"all"};
  for (const BenchRun& run : bench_runs()) {
    runs += fmt::format("\n  {}: {}", run.name, run.description);
    names.emplace_back(run.name);
  }
  runs += "\n  all: crdt, sets, sizes and balance\n";
  app.add_option("run", arguments.runs, runs)->check(CLI::IsMember(names))->type_name("");
  app.add_option("--protocol", arguments.protocol,
                 "Use tcp, http or both; redis benchmarks a Redis server instead")
      ->check(CLI::IsMember({"tcp", "http", "both", "redis"}))
      ->capture_default_str();
  declare_connection_options(app, arguments.connection);
  app.add_option("--redis-port", arguments.options.spec.redis_port, "Connect to Redis on this port")
      ->capture_default_str();
  declare_load_options(app, arguments);
  declare_cluster_options(app, arguments);
  app.add_flag("--json", arguments.json, "Print one JSON object per line instead of tables");
  app.set_version_flag("--version", std::string("vordb-bench ") + version());
  require_decimal(app);
}

std::vector<BenchRun> chosen_runs(const std::vector<std::string>& names) {
  std::vector<BenchRun> chosen;
  for (const BenchRun& run : bench_runs()) {
    const std::string name = run.name;
    const auto selects = [&](const std::string& text) {
      return text == name || (text == "all" && run.is_in_default_suite);
    };
    if (std::any_of(names.begin(), names.end(), selects)) chosen.push_back(run);
  }
  return chosen;
}

// Rejects combinations of arguments that the parser cannot.
absl::Status check_arguments(const CLI::App& app, const Arguments& arguments) {
  for (const BenchRun& run : chosen_runs(arguments.runs)) {
    std::vector<const char*> flags;
    if (run.name != std::string("load")) flags = {"--rate", "--workload"};
    if (run.starts_nodes)
      flags.insert(flags.end(), {"--node", "--start-nodes", "--json", "--protocol", "--type",
                                 "--bucket", "--reads", "--operations"});
    for (const char* flag : flags) {
      if (app.count(flag) > 0)
        return absl::InvalidArgumentError(fmt::format(
            "{} does not apply to the `{}` benchmark; remove it, or use `load`", flag, run.name));
    }
  }
  if (arguments.protocol == "redis" && std::ranges::contains(arguments.runs, "balance"))
    return absl::InvalidArgumentError(
        "the `balance` benchmark does not apply to --protocol redis; remove one of them");
  for (const char* flag : {"--tls", "--ca-file", "--user", "--secret-file"}) {
    if (arguments.protocol == "redis" && app.count(flag) > 0)
      return absl::InvalidArgumentError(
          fmt::format("{} does not apply to --protocol redis; remove it", flag));
  }
  return absl::OkStatus();
}

// Chooses the target nodes, and TLS and credentials for each of them, by the rules of vordb-cli.
absl::Status resolve_nodes(const CLI::App& app, Arguments& arguments) {
  BenchOptions& options = arguments.options;
  absl::Status status;
  const auto resolve = [&](BenchNode& node, bool is_complete) {
    if (arguments.protocol == "redis") return;
    Cli cli = arguments.connection;
    cli.host = node.host;
    cli.tcp_port = node.tcp_port;
    cli.http_port = node.http_port;
    const auto given = [&](const char* flag) { return is_complete || app.count(flag) > 0; };
    cli.explicitly_set = {given("--host"), given("--tcp-port"), given("--http-port")};
    status.Update(resolve_connection(cli));
    if (status.ok()) node = {cli.host, cli.tcp_port, cli.http_port, *cli.client};
  };
  if (app.count("--node") > 0) {
    for (BenchNode& node : options.spec.nodes) resolve(node, true);
  } else {
    const Cli& flags = arguments.connection;
    options.spec.nodes = {{flags.host, flags.tcp_port, flags.http_port}};
    resolve(options.spec.nodes[0], false);
  }
  return status;
}

// Prints a failure with its remedy, and returns the exit status.
int fail(const std::string& run, const absl::Status& status) {
  fmt::print(stderr, "vordb-bench: {}: {}\n", run, std::string(status.message()));
  if (absl::IsUnavailable(status))
    std::fputs("Check that a node is running at --host, --tcp-port, --http-port or --redis-port.\n",
               stderr);
  if (absl::IsUnauthenticated(status)) std::fputs("Check --user and --secret-file.\n", stderr);
  if (!absl::IsPermissionDenied(status)) return 1;
  std::fputs(
      "The secret was not sent. Pass --secret-file with TLS (--ca-file or --tls), or with "
      "--allow-plaintext to send it unencrypted.\n",
      stderr);
  return 2;
}

// Executes the chosen runs, prints their results and returns the exit status.
int measure(const Arguments& arguments) {
  BenchOptions options = arguments.options;
  LocalCluster cluster(options.server_path, {});
  if (arguments.start_nodes > 0) {
    const absl::Status status = cluster.start(arguments.start_nodes);
    if (!status.ok()) return fail("--start-nodes", cluster.keep_on_error(status));
    options.spec.nodes = cluster.nodes();
  }
  const bool open_loop = arguments.options.spec.rate > 0;
  uint64_t errors = 0;
  double goodput = 0;
  std::string first_error;
  for (const BenchRun& run : chosen_runs(arguments.runs)) {
    std::vector<BenchRow> rows;
    BenchReporter report;
    report.row = [&](const BenchRow& row) {
      errors += row.result.errors();
      goodput += row.result.goodput;
      if (first_error.empty()) first_error = row.result.first_error;
      if (arguments.json)
        fmt::print("{}\n", bench_json(row));
      else
        rows.push_back(row);
      std::fflush(stdout);
    };
    report.balance = [&](const BalanceRow& row) {
      fmt::print("{}\n", arguments.json ? balance_json(row) : balance_table(row));
    };
    report.text = [](const std::string& text) {
      fmt::print("{}", text);
      std::fflush(stdout);
    };
    if (!arguments.seconds_given) options.spec.seconds = run.seconds;
    const absl::Status status = run.run(options, report);
    if (!rows.empty()) fmt::print("{}\n", open_loop ? open_loop_table(rows) : bench_table(rows));
    if (!status.ok()) return fail(run.name, cluster.keep_on_error(status));
  }
  if (errors == 0) return 0;
  fmt::print(stderr, "vordb-bench: {} requests failed; first error: {}\n", errors, first_error);
  // An open loop may overload the server on purpose, so there errors are a result.
  return open_loop && goodput > 0 ? 0 : 1;
}

int run(int argc, char** argv) {
  Arguments arguments;
  CLI::App app("Measures the throughput and latency of VorDB nodes.", "vordb-bench");
  set_help_formatter(app);
  declare_options(app, arguments);
  if (const std::optional<EarlyExit> early = parse_arguments(app, {argv + 1, argv + argc})) {
    if (early->is_error) return app.exit(CLI::ParseError(printable(early->text), 2));
    std::fputs(early->text.c_str(), stdout);
    return 0;
  }
  if (arguments.protocol == "http") arguments.options.protocols = {Protocol::kHttp};
  if (arguments.protocol == "both") arguments.options.protocols = {Protocol::kTcp, Protocol::kHttp};
  if (arguments.protocol == "redis") arguments.options.protocols = {Protocol::kRedis};
  if (app.count("--rate") > 0 && app.count("--depth") == 0)
    arguments.options.spec.depth = kMaxBenchDepth;
  arguments.seconds_given = app.count("--seconds") > 0;
  absl::Status status = check_arguments(app, arguments);
  if (status.ok()) status = resolve_nodes(app, arguments);
  if (!status.ok()) {
    fmt::print(stderr, "vordb-bench: {}\n", std::string(status.message()));
    return 2;
  }
  try {
    const int exit_status = measure(arguments);
    if (std::fflush(stdout) == 0) return exit_status;
  } catch (const std::system_error&) {  // NOLINT(bugprone-empty-catch): reported below
    // fmt::print() throws if the write fails, for example on a full device.
  }
  std::fputs("vordb-bench: cannot write to standard output\n", stderr);
  return 1;
}

}  // namespace
}  // namespace vordb::server

int main(int argc, char** argv) { return vordb::server::run(argc, argv); }
