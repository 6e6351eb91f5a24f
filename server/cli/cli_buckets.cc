// The vordb-cli commands `bucket` and `ping`.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <memory>
#include <ostream>

#include <fmt/format.h>
#include <map>
#include <sstream>

#include "core/api/operations.h"
#include "core/wire/client_convert.h"
#include "proto/client.pb.h"
#include "server/cli/cli.h"
#include "server/cli/cli_json.h"
#include "server/cli/text_table.h"
#include "server/common/printable.h"

namespace vordb::server {
namespace {

int print_buckets(Cli& cli, const pb::BucketsResponse& response) {
  TextTable table(
      {"name", "type", ">ttl (s)", ">replicas", ">write quorum", ">read quorum", "level"});
  for (const pb::BucketConfig& config : response.buckets()) {
    table.add({config.name(), config.type(),
               config.ttl_seconds() == 0 ? "-" : std::to_string(config.ttl_seconds()),
               std::to_string(config.replication_n()), std::to_string(config.write_quorum()),
               std::to_string(config.read_quorum()),
               config.consistency().empty() ? "-" : config.consistency()});
  }
  cli.out << table.to_string();
  return kCliOk;
}

int list_buckets(Cli& cli) {
  pb::Request request;
  pb::Response response;
  request.mutable_list_buckets();
  if (const int status = cli_call(cli, request, &response); status != kCliOk) return status;
  if (!cli.json) return print_buckets(cli, response.buckets());
  Json json = Json::array();
  for (const pb::BucketConfig& config : response.buckets().buckets())
    json.push_back(bucket_json(config));
  return print_json(cli, json);
}

// Returns a copy of the connection options that prints nothing, for optional requests.
Cli quiet_copy(const Cli& cli, std::ostream& discarded) {
  Cli quiet{cli.in, discarded, discarded};
  quiet.host = cli.host;
  quiet.tcp_port = cli.tcp_port;
  quiet.http_port = cli.http_port;
  quiet.timeout_ms = cli.timeout_ms;
  quiet.client = cli.client;
  return quiet;
}

// Returns the bucket's row of /admin/usage, or an empty object if that is not available.
Json find_usage(Cli& cli, const std::string& name) {
  std::ostringstream discarded;
  Cli quiet = quiet_copy(cli, discarded);
  Json usage;
  // The default HTTP port may belong to another cluster than the given TCP port.
  if ((cli.explicitly_set.http_port || !cli.explicitly_set.tcp_port) &&
      cli_http_call(quiet, "GET", "/admin/usage", "", cli.timeout_ms, &usage) == kCliOk) {
    report_gaps(cli, usage);
    for (const Json& bucket : usage.at("buckets")) {
      if (bucket.at("name") == name) return bucket;
    }
  }
  if (!cli.json)
    cli.err << "note: key counts and sizes need --http-port and the permission `monitor`\n";
  return Json::object();
}

void print_usage(Cli& cli, const Json& usage) {
  const uint64_t age_s = usage.value("age_ms", uint64_t{0}) / 1000;
  cli.out << fmt::format("\n{}{} keys, {} per copy{}\n",
                         usage.at("exact").get<bool>() ? "" : "about ",
                         usage.at("keys").get<uint64_t>(), size_text(usage.at("bytes")),
                         age_s == 0 ? "" : fmt::format(", counted up to {} s ago", age_s));
  TextTable table({"node", ">keys", ">size"});
  for (const Json& node : usage.at("nodes"))
    table.add({node.at("node_id").get<std::string>(), node.at("keys").dump(),
               size_text(node.at("bytes"))});
  cli.out << table.to_string();
  if (!usage.contains("pending")) return;
  cli.out << fmt::format("\nA change to write quorum {} and read quorum {} is in progress.\n",
                         usage["pending"].at("write_quorum").dump(),
                         usage["pending"].at("read_quorum").dump());
}

int show_bucket(Cli& cli, const std::string& name) {
  pb::Request request;
  pb::Response response;
  request.mutable_get_bucket()->set_name(name);
  if (const int status = cli_call(cli, request, &response); status != kCliOk) return status;
  if (response.buckets().buckets().empty()) {
    print_error(cli, "NOT_FOUND", "bucket not found", "", "rejected");
    return kCliNotFound;
  }
  Json json = bucket_json(response.buckets().buckets(0));
  const Json usage = find_usage(cli, name);
  for (const auto& [field, value] : usage.items()) {
    if (field != "name") json[field] = value;
  }
  if (cli.json) return print_json(cli, json);
  print_buckets(cli, response.buckets());
  if (usage.contains("keys") && !usage["keys"].is_null()) print_usage(cli, usage);
  return kCliOk;
}

int update_bucket(Cli& cli, const std::string& name, const Json& body) {
  std::string target = "/buckets/";
  for (const char byte : name) target += fmt::format("%{:02X}", uint8_t(byte));
  Json json;
  const int status = cli_http_call(cli, "PATCH", target, body.dump(), kTransferTimeoutMs, &json);
  return status == kCliOk ? print_ok(cli, json) : status;
}

int change_buckets(Cli& cli, const pb::Request& request) {
  pb::Response response;
  if (const int status = cli_call(cli, request, &response); status != kCliOk) return status;
  if (cli.json) return print_json(cli, {{"ok", true}});
  cli.out << "ok\n";
  return kCliOk;
}

// Best effort: the user may lack the permission to list the members.
void warn_of_small_sites(const Cli& cli, const std::string& bucket) {
  std::ostringstream discarded;
  Cli quiet = quiet_copy(cli, discarded);
  pb::Request request;
  pb::Response response;
  request.mutable_get_bucket()->set_name(bucket);
  if (cli_call(quiet, request, &response) != kCliOk || response.buckets().buckets().empty()) return;
  const pb::BucketConfig& config = response.buckets().buckets(0);
  const int64_t quorum = joint(quorums_of(config).write, quorums_of(config).read).count;
  Json json;
  if (quorum < 2 ||
      cli_http_call(quiet, "GET", "/admin/members", "", cli.timeout_ms, &json) != kCliOk)
    return;
  std::map<std::string, int64_t> sizes;
  for (const Json& member : json.value("members", Json::array()))
    sizes[member.value("site", "")] += member.value("status", "") != "removed";
  for (const auto& [site, size] : sizes) {
    if (sizes.size() == 1 || size == 0 || size >= quorum) continue;
    cli.err << fmt::format(
        "warning: the bucket's quorum is {}, but site {} has only {} node{} and rejects such "
        "requests. "
        "Add nodes there, or use zones for quorums across regions.\n",
        quorum, printable(site), size, size == 1 ? "" : "s");
  }
}

int create_bucket(Cli& cli, const pb::Request& request) {
  const int status = change_buckets(cli, request);
  if (status == kCliOk) warn_of_small_sites(cli, request.create_bucket().config().name());
  return status;
}

int delete_bucket(Cli& cli, const std::string& name, bool yes) {
  pb::Request request;
  if (!yes) {
    pb::Response response;
    request.mutable_get_bucket()->set_name(name);
    if (const int status = cli_call(cli, request, &response); status != kCliOk) return status;
    // The node rejects the deletion of a default bucket.
    const bool is_default = std::ranges::any_of(
        kNativeBucketTypes, [&](const BucketTypeRow& row) { return name == row.default_bucket; });
    const std::string warning =
        fmt::format("The bucket {} and all of its keys will be deleted permanently.", name);
    if (!is_default && !confirm_data_loss(cli, false, warning)) return kCliUsage;
  }
  request.mutable_delete_bucket()->set_name(name);
  return change_buckets(cli, request);
}

int ping(Cli& cli) {
  pb::Request request;
  pb::Response response;
  request.mutable_ping();
  const auto start = std::chrono::steady_clock::now();
  if (const int status = cli_call(cli, request, &response); status != kCliOk) return status;
  const double ms =
      std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - start).count();
  if (cli.json) return print_json(cli, {{"ok", true}, {"milliseconds", ms}});
  cli.out << fmt::format("pong in {:.2f} ms, including connection setup\n", ms);
  return kCliOk;
}

void declare_update(CLI::App& bucket, Cli& cli) {
  const auto name = std::make_shared<std::string>();
  const auto body = std::make_shared<Json>(Json::object());
  CLI::App* command = bucket.add_subcommand("update", "Change the quorums or the TTL of a bucket");
  command->add_option("name", *name, "Bucket name")->required();
  const auto add_number = [&](const char* flag, const char* field, int64_t max, const char* help) {
    return command
        ->add_option_function<int64_t>(
            flag, [body, field](int64_t v) { (*body)[field] = v; }, help)
        ->check(CLI::Range(int64_t{0}, max));
  };
  add_number("--ttl", "ttl_seconds", 3153600000,
             "Set the TTL of later writes in seconds; only that of a Redis database can change "
             "from or to 0");
  CLI::Option* w = add_number("--w", "write_quorum", 9, "Set the write quorum");
  CLI::Option* r = add_number("--r", "read_quorum", 9, "Set the read quorum");
  command
      ->add_option_function<std::string>(
          "--consistency", [body](const std::string& v) { (*body)["consistency"] = v; },
          "Set the consistency level: eventual, session, consistent or paranoid")
      ->check(CLI::IsMember(consistency_names()))
      ->excludes(w)
      ->excludes(r);
  command->add_flag_callback(
      "--accept-loss", [body] { (*body)["accept_loss"] = true; },
      "Proceed even if requests may fail for lack of a quorum");
  command->callback([&cli, name, body] {
    cli.action = [&cli, name, body] { return update_bucket(cli, *name, *body); };
  });
}

void declare_create(CLI::App& bucket, Cli& cli) {
  const auto request = std::make_shared<pb::Request>();
  pb::BucketConfig* config = request->mutable_create_bucket()->mutable_config();
  config->set_type(to_string(BucketType::kLww));
  CLI::App* command = bucket.add_subcommand("create", "Create a bucket");
  command
      ->add_option_function<std::string>(
          "name", [config](const std::string& v) { config->set_name(v); }, "Bucket name")
      ->required();
  command
      ->add_option_function<std::string>(
          "--type", [config](const std::string& v) { config->set_type(v); },
          "Set the data type: lww (default), orswot, pn_counter or redis")
      ->check(CLI::IsMember(bucket_type_names()));
  command
      ->add_option_function<int64_t>(
          "--ttl", [config](int64_t v) { config->set_ttl_seconds(v); },
          "Expire keys this many seconds after their last update; 0 = never; default: the node's "
          "default_ttl_seconds. In a Redis database, it applies to keys that are written without a "
          "TTL, and the default is 0")
      ->check(CLI::Range(int64_t{0}, int64_t{3153600000}));
  command
      ->add_option_function<int64_t>(
          "--n", [config](int64_t v) { config->set_replication_n(v); },
          "Set the number of replicas")
      ->check(CLI::Range(1, 9));
  CLI::Option* w = command->add_option_function<int64_t>(
      "--w", [config](int64_t v) { config->set_write_quorum(v); },
      "Set the write quorum: the number of replicas that must persist a write");
  CLI::Option* r = command->add_option_function<int64_t>(
      "--r", [config](int64_t v) { config->set_read_quorum(v); },
      "Set the read quorum: the number of replicas that must respond to a read");
  command
      ->add_option_function<std::string>(
          "--consistency", [config](const std::string& v) { config->set_consistency(v); },
          "Set the consistency level: eventual, session, consistent or paranoid")
      ->check(CLI::IsMember(consistency_names()))
      ->excludes(w->check(CLI::Range(1, 9)))
      ->excludes(r->check(CLI::Range(1, 9)));
  command->callback(
      [&cli, request] { cli.action = [&cli, request] { return create_bucket(cli, *request); }; });
}

}  // namespace

