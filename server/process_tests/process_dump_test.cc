// Tests `vordb-cli dump` and `load` against real nodes.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <future>
#include <nlohmann/json.hpp>

#include "absl/strings/str_split.h"
#include "io/access/secret_file.h"
#include "io/node/system_clock.h"
#include "server/process_tests/cluster_harness.h"

namespace vordb::server::process_dump_test {
namespace {

using nlohmann::json;
using Lines = std::vector<std::string>;

ProgramResult run(NodeProcess& node, const std::string& command) {
  return node.cli(absl::StrSplit(command, ' '));
}

std::string succeed(NodeProcess& node, const std::string& command) {
  const ProgramResult result = run(node, command);
  REQUIRE_MESSAGE(result.exit_status == 0, command, ": ", result.err);
  return result.out;
}

// The sorted records of a dump in JSON Lines.
Lines records_of(const std::string& text) {
  Lines lines = absl::StrSplit(text, '\n');
  std::erase_if(lines, [](const std::string& line) { return !line.starts_with(R"({"bucket")"); });
  std::sort(lines.begin(), lines.end());
  return lines;
}

Lines contents_of(NodeProcess& node, const std::string& arguments = "") {
  return records_of(succeed(node, "dump --format jsonl" + arguments));
}

struct Fixture {
  explicit Fixture(size_t nodes)
      : cluster(nodes, {"--ring_size", "16", "--write_quorum_timeout_ms", "1000"}) {
    if (nodes == 3) cluster.wait_until_stable({1, 2, 3});
  }

  NodeProcess& node(size_t number = 1) { return cluster.node(number); }
  std::string path(const std::string& name) const { return cluster.directory() + "/" + name; }
  std::string write(const std::string& name, const std::string& bytes) const {
    std::ofstream(path(name)) << bytes;
    return path(name);
  }
  std::string load(const std::string& file) const {
    return fmt::format("--timeout-ms 2500 load {} --state {}", file, path("state"));
  }

  Cluster cluster;
};

std::string counter_lines(int count) {
  std::string lines;
  for (int i = 0; i < count; ++i)
    lines += fmt::format("{{\"bucket\":\"counters\",\"key\":\"k{}\",\"counter\":{}}}\n", i, i - 7);
  return lines;
}

// Waits until the load has completed its first frames.
void wait_for_writes(NodeProcess& node) {
  REQUIRE(
      poll_until(30000, [&] { return node.http("GET", "/bucket/counters/k1500").status == 200; }));
}

}  // namespace

TEST_CASE("dump: all types, expiration times and settings survive a move to a smaller cluster") {
  Fixture source(3);
  succeed(source.node(), "bucket create sessions --ttl 3600 --consistency consistent");
  succeed(source.node(), "bucket create carts --type orswot --ttl 3600");
  succeed(source.node(), "bucket create empty --type pn_counter --n 2");
  const uint64_t soon = io::SystemClock().wall_ms() + 1'000'000;
  const std::string lines = fmt::format(
      R"({{"bucket":"sessions","key":"binary","value_base64":"AP8K","expires_at":{0}}}
{{"bucket":"carts","key":"cart","elements":["","a"],"expires_at":{0}}}
{{"bucket":"__default_lww__","key":"empty","value":""}}
{{"bucket":"__default_counter__","key":"zero","counter":0}}
{{"bucket":"__default_counter__","key":"min","counter":-9223372036854775808}}
{{"bucket":"__default_counter__","key":"max","counter":9223372036854775807}}
)",
      soon);
  const std::string expired = R"({"bucket":"sessions","key":"old","value":"x","expires_at":1000})";
  succeed(source.node(), source.load(source.write("in.jsonl", lines + expired)));
  CHECK(contents_of(source.node(2)) == records_of(lines));
  const std::string dump = source.path("all.vdump");
  succeed(source.node(3), "dump -o " + dump);
  CHECK(succeed(source.node(), "load --check " + dump) == "ok: 6 keys in 6 buckets, 0 users\n");

