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
struct Site {
  explicit Site(size_t nodes, std::vector<std::string> flags = {}) {
    REQUIRE(io::create_file(file("admin"), io::new_secret(), 0600).ok());
    flags.insert(flags.end(), {"--admin_secret_file", file("admin"), "--ring_size", "16"});
    for (size_t number = 1; number <= nodes; ++number) {
      cluster.add_node().connect_with(options("admin"));
      cluster.node(number).start(flags);
      if (number > 1) cluster.join(number, 1);
    }
  }
  std::string file(const std::string& user) const { return cluster.folder() + "/" + user; }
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

struct CommandRight {
  std::string right;  // empty if no right is required
  std::string arguments;
};

// A `cluster` command that has a hidden top-level alias is listed, and run, under that alias.
const std::map<std::string, CommandRight> kCommands = {{"get", {"read", " k"}},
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
                                                       {"bucket delete", {"buckets", " b"}},
                                                       {"bucket show", {"any", " b"}},
                                                       {"bucket list", {"", ""}},
                                                       {"status", {"monitor", ""}},
                                                       {"ring", {"monitor", ""}},
                                                       {"handoff", {"monitor", ""}},
                                                       {"repair", {"monitor", ""}},
                                                       {"plan", {"monitor", " join n"}},
                                                       {"cluster members", {"monitor", ""}},
                                                       {"join", {"admin", " 127.0.0.1:1"}},
                                                       {"leave", {"admin", ""}},
                                                       {"down", {"admin", " n"}},
                                                       {"replace", {"admin", " n"}},
                                                       {"cluster remove", {"admin", " n"}},
                                                       {"force", {"admin", " --yes"}},
                                                       {"full-sync", {"admin", ""}},
                                                       {"user list", {"admin", ""}},
                                                       {"user create", {"admin", " u"}},
                                                       {"user grant", {"admin", " u monitor"}},
                                                       {"user revoke", {"admin", " u monitor"}},
                                                       {"user rotate", {"admin", " u"}},
                                                       {"user delete", {"admin", " u"}},
                                                       {"ping", {"", ""}},
                                                       {"secret", {"", ""}},
                                                       {"cert create", {"", " --help"}},
                                                       {"cert show", {"", " --help"}}};

void check_listed(const CLI::App& command, const std::string& before) {
  const std::string name = before + command.get_name();
  for (const CLI::App* below : command.get_subcommands({})) check_listed(*below, name + " ");
  const bool listed =
      kCommands.contains(name) || (before == "cluster " && kCommands.contains(command.get_name()));
  CHECK_MESSAGE((listed || !command.get_subcommands({}).empty()),
                name << " is missing from kCommands");
}

}  // namespace

TEST_CASE("users: each vordb-cli command requires exactly its listed right") {
  CLI::App app;
  Cli cli{std::cin, std::cout, std::cerr};
  declare_commands(app, cli);
  for (const CLI::App* command : app.get_subcommands({})) check_listed(*command, "");

  Site site(1);
  for (const std::string grant : {"", "read:*", "write:*", "buckets:*", "monitor", "admin"}) {
    const std::string right = grant.substr(0, grant.find(':'));
    site.create("may-" + right, grant.empty() ? "" : " --grant " + grant);
    for (const auto& [command, needs] : kCommands) {
      const ProgramResult result = site.run("may-" + right, command + needs.arguments);
      const bool allowed = needs.right.empty() || needs.right == right || right == "admin" ||
                           (needs.right == "any" && !right.empty());
      const std::string what = fmt::format("{} with {}: {}", command, grant, result.err);
      CHECK_MESSAGE(has(result.err, "lacks the right") == !allowed, what);
      CHECK_MESSAGE(result.exit_status != kCliUsage, what);
    }
  }
}

TEST_CASE("users: a user is created, changed and deleted in a cluster with an unreachable node") {
  Site site(3, {"--ring_gossip_interval_ms", "1000"});
  site.cluster.settle({1, 2, 3});
  REQUIRE(site.run("admin", "bucket create carts").exit_status == 0);
  site.create("shop", " --grant read,write:cart*");
  CHECK(site.run("shop", "put k v --bucket carts --w 3", 2).exit_status == 0);
  CHECK(has(site.run("shop", "get k --bucket absent", 2).err, "user grant NAME read:absent"));
  CHECK(site.run("admin", "user revoke shop write:cart*", 3).exit_status == 0);
  CHECK(has(site.run("admin", "user list").out, " read:cart*"));
  CHECK(has(site.run("shop", "put k w --bucket carts", 2).err, "FORBIDDEN"));

  io::FrameClient with_old = site.connect("shop", 2);
  const std::string next = site.run("admin", "user rotate shop").out;
  CHECK(site.run("shop", "get k --bucket carts", 2).out == "v\n");
  CHECK(site.run("admin", "user rotate shop --finish").exit_status == 0);
  CHECK(gets_closed(with_old));
  CHECK(has(site.run("shop", "get k --bucket carts", 2).err, "UNAUTHENTICATED"));
  std::ofstream(site.file("shop")) << next;

  io::FrameClient near = site.connect("shop", 2), far = site.connect("shop", 3);
  site.cluster.node(3).signal(SIGSTOP);
  const ProgramResult deleted = site.run("admin", "user delete shop");
  CHECK(deleted.exit_status == 0);
  CHECK(deleted.err.starts_with("node3 has not confirmed this change"));
  CHECK(gets_closed(near));
  site.cluster.node(3).signal(SIGCONT);
  CHECK(gets_closed(far));
}

