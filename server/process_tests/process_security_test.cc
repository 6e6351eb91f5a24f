// Tests security on real nodes: enabling it under load, mismatched cluster secrets, and startup
// configurations that would expose an unprotected node.
#include <doctest/doctest.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <csignal>
#include <fstream>
#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "io/access/secret_file.h"
#include "io/peer/peer_security.h"
#include "server/process_tests/cluster_harness.h"

namespace vordb::server::process_security_test {
namespace {

using nlohmann::json;

void write_secrets(const std::string& path, const std::string& text) {
  std::ofstream(path + ".new") << text;
  REQUIRE(chmod((path + ".new").c_str(), 0600) == 0);
  std::filesystem::rename(path + ".new", path);
}

// Whether the members are fully connected and all links (or none, if not `encrypted`) use TLS.
bool is_fully_connected(Cluster& cluster, bool encrypted) {
  for (size_t number = 1; number <= cluster.size(); ++number) {
    const json response = json::parse(cluster.node(number).http("GET", "/admin/members").body);
    if (response["members"].size() != cluster.size()) return false;
    for (const json& member : response["members"]) {
      if (member["connected"] != true || member["encrypted"] != encrypted) return false;
    }
    const std::string metrics = cluster.node(number).http("GET", "/metrics").body;
    if (encrypted && !has_substring(metrics, "vordb_plain_links 0")) return false;
  }
  return true;
}

}  // namespace

TEST_CASE(
    "security: a cluster enables security, rotates its secret and disables it again while "
    "serving" *
    doctest::test_suite("long")) {
  const std::vector<size_t> all = {1, 2, 3};
  Cluster cluster(3, {"--ring_size", "32"});
  const std::string dir = cluster.directory() + "/";
  const std::string old_secret = io::new_secret(), new_secret = io::new_secret(),
                    admin = io::new_secret();
  write_secrets(dir + "cluster", old_secret);
  write_secrets(dir + "admin", admin);
  REQUIRE(cluster.node(1).cli({"cert", "create", dir, "127.0.0.1"}).exit_status == 0);
  REQUIRE(
      cluster.node(1).cli({"user", "create", "anonymous", "--grant", "read,write:*"}).exit_status ==
      0);
  const io::ClientOptions with_tls{io::TrustOptions{.ca_file = dir + "ca.crt"},
                                   Credentials{"admin", admin}};
  const std::vector<std::string> secured = {
      "--cluster_secret_file", dir + "cluster",  "--admin_secret_file", dir + "admin",
      "--tls_cert_file",       dir + "node.crt", "--tls_key_file",      dir + "node.key"};
  std::vector<std::string> transitional = secured;
  transitional.emplace_back("--accept_plaintext");

  // Checks that each node accepts a W=3 write from a client with these options.
  const auto all_serve = [&](const io::ClientOptions& client) {
    return std::all_of(all.begin(), all.end(), [&](size_t number) {
      return poll_until(30000, [&] {
        const auto response = io::http_call("127.0.0.1", cluster.node(number).http_port(), "PUT",
                                            "/kv/k?w=3", R"({"value":"v"})", 15000, client);
        return response.ok() && response->status == 200;
      });
    });
  };
  const auto restart_all = [&](const std::vector<std::string>& flags,
                               const io::ClientOptions& client) {
    for (const size_t number : all) {
      cluster.node(number).signal(SIGTERM);
      CHECK(cluster.node(number).wait() == 0);
      cluster.node(number).set_client_options(flags.empty() ? io::ClientOptions{} : with_tls);
      cluster.node(number).start(flags);
      REQUIRE(all_serve(client));
    }
  };
  const auto members_output_has = [&](const std::string& text) {
    return poll_until(30000, [&] {
      return has_substring(cluster.node(1)
                               .cli({"--ca-file", dir + "ca.crt", "--secret-file", dir + "admin",
                                     "cluster", "members"})
                               .out,
                           text);
    });
  };

  LoadGenerator before(cluster, all, "before");
  restart_all(transitional, {});
  CHECK(members_output_has("0 peer, 1 client"));
  LoadGenerator encrypted(cluster, all, "encrypted", with_tls);
  before.stop();
  CHECK(members_output_has("on this node: none"));
  restart_all(secured, with_tls);

  for (const std::string& text : {absl::StrCat(old_secret, "\n", new_secret),
                                  absl::StrCat(new_secret, "\n", old_secret), new_secret}) {
    write_secrets(dir + "cluster", text);
    for (const size_t number : all) cluster.node(number).reload("accepted cluster secrets");
    CHECK(all_serve(with_tls));
  }
  CHECK(has_substring(cluster.node(1).log(), io::cluster_key(old_secret).name + " was revoked"));
  CHECK(poll_until(30000, [&] { return is_fully_connected(cluster, true); }));

  restart_all(transitional, with_tls);
  LoadGenerator after(cluster, all, "after");
  encrypted.stop();
  restart_all({}, {});
  CHECK(poll_until(30000, [&] { return is_fully_connected(cluster, false); }));
  after.stop();
  for (const LoadGenerator* load : {&before, &encrypted, &after}) {
    CHECK(load->acknowledged_writes() > 0);
    check_ledger(cluster, all, load->ledger());
  }
}

TEST_CASE(
    "security: nodes with a secret bootstrap a cluster from seeds that use other host names") {
  Cluster cluster(0);
  const std::string path = cluster.directory() + "/secret";
  write_secrets(path, io::new_secret());
  NodeProcess &first = cluster.add_node(), &second = cluster.add_node();
  const std::string seeds =
      fmt::format("localhost:{},localhost:{}", first.cluster_port(), second.cluster_port());
  for (NodeProcess* node : {&first, &second})
    node->start({"--cluster_secret_file", path, "--seed_nodes", seeds});
  cluster.wait_until_stable({1, 2});
}

TEST_CASE("security: a node starts unprotected on a public address only if insecure is set") {
  TempDir dir;
  // More shards than CPUs would add a warning to the log.
  NodeProcess node(dir.path() + "/data", {"--shards", "1"});
  const std::vector<std::string> exposed = {"--host", "0.0.0.0", "--advertise", "127.0.0.1"};
  const auto fails_to_start = [&](const std::vector<std::string>& flags) {
    node.kill_hard();
    node.launch(flags);
    return node.wait() == 2;
  };
  REQUIRE(fails_to_start(exposed));
  const std::string line = node.log();
  CHECK(line.find('\n') == line.size() - 1);
  CHECK(has_substring(line, "tls_key_file (vordb-cli cert create tls 127.0.0.1)"));
  CHECK(!std::filesystem::exists(node.data_dir()));
  node.start();
  CHECK(!has_substring(node.http("GET", "/status").body, "insecure"));
  CHECK(node.http("PUT", "/kv/k", R"({"value":"v"})").status == 200);
  CHECK(fails_to_start(exposed));

  node.start({"--host", "0.0.0.0", "--advertise", "127.0.0.1", "--insecure"});
  CHECK(has_substring(node.http("GET", "/status").body,
                      R"("insecure":["cluster_secret","tls","users"])"));
  CHECK(has_substring(node.http("GET", "/metrics").body, "\nvordb_insecure 1"));
  CHECK(node.http("GET", "/kv/k").status == 200);
  CHECK(has_substring(node.log(), "it is not fully secured: set cluster_secret_file"));
}

TEST_CASE(
    "security: a node with a different secret cannot join, and an invalid secret file is "
    "rejected") {
  TempDir dir;
  const std::string path = dir.path() + "/secret";
  write_secrets(path, io::new_secret());
  NodeProcess first(dir.path() + "/first", {"--node_id", "first", "--cluster_secret_file", path});
  first.start();

  const std::string other = dir.path() + "/other";
  write_secrets(other, io::new_secret());
  NodeProcess second(dir.path() + "/second", {"--node_id", "second"});
  second.start({"--cluster_secret_file", other});
  const io::HttpClientResponse rejected =
      second.http("POST", "/admin/join", json{{"seed_node", first.cluster_address()}}.dump());
  CHECK(rejected.status != 200);
  CHECK_MESSAGE(has_substring(rejected.body, "does not accept cluster secret vordb1:"),
                rejected.body);
  CHECK(poll_until(
      5000, [&] { return has_substring(first.log(), "it offered cluster secret vordb1:"); }));

  // A running node keeps its current secrets if the reloaded file is invalid.
  write_secrets(path, "short");
  first.signal(SIGHUP);
  CHECK(poll_until(5000, [&] { return has_substring(first.log(), "line 1 has 5 characters"); }));
  first.signal(SIGTERM);
  CHECK(first.wait() == 0);
  first.launch();
  CHECK(first.wait() == 1);
}

}  // namespace vordb::server::process_security_test
