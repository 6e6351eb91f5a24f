// The flight recorder and its replay. Faults of core/ and of the disk are provoked in a shard that
// runs in the test process. The other tests use real nodes.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <random>
#include <thread>

#include "absl/strings/str_split.h"
#include "core/env/testing/null_env.h"
#include "core/recorder/recorded_call.h"
#include "core/shard/testing/shard_harness.h"
#include "core/types/redis/commands/resp.h"
#include "core/types/redis/data/key_layout.h"
#include "io/access/secret_file.h"
#include "io/recorder/flight_recorder.h"
#include "io/testing/memory_log.h"
#include "proto/client.pb.h"
#include "server/common/version.h"
#include "server/process_tests/cluster_harness.h"
#include "sim/replay/seed_test.h"

namespace vordb::server::process_recorder_test {
namespace {

namespace fs = std::filesystem;
using Json = nlohmann::json;
using recorder::RecordKind;

// A single-shard node on a MemoryDisk, with a FlightRecorder.
class RecordedShard final : Clock, NullNetwork, Random, NullTelemetry {
 public:
  RecordedShard(const std::string& path, uint64_t max_bytes, uint64_t cache_bytes = 0,
                uint64_t min_free_bytes = 0)
      : directory_(*io::RecorderDirectory::open(path, memory_log.logger)),
        shard_(0, options_with_cache(cache_bytes)),
        recorder_({directory_.get(), version(), "node1", 1, 0, max_bytes, min_free_bytes}, shard_,
                  env_, {std::shared_ptr<void>(), &memory_log.logger}) {
    REQUIRE(shard_.start(recorder_.record_call(RecordKind::kStart)).ok());
    settle();
  }
  ~RecordedShard() override { finish_checkpoint(); }

  ClientReply execute(Operation operation, const std::string& key, const std::string& value = "") {
    return execute({.operation = operation, .key = key, .value = value});
  }
  ClientReply execute(ClientRequest request) {
    Env& env = recorder_.record_call(request);
    shard_.submit(std::move(request), env);
    settle();
    return last_reply_;
  }
  void deliver(const DiskEvent& event) { shard_.on_disk(event, recorder_.record_call(event)); }
  // Records a call without making it, as if the process had died in it.
  template <typename T>
  void record_only(const T& argument) {
    recorder_.record_call(argument);
  }
  void advance(uint64_t us) {
    now_us_ += us;
    shard_.tick(recorder_.record_call(RecordKind::kTick));
    settle();
  }
  const io::RecorderDirectory& directory() const { return *directory_; }

  io::testing::MemoryLog memory_log;
  sim::MemoryDisk disk;

 private:
  static NodeOptions options_with_cache(uint64_t cache_bytes) {
    NodeOptions options = sim::ShardHarness::small_node_options();
    options.cache_bytes = cache_bytes;
    return options;
  }
  void settle() {
    shard_.end_turn(recorder_.record_call(RecordKind::kEndTurn));
    while (disk.pending_batches() > 0) {
      deliver(disk.make_durable());
      shard_.end_turn(recorder_.record_call(RecordKind::kEndTurn));
    }
    finish_checkpoint();
  }
  void finish_checkpoint() {
    do recorder_.poll();
    while (recorder_.is_writing_checkpoint());
  }

  uint64_t wall_ms() override { return 1'800'000'000'000 + now_us_ / 1000; }
  uint64_t monotonic_us() override { return now_us_; }
  uint64_t cpu_us() override { return ++cpu_readings_ / 10 * 4000; }
  uint64_t next() override { return random_(); }
  void reply(ClientId, ClientReply&& reply) override { last_reply_ = std::move(reply); }

