#include "sim/cli/runs/save_failure.h"

#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/common/read_bytes.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/common/process.h"
#include "sim/cli/common/subprocess.h"
#include "sim/cli/common/write_file.h"
#include "sim/cli/runs/shrinking.h"
#include "sim/cli/runs/timeline_text.h"
#include "sim/machine/trace.h"
#include "sim/random/pluralize.h"
#include "sim/replay/provenance.h"
#include "sim/replay/replay.h"
#include "sim/replay/shrink_run.h"

namespace vordb::sim::cli {

namespace {

constexpr size_t kMaxTimelineBytes = 1 << 20;
constexpr size_t kMaxName = 100;

struct Files {
  std::string recording, shrunk, timeline;
};

// Returns false if the recording or the timeline could not be written.
bool write_failure_files(const Scenario& scenario, uint64_t seed, ShrinkBudget budget,
                         const std::string& command, const Files& files) {
  std::ofstream out(files.recording, std::ios::binary);
  std::string bytes;
  // Flush each frame, so that the file is readable even if the run aborts.
  record_run(scenario, seed, nullptr, [&](std::string_view frame) {
    out.write(frame.data(), std::streamsize(frame.size())).flush();
    bytes += frame;
  });
  if (!out.flush()) return false;
  const absl::StatusOr<Recording> recording = read_recording(bytes);
  if (!recording.ok()) return false;
  std::string file = files.recording, heading = "full run:";
  Recording best = *recording;
  Scenario best_scenario = scenario;
  CandidateRun first = run_candidate({scenario, seed, recording->script}, UINT64_MAX);
  // Shrink only a run that reproduces.
  if (budget.seconds > 0 && first.recording.end == recording->end &&
      !first.result.findings.has_no_violations()) {
    const ShrinkResult shrunk = shrink_with_budget(std::move(first), budget, nullptr);
    if (write_shrunk_recording(shrunk, files.shrunk).empty()) {
      const ShrinkSize size = measure_size(shrunk.attempt);
      file = files.shrunk;
      heading = absl::StrCat(shrunk.is_minimal ? "minimal: " : "partly shrunk (timed out): ",
                             pluralize(size.events, "event"), ", ", pluralize(size.faults, "fault"),
                             ", ", pluralize(size.operations, "call"));
      best = shrunk.attempt.recording;
      best_scenario = shrunk.attempt.scenario;
    }
  }
  return write_file_atomically(files.timeline,
                               heading + "\n" + timeline_text(best, best_scenario).text(file) +
                                   Provenance{provenance().version, command}.text() + "\n")
      .empty();
}

// Returns a name of bounded length that is safe for file systems and shells. If that changes the
// name, a digest is appended to keep it unique.
std::string safe_file_name(const std::string& scenario) {
  std::string name = scenario.substr(0, kMaxName);
  for (char& c : name) {
    const bool is_safe = ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z') ||
                         ('0' <= c && c <= '9') || c == '-' || c == '_';
    if (!is_safe) c = '-';
  }
  if (name == scenario) return name;
  return absl::StrCat(name, "-", absl::Hex(digest_of(scenario), absl::kZeroPad16));
}

}  // namespace

std::string save_failure(const Scenario& scenario, size_t occurrence, const std::string& dir,
                         ShrinkBudget budget, const std::string& command, Failure& failure) {
  std::error_code error;
  std::filesystem::create_directories(dir, error);
  if (error) return absl::StrCat(dir, ": cannot create directory: ", error.message());
  const std::string base =
      absl::StrCat(dir, "/", safe_file_name(scenario.name),
                   occurrence > 1 ? absl::StrCat(".", occurrence) : "", "-", failure.signature);
  const Files files = {base + ".rec", base + ".small.rec", base + ".txt"};
  // Remove the files of an earlier swarm, which would be mistaken for this one's.
  for (const std::string& file : {files.recording, files.shrunk, files.timeline}) {
    std::filesystem::remove(file, error);
    if (error) return absl::StrCat(file, ": cannot be replaced: ", error.message());
  }
  // The swarm has already printed this run's standard error, so it can be discarded.
  const pid_t process = spawn_predicate(
      [&] { return write_failure_files(scenario, failure.seed, budget, command, files); });
  if (process < 0) return "cannot start a process";
  wait_for(process);
  if (std::filesystem::exists(files.recording, error)) failure.recording = files.recording;
  if (std::filesystem::exists(files.shrunk, error)) failure.shrunk_recording = files.shrunk;
  if (server::read_bytes(files.timeline, kMaxTimelineBytes, &failure.timeline) == 0) {
    // The reports that quote the timeline give the version and the command themselves.
    failure.timeline.resize(failure.timeline.rfind('\n', failure.timeline.size() - 2) + 1);
    return "";
  }
  failure.timeline.clear();
  if (failure.recording.empty()) return files.recording + ": cannot be written";
  return failure.aborted ? "" : files.timeline + ": could not be generated";
}

}  // namespace vordb::sim::cli
