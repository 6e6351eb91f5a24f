// The vordb-cli commands `status` and `cluster`, which use the HTTP admin endpoints. Responses
// without a dedicated printer are formatted generically, so an older vordb-cli also shows the
// fields that a newer node adds.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <ostream>
#include <thread>

#include "core/api/messages.h"
#include "io/http/http_client.h"
#include "server/cli/cli.h"
#include "server/cli/cli_json.h"
#include "server/cli/text_table.h"
#include "server/common/printable.h"

namespace vordb::server {
namespace {

constexpr auto kWatchInterval = std::chrono::milliseconds(300);

// Admin requests are JSON, which cannot carry other bytes.
std::string require_utf8(const std::string& text) {
  return is_utf8(text) ? "" : "must be valid UTF-8, not " + text;
}

std::string cell_text(const Json& value) {
  if (value.is_string()) return value.get<std::string>();
  return value.dump(-1, ' ', false, Json::error_handler_t::replace);
}

// Formats an array of objects as a table. The keys of the first object are the columns.
std::string rows_table(const Json& rows) {
  std::vector<std::string> titles;
  for (const auto& [name, ignored] : rows.front().items()) titles.push_back(name);
  TextTable table(titles);
  for (const Json& row : rows) {
    std::vector<std::string> cells;
    for (const std::string& title : titles) {
      const auto cell = row.find(title);
      cells.push_back(cell == row.end() ? "" : cell_text(*cell));
    }
    table.add(std::move(cells));
  }
  return table.to_string();
}

bool is_rows(const Json& value) {
  return value.is_array() && !value.empty() &&
         std::all_of(value.begin(), value.end(), [](const Json& item) { return item.is_object(); });
}

void print_response(Cli& cli, const Json& response) {
  if (is_rows(response)) {
    cli.out << rows_table(response);
    return;
  }
  if (!response.is_object()) {
    print_line(cli, cell_text(response));
    return;
  }
  for (const auto& [field, value] : response.items()) {
    const std::string name = printable(field);
    if (is_rows(value)) {
      cli.out << name << ":\n" << rows_table(value);
    } else if (value.is_array()) {
      cli.out << name << ":\n";
      for (size_t i = 0; i < value.size(); ++i)
        cli.out << fmt::format("  {:>4}  {}\n", i, printable(cell_text(value[i])));
    } else {
      cli.out << fmt::format("{}: {}\n", name, printable(cell_text(value)));
    }
  }
}

std::string text_or(const Json& body, const char* name, const std::string& fallback) {
  if (!body.is_object()) return fallback;
  const auto found = body.find(name);
  return found != body.end() && found->is_string() ? found->get<std::string>() : fallback;
}

// Prints an error response. The outcome is "rejected" for 4xx, and for 5xx if the body states so.
int report_http_error(Cli& cli, const io::HttpClientResponse& response, const Json& body) {
  const bool rejected = response.status < 500 || text_or(body, "outcome", "") == "rejected";
  print_error(cli, text_or(body, "error", fmt::format("HTTP_{}", response.status)),
              text_or(body, "message", response.body), text_or(body, "hint", ""),
              rejected ? "rejected" : "unknown");
  return rejected ? kCliRejected : kCliUnknown;
}

using Printer = void (*)(Cli& cli, const Json& response);

int call_and_print(Cli& cli, const std::string& method, const std::string& target,
                   const std::string& body, int timeout_ms, Printer print = print_response) {
  Json json;
  const int status = cli_http_call(cli, method, target, body, timeout_ms, &json);
  if (status != kCliOk) return status;
  if (cli.json) return print_json(cli, json);
  print(cli, json);
  return kCliOk;
}

void print_members(Cli& cli, const Json& response) {
  TextTable table({"node", "address", "status", "site", "zone", ">partitions", "connected",
                   "encrypted", "voter"});
  for (const Json& member : response.value("members", Json::array())) {
    table.add({member.value("node_id", ""), member.value("address", ""), member.value("status", ""),
               member.value("site", ""), member.value("zone", ""),
               std::to_string(member.value("partitions", 0)),
               member.value("connected", false) ? "yes" : "no",
               member.value("encrypted", false) ? "yes" : "no",
               member.value("voter", false) ? "yes" : "no"});
  }
  cli.out << table.to_string();
  if (!response.contains("plain_links")) return;
  const int links = response.value("plain_links", 0), clients = response.value("plain_clients", 0);
  cli.out << "unencrypted connections on this node: "
          << (links + clients == 0 ? "none" : fmt::format("{} peer, {} client", links, clients))
          << '\n';
}

std::string join_names(const Json& names) {
  std::string text;
  for (const Json& name : names) text += (text.empty() ? "" : ", ") + cell_text(name);
  return text;
}

// Prints the number of partitions that each node owns.
void print_ring(Cli& cli, const Json& response) {
  std::map<std::string, std::pair<int, int>> owned;  // as any owner, as the first owner
  for (const Json& owners : response.value("owners", Json::array())) {
    for (size_t i = 0; i < owners.size(); ++i) {
      auto& [all, first] = owned[cell_text(owners[i])];
      ++all;
      first += i == 0;
    }
  }
  TextTable table({"node", ">partitions", ">as first owner"});
  for (const auto& [node, counts] : owned)
    table.add({node, std::to_string(counts.first), std::to_string(counts.second)});
  cli.out << fmt::format("ring of {} partitions, version {}, {} moving\n",
                         response.value("ring_size", 0), response.value("version", uint64_t{0}),
                         response.value("moves", Json::array()).size())
          << table.to_string();
}

void print_partitions(Cli& cli, const Json& response) {
  std::map<size_t, std::string> moves;
  for (const Json& move : response.value("moves", Json::array()))
    moves[move.value("partition", size_t{0})] = join_names(move.value("next", Json::array()));
  TextTable table({">partition", "owners", "pending owners", ">version"});
  const Json owners = response.value("owners", Json::array());
  const Json versions = response.value("partition_versions", Json::array());
  for (size_t p = 0; p < owners.size(); ++p) {
    table.add({std::to_string(p), join_names(owners[p]), moves[p],
               p < versions.size() ? cell_text(versions[p]) : ""});
  }
  cli.out << table.to_string();
}

// Prints each sentence of the array `field` on its own line.
void print_notes(std::ostream& out, const Json& response, const char* field, const char* label) {
  if (!response.contains(field)) return;
  for (const Json& note : response.at(field))
    out << label << ": " << printable(cell_text(note)) << '\n';
}

void print_plan(Cli& cli, const Json& response) {
  cli.out << fmt::format(
      "{} {}: {} partitions would change owners, {} replicas would move\n",
      printable(response.value("change", "")), printable(response.value("node_id", "")),
      response.value("partitions_moved", 0), response.value("replicas_moved", 0));
  TextTable table({"node", ">partitions before", ">partitions after"});
  for (const Json& load : response.value("members", Json::array())) {
    table.add({load.value("node_id", ""), std::to_string(load.value("before", 0)),
               std::to_string(load.value("after", 0))});
  }
  cli.out << table.to_string();
  print_notes(cli.out, response, "warnings", "warning");
  print_notes(cli.out, response, "obstacles", "obstacle");
}

std::string progress_bar(size_t done, size_t total) {
  constexpr size_t kWidth = 40;
  const size_t filled = done * kWidth / total;
  return fmt::format("[{}{}] {}/{} partitions", std::string(filled, '#'),
                     std::string(kWidth - filled, '.'), done, total);
}

// Shows progress until all joins and handoffs are complete. Redraws one line on a terminal, and
// otherwise prints a line per change. With --json, prints only the final state.
int watch_handoff(Cli& cli) {
  size_t total = 0;
  std::string shown;
  for (;;) {
    Json json;
    const int status = cli_http_call(cli, "GET", "/admin/handoff", "", cli.timeout_ms, &json);
    if (status != kCliOk) return status;
    const size_t remaining = json.value("moving", size_t{0}) + json.value("draining", size_t{0});
    total = std::max(total, remaining);
    const auto joining = json.value("joining", std::vector<std::string>{});
    std::string bar =
        total == 0 ? "no handoff in progress" : progress_bar(total - remaining, total);
    if (remaining == 0 && !joining.empty())
      bar = fmt::format("waiting for {} to join the cluster", fmt::join(joining, ", "));
    const auto unresponsive = json.value("waits_for", std::vector<std::string>{});
    if (!unresponsive.empty())
      bar += fmt::format(", blocked by unresponsive nodes: {}", fmt::join(unresponsive, ", "));
    const bool is_complete = remaining == 0 && joining.empty();
    if (cli.json && is_complete) return print_json(cli, json);
    if (!cli.json && cli.out_is_terminal)
      cli.out << fmt::format("\r{:<{}}", printable(bar), shown.size()) << std::flush;
    if (!cli.json && !cli.out_is_terminal && bar != shown) cli.out << bar << std::endl;
    shown = bar;
    if (is_complete) break;
    std::this_thread::sleep_for(kWatchInterval);
  }
  if (cli.out_is_terminal) cli.out << '\n';
  return kCliOk;
}

void add_show(CLI::App& app, Cli& cli, const char* name, const char* description,
              const char* method, const char* target, Printer print = print_response) {
  app.add_subcommand(name, description)->callback([&cli, method, target, print] {
    cli.action = [&cli, method, target, print] {
      return call_and_print(cli, method, target, "", cli.timeout_ms, print);
    };
  });
}

void add_ring(CLI::App& app, Cli& cli) {
  const auto all = std::make_shared<bool>(false);
  CLI::App* ring = app.add_subcommand("ring", "Show the number of partitions per node");
  ring->add_flag("--partitions", *all, "List every partition with its owners");
  ring->callback([&cli, all] {
    cli.action = [&cli, all] {
      return call_and_print(cli, "GET", "/admin/ring", "", cli.timeout_ms,
                            *all ? print_partitions : print_ring);
    };
  });
}

void add_handoff(CLI::App& app, Cli& cli) {
  const auto watch = std::make_shared<bool>(false);
  CLI::App* handoff = app.add_subcommand("handoff", "Show the progress of partition handoffs");
  handoff->add_flag("--watch", *watch, "Show a progress bar until all handoffs are complete");
  handoff->callback([&cli, watch] {
    cli.action = [&cli, watch] {
      if (*watch) return watch_handoff(cli);
      return call_and_print(cli, "GET", "/admin/handoff", "", cli.timeout_ms);
    };
  });
}

struct ChangeArguments {
  std::string change;
  std::string node;
  std::string zone;
  std::string site;
  std::vector<std::string> survivors;
  bool accept_loss = false;
  bool yes = false;

