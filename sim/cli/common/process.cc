#include "sim/cli/common/process.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "sim/cli/common/exit_code.h"

// Defined only in a build with coverage instrumentation.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" [[gnu::weak]] int __llvm_profile_write_file();

namespace vordb::sim::cli {

namespace {

// Returns whether `signal` results from an error in the process itself.
bool is_crash_signal(int signal) {
  return signal == SIGABRT || signal == SIGSEGV || signal == SIGILL || signal == SIGFPE ||
         signal == SIGBUS || signal == SIGTRAP || signal == SIGSYS;
}

constexpr int kExecFailed = 127;
constexpr double kGraceSeconds = 20;
constexpr useconds_t kPollUs = 5000;

[[noreturn]] void exec_command(const Command& command) {
  const auto redirect = [](const std::string& path, int file) {
    const int opened = open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_APPEND, 0644);
    if (opened < 0 || dup2(opened, file) < 0) _exit(kExecFailed);
    close(opened);
  };
  redirect(command.out, STDOUT_FILENO);
  if (command.err == command.out) {
    if (dup2(STDOUT_FILENO, STDERR_FILENO) < 0) _exit(kExecFailed);
  } else {
    redirect(command.err, STDERR_FILENO);
  }
  std::vector<char*> args;
  args.reserve(command.args.size());
  for (const std::string& word : command.args) args.push_back(const_cast<char*>(word.c_str()));
  args.push_back(nullptr);
  execvp(args[0], args.data());
  _exit(kExecFailed);
}

// Returns false if the process is still running after `seconds`.
bool ended_within(pid_t process, double seconds, int& status) {
  using Clock = std::chrono::steady_clock;
  const auto until = Clock::now() + std::chrono::duration<double>(seconds);
  for (;;) {
    if (waitpid(process, &status, WNOHANG) == process) return true;
    if (Clock::now() >= until) return false;
    usleep(kPollUs);
  }
}

}  // namespace

pid_t fork_child() {
  std::fflush(nullptr);
  const pid_t parent = getpid();
  // Block these signals until the child has reset their handlers. Otherwise the inherited handlers
  // would consume them.
  sigset_t blocked, old_mask;
  sigemptyset(&blocked);
  for (const int signal : {SIGINT, SIGTERM}) sigaddset(&blocked, signal);
  sigprocmask(SIG_BLOCK, &blocked, &old_mask);
  const pid_t process = fork();
  if (process == 0) {
    // If the parent exited before prctl(), the signal will never be sent.
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent) _exit(kExitNotRun);
    for (const int signal : {SIGINT, SIGTERM}) std::signal(signal, SIG_DFL);
  }
  sigprocmask(SIG_SETMASK, &old_mask, nullptr);
  return process;
}

void exit_child(int code) {
  if (__llvm_profile_write_file != nullptr) __llvm_profile_write_file();
  _exit(code);
}

ProcessExit classify_exit(int wait_status) {
  if (WIFSIGNALED(wait_status)) {
    const int signal = WTERMSIG(wait_status);
    return {is_crash_signal(signal), absl::StrCat("the process was terminated by signal ", signal,
                                                  " (", strsignal(signal), ")")};
  }
  // A worker exits with kExitNotRun if it cannot continue. Any other exit is unexpected.
  const int status = WEXITSTATUS(wait_status);
  return {status != kExitNotRun, absl::StrCat("the process ended with status ", status)};
}

int wait_for(pid_t process) {
  int status = 0;
  while (waitpid(process, &status, 0) < 0) {
    if (errno != EINTR) return -1;
  }
  return status;
}

int run_in_subprocess(const std::string& label, const std::function<int()>& body) {
  const pid_t process = fork_child();
  if (process == 0) {
    const int code = body();
    std::fflush(nullptr);
    exit_child(code);
  }
  const auto report = [&label](const std::string& message) {
    std::fputs(absl::StrCat(label, ": ", message, "\n").c_str(), stderr);
  };
  if (process < 0) {
    report(absl::StrCat("cannot start a process: ", std::strerror(errno)));
    return kExitNotRun;
  }
  const int status = wait_for(process);
  if (WIFEXITED(status)) return WEXITSTATUS(status);
  // The reader has closed the pipe. Exit silently, as the command would without a subprocess.
  if (WTERMSIG(status) == SIGPIPE) raise(SIGPIPE);
  const ProcessExit end = classify_exit(status);
  report((end.crashed ? "VIOLATION: " : "did not complete: ") + end.text);
  return end.crashed ? kExitViolation : kExitNotRun;
}

CommandResult execute(const Command& command) {
  const pid_t process = fork_child();
  if (process == 0) exec_command(command);
  if (process < 0) return {-1, absl::StrCat("cannot start a process: ", std::strerror(errno))};
  int status = 0;
  if (command.seconds <= 0) {
    status = wait_for(process);
  } else if (!ended_within(process, command.seconds, status)) {
    kill(process, SIGTERM);
    if (!ended_within(process, kGraceSeconds, status)) {
      kill(process, SIGKILL);
      status = wait_for(process);
    }
  }
  if (!WIFEXITED(status)) return {-1, classify_exit(status).text, classify_exit(status).crashed};
  if (WEXITSTATUS(status) == kExecFailed)
    return {-1, absl::StrCat(command.args[0], " could not be started")};
  return {WEXITSTATUS(status), ""};
}

}  // namespace vordb::sim::cli