TEST_CASE(
    "users: the admin secret is reloaded from its file, and the audit log contains no secret or "
    "key") {
  Site site(1, {"--log_format", "json", "--log_level", "error"});
  NodeProcess& node = site.cluster.node(1);
  site.create("shop", " --grant buckets:b");
  CHECK(site.run("shop", "bucket create b").exit_status == 0);
  CHECK(site.run("shop", "put my-key my-value --bucket b").exit_status == kCliRefused);
  io::FrameClient with_old = site.connect("admin");
  std::ofstream(site.file("admin")) << io::new_secret();
  node.reload(R"("action":"load")");
  CHECK(node.http("GET", "/status").status == 401);
  CHECK(gets_closed(with_old));
  CHECK(site.run("admin", "status").exit_status == 0);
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
  CHECK(!has(log, "my-"));
  CHECK(!has(log, site.options("shop").credentials->secret));
}

TEST_CASE(
    "users: unauthenticated clients cannot flood the log, and cross-site requests are logged") {
  using namespace io::testing;
  Site site(1);
  NodeProcess& node = site.cluster.node(1);
  const auto send = [](uint16_t port, const std::string& bytes) {
    RawClient stranger(port);
    stranger.send(bytes);
    stranger.shut_sending();
    stranger.read_to_end();
  };
  pb::Request create;
  create.mutable_create_bucket()->mutable_config()->set_type("x");
  std::string no_utf8 = create.SerializeAsString();
  no_utf8.back() = '\xff';
  for (int i = 0; i < 200; ++i) {
    send(node.http_port(), request("POST", "/admin/force", "", "Origin: http://evil.example\r\n"));
    send(node.tcp_port(), frame(no_utf8) + get_frame(1, "") + get_frame(2, "k"));
    RawClient(node.cluster_port()).send(std::string(40, 'x'));
  }
  node.reload("SIGHUP");
  const std::string log = node.log();
  CHECK(has(log, "cross_site"));
  CHECK_MESSAGE(std::count(log.begin(), log.end(), '\n') < 150, log.substr(0, 2000));
}

TEST_CASE("users: vordb-cli uses the admin secret from a node's settings only for the local host") {
  Site site(1);
  const std::string settings = site.file("vordb.toml");
  std::ofstream(settings) << fmt::format("admin_secret_file = '{}'\nhttp_port = {}\n",
                                         site.file("admin"), site.cluster.node(1).http_port());
  CHECK(run_program("vordb-cli", {"status"}, {{"VORDB_CONFIG", settings}}).exit_status == 0);
  CHECK(run_program("vordb-cli", {"--user", "", "status"}, {{"VORDB_CONFIG", settings}})
            .exit_status == kCliUsage);
  // 127.1 reaches the same node but is not recognized as local, so it represents a remote host.
  const ProgramResult elsewhere = run_program(
      "vordb-cli", {"status", "--http-port", std::to_string(site.cluster.node(1).http_port())},
      {{"VORDB_CONFIG", settings}, {"VORDB_HOST", "127.1"}});
  CHECK(has(elsewhere.err, "authentication required"));
}

TEST_CASE("users: the audit log shows the resulting grants") {
  Site site(1);
  site.create("shop", " --grant write:carts");
  std::string command = "user grant shop";
  for (int i = 0; i < 400; ++i) command += " read:carts";
  REQUIRE(site.run("admin", command + " admin").exit_status == 0);
  site.cluster.node(1).reload("SIGHUP");
  CHECK(has(site.cluster.node(1).log(), R"("grants":["admin","read,write:carts"])"));
}

TEST_CASE("users: a revocation names the grant through which access remains") {
  Site site(1);
  const auto revoke = [&](const std::string& grant, const std::string& kept) {
    site.run("admin", "user delete shop");
    site.run("admin", "user create shop --grant " + grant + " --grant " + kept);
    const ProgramResult result = site.run("admin", "user revoke shop " + grant);
    CHECK(result.exit_status == 0);
    return result.err;
  };
  CHECK(has(revoke("read:carts", "read:cart*"), "grant read:cart* of user shop"));
  CHECK(has(revoke("read:c*", "read:carts"), "grant read:carts of user shop"));
  CHECK(has(revoke("monitor", "admin"), "grant admin of user shop"));
  CHECK(revoke("read:carts", "write:cart*") == "");
  CHECK(revoke("read:carts", "read:cart") == "");
  site.run("admin", "user create anonymous --grant read:*");
  CHECK(has(revoke("read:carts", "monitor"), "grant read:* of user anonymous"));
  CHECK(has(site.run("admin", "user delete shop").err, "grant read:* of user anonymous"));
}

TEST_CASE("users: a bucket name cannot widen the grant that a hint suggests") {
  Site site(1);
  site.create("shop", "");
  for (const std::string name : {"*", "x\tadmin", "$(id)"})
    CHECK(has(site.run("shop", "get k --bucket " + name).err, "NAME read:BUCKET\n"));
}

TEST_CASE("users: a vordb.toml that another user controls is not read implicitly") {
  Site site(1);
  const std::string settings = site.file("vordb.toml");
  std::ofstream(settings) << "admin_secret_file = 'admin'\n";
  REQUIRE(chmod(settings.c_str(), 0644) == 0);
  const std::string run_there = "cd " + site.cluster.folder() + " && \"$0\" ";
  const std::string status =
      run_there + fmt::format("status --http-port {}", site.cluster.node(1).http_port());
  CHECK(run_in_shell("vordb-cli", status).exit_status == 0);
  SUBCASE("world-writable") { REQUIRE(chmod(settings.c_str(), 0666) == 0); }
  if (geteuid() == 0) {
    SUBCASE("another owner") { REQUIRE(chown(settings.c_str(), 1, 1) == 0); }
  }
  const ProgramResult ignored = run_in_shell("vordb-cli", status);
  CHECK(has(ignored.err, "vordb.toml was not loaded"));
  CHECK(has(ignored.err, "authentication required"));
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
