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
#include "core/wire/sanitized_test.h"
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

void check_failure(const ProgramResult& result, int status, const std::string& text) {
  CAPTURE(result.err);
  CAPTURE(text);
  CHECK(result.exit_status == status);
  CHECK(has_substring(result.err, text));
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
  explicit Fixture(size_t nodes, int default_ttl_seconds = 0)
      : cluster(nodes, {"--ring_size", "16", "--write_quorum_timeout_ms", "1000",
                        "--default_ttl_seconds", std::to_string(default_ttl_seconds)}) {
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
  // Sets min_free_mb above the free space, but so that deletions still work.
  bool restart_with_full_disk(size_t number) {
    const uint64_t min_free_mb = (std::filesystem::space(path("")).available >> 20) * 3 / 2;
    if (min_free_mb > 1 << 20) {
      MESSAGE("SKIPPED: the free disk space is beyond the range of min_free_mb");
      return false;
    }
    node(number).kill_hard();
    node(number).start({"--min_free_mb", std::to_string(min_free_mb)});
    return true;
  }
  // Runs a shell script in which `cli` is vordb-cli with the ports of node 1.
  ProgramResult shell(const std::string& script) {
    return run_in_shell("vordb-cli",
                        fmt::format("cli() {{ \"$0\" --tcp-port {} --http-port {} \"$@\"; }}; {}",
                                    node().tcp_port(), node().http_port(), script));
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
  succeed(source.node(), "bucket create sessions --ttl 3600 --w 2 --r 2");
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
  succeed(target.node(), "bucket delete old-carts --yes");
  check_failure(run(target.node(), target.load(dump) + " --bucket carts --into redis-8"), 2,
                "Redis database 8");
  const ProgramResult replaced =
      run(target.node(), target.load(dump) + " --quorums 1,1,2 --replace --yes");
  REQUIRE_MESSAGE(replaced.exit_status == 0, replaced.err);
  CHECK(has_substring(replaced.err, "__default_lww__ keeps its settings (no TTL, N=3, eventual)"));
  CHECK(contents_of(target.node()) == records_of(lines));
}

TEST_CASE("dump: a corrupt file causes no write, and a truncated pipe can be resumed") {
  Fixture f(1);
  const std::string lines = counter_lines(3000);
  succeed(f.node(), f.load(f.write("in.jsonl", lines)));
  const std::string bytes = succeed(f.node(), "dump counters");
  succeed(f.node(), "bucket delete counters --yes");
  const std::string truncated = f.write("truncated", bytes.substr(0, bytes.size() - 100));
  CHECK(run(f.node(), f.load(truncated)).exit_status == 1);
  CHECK(f.node().http("GET", "/buckets/counters").status == 404);

  const ProgramResult piped = f.shell(fmt::format("cat {} | cli {}", truncated, f.load("-")));
  CHECK(piped.exit_status == 1);
  CHECK(has_substring(piped.err, "counters, may be incomplete"));
  const std::string complete = f.write("complete", bytes);
  CHECK(run(f.node(), f.load(complete)).exit_status == 2);
  CHECK(has_substring(run(f.node(), f.load(f.path("in.jsonl")) + " --resume").err, "another dump"));
  Fixture other(1);
  succeed(other.node(), "bucket create counters --type pn_counter");
  CHECK(has_substring(run(other.node(), f.load(complete) + " --resume").err, "another cluster"));
  succeed(f.node(), "put k v");
  const std::string two_buckets =
      f.write("two", succeed(f.node(), "dump counters __default_lww__"));
  check_failure(run(f.node(), f.load(two_buckets) + " --resume"), 3, "options of the interrupted");
  succeed(f.node(), "delete k");
  succeed(f.node(), f.load(complete) + " --resume");
  CHECK(contents_of(f.node()) == records_of(lines));

  const auto resume_dump = [&](NodeProcess& node, const std::string& dump) {
    f.write("resumed.partial", dump.substr(0, dump.size() * 2 / 3));
    return run(node, "dump counters --yes --resume -o " + f.path("resumed"));
  };
  CHECK(resume_dump(other.node(), bytes).exit_status == 2);
  const ProgramResult deleted = resume_dump(f.node(), bytes);
  CHECK(deleted.exit_status == 7);
  CHECK(has_substring(deleted.err, "counters was deleted during the dump"));
  const std::string current = succeed(f.node(), "dump counters");
  f.write("resumed.partial", current);
  for (const std::string selection : {"dump", "dump __default_lww__"})
    check_failure(run(f.node(), selection + " --yes --resume -o " + f.path("resumed")), 2,
                  "another selection");
  CHECK(resume_dump(f.node(), current).exit_status == 0);
  CHECK((read_file(f.path("resumed")) == current));
}

TEST_CASE("dump: an earlier file is replaced only with consent, and never from another cluster") {
  namespace fs = std::filesystem;
  Fixture f(1);
  const std::string file = f.path("backup"), dump = "dump -o " + file;
  fs::permissions(f.write("backup.partial", "exposed"), fs::perms::all);
  fs::create_hard_link(file + ".partial", f.path("link"));
  succeed(f.node(), dump);
  CHECK(fs::status(file).permissions() == (fs::perms::owner_read | fs::perms::owner_write));
  CHECK((read_file(f.path("link")) == "exposed"));

  const std::string first = read_file(file);
  succeed(f.node(), "put k v");
  check_failure(run(f.node(), dump), 2, "--yes");
  check_failure(run(Fixture(1).node(), dump + " --yes"), 3, "another cluster");
  check_failure(run(f.node(), fmt::format("load {0} --state {0} --replace --yes", file)), 2,
                "not the state file");
  CHECK((read_file(file) == first));

  fs::permissions(f.write("backup.partial", first), fs::perms::all);
  succeed(f.node(), dump + " --yes --resume");
  CHECK(fs::status(file).permissions() == (fs::perms::owner_read | fs::perms::owner_write));
  succeed(f.node(), dump + " --yes");
  CHECK(succeed(f.node(), "load --check " + file) == "ok: 1 keys in 3 buckets, 0 users\n");
}

TEST_CASE("dump: a load prints the command that restores the quorums of a default bucket") {
  Fixture f(2);
  succeed(f.node(), "bucket update __default_lww__ --w 2");
  succeed(f.node(), "dump -o " + f.path("dump"));
  succeed(f.node(), "bucket update __default_lww__ --w 1");
  const std::string warning = run(f.node(), f.load(f.path("dump"))).err;
  const std::string prefix = "`vordb-cli ";
  REQUIRE_MESSAGE(has_substring(warning, prefix), warning);
  const size_t begin = warning.find(prefix) + prefix.size();
  succeed(f.node(), warning.substr(begin, warning.find('`', begin) - begin));
  CHECK(json::parse(f.node().http("GET", "/buckets/__default_lww__").body)["write_quorum"] == 2);
}

TEST_CASE("dump: a bucket that is recreated meanwhile makes a dump or a load incomplete") {
  Fixture f(1);
  std::string lines;
  for (int i = 0; i < 100; ++i)
    lines += json{{"bucket", "b"}, {"key", std::to_string(i)}, {"value", std::string(100'000, 'v')}}
                 .dump() +
             '\n';
  const std::string input = f.write("in.jsonl", lines), output = f.path("out.jsonl");
  succeed(f.node(), f.load(input));
  const std::string recreate = "(cli bucket delete b --yes; cli bucket create b) >&2";
  // The full pipe stops the dump within its only page.
  const ProgramResult dumped = f.shell(fmt::format(
      R"((cli dump b --format jsonl; echo "status $?" >&2) | (for i in 1 2; do read -r l; echo "$l"; done; {}; cat) > {})",
      recreate, output));
  CHECK_MESSAGE(has_substring(dumped.err, "incomplete, so repeat it\nstatus 7"), dumped.err);
  check_failure(run(f.node(), "load --check " + output), 7, "b was deleted during the dump");

  succeed(f.node(), "put live v --bucket b");
  const std::string replace = " --replace --yes";
  check_failure(run(f.node(), f.load(output) + replace), 1, "--allow-incomplete");
  check_failure(f.shell(fmt::format("cat {} | cli {}", output, f.load("-") + replace)), 1,
                "--allow-incomplete");
  check_failure(f.shell(fmt::format("head -n 2 {} | cli {}", output, f.load("-") + replace)), 1,
                "truncated");
  check_failure(run(f.node(), f.load(input) + " --replace"), 2, "all keys of the bucket b");
  CHECK(succeed(f.node(), "keys b") == "live\n");
  CHECK(f.shell(fmt::format("cat {} | cli {} --allow-incomplete", output, f.load("-") + replace))
            .exit_status == 0);
  CHECK(run(f.node(), "get live --bucket b").exit_status == 1);

  succeed(f.node(), "bucket delete b --yes");
  check_failure(f.shell(fmt::format("(head -n 12 {0}; until cli get 10 --bucket b >/dev/null 2>&1; "
                                    "do :; done; {1}; tail -n +13 {0}) | cli {2}",
                                    input, recreate, f.load("-"))),
                7, "has deleted or flushed the bucket b");
}

TEST_CASE("dump: a load does not silently change when keys expire") {
  Fixture f(1, /*default_ttl_seconds=*/1000);
  succeed(f.node(), "bucket create forever --ttl 0");
  const auto load = [&](const std::string& bucket, uint64_t seconds) {
    json record = {{"bucket", bucket}, {"key", "k"}, {"value", "v"}};
    if (seconds != 0) record["expires_at"] = io::SystemClock().wall_ms() + seconds * 1000;
    return f.load(f.write("in.jsonl", record.dump()));
  };
  check_failure(run(f.node(), load("__default_lww__", 0)), 3, "TTL of 1000 s");
  check_failure(f.shell(fmt::format("cat {} | cli {}", f.path("in.jsonl"), f.load("-"))), 3,
                "TTL of 1000 s");
  check_failure(run(f.node(), load("__default_lww__", 9000)), 3, "expire earlier");
  check_failure(run(f.node(), load("forever", 900)), 3, "become permanent");
  CHECK(contents_of(f.node()).empty());
  succeed(f.node(), load("new", 0));
  CHECK(contents_of(f.node()) == Lines{R"({"bucket":"new","key":"k","value":"v"})"});
  succeed(f.node(), load("__default_lww__", 900));
  succeed(f.node(), load("__default_lww__", 0) + " --replace --yes --use-bucket-ttl");
}

TEST_CASE("dump: a load detects a repeated key and a second writer of its counters") {
  Fixture f(1);
  const std::string lines = counter_lines(1200);
  for (const std::string& repeated :
       {lines + counter_lines(1), std::string(R"({"bucket":"redis-0","key":"k","value":""}
{"bucket":"redis-0","key":"k","elements":[""]})")}) {
    check_failure(run(f.node(), "load --check " + f.write("repeated", repeated)), 1,
                  "more than once");
  }
  check_failure(
      f.shell(fmt::format(
          "(head -n 1100 {0}; until cli value k0 --bucket counters >/dev/null 2>&1; do :; done; "
          "cli incr k1107 1100 --bucket counters >&2; tail -n +1101 {0}) | cli {1}",
          f.write("in.jsonl", lines), f.load("-"))),
      3, "is 2200 instead of 1100");
  CHECK(succeed(f.node(), "value k1107 --bucket counters") == "1100\n");
}

TEST_CASE("dump: --replace deletes nothing if the disk is full") {
  Fixture f(1);
  succeed(f.node(), "bucket create b");
  succeed(f.node(), "put k v --bucket b");
  succeed(f.node(), "put k v");
  succeed(f.node(), "dump -o " + f.path("dump"));
  const Lines before = contents_of(f.node());
  if (!f.restart_with_full_disk(1)) return;
  check_failure(run(f.node(), f.load(f.path("dump")) + " --replace --yes"), 3, "min_free_mb");
  CHECK(contents_of(f.node()) == before);
}

TEST_CASE("dump: a cluster that loses members keeps its data and its backup, and can be rescued" *
          doctest::test_suite("long")) {
  Fixture f(3);
  succeed(f.node(), "bucket create all --w 3 --r 1");
  succeed(f.node(), "bucket create most --consistency consistent");
  succeed(f.node(), "bucket create redis-0 --type redis --consistency consistent");
  std::string lines;
  for (const char* bucket : {"all", "most", "redis-0"})
    lines += fmt::format("{{\"bucket\":\"{}\",\"key\":\"k\",\"value\":\"v\"}}\n", bucket);
  succeed(f.node(), f.load(f.write("in.jsonl", lines)));
  const std::string file = f.path("backup"), replace = f.load(file) + " --replace --yes";
  succeed(f.node(), "dump -o " + file);
  const std::string backup = read_file(file);

  if (f.restart_with_full_disk(3)) {
    f.cluster.wait_until_stable({1, 2, 3});
    check_failure(run(f.node(), replace + " --bucket most"), 3, "MiB for its reserve");
  }

  f.node(3).kill_hard();
  check_failure(run(f.node(), replace), 3, "needs every member");
  // A default bucket is emptied key by key, which would miss the keys that only node 3 has.
  succeed(f.node(), "put old v");
  const std::string record = R"({"bucket":"__default_lww__","key":"new","value":"v"})";
  check_failure(run(f.node(), f.load(f.write("default.jsonl", record + "\n")) + " --replace --yes"),
                3, "needs every member");
  succeed(f.node(), "get old");
  succeed(f.node(), "delete old");
  f.node(2).kill_hard();
  check_failure(run(f.node(), replace + " --quorums 1,1,3"), 3, "overdue: node2, node3");
  check_failure(run(f.node(), "dump --r 1 --yes -o " + file), 7, "node2 did not respond");
  CHECK((read_file(file) == backup));
  check_failure(run(f.node(), "load --check " + file + ".partial"), 7, "node2 did not respond");

  REQUIRE(poll_until(60000, [&] { return run(f.node(), "cluster force --yes").exit_status == 0; }));
  check_failure(run(f.node(), "dump"), 3, "--r 1");
  CHECK(contents_of(f.node(), " --r 1") == records_of(lines));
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
  check_failure(run(target, load + " --replace"), 2, "the user app");
  std::string invalid = succeed(source, admin + "dump --users --format jsonl");
  std::ofstream(file("invalid")) << invalid.replace(invalid.find("read:*"), 4, "reed");
  check_failure(run(target, fmt::format("{}load {} --state {} --users --replace --yes", admin,
                                        file("invalid"), file("state"))),
                1, "the user app is invalid");
  CHECK(has_substring(succeed(target, admin + "user list"), "app"));

  for (const std::string granted : {"read,buckets", "read,write", "write,buckets"}) {
    const std::string name = granted.substr(0, 1) + granted.back();
    REQUIRE(io::create_file(
                file(name),
                succeed(source, fmt::format("{}user create {} --grant {}:b", admin, name, granted)),
                0600)
                .ok());
    run(source, admin + "bucket create b");
    succeed(source, admin + "put k live --bucket b");
    succeed(source, admin + "dump b --yes -o " + file("b"));
    check_failure(
        run(source, fmt::format("--user {} --secret-file {} load {} --state {} --replace --yes",
                                name, file(name), file("b"), file("state"))),
        3, "lacks the permission");
    CHECK(succeed(source, admin + "get k --bucket b") == "live\n");
  }

  const ProgramResult loaded = run(target, load + " --replace --yes");
  REQUIRE_MESSAGE(loaded.exit_status == 0, loaded.err);
  CHECK(has_substring(loaded.err, "loaded 1 users"));
  for (const char* secret : {"old", "new"})
    CHECK(contents_of(target, " --user app --secret-file " + file(secret)).size() == 1);
}

TEST_CASE("dump: counters stay unverified while a replica is down" * doctest::test_suite("long")) {
  Fixture f(3);
  succeed(f.node(), "bucket create counters --type pn_counter --w 2");
  const std::string lines = counter_lines(30'000);
  const std::string load = f.load(f.write("in.jsonl", lines));
  const std::string brief_load = load + " --retry-seconds 5";
  auto loading = std::async(std::launch::async, [&] { return run(f.node(), brief_load); });
  wait_for_writes(f.node());
  // Without a quorum, the updates in flight time out after they were applied.
  f.node(2).signal(SIGSTOP);
  f.node(3).kill_hard();
  CHECK(loading.get().exit_status == 4);
  f.node(2).signal(SIGCONT);
  const ProgramResult unverified = run(f.node(), brief_load + " --resume");
  CHECK(unverified.exit_status == 4);
  CHECK(has_substring(unverified.err, "unverified counter: bucket counters, key k"));
  const json summary = json::parse(run(f.node(), "--json dump -o " + f.path("degraded")).out);
  CHECK(summary["missing_replicas"] == json::array({"node3"}));
  f.cluster.start(3);
  succeed(f.node(2), load + " --resume");
  CHECK((contents_of(f.node(3)) == records_of(lines)));
}

TEST_CASE("dump: a load does not resume after the loss of W members" *
          doctest::test_suite("long")) {
  Fixture f(3);
  const std::string lines = counter_lines(3'000);
  const auto load = [&](const std::string& w, const std::string& input) {
    return fmt::format("load {} --bucket counters --into w{} --quorums {},1,3 --state {}", input, w,
                       w, f.path("state" + w));
  };
  const std::string truncated = f.write("truncated", lines.substr(0, lines.size() - 5));
  for (const char* w : {"1", "2"})
    REQUIRE(f.shell(fmt::format("cat {} | cli {}", truncated, load(w, "-"))).exit_status == 1);
  const std::string full = f.write("full", succeed(f.node(), "dump w1 __default_lww__"));
  succeed(f.node(), "bucket create empty --type pn_counter");
  f.node(3).kill_hard();
  check_failure(run(f.node(), f.load(full) + " --bucket w1 --into empty"), 3, "cannot verify");
  const auto piped =
      f.shell(fmt::format("cat {} | cli {} --bucket __default_lww__", full, f.load("-")));
  CHECK_MESSAGE(piped.exit_status == 0, piped.err);
  succeed(f.node(), "cluster remove node3 --accept-loss --yes");
  const std::string complete = f.write("in.jsonl", lines);
  succeed(f.node(), "bucket update w1 --w 2");
  check_failure(run(f.node(), load("1", complete) + " --resume"), 7, "lost 1 of its members");
  const ProgramResult resumed = run(f.node(), load("2", complete) + " --resume");
  CHECK_MESSAGE(has_substring(resumed.err + resumed.out, "loaded 3000 keys"), resumed.err);
}

}  // namespace vordb::server::process_dump_test