  Fixture target(1);
  const ProgramResult refused = run(target.node(), target.load(dump));
  CHECK(refused.exit_status == 3);
  CHECK(has_substring(refused.err, "sessions needs 2 replicas"));
  CHECK(contents_of(target.node()).empty());
  succeed(target.node(), target.load(dump) + " --quorums 1,1,3");
  CHECK(contents_of(target.node()) == records_of(lines));
  CHECK(json::parse(target.node().http("GET", "/buckets/empty").body)["type"] == "pn_counter");

  succeed(target.node(), "incr max2");
  succeed(target.node(), "add cart b --bucket carts");
  CHECK(has_substring(run(target.node(), target.load(dump)).err, "carts is not empty"));
  succeed(target.node(), target.load(dump) + " --bucket carts --into old-carts");
  CHECK(succeed(target.node(), "members cart --bucket old-carts") == "\na\n");
  succeed(target.node(), "bucket delete old-carts");
  succeed(target.node(), target.load(dump) + " --quorums 1,1,3 --replace");
  CHECK(contents_of(target.node()) == records_of(lines));
}

TEST_CASE("dump: a corrupt file causes no write, and a truncated pipe can be resumed") {
  Fixture f(1);
  const std::string lines = counter_lines(3000);
  succeed(f.node(), f.load(f.write("in.jsonl", lines)));
  const std::string bytes = succeed(f.node(), "dump counters");
  succeed(f.node(), "bucket delete counters");
  const std::string truncated = f.write("truncated", bytes.substr(0, bytes.size() - 100));
  CHECK(run(f.node(), f.load(truncated)).exit_status == 1);
  CHECK(f.node().http("GET", "/buckets/counters").status == 404);

  const ProgramResult piped = run_in_shell(
      "vordb-cli",
      fmt::format("cat {} | \"$0\" --tcp-port {} {}", truncated, f.node().tcp_port(), f.load("-")));
  CHECK(piped.exit_status == 1);
  CHECK(has_substring(piped.err, "counters, may be incomplete"));
  const std::string complete = f.write("complete", bytes);
  CHECK(run(f.node(), f.load(complete)).exit_status == 2);
  CHECK(has_substring(run(f.node(), f.load(f.path("in.jsonl")) + " --resume").err, "another dump"));
  Fixture other(1);
  succeed(other.node(), "bucket create counters --type pn_counter");
  CHECK(has_substring(run(other.node(), f.load(complete) + " --resume").err, "another cluster"));
  succeed(f.node(), f.load(complete) + " --resume");
  CHECK(contents_of(f.node()) == records_of(lines));

  const auto resume_dump = [&](NodeProcess& node, const std::string& dump) {
    f.write("resumed.partial", dump.substr(0, dump.size() * 2 / 3));
    return run(node, "dump --resume -o " + f.path("resumed"));
  };
  CHECK(resume_dump(other.node(), bytes).exit_status == 2);
  CHECK(has_substring(resume_dump(f.node(), bytes).err, "counters was deleted during the dump"));
  const std::string current = succeed(f.node(), "dump counters");
  CHECK(resume_dump(f.node(), current).exit_status == 0);
  CHECK((read_file(f.path("resumed")) == current));
}

TEST_CASE("dump: users are restored with their grants and both secrets") {
  const TempDir directory;
  const auto file = [&](const std::string& name) { return directory.path() + "/" + name; };
  REQUIRE(io::create_file(file("admin"), io::new_secret(), 0600).ok());
  NodeProcess source(file("source"), {"--admin_secret_file", file("admin")});
  NodeProcess target(file("target"), {"--admin_secret_file", file("admin")});
  for (NodeProcess* node : {&source, &target}) {
    node->set_client_options(
        {.credentials = Credentials{"admin", io::read_secrets(file("admin")).value().front()}});
    node->start();
  }
  const std::string admin = "--secret-file " + file("admin") + " ";
  REQUIRE(
      io::create_file(file("old"), succeed(source, admin + "user create app --grant read:*"), 0600)
          .ok());
  REQUIRE(io::create_file(file("new"), succeed(source, admin + "user rotate app"), 0600).ok());
  succeed(source, admin + "put k v");
  succeed(source, admin + "dump --users -o " + file("dump"));
  CHECK(run(source, "--user app --secret-file " + file("new") + " dump --users").exit_status == 3);
  succeed(target, admin + "user create app");
  const std::string load =
      fmt::format("{}load {} --state {} --users", admin, file("dump"), file("state"));
  CHECK(has_substring(run(target, load).err, "the user app exists"));
  succeed(target, load + " --replace");
  for (const char* secret : {"old", "new"})
    CHECK(contents_of(target, " --user app --secret-file " + file(secret)).size() == 1);
}

