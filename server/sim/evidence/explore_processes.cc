#include "server/sim/evidence/explore_processes.h"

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
#include "server/sim/common/process.h"
#include "server/sim/common/progress.h"
#include "server/sim/common/stopwatch.h"
#include "sim/checkers/broken_assertion.h"
#include "sim/explore/visited.h"

namespace vordb::server {

namespace {

using sim::explore::Search;
using sim::explore::SearchFigures;
using sim::explore::SearchState;
using sim::explore::VisitedStates;

constexpr uint64_t kSlotsMin = 1 << 20;
// The search forks once the frontier has this many states per worker.
constexpr size_t kStatesToShare = 64;

// A zero-initialized array that is shared with processes forked later. Untouched pages use no
// physical memory.
template <typename T>
class SharedMemory {
 public:
  explicit SharedMemory(size_t count) : count_(count) {
    void* const at = mmap(nullptr, count * sizeof(T), PROT_READ | PROT_WRITE,
                          MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (at == MAP_FAILED) throw std::bad_alloc();
    first_ = static_cast<T*>(at);
  }
  ~SharedMemory() { munmap(first_, count_ * sizeof(T)); }
  SharedMemory(const SharedMemory&) = delete;
  SharedMemory& operator=(const SharedMemory&) = delete;

  T& operator[](size_t index) { return first_[index]; }
  std::span<T> all() { return {first_, count_}; }

 private:
  T* first_;
  size_t count_;
};

constexpr size_t kChoicesMax = 4096;

// A fixed-size representation of a counterexample, for shared memory.
struct SharedViolation {
  char what[1024];
  uint32_t choices[kChoicesMax];
  uint64_t count;
  bool then_plain;

  void set(const sim::explore::Violation& violation) {
    std::strncpy(what, violation.what.c_str(), sizeof what - 1);
    count = std::min(violation.choices.size(), kChoicesMax);
    std::copy_n(violation.choices.begin(), count, choices);
    then_plain = violation.then_plain;
  }
  sim::explore::Violation get() const { return {what, {choices, choices + count}, then_plain}; }
};

// The state that one worker publishes in shared memory after each level of the search.
struct Share {
  uint64_t states;  // visited so far; updated and read concurrently
  uint64_t layer;
  uint64_t depth;
  uint64_t violated;  // makes the other workers stop early
  uint64_t cut;
  SearchFigures figures;
  SharedViolation violation;
};

// Resident memory of this process, split into private and shared pages.
struct Memory {
  uint64_t own_mb = 0;
  uint64_t shared_mb = 0;
};

Memory memory() {
  long all = 0, resident = 0, shared = 0;
  if (FILE* const file = std::fopen("/proc/self/statm", "r")) {
    if (std::fscanf(file, "%ld %ld %ld", &all, &resident, &shared) != 3) resident = shared = 0;
    std::fclose(file);
  }
  const uint64_t page = uint64_t(sysconf(_SC_PAGESIZE));
  return {uint64_t(resident - shared) * page >> 20, uint64_t(shared) * page >> 20};
}

class Explorer {
 public:
  Explorer(const sim::explore::Exploration& exploration, const ExploreLimits& limits)
      : limits_(limits),
        slots_(table_size(limits.states)),
        ending_slots_(limits.check_ends ? table_size(limits.states) : 1),
        visited_(slots_.all()),
        ending_(ending_slots_.all()),
        shares_(limits.jobs),
        barrier_(1),
        search_(SearchState(exploration), visited_) {}

  Explored run() {
    while (search_.layer_size() > 0 && !over()) {
      if (limits_.jobs > 1 && search_.layer_size() >= kStatesToShare * limits_.jobs)
        return run_in_processes();
      expand(0);
    }
    return {search_.figures(), depth_, !over(), search_.found(), "", ""};
  }

 private:
  // At least twice the state limit, because the search may overshoot the limit before it stops.
  static size_t table_size(uint64_t states) {
    return std::bit_ceil(std::max<uint64_t>(2 * states, kSlotsMin));
  }

  bool over() const { return cut_ || !search_.violation().empty(); }

  void expand(size_t share) {
    Share& own = shares_[share];
    search_.expand(limits_.check_ends ? &ending_ : nullptr, [&] {
      __atomic_store_n(&own.states, search_.figures().states, __ATOMIC_RELAXED);
      uint64_t states = 0;
      bool violated = false;
      for (const Share& each : shares_.all()) {
        states += __atomic_load_n(&each.states, __ATOMIC_RELAXED);
        violated = violated || __atomic_load_n(&each.violated, __ATOMIC_RELAXED) != 0;
      }
      if (share == 0) tell_progress(states);
      const Memory used = memory();
      cut_ = violated || states >= limits_.states ||
             used.own_mb * limits_.jobs + used.shared_mb >= limits_.memory_mb;
      return cut_;
    });
    cut_ = cut_ || visited_.overflowed() || ending_.overflowed();
    __atomic_store_n(&own.violated, uint64_t(!search_.violation().empty()), __ATOMIC_RELAXED);
    depth_ += !over();
  }

