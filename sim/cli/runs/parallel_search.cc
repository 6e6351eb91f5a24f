#include "sim/cli/runs/parallel_search.h"

#include <pthread.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <new>
#include <span>
#include <vector>

#include "absl/strings/str_cat.h"
#include "sim/checkers/assertion_failure.h"
#include "sim/cli/common/interrupt.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/progress.h"
#include "sim/cli/common/stopwatch.h"
#include "sim/explore/visited_states.h"

namespace vordb::sim::cli {

namespace {

using explore::Search;
using explore::SearchState;
using explore::SearchStats;
using explore::VisitedStates;

constexpr uint64_t kMinSlots = 1 << 20;
// The search forks once the frontier has this many states per worker.
constexpr size_t kMinStatesPerWorker = 64;

// A zero-initialized array that is shared with processes forked later. Untouched pages use no
// physical memory.
template <typename T>
class SharedMemory {
 public:
  explicit SharedMemory(size_t count) : count_(count) {
    void* const address = mmap(nullptr, count * sizeof(T), PROT_READ | PROT_WRITE,
                               MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (address == MAP_FAILED) throw std::bad_alloc();
    data_ = static_cast<T*>(address);
  }
  ~SharedMemory() { munmap(data_, count_ * sizeof(T)); }
  SharedMemory(const SharedMemory&) = delete;
  SharedMemory& operator=(const SharedMemory&) = delete;

  T& operator[](size_t index) { return data_[index]; }
  std::span<T> all() { return {data_, count_}; }

 private:
  T* data_;
  size_t count_;
};

constexpr size_t kMaxChoices = 4096;

// A fixed-size representation of a counterexample, for shared memory.
struct SharedCounterexample {
  char violation[1024];
  uint32_t choices[kMaxChoices];
  uint64_t count;
  bool then_default;

  void set(const explore::Counterexample& counterexample) {
    std::strncpy(violation, counterexample.violation.c_str(), sizeof violation - 1);
    count = std::min(counterexample.choices.size(), kMaxChoices);
    std::copy_n(counterexample.choices.begin(), count, choices);
    then_default = counterexample.ends_with_default_schedule;
  }
  explore::Counterexample get() const {
    return {violation, {choices, choices + count}, then_default};
  }
};

// The state that one worker publishes in shared memory after each level of the search.
struct SearchWorkerState {
  uint64_t states;  // visited so far; updated and read concurrently
  uint64_t frontier_size;
  uint64_t depth;
  uint64_t violated;  // makes the other workers stop early
  uint64_t stopped;
  SearchStats stats;
  SharedCounterexample counterexample;
};

// Resident memory of this process, split into private and shared pages.
struct ResidentMemory {
  uint64_t private_mb = 0;
  uint64_t shared_mb = 0;
};

ResidentMemory resident_memory() {
  long all = 0, resident = 0, shared = 0;
  if (FILE* const file = std::fopen("/proc/self/statm", "r")) {
    // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): the kernel writes the file
    if (std::fscanf(file, "%ld %ld %ld", &all, &resident, &shared) != 3) resident = shared = 0;
    std::fclose(file);
  }
  const uint64_t page = uint64_t(sysconf(_SC_PAGESIZE));
  return {uint64_t(resident - shared) * page >> 20, uint64_t(shared) * page >> 20};
}

class ParallelSearch {
 public:
  ParallelSearch(const explore::Exploration& exploration, const ExploreLimits& limits,
                 const InterruptGuard& interrupts)
      : limits_(limits),
        interrupts_(interrupts),
        slots_(table_size(limits.states)),
        terminating_slots_(limits.check_termination ? table_size(limits.states) : 1),
        visited_(slots_.all()),
        terminating_(terminating_slots_.all()),
        workers_(limits.jobs),
        barrier_(1),
        search_(SearchState(exploration), visited_) {}

  ExploreResult run() {
    while (search_.frontier_size() > 0 && !should_stop()) {
      if (limits_.jobs > 1 && search_.frontier_size() >= kMinStatesPerWorker * limits_.jobs)
        return run_in_processes();
      expand(0);
    }
    return {search_.stats(), depth_, !should_stop(), search_.counterexample()};
  }

 private:
  // At least twice the state limit, because the search may overshoot the limit before it stops.
  static size_t table_size(uint64_t states) {
    return std::bit_ceil(std::max<uint64_t>(2 * states, kMinSlots));
  }

  bool should_stop() const { return stopped_ || !search_.violation().empty(); }

  void expand(size_t worker) {
    SearchWorkerState& self = workers_[worker];
    search_.expand(limits_.check_termination ? &terminating_ : nullptr, [&] {
      __atomic_store_n(&self.states, search_.stats().states, __ATOMIC_RELAXED);
      uint64_t states = 0;
      bool violated = false;
      for (const SearchWorkerState& each : workers_.all()) {
        states += __atomic_load_n(&each.states, __ATOMIC_RELAXED);
        violated = violated || __atomic_load_n(&each.violated, __ATOMIC_RELAXED) != 0;
      }
      if (worker == 0) show_progress(states);
      const ResidentMemory used = resident_memory();
      stopped_ = violated || interrupts_.is_interrupted() || states >= limits_.states ||
                 used.private_mb * limits_.jobs + used.shared_mb >= limits_.memory_mb;
      return stopped_;
    });
    stopped_ = stopped_ || visited_.has_overflowed() || terminating_.has_overflowed();
    __atomic_store_n(&self.violated, uint64_t(!search_.violation().empty()), __ATOMIC_RELAXED);
    depth_ += !should_stop();
  }

