#include "server/process_tests/process_harness.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <doctest/doctest.h>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <regex>

#include "core/base/host_port.h"
#include "core/wire/sanitized_test.h"
#include "proto/client.pb.h"
#include "server/bench/free_port.h"
#include "sim/cli/common/process.h"

namespace vordb::server {
namespace {

// A node has several shards by default on most machines, and only shard 0 runs the membership.
constexpr int kShards = 3;

std::vector<std::string> child_environment(const std::map<std::string, std::string>& added) {
  std::vector<std::string> result;
  for (char** variable = environ; *variable; ++variable) {
    const std::string entry = *variable;
    if (!entry.starts_with("VORDB_")) result.push_back(entry);
  }
  for (const auto& [name, value] : added) result.push_back(name + "=" + value);
  return result;
}

std::vector<char*> to_c_strings(std::vector<std::string>& strings) {
  std::vector<char*> result;
  result.reserve(strings.size() + 1);
  for (std::string& text : strings) result.push_back(text.data());
  result.push_back(nullptr);
  return result;
}

// Starts a binary with these files as its standard input, output and error. `wrapper` is an
// optional command prefix.
//
// Does not use fork_bound(): its child is killed when the calling thread exits, and some tests
// start nodes from short-lived threads.
pid_t spawn(const std::string& name, const std::vector<std::string>& arguments,
            const std::map<std::string, std::string>& environment, const std::string& in,
            const std::string& out, const std::string& err,
            const std::vector<std::string>& wrapper = {}) {
  std::vector<std::string> argv = wrapper;
  argv.push_back(std::string(VORDB_BIN_DIR) + "/" + name);
  argv.insert(argv.end(), arguments.begin(), arguments.end());
  std::vector<std::string> env = child_environment(environment);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addopen(&files, 0, in.c_str(), O_RDONLY, 0);
  posix_spawn_file_actions_addopen(&files, 1, out.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0644);
  posix_spawn_file_actions_addopen(&files, 2, err.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0644);
  pid_t pid = -1;
  const int error = posix_spawnp(&pid, argv[0].c_str(), &files, nullptr, to_c_strings(argv).data(),
                                 to_c_strings(env).data());
  posix_spawn_file_actions_destroy(&files);
  REQUIRE_MESSAGE(error == 0, argv[0]);
  return pid;
}

int decode_wait_status(int wait_status) {
  return WIFSIGNALED(wait_status) ? -WTERMSIG(wait_status) : WEXITSTATUS(wait_status);
}

// Runs a binary to completion. `wrapper` is an optional command prefix.
ProgramResult run_wrapped(const std::vector<std::string>& wrapper, const std::string& name,
                          const std::vector<std::string>& arguments,
                          const std::map<std::string, std::string>& environment,
                          const std::string& input) {
  TempDir dir;
  std::ofstream(dir.path() + "/in") << input;
  const pid_t pid = spawn(name, arguments, environment, dir.path() + "/in", dir.path() + "/out",
                          dir.path() + "/err", wrapper);
  int status = 0;
  const bool exited =
      poll_until(60000 * kTimeoutScale, [&] { return waitpid(pid, &status, WNOHANG) == pid; });
  if (!exited) {
    kill(pid, SIGKILL);
    waitpid(pid, &status, 0);
  }
  REQUIRE_MESSAGE(exited, name);
  return {decode_wait_status(status), read_file(dir.path() + "/out"),
          read_file(dir.path() + "/err")};
}

}  // namespace

ProgramResult run_command(const std::string& command) {
  TempDir dir;
  const std::string out = dir.path() + "/out", err = dir.path() + "/err";
  const sim::cli::CommandResult end = sim::cli::execute({{"sh", "-c", command}, out, err});
  return {end.code, read_file(out), read_file(err) + end.error};
}

bool poll_until(int timeout_ms, const std::function<bool()>& done) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(timeout_ms);
  while (!done()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    poll(nullptr, 0, 5);
  }
  return true;
}

uint16_t free_port() {
  const absl::StatusOr<uint16_t> port = reserve_free_port();
  REQUIRE(port.status() == absl::OkStatus());
  return *port;
}

ProgramResult run_program(const std::string& name, const std::vector<std::string>& arguments,
                          const std::map<std::string, std::string>& environment,
                          const std::string& input) {
  return run_wrapped({}, name, arguments, environment, input);
}

ProgramResult run_in_shell(const std::string& name, const std::string& script,
                           const std::map<std::string, std::string>& environment) {
  return run_wrapped({"sh", "-c", script}, name, {}, environment, "");
}

FullPipe::FullPipe(const std::string& path) {
  REQUIRE(mkfifo(path.c_str(), 0600) == 0);
  fd_ = open(path.c_str(), O_RDWR | O_NONBLOCK | O_CLOEXEC);
  REQUIRE(fd_ != -1);
  const std::string page(4096, 'x');
  while (write(fd_, page.data(), page.size()) > 0) {
  }
}

