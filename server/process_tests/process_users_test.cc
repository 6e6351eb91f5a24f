// Tests authentication and authorization on real nodes, mostly through vordb-cli.
#include <doctest/doctest.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <csignal>
#include <fstream>
#include <iostream>
#include <nlohmann/json.hpp>

#include "absl/strings/str_split.h"
#include "io/access/secret_file.h"
#include "io/testing/frame_fixture.h"
#include "io/testing/http_fixture.h"
#include "proto/client.pb.h"
#include "server/cli/cli.h"
#include "server/process_tests/cluster_harness.h"

namespace vordb::server::process_users_test {
namespace {

using nlohmann::json;

// A cluster that requires authentication. Each user's secret is in a file named after the user.
struct AuthCluster {
  explicit AuthCluster(size_t nodes, std::vector<std::string> flags = {}) {
    REQUIRE(io::create_file(file("admin"), io::new_secret(), 0600).ok());
    flags.insert(flags.end(), {"--admin_secret_file", file("admin"), "--ring_size", "16"});
    for (size_t number = 1; number <= nodes; ++number) {
      cluster.add_node().set_client_options(options("admin"));
      cluster.node(number).start(flags);
      if (number > 1) cluster.join(number, 1);
    }
  }
  std::string file(const std::string& user) const { return cluster.directory() + "/" + user; }
  io::ClientOptions options(const std::string& user) const {
    return {.credentials = Credentials{user, io::read_secrets(file(user)).value().front()}};
  }
  ProgramResult run(const std::string& user, const std::string& command, size_t number = 1) {
    return cluster.node(number).cli(absl::StrSplit(
        fmt::format("--user {} --secret-file {} {}", user, file(user), command), ' '));
  }
  void create(const std::string& user, const std::string& grants) {
    const ProgramResult created = run("admin", "user create " + user + grants);
    REQUIRE_MESSAGE(created.exit_status == 0, created.err);
    REQUIRE(io::create_file(file(user), created.out, 0600).ok());
  }
  io::FrameClient connect(const std::string& user, size_t number = 1) {
    return io::FrameClient::connect("127.0.0.1", cluster.node(number).tcp_port(), 15000,
                                    options(user))
        .value();
  }

