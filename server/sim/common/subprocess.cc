#include "server/sim/common/subprocess.h"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <deque>
#include <memory>
#include <utility>

#include "server/sim/common/exit_code.h"
#include "server/sim/common/process.h"

namespace vordb::server {

namespace {

bool answer_of(pid_t process) {
  if (process < 0) return false;
  const int status = wait_for(process);
  return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

}  // namespace

pid_t ask_in_subprocess(const std::function<bool()>& body) {
  const pid_t process = fork_bound();
  if (process != 0) return process;
  // Suppress the messages of failed assertions.
  if (std::freopen("/dev/null", "w", stderr) == nullptr) _exit(kExitNotRun);
  _exit(body() ? 0 : 1);
}

std::function<bool()> answer_in_subprocess(const std::function<bool()>& body) {
  struct Asked {
    explicit Asked(pid_t process) : process(process) {}
    Asked(const Asked&) = delete;
    Asked& operator=(const Asked&) = delete;
    ~Asked() {
      if (process < 0) return;
      kill(process, SIGKILL);
      wait_for(process);
    }
    pid_t process;
  };
  return [asked = std::make_shared<Asked>(ask_in_subprocess(body))] {
    return answer_of(std::exchange(asked->process, -1));
  };
}

uint32_t count_in_subprocess(uint32_t count, uint32_t jobs,
                             const std::function<bool(uint32_t)>& body) {
  std::deque<std::function<bool()>> answers;
  uint32_t yes = 0;
  const auto hear = [&] {
    yes += answers.front()();
    answers.pop_front();
  };
  for (uint32_t i = 0; i < count; ++i) {
    if (answers.size() == jobs) hear();
    answers.push_back(answer_in_subprocess([&] { return body(i); }));
  }
  while (!answers.empty()) hear();
  return yes;
}

}  // namespace vordb::server
