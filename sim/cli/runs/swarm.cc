#include "sim/cli/runs/swarm.h"

#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <memory>
#include <new>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "sim/cli/common/exit_code.h"
#include "sim/cli/common/interrupt.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/progress.h"
#include "sim/cli/common/stderr_capture.h"
#include "sim/cli/common/stopwatch.h"
#include "sim/cli/runs/run_report.h"
#include "sim/world/world.h"

namespace vordb::sim::cli {

namespace {

constexpr int kWorkerPollMs = 1000;

// A queue of seeds and the process that runs them, which is replaced if it dies.
struct Worker {
  SeedQueue seeds;  // seeds without a result yet
  pid_t process = -1;
  int pipe = -1;
  StderrCapture errors;
  std::string partial;
  uint64_t started_ms = 0;  // cpu_ms() when the current seed began

  bool is_idle() const { return pipe < 0; }
  // A run only computes. Unlike real time, its CPU time does not depend on the machine's load.
  uint64_t cpu_ms() const {
    clockid_t clock{};
    timespec time{};
    if (clock_getcpuclockid(process, &clock) != 0 || clock_gettime(clock, &time) != 0)
      return started_ms;
    return uint64_t(time.tv_sec) * 1000 + uint64_t(time.tv_nsec) / 1'000'000;
  }
};

void write_all(int file, const std::string& text) {
  size_t done = 0;
  while (done < text.size()) {
    const ssize_t wrote = write(file, text.data() + done, text.size() - done);
    if (wrote < 0 && errno == EINTR) continue;
    if (wrote <= 0) _exit(kExitNotRun);
    done += size_t(wrote);
  }
}

// Runs at least one seed, even if there is no time left.
[[noreturn]] void run_worker(const std::function<absl::StatusOr<Scenario>(uint64_t)>& scenario_of,
                             SeedQueue seeds, int out, const std::function<bool()>& has_time) {
  for (bool is_first = true; !seeds.empty() && (is_first || has_time());
       is_first = false, seeds.advance()) {
    const Stopwatch stopwatch;
    try {
      const absl::StatusOr<Scenario> scenario = scenario_of(seeds.next());
      if (!scenario.ok()) exit_child(not_run_error(std::string(scenario.status().message())));
      auto world = std::make_unique<World>(*scenario, seeds.next());
      RunResult result = world->run();
      result.seed = seeds.next();
      write_all(out, to_json(*scenario, result, stopwatch.ms()) + "\n");
    } catch (const std::bad_alloc&) {
      _exit(kExitNotRun);
    }
  }
  exit_child(0);
}

class Swarm {
 public:
  Swarm(const Scenario& scenario, SwarmOptions options)
      : scenario_(scenario),
        timeout_seconds_(options.timeout_seconds),
        budget_ms_(options.budget_ms),
        draw_scenario_(std::move(options.draw_scenario)),
        on_run_(std::move(options.on_run)),
        result_(std::move(options.previous_results)),
        previous_runs_(result_.runs),
        previous_ms_(result_.real_ms) {
    for (const SwarmResult::SeedResult& seed : result_.seeds) done_.insert(seed.seed);
    result_.requested_runs = options.seeds.count();
    for (uint64_t job = 0; job < std::min<uint64_t>(options.jobs, result_.requested_runs); ++job)
      workers_.push_back({SeedQueue(options.seeds, done_, job, options.jobs), -1, -1, {}, {}});
  }

  SwarmResult run(bool wants_progress) {
    ProgressPrinter progress(wants_progress);
    const InterruptGuard interrupts;
    while (!interrupts.is_interrupted() && start_all() && poll_workers()) {
      kill_overdue_workers();
      progress.show(ProgressStats{result_.runs, result_.requested_runs, failed_,
                                  result_.runs - previous_runs_, stopwatch_.ms(), budget_ms_});
    }
    progress.clear();
    result_.interrupted = interrupts.is_interrupted();
    if (result_.interrupted) {
      result_.run_errors.insert(
          result_.run_errors.begin(),
          absl::StrCat(interrupts.describe(), "; running seeds:", running_seeds()));
    }
    if (budget_ms_) result_.requested_runs = result_.runs;
    kill_all();
    result_.real_ms = previous_ms_ + stopwatch_.ms();
    check_coverage(scenario_, result_);
    return std::move(result_);
  }

 private:
  bool has_time() const { return !budget_ms_ || stopwatch_.ms() < *budget_ms_; }

  // Starts each idle worker that has seeds left. If a start fails, it is retried while other
  // workers run. Returns false if no worker is running afterwards.
  bool start_all() {
    for (Worker& worker : workers_) {
      const bool is_out_of_time = worker.process > 0 && !has_time();
      if (!worker.is_idle() || worker.seeds.empty() || is_out_of_time || start(worker)) continue;
      const std::string reason = absl::StrCat("cannot start a process: ", std::strerror(errno));
      if (any_running()) return true;
      result_.run_errors.push_back(reason);
      return false;
    }
    return any_running();
  }

  void kill_overdue_workers() {
    for (Worker& worker : workers_) {
      if (worker.is_idle() || worker.cpu_ms() - worker.started_ms < timeout_seconds_ * 1000)
        continue;
      kill_worker(worker);
      if (worker.seeds.empty()) continue;
      // Not passed to on_run_: a resumed swarm retries the seed, possibly with a higher limit.
      add_run(timeout_to_json(worker.seeds.next(), timeout_seconds_), result_).IgnoreError();
      ++failed_;
      worker.seeds.advance();
    }
  }