  Cluster cluster{0};
};

bool gets_closed(io::FrameClient& client) {
  pb::Response response;
  return absl::IsUnavailable(client.receive(&response));
}

struct CommandPermission {
  std::string permission;  // empty if no permission is required
  std::string arguments;
};

// A `cluster` command that has a hidden top-level alias is listed, and run, under that alias.
const std::map<std::string, CommandPermission> kCommands = {
    {"dump", {"read", ""}},
    {"load", {"", " --check /dev/null"}},  // a real load needs several permissions
    {"import-redis", {"", " --help"}},     // the same as a load
    {"get", {"read", " k"}},
    {"members", {"read", " k"}},
    {"contains", {"read", " k e"}},
    {"value", {"read", " k"}},
    {"keys", {"read", " b"}},
    {"put", {"write", " k v"}},
    {"delete", {"write", " k"}},
    {"add", {"write", " k e"}},
    {"remove", {"write", " k e"}},
    {"incr", {"write", " k"}},
    {"decr", {"write", " k"}},
    {"bucket create", {"buckets", " b"}},
    {"bucket delete", {"buckets", " b --yes"}},
    {"bucket show", {"any", " b"}},
    {"bucket list", {"", ""}},
    {"status", {"monitor", ""}},
    {"check", {"monitor", ""}},
    {"ring", {"monitor", ""}},
    {"handoff", {"monitor", ""}},
    {"repair", {"monitor", ""}},
    {"plan", {"monitor", " join n"}},
    {"cluster members", {"monitor", ""}},
    {"join", {"admin", " 127.0.0.1:1"}},
    {"leave", {"admin", " --yes"}},
    {"down", {"admin", " n"}},
    {"replace", {"admin", " n --yes"}},
    {"cluster remove", {"admin", " n --yes"}},
    {"force", {"admin", " --yes"}},
    {"full-sync", {"admin", ""}},
    {"bucket update", {"buckets", " b --r 1"}},
    {"usage", {"monitor", ""}},
    {"slowlog", {"monitor", ""}},
    {"hotkeys", {"monitor", ""}},
    {"bigkeys", {"monitor", ""}},
    {"client list", {"monitor", ""}},
    {"client close", {"admin", " 999999"}},
    {"drain", {"admin", " --cancel"}},
    {"compact", {"admin", ""}},
    {"scrub start", {"admin", ""}},
    {"scrub status", {"monitor", ""}},
    {"recorder keep", {"admin", ""}},
    {"user list", {"admin", ""}},
    {"user create", {"admin", " u"}},
    {"user grant", {"admin", " u monitor"}},
    {"user revoke", {"admin", " u monitor"}},
    {"user rotate", {"admin", " u"}},
    {"user delete", {"admin", " u --yes"}},
    {"ping", {"", ""}},
    {"secret", {"", ""}},
    {"cert create", {"", " --help"}},
    {"cert show", {"", " --help"}}};

void check_listed(const CLI::App& command, const std::string& prefix) {
  if (command.get_name().empty()) return;  // a group of options
  const std::string name = prefix + command.get_name();
  for (const CLI::App* subcommand : command.get_subcommands({}))
    check_listed(*subcommand, name + " ");
  const bool listed =
      kCommands.contains(name) || (prefix == "cluster " && kCommands.contains(command.get_name()));
  CHECK_MESSAGE((listed || !command.get_subcommands({}).empty()),
                name << " is missing from kCommands");
}

}  // namespace

TEST_CASE("users: each vordb-cli command requires exactly its listed permission" *
          doctest::test_suite("long")) {
  CLI::App app;
  Cli cli{std::cin, std::cout, std::cerr};
  declare_commands(app, cli);
  for (const CLI::App* command : app.get_subcommands({})) check_listed(*command, "");

  AuthCluster auth(1);
  for (const std::string grant : {"", "read:*", "write:*", "buckets:*", "monitor", "admin"}) {
    const std::string permission = grant.substr(0, grant.find(':'));
    auth.create("may-" + permission, grant.empty() ? "" : " --grant " + grant);
    for (const auto& [command, required] : kCommands) {
      const ProgramResult result = auth.run("may-" + permission, command + required.arguments);
      const bool allowed = required.permission.empty() || required.permission == permission ||
                           permission == "admin" ||
                           (required.permission == "any" && !permission.empty());
      const std::string description = fmt::format("{} with {}: {}", command, grant, result.err);
      CHECK_MESSAGE(has_substring(result.err, "lacks the permission") == !allowed, description);
      CHECK_MESSAGE(result.exit_status != kCliUsage, description);
    }
  }
}

TEST_CASE("users: a user is created, changed and deleted in a cluster with an unreachable node" *
          doctest::test_suite("long")) {
  AuthCluster auth(3, {"--ring_gossip_interval_ms", "1000"});
  auth.cluster.wait_until_stable({1, 2, 3});
  REQUIRE(auth.run("admin", "bucket create carts").exit_status == 0);
  auth.create("shop", " --grant read,write:cart*");
  CHECK(auth.run("shop", "put k v --bucket carts --w 3", 2).exit_status == 0);
  CHECK(has_substring(auth.run("shop", "get k --bucket absent", 2).err,
                      "user grant NAME read:absent"));
  CHECK(auth.run("admin", "user revoke shop write:cart*", 3).exit_status == 0);
  CHECK(has_substring(auth.run("admin", "user list").out, " read:cart*"));
  CHECK(has_substring(auth.run("shop", "put k w --bucket carts", 2).err, "FORBIDDEN"));

  io::FrameClient old_session = auth.connect("shop", 2);
  const std::string next = auth.run("admin", "user rotate shop").out;
  CHECK(auth.run("shop", "get k --bucket carts", 2).out == "v\n");
  CHECK(auth.run("admin", "user rotate shop --finish --yes").exit_status == 0);
  CHECK(gets_closed(old_session));
  CHECK(has_substring(auth.run("shop", "get k --bucket carts", 2).err, "UNAUTHENTICATED"));
  std::ofstream(auth.file("shop")) << next;

  io::FrameClient on_live_node = auth.connect("shop", 2), on_paused_node = auth.connect("shop", 3);
  auth.cluster.node(3).signal(SIGSTOP);
  const ProgramResult deleted = auth.run("admin", "user delete shop --yes");
  CHECK(deleted.exit_status == kCliIncomplete);
  CHECK(deleted.err.starts_with("node3 has not confirmed this change"));
  CHECK(gets_closed(on_live_node));
  auth.cluster.node(3).signal(SIGCONT);
  CHECK(gets_closed(on_paused_node));
}

TEST_CASE(
    "users: the admin secret is reloaded from its file, and the audit log contains no secret or "
    "key") {
  AuthCluster auth(1, {"--log_format", "json", "--log_level", "error"});
  NodeProcess& node = auth.cluster.node(1);
  auth.create("shop", " --grant buckets:b");
  CHECK(auth.run("shop", "bucket create b").exit_status == 0);
  CHECK(auth.run("shop", "put my-key my-value --bucket b").exit_status == kCliRejected);
  io::FrameClient old_session = auth.connect("admin");
  std::ofstream(auth.file("admin")) << io::new_secret();
  node.reload(R"("action":"load")");
  CHECK(node.http("GET", "/status").status == 401);
  CHECK(gets_closed(old_session));
  CHECK(auth.run("admin", "status").exit_status == 0);
  node.kill_hard();

  std::set<std::vector<std::string>> lines;
  const std::string log = node.log();
  for (const auto text : absl::StrSplit(log, '\n', absl::SkipEmpty())) {
    const json line = json::parse(text);
    if (line.value("audit", false))
      lines.insert({line.value("user", ""), line.value("action", ""), line.value("object", ""),
                    line.value("outcome", "")});
  }
  CHECK(lines.contains({"admin", "admin/users/create", "shop buckets:b", "ok"}));
  CHECK(lines.contains({"shop", "create_bucket", "b", "ok"}));
  CHECK(lines.contains({"shop", "put", "b", "forbidden"}));
  CHECK(!has_substring(log, "my-"));
  CHECK(!has_substring(log, auth.options("shop").credentials->secret));
}

TEST_CASE(
    "users: unauthenticated clients cannot flood the log, and cross-site requests are logged") {
  using namespace io::testing;
  AuthCluster auth(1);
  NodeProcess& node = auth.cluster.node(1);
  const auto send = [](uint16_t port, const std::string& bytes) {
    RawClient client(port);
    client.send(bytes);
    client.shutdown_write();
    client.read_to_end();
  };
  pb::Request create;
  create.mutable_create_bucket()->mutable_config()->set_type("x");
  std::string invalid_utf8 = create.SerializeAsString();
  invalid_utf8.back() = '\xff';
  for (int i = 0; i < 200; ++i) {
    send(node.http_port(), request("POST", "/admin/force", "", "Origin: http://evil.example\r\n"));
    send(node.tcp_port(), frame(invalid_utf8) + get_frame(1, "") + get_frame(2, "k"));
    RawClient(node.cluster_port()).send(std::string(40, 'x'));
  }
  node.reload("SIGHUP");
  const std::string log = node.log();
  CHECK(has_substring(log, "cross_site"));
  CHECK_MESSAGE(std::count(log.begin(), log.end(), '\n') < 150, log.substr(0, 2000));
}

TEST_CASE("users: vordb-cli uses the admin secret from a node's settings only for the local host") {
  AuthCluster auth(1);
  const std::string settings = auth.file("vordb.toml");
  std::ofstream(settings) << fmt::format("admin_secret_file = '{}'\nhttp_port = {}\n",
                                         auth.file("admin"), auth.cluster.node(1).http_port());
  CHECK(run_program("vordb-cli", {"status"}, {{"VORDB_CONFIG", settings}}).exit_status == 0);
  CHECK(run_program("vordb-cli", {"--user", "", "status"}, {{"VORDB_CONFIG", settings}})
            .exit_status == kCliUsage);
  // 127.1 reaches the same node but is not recognized as local, so it represents a remote host.
  const ProgramResult remote = run_program(
      "vordb-cli", {"status", "--http-port", std::to_string(auth.cluster.node(1).http_port())},
      {{"VORDB_CONFIG", settings}, {"VORDB_HOST", "127.1"}});
  CHECK(has_substring(remote.err, "authentication required"));
}

TEST_CASE("users: the audit log shows the resulting grants") {
  AuthCluster auth(1);
  auth.create("shop", " --grant write:carts");
  std::string command = "user grant shop";
  for (int i = 0; i < 400; ++i) command += " read:carts";
  REQUIRE(auth.run("admin", command + " admin").exit_status == 0);
  auth.cluster.node(1).reload("SIGHUP");
  CHECK(has_substring(auth.cluster.node(1).log(), R"("grants":["admin","read,write:carts"])"));
}

TEST_CASE("users: a revocation names the grant through which access remains") {
  AuthCluster auth(1);
  const auto revoke = [&](const std::string& grant, const std::string& kept) {
    auth.run("admin", "user delete shop --yes");
    auth.run("admin", "user create shop --grant " + grant + " --grant " + kept);
    const ProgramResult result = auth.run("admin", "user revoke shop " + grant);
    CHECK(result.exit_status == 0);
    return result.err;
  };
  CHECK(has_substring(revoke("read:carts", "read:cart*"), "grant read:cart* of user shop"));
  CHECK(has_substring(revoke("read:c*", "read:carts"), "grant read:carts of user shop"));
  CHECK(has_substring(revoke("monitor", "admin"), "grant admin of user shop"));
  CHECK(revoke("read:carts", "write:cart*") == "");
  CHECK(revoke("read:carts", "read:cart") == "");
  auth.run("admin", "user create anonymous --grant read:*");
  CHECK(has_substring(revoke("read:carts", "monitor"), "grant read:* of user anonymous"));
  CHECK(has_substring(auth.run("admin", "user delete shop --yes").err,
                      "grant read:* of user anonymous"));
}

TEST_CASE("users: a bucket name cannot widen the grant that a hint suggests") {
  AuthCluster auth(1);
  auth.create("shop", "");
  for (const std::string name : {"*", "x\tadmin", "$(id)"})
    CHECK(has_substring(auth.run("shop", "get k --bucket " + name).err, "NAME read:BUCKET\n"));
}

TEST_CASE("users: a vordb.toml that another user controls is not read implicitly") {
  AuthCluster auth(1);
  const std::string settings = auth.file("vordb.toml");
  std::ofstream(settings) << "admin_secret_file = 'admin'\n";
  REQUIRE(chmod(settings.c_str(), 0644) == 0);
  const std::string run_there = "cd " + auth.cluster.directory() + " && \"$0\" ";
  const std::string status =
      run_there + fmt::format("status --http-port {}", auth.cluster.node(1).http_port());
  CHECK(run_in_shell("vordb-cli", status).exit_status == 0);
  SUBCASE("world-writable") { REQUIRE(chmod(settings.c_str(), 0666) == 0); }
  if (geteuid() == 0) {
    SUBCASE("another owner") { REQUIRE(chown(settings.c_str(), 1, 1) == 0); }
  }
  const ProgramResult ignored = run_in_shell("vordb-cli", status);
  CHECK(has_substring(ignored.err, "vordb.toml was not loaded"));
  CHECK(has_substring(ignored.err, "authentication required"));
  CHECK(run_in_shell("vordb", run_there + "--print-config").exit_status == 2);
  CHECK(run_in_shell("vordb-cli", status, {{"VORDB_CONFIG", settings}}).exit_status == 0);
}

TEST_CASE("users: vordb-cli sends no implicit or unencrypted secret to another machine") {
  const TempDir dir;
  const std::string secret = dir.path() + "/secret", settings = dir.path() + "/vordb.toml";
  REQUIRE(io::create_file(secret, io::new_secret(), 0600).ok());
  // A TCP connection to a multicast address fails without sending a packet.
  std::ofstream(settings) << fmt::format("host = '224.0.0.1'\nadmin_secret_file = '{}'", secret);
  for (const char* command : {"ping", "status"}) {
    const auto with_flag = [&](const char* flag) {
      return run_program("vordb-cli",
                         {"--host", "224.0.0.1", "--secret-file", secret, flag, command})
          .exit_status;
    };
    CHECK(with_flag("--json") == kCliUsage);
    CHECK(with_flag("--allow-plaintext") == kCliUnreachable);
    CHECK(with_flag("--tls") == kCliUnreachable);
    for (const char* flag : {"--json", "--tls", "--allow-plaintext"})
      CHECK(run_program("vordb-cli", {flag, command}, {{"VORDB_CONFIG", settings}}).exit_status ==
            kCliUsage);
  }
}

}  // namespace vordb::server::process_users_test
