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

#include "sim/cli/commands/commands.h"
#include "sim/cli/commands/debug_session.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/recording_file.h"

namespace vordb::sim::cli {

namespace {

// The completion callback. editline calls it until it returns null, with `state` 0 on the first
// call, and frees the returned strings.
char* complete_command(const char* text, int state) {
  static size_t index = 0;
  if (state == 0) index = 0;
  const std::string_view prefix = text;
  for (const char* word; (word = DebugSession::command_names()[index]) != nullptr;) {
    ++index;
    if (std::string_view(word).substr(0, prefix.size()) == prefix) return strdup(word);
  }
  return nullptr;
}

void run_interactive(DebugSession& session) {
  rl_completion_entry_function = complete_command;
  while (char* line = readline("(debug) ")) {
    const std::string text = line;
    if (!text.empty()) add_history(line);
    std::free(line);
    if (!session.execute(text)) return;
  }
}

struct DebugArguments {
  std::string recording;  // file path
  bool json = false;
};

struct DebugJob {
  const DebugArguments& arguments;
  const RecordingFile& file;
};

int run_job(const DebugJob& job) {
  DebugSession session(job.arguments.recording, job.file.recording, job.file.scenario,
                       job.arguments.json, std::cout);
  session.print_banner();
  if (isatty(STDIN_FILENO) == 1 && !job.arguments.json) {
    run_interactive(session);
  } else {
    for (std::string line; std::getline(std::cin, line);) {
      if (!session.execute(line)) break;
    }
  }
  return print("", kExitPass);
}

int debug(const DebugArguments& arguments) {
  const absl::StatusOr<RecordingFile> file =
      load_simulation_recording(arguments.recording, "debug");
  if (!file.ok()) return usage_error(std::string(file.status().message()));
  DebugJob job{arguments, *file};
  return run_job(job);
}

}  // namespace

void add_debug(CommandLine& line) {
  const auto arguments = std::make_shared<DebugArguments>();
  Subcommand command =
      line.add("debug", "Step forward and backward through a recorded run", [arguments] {
        return run_in_subprocess(arguments->recording, [&] { return debug(*arguments); });
      });
  command.required("recording", arguments->recording, "Recording from `run --record` or `shrink`");
  command.flag("--json", arguments->json, "Print one line of JSON for each debugger command");
}

}  // namespace vordb::sim::cli