  void show_progress(uint64_t states) {
    if (stopwatch_.seconds() < double(next_progress_s_)) return;
    ++next_progress_s_;
    progress_.show(absl::StrCat(states, " states, depth ", depth_));
  }

  // The main loop of one worker. All workers synchronize after each level of the search.
  void run_worker(size_t worker) {
    search_.restrict_to_share(worker, limits_.jobs);
    for (;;) {
      expand(worker);
      SearchWorkerState& self = workers_[worker];
      self.frontier_size = search_.frontier_size();
      self.depth = depth_;
      self.stopped = stopped_;
      self.stats = search_.stats();
      if (!search_.violation().empty()) self.counterexample.set(search_.counterexample());
      pthread_barrier_wait(&barrier_[0]);
      uint64_t remaining = 0, ended = 0;
      for (const SearchWorkerState& each : workers_.all()) {
        remaining += each.frontier_size;
        ended += each.violated + each.stopped;
      }
      pthread_barrier_wait(&barrier_[0]);  // all reads finish before the next level's writes
      if (remaining == 0 || ended > 0) return progress_.clear();
    }
  }

  ExploreResult run_in_processes() {
    pthread_barrierattr_t attributes;
    pthread_barrierattr_init(&attributes);
    pthread_barrierattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    pthread_barrier_init(&barrier_[0], &attributes, unsigned(limits_.jobs));
    std::vector<pid_t> processes;
    for (size_t worker = 0; worker < limits_.jobs; ++worker) {
      const pid_t process = fork_child();
      if (process == 0) {
        const InterruptGuard survives_signals;
        run_worker(worker);
        exit_child(0);
      }
      if (process < 0) {
        kill_all(processes);
        return {.error = std::string("cannot start a process: ") + std::strerror(errno)};
      }
      processes.push_back(process);
    }
    std::string error;
    for (size_t ended = 0; ended < processes.size(); ++ended) {
      int status = 0;
      const pid_t process = waitpid(-1, &status, 0);
      if (process > 0 && WIFEXITED(status) && WEXITSTATUS(status) == 0) continue;
      // The other workers would block at the barrier indefinitely.
      error = process > 0 ? classify_exit(status).text : "cannot wait for a worker process";
      kill_all(processes);
      break;
    }
    return merge_results(error);
  }

  static void kill_all(const std::vector<pid_t>& processes) {
    for (const pid_t process : processes) kill(process, SIGKILL);
    while (waitpid(-1, nullptr, 0) > 0) {
    }
  }

  ExploreResult merge_results(const std::string& error) {
    ExploreResult all;
    all.error = error;
    all.is_complete = true;
    all.depth = SIZE_MAX;
    for (const SearchWorkerState& worker : workers_.all()) {
      all.stats.add(worker.stats);
      all.depth = std::min(all.depth, size_t(worker.depth));
      if (worker.violated != 0) all.counterexample = worker.counterexample.get();
      all.is_complete = all.is_complete && worker.stopped == 0 && worker.violated == 0;
    }
    return all;
  }

  ExploreLimits limits_;
  const InterruptGuard& interrupts_;
  SharedMemory<VisitedStates::Slot> slots_, terminating_slots_;
  VisitedStates visited_, terminating_;
  SharedMemory<SearchWorkerState> workers_;
  SharedMemory<pthread_barrier_t> barrier_;
  Search search_;
  size_t depth_ = 0;
  bool stopped_ = false;
  Stopwatch stopwatch_;
  ProgressPrinter progress_{true};
  uint64_t next_progress_s_ = 1;
};

// Building the initial state runs node code (a write replicated to all owners), which can fail an
// assertion. Returns that failure, or an empty string.
std::string check_initial_state(const explore::Exploration& exploration) {
  const ScopedThrowOnAssert throw_on_assert;
  try {
    const SearchState initial(exploration);
    return "";
  } catch (const AssertionFailure& failure) {
    return "assertion failed: " + failure.text;
  }
}

}  // namespace

ExploreResult explore(const explore::Exploration& exploration, const ExploreLimits& limits) {
  if (const std::string error = check_initial_state(exploration); !error.empty())
    return {.init_failure = error};
  const InterruptGuard interrupts;
  ExploreResult found = ParallelSearch(exploration, limits, interrupts).run();
  if (interrupts.is_interrupted()) found.interruption = interrupts.describe();
  if (found.counterexample.violation.empty() || limits.jobs == 1) return found;
  ExploreLimits single_process = limits;
  single_process.jobs = 1;
  const ExploreResult repeated = ParallelSearch(exploration, single_process, interrupts).run();
  // The second search may reach a limit before it finds the violation.
  return repeated.counterexample.violation.empty() ? found : repeated;
}

}  // namespace vordb::sim::cli
