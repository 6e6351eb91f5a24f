// `vordb-sim promote`: converts a recording to a golden script, which is a readable regression test
// (sim/replay/golden.h), or regenerates the expected output of existing scripts.

#include <chrono>
#include <cstring>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/common/read_bytes.h"
#include "sim/cli/commands/commands.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/common/exit_code.h"
#include "sim/cli/common/output.h"
#include "sim/cli/common/output_files.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/recording_file.h"
#include "sim/cli/common/write_file.h"
#include "sim/replay/golden.h"

namespace vordb::sim::cli {

namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kMaxGoldenBytes = 1 << 20;

struct PromoteArguments {
  std::string recording;
  std::string out;
  std::string description;
  std::string seconds = "60";
  std::vector<std::string> rewrite;  // paths of golden scripts; excludes `recording` and `out`
};

struct PromoteJob {
  const PromoteArguments& arguments;
  uint64_t seconds = 0;
  RecordingFile file;
};

int run_job(const PromoteJob& job) {
  const auto deadline = Clock::now() + std::chrono::seconds(job.seconds);
  absl::StatusOr<GoldenScript> golden = sim::promote(
      job.file.recording, job.file.scenario, [deadline] { return Clock::now() < deadline; });
  if (!golden.ok())
    return usage_error(absl::StrCat(job.arguments.recording, ": ", golden.status().message()));
  golden->description = job.arguments.description;
  const std::string& out = job.arguments.out;
  if (const std::string error = write_file_atomically(out, write_golden(*golden)); !error.empty())
    return not_run_error(error);
  return print(
      absl::StrCat(
          golden->expected_output,
          "To regenerate the expected output after a code change: vordb-sim promote --rewrite ",
          out, "\n"),
      kExitPass);
}

int rewrite(const std::string& file, const std::string& old_text, GoldenScript& golden) {
  golden.expected_output = run_golden(golden);
  const std::string text = write_golden(golden);
  if (text == old_text) return print(file + ": unchanged\n", kExitPass);
  if (const std::string error = write_file_atomically(file, text); !error.empty())
    return not_run_error(error);
  return print(file + ": updated; review the changes with `git diff`\n", kExitPass);
}

int rewrite(const std::string& file) {
  std::string text;
  if (const int error = server::read_bytes(file, kMaxGoldenBytes, &text); error != 0)
    return usage_error(file + ": cannot be read: " + std::strerror(error));
  absl::StatusOr<GoldenScript> golden = read_golden(text);
  if (!golden.ok()) return usage_error(absl::StrCat(file, ": ", golden.status().message()));
  return run_in_subprocess(file, [&] { return rewrite(file, text, *golden); });
}

int promote(const PromoteArguments& arguments) {
  if (!arguments.rewrite.empty()) {
    if (!arguments.recording.empty() || !arguments.out.empty())
      return usage_error("promote expects either RECORDING -o FILE or --rewrite FILE..., not both");
    int worst = kExitPass;
    for (const std::string& file : arguments.rewrite) worst = std::max(worst, rewrite(file));
    return worst;
  }
  if (arguments.recording.empty() || arguments.out.empty())
    return usage_error("promote expects RECORDING -o FILE, or --rewrite FILE...");
  const std::string path_error = check_output_paths({arguments.recording}, {arguments.out});
  if (!path_error.empty()) return usage_error(path_error);
  PromoteJob job{arguments};
  if (!parse_option("--seconds", arguments.seconds, 1, kMaxSeconds, job.seconds)) return kExitUsage;
  return run_in_subprocess(arguments.recording, [&] {
    absl::StatusOr<RecordingFile> file = load_simulation_recording(arguments.recording, "promote");
    if (!file.ok()) return usage_error(std::string(file.status().message()));
    job.file = *std::move(file);
    return run_job(job);
  });
}

}  // namespace

void add_promote(CommandLine& line) {
  const auto arguments = std::make_shared<PromoteArguments>();
  Subcommand command =
      line.add("promote", "Convert a recording to a golden script (a regression test)",
               [arguments] { return promote(*arguments); });
  command.option("recording", arguments->recording, "Recording from `run --record` or `shrink`");
  command.option("-o,--out", arguments->out,
                 "Write the script to this file, for example scenarios/golden/NAME.txt");
  command.option("--description", arguments->description,
                 "Add this text as a comment at the top of the script");
  command.option("--seconds", arguments->seconds,
                 "Spend at most this many seconds removing unneeded decisions (default: 60)");
  command.option("--rewrite", arguments->rewrite,
                 "Rerun these golden scripts and update their expected output in place");
}

}  // namespace vordb::sim::cli
