#include "sim/cli/common/interrupt.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cstring>

#include "absl/strings/str_cat.h"

namespace vordb::sim::cli {

namespace {

constexpr unsigned kInterruptGraceSeconds = 10;

volatile std::sig_atomic_t* caught_signal = nullptr;  // shared with child processes
int guard_depth = 0;

void record_signal(int signal) {
  *caught_signal = signal;
  alarm(kInterruptGraceSeconds);
}

}  // namespace

InterruptGuard::InterruptGuard() {
  if (caught_signal == nullptr) {
    static std::sig_atomic_t fallback = 0;
    void* const shared =
        mmap(nullptr, sizeof fallback, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    caught_signal = shared == MAP_FAILED ? &fallback : static_cast<std::sig_atomic_t*>(shared);
  }
  if (guard_depth++ == 0) *caught_signal = 0;
  signal_ = caught_signal;
  struct sigaction action = {};
  action.sa_handler = record_signal;
  action.sa_flags = SA_RESTART;
  sigaction(SIGINT, &action, &int_before_);
  sigaction(SIGTERM, &action, &term_before_);
}

InterruptGuard::~InterruptGuard() {
  sigaction(SIGINT, &int_before_, nullptr);
  sigaction(SIGTERM, &term_before_, nullptr);
  alarm(0);
  --guard_depth;
}

std::string InterruptGuard::describe() const {
  const int signal = *signal_;
  return absl::StrCat("interrupted by signal ", signal, " (", strsignal(signal), ")");
}

}  // namespace vordb::sim::cli
