// Tests the load generator: request encoding, response scanning, and short runs on real nodes.
#include <arpa/inet.h>

#include <doctest/doctest.h>
#include <algorithm>
#include <atomic>
#include <cstring>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <sstream>
#include <thread>

#include "core/wire/sanitized_test.h"
#include "io/access/secret_file.h"
#include "proto/client.pb.h"
#include "server/bench/bench_codec.h"
#include "server/bench/bench_nodes.h"
#include "server/bench/bench_random.h"
#include "server/bench/bench_report.h"
#include "server/process_tests/cluster_harness.h"
#include "server/process_tests/process_harness.h"

namespace vordb::server::bench_test {
namespace {

using Kind = ReplyInfo::Kind;

std::string frame(const google::protobuf::MessageLite& message) {
  const uint32_t size = htonl(uint32_t(message.ByteSizeLong()));
  return std::string(reinterpret_cast<const char*>(&size), 4) + message.SerializeAsString();
}

// Checks that every proper prefix of `reply` is incomplete, and that the scan stops at its end.
void check_scan(Protocol protocol, const std::string& reply, Kind kind) {
  for (size_t i = 0; i < reply.size(); ++i) {
    CAPTURE(i);
    CHECK(scan_reply(protocol, std::string_view(reply).substr(0, i)).kind == Kind::kIncomplete);
  }
  const ReplyInfo whole = scan_reply(protocol, reply + "HTTP/1.1 200 OK\r\n\r\n");
  CHECK(whole.kind == kind);
  CHECK(whole.bytes == reply.size());
}

TEST_CASE("binary requests of the load generator parse as protocol messages") {
  RequestWriter writer(Protocol::kTcp, "b");
  std::string out;
  writer.append(out,
                {.operation = Operation::kSetAdd, .key = "k", .first_element = 5, .elements = 2});
  writer.append(out, {.operation = Operation::kPut, .key = "k2", .value = "v"});
  pb::Request add, put;
  uint32_t size = 0;
  std::memcpy(&size, out.data(), 4);
  size = ntohl(size);
  REQUIRE(add.ParseFromArray(out.data() + 4, int(size)));
  REQUIRE(put.ParseFromString(out.substr(4 + size + 4)));
  CHECK(add.request_id() == 1);
  CHECK(add.set_add().bucket() == "b");
  CHECK(add.set_add().elements_size() == 2);
  CHECK(add.set_add().elements(1) == bench_element(6));
  CHECK(put.request_id() == 2);
  CHECK(put.put().key() == "k2");
  CHECK(put.put().value() == "v");
  CHECK_FALSE(put.has_set_add());
}

TEST_CASE("a node address is parsed as host:tcp_port:http_port") {
  const absl::StatusOr<BenchNode> node = parse_bench_node("[::1]:5002:4002");
  REQUIRE(node.ok());
  CHECK(node->host == "::1");
  CHECK(node->tcp_port == 5002);
  CHECK(node->http_port == 4002);
  for (const char* invalid : {"", "h", "h:1", ":1:2", "h:0:1", "h:1:65536", "h:1:2:", "::1:2:3"}) {
    CAPTURE(invalid);
    CHECK(absl::IsInvalidArgument(parse_bench_node(invalid).status()));
  }
}

TEST_CASE("the samples of a metric are summed") {
  const char* text = "# HELP a x\na 1\na{k=\"1 2\"} 2.5\nab 7\na_sum 9\n a 4\n";
  CHECK(metric_sum(text, "a") == 3.5);
  CHECK(metric_sum(text, "b") == 0);
}

TEST_CASE("HTTP requests with a body have a Content-Length") {
  RequestWriter writer(Protocol::kHttp, "");
  std::string out;
  writer.append(out, {.operation = Operation::kPut, .key = "k", .value = "v"});
  CHECK(out == "PUT /kv/k HTTP/1.1\r\nHost: vordb\r\nContent-Length: 13\r\n\r\n{\"value\":\"v\"}");
  out.clear();
  writer.append(out, {.operation = Operation::kCounterValue, .key = "k"});
  CHECK(out == "GET /counter/k HTTP/1.1\r\nHost: vordb\r\n\r\n");
}

TEST_CASE("Redis commands are encoded in RESP") {
  RequestWriter writer(Protocol::kRedis, "");
  const auto written = [&](const BenchRequest& request) {
    std::string out;
    writer.append(out, request);
    return out;
  };
  CHECK(written({.operation = Operation::kPut, .key = "k", .value = "v"}) ==
        "*3\r\n$3\r\nSET\r\n$5\r\n/kv/k\r\n$1\r\nv\r\n");
  CHECK(written({.operation = Operation::kGet, .key = "k"}) ==
        "*2\r\n$3\r\nGET\r\n$5\r\n/kv/k\r\n");
  CHECK(written({.operation = Operation::kSetAdd, .key = "k", .first_element = 5, .elements = 2}) ==
        "*4\r\n$4\r\nSADD\r\n$6\r\n/set/k\r\n$20\r\n" + bench_element(5) + "\r\n$20\r\n" +
            bench_element(6) + "\r\n");
  CHECK(written({.operation = Operation::kSetMembers, .key = "k"}) ==
        "*2\r\n$8\r\nSMEMBERS\r\n$6\r\n/set/k\r\n");
  CHECK(written({.operation = Operation::kCounterIncrement, .key = "k"}) ==
        "*2\r\n$4\r\nINCR\r\n$10\r\n/counter/k\r\n");
  CHECK(written({.operation = Operation::kCounterValue, .key = "k"}) ==
        "*2\r\n$3\r\nGET\r\n$10\r\n/counter/k\r\n");
}

TEST_CASE("the scanner delimits and classifies binary frames") {
  pb::Response response;
  response.set_request_id(300);
  response.mutable_ok()->set_timestamp(5);
  check_scan(Protocol::kTcp, frame(response), Kind::kOk);
  response.mutable_value()->set_value(std::string(1000, 'v'));
  check_scan(Protocol::kTcp, frame(response), Kind::kOk);
  response.mutable_not_found()->set_key("k");
  check_scan(Protocol::kTcp, frame(response), Kind::kNotFound);
  response.set_request_id(0);
  response.mutable_error()->set_code("UNAVAILABLE");
  response.mutable_error()->set_message("why");
  check_scan(Protocol::kTcp, frame(response), Kind::kError);
  CHECK(reply_error(Protocol::kTcp, frame(response)) == "UNAVAILABLE: why");
}

TEST_CASE("the scanner delimits and classifies HTTP responses") {
  check_scan(Protocol::kHttp, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\nX: y\r\n\r\nabcde",
             Kind::kOk);
  check_scan(Protocol::kHttp, "HTTP/1.1 404 Not Found\r\ncontent-length:2\r\n\r\n{}",
             Kind::kNotFound);
  check_scan(Protocol::kHttp,
             "HTTP/1.1 404 Not Found\r\nContent-Length: 22\r\n\r\n{\"outcome\":\"rejected\"}",
             Kind::kError);
  check_scan(Protocol::kHttp, "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n",
             Kind::kError);
  check_scan(Protocol::kHttp,
             "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n",
             Kind::kOk);
}

TEST_CASE("the scanner delimits and classifies Redis replies") {
  check_scan(Protocol::kRedis, "+OK\r\n", Kind::kOk);
  check_scan(Protocol::kRedis, ":12\r\n", Kind::kOk);
  check_scan(Protocol::kRedis, "$4\r\na\r\nb\r\n", Kind::kOk);
  check_scan(Protocol::kRedis, "$0\r\n\r\n", Kind::kOk);
  check_scan(Protocol::kRedis, "$-1\r\n", Kind::kNotFound);
  check_scan(Protocol::kRedis, "*2\r\n$1\r\na\r\n$2\r\nbc\r\n", Kind::kOk);
  check_scan(Protocol::kRedis, "*0\r\n", Kind::kOk);
  check_scan(Protocol::kRedis, "-ERR why\r\n", Kind::kError);
  CHECK(reply_error(Protocol::kRedis, "-ERR why\r\n") == "ERR why");
}

TEST_CASE("bench: error responses are classified by their outcome") {
  pb::Response response;
  response.mutable_error()->set_outcome(pb::REJECTED);
  CHECK(is_rejection(Protocol::kTcp, frame(response)));
  response.mutable_error()->set_outcome(pb::UNKNOWN);
  CHECK_FALSE(is_rejection(Protocol::kTcp, frame(response)));
  CHECK(is_rejection(Protocol::kHttp, R"(HTTP/1.1 503 {"outcome":"rejected"})"));
  CHECK_FALSE(is_rejection(Protocol::kHttp, R"(HTTP/1.1 503 {"outcome":"unknown"})"));
}

TEST_CASE("bench: Zipfian keys have YCSB's skew and a long tail") {
  BenchRandom random(1);
  std::vector<double> shares(10'000);
  for (int i = 0; i < 200'000; ++i) shares.at(random.zipfian(shares.size())) += 1 / 200'000.0;
  std::sort(shares.rbegin(), shares.rend());
  CHECK(std::abs(shares[0] - 0.038) < 0.003);
  CHECK(std::abs(shares[1] - 0.019) < 0.003);
  CHECK(shares[9'900] > 0);
}

TEST_CASE("the key balance counts each key once") {
  const BalanceRow row = key_balance(100000, 64);
  CHECK(row.mean == doctest::Approx(100000.0 / 64));
  CHECK(row.min > row.mean * 0.85);
  CHECK(row.max < row.mean * 1.15);
  CHECK(row.stddev > 0);
  const BalanceRow one = key_balance(1000, 1);
  CHECK(one.min == 1000);
  CHECK(one.max == 1000);
  CHECK(one.stddev == 0);
}

TEST_CASE("all named runs measure a real node without an error" * doctest::test_suite("long")) {
  TempDir dir;
  NodeProcess node(dir.path() + "/data",
                   {"--durability", "buffered", "--write_quorum_timeout_ms",
                    std::to_string(5000 * kTimeoutScale), "--read_quorum_timeout_ms",
                    std::to_string(3000 * kTimeoutScale)});
  node.start();
  const ProgramResult result = run_program(
      "vordb-bench", {"all", "load", "--json", "--protocol", "both", "--seconds", "0.05", "--keys",
                      "200", "--max-elements", "100", "--tcp-port", std::to_string(node.tcp_port()),
                      "--http-port", std::to_string(node.http_port())});
  CHECK_MESSAGE(result.exit_status == 0, result.err);
  std::map<std::string, int> rows;
  std::istringstream lines(result.out);
  for (std::string line; std::getline(lines, line);) {
    const nlohmann::json row = nlohmann::json::parse(line);
    ++rows[row["run"]];
    if (row["run"] == "balance") continue;
    CHECK(row["operations"].get<uint64_t>() > 0);
    CHECK(row["errors"] == 0);
    CHECK(row["not_found"] == 0);
    CHECK(row["ops_per_s"].get<double>() > 0);
  }
  CHECK(rows == std::map<std::string, int>{
                    {"load", 2}, {"crdt", 6}, {"sets", 4}, {"sizes", 10}, {"balance", 1}});
}

TEST_CASE("a load stops after --operations requests, and --no-fill skips the load phase") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  node.start();
  const ProgramResult result = run_program(
      "vordb-bench", {"--json", "--no-fill", "--reads", "100", "--operations", "10", "--threads",
                      "3", "--seconds", "60", "--tcp-port", std::to_string(node.tcp_port())});
  CHECK_MESSAGE(result.exit_status == 0, result.err);
  const nlohmann::json row = nlohmann::json::parse(result.out);
  CHECK(row["operations"] == 10);
  CHECK(row["not_found"] == 10);
}

TEST_CASE("an ordered load writes every key and every element once") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  node.start();
  LoadSpec spec;
  spec.nodes = {{node.host(), node.tcp_port()}};
  spec.type = BucketType::kOrswot;
  spec.is_sequential = true;
  spec.keys = 7;
  spec.elements = 25;
  spec.batch_size = 10;
  spec.clients = 3;
  spec.threads = 2;
  spec.depth = 4;
  const absl::StatusOr<LoadResult> result = run_load(spec);
  REQUIRE(result.ok());
  CHECK(result->errors() == 0);
  CHECK(result->write_ns.count() == 7 * 3);
  io::FrameClient client = node.client();
  for (uint64_t key = 0; key < 8; ++key) {
    pb::Request request;
    pb::Response response;
    request.mutable_set_members()->set_key(bench_key(key));
    REQUIRE(client.call(request, &response).ok());
    CHECK(response.set_members().members_size() == (key < 7 ? 25 : 0));
  }
}

std::string node_argument(const NodeProcess& node) {
  return node.host() + ":" + std::to_string(node.tcp_port()) + ":" +
         std::to_string(node.http_port());
}

TEST_CASE("bench: an open loop counts every due request, and latency from its due time") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  node.start();
  const auto result = run_load({.nodes = {{node.host(), node.tcp_port()}},
                                .clients = 2,
                                .depth = 5,
                                .threads = 2,
                                .rate = 1'000'000,
                                .seconds = 0.2});
  REQUIRE(result.ok());
  CHECK(result->latency_ns.count() + result->rejected == 200'000);
  CHECK(result->operations() + result->unsent == 200'000);
  // No node serves this rate, so the last requests are sent long after they were due.
  CHECK(result->unsent > 100'000);
  CHECK(result->read_ns.max() > 50'000'000);
}

TEST_CASE("bench: a YCSB workload at a fixed rate is spread over all nodes") {
  Cluster cluster(2);
  const ProgramResult result =
      run_program("vordb-bench", {"--json", "--workload", "c", "--rate", "1000", "--seconds", "0.2",
                                  "--keys", "100", "--node", node_argument(cluster.node(1)),
                                  "--node", node_argument(cluster.node(2))});
  REQUIRE_MESSAGE(result.exit_status == 0, result.err);
  const nlohmann::json row = nlohmann::json::parse(result.out);
  CHECK(row["zipfian"] == true);
  CHECK(row["read_us"]["count"] == 200);
  CHECK(row["not_found"] == 0);
  cluster.node(2).kill_hard();
  CHECK(run_program("vordb-bench", {"--no-fill", "--node", node_argument(cluster.node(1)), "--node",
                                    node_argument(cluster.node(2))})
            .exit_status == 1);
}

TEST_CASE("bench: TLS and credentials follow the rules of vordb-cli") {
  TempDir dir;
  const std::string tls = dir.path() + "/tls", secret = dir.path() + "/secret";
  NodeProcess node(dir.path() + "/data", {"--tls_cert_file", tls + "/node.crt", "--tls_key_file",
                                          tls + "/node.key", "--admin_secret_file", secret});
  REQUIRE(node.cli({"cert", "create", tls, "127.0.0.1"}).exit_status == 0);
  REQUIRE(node.cli({"secret", secret}).exit_status == 0);
  node.set_client_options({.tls = io::TrustOptions{.ca_file = tls + "/ca.crt"},
                           .credentials = Credentials{"admin", io::read_secrets(secret)->front()}});
  node.start();
  const auto bench = [&](std::vector<std::string> flags) {
    flags.insert(flags.end(),
                 {"--protocol", "both", "--seconds", "0.1", "--keys", "10", "--clients", "2",
                  "--depth", "4", "--value-bytes", "200000", "--node", node_argument(node)});
    return run_program("vordb-bench", flags);
  };
  const ProgramResult good = bench({"--ca-file", tls + "/ca.crt", "--secret-file", secret});
  CHECK_MESSAGE(good.exit_status == 0, good.err);
  CHECK(has_substring(bench({"--ca-file", tls + "/ca.crt", "--no-fill", "--reads", "100"}).err,
                      "UNAUTHENTICATED"));
  CHECK(has_substring(bench({"--tls", "--secret-file", secret}).err,
                      "cannot be verified against the system trust store"));
  const ProgramResult remote =
      run_program("vordb-bench", {"--host", "192.0.2.1", "--secret-file", secret});
  CHECK(remote.exit_status == 2);
  CHECK(has_substring(remote.err, "--allow-plaintext"));
}

TEST_CASE("bench: the report has tables and a chart for one and for three nodes") {
  const ProgramResult result =
      run_program("vordb-bench", {"report", "--seconds", "0.02", "--keys", "100", "--clients", "3"},
                  {{"VORDB_RING_SIZE", "16"}, {"VORDB_SYNC_INTERVAL_MS", "20"}});
  REQUIRE_MESSAGE(result.exit_status == 0, result.err);
  CHECK(has_substring(result.out, "`VORDB_RING_SIZE=16`"));
  const size_t three = result.out.find("### Three nodes");
  REQUIRE(three != std::string::npos);
  for (const std::string& section : {result.out.substr(0, three), result.out.substr(three)}) {
    for (const char* part :
         {"| A | 50% |", "| B | 95% |", "| C | 100% |", "| offered/s |", "xychart-beta"})
      CHECK_MESSAGE(has_substring(section, part), section);
  }
}

TEST_CASE("bench: temporary nodes are removed, unless they fail") {
  TempDir dir;
  const auto bench = [&](const char* server) {
    return run_program("vordb-bench", {"balance", "--start-nodes", "1", "--server", server},
                       {{"TMPDIR", dir.path()}});
  };
  CHECK(bench(VORDB_BIN_DIR "/vordb").exit_status == 0);
  CHECK(has_substring(bench("/missing").err, "cannot run /missing"));
  CHECK(std::filesystem::is_empty(dir.path()));
  CHECK(has_substring(bench("/bin/false").err,
                      "node1 exited with status 1; the nodes' logs and data are in"));
  CHECK_FALSE(std::filesystem::is_empty(dir.path()));
}

std::vector<BenchNode> bench_nodes(Cluster& cluster) {
  std::vector<BenchNode> nodes;
  for (size_t number = 1; number <= cluster.size(); ++number)
    nodes.push_back(parse_bench_node(node_argument(cluster.node(number))).value());
  return nodes;
}

TEST_CASE("bench: the wait for replication ends when any node fails") {
  Cluster cluster(2);
  const std::vector<BenchNode> nodes = bench_nodes(cluster);
  cluster.node(2).kill_hard();
  REQUIRE(cluster.node(1).cli({"put", "key", "value"}).exit_status == 0);
  const absl::Status status = await_replication(nodes);
  CHECK_MESSAGE(has_substring(status.ToString(), std::to_string(nodes[1].http_port)), status);
}

TEST_CASE("bench: the wait for replication ends although other clients keep writing") {
  Cluster cluster(2);
  const std::vector<BenchNode> nodes = bench_nodes(cluster);
  std::atomic<int> writes = 0;
  const std::jthread writer([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const std::string target = "/counter/" + std::to_string(writes) + "/increment";
      writes += bench_http_call(nodes[0], "POST", target).ok();
    }
  });
  REQUIRE(poll_until(30'000, [&] { return writes > 50; }));
  CHECK(await_replication(nodes).ok());
}

TEST_CASE("bench: a short soak loses no write over kills and pauses" *
          doctest::test_suite("long")) {
  TempDir dir;
  const ProgramResult result =
      run_program("vordb-bench", {"soak", "--seconds", "1", "--cache-mb", "1"},
                  {{"TMPDIR", dir.path()},
                   {"VORDB_RING_SIZE", "16"},
                   {"VORDB_DURABILITY", "buffered"},
                   {"VORDB_SYNC_INTERVAL_MS", "100"}});
  // The nodes' directories remain only after a failure, and are deleted with `dir`.
  const std::string logs = run_command("tail -n 100 " + dir.path() + "/*/node?.log").out;
  INFO(result.out, result.err, logs);
  // The other two checks depend on the machine and the build.
  for (const std::string part :
       {"killed node3", "paused node1", "data: passed", "memory: ", "throughput: "})
    REQUIRE_MESSAGE(has_substring(result.out, part), part, " is missing");
}

TEST_CASE("an unreachable server and invalid arguments are reported") {
  const std::string port = std::to_string(free_port());
  const ProgramResult result = run_program("vordb-bench", {"--tcp-port", port});
  CHECK(result.exit_status == 1);
  CHECK(result.err.contains("Check that a node is running"));
  CHECK(run_program("vordb-bench", {"--clients", "0"}).exit_status == 2);
  CHECK(has_substring(run_program("vordb-bench", {"sets", "--rate", "5"}).err,
                      "--rate does not apply"));
}

}  // namespace
}  // namespace vordb::server::bench_test
