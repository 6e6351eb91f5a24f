// `vordb-sim debug`: steps through a recorded run. Reads one command per line from a terminal or a
// pipe. With --json, each response is a JSON document on one line.

#include <cstdlib>
#include <cstring>
#include <iostream>
#include <memory>
#include <string>
#include <string_view>

#include <editline/readline.h>
#include <unistd.h>

#include "server/sim/commands/commands.h"
#include "server/sim/commands/debug_session.h"
#include "server/sim/common/output.h"
#include "server/sim/common/process.h"
#include "server/sim/common/record_file.h"

namespace vordb::server {

namespace {

// The completion callback. editline calls it until it returns null, with `state` 0 on the first
// call, and frees the returned strings.
char* complete(const char* begun, int again) {
  static size_t at = 0;
  if (again == 0) at = 0;
  const std::string_view wanted = begun;
  for (const char* word; (word = DebugSession::words()[at]) != nullptr;) {
    ++at;
    if (std::string_view(word).substr(0, wanted.size()) == wanted) return strdup(word);
  }
  return nullptr;
}

void talk(DebugSession& session) {
  rl_completion_entry_function = complete;
  while (char* line = readline("(debug) ")) {
    const std::string text = line;
    if (!text.empty()) add_history(line);
    std::free(line);
    if (!session.take(text)) return;
  }
}

struct DebugArguments {
  std::string record;  // file path
  bool json = false;
};

struct DebugJob {
  const DebugArguments& arguments;
  const RecordFile& file;
};

int run_job(const DebugJob& job) {
  DebugSession session(job.arguments.record, job.file.record, job.file.scenario, job.arguments.json,
                       std::cout);
  session.greet();
  if (isatty(STDIN_FILENO) == 1 && !job.arguments.json) {
    talk(session);
  } else {
    for (std::string line; std::getline(std::cin, line);) {
      if (!session.take(line)) break;
    }
  }
  return print("", kExitPass);
}

int debug(const DebugArguments& arguments) {
  const absl::StatusOr<RecordFile> file = load_run(arguments.record, "debug");
  if (!file.ok()) return usage(std::string(file.status().message()));
  DebugJob job{arguments, *file};
  return run_job(job);
}

}  // namespace

void add_debug(CommandLine& line) {
  const auto arguments = std::make_shared<DebugArguments>();
  Subcommand command =
      line.add("debug", "Step forward and backward through a recorded run", [arguments] {
        return run_in_subprocess(arguments->record, [&] { return debug(*arguments); });
      });
  command.required("recording", arguments->record, "Recording from `run --record` or `shrink`");
  command.flag("--json", arguments->json, "Print one line of JSON for each debugger command");
}

}  // namespace vordb::server