  uint64_t now_us_ = 1'000'000;
  uint64_t cpu_readings_ = 0;
  std::mt19937_64 random_;
  ClientReply last_reply_;
  Env env_{*this, *this, disk, *this, *this};
  std::unique_ptr<io::RecorderDirectory> directory_;
  Shard shard_;
  io::FlightRecorder recorder_;
};

constexpr uint64_t kWindowBytes = 2 << 20;

// Writes until the window has wrapped several times.
void fill_window(RecordedShard& shard) {
  for (int i = 0; i < 600; ++i) {
    shard.execute(Operation::kPut, fmt::format("k{}", i % 100),
                  std::string(2000, char('a' + i % 26)));
    shard.advance(1000);
  }
}

uint64_t directory_bytes(const std::string& path) {
  uint64_t bytes = 0;
  for (const auto& file : fs::directory_iterator(path)) bytes += file.file_size();
  return bytes;
}

// Returns the files with this extension, oldest first.
std::vector<std::string> files_of(const std::string& path, const std::string& extension) {
  std::vector<std::string> files;
  for (const auto& file : fs::directory_iterator(path)) {
    if (file.path().extension() == extension) files.push_back(file.path());
  }
  std::sort(files.begin(), files.end(), [](const std::string& a, const std::string& b) {
    return std::pair(a.size(), a) < std::pair(b.size(), b);
  });
  return files;
}

void write_whole_file(const std::string& path, const std::string& bytes) {
  std::ofstream(path, std::ios::binary | std::ios::trunc) << bytes;
}

// Returns the result for the first shard.
Json replay(const std::string& path, int expected_status) {
  const ProgramResult result = run_program("vordb-sim", {"replay", path, "--json"});
  REQUIRE_MESSAGE(result.exit_status == expected_status, result.out << result.err);
  return Json::parse(result.out)["shards"][0];
}

std::string save_recording(NodeProcess& node) {
  const io::HttpClientResponse response = node.http("POST", "/admin/keep-recording");
  REQUIRE_MESSAGE(response.status == 200, response.body);
  return Json::parse(response.body)["directory"];
}

}  // namespace

TEST_CASE("recorder: the window stays within its size, and replays across a checkpoint") {
  const TempDir dir;
  const std::string current = dir.path() + "/current";
  {
    RecordedShard shard(dir.path(), kWindowBytes, kWindowBytes / 4);
    for (int round = 0; round < 4; ++round) {
      fill_window(shard);
      CHECK(directory_bytes(current) <= kWindowBytes);
    }
    CHECK(shard.directory().errors == 0);
  }
  const Json result = replay(current, 0);
  CHECK(result["first_call"] > 1);
  CHECK(result["matched_checkpoints"] == 1);
  // As if the node had crashed while it deleted the older segment.
  fs::remove(files_of(current, ".checkpoint").front());
  CHECK(replay(current, 0)["last_call"] == result["last_call"]);
}

TEST_CASE("recorder: scripts that depend on the CPU time or on addresses replay identically") {
  const TempDir dir;
  {
    RecordedShard shard(dir.path(), kWindowBytes);
    shard.execute({.operation = Operation::kRedisOpen, .bucket = "redis-0"});
    const auto evaluate = [&](std::string_view source) {
      const ClientReply reply =
          shard.execute({.operation = Operation::kRedisWrite,
                         .bucket = "redis-0",
                         .key = redis::stored_key(""),
                         .value = redis::encode_command(redis::ArgumentList{"eval", source, "0"})});
      return reply.value + reply.error.message;
    };
    CHECK(evaluate("while true do end").contains("CPU time"));
    CHECK(evaluate("local t, order = {}, '' for i = 1, 99 do t[{}] = i end "
                   "for _, i in pairs(t) do order = order .. i end return order")
              .starts_with("$189"));
    shard.advance(1000);
  }
  replay(dir.path() + "/current", 0);
}

TEST_CASE("recorder: a failed assertion and a segmentation fault recur in the replay") {
  const TempDir dir;
  const std::string current = dir.path() + "/current";
  std::string expected;
  int signal = 0;
  {
    RecordedShard shard(dir.path(), kWindowBytes);
    fill_window(shard);
    SUBCASE("assertion") {
      shard.record_only(DiskEvent{.actor = {ActorKind::kCoordinator}});
      expected = "disk event for a coordinator";
      signal = SIGABRT;
    }
    SUBCASE("null pointer") {
      shard.record_only(Envelope{{ActorKind::kCoordinator}, ConfigurationChosen{}});
      expected = "the process";  // a sanitizer exits instead of raising the signal
    }
  }
  const Json result = replay(current, 1);
  CHECK(has_substring(result["failure"], expected));
  const std::string call = result["last_call"].dump();
  CHECK(run_program("vordb-sim", {"replay", current, "--break-at", call}).exit_status == -SIGTRAP);
  if (signal != 0)
    CHECK(run_program("vordb-sim", {"replay", current, "--in-process"}).exit_status == -signal);
  CHECK(has_substring(run_program("vordb-sim", {"report", current, "--text"}).out, expected));
}

TEST_CASE("recorder: the replay names a stale read and the write that it missed") {
  const TempDir dir;
  {
    RecordedShard shard(dir.path(), kWindowBytes);
    shard.execute(Operation::kPut, "victim", "old");
    const sim::MemoryDisk::Records before = shard.disk.records();
    shard.execute(Operation::kPut, "victim", "new");
    CHECK(shard.execute(Operation::kGet, "victim").value == "new");
    const sim::MemoryDisk::Records after = std::exchange(shard.disk.records(), before);
    CHECK(shard.execute(Operation::kGet, "victim").value == "old");
    shard.disk.records() = after;
    shard.execute(Operation::kGet, "victim");
  }
  const Json result = replay(dir.path() + "/current", 1);
  CHECK(result["divergence"] == "");
  CHECK(result["checked_reads"] >= 3);
  REQUIRE(result["wrong_reads"] == 1);
  CHECK(has_substring(result["wrong_read_examples"][0], "victim"));
  CHECK(has_substring(result["wrong_read_examples"][0], "the write of call"));
}

TEST_CASE(
    "recorder: a corrupt recording replays up to the corruption, and from the next checkpoint") {
  const TempDir dir;
  const std::string current = dir.path() + "/current";
  {
    RecordedShard shard(dir.path(), kWindowBytes);
    fill_window(shard);
  }
  const Json intact = replay(current, 0);
  std::mt19937_64 random(1);
  for (const char* extension : {".inputs", ".checkpoint"}) {
    const std::string file = files_of(current, extension).front();
    const std::string original = read_file(file);
    const size_t used = original.find_last_not_of('\0');
    for (int round = 0; round < 12; ++round) {
      std::string bytes = original;
      const size_t at = round < 4 ? size_t(round) * 5 : random() % used;
      round % 2 == 0 ? void(bytes[at] ^= 0x10) : bytes.resize(at);
      write_whole_file(file, bytes);
      CAPTURE(file);
      CAPTURE(at);
      const Json result = replay(current, 2);
      CHECK(has_substring(result["corruption"][0], fs::path(file).filename()));
      CHECK(result["last_call"] == intact["last_call"]);
      CHECK(result["divergence"] == "");
    }
    write_whole_file(file, original);
  }
}

TEST_CASE("recorder: different outputs are a divergence, and a different format is refused") {
  const TempDir dir;
  const std::string current = dir.path() + "/current";
  {
    RecordedShard shard(dir.path(), kWindowBytes);
    shard.execute(Operation::kPut, "k", "recorded value");
    shard.advance(1000);
  }
  const std::string file = files_of(current, ".inputs").front();
  const std::string original = read_file(file);
  // Replaces text within a frame, and corrects its checksum.
  const auto replace = [&](const std::string& from, const std::string& to) {
    std::string bytes = original.substr(0, recorder::kInputsPrefixBytes);
    std::string_view frames = std::string_view(original).substr(bytes.size());
    while (const auto frame = recorder::read_frame(frames)) {
      std::string payload(*frame);
      if (const size_t at = payload.find(from); at != std::string::npos)
        payload.replace(at, from.size(), to);
      recorder::append_frame(payload, bytes);
    }
    write_whole_file(file, bytes);
  };
  replace("recorded value", "replaced value");
  CHECK(has_substring(replay(current, 3)["divergence"], "the outputs of call"));

  ByteWriter schema;
  schema.write_number(recorder::schema_hash());
  std::string other(schema.bytes());
  other[0] ^= 1;
  replace(std::string(schema.bytes()), other);
  const ProgramResult refused = run_program("vordb-sim", {"replay", current});
  CHECK(refused.exit_status == 2);
  CHECK(has_substring(refused.err, version()));
}

TEST_CASE("recorder: an error stops it without failing a request, and it resumes later") {
  const TempDir dir;
  {
    RecordedShard shard(dir.path(), kWindowBytes);
    const std::string too_large(kWindowBytes, 'x');
    CHECK(shard.execute(Operation::kPut, "k", too_large).kind == ClientReply::Kind::kOk);
    CHECK(shard.memory_log.count("raise recorder_mb") == 1);
    CHECK(shard.directory().stopped_shards == 1);
    replay(dir.path() + "/current", 0);
    shard.advance(io::FlightRecorder::kRetryUs);
    shard.execute(Operation::kPut, "other", "v");
    CHECK(shard.directory().stopped_shards == 0);
    fs::remove_all(dir.path() + "/current");
    fill_window(shard);
    CHECK(shard.directory().stopped_shards == 1);
    shard.advance(io::FlightRecorder::kRetryUs);
    shard.execute(Operation::kPut, "other", "v");
  }
  CHECK(replay(dir.path() + "/current", 0)["first_call"] > 1);
  RecordedShard full(dir.path(), kWindowBytes, 0, UINT64_MAX / 2);
  CHECK(full.execute(Operation::kPut, "k", "v").kind == ClientReply::Kind::kOk);
  CHECK(full.memory_log.count("min_free_mb") == 1);
  CHECK(directory_bytes(dir.path() + "/current") == 0);
}

TEST_CASE("recorder: a node serves without a usable recorder_dir") {
  const TempDir dir;
  write_whole_file(dir.path() + "/file", "");
  NodeProcess node(dir.path() + "/data", {"--recorder_dir", dir.path() + "/file/recorder"});
  node.start();
  CHECK(node.cli({"put", "k", "v"}).exit_status == 0);
  CHECK(has_substring(node.http("GET", "/metrics").body, "\nvordb_recorder_active 0"));
  CHECK(node.cli({"recorder", "keep"}).exit_status != 0);
  CHECK(has_substring(node.log(), "check recorder_dir"));
}

TEST_CASE("recorder: the oldest and the newest crash are retained, and a shutdown is not") {
  const TempDir dir;
  NodeProcess node(dir.path() + "/data", {"--shards", "2"});
  for (int start = 0; start < 5; ++start) {
    node.start();
    node.kill_hard();
  }
  node.start();
  CHECK(has_substring(node.http("GET", "/metrics").body, "\nvordb_recorder_active 1"));
  CHECK(has_substring(node.cli({"recorder", "keep"}).out, node.recorder_dir() + "/kept-1"));
  node.signal(SIGTERM);
  CHECK(node.wait() == 0);
  node.start();
  std::set<std::string> names;
  for (const auto& entry : fs::directory_iterator(node.recorder_dir())) {
    if (!entry.path().filename().string().starts_with("start-"))
      names.insert(entry.path().filename());
  }
  CHECK(names == std::set<std::string>{"crash-1", "crash-5", "current", "kept-1"});
  CHECK(has_substring(node.log(), node.recorder_dir() + "/crash-5"));
  const std::string kept = node.recorder_dir() + "/kept-1";
  replay(kept, 0);

  const std::string inputs = "/shard-1.0.inputs";
  fs::remove(kept + inputs);
  fs::remove(kept + "/shard-1.0.checkpoint");
  CHECK(has_substring(replay(kept, 2)["corruption"][0], "shard 1 is missing"));
  fs::copy(node.recorder_dir() + "/crash-1" + inputs, kept + inputs);
  CHECK(has_substring(run_program("vordb-sim", {"replay", kept}).err, "different processes"));
}

TEST_CASE("recorder: a fatal signal is logged, and the replay reports the death of the process") {
  const TempDir dir;
  NodeProcess node(dir.path() + "/data", {"--shards", "1", "--log_format", "json"});
  node.start();
  const std::string kept = save_recording(node);
  node.signal(SIGSEGV);
  CHECK(node.wait() != 0);
  const std::string log = node.log();
  const size_t line = log.rfind('{', log.find("fatal signal SIGSEGV"));
  CHECK(Json::parse(log.substr(line, log.find('\n', line) - line))["level"] == "critical");
  const auto reports_death = [](const std::string& path) {
    return has_substring(run_program("vordb-sim", {"replay", path}).out, "the process died");
  };
  const std::string current = node.recorder_dir() + "/current";
  CHECK(reports_death(current));
  CHECK(replay(current, 0)["process_end"] == "died");
  CHECK(!reports_death(kept));
  node.start();
  node.signal(SIGTERM);
  CHECK(node.wait() == 0);
  CHECK(!reports_death(current));
  CHECK(reports_death(node.recorder_dir() + "/crash-1"));
}

TEST_CASE("recorder: recorder_dir itself can be replayed if it holds one recording") {
  const TempDir dir;
  {
    const RecordedShard shard(dir.path(), kWindowBytes);
  }
  CHECK(replay(dir.path(), 0)["directory"] == dir.path() + "/current");
  fs::copy(dir.path() + "/current", dir.path() + "/crash-1");
  CHECK(has_substring(run_program("vordb-sim", {"replay", dir.path()}).err, "crash-1, current"));
}

TEST_CASE("recorder: reports and exports are private, even if they replace other files") {
  const TempDir dir;
  RecordedShard(dir.path(), kWindowBytes).execute(Operation::kPut, "k", "v");
  const std::string out = dir.path() + "/out";
  const std::string other = dir.path() + "/other";
  for (const char* command : {"report", "export --as mermaid", "export --as sqlite"}) {
    for (const std::string& file : {out, other}) {
      write_whole_file(file, "old");
      fs::permissions(file, fs::perms::all);
    }
    fs::create_hard_link(other, out + ".partial");
    const std::string line =
        fmt::format("umask 0; \"$0\" {} {}/current -o {}", command, dir.path(), out);
    REQUIRE(run_in_shell("vordb-sim", line).exit_status == 0);
    CHECK(fs::status(out).permissions() == (fs::perms::owner_read | fs::perms::owner_write));
    CHECK((read_file(other) == "old"));
  }
}

TEST_CASE("recorder: keep warns if the recorder has stopped") {
  const TempDir dir;
  NodeProcess node(dir.path() + "/data",
                   {"--shards", "1", "--cache_size_mb", "1", "--recorder_mb", "4"});
  node.start();
  pb::Request request;
  pb::Response response;
  request.mutable_put()->set_key("k");
  request.mutable_put()->set_value(std::string(5 << 20, 'v'));
  REQUIRE(node.client().call(request, &response).ok());
  CHECK(!response.has_error());
  CHECK(has_substring(node.cli({"recorder", "keep"}).out, "raise recorder_mb"));
}

namespace {

// The harness replays the recording of every start.
void kill_at_random_moments(int kills) {
  const TempDir dir;
  NodeProcess node(dir.path() + "/data", {"--shards", "2", "--cache_size_mb", "4", "--recorder_mb",
                                          "16", "--durability", "buffered"});
  std::mt19937_64 random(sim::first_test_seed());
  for (int kill = 0; kill < kills; ++kill) {
    node.start();
    std::thread load([client = node.client(), size = 1 + random() % 40'000]() mutable {
      pb::Request request;
      pb::Response response;
      request.mutable_put()->set_value(std::string(size, 'v'));
      for (int key = 0; key == 0 || client.call(request, &response).ok(); ++key)
        request.mutable_put()->set_key(std::to_string(key % 500));
    });
    std::this_thread::sleep_for(std::chrono::microseconds(random() % 200'000));
    node.kill_hard();
    load.join();
  }
}

}  // namespace

TEST_CASE("recorder: kill -9 under load leaves a recording that replays") {
  kill_at_random_moments(5);
}

TEST_CASE("recorder: 100 kills under load each leave a recording that replays" *
          doctest::test_suite("long")) {
  kill_at_random_moments(100);
}

TEST_CASE("recorder: recordings are private, and hold no secret or TLS key") {
  const TempDir dir;
  const auto path = [&](const std::string& name) { return dir.path() + "/" + name; };
  std::vector<std::string> secrets = {io::new_secret(), io::new_secret()};
  REQUIRE(io::create_file(path("admin"), secrets[0], 0600).ok());
  REQUIRE(io::create_file(path("cluster"), secrets[1], 0600).ok());
  NodeProcess node(path("data"), {"--admin_secret_file", path("admin"), "--cluster_secret_file",
                                  path("cluster"), "--tls_cert_file", path("tls/node.crt"),
                                  "--tls_key_file", path("tls/node.key")});
  REQUIRE(node.cli({"cert", "create", path("tls"), "127.0.0.1"}).exit_status == 0);
  node.set_client_options(
      {.tls = io::TrustOptions{.ca_file = path("tls/ca.crt")},
       .credentials = Credentials{"admin", io::read_secrets(path("admin"))->front()}});
  node.start();
  const auto cli = [&](const std::string& user, const std::string& command) {
    const ProgramResult result =
        node.cli(absl::StrSplit(fmt::format("--ca-file {} --user {} --secret-file {} {}",
                                            path("tls/ca.crt"), user, path(user), command),
                                ' '));
    REQUIRE_MESSAGE(result.exit_status == 0, result.err);
    return result.out;
  };
  secrets.push_back(cli("admin", "user create shop --grant write:*"));
  REQUIRE(io::create_file(path("shop"), secrets.back(), 0600).ok());
  cli("shop", "put k recorded-value");
  const std::string key = read_file(path("tls/node.key"));
  secrets.push_back(key.substr(key.find('\n') + 1));
  std::string recording;
  for (const auto& file : fs::directory_iterator(node.recorder_dir() + "/current")) {
    CHECK(file.status().permissions() == (fs::perms::owner_read | fs::perms::owner_write));
    recording += read_file(file.path());
  }
  CHECK(has_substring(recording, "recorded-value"));
  for (const std::string& secret : secrets) CHECK(!has_substring(recording, secret.substr(0, 30)));
}

TEST_CASE("recorder: one report merges three nodes, with a stop and lost messages") {
  Cluster cluster(3, {"--shards", "2"});
  const auto put = [&](const std::string& key, const std::string& write_quorum) {
    REQUIRE(cluster.node(1).cli({"put", key, "v", "--w", write_quorum}).exit_status == 0);
  };
  put("before", "3");  // W=3 ensures that the recording of node 3 ends after this write
  cluster.node(3).kill_hard();
  put("wanted", "2");
  put("unrelated", "2");
  cluster.start(3);
  const std::vector<std::string> recordings = {
      save_recording(cluster.node(1)), save_recording(cluster.node(2)),
      cluster.node(3).recorder_dir() + "/crash-1", save_recording(cluster.node(3))};
  const auto run = [&](const std::string& command, const std::vector<std::string>& options) {
    std::vector<std::string> arguments = {command};
    arguments.insert(arguments.end(), recordings.begin(), recordings.end());
    arguments.insert(arguments.end(), options.begin(), options.end());
    const ProgramResult result = run_program("vordb-sim", arguments);
    REQUIRE_MESSAGE(result.exit_status == 0, result.err);
    return result.out;
  };
  // By default, the output ends at the kill. Only the SQLite export covers the whole run up to
  // there: the announcements that follow a join can fill the 2,000 calls of a report.
  const std::string file = cluster.directory() + "/out";
  run("export", {"--as", "sqlite", "-o", file});
  const std::string last_events = read_file(file);
  CHECK(has_substring(last_events, "put \"before\""));
  CHECK(!has_substring(last_events, "put \"wanted\""));

  CHECK(has_substring(run("report", {"--text", "--key", "before"}), "put \"before\""));
  run("export", {"--key", "wanted", "--as", "mermaid", "-o", file});
  const std::string diagram = read_file(file);
  for (const char* part : {"participant n2 as node3", "c0->>n0", "n0->>n1", "n1->>n0", "n0--xn2",
                           "n0-->>c0", "put: ok"})
    CHECK_MESSAGE(has_substring(diagram, part), part << " is not in\n" << diagram);
  CHECK(!has_substring(diagram, "unrelated"));
  run("report", {"-o", file});
  run("export", {"--as", "perfetto", "-o", file});
  CHECK(has_substring(run_program("vordb-sim", {"shrink", recordings[0], "-o", file}).err,
                      "needs a simulation recording file"));
}

}  // namespace vordb::server::process_recorder_test
