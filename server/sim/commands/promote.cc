// `vordb-sim promote`: converts a recording to a golden script, which is a readable regression test
// (sim/replay/golden.h), or regenerates the expected output of existing scripts.

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/common/read_bytes.h"
#include "server/sim/commands/commands.h"
#include "server/sim/common/arguments.h"
#include "server/sim/common/exit_code.h"
#include "server/sim/common/output.h"
#include "server/sim/common/output_files.h"
#include "server/sim/common/process.h"
#include "server/sim/common/record_file.h"
#include "server/sim/common/write_file.h"
#include "sim/replay/golden.h"

namespace vordb::server {

namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kGoldenBytesMax = 1 << 20;

struct PromoteArguments {
  std::string record;
  std::string out;
  std::string about;
  std::string seconds = "60";
  std::vector<std::string> rewrite;  // paths of golden scripts; excludes `recording` and `out`
};

struct PromoteJob {
  const PromoteArguments& arguments;
  uint64_t seconds = 0;
  RecordFile file;
};

int run_job(const PromoteJob& job) {
  const auto end = Clock::now() + std::chrono::seconds(job.seconds);
  absl::StatusOr<sim::Golden> golden =
      sim::promote(job.file.record, job.file.scenario, [end] { return Clock::now() < end; });
  if (!golden.ok())
    return usage(absl::StrCat(job.arguments.record, ": ", golden.status().message()));
  golden->about = job.arguments.about;
  const std::string& out = job.arguments.out;
  if (const std::string why = write_whole(out, write_golden(*golden)); !why.empty())
    return not_run(why);
  return print(
      absl::StrCat(
          golden->told,
          "To regenerate the expected output after a code change: vordb-sim promote --rewrite ",
          out, "\n"),
      kExitPass);
}

int rewrite(const std::string& file, sim::Golden& golden) {
  const std::string told = tell(golden);
  if (told == golden.told) return print(file + ": unchanged\n", kExitPass);
  golden.told = told;
  if (const std::string why = write_whole(file, write_golden(golden)); !why.empty())
    return not_run(why);
  return print(file + ": updated; review the changes with `git diff`\n", kExitPass);
}

int rewrite(const std::string& file) {
  std::string text;
  if (read_bytes(file, kGoldenBytesMax, &text) != 0) return usage(file + ": cannot be read");
  absl::StatusOr<sim::Golden> golden = sim::read_golden(text);
  if (!golden.ok()) return usage(absl::StrCat(file, ": ", golden.status().message()));
  return run_in_subprocess(file, [&] { return rewrite(file, *golden); });
}

int promote(const PromoteArguments& arguments) {
  if (!arguments.rewrite.empty()) {
    if (!arguments.record.empty() || !arguments.out.empty())
      return usage("promote expects either RECORDING -o FILE or --rewrite FILE..., not both");
    int worst = kExitPass;
    for (const std::string& file : arguments.rewrite) worst = std::max(worst, rewrite(file));
    return worst;
  }
  if (arguments.record.empty() || arguments.out.empty())
    return usage("promote expects RECORDING -o FILE, or --rewrite FILE...");
  const std::string objection = objection_to_outputs({arguments.record}, {arguments.out});
  if (!objection.empty()) return usage(objection);
  PromoteJob job{arguments};
  if (!parse_option("--seconds", arguments.seconds, 1, kSecondsMax, job.seconds)) return kExitUsage;
  return run_in_subprocess(arguments.record, [&] {
    absl::StatusOr<RecordFile> file = load_run(arguments.record, "promote");
    if (!file.ok()) return usage(std::string(file.status().message()));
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
  command.option("recording", arguments->record, "Recording from `run --record` or `shrink`");
  command.option("-o,--out", arguments->out,
                 "Write the script to this file, for example scenarios/golden/NAME.txt");
  command.option("--description", arguments->about,
                 "Add this text as a comment at the top of the script");
  command.option("--seconds", arguments->seconds,
                 "Limit the removal of unneeded decisions to this time (default: 60)");
  command.option("--rewrite", arguments->rewrite,
                 "Rerun these golden scripts and update their expected output in place");
}

}  // namespace vordb::server
