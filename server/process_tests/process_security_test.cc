// Secrets between real nodes: a cluster that serves all the while gets one, changes it, and goes
// back.
#include <doctest/doctest.h>
#include <sys/stat.h>

#include <csignal>
#include <fstream>
#include <nlohmann/json.hpp>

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

// Every member is connected to every other, and all, or none, of the connections are encrypted.
bool links_are(Cluster& cluster, bool encrypted) {
  for (size_t number = 1; number <= cluster.size(); ++number) {
    const json answer = json::parse(cluster.node(number).http("GET", "/admin/members").body);
    if (answer["members"].size() != cluster.size()) return false;
    for (const json& member : answer["members"]) {
      if (member["connected"] != true || member["encrypted"] != encrypted) return false;
    }
    const std::string metrics = cluster.node(number).http("GET", "/metrics").body;
    if (encrypted && !has(metrics, "vordb_plain_links 0")) return false;
  }
  return true;
}

}  // namespace

TEST_CASE("a cluster gets a secret, changes it and drops it while it serves") {
  Cluster cluster(3, {"--ring_size", "32"});
  Load load(cluster, {1, 2, 3}, "l");
  const std::string path = cluster.folder() + "/cluster.secret";
  const std::string old_secret = io::new_secret() + "\n";
  const std::string new_secret = io::new_secret() + "\n";
  write_secrets(path, old_secret);

  const auto restart_all = [&](const std::vector<std::string>& flags) {
    for (size_t number = 1; number <= 3; ++number) {
      const uint64_t before = load.acknowledged();
      cluster.node(number).signal(SIGTERM);
      CHECK(cluster.node(number).wait() == 0);
      cluster.node(number).start(flags);
      cluster.settle({1, 2, 3});
      CHECK(poll_until(30000, [&] { return load.acknowledged() >= before + 100; }));
    }
  };
  const auto use_secrets = [&](const std::string& text) {
    write_secrets(path, text);
    for (size_t number = 1; number <= 3; ++number) cluster.node(number).signal(SIGHUP);
  };

  restart_all({"--cluster_secret_file", path, "--accept_plaintext"});
  CHECK(poll_until(30000, [&] { return links_are(cluster, true); }));
  restart_all({"--cluster_secret_file", path});
  CHECK(poll_until(30000, [&] { return links_are(cluster, true); }));

  const auto all_say = [&](const std::string& text) {
    return poll_until(10000, [&] {
      for (size_t number = 1; number <= 3; ++number) {
        if (!has(cluster.node(number).log(), text)) return false;
      }
      return true;
    });
  };
  use_secrets(old_secret + new_secret);
  use_secrets(new_secret + old_secret);
  use_secrets(new_secret);
  const auto key = io::cluster_key(new_secret.substr(0, 64));
  CHECK(all_say("cluster secrets known here: " + key.name + "\n"));
  CHECK(poll_until(30000, [&] { return links_are(cluster, true); }));

  restart_all({"--cluster_secret_file", path, "--accept_plaintext"});
  restart_all({});
  CHECK(poll_until(30000, [&] { return links_are(cluster, false); }));
  load.stop();
  check_ledger(cluster, {1, 2, 3}, load.ledger());
}

TEST_CASE("a node with another secret, or a file that is no good, does not get in") {
  TempDir dir;
  const std::string path = dir.path() + "/secret";
  write_secrets(path, io::new_secret());
  NodeProcess first(dir.path() + "/first", {"--node_id", "first", "--cluster_secret_file", path});
  first.start();

  const std::string other = dir.path() + "/other";
  write_secrets(other, io::new_secret());
  NodeProcess second(dir.path() + "/second", {"--node_id", "second"});
  second.start({"--cluster_secret_file", other});
  const io::HttpAnswer refused =
      second.http("POST", "/admin/join", json{{"seed_node", first.cluster_address()}}.dump());
  CHECK(refused.status != 200);
  CHECK_MESSAGE(has(refused.body, "does not accept cluster secret vordb1:"), refused.body);
  CHECK(poll_until(5000, [&] { return has(first.log(), "it shows cluster secret vordb1:"); }));

  // What a running node finds in its file is used only when it is good.
  write_secrets(path, "short");
  first.signal(SIGHUP);
  CHECK(poll_until(5000, [&] { return has(first.log(), "line 1 has 5 characters"); }));
  first.signal(SIGTERM);
  CHECK(first.wait() == 0);
  first.launch();
  CHECK(first.wait() == 1);
}

}  // namespace vordb::server::process_security_test
