// Tests vordb-sim when its subprocesses cannot start or are killed externally, or its output cannot
// be written. These cases must be reported neither as a violation nor as a pass.
#include <doctest/doctest.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <sstream>
#include <string>
#include <vector>

#include "server/process_tests/process_harness.h"

namespace vordb::server::swarm_process_test {
namespace {

const std::string kSim = std::string(VORDB_BIN_DIR) + "/vordb-sim";
const std::string kScenario = std::string(VORDB_SOURCE_DIR) + "/scenarios/one-node-crashes.json";
const std::string kShort = " --set duration_ms=50 --set settle_ms=0 --set clients.count=2 ";
constexpr int kNotRun = 2;
// Prevents a sanitizer, if linked in, from intercepting SIGSEGV or starting a leak checker process.
const std::string kSanitizerOptions = "handle_segv=0:detect_leaks=0";

// Runs `command` with bash.
ProgramResult run(const std::string& command) { return run_command("bash -c '" + command + "'"); }

// Returns the direct children of `process`.
std::vector<pid_t> children_of(pid_t process) {
  const std::string number = std::to_string(process);
  std::istringstream text(read_file("/proc/" + number + "/task/" + number + "/children"));
  std::vector<pid_t> children;
  for (pid_t child = 0; text >> child;) children.push_back(child);
  return children;
}

pid_t launch(const std::vector<std::string>& arguments, const std::string& out,
             const std::string& err) {
  const pid_t process = fork();
  if (process != 0) return process;
  std::vector<char*> argv = {const_cast<char*>(kSim.c_str())};
  for (const std::string& argument : arguments) argv.push_back(const_cast<char*>(argument.c_str()));
  argv.push_back(nullptr);
  if (freopen(out.c_str(), "w", stdout) == nullptr || freopen(err.c_str(), "w", stderr) == nullptr)
    _exit(127);
  for (const char* options : {"ASAN_OPTIONS", "TSAN_OPTIONS"})
    setenv(options, kSanitizerOptions.c_str(), 1);
  execv(argv[0], argv.data());
  _exit(127);
}

bool has_exited(pid_t process) {
  const std::string state = read_file("/proc/" + std::to_string(process) + "/stat");
  return state.empty() || state.contains(") Z ");
}

TEST_CASE("swarm processes: all runs complete with fewer file descriptors than jobs") {
  const ProgramResult result = run("ulimit -n 12; exec " + kSim + " swarm " + kScenario + kShort +
                                   "--seeds 1..40 --jobs 20 --json");
  CHECK_MESSAGE(result.out.contains("\"runs\":40,"), result.out, result.err);
  CHECK(result.out.contains("\"not_run\":[]"));
}

TEST_CASE("swarm processes: no run is counted if no process can be started") {
  if (getuid() != 0) return;  // only root can switch to a user with an enforced process limit
  for (const std::string mode : {"swarm", "run"}) {
    // With a limit of one process, fork() fails. CAP_DAC_OVERRIDE keeps the checkout readable.
    const ProgramResult result =
        run("ulimit -u 1; ASAN_OPTIONS=" + kSanitizerOptions +
            " exec setpriv --reuid 65533 --clear-groups --inh-caps +dac_override" +
            " --ambient-caps +dac_override " + kSim + " " + mode + " " + kScenario + kShort);
    CHECK_MESSAGE(result.exit_status == kNotRun, result.out, result.err);
    CHECK_MESSAGE(result.err.contains("cannot start a process: "), result.err);
    CHECK(!result.out.contains("VIOLATION"));
    if (mode == "swarm") CHECK(result.err.contains("0 of 100 runs completed"));
  }
}

TEST_CASE("swarm processes: a failure to write the report is neither a pass nor a violation") {
  for (const std::string mode : {"run ", "swarm --seeds 1..2 "}) {
    const ProgramResult full = run(kSim + " " + mode + kScenario + kShort + ">/dev/full");
    CHECK_MESSAGE(full.exit_status == kNotRun, full.err);
    CHECK(full.err.contains("could not be written"));
  }
  const ProgramResult closed = run("env --default-signal=PIPE " + kSim + " run " + kScenario +
                                   kShort + "| true; exit ${PIPESTATUS[0]}");
  CHECK_MESSAGE(closed.exit_status == 128 + SIGPIPE, closed.err);
  CHECK(!closed.err.contains("VIOLATION"));
}

TEST_CASE("swarm processes: a signal stops all workers, and partial results are printed") {
  TempDir dir;
  for (const int signal : {SIGTERM, SIGINT, SIGKILL}) {
    CAPTURE(signal);
    const std::string out = dir.path() + "/out", err = dir.path() + "/err";
    const pid_t process =
        launch({"swarm", kScenario, "--keep", "", "--seeds", "1..100000", "--jobs", "2"}, out, err);
    std::vector<pid_t> children;
    REQUIRE(poll_until(20'000, [&] { return (children = children_of(process)).size() == 2; }));
    kill(process, signal);
    int status = 0;
    waitpid(process, &status, 0);
    CHECK(poll_until(10'000, [&] { return has_exited(children[0]) && has_exited(children[1]); }));
    if (signal == SIGKILL) continue;
    CHECK(WIFEXITED(status));
    CHECK(WEXITSTATUS(status) == kNotRun);
    CHECK_MESSAGE(read_file(err).contains("of 100000 runs completed"), read_file(err));
    CHECK(read_file(err).contains("interrupted by signal"));
    CHECK(read_file(out).contains("NOT RUN"));
  }
}

TEST_CASE("swarm processes: the time limit and a signal both name the seed of a hung run") {
  for (const bool interrupt : {false, true}) {
    TempDir dir;
    const std::string out = dir.path() + "/out", err = dir.path() + "/err";
    const pid_t process =
        launch({"swarm", kScenario, "--keep", dir.path(), "--seeds", "7..8", "--jobs", "1", "--set",
                "duration_ms=3600000", "--timeout-seconds", interrupt ? "300" : "2"},
               out, err);
    std::vector<pid_t> children;
    REQUIRE(poll_until(20'000, [&] { return (children = children_of(process)).size() == 1; }));
    kill(children[0], SIGSTOP);
    if (interrupt) {
      kill(process, SIGTERM);
    } else {
      // A run that gets no CPU time, as on an overloaded machine, does not reach the limit.
      CHECK(!poll_until(3'500, [&] { return has_exited(children[0]); }));
      kill(children[0], SIGCONT);
    }
    // The two runs need 4 s of CPU time, which takes much longer on such a machine.
    CHECK(poll_until(120'000, [&] { return has_exited(process) && has_exited(children[0]); }));
    kill(process, SIGKILL);
    int status = 0;
    waitpid(process, &status, 0);
    CHECK(WEXITSTATUS(status) == (interrupt ? kNotRun : 1));
    const std::string output = read_file(out) + read_file(err);
    const auto printed = [&](const char* text) { return output.contains(text); };
    INFO(output);
    CHECK(printed("running seeds: 7\n") == interrupt);
    CHECK(printed("seed 7: VIOLATION: the run did not finish") == !interrupt);
    CHECK(printed("seed 8: VIOLATION: the run did not finish") == !interrupt);
  }
}

TEST_CASE("swarm processes: the subprocess of a run exits when its parent is killed") {
  TempDir dir;
  for (const int signal : {SIGTERM, SIGINT, SIGKILL}) {
    CAPTURE(signal);
    const pid_t process = launch({"run", kScenario, "--set", "duration_ms=600000"},
                                 dir.path() + "/out", dir.path() + "/err");
    std::vector<pid_t> children;
    REQUIRE(poll_until(20'000, [&] { return (children = children_of(process)).size() == 1; }));
    kill(process, signal);
    int status = 0;
    waitpid(process, &status, 0);
    CHECK((WIFSIGNALED(status) || WEXITSTATUS(status) != 0));
    CHECK(poll_until(10'000, [&] { return has_exited(children[0]); }));
  }
}

TEST_CASE("swarm processes: a crash of a worker is a violation, but an external kill is not") {
  TempDir dir;
  for (const int signal : {SIGKILL, SIGTERM, SIGABRT, SIGSEGV}) {
    CAPTURE(signal);
    const bool is_crash = signal == SIGABRT || signal == SIGSEGV;
    const std::string out = dir.path() + "/out", err = dir.path() + "/err";
    // The run is long, so the signal arrives before the worker reports a result.
    const pid_t process = launch({"swarm", kScenario, "--keep", "", "--seeds", "7..7", "--jobs",
                                  "1", "--set", "duration_ms=600000"},
                                 out, err);
    std::vector<pid_t> children;
    REQUIRE(poll_until(20'000, [&] { return (children = children_of(process)).size() == 1; }));
    kill(children[0], signal);
    int status = 0;
    waitpid(process, &status, 0);
    CHECK(WEXITSTATUS(status) == (is_crash ? 1 : kNotRun));
    const bool is_violation =
        read_file(out).contains("seed 7: VIOLATION: the process was terminated by signal");
    CHECK(is_violation == is_crash);
    const bool not_run = read_file(err).contains("0 of 1 runs completed");
    CHECK(not_run == !is_crash);
  }
}

}  // namespace
}  // namespace vordb::server::swarm_process_test
