// `vordb-sim serve`: runs a simulated cluster at the pace of the wall clock, behind real ports, and
// records all input so that the run can be replayed without its clients.

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "sim/cli/commands/commands.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/common/interrupt.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/output_files.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/real_ports.h"
#include "sim/cli/common/recording_file.h"
#include "sim/cli/common/stopwatch.h"
#include "sim/cli/common/write_file.h"
#include "sim/cli/runs/run_report.h"
#include "sim/random/pluralize.h"
#include "sim/scenario/step_text.h"

namespace vordb::sim::cli {

namespace {

constexpr uint64_t kMaxServeWaitUs = 20'000;
constexpr uint64_t kMaxBatchUs = 2'000;  // between two visits to the sockets
constexpr uint64_t kMaxClockLagUs = 200'000;
constexpr uint64_t kLagNoticeEveryUs = 5'000'000;
constexpr uint64_t kFlushEveryUs = 1'000'000;
constexpr size_t kMaxTypedBytes = 1 << 20;
constexpr int kExitCannotExecute = 127;

struct PortKind {
  Protocol protocol;
  const char* option;
  const char* title;
  const char* variable;
  const char* scheme;
};
constexpr PortKind kPortKinds[] = {
    {Protocol::kRedis, "--redis-port", "Redis", "VORDB_SIM_REDIS_URLS", "redis://"},
    {Protocol::kHttp, "--http-port", "HTTP", "VORDB_SIM_HTTP_URLS", "http://"},
    {Protocol::kTcp, "--tcp-port", "binary", "VORDB_SIM_TCP_ADDRESSES", ""}};

struct ServeArguments {
  ScenarioArguments scenario;
  std::string seed;
  std::array<std::string, std::size(kPortKinds)> ports;
  std::string recording;
  std::vector<std::string> command;
};

template <typename Clock>
uint64_t clock_us() {
  return uint64_t(
      std::chrono::duration_cast<std::chrono::microseconds>(Clock::now().time_since_epoch())
          .count());
}

void say(const std::string& text) { std::cout << text << std::endl; }

class ServedRun {
 public:
  // `file` receives the recording, unless it is null.
  ServedRun(const Scenario& scenario, uint64_t seed, std::FILE* file) : scenario_(scenario) {
    Chooser chooser(seed);
    if (file) {
      writer_.emplace(RecordedRun{scenario.text, seed, scenario.inputs},
                      [file](std::string_view frame) {
                        std::fwrite(frame.data(), 1, frame.size(), file);
                        std::fflush(file);
                      });
      chooser.record_to(&*writer_);
    }
    world_ = std::make_unique<World>(scenario, std::move(chooser));
    world_->application().set_output([this](auto... output) { ports_.write(output...); });
    world_->start();
    while (!world_->is_loading() && advance()) {
    }
    shown_incidents_ = world_->incidents().size();
  }

  const World& world() const { return *world_; }

