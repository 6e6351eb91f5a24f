// Lets a command stop with a partial result on SIGINT or SIGTERM.
#pragma once

#include <csignal>
#include <string>

namespace vordb::sim::cli {

// Catches SIGINT and SIGTERM during its lifetime. If the guard still exists a few seconds after a
// signal, SIGALRM kills the process, so that an endless loop can still be interrupted.
//
// A child process that needs to survive the signals creates a guard of its own. It then also sees
// the signals that only its parent received.
class InterruptGuard {
 public:
  InterruptGuard();
  ~InterruptGuard();
  InterruptGuard(const InterruptGuard&) = delete;
  InterruptGuard& operator=(const InterruptGuard&) = delete;

  bool is_interrupted() const { return *signal_ != 0; }
  // Returns a message such as "interrupted by signal 2 (Interrupt)".
  std::string describe() const;

 private:
  const volatile std::sig_atomic_t* signal_;
  struct sigaction int_before_ = {};
  struct sigaction term_before_ = {};
};

}  // namespace vordb::sim::cli
