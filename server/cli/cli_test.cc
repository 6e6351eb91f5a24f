// Tests the text output, JSON output and exit statuses of vordb-cli against a real node.
#include "server/cli/cli.h"

#include <doctest/doctest.h>
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>

#include "io/access/secret_file.h"
#include "io/net/certificate.h"
#include "server/process_tests/process_harness.h"

namespace vordb::server::cli_test {
namespace {

struct CliResult {
  int status = -1;
  std::string out;
  std::string err;
};

// `interactive`: stdin is treated as a terminal.
CliResult run(const std::vector<std::string>& arguments, const std::string& input = "",
              bool interactive = false) {
  std::istringstream in(input);
  std::ostringstream out, err;
  Cli cli{in, out, err, interactive};
  const int status = run_cli(arguments, cli);
  return {status, out.str(), err.str()};
}

bool contains(const std::string& text, const std::string& part) { return text.contains(part); }

// Starts a node and runs commands against it.
class Client {
 public:
  Client() : node_(dir_.path() + "/data") { node_.start(); }
  CliResult operator()(std::vector<std::string> arguments, const std::string& input = "",
                       bool interactive = false) {
    arguments.insert(arguments.begin(), {"--tcp-port", std::to_string(node_.tcp_port()),
                                         "--http-port", std::to_string(node_.http_port())});
    return run(arguments, input, interactive);
  }
  NodeProcess& node() { return node_; }
  nlohmann::json json(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "--json");
    const CliResult result = (*this)(std::move(arguments));
    CHECK_MESSAGE(result.status == kCliOk, result.out);
    return nlohmann::json::parse(result.out);
  }