  // Prints the addresses, and adds them to the environment.
  bool open_ports(const ServeArguments& arguments) {
    std::vector<std::string> rows = {absl::StrFormat("%-6s%-10s", "node", "site")}, sites;
    for (uint32_t machine = 0; machine < world_->node_count(); ++machine) {
      sites.push_back(world_->node(machine).options().site);
      rows.push_back(absl::StrFormat("n%-5u%-10s", machine, sites.back()));
    }
    for (size_t index = 0; index < std::size(kPortKinds); ++index) {
      const PortKind& kind = kPortKinds[index];
      uint64_t first = 0;
      if (!arguments.ports[index].empty() && !parse_option(kind.option, arguments.ports[index], 0,
                                                           65'536 - world_->node_count(), first))
        return false;
      std::vector<std::string> addresses;
      absl::StrAppendFormat(rows.data(), "%-17s", kind.title);
      for (uint32_t machine = 0; machine < world_->node_count(); ++machine) {
        const auto port =
            ports_.add(machine, kind.protocol, uint16_t(first == 0 ? 0 : first + machine));
        if (!port.ok())
          return usage_error(absl::StrCat(kind.option, ": ", port.status().message())), false;
        addresses.push_back(absl::StrCat(kind.scheme, "127.0.0.1:", *port));
        absl::StrAppendFormat(&rows[machine + 1], "127.0.0.1:%-7u", *port);
      }
      setenv(kind.variable, absl::StrJoin(addresses, ",").c_str(), 1);
      if (kind.protocol == Protocol::kRedis) setenv("REDIS_URL", addresses[0].c_str(), 1);
    }
    setenv("VORDB_SIM_SITES", absl::StrJoin(sites, ",").c_str(), 1);
    ports_.update_listeners(*world_);
    for (const std::string& row : rows) say(std::string(absl::StripTrailingAsciiWhitespace(row)));
    if (const std::string& secret = world_->node(0).admin_secret(); !secret.empty())
      say("the secret of the user admin is: " + secret);
    return true;
  }

  // Returns the exit status of `command`, or nullopt if there is none.
  std::optional<int> serve(const std::vector<std::string>& command) {
    const InterruptGuard interrupts;
    std::vector<pollfd> steps = {{command.empty() ? STDIN_FILENO : open_step_pipe(), POLLIN, 0}};
    const pid_t child = command.empty() ? 0 : start_command(command);
    // Reading from the terminal must not stop a background job.
    signal(SIGTTIN, SIG_IGN);
    if (child == 0) say("type a step such as `cut n0`, `help`, or `quit`");
    // The nodes' wall clocks start at the real time, unless they have fallen far behind already.
    const uint64_t elapsed_us =
        clock_us<std::chrono::system_clock>() - 1000 * scenario_.start_time_ms;
    origin_us_ = clock_us<std::chrono::steady_clock>() - std::min(elapsed_us, world_->now_us());
    int status = 0;
    bool has_exited = child < 0;
    while (!has_exited && !has_quit_ && !interrupts.is_interrupted() && catch_up()) {
      const uint64_t wait_us = world_->next_time_us() - std::min(world_->next_time_us(), due_us());
      ports_.poll(*world_, steps, std::min(wait_us, kMaxServeWaitUs), sink_);
      if (steps[0].revents != 0) read_steps(steps[0]);
      has_exited = child != 0 && waitpid(child, &status, WNOHANG) == child;
    }
    ports_.close_all(sink_);
    if (child <= 0) return child == 0 ? std::nullopt : std::optional(kExitCannotExecute);
    if (!has_exited) kill(child, SIGTERM);
    if (!has_exited) status = wait_for(child);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  }

  // Ends the faults, and runs the final checks as fast as possible.
  RunResult finish() {
    add_input({ExternalInput::Kind::kStop});
    if (writer_) writer_->flush();
    while (advance()) {
    }
    RunResult result = world_->result();
    if (writer_) writer_->finish({result.events, result.random_draws, result.hash, result.outcome});
    return result;
  }

 private:
  uint64_t due_us() const { return clock_us<std::chrono::steady_clock>() - origin_us_; }

  bool advance() {
    if (!world_->advance()) return false;
    if (writer_ && world_->event_count() % kMarkInterval == 0)
      writer_->add_mark({world_->event_count(), world_->trace_hash()});
    return true;
  }

  void add_input(ExternalInput input) {
    const uint64_t present_us = origin_us_ == 0 ? 0 : std::min(due_us(), world_->next_time_us());
    input.time_us = last_input_us_ = std::max({present_us, world_->now_us(), last_input_us_});
    if (writer_) writer_->add_input(input);
    world_->add_input(std::move(input));
  }

  // Handles the events that are due. Returns false if the run has ended.
  bool catch_up() {
    const uint64_t start_us = due_us();
    for (uint64_t now_us = start_us;
         world_->next_time_us() <= now_us && now_us < start_us + kMaxBatchUs; now_us = due_us()) {
      if (!advance()) return false;
    }
    ports_.update_listeners(*world_);
    for (; shown_incidents_ < world_->incidents().size(); ++shown_incidents_) {
      const Incident& incident = world_->incidents()[shown_incidents_];
      show(incident.begin_us, incident.text);
    }
    if (const uint64_t late_us = world_->next_time_us() + kMaxClockLagUs; due_us() > late_us)
      slow_clock(due_us() - late_us);
    if (writer_ && world_->now_us() >= flushed_us_ + kFlushEveryUs) {
      flushed_us_ = world_->now_us();
      writer_->flush();
    }
    return true;
  }

  void slow_clock(uint64_t by_us) {
    origin_us_ += by_us;
    lost_us_ += by_us;
    const uint64_t real_us = clock_us<std::chrono::steady_clock>();
    if (real_us < lag_notice_us_ + kLagNoticeEveryUs) return;
    lag_notice_us_ = real_us;
    show(world_->now_us(),
         absl::StrCat("the simulation cannot keep up, and has slowed its clock; it is ",
                      (lost_us_ + kMaxClockLagUs) / 1000, " ms behind the real one"));
  }

  void show(uint64_t time_us, const std::string& text) const {
    say(absl::StrFormat("%6u ms  %s", (time_us - world_->load_start_us()) / 1000,
                        server::printable(text)));
  }

  void read_steps(pollfd& source) {
    std::array<char, 4096> buffer;
    const ssize_t size = read(source.fd, buffer.data(), buffer.size());
    typed_.append(size > 0 ? std::string_view(buffer.data(), size_t(size)) : "\n");
    if (size <= 0) source.fd = -1;
    for (size_t end = 0; (end = typed_.find('\n')) != std::string::npos; typed_.erase(0, end + 1)) {
      const std::string line(absl::StripAsciiWhitespace(typed_.substr(0, end)));
      has_quit_ |= line == "quit";
      if (line == "help") say(step_syntax() + "\n  quit\nA TARGET is a node, a site, or all.");
      if (!line.empty() && line != "quit" && line != "help")
        add_input({ExternalInput::Kind::kStep, 0, 0, 0, line});
    }
    if (typed_.size() > kMaxTypedBytes) typed_.clear();
  }

  // The command owns the standard input, and can write steps to this pipe instead.
  static int open_step_pipe() {
    std::array<int, 2> ends{-1, -1};
    if (pipe2(ends.data(), O_CLOEXEC) == 0)
      setenv("VORDB_SIM_STEPS", absl::StrCat("/proc/", getpid(), "/fd/", ends[1]).c_str(), 1);
    return ends[0];
  }

  static pid_t start_command(std::vector<std::string> command) {
    const pid_t child = fork_child();
    if (child > 0) return child;
    std::vector<char*> words;
    words.reserve(command.size() + 1);
    for (std::string& word : command) words.push_back(word.data());
    words.push_back(nullptr);
    if (child == 0) execvp(words[0], words.data());
    not_run_error(absl::StrCat("cannot run ", command[0], ": ", std::strerror(errno)));
    if (child == 0) _exit(kExitCannotExecute);
    return child;
  }

  const Scenario& scenario_;
  std::optional<RecordingWriter> writer_;
  RealPorts ports_;
  std::unique_ptr<World> world_;
  const RealPorts::InputSink sink_ = [this](ExternalInput input) { add_input(std::move(input)); };
  uint64_t origin_us_ = 0;  // the reading of the steady clock at which the simulated time is 0
  uint64_t lost_us_ = 0;
  uint64_t lag_notice_us_ = 0;
  uint64_t flushed_us_ = 0;
  uint64_t last_input_us_ = 0;
  size_t shown_incidents_ = 0;
  std::string typed_;  // an incomplete line
  bool has_quit_ = false;
};

// The load begins at the real time, so that absolute expiration times work.
absl::StatusOr<Scenario> load_served_scenario(const ServeArguments& arguments, uint64_t& seed) {
  absl::StatusOr<Scenario> stated = load_scenario_file(arguments.scenario);
  if (!stated.ok()) return stated;
  if (stated->open_loop.rate > 0)
    return absl::InvalidArgumentError(
        arguments.scenario.file +
        ": /open_loop/rate: a served run has no fixed duration; set it to 0");
  if (arguments.seed.empty()) seed = stated->seed;
  const nlohmann::json json = nlohmann::json::parse(stated->text);
  // The random Redis clients would read and flush the application's databases.
  std::vector<std::pair<std::string, std::string>> overrides = {{"/redis/clients", "0"}};
  if (!json.contains("/faults/swarm"_json_pointer))
    overrides.emplace_back("/faults/swarm", "false");
  const auto load = [&] {
    absl::StatusOr<Scenario> scenario = parse_scenario(stated->text, overrides);
    if (scenario.ok()) make_served(*scenario, {});
    return scenario;
  };
  absl::StatusOr<Scenario> trial = load();
  if (!trial.ok() || json.contains("start_time_ms")) return trial;
  const Stopwatch stopwatch;
  const uint64_t load_start_ms = ServedRun(*trial, seed, nullptr).world().now_us() / 1000;
  overrides.emplace_back("/start_time_ms",
                         std::to_string(clock_us<std::chrono::system_clock>() / 1000 +
                                        stopwatch.ms() - load_start_ms));
  return load();
}

int serve(const ServeArguments& arguments) {
  const std::string& path = arguments.recording;
  if (const std::string error = check_output_paths({arguments.scenario.file}, {path});
      !error.empty())
    return usage_error(error);
  uint64_t seed = 1;
  if (!arguments.seed.empty() && !parse_option("--seed", arguments.seed, 0, UINT64_MAX, seed))
    return kExitUsage;
  const absl::StatusOr<Scenario> scenario = load_served_scenario(arguments, seed);
  if (!scenario.ok()) return usage_error(std::string(scenario.status().message()));
  // An existing file would keep its mode and its readers.
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(
      path.empty() || !write_file_atomically(path, "", kPrivateFileMode).empty()
          ? nullptr
          : std::fopen(path.c_str(), "abe"),
      std::fclose);
  if (!path.empty() && !file) return usage_error(path + ": cannot be written");
  const Stopwatch stopwatch;
  ServedRun run(*scenario, seed, file.get());
  std::optional<int> status;
  if (run.world().is_loading()) {
    if (!run.open_ports(arguments)) return kExitUsage;
    status = run.serve(arguments.command);
  }
  say("ending the faults, and checking the run");
  RunResult result = run.finish();
  result.seed = seed;
  std::string notes;
  const ScriptedStepRunner& steps = run.world().scripted_steps();
  if (const std::vector<std::string> left = steps.unfinished_steps(); !left.empty())
    absl::StrAppend(&notes, "\nwarning: the run ended before ", pluralize(left.size(), "step"),
                    " had finished, starting with: ", server::printable(left[0]), "\n");
  if (!result.findings.has_no_violations() &&
      result.findings.violations()[0].property == Property::kClusterConvergence)
    notes += "\nnote: a change with `vordb-cli cluster` also fails this check; use steps instead\n";
  // A user at a terminal has seen the failure already.
  const bool has_failed_step =
      !steps.failed_lines().empty() && (status.has_value() || isatty(STDIN_FILENO) == 0);
  if (has_failed_step)
    absl::StrAppend(&notes, "\nFAILED step: ", server::printable(steps.failed_lines()[0]), "\n");
  if (file && std::ferror(file.get()) != 0)
    return not_run_error(path + ": could not be written completely");
  return print(
      absl::StrCat("\n", format_report(*scenario, result, stopwatch.ms()), notes,
                   status.value_or(0) == 0 ? ""
                                           : absl::StrCat("\n", arguments.command[0],
                                                          " exited with status ", *status, "\n"),
                   path.empty() ? "" : "\nreplay: vordb-sim replay " + shell_quote(path) + "\n"),
      result.outcome == RunOutcome::kViolation || has_failed_step ? kExitViolation
                                                                  : status.value_or(kExitPass));
}

}  // namespace

void add_serve(CommandLine& line) {
  const auto arguments = std::make_shared<ServeArguments>();
  Subcommand command =
      line.add("serve", "Run a scenario in real time, with real ports for your own clients",
               [arguments] { return serve(*arguments); });
  command.required("scenario", arguments->scenario.file, "Scenario file (see scenarios/examples/)");
  command.option(
      "command", arguments->command,
      "After --: run this command with the addresses in its environment, and exit with its status");
  add_override_option(command, arguments->scenario.overrides);
  command.option("--seed", arguments->seed,
                 "Use this random seed (default: the scenario's seed, or 1)");
  for (size_t index = 0; index < std::size(kPortKinds); ++index) {
    command.option(
        kPortKinds[index].option, arguments->ports[index],
        absl::StrCat(
            "The ", kPortKinds[index].title,
            " port of n0; the other nodes get the next ones (default: 0, for free ports)"));
  }
  command.option("--record", arguments->recording,
                 "Record the run in this private file, with all data that the clients send");
}

}  // namespace vordb::sim::cli