TEST_CASE(
    "dump: counters are exact if the coordinating node is killed during the load and the dump" *
    doctest::test_suite("long")) {
  Fixture f(3);
  const std::string lines = counter_lines(20'000);
  const std::string input = f.write("in.jsonl", lines);
  auto loading = std::async(std::launch::async, [&] { return run(f.node(), f.load(input)); });
  wait_for_writes(f.node());
  f.node().kill_hard();
  f.cluster.start(1);
  const ProgramResult loaded = loading.get();
  REQUIRE_MESSAGE(loaded.exit_status == 0, loaded.err);

  const std::string output = f.path("out.jsonl");
  auto dumping = std::async(std::launch::async,
                            [&] { return run(f.node(2), "dump --format jsonl -o " + output); });
  REQUIRE(poll_until(30000, [&] {
    return read_file(output + ".partial").size() > 10'000 || std::filesystem::exists(output);
  }));
  f.node(2).kill_hard();
  f.cluster.start(2);
  const ProgramResult dumped = dumping.get();
  REQUIRE_MESSAGE(dumped.exit_status == 0, dumped.err);
  CHECK((records_of(read_file(output)) == records_of(lines)));
}

TEST_CASE("dump: counters stay unverified while a replica is down" * doctest::test_suite("long")) {
  Fixture f(3);
  succeed(f.node(), "bucket create counters --type pn_counter --w 2");
  const std::string lines = counter_lines(30'000);
  const std::string load = f.load(f.write("in.jsonl", lines)) + " --retry-seconds 5";
  auto loading = std::async(std::launch::async, [&] { return run(f.node(), load); });
  wait_for_writes(f.node());
  // Without a quorum, the updates in flight time out after they were applied.
  f.node(2).signal(SIGSTOP);
  f.node(3).kill_hard();
  CHECK(loading.get().exit_status == 4);
  f.node(2).signal(SIGCONT);
  const ProgramResult unverified = run(f.node(), load + " --resume");
  CHECK(unverified.exit_status == 4);
  CHECK(has_substring(unverified.err, "unverified counter: bucket counters, key k"));
  const json summary = json::parse(succeed(f.node(), "--json dump -o " + f.path("degraded")));
  CHECK(summary["missing_replicas"] == json::array({"node3"}));
  f.cluster.start(3);
  succeed(f.node(2), load + " --resume");
  CHECK((contents_of(f.node(3)) == records_of(lines)));
}

TEST_CASE("dump: a set of 1,000,000 elements is restored" * doctest::test_suite("long")) {
  Fixture f(1);
  std::string lines;
  for (int first = 0; first < 1'000'000; first += 1000) {
    json elements = json::array();
    for (int i = first; i < first + 1000; ++i) elements.push_back(fmt::format("{:07}", i));
    lines += fmt::format("{{\"bucket\":\"a\",\"key\":\"k\",\"elements\":{}}}\n", elements.dump());
  }
  succeed(f.node(), f.load(f.write("in.jsonl", lines)));
  succeed(f.node(), "dump a -o " + f.path("dump"));
  succeed(f.node(), f.load(f.path("dump")) + " --replace");
  CHECK((contents_of(f.node()) == records_of(lines)));
}

}  // namespace vordb::server::process_dump_test