FullPipe::~FullPipe() { close(fd_); }

namespace {

// Owns the flight recordings of a test case, and deletes them if it passes.
struct RecordingKeeper : doctest::IReporter {
  static inline std::vector<std::string> directories;

  static std::string create_directory() {
    char name[] = "/tmp/vordb-recordings-XXXXXX";
    REQUIRE(mkdtemp(name));
    return directories.emplace_back(name);
  }

  explicit RecordingKeeper(const doctest::ContextOptions&) {}
  void test_case_end(const doctest::CurrentTestCaseStats& stats) override {
    for (const std::string& directory : std::exchange(directories, {})) {
      std::error_code ignored;
      if (stats.failure_flags == 0) {
        std::filesystem::remove_all(directory, ignored);
      } else {
        fmt::print("flight recordings of a node of the failed test: {}\n", directory);
      }
    }
  }
  void report_query(const doctest::QueryData&) override {}
  void test_run_start() override {}
  void test_run_end(const doctest::TestRunStats&) override {}
  void test_case_start(const doctest::TestCaseData&) override {}
  void test_case_reenter(const doctest::TestCaseData&) override {}
  void test_case_exception(const doctest::TestCaseException&) override {}
  void subcase_start(const doctest::SubcaseSignature&) override {}
  void subcase_end() override {}
  void log_assert(const doctest::AssertData&) override {}
  void log_message(const doctest::MessageData&) override {}
  void test_case_skipped(const doctest::TestCaseData&) override {}
};
REGISTER_LISTENER("recording_keeper", 0, RecordingKeeper);

}  // namespace

NodeProcess::NodeProcess(std::string data_dir, std::vector<std::string> flags)
    : data_dir_(std::move(data_dir)),
      flags_(std::move(flags)),
      log_path_(data_dir_ + ".log"),
      recorder_dir_(RecordingKeeper::create_directory()) {}

NodeProcess::~NodeProcess() {
  // `make coverage` sets this variable. A node writes its profile only when it exits normally.
  if (pid_ != -1 && std::getenv("LLVM_PROFILE_FILE") != nullptr && kill(pid_, SIGTERM) == 0)
    poll_until(3000, [&] { return has_exited(); });
  kill_hard();
  std::filesystem::remove(log_path_);
  collect_recording();
  for (const std::string& recording : recordings_) {
    const ProgramResult replay =
        run_command(fmt::format("'{}/vordb-sim' replay {} 2>&1", VORDB_BIN_DIR, recording));
    CHECK_MESSAGE(replay.exit_status == 0, replay.out);
  }
}

// Links the files of the last start, which the next start deletes or renames.
void NodeProcess::collect_recording() {
  namespace fs = std::filesystem;
  const std::string current = recorder_dir_ + "/current";
  // A process may end before it records anything.
  std::error_code error;
  if (std::none_of(fs::directory_iterator(current, error), {}, [](const fs::directory_entry& file) {
        return file.path().extension() == ".checkpoint";
      }))
    return;
  recordings_.push_back(fmt::format("{}/start-{}", recorder_dir_, recordings_.size() + 1));
  fs::copy(current, recordings_.back(),
           fs::copy_options::recursive | fs::copy_options::create_hard_links, error);
}

void NodeProcess::launch(const std::vector<std::string>& extra_flags) {
  REQUIRE(pid_ == -1);
  collect_recording();
  std::map<std::string, std::string> settings = {
      {"VORDB_RECORDER_MB", "1024"},
      {"VORDB_RECORDER_DIR", recorder_dir_},
      {"VORDB_NODE_ID", "node1"},
      {"VORDB_DATA_DIR", data_dir_},
      {"VORDB_HOST", host_},
      {"VORDB_HTTP_PORT", std::to_string(http_port_)},
      {"VORDB_TCP_PORT", std::to_string(tcp_port_)},
      {"VORDB_CLUSTER_PORT", std::to_string(cluster_port_)},
      {"VORDB_SHARDS", std::to_string(kShards)},
      {"VORDB_COLUMN_FAMILIES", "4"},
      {"VORDB_CF_WRITE_BUFFER_SIZE_MB", "1"},
      {"VORDB_BLOCK_CACHE_SIZE_MB", "16"},
      {"VORDB_MIN_FREE_MB", "16"}};
  for (const auto& [name, value] : environment_) settings[name] = value;
  std::vector<std::string> arguments = flags_;
  arguments.insert(arguments.end(), extra_flags.begin(), extra_flags.end());
  pid_ = spawn("vordb", arguments, settings, "/dev/null", "/dev/null", log_path_, wrapper_);
}

