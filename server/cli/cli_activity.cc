// The vordb-cli commands that show what a cluster stores and what its clients do, and those that
// drain, compact and scrub a node.
#include <fmt/chrono.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "core/tool/command_error.h"
#include "core/tool/jobs.h"
#include "server/cli/cli.h"
#include "server/cli/cli_json.h"
#include "server/cli/cli_tool_env.h"
#include "server/cli/text_table.h"
#include "server/common/printable.h"

namespace vordb::server {
namespace {

std::string plain_text(const Json& value) {
  if (value.is_array())
    return fmt::format("{}", fmt::join(value.get<std::vector<std::string>>(), ", "));
  return value.is_null() ? "-" : value.is_string() ? value.get<std::string>() : value.dump();
}
std::string key_text(const Json& key) { return key.is_null() ? "(hidden)" : plain_text(key); }
std::string us_as_ms(const Json& us) { return fmt::format("{:.1f}", us.get<double>() / 1000); }
std::string ms_as_seconds(const Json& ms) { return fmt::format("{} s", ms.get<uint64_t>() / 1000); }
std::string utc_text(const Json& ms) {
  if (ms.is_null()) return "never";
  return fmt::format("{:%Y-%m-%d %H:%M:%S}", fmt::gmtime(std::time_t(ms.get<int64_t>() / 1000)));
}

struct Column {
  const char* title;  // as in TextTable
  const char* field;
  std::string (*format)(const Json&) = plain_text;
};

void print_rows(Cli& cli, const Json& rows, const std::vector<Column>& columns) {
  std::vector<std::string> titles;
  titles.reserve(columns.size());
  for (const Column& column : columns) titles.emplace_back(column.title);
  TextTable table(titles);
  for (size_t i = 0; i < rows.size(); ++i) {
    std::vector<std::string> cells;
    cells.reserve(columns.size());
    Json row = rows[i];
    if (std::string key; absl::Base64Unescape(row.value("key_base64", ""), &key) && !key.empty())
      row["key"] = absl::CHexEscape(key);
    for (const Column& column : columns) cells.push_back(column.format(row.at(column.field)));
    table.add(std::move(cells));
  }
  cli.out << table.to_string();
}

Json query(Cli& cli, const char* target) {
  Json json;
  exit_on_failure(cli_http_call(cli, "GET", target, "", cli.timeout_ms, &json));
  return json;
}

Json truncated(Json response, const char* field, size_t limit) {
  Json& rows = response.at(field);
  while (rows.size() > limit) rows.erase(rows.size() - 1);
  return response;
}

Json send_command(Cli& cli, const char* target, const Json& body = Json::object()) {
  Json json;
  exit_on_failure(cli_http_call(cli, "POST", target, body.dump(), cli.timeout_ms, &json));
  return json;
}

// Prints the response as JSON, or else calls `print_text`.
int print_result(Cli& cli, const Json& response, const std::function<void()>& print_text) {
  if (cli.json) {
    print_json(cli, response);
  } else {
    print_text();
  }
  return report_gaps(cli, response);
}

struct ActivityOptions {
  size_t limit = 20;
  bool slow = false, reset = false, cancel = false, no_wait = false, partitions = false,
       yes = false;
  int64_t threshold_ms = -1;
  uint64_t id = 0;
  std::string trusted_node;
};

int show_usage(Cli& cli, const ActivityOptions&) {
  const Json usage = query(cli, "/admin/usage");
  return print_result(cli, usage, [&] {
    print_rows(cli, usage.at("buckets"),
               {{"bucket", "name"},
                {">keys", "keys"},
                {">with TTL", "expiring_keys"},
                {">size per copy", "bytes", size_text},
                {"count", "exact", [](const Json& exact) -> std::string {
                   return exact.get<bool>() ? "exact" : "estimated";
                 }}});
    cli.out << '\n';
    print_rows(cli, usage.at("nodes"),
               {{"node", "node_id"},
                {">keys", "keys"},
                {">size", "bytes", size_text},
                {">on disk", "disk_bytes", size_text},
                {">age", "age_ms", ms_as_seconds}});
  });
}

int show_slow_log(Cli& cli, const ActivityOptions& options) {
  if (options.reset) {
    Json body = Json::object();
    if (options.threshold_ms >= 0) body["threshold_ms"] = options.threshold_ms;
    return print_ok(cli, send_command(cli, "/admin/reset-slowlog", body));
  }
  const Json log = truncated(query(cli, "/admin/slowlog"), "requests", options.limit);
  return print_result(cli, log, [&] {
    if (log.at("requests").empty()) {
      cli.out << "no request has taken " << log.at("threshold_ms") << " ms or longer\n";
      return;
    }
    print_rows(cli, log.at("requests"),
               {{"time (UTC)", "time_ms", utc_text},
                {"node", "node_id"},
                {">total ms", "duration_us", us_as_ms},
                {">queue", "queue_us", us_as_ms},
                {">disk", "disk_us", us_as_ms},
                {">replicas", "replicas_us", us_as_ms},
                {"operation", "operation"},
                {"status", "status"},
                {"bucket", "bucket"},
                {"key", "key", key_text},
                {">client", "client_id"},
                {"address", "address"},
                {"user", "user"}});
  });
}

int show_hot_keys(Cli& cli, const ActivityOptions& options) {
  const Json hot = truncated(query(cli, "/admin/hot-keys"), "keys", options.limit);
  return print_result(cli, hot, [&] {
    print_rows(cli, hot.at("keys"),
               {{"bucket", "bucket"},
                {"key", "key", key_text},
                {">requests/s", "requests_per_s"},
                {">writes/s", "writes_per_s"},
                {"through nodes", "nodes"}});
  });
}

int show_largest_keys(Cli& cli, const ActivityOptions& options) {
  send_command(cli, "/admin/find-largest-keys");
  CliToolEnv env(cli);
  const Json found = await_job(env, "/admin/largest-keys", [](const Json& json) {
    return json.at("running").get<bool>()
               ? fmt::format("searching: {:.0f}%", 100 * json.at("progress").get<double>())
               : "";
  });
  const Json largest = truncated(found, "keys", options.limit);
  return print_result(cli, largest, [&] {
    print_rows(cli, largest.at("keys"),
               {{"bucket", "bucket"},
                {"key", "key", key_text},
                {">size", "bytes", size_text},
                {">entries", "entries"}});
  });
}

int list_clients(Cli& cli, const ActivityOptions& options) {
  const Json clients = query(cli, options.slow ? "/admin/slow-clients" : "/admin/clients");
  std::vector<Column> columns = {{">id", "id"},
                                 {"address", "address"},
                                 {"protocol", "protocol"},
                                 {"user", "user"},
                                 {"name", "name"},
                                 {">age", "age_ms", ms_as_seconds},
                                 {">idle", "idle_ms", ms_as_seconds},
                                 {">requests", "requests"},
                                 {">slow", "slow_requests"},
                                 {">unread", "unsent_bytes", size_text},
                                 {">received", "received_bytes", size_text},
                                 {">sent", "sent_bytes", size_text}};
  if (options.slow) columns.insert(columns.begin(), {"node", "node_id"});
  return print_result(cli, clients, [&] { print_rows(cli, clients.at("clients"), columns); });
}

int close_client(Cli& cli, const ActivityOptions& options) {
  return print_ok(cli, send_command(cli, "/admin/close-client", {{"id", options.id}}));
}

int drain_node(Cli& cli, const ActivityOptions& options) {
  if (options.cancel) return print_ok(cli, send_command(cli, "/admin/resume"));
  Json json;
  exit_on_failure(cli_http_call(cli, "POST", "/admin/drain", "{}", kTransferTimeoutMs, &json));
  const Json warnings = json.value("warnings", Json::array());
  if (warnings.empty()) return print_ok(cli, json);
  throw CommandError(kCliIncomplete, "UNAVAILABLE",
                     "the node is draining, but " + warnings.front().get<std::string>(),
                     "Run `vordb-cli check`, and repeat the command before you stop the node.");
}

int compact_node(Cli& cli, const ActivityOptions& options) {
  const Json started = send_command(cli, "/admin/compact");
  if (options.no_wait) return print_ok(cli, started);
  CliToolEnv env(cli);
  const Json result = await_job(env, "/admin/compaction", [](const Json& json) {
    return json.at("running").get<bool>()
               ? fmt::format("compacted {} of {} column families",
                             json.at("compacted_families").dump(), json.at("families").dump())
               : "";
  });
  if (result.contains("failure") || result.at("families") == 0) {
    throw CommandError(
        kCliIncomplete, "UNAVAILABLE",
        "the compaction ended early: " + result.value("failure", "the node has restarted"),
        "Run `vordb-cli check`, which reports a full or corrupt disk, and read the node's log.");
  }
  return print_result(cli, result, [&] {
    cli.out << fmt::format("compacted {} into {}\n", size_text(result.at("bytes_before")),
                           size_text(result.at("bytes_after")));
  });
}

// Counts only the verifications from `since_ms` on.
void print_scrub(Cli& cli, const Json& scrub, bool lists_partitions, const Json& since_ms = 0) {
  const Json& partitions = scrub.at("partitions");
  if (partitions.empty()) {
    cli.out << "this node has no partition to verify: none has other replicas, or all are being "
               "rebuilt\n";
    return;
  }
  if (lists_partitions) {
    print_rows(cli, partitions,
               {{">partition", "partition"},
                {">replicas", "replication_n"},
                {"verified (UTC)", "verified_ms", utc_text},
                {"running", "running"}});
  }
  Json oldest;
  size_t verified_count = 0;
  for (const Json& partition : partitions) {
    const Json& verified = partition.at("verified_ms");
    if (verified.is_null() || verified < since_ms) continue;
    ++verified_count;
    if (oldest.is_null() || verified < oldest) oldest = verified;
  }
  cli.out << fmt::format("{} of {} partitions verified{}; {} being scrubbed\n", verified_count,
                         partitions.size(),
                         oldest.is_null() ? "" : ", the oldest at " + utc_text(oldest) + " UTC",
                         count_rows(partitions, "running", true));
  if (scrub.at("differences").empty()) return;
  cli.out << '\n';
  print_rows(cli, scrub.at("differences"),
             {{"found (UTC)", "time_ms", utc_text},
              {">partition", "partition"},
              {"bucket", "bucket"},
              {"key", "key", key_text},
              {"deviating nodes", "nodes"},
              {"state", "state"}});
  if (count_rows(scrub.at("differences"), "state", "unresolved") == 0) return;
  cli.out << "\nThe unresolved keys were not repaired, because that could destroy a write. Choose "
             "the node whose copies to keep, and run:\n  vordb-cli scrub start --trust NODE\n";
}

int show_scrub(Cli& cli, const ActivityOptions& options) {
  const Json scrub = query(cli, "/admin/scrub");
  return print_result(cli, scrub, [&] { print_scrub(cli, scrub, options.partitions); });
}

int start_scrub(Cli& cli, const ActivityOptions& options) {
  CliToolEnv env(cli);
  env.require_confirmation(
      options.yes || options.trusted_node.empty(),
      fmt::format("Every copy that differs from that of {} will be overwritten or deleted.",
                  options.trusted_node));
  const ScrubResult scrub = run_scrub(env, options.trusted_node, !options.no_wait);
  if (options.no_wait) return print_ok(cli, scrub.status);
  print_result(cli, scrub.status, [&] { print_scrub(cli, scrub.status, false, scrub.start_ms); });
  if (scrub.is_complete()) return kCliOk;
  if (scrub.unverified_partitions == 0) {
    cli.err << "warning: this scrub has verified nothing, because the node is alone or is not a "
               "member; see `vordb-cli check`\n";
    return kCliIncomplete;
  }
  const Json members = query(cli, "/admin/members");
  for (const Json& member : members.at("members")) {
    if (!member.value("connected", true)) {
      cli.err << fmt::format("warning: {} is unreachable, so its partitions cannot be verified\n",
                             printable(plain_text(member.at("node_id"))));
    }
  }
  cli.err << fmt::format(
      "warning: this scrub has not verified {} partitions, because they differ, are corrupt or "
      "moving, or have a replica that is unreachable or lags; see the node's log\n",
      scrub.unverified_partitions);
  return kCliIncomplete;
}

}  // namespace

std::string size_text(const Json& bytes) {
  if (bytes.is_null()) return "-";
  double size = bytes.get<double>();
  if (size < 1024) return fmt::format("{:.0f} B", size);
  const char* unit = "KMGT";
  while ((size /= 1024) >= 1024 && unit[1] != '\0') ++unit;
  return fmt::format("{:.1f} {}iB", size, *unit);
}

int report_gaps(Cli& cli, const Json& response) {
  auto warnings = response.value("warnings", std::vector<std::string>());
  if (const Json missing = response.value("missing", Json::array()); !missing.empty())
    warnings.push_back("these members did not respond, and are left out: " + plain_text(missing));
  if (const Json late = response.value("unconfirmed", Json::array()); !late.empty())
    warnings.push_back("these members have not confirmed the change yet: " + plain_text(late));
  for (const std::string& warning : warnings) cli.err << "warning: " << printable(warning) << '\n';
  return warnings.empty() ? kCliOk : kCliIncomplete;
}

int print_ok(Cli& cli, const Json& response) {
  return print_result(cli, response, [&] { cli.out << "ok\n"; });
}

void declare_activity_commands(CLI::App& app, Cli& cli) {
  const auto options = std::make_shared<ActivityOptions>();
  const auto add = [&](CLI::App& parent, const char* name, const char* description,
                       int (*run)(Cli&, const ActivityOptions&)) {
    return parent.add_subcommand(name, description)->callback([&cli, options, run] {
      cli.action = [&cli, options, run] { return run(cli, *options); };
    });
  };
  const auto with_limit = [&](CLI::App* command) {
    command->add_option("--limit", options->limit, "Show at most this many rows")
        ->check(CLI::Range(1, 100000))
        ->capture_default_str();
    return command;
  };
  const auto add_group = [&](const char* name, const char* description) {
    return app.add_subcommand(name, description)->require_subcommand(1)->fallthrough();
  };
  add(app, "usage", "Show the key counts and sizes of all buckets and nodes", show_usage);
  CLI::App* command =
      with_limit(add(app, "slowlog", "Show the latest slow requests of all nodes", show_slow_log));
  CLI::Option* reset =
      command->add_flag("--reset", options->reset, "Empty this node's slow log instead");
  command
      ->add_option("--threshold-ms", options->threshold_ms,
                   "Override this node's slow_request_ms until it restarts")
      ->check(CLI::Range(0, 86'400'000))
      ->needs(reset);
  with_limit(
      add(app, "hotkeys", "Show the most requested keys of the last few seconds", show_hot_keys));
  with_limit(add(app, "bigkeys", "Find the largest keys that this node stores", show_largest_keys));

  CLI::App* client = add_group("client", "List and close client connections");
  add(*client, "list", "List the connections to this node", list_clients)
      ->add_flag("--slow", options->slow,
                 "List those of all nodes that had slow requests or do not read their responses");
  add(*client, "close", "Close a connection to this node", close_client)
      ->add_option("id", options->id, "ID of the connection")
      ->required();

  add(app, "drain", "Make this node report that it is not ready, and hand over its Redis keys",
      drain_node)
      ->add_flag("--cancel", options->cancel, "Make the node ready again");
  add(app, "compact", "Compact this node's store, which frees the space of deleted data",
      compact_node)
      ->add_flag("--no-wait", options->no_wait, "Return once the compaction has started");

  CLI::App* scrub = add_group("scrub", "Verify and repair replicas");
  command =
      add(*scrub, "start", "Compare all of this node's data with the other replicas", start_scrub);
  command->add_flag("--no-wait", options->no_wait, "Return once the scrub has started");
  command->add_option("--trust", options->trusted_node,
                      "Resolve all differences in favor of this member");
  declare_yes_flag(*command, options->yes);
  add(*scrub, "status", "Show when this node's partitions were verified, and the differences",
      show_scrub)
      ->add_flag("--partitions", options->partitions, "List every partition");
}

}  // namespace vordb::server