  // The fields of a request that name the members.
  Json subject() const {
    Json body = Json::object();
    if (!node.empty()) body["node_id"] = node;
    if (!site.empty()) body["site"] = site;
    if (!survivors.empty()) body["keep"] = survivors;
    return body;
  }
};

void add_plan(CLI::App& app, Cli& cli) {
  const auto arguments = std::make_shared<ChangeArguments>();
  CLI::App* plan = app.add_subcommand("plan", "Preview a membership change without applying it");
  plan->add_option("change", arguments->change, "join, leave, remove, replace or force")
      ->required()
      ->check(CLI::IsMember({"join", "leave", "remove", "replace", "force"}));
  plan->add_option("node", arguments->node,
                   "Name of the node that would join, be removed or be forced")
      ->check(require_utf8);
  plan->add_option("--site", arguments->site,
                   "Site of the joining node; or, without a node, the site that leaves, is removed "
                   "or survives")
      ->check(require_utf8);
  plan->add_option("--zone", arguments->zone, "Assume this zone for the joining node")
      ->check(require_utf8);
  plan->callback([&cli, arguments] {
    cli.action = [&cli, arguments] {
      Json body = arguments->subject();
      body["change"] = arguments->change;
      if (!arguments->zone.empty()) body["zone"] = arguments->zone;
      return call_and_print(cli, "POST", "/admin/plan", body.dump(), cli.timeout_ms, print_plan);
    };
  });
}

void add_join(CLI::App& app, Cli& cli) {
  const auto seed = std::make_shared<std::string>();
  CLI::App* join = app.add_subcommand("join", "Join this node, which must be empty, to a cluster");
  join->add_option("seed", *seed, "Cluster address of a member: host:port or name@host[:port]")
      ->check(require_utf8)
      ->required();
  join->callback([&cli, seed] {
    cli.action = [&cli, seed] {
      return call_and_print(cli, "POST", "/admin/join", Json({{"seed_node", *seed}}).dump(),
                            std::max(cli.timeout_ms, kChangeTimeoutMs));
    };
  });
}

void add_down(CLI::App& app, Cli& cli) {
  const auto node = std::make_shared<std::string>();
  CLI::App* down = app.add_subcommand("down", "Mark a member as temporarily down");
  down->add_option("node", *node, "Name of the member")->check(require_utf8)->required();
  down->callback([&cli, node] {
    cli.action = [&cli, node] {
      return call_and_print(cli, "POST", "/admin/down", Json({{"node_id", *node}}).dump(),
                            std::max(cli.timeout_ms, kChangeTimeoutMs));
    };
  });
}

// Only the survivors know which replicas are complete, so a force without `accept_loss` is the
// plan.
int confirm_force(Cli& cli, const ChangeArguments& arguments) {
  Json json;
  const int status = cli_http_call(cli, "POST", "/admin/force", arguments.subject().dump(),
                                   std::max(cli.timeout_ms, kChangeTimeoutMs), &json);
  if (status != kCliOk) return status;
  const std::string warning =
      "The survivors will form a new cluster, and all other members will be removed: " +
      text_or(json, "message", "") + ".";
  return confirm_data_loss(cli, false, printable(warning)) ? kCliOk : kCliUsage;
}

// Shows the node's plan for a change, and asks for confirmation. Returns kCliOk to proceed.
int confirm_change(Cli& cli, const ChangeArguments& arguments) {
  if (arguments.change == "force") return confirm_force(cli, arguments);
  Json request = arguments.subject();
  Json json;
  if (request.empty()) {
    const int status = cli_http_call(cli, "GET", "/status", "", cli.timeout_ms, &json);
    if (status != kCliOk) return status;
    request["node_id"] = text_or(json, "node_id", "");
  }
  request["change"] = arguments.change;
  const int status =
      cli_http_call(cli, "POST", "/admin/plan", request.dump(), cli.timeout_ms, &json);
  if (status != kCliOk) return status;
  std::string warning = text_or(json, "node_id", "");
  warning += arguments.change == "leave"
                 ? " will hand off its data, delete its copy and leave the cluster."
                 : " will be removed permanently, without a handoff of its data.";
  for (const char* field : {"warnings", "obstacles"}) {
    for (const Json& sentence : json.value(field, Json::array()))
      warning += " " + cell_text(sentence);
  }
  return confirm_data_loss(cli, false, printable(warning)) ? kCliOk : kCliUsage;
}

void print_change(Cli& cli, const Json& response) {
  Json rest = response;
  if (rest.is_object()) rest.erase("warnings");
  print_response(cli, rest);
  print_notes(cli.err, response, "warnings", "warning");
}

// Declares `leave`, `remove`, `replace` or `force`, none of which can be undone. The node checks
// whether the change is safe.
void add_removal(CLI::App& app, Cli& cli, const std::string& name, const char* description) {
  const auto arguments = std::make_shared<ChangeArguments>();
  arguments->change = name;
  CLI::App* change = app.add_subcommand(name, description);
  CLI::App* subject = change->add_option_group("Members");
  subject->require_option(name == "remove" || name == "replace" ? 1 : 0, 1);
  if (name == "remove" || name == "replace")
    subject->add_option("node", arguments->node, "Name of the member")->check(require_utf8);
  if (name != "replace") {
    subject
        ->add_option(
            "--site", arguments->site,
            name == "force" ? "Keep all members of this site" : "Apply to all members of this site")
        ->check(require_utf8);
  }
  if (name == "force") {
    subject
        ->add_option("--keep", arguments->survivors,
                     "Keep these members, separated by commas; the default is only this node")
        ->delimiter(',')
        ->check(require_utf8);
  } else {
    change->add_flag("--accept-loss", arguments->accept_loss,
                     name == "leave"
                         ? "Proceed even if requests will fail for lack of a quorum"
                         : "Proceed even if writes acknowledged by a quorum may be lost");
  }
  change->add_flag("--yes", arguments->yes, "Do not prompt for confirmation");
  change->callback([&cli, arguments] {
    cli.action = [&cli, arguments] {
      const std::string& kind = arguments->change;
      const int status = arguments->yes ? kCliOk : confirm_change(cli, *arguments);
      if (status != kCliOk) return status;
      Json body = arguments->subject();
      if (arguments->accept_loss || kind == "force") body["accept_loss"] = true;
      return call_and_print(
          cli, "POST", "/admin/" + kind, body.dump(),
          std::max(cli.timeout_ms, kind == "leave" ? kTransferTimeoutMs : kChangeTimeoutMs),
          print_change);
    };
  });
}

void declare_cluster_operations(CLI::App& app, Cli& cli) {
  add_ring(app, cli);
  add_handoff(app, cli);
  add_plan(app, cli);
  add_join(app, cli);
  add_removal(app, cli, "leave", "Hand off all data and remove this node from the cluster");
  add_down(app, cli);
  add_removal(app, cli, "replace",
              "Remove a failed member and rebuild its replicas on other nodes");
  add_removal(app, cli, "force", "Continue with the survivors after permanently losing a majority");
  add_show(app, cli, "repair", "Show the replication backlog", "GET", "/admin/repair");
  add_show(app, cli, "full-sync", "Start a scrub, like `scrub start --no-wait`", "POST",
           "/admin/full-sync");
}

}  // namespace

int cli_http_call(Cli& cli, const std::string& method, const std::string& target,
                  const std::string& body, int timeout_ms, Json* json, std::string* no_response) {
  if (const int status = prepare_connection(cli); status != kCliOk) return status;
  const absl::StatusOr<io::HttpClientResponse> response =
      io::http_call(cli.host, cli.http_port, method, target, body, timeout_ms, *cli.client);
  if (absl::IsFailedPrecondition(response.status()))
    return report_tls_error(cli, response.status());
  if (absl::IsPermissionDenied(response.status()))
    return report_secret_not_sent(cli, response.status());
  if (!response.ok() && no_response) {
    *no_response = std::string(response.status().message());
    return kCliUnreachable;
  }
  if (!response.ok()) {
    const bool sent =
        absl::IsDeadlineExceeded(response.status()) || absl::IsAborted(response.status());
    const bool unknown = sent && method != "GET";
    const std::string hint = fmt::format(
        "Check that a node is running at --host {} and --http-port {} (VORDB_HOST, "
        "VORDB_HTTP_PORT).",
        cli.host, cli.http_port);
    print_error(cli, unknown ? "NO_ANSWER" : "UNREACHABLE",
                std::string(response.status().message()), hint, unknown ? "unknown" : "rejected");
    return unknown ? kCliUnknown : kCliUnreachable;
  }
  *json = Json::parse(response->body, nullptr, false);
  // This rejection is the expected result of a force that has not been confirmed yet.
  if (text_or(*json, "hint", "") == kForceConfirmationHint) return kCliOk;
  if (response->status != 200) return report_http_error(cli, *response, *json);
  if (json->is_discarded()) {
    print_error(cli, "NO_ANSWER", "the response is not valid JSON",
                "Check that --http-port is the HTTP port of a VorDB node.", "unknown");
    return kCliUnknown;
  }
  return kCliOk;
}

void declare_cluster_commands(CLI::App& app, Cli& cli) {
  add_show(app, cli, "status", "Show the status of the node", "GET", "/status");
  CLI::App* recorder = app.add_subcommand("recorder", "Manage the flight recorder");
  recorder->require_subcommand(1);
  recorder->fallthrough();
  add_show(*recorder, cli, "keep", "Save the node's current flight recording", "POST",
           "/admin/keep-recording");
  CLI::App* cluster = app.add_subcommand("cluster", "Manage cluster membership");
  cluster->require_subcommand(1);
  cluster->fallthrough();
  declare_cluster_operations(*cluster, cli);
  // The commands so far also have top-level aliases, which an empty group hides from --help.
  declare_cluster_operations(app, cli);
  for (const CLI::App* command : cluster->get_subcommands({}))
    app.get_subcommand(command->get_name())->group("");
  // These two have no aliases: at the top level, their names are set commands.
  add_removal(*cluster, cli, "remove", "Remove a failed member and shrink the cluster");
  add_show(*cluster, cli, "members", "List the members of the cluster", "GET", "/admin/members",
           print_members);
}

}  // namespace vordb::server