void NodeProcess::start(const std::vector<std::string>& extra_flags) {
  launch(extra_flags);
  const bool finished = poll_until(15000, [&] { return has_exited() || is_ready(); });
  REQUIRE_MESSAGE((finished && !has_exited()), "log:\n" << log());
  log_size_after_load_ = log().size();
}

bool NodeProcess::is_ready() {
  if (!io::FrameClient::connect(host_, tcp_port_, 1000).ok()) return false;
  const absl::StatusOr<io::HttpClientResponse> response =
      io::http_call(host_, http_port_, "GET", "/status", "", 5000, client_options_);
  return response.ok() && response->status == 200;
}

bool NodeProcess::has_exited() const {
  siginfo_t info{};
  return waitid(P_PID, id_t(pid_), &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid == pid_;
}

void NodeProcess::signal(int number) { REQUIRE(kill(pid_, number) == 0); }

int NodeProcess::wait(int timeout_ms) {
  int status = 0;
  const bool exited =
      poll_until(timeout_ms, [&] { return waitpid(pid_, &status, WNOHANG) == pid_; });
  REQUIRE_MESSAGE(exited, "still running, log:\n" << log());
  pid_ = -1;
  return decode_wait_status(status);
}

void NodeProcess::kill_hard() {
  if (pid_ == -1) return;
  kill(pid_, SIGKILL);
  int wait_status = 0;
  waitpid(pid_, &wait_status, 0);
  pid_ = -1;
  // A test does not necessarily notice that one of its nodes has crashed.
  const int status = decode_wait_status(wait_status);
  if (status == -SIGKILL) return;
  const std::string text = log();
  if (status < 0 || std::regex_search(text, std::regex("Sanitizer|: runtime error: ")))
    FAIL_CHECK("the node crashed with status " << status << ", log:\n" << text);
}

void NodeProcess::reload(const std::string& expected_log) {
  const size_t before = log_size_after_load_;
  signal(SIGHUP);
  const bool found =
      poll_until(15000, [&] { return log().find(expected_log, before) != std::string::npos; });
  REQUIRE_MESSAGE(found, expected_log << " is not in the log:\n" << log());
  log_size_after_load_ = log().size();
}

ProgramResult NodeProcess::cli(const std::vector<std::string>& arguments) const {
  return run_program("vordb-cli", arguments,
                     {{"VORDB_HTTP_PORT", std::to_string(http_port_)},
                      {"VORDB_TCP_PORT", std::to_string(tcp_port_)}});
}

io::FrameClient NodeProcess::client() {
  absl::StatusOr<io::FrameClient> client =
      io::FrameClient::connect(host_, tcp_port_, 15000, client_options_);
  REQUIRE_MESSAGE(client.ok(), client.status().ToString());
  return *std::move(client);
}

io::HttpClientResponse NodeProcess::http(const std::string& method, const std::string& target,
                                         const std::string& body, int timeout_ms) {
  const absl::StatusOr<io::HttpClientResponse> response =
      io::http_call(host_, http_port_, method, target, body, timeout_ms, client_options_);
  REQUIRE_MESSAGE(response.ok(), response.status().ToString());
  return *response;
}

void NodeProcess::set_network(std::string host, std::string network_namespace) {
  REQUIRE(pid_ == -1);
  host_ = std::move(host);
  if (!network_namespace.empty()) wrapper_ = {"ip", "netns", "exec", std::move(network_namespace)};
}

void NodeProcess::limit_descriptors(int count) {
  REQUIRE(pid_ == -1);
  wrapper_ = {"sh", "-c", fmt::format("ulimit -n {} && exec \"$0\" \"$@\"", count)};
}

void NodeProcess::log_to(std::string path) {
  REQUIRE(pid_ == -1);
  log_path_ = std::move(path);
}

std::string NodeProcess::cluster_address() const { return format_address(host_, cluster_port_); }

std::string NodeProcess::log() const {
  return std::filesystem::is_regular_file(log_path_) ? read_file(log_path_) : "";
}

TEST_CASE("every program prints its version and commit") {
  for (const std::string name : {"vordb", "vordb-cli", "vordb-bench", "vordb-sim"}) {
    const ProgramResult result = run_program(name, {"--version"});
    CHECK(result.exit_status == 0);
    const std::regex expected(name +
                              R"( \d+\.\d+\.\d+ \(commit ([0-9a-f]{12,}(-dirty)?|unknown)\)\n)" +
                              (name == std::string("vordb") ? R"(RocksDB \d+\.\d+\.\d+\n)" : ""));
    CHECK_MESSAGE(std::regex_match(result.out, expected), result.out);
  }
}

TEST_CASE("run_program returns the exit status, standard output and standard error") {
  const ProgramResult good = run_program("vordb", {"--version"});
  CHECK(good.exit_status == 0);
  CHECK(good.out.starts_with("vordb "));
  CHECK(good.err.empty());
  CHECK(run_program("vordb-cli", {}).exit_status == 2);
}

}  // namespace vordb::server
