#include "sim/cli/common/subprocess.h"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <deque>
#include <memory>
#include <utility>

#include "sim/cli/common/exit_code.h"
#include "sim/cli/common/process.h"

namespace vordb::sim::cli {

namespace {

bool wait_for_predicate(pid_t process) {
  if (process < 0) return false;
  const int status = wait_for(process);
  return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

}  // namespace

pid_t spawn_predicate(const std::function<bool()>& body) {
  const pid_t process = fork_child();
  if (process != 0) return process;
  // Suppress the messages of failed assertions.
  if (std::freopen("/dev/null", "w", stderr) == nullptr) _exit(kExitNotRun);
  _exit(body() ? 0 : 1);
}

std::function<bool()> async_predicate(const std::function<bool()>& body) {
  struct Child {
    explicit Child(pid_t process) : process(process) {}
    Child(const Child&) = delete;
    Child& operator=(const Child&) = delete;
    ~Child() {
      if (process < 0) return;
      kill(process, SIGKILL);
      wait_for(process);
    }
    pid_t process;
  };
  return [child = std::make_shared<Child>(spawn_predicate(body))] {
    return wait_for_predicate(std::exchange(child->process, -1));
  };
}

uint32_t count_in_subprocess(uint32_t count, uint32_t jobs,
                             const std::function<bool(uint32_t)>& body) {
  std::deque<std::function<bool()>> results;
  uint32_t true_count = 0;
  const auto collect_one = [&] {
    true_count += results.front()();
    results.pop_front();
  };
  for (uint32_t i = 0; i < count; ++i) {
    if (results.size() == jobs) collect_one();
    results.push_back(async_predicate([&] { return body(i); }));
  }
  while (!results.empty()) collect_one();
  return true_count;
}

}  // namespace vordb::sim::cli
