// The vordb-cli command `check`, which displays GET /admin/health. The node evaluates the rules
// (core/node/admin/cluster_health.h).
#include <fmt/format.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <chrono>
#include <memory>
#include <ostream>
#include <thread>

#include "server/cli/cli.h"
#include "server/cli/cli_json.h"
#include "server/cli/text_table.h"
#include "server/common/printable.h"

namespace vordb::server {
namespace {

constexpr auto kCheckInterval = std::chrono::milliseconds(500);

struct CheckOptions {
  bool wait = false;
  int wait_seconds = 0;  // 0: no limit
};

std::string text_of(const Json& object, const char* field) {
  return printable(object.at(field).get<std::string>());
}

// Formats a numeric field divided by `unit`, or "-" if it is absent.
std::string scaled(const Json& member, const char* field, double unit, const char* format) {
  return member.contains(field)
             ? fmt::format(fmt::runtime(format), member.at(field).get<double>() / unit)
             : "-";
}

void print_member_table(Cli& cli, const Json& members) {
  TextTable table({"node", "state", ">uptime", ">lag", ">clock", ">free disk", ">certificate",
                   "version", "voter"});
  for (const Json& member : members) {
    table.add({member.at("node_id").get<std::string>(), member.at("state").get<std::string>(),
               scaled(member, "uptime_ms", 3'600'000, "{:.2f} h"),
               scaled(member, "replication_lag_ms", 1000, "{:.1f} s"),
               scaled(member, "clock_offset_ms", 1, "{:+.0f} ms"),
               scaled(member, "disk_free_bytes", 1 << 30, "{:.1f} GiB"),
               scaled(member, "certificate_expires_seconds", 86400, "{:.0f} days"),
               member.value("version", "-"), member.value("voter", false) ? "yes" : "no"});
  }
  if (!table.empty()) cli.out << '\n' << table.to_string();
}

void print_site_table(Cli& cli, const Json& links) {
  TextTable table({"site", "behind site", ">lag", ">round trip"});
  for (const Json& link : links) {
    table.add({link.value("site", ""), link.value("from_site", ""),
               scaled(link, "lag_ms", 1000, "{:.1f} s"),
               link.value("reachable", false) ? scaled(link, "round_trip_ms", 1, "{:.0f} ms")
                                              : "unreachable"});
  }
  if (!table.empty()) cli.out << '\n' << table.to_string();
}

std::string restart_verdict(const Json& health) {
  if (!health.at("safe_to_restart").get<bool>()) return "Do not restart another node now.";
  const auto buckets = health.at("buckets_without_spare").get<std::vector<std::string>>();
  if (buckets.empty()) return "It is safe to restart one node.";
  if (health.at("members").size() == 1)
    return "It is safe to restart the node, but no other member can serve requests meanwhile.";
  return printable(fmt::format(
      "It is safe to restart one node, but meanwhile requests to these buckets will fail, because "
      "their quorums need every replica: {}.",
      fmt::join(buckets, ", ")));
}

void print_health(Cli& cli, const Json& health) {
  cli.out << text_of(health, "summary") << '\n';
  print_member_table(cli, health.at("members"));
  print_site_table(cli, health.value("site_links", Json::array()));
  cli.out << '\n';
  for (const auto& [check, status] : health.at("checks").items()) {
    cli.out << fmt::format("{:<13} {}\n", printable(check), printable(status.get<std::string>()));
    for (const Json& problem : health.at("problems")) {
      if (problem.at("check") != check) continue;
      cli.out << fmt::format("  - {}\n    {}\n", text_of(problem, "message"),
                             text_of(problem, "remedy"));
    }
  }
  cli.out << '\n' << restart_verdict(health) << '\n';
}

int check_once(Cli& cli) {
  Json health;
  const int status = cli_http_call(cli, "GET", "/admin/health", "", cli.timeout_ms, &health);
  if (status != kCliOk) return status;
  if (cli.json) {
    print_json(cli, health);
  } else {
    print_health(cli, health);
  }
  if (health.at("status") == "ok") return kCliOk;
  return health.at("status") == "warning" ? kCliWarning : kCliCritical;
}

std::string restart_blockers(const Json& health) {
  std::vector<std::string> messages;
  for (const Json& problem : health.at("problems")) {
    if (problem.at("blocks_restart").get<bool>()) messages.push_back(text_of(problem, "message"));
  }
  return fmt::format("{}", fmt::join(messages, " "));
}

// Retries while the node does not respond, because it may be the one that is restarting.
int wait_until_safe(Cli& cli, int wait_seconds) {
  if (const int status = prepare_connection(cli); status != kCliOk) return status;
  if (!cli.explicitly_set.host && access(kPackageConfigFile, R_OK) != 0 && errno == EACCES)
    cli.err << "warning: cannot read " << kPackageConfigFile << "; run as root, or pass --host\n";
  // A frozen node must not delay the result by much. It needs 2 s to give up on a member.
  if (wait_seconds > 0)
    cli.timeout_ms = int(std::min<int64_t>(cli.timeout_ms, int64_t{wait_seconds} * 1000 + 2000));
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(wait_seconds);
  for (std::string shown;; std::this_thread::sleep_for(kCheckInterval)) {
    Json health;
    std::string failure;
    const int status =
        cli_http_call(cli, "GET", "/admin/health", "", cli.timeout_ms, &health, &failure);
    if (status != kCliOk && failure.empty()) return status;
    const bool is_safe = status == kCliOk && health.at("safe_to_restart").get<bool>();
    const bool timed_out = wait_seconds > 0 && std::chrono::steady_clock::now() >= deadline;
    if (status != kCliOk && timed_out) {
      print_error(cli, "UNREACHABLE", failure, "Check that the node is running.", "rejected");
      return status;
    }
    const bool has_left = status == kCliOk && health.at("has_left").get<bool>();
    if (is_safe || timed_out || has_left) {
      if (cli.json) {
        print_json(cli, health);
      } else if (is_safe) {
        cli.out << restart_verdict(health) << '\n';
      } else {
        print_health(cli, health);
      }
      return is_safe ? kCliOk : has_left ? kCliCritical : kCliWarning;
    }
    std::string reason = status == kCliOk ? restart_blockers(health) : printable(failure);
    if (reason != shown) cli.err << "waiting: " << reason << std::endl;
    shown = std::move(reason);
  }
}

}  // namespace

void declare_check_command(CLI::App& app, Cli& cli) {
  const auto options = std::make_shared<CheckOptions>();
  CLI::App* check =
      app.add_subcommand("check", "Check the health of all members and suggest remedies");
  check->footer(
      "Exit status: 0 = healthy, 1 = warnings, 6 = requests or replication are failing.\n"
      "With --wait: 0 = safe to restart a node, 1 = still not safe after --wait-seconds.");
  CLI::Option* wait =
      check->add_flag("--wait", options->wait, "Block until it is safe to restart the next node");
  check
      ->add_option("--wait-seconds", options->wait_seconds,
                   "Give up after this long; by default, there is no limit")
      ->check(CLI::Range(1, 31'536'000))
      ->needs(wait);
  check->callback([&cli, options] {
    cli.action = [&cli, options] {
      return options->wait ? wait_until_safe(cli, options->wait_seconds) : check_once(cli);
    };
  });
}

}  // namespace vordb::server