 private:
  TempDir dir_;
  NodeProcess node_;
};

TEST_CASE("invalid arguments print an error and exit with status 2") {
  for (const std::vector<std::string>& arguments : std::vector<std::vector<std::string>>{
           {},
           {"fly"},
           {"put", "k"},
           {"members"},
           {"incr", "k", "0"},
           {"incr", "k", "9223372036854775808"},
           {"get", "k", "--r", "0"},
           {"--tcp-port", "70000", "ping"},
           {"get", "k", "--context", "!"},
           {"bucket"},
           {"bucket", "create", "b", "--type", "x"},
           {"bucket", "create", "b", "--w", "2", "--consistency", "session"}}) {
    const CliResult result = run(arguments);
    CAPTURE(result.err);
    CHECK(result.status == kCliUsage);
    CHECK_FALSE(result.err.empty());
    CHECK(result.out.empty());
  }
}

TEST_CASE("an unknown command is reported with a suggestion") {
  const auto check_error = [](const std::vector<std::string>& arguments,
                              const std::string& expected) {
    const CliResult result = run(arguments);
    CHECK(result.status == kCliUsage);
    CHECK_MESSAGE(contains(result.err, expected), result.err);
  };
  check_error({"bucket", "creat", "x"}, "unknown command `bucket creat`; did you mean create?");
  check_error({"version"}, "unknown command `version`; did you mean --version?");
  check_error({"--host", "h", "gte", "k"}, "unknown command `gte`; did you mean get?");
  check_error({"cluster", "handof", "--watch"}, "`cluster handof`; did you mean handoff?");
  check_error({"handof"}, "unknown command `handof`\n");  // hidden aliases are not suggested
  check_error({"--hots", "h", "get", "k"}, "--hots");
  check_error({"incomprehensible"}, "unknown command `incomprehensible`\n");
  check_error({"--hots", "h"}, "unknown option `--hots`; did you mean --host?");
  check_error({"\x1b[2Jwipe"}, "unknown command `\\x1b[2Jwipe`");
  check_error({"get", "k", "\x1b[2J"}, "\\x1b[2J");
  check_error({"bucket"}, "A subcommand is required");
  const CliResult json = run({"--json", "bucket", "lits"});
  CHECK(nlohmann::json::parse(json.out)["message"] ==
        "unknown command `bucket lits`; did you mean list?");
}

TEST_CASE("numbers in flags and variables are decimal, even with leading zeros") {
  Client cli;
  CHECK(cli({"bucket", "create", "b", "--ttl", "010"}).status == kCliOk);
  CHECK(cli.json({"bucket", "show", "b"})["ttl_seconds"] == 10);
  CHECK(cli({"bucket", "create", "c", "--ttl", "089", "--n", "01"}).status == kCliOk);
  CHECK(cli.json({"bucket", "show", "c"})["ttl_seconds"] == 89);
  CHECK(cli({"bucket", "create", "d", "--ttl", "000"}).status == kCliOk);
  CHECK(cli.json({"bucket", "show", "d"})["ttl_seconds"] == 0);
  CHECK(cli({"incr", "n", "010"}).status == kCliOk);
  CHECK(cli({"value", "n"}).out == "10\n");
  for (const char* other : {"0x10", "+5", " 5", "5 ", "5.0", "ten", ""}) {
    CAPTURE(other);
    CHECK(cli({"bucket", "create", "e", "--ttl", other}).status == kCliUsage);
  }
  const std::string port = "0" + std::to_string(cli.node().tcp_port());
  CHECK(run_program("vordb-cli", {"ping"}, {{"VORDB_TCP_PORT", port}}).exit_status == kCliOk);
  CHECK(run_program("vordb-cli", {"ping", "--tcp-port", port}).exit_status == kCliOk);
  // Keys and values keep their leading zeros.
  CHECK(cli({"put", "007", "0042"}).status == kCliOk);
  CHECK(cli({"get", "007"}).out == "0042\n");
  const ProgramResult bench = run_program(
      "vordb-bench", {"--tcp-port", port, "--seconds", "0.01", "--clients", "010", "--json"});
  CHECK_MESSAGE(contains(bench.out, "\"clients\":10"), bench.out, bench.err);
}

TEST_CASE("a refused connection prints a hint and exits with status 5") {
  const std::string port = std::to_string(free_port());
  const CliResult tcp = run({"--tcp-port", port, "get", "k"});
  CHECK(tcp.status == kCliUnreachable);
  CHECK(contains(tcp.err, "127.0.0.1:" + port + ": Connection refused"));
  CHECK(contains(tcp.err, "at --host 127.0.0.1 and --tcp-port " + port));
  const CliResult http = run({"--http-port", port, "status"});
  CHECK(http.status == kCliUnreachable);
  CHECK(contains(http.err, "--http-port " + port));
  const CliResult json = run({"--json", "--tcp-port", port, "put", "k", "v"});
  CHECK(json.status == kCliUnreachable);
  CHECK(nlohmann::json::parse(json.out)["outcome"] == "rejected");
}

TEST_CASE("with --json every failure is one JSON object on standard output") {
  const std::string port = std::to_string(free_port());
  const auto check_failure = [](const CliResult& result, int status, const std::string& code,
                                const std::string& outcome) {
    CAPTURE(result.out);
    CHECK(result.status == status);
    CHECK(result.err.empty());
    const nlohmann::json json = nlohmann::json::parse(result.out, nullptr, false);
    REQUIRE(json.is_object());
    CHECK(json["error"] == code);
    CHECK(json["outcome"] == outcome);
    CHECK_FALSE(json["message"].get<std::string>().empty());
  };
  check_failure(run({"--json", "--http-port", port, "status"}), kCliUnreachable, "UNREACHABLE",
                "rejected");
  for (const char* command : {"members", "ring", "repair", "leave", "force", "full-sync"}) {
    CAPTURE(command);
    check_failure(run({"--json", "--http-port", port, "cluster", command}), kCliUnreachable,
                  "UNREACHABLE", "rejected");
  }
  check_failure(run({"ping", "--tcp-port", port, "--json"}), kCliUnreachable, "UNREACHABLE",
                "rejected");
  for (const std::vector<std::string>& arguments :
       std::vector<std::vector<std::string>>{{"--json"},
                                             {"--json", "fly"},
                                             {"put", "k", "--json"},
                                             {"get", "--json", "k", "--r", "0"},
                                             {"incr", "k", "0", "--json"},
                                             {"--json", "get", "k", "--context", "!"}})
    check_failure(run(arguments), kCliUsage, "BAD_USAGE", "rejected");
  // After --, "--json" is an element and not the flag.
  CHECK(run({"add", "--nonsense", "--", "--json"}).out.empty());
  Client cli;
  check_failure(cli({"--json", "bucket", "show", "absent"}), kCliRejected, "NOT_FOUND", "rejected");
  check_failure(cli({"--json", "cluster", "down", "absent"}), kCliRejected, "bad_request",
                "rejected");
  // An HTTP request to the binary protocol port fails.
  check_failure(run({"--json", "--http-port", std::to_string(cli.node().tcp_port()), "status"}),
                kCliUnreachable, "UNREACHABLE", "rejected");
}

TEST_CASE("errors on standard input and standard output are reported") {
  Client cli;
  const std::map<std::string, std::string> environment = {
      {"VORDB_TCP_PORT", std::to_string(cli.node().tcp_port())}};
  for (const char* script : {"exec \"$0\" put k - < /tmp", "exec \"$0\" put k - <&-",
                             "exec \"$0\" add s - < /tmp", "exec \"$0\" contains s - < /tmp"}) {
    CAPTURE(script);
    const ProgramResult result = run_in_shell("vordb-cli", script, environment);
    CHECK(result.exit_status == kCliUsage);
    CHECK(contains(result.err, "cannot read from standard input"));
  }
  CHECK(cli({"get", "k"}).status == kCliNotFound);
  CHECK(cli({"put", "k", "v"}).status == kCliOk);
  for (const char* script : {"exec \"$0\" get k > /dev/full", "exec \"$0\" get k >&-",
                             "exec \"$0\" --help > /dev/full"}) {
    CAPTURE(script);
    const ProgramResult result = run_in_shell("vordb-cli", script, environment);
    CHECK(result.exit_status == kCliUnknown);
    CHECK(contains(result.err, "cannot write to standard output"));
  }
}

TEST_CASE("registers from the shell: text, binary values, standard input, JSON") {
  Client cli;
  CHECK(cli({"put", "k", "v"}).out == "ok\n");
  CHECK(cli({"get", "k"}).out == "v\n");
  CHECK(cli({"get", "k", "--raw"}).out == "v");
  const std::string binary("\x00\x01\n\xff", 4);
  CHECK(cli({"put", "b", "-"}, binary).status == kCliOk);
  CHECK(cli({"--raw", "get", "b"}).out == binary);
  CHECK(cli.json({"get", "b"})["value_base64"] == "AAEK/w==");
  CHECK(cli.node().http("PUT", "/kv/b", cli.json({"get", "b"}).dump()).status == 200);
  CHECK(cli.json({"get", "b"})["value_base64"] == "AAEK/w==");
  const nlohmann::json response = cli.json({"put", "k", "w"});
  CHECK(response["ok"] == true);
  CHECK(response["timestamp"].get<int64_t>() > 0);
  CHECK(cli.json({"get", "k"})["value"] == "w");
  CHECK(cli.json({"get", "k", "--context", response["context"].get<std::string>()})["value"] ==
        "w");
  CHECK(cli({"delete", "k"}).status == kCliOk);
  const CliResult absent = cli({"get", "k"});
  CHECK(absent.status == kCliNotFound);
  CHECK(absent.out.empty());
  CHECK(absent.err ==
        "not found: k\n"
        "  hint: Registers (get), sets (members) and counters (value) are in separate buckets. "
        "To read a Redis key, use a Redis client.\n");
}

TEST_CASE("sets and counters from the shell") {
  Client cli;
  CHECK(cli({"add", "s", "b", "a", "c"}).status == kCliOk);
  CHECK(cli({"remove", "s", "c"}).status == kCliOk);
  CHECK(cli({"members", "s"}).out == "a\nb\n");
  CHECK(cli.json({"members", "s", "--limit", "1"})["members"] == nlohmann::json::array({"a"}));
  CHECK(cli({"members", "s", "--after", "a"}).out == "b\n");
  CHECK(cli({"contains", "s", "a"}).out == "yes\n");
  CHECK(cli({"contains", "s", "c"}).status == kCliNotFound);
  CHECK(cli({"contains", "s", "-"}, "a").status == kCliOk);

  CHECK(cli({"incr", "n"}).status == kCliOk);
  CHECK(cli({"incr", "n", "10", "--token", "t"}).status == kCliOk);
  CHECK(cli({"incr", "n", "10", "--token", "t"}).status == kCliOk);
  CHECK(cli({"decr", "n", "4"}).status == kCliOk);
  CHECK(cli({"value", "n"}).out == "7\n");
  CHECK(cli.json({"value", "n"})["value"] == 7);
}

TEST_CASE("a page after the last element of an existing set is empty instead of not found") {
  Client cli;
  const auto page = [&](const std::string& target, int status) {
    const io::HttpClientResponse response = cli.node().http("GET", target);
    CHECK_MESSAGE(response.status == status, target, response.body);
    return nlohmann::json::parse(response.body);
  };
  CHECK(cli({"add", "s", "a", "b", "c"}).status == kCliOk);
  CHECK(cli({"bucket", "create", "ttl", "--type", "orswot", "--ttl", "1000"}).status == kCliOk);
  CHECK(cli({"add", "s", "a", "b", "c", "--bucket", "ttl"}).status == kCliOk);
  for (const std::string path : {"/set/s", "/bucket/ttl/s"}) {
    for (const char* after : {"c", "zz"}) {
      const nlohmann::json response = page(path + "?after=" + after, 200);
      CHECK(response["members"] == nlohmann::json::array());
      CHECK_FALSE(response.contains("next"));
      CHECK(page(path + "?limit=1&after=" + after, 200)["members"].empty());
    }
    CHECK(page(path + "?after=b", 200)["members"] == nlohmann::json::array({"c"}));
  }
  CHECK(cli({"members", "s", "--after", "c"}).status == kCliOk);
  // The last element of the previous page may have been removed.
  CHECK(cli({"remove", "s", "b", "c"}).status == kCliOk);
  page("/set/s?after=c", 200);
  CHECK(cli({"remove", "s", "a"}).status == kCliOk);
  page("/set/s?after=c", 404);
  page("/set/absent?after=c", 404);
  CHECK(cli({"members", "absent", "--after", "c"}).status == kCliNotFound);
  // Listing an existing bucket succeeds even if there are no keys.
  const std::string next = cli.json({"keys", "ttl", "--limit", "1"}).value("next", "AA");
  CHECK(page("/bucket/ttl?after=" + next, 200)["keys"].empty());
  CHECK(cli({"bucket", "create", "none"}).status == kCliOk);
  CHECK(page("/bucket/none", 200)["keys"].empty());
}

TEST_CASE("elements, keys and values with special characters are passed verbatim") {
  Client cli;
  const std::vector<std::string> texts = {"[a,b]", "[1,2]", "[]",    "{}",  "%%",   "[",
                                          "]",     "a,b",   "\"q\"", "'q'", "\\n",  "-5",
                                          "[[x]]", "#",     "a=b",   "put", "true", "++"};
  std::vector<std::string> sorted = texts;
  std::sort(sorted.begin(), sorted.end());
  std::vector<std::string> arguments = {"add", "all"};
  arguments.insert(arguments.end(), texts.begin(), texts.end());
  CHECK(cli(arguments).status == kCliOk);
  CHECK(cli.json({"members", "all"})["members"] == nlohmann::json(sorted));
  for (const std::string& text : texts) {
    CAPTURE(text);
    CHECK(cli({"add", "s", text}).status == kCliOk);
    CHECK(cli.json({"members", "s"})["members"] == nlohmann::json::array({text}));
    CHECK(cli({"contains", "s", text}).out == "yes\n");
    CHECK(cli({"members", "s", "--after", text}).out.empty());
    CHECK(cli({"members", "s", "--after=" + text}).out.empty());
    CHECK(cli({"remove", "s", text}).status == kCliOk);
    CHECK(cli({"members", "s"}).status == kCliNotFound);
    CHECK(cli({"put", text, text}).status == kCliOk);
    CHECK(cli({"get", text, "--raw"}).out == text);
    CHECK(cli({"put", text, "w", "--token", text}).status == kCliOk);
    CHECK(cli({"bucket", "create", text, "--type", "orswot"}).status == kCliOk);
    CHECK(cli({"add", text, text, "--bucket", text}).status == kCliOk);
    CHECK(cli({"keys", text}).out == text + "\n");
  }
  CHECK(cli({"put", "--", "--key", "-v"}).status == kCliOk);
  CHECK(cli({"get", "--", "--key"}).out == "-v\n");
  CHECK(cli({"add", "dashes", "--", "-x", "--json", "[a,b]"}).status == kCliOk);
  CHECK(cli({"members", "dashes"}).out == "--json\n-x\n[a,b]\n");
  CHECK(cli({"add", "late", "a", "--", "--json", "--", "-h"}).status == kCliOk);
  CHECK(cli({"members", "late"}).out == "--\n--json\n-h\na\n");
  CHECK(cli({"members", "--after", "--", "late"}).out == "--json\n-h\na\n");
  CHECK(cli({"members", "late", "--limit", "2"}).err.ends_with(" --after='--json'\n"));
  CHECK(cli({"members", "late", "--after=--json"}).out == "-h\na\n");
  CHECK(cli({"add", "braces", "{}", "%%"}).status == kCliOk);
  CHECK(cli({"members", "braces"}).out == "%%\n{}\n");
  CHECK(cli({"put", "empty", ""}).status == kCliOk);
  CHECK(cli({"get", "empty", "--raw"}).out.empty());
}

TEST_CASE("an empty or unusable argument is rejected, and does not shift the other arguments") {
  Client cli;
  CHECK(cli({"put", "k", "v"}).status == kCliOk);
  CHECK(cli({"delete", "k", "--token=", "--bucket=other"}).status == kCliUsage);
  CHECK(cli({"delete", "k", "--bucket", ""}).status == kCliUsage);
  CHECK(cli({"get", "k"}).out == "v\n");
  CHECK(cli({"add", "s", "--context=", "a", "b", "--", "--token="}).status == kCliOk);
  CHECK(cli({"add", "s", "-", "-"}, "x").status == kCliUsage);
  CHECK(cli({"members", "s"}).out == "--token=\na\nb\n");
  CHECK(cli({"secret", ""}).status == kCliUsage);
  CHECK(cli({"cluster", "down", "\xff"}).status == kCliUsage);
}

TEST_CASE("buckets and their keys from the shell") {
  Client cli;
  CHECK(cli({"bucket", "create", "b", "--type", "orswot", "--ttl", "1000"}).status == kCliOk);
  const CliResult duplicate = cli({"bucket", "create", "b"});
  CHECK(duplicate.status == kCliRejected);
  CHECK(contains(duplicate.err, "ALREADY_EXISTS"));
  CHECK(cli.json({"bucket", "show", "b"})["ttl_seconds"] == 1000);
  CHECK(contains(cli({"bucket", "list"}).out, "__default_lww__"));
  CHECK(cli.json({"bucket", "list"}).size() == 4);
  for (const char* key : {"x", "y", "z"})
    CHECK(cli({"add", key, "e", "--bucket", "b"}).status == kCliOk);
  std::vector<std::string> keys = cli.json({"keys", "b"})["keys"];
  std::sort(keys.begin(), keys.end());
  CHECK(keys == std::vector<std::string>{"x", "y", "z"});
  const nlohmann::json page = cli.json({"keys", "b", "--limit", "2"});
  CHECK(page["keys"].size() == 2);
  CHECK(cli.json({"keys", "b", "--limit", "2", "--after", page["next"].get<std::string>()})["keys"]
            .size() == 1);
  CHECK(cli({"put", "k", "v", "--bucket", "b"}).status == kCliRejected);
  CHECK(cli({"bucket", "delete", "b"}).status == kCliUsage);
  CHECK(cli({"bucket", "delete", "b"}, "n\n", true).status == kCliUsage);
  CHECK(cli({"bucket", "delete", "absent"}).status == kCliRejected);
  CHECK(cli({"bucket", "delete", "b"}, "y\n", true).status == kCliOk);
  CHECK(poll_until(10000, [&] {
    return contains(cli.node().log(), R"("action":"delete_bucket","object":"b","outcome":"ok")");
  }));
  CHECK(cli({"add", "x", "e", "--bucket", "b"}).status == kCliRejected);
}

TEST_CASE("ping, status and the cluster from the shell") {
  Client cli;
  CHECK(contains(cli({"ping"}).out, "pong"));
  CHECK(contains(cli({"status"}).out, "status: running\n"));
  CHECK(cli.json({"status"})["num_vnodes"].get<int>() > 0);
  const CliResult members = cli({"cluster", "members"});
  CHECK(members.status == kCliOk);
  CHECK(contains(members.out, "node1"));
  CHECK(cli.json({"cluster", "members"})["members"].size() == 1);
  CHECK(contains(cli({"cluster", "ring"}).out, "ring of 256 partitions"));
  CHECK(contains(cli({"cluster", "ring"}).out, "node1"));
  CHECK(contains(cli({"cluster", "ring", "--partitions"}).out, "255"));
  CHECK(cli.json({"cluster", "ring"})["owners"].size() == 256);
  CHECK(contains(cli({"cluster", "handoff"}).out, "moving: 0"));
  CHECK(contains(cli({"cluster", "handoff", "--watch"}).out, "no handoff in progress"));
  CHECK(cli({"cluster", "repair"}).status == kCliOk);
  CHECK(cli({"cluster", "full-sync"}).status == kCliOk);
  const CliResult plan = cli({"cluster", "plan", "join", "node2"});
  CHECK(plan.status == kCliOk);
  CHECK(contains(plan.out, "node2"));
  CHECK(cli.json({"cluster", "plan", "join", "node2"})["members"].size() == 2);
  CHECK(cli({"cluster", "plan", "leave", "nobody"}).status == kCliRejected);
  CHECK(cli({"cluster", "down", "nobody"}).status == kCliRejected);
  CHECK(cli({"cluster", "remove", "nobody"}).status == kCliRejected);
  CHECK(cli({"cluster", "replace", "nobody"}).status == kCliRejected);
  CHECK(cli({"cluster", "join", "nonsense"}).status == kCliRejected);

  // The top-level aliases work, but --help lists them only under `cluster`.
  CHECK(cli.json({"ring"})["owners"].size() == 256);
  for (const std::string alias : {"ring", "handoff", "plan", "join", "leave", "down", "replace",
                                  "force", "repair", "full-sync"}) {
    CAPTURE(alias);
    const std::string entry = "\n  " + alias + " ";
    CHECK_FALSE(contains(run({"--help"}).out, entry));
    CHECK(contains(run({"cluster", "--help"}).out, entry));
  }
}

TEST_CASE("commands that may lose writes require confirmation or --yes") {
  Client cli;
  const uint64_t version = cli.json({"cluster", "ring"})["version"];
  const std::vector<std::string> force = {"cluster", "force"};
  CliResult result = cli(force);
  CHECK(result.status == kCliUsage);
  CHECK(contains(result.err, "--yes"));
  for (const char* no : {"", "n\n", "\n", "yesss\n"}) {
    result = cli(force, no, true);
    CHECK(result.status == kCliUsage);
    CHECK(contains(result.err, "Aborted."));
  }
  // An impossible change fails before the prompt.
  CHECK(cli({"cluster", "leave"}).status == kCliRejected);
  CHECK(cli({"cluster", "replace", "nobody", "--accept-loss", "--yes"}).status == kCliRejected);
  CHECK(cli({"cluster", "remove", "nobody"}).status == kCliRejected);

  CHECK(cli.json({"cluster", "ring"})["version"] == version);
  for (const char* yes : {"y\n", "yes\n"}) CHECK(cli(force, yes, true).status == kCliOk);
  CHECK(cli({"cluster", "force", "--yes"}).status == kCliOk);
  CHECK(cli.json({"cluster", "ring"})["version"] > version);
  CHECK(cli.json({"cluster", "members"})["members"].size() == 1);
}

TEST_CASE("deleting a user or a secret requires confirmation, and is logged") {
  Client cli;
  REQUIRE(poll_until(
      30000, [&] { return cli({"user", "create", "u", "--grant", "monitor"}).status == kCliOk; }));
  CHECK(cli({"user", "rotate", "u", "--finish"}).status == kCliRejected);
  CHECK(cli({"user", "delete", "nobody"}).status == kCliRejected);
  CHECK(cli({"user", "rotate", "u"}).status == kCliOk);
  const nlohmann::json before = cli.json({"user", "list"});
  CHECK(cli({"user", "rotate", "u", "--finish"}).status == kCliUsage);
  CHECK(contains(cli({"user", "delete", "u"}, "n\n", true).err, "monitor"));
  CHECK(cli.json({"user", "list"}) == before);
  CHECK(cli({"user", "rotate", "u", "--finish"}, "y\n", true).status == kCliOk);
  CHECK(cli({"user", "delete", "u", "--yes"}).status == kCliOk);
  CHECK(poll_until(10000, [&] { return contains(cli.node().log(), "admin/users/delete"); }));
}

TEST_CASE("cert create replaces a certificate only with consent and with a usable authority") {
  const TempDir directory;
  const std::string& path = directory.path();
  REQUIRE(run({"cert", "create", path, "first"}).status == kCliOk);
  const std::string key = read_file(path + "/node.key");
  const CliResult unconfirmed = run({"cert", "create", path, "second"});
  CHECK(unconfirmed.status == kCliUsage);
  CHECK(contains(unconfirmed.err, "for first"));

  const io::CertificateAndKey authority{read_file(path + "/ca.crt"), read_file(path + "/ca.key")};
  for (const auto& [days, problem] : {std::pair{-1, "expired at"}, {30, "may not sign"}}) {
    const io::CertificateAndKey unusable = io::issue_certificate(authority, {"ca"}, days).value();
    std::filesystem::remove(path + "/ca.key");
    REQUIRE(io::create_file(path + "/ca.key", unusable.key, 0400).ok());
    std::ofstream(path + "/ca.crt") << unusable.certificate;
    const CliResult result = run({"cert", "create", path, "second", "--yes"});
    CHECK(result.status == kCliUsage);
    CHECK(contains(result.err, problem));
  }
  CHECK((read_file(path + "/node.key") == key));
}

TEST_CASE("a join through a closed port fails and changes nothing") {
  Client cli;
  const CliResult join = cli({"cluster", "join", "127.0.0.1:" + std::to_string(free_port())});
  CHECK(join.status != kCliOk);
  CHECK(cli.json({"cluster", "members"})["members"].size() == 1);
}

TEST_CASE("stored control characters do not reach a terminal") {
  Client client;
  const auto on_terminal = [&](std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {"--tcp-port", std::to_string(client.node().tcp_port())});
    std::stringstream screen;
    Cli cli{screen, screen, screen, true, true};
    CHECK(run_cli(arguments, cli) == kCliOk);
    return screen.str();
  };
  client({"put", "k", "é\u009b\x9b\u202e\u202c"});
  CHECK(on_terminal({"get", "k"}) == "é\\u009b\\x9b\\u202e\\u202c\n");
  client({"add", "s", "a\u009b", "b"});
  CHECK_FALSE(contains(on_terminal({"members", "s", "--limit", "1"}), "\u009b"));
  CHECK(contains(on_terminal({"--json", "members", "s"}), "a\\u009b"));
  CHECK(client({"members", "s"}).out == "a\u009b\nb\n");
}

}  // namespace
}  // namespace vordb::server::cli_test
