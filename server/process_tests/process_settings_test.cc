// Tests settings on real binaries: the defaults of new buckets, and diagnostics for bad settings.
#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "proto/client.pb.h"
#include "server/process_tests/process_harness.h"

namespace vordb::server::process_settings_test {
namespace {

using nlohmann::json;

// Returns the bucket's configuration as reported by the node.
json get_bucket(NodeProcess& node, const std::string& name) {
  const io::HttpClientResponse response = node.http("GET", "/buckets/" + name);
  REQUIRE_MESSAGE(response.status == 200, response.body);
  return json::parse(response.body);
}

void create_over_tcp(NodeProcess& node, const std::string& name, const int64_t* ttl_seconds) {
  pb::Request request;
  pb::Response response;
  pb::BucketConfig* config = request.mutable_create_bucket()->mutable_config();
  config->set_name(name);
  config->set_type("lww");
  if (ttl_seconds) config->set_ttl_seconds(*ttl_seconds);
  io::FrameClient client = node.client();
  REQUIRE(client.call(request, &response).ok());
  REQUIRE_MESSAGE(response.has_ok(), response.ShortDebugString());
}

void create_by_cli(NodeProcess& node, std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), {"bucket", "create"});
  const ProgramResult result =
      run_program("vordb-cli", arguments, {{"VORDB_TCP_PORT", std::to_string(node.tcp_port())}});
  REQUIRE_MESSAGE(result.exit_status == 0, result.err);
}

TEST_CASE("a bucket uses the node's default TTL if none is given, and keeps an explicit 0") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  node.start({"--default_ttl_seconds", "60"});
  REQUIRE(node.http("POST", "/buckets", R"({"name":"http"})").status == 201);
  REQUIRE(node.http("POST", "/buckets", R"({"name":"http0","ttl_seconds":0})").status == 201);
  REQUIRE(node.http("POST", "/buckets", R"({"name":"http5","ttl_seconds":5})").status == 201);
  const int64_t ttls[] = {0, 5};
  create_over_tcp(node, "tcp", nullptr);
  create_over_tcp(node, "tcp0", &ttls[0]);
  create_over_tcp(node, "tcp5", &ttls[1]);
  create_by_cli(node, {"cli"});
  create_by_cli(node, {"cli0", "--ttl", "0"});
  create_by_cli(node, {"cli5", "--ttl", "5"});
  // The default is fixed at creation, so a restart with another default has no effect.
  for (const char* next_default : {"60", "7"}) {
    for (const std::string protocol : {"http", "tcp", "cli"}) {
      CAPTURE(protocol);
      CHECK(get_bucket(node, protocol)["ttl_seconds"] == 60);
      CHECK(get_bucket(node, protocol + "0")["ttl_seconds"] == 0);
      CHECK(get_bucket(node, protocol + "5")["ttl_seconds"] == 5);
    }
    CHECK(get_bucket(node, "__default_lww__")["ttl_seconds"] == 60);
    node.kill_hard();
    node.start({"--default_ttl_seconds", next_default});
  }
}

TEST_CASE("a bucket uses the node's default replication factor and quorums if none are given") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data", {"--replication_n", "5", "--default_write_quorum", "3",
                                          "--default_read_quorum", "2"});
  node.start();
  REQUIRE(node.http("POST", "/buckets", R"({"name":"http"})").status == 201);
  create_over_tcp(node, "tcp", nullptr);
  create_by_cli(node, {"cli"});
  for (const std::string name : {"http", "tcp", "cli", "__default_lww__"}) {
    CAPTURE(name);
    const json config = get_bucket(node, name);
    CHECK(config["replication_n"] == 5);
    CHECK(config["write_quorum"] == 3);
    CHECK(config["read_quorum"] == 2);
  }
  REQUIRE(node.http("POST", "/buckets", R"({"name":"own","replication_n":4,"write_quorum":1})")
              .status == 201);
  CHECK(get_bucket(node, "own")["replication_n"] == 4);
  CHECK(get_bucket(node, "own")["write_quorum"] == 1);
  CHECK(get_bucket(node, "own")["read_quorum"] == 2);
}

TEST_CASE("unknown variables and service links are warnings") {
  const std::map<std::string, std::string> environment = {
      {"VORDB_PUBLIC_PORT", "tcp://10.0.0.1:80"},
      {"VORDB_HTTP_PORT", "tcp://10.0.0.1:80"},
      {"VORDB_BIN", "x"},
      {"VORDB_zone", "x"},
      {"VORDB_DURABLITY", "fsync"}};
  const ProgramResult result = run_program("vordb", {"--print-config"}, environment);
  CHECK(result.exit_status == 0);
  CHECK(result.out.contains("http_port = 4001"));
  for (const auto& each : environment) CHECK(result.err.contains(each.first));
  CHECK(result.err.contains("did you mean durability?"));
  CHECK(run_program("vordb-cli", {"secret"}, environment).exit_status == 0);
}

TEST_CASE("warnings and errors about settings escape control characters") {
  for (const ProgramResult& result :
       {run_program("vordb", {"--print-config"}, {{"VORDB_\x1b[2J", "x"}}),
        run_program("vordb", {"--print-config"}, {{"VORDB_SHARDS", "\x1b[2J"}})}) {
    CHECK(result.err.contains("\\x1b[2J"));
    CHECK(!result.err.contains('\x1b'));
  }
}

TEST_CASE("options that discard data are accepted only as flags") {
  TempDir dir;
  const std::string file = dir.path() + "/vordb.toml";
  for (const std::string value : {"true", "false"}) {
    std::ofstream(file) << "fresh_start = " << value;
    for (const ProgramResult& result :
         {run_program("vordb", {"--print-config", "--config", file}),
          run_program("vordb", {"--print-config"}, {{"VORDB_FRESH_START", value}}),
          run_program("vordb", {"--print-config"}, {{"VORDB_ACCEPT_LOG_LOSS", value}})}) {
      CHECK(result.exit_status == (value == "true" ? 2 : 0));
      CHECK(result.err.contains("only as a command-line flag"));
    }
  }
}

}  // namespace
}  // namespace vordb::server::process_settings_test