void declare_bucket_commands(CLI::App& app, Cli& cli) {
  CLI::App* command = app.add_subcommand("ping", "Check that the node responds");
  command->callback([&cli] { cli.action = [&cli] { return ping(cli); }; });

  CLI::App* bucket = app.add_subcommand("bucket", "Manage buckets");
  bucket->require_subcommand(1);
  bucket->fallthrough();
  declare_create(*bucket, cli);
  declare_update(*bucket, cli);
  bucket->add_subcommand("list", "List all buckets")->callback([&cli] {
    cli.action = [&cli] { return list_buckets(cli); };
  });
  const auto name = std::make_shared<std::string>();
  command = bucket->add_subcommand("show", "Show the settings and the size of a bucket");
  command->add_option("name", *name, "Bucket name")->required();
  command->callback(
      [&cli, name] { cli.action = [&cli, name] { return show_bucket(cli, *name); }; });
  command = bucket->add_subcommand("delete", "Delete a bucket and all its keys");
  command->add_option("name", *name, "Bucket name")->required();
  const auto yes = std::make_shared<bool>(false);
  declare_yes_flag(*command, *yes);
  command->callback([&cli, name, yes] {
    cli.action = [&cli, name, yes] { return delete_bucket(cli, *name, *yes); };
  });
}

}  // namespace vordb::server
