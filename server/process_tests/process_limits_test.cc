// Tests a node under resource limits: too few file descriptors for its clients and store, and a
// standard error that is never read.
#include <fmt/format.h>
#include <unistd.h>

#include <doctest/doctest.h>
#include <csignal>
#include <memory>
#include <vector>

#include "proto/client.pb.h"
#include "server/process_tests/process_harness.h"

namespace vordb::server::process_limits_test {
namespace {

bool contains(const std::string& text, const std::string& part) { return text.contains(part); }

// Puts a pseudo-random value of `bytes` bytes. Returns "ok", or a description of the error.
std::string put(io::FrameClient& client, uint32_t key, size_t bytes) {
  pb::Request request;
  request.mutable_put()->set_key(fmt::format("k{}", key));
  std::string value;
  uint32_t state = key + 1;
  while (value.size() < bytes) value += char(33 + (state = state * 1664525 + 1013904223) % 90);
  request.mutable_put()->set_value(std::move(value));
  pb::Response response;
  const absl::Status status = client.call(request, &response);
  if (!status.ok()) return std::string(status.message());
  return response.has_ok() ? "ok" : response.ShortDebugString();
}

TEST_CASE("excess client connections are rejected, so the store can still create files") {
  TempDir dir;
  // With two shards, connections that one shard accepts for the other must be counted too.
  NodeProcess node(dir.path() + "/data", {"--shards", "2"});
  node.limit_descriptors(256);
  node.start();
  io::FrameClient client = node.client();
  REQUIRE(put(client, 0, 10) == "ok");
  std::vector<io::FrameClient> idle;
  for (const uint16_t port : {node.tcp_port(), node.http_port()}) {
    for (int i = 0; i < 300; ++i) {
      absl::StatusOr<io::FrameClient> connection =
          io::FrameClient::connect(node.host(), port, 1000);
      if (connection.ok()) idle.push_back(*std::move(connection));
    }
  }
  for (uint32_t key = 1; key < 60; ++key) REQUIRE(put(client, key, 500000) == "ok");
  CHECK_FALSE(node.has_exited());
  CHECK(contains(node.log(), "the open file limit is 256"));
  idle.clear();
  // Connections are accepted again.
  CHECK(poll_until(10000, [&] {
    absl::StatusOr<io::FrameClient> connection =
        io::FrameClient::connect(node.host(), node.tcp_port(), 1000);
    return connection.ok() && put(*connection, 1, 10) == "ok";
  }));
  node.signal(SIGTERM);
  CHECK(node.wait(5000) == 0);
}

TEST_CASE("startup fails if the open file limit leaves no descriptors for clients") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  node.limit_descriptors(100);
  node.launch();
  CHECK(node.wait(5000) == 1);
  CHECK(contains(node.log(), "the open file limit is 100"));
  CHECK(contains(node.log(), "ulimit -n"));
}

TEST_CASE("a node whose standard error is a full pipe still stops within 5 s") {
  TempDir dir;
  const FullPipe pipe(dir.path() + "/err");
  NodeProcess node(dir.path() + "/data");
  node.log_to(dir.path() + "/err");
  node.start();
  node.signal(SIGTERM);
  CHECK(node.wait(5000) == 0);
}

TEST_CASE("a node that cannot start exits promptly even if its standard error is a full pipe") {
  TempDir dir;
  NodeProcess first(dir.path() + "/first");
  first.start();
  const FullPipe pipe(dir.path() + "/err");
  NodeProcess port_in_use(dir.path() + "/data");
  port_in_use.log_to(dir.path() + "/err");
  port_in_use.launch({"--http_port", std::to_string(first.http_port())});
  CHECK(port_in_use.wait(5000) == 1);
  NodeProcess misconfigured(dir.path() + "/data");
  misconfigured.log_to(dir.path() + "/err");
  misconfigured.launch({"--shards", "none"});
  CHECK(misconfigured.wait(5000) == 2);
}

TEST_CASE("a node whose standard error is closed does not write its log into a data file") {
  TempDir dir;
  const ProgramResult result = run_in_shell(
      "vordb",
      "\"$0\" 2>&- & pid=$!; until \"$0-cli\" ping > /dev/null 2>&1; do sleep 0.1; done; "
      "ls -l /proc/$pid/fd/2; kill $pid; wait $pid",
      {{"VORDB_DATA_DIR", dir.path() + "/data"},
       {"VORDB_HTTP_PORT", std::to_string(free_port())},
       {"VORDB_TCP_PORT", std::to_string(free_port())},
       {"VORDB_CLUSTER_PORT", std::to_string(free_port())}});
  CHECK(result.exit_status == 0);
  CHECK_MESSAGE(contains(result.out, "/dev/null"), result.out);
}

TEST_CASE("printing the configuration fails if standard output cannot be written") {
  CHECK(run_in_shell("vordb", "\"$0\" --print-config > /dev/full").exit_status == 1);
  CHECK(run_in_shell("vordb", "\"$0\" --print-config >&-").exit_status == 1);
}

}  // namespace
}  // namespace vordb::server::process_limits_test