  void tell_progress(uint64_t states) {
    if (since_.seconds() < double(next_progress_s_)) return;
    ++next_progress_s_;
    progress_.tell(absl::StrCat(states, " states, depth ", depth_));
  }

  // The main loop of one worker. All workers synchronize after each level of the search.
  void run_share(size_t share) {
    search_.keep_share(share, limits_.jobs);
    for (;;) {
      expand(share);
      Share& own = shares_[share];
      own.layer = search_.layer_size();
      own.depth = depth_;
      own.cut = cut_;
      own.figures = search_.figures();
      if (!search_.violation().empty()) own.violation.set(search_.found());
      pthread_barrier_wait(&barrier_[0]);
      uint64_t left = 0, ended = 0;
      for (const Share& each : shares_.all()) {
        left += each.layer;
        ended += each.violated + each.cut;
      }
      pthread_barrier_wait(&barrier_[0]);  // all reads finish before the next level's writes
      if (left == 0 || ended > 0) return progress_.clear();
    }
  }

  Explored run_in_processes() {
    pthread_barrierattr_t attributes;
    pthread_barrierattr_init(&attributes);
    pthread_barrierattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    pthread_barrier_init(&barrier_[0], &attributes, unsigned(limits_.jobs));
    std::vector<pid_t> processes;
    for (size_t share = 0; share < limits_.jobs; ++share) {
      const pid_t process = fork_bound();
      if (process == 0) {
        run_share(share);
        std::_Exit(0);
      }
      if (process < 0) {
        end_all(processes);
        return {.not_run = std::string("cannot start a process: ") + std::strerror(errno)};
      }
      processes.push_back(process);
    }
    std::string why;
    for (size_t ended = 0; ended < processes.size(); ++ended) {
      int status = 0;
      const pid_t process = waitpid(-1, &status, 0);
      if (process > 0 && WIFEXITED(status) && WEXITSTATUS(status) == 0) continue;
      // The other workers would block at the barrier indefinitely.
      why = process > 0 ? end_of(status).text : "cannot wait for a worker process";
      end_all(processes);
      break;
    }
    return sum(why);
  }

  static void end_all(const std::vector<pid_t>& processes) {
    for (const pid_t process : processes) kill(process, SIGKILL);
    while (waitpid(-1, nullptr, 0) > 0) {
    }
  }

  Explored sum(const std::string& not_run) {
    Explored all;
    all.not_run = not_run;
    all.complete = true;
    all.depth = SIZE_MAX;
    for (const Share& share : shares_.all()) {
      all.figures.add(share.figures);
      all.depth = std::min(all.depth, size_t(share.depth));
      if (share.violated != 0) all.violation = share.violation.get();
      all.complete = all.complete && share.cut == 0 && share.violated == 0;
    }
    return all;
  }

  ExploreLimits limits_;
  SharedMemory<VisitedStates::Slot> slots_, ending_slots_;
  VisitedStates visited_, ending_;
  SharedMemory<Share> shares_;
  SharedMemory<pthread_barrier_t> barrier_;
  Search search_;
  size_t depth_ = 0;
  bool cut_ = false;
  Stopwatch since_;
  Progress progress_{true};
  uint64_t next_progress_s_ = 1;
};

// Building the initial state runs node code (a write replicated to all owners), which can fail an
// assertion. Returns that failure, or an empty string.
std::string why_it_cannot_begin(const sim::explore::Exploration& exploration) {
  const sim::ThrownAssertions thrown;
  try {
    const SearchState first(exploration);
    return "";
  } catch (const sim::BrokenAssertion& broken) {
    return "assertion failed: " + broken.text;
  }
}

}  // namespace

Explored explore(const sim::explore::Exploration& exploration, const ExploreLimits& limits) {
  if (const std::string why = why_it_cannot_begin(exploration); !why.empty())
    return {.cannot_begin = why};
  const Explored found = Explorer(exploration, limits).run();
  if (found.violation.what.empty() || limits.jobs == 1) return found;
  ExploreLimits alone = limits;
  alone.jobs = 1;
  const Explored again = Explorer(exploration, alone).run();
  // The second search may reach a limit before it finds the violation.
  return again.violation.what.empty() ? found : again;
}

}  // namespace vordb::server
