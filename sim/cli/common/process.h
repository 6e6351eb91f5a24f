// Starts the subprocesses that execute simulation runs, and classifies their exit status. Only a
// crash caused by the process itself is a test failure; the result is inconclusive if the process
// was killed externally or could not be started.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace vordb::sim::cli {

// Like fork(), but the child is killed when its parent exits, and has the default handlers for
// SIGINT and SIGTERM. Returns -1 and sets errno on failure.
pid_t fork_child();

// Ends a child of fork_child() without running the exit handlers that it inherited. In a build for
// `make coverage`, first writes the child's profile.
[[noreturn]] void exit_child(int code);

// The interpretation of the waitpid() status of a process that ended unexpectedly.
struct ProcessExit {
  bool crashed = false;  // it crashed, or the code under test exited
  std::string text;      // such as "the process was terminated by signal 6 (Aborted)"
};
ProcessExit classify_exit(int wait_status);

// Waits for `process` to exit and returns its waitpid() status, or -1 on error.
int wait_for(pid_t process);

// Runs `body` in a subprocess and returns its result as the exit code. If the subprocess crashes,
// prints a message prefixed with `label` (such as "seed 5") and returns kExitViolation. Returns
// kExitNotRun if it cannot be started or is killed externally.
//
// `body` should load large inputs, such as a recording, itself. Each page that the parent has freed
// causes a copy-on-write fault when the child reuses it, which costs a quarter of a replay's time.
int run_in_subprocess(const std::string& label, const std::function<int()>& body);

// An external program, started without a shell.
struct Command {
  std::vector<std::string> args;  // the program, looked up in PATH, and its arguments
  std::string out;                // file for standard output
  std::string err;                // file for standard error; may equal `out`
  double seconds = 0;             // time limit before SIGTERM, then SIGKILL; 0: none
};
struct CommandResult {
  int code = -1;         // -1: not started, or ended by a signal
  std::string error;     // set if `code` is -1
  bool crashed = false;  // terminated by a signal that it caused, such as SIGABRT or SIGSEGV
};
CommandResult execute(const Command& command);

}  // namespace vordb::sim::cli