  static void kill_worker(Worker& worker) {
    kill(worker.process, SIGKILL);
    wait_for(worker.process);
    close(std::exchange(worker.pipe, -1));
  }

  std::string running_seeds() const {
    std::string seeds;
    for (const Worker& worker : workers_) {
      if (!worker.is_idle() && !worker.seeds.empty())
        absl::StrAppend(&seeds, " ", worker.seeds.next());
    }
    return seeds.empty() ? " none" : seeds;
  }

  bool any_running() const {
    return std::any_of(workers_.begin(), workers_.end(),
                       [](const Worker& worker) { return !worker.is_idle(); });
  }

  bool start(Worker& worker) {
    int ends[2];
    if (pipe(ends) != 0) return false;
    // If no file descriptor is available, the worker's standard error is not captured.
    StderrCapture errors = StderrCapture::create();
    worker.process = fork_child();
    if (worker.process == 0) {
      close(ends[0]);
      for (const Worker& other : workers_) {
        if (!other.is_idle()) close(other.pipe);
      }
      if (errors.ok() && !errors.redirect_stderr()) _exit(kExitNotRun);
      run_worker(
          [this](uint64_t seed) { return draw_scenario_ ? draw_scenario_(seed) : scenario_; },
          worker.seeds, ends[1], [this] { return has_time(); });
    }
    const int error = errno;
    close(ends[1]);
    if (worker.process > 0) {
      worker.pipe = ends[0];
      worker.errors = std::move(errors);
      worker.partial.clear();
      worker.started_ms = 0;
      return true;
    }
    close(ends[0]);
    errno = error;
    return false;
  }

  // Waits for results and reads those that are available. Returns false if poll() fails.
  bool poll_workers() {
    std::vector<pollfd> waiting;
    std::vector<Worker*> polled;
    for (Worker& worker : workers_) {
      if (worker.is_idle()) continue;
      waiting.push_back({worker.pipe, POLLIN, 0});
      polled.push_back(&worker);
    }
    if (poll(waiting.data(), nfds_t(waiting.size()), kWorkerPollMs) < 0) {
      if (errno == EINTR) return true;
      result_.run_errors.push_back(absl::StrCat("cannot wait for results: ", std::strerror(errno)));
      return false;
    }
    for (size_t i = 0; i < waiting.size(); ++i) {
      if (waiting[i].revents != 0) read_from(*polled[i]);
    }
    return true;
  }

  void read_from(Worker& worker) {
    char buffer[65536];
    const ssize_t got = read(worker.pipe, buffer, sizeof buffer);
    if (got < 0 && errno == EINTR) return;
    if (got > 0) {
      worker.partial.append(buffer, size_t(got));
      return process_lines(worker);
    }
    const std::string read_error =
        got < 0 ? absl::StrCat("cannot read the result: ", std::strerror(errno)) : "";
    if (got < 0) kill(worker.process, SIGKILL);
    handle_exit(worker, read_error);
  }

  void process_lines(Worker& worker) {
    for (;;) {
      const size_t end = worker.partial.find('\n');
      if (end == std::string::npos) return;
      add(worker, std::string_view(worker.partial).substr(0, end));
      worker.partial.erase(0, end + 1);
      worker.started_ms = worker.cpu_ms();
      worker.seeds.advance();
    }
  }

  void add(const Worker& worker, std::string_view line) {
    const absl::Status added = add_run(line, result_);
    if (!added.ok()) return record_not_run(worker, std::string(added.message()));
    failed_ += result_.seeds.back().outcome == RunOutcome::kViolation;
    if (on_run_) on_run_(line);
  }

  // Handles the end of a worker's pipe. If seeds remain, the process died while running the next
  // one, which is recorded as aborted or not run, and skipped.
  void handle_exit(Worker& worker, const std::string& read_error) {
    close(worker.pipe);
    worker.pipe = -1;
    const int status = wait_for(worker.process);
    const ProcessExit end = classify_exit(status);
    const StderrCapture errors = std::move(worker.errors);
    const std::string stderr_text = errors.text();
    std::fputs(stderr_text.c_str(), stderr);
    if (worker.seeds.empty() || (status == 0 && !has_time())) return;
    if (read_error.empty() && end.crashed) {
      add(worker, abort_to_json(scenario_, worker.seeds.next(), end.text, stderr_text));
    } else {
      record_not_run(worker, read_error.empty() ? end.text : read_error);
    }
    worker.seeds.advance();
  }

  void record_not_run(const Worker& worker, const std::string& reason) {
    result_.run_errors.push_back(absl::StrCat("seed ", worker.seeds.next(), ": ", reason));
  }

  void kill_all() {
    for (Worker& worker : workers_) {
      if (!worker.is_idle()) kill_worker(worker);
    }
  }

  const Scenario& scenario_;
  const uint64_t timeout_seconds_;
  const std::optional<uint64_t> budget_ms_;
  const Stopwatch stopwatch_;
  std::function<absl::StatusOr<Scenario>(uint64_t)> draw_scenario_;
  std::function<void(std::string_view)> on_run_;
  SwarmResult result_;
  uint64_t previous_runs_;
  uint64_t previous_ms_;
  uint64_t failed_ = 0;
  std::set<uint64_t> done_;
  std::vector<Worker> workers_;
};

}  // namespace

SwarmResult run_swarm(const Scenario& scenario, SwarmOptions options) {
  const bool progress = options.show_progress;
  return Swarm(scenario, std::move(options)).run(progress);
}

}  // namespace vordb::sim::cli
