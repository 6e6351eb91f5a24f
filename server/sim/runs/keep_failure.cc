#include "server/sim/runs/keep_failure.h"

#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/common/read_bytes.h"
#include "server/sim/common/arguments.h"
#include "server/sim/common/process.h"
#include "server/sim/common/subprocess.h"
#include "server/sim/common/write_file.h"
#include "server/sim/runs/shrinking.h"
#include "server/sim/runs/story_text.h"
#include "sim/machine/trace.h"
#include "sim/random/counted.h"
#include "sim/replay/replay.h"
#include "sim/replay/shrink_run.h"

namespace vordb::server {

namespace {

constexpr size_t kStoryBytesMax = 1 << 20;
constexpr size_t kNameMax = 100;

struct Files {
  std::string record, small, story;
};

// Returns false if the recording or the timeline could not be written.
bool keep(const sim::Scenario& scenario, uint64_t seed, ShrinkEffort effort, const Files& files) {
  std::ofstream out(files.record, std::ios::binary);
  std::string bytes;
  // Flush each frame, so that the file is readable even if the run aborts.
  sim::record_run(scenario, seed, nullptr, [&](std::string_view frame) {
    out.write(frame.data(), std::streamsize(frame.size())).flush();
    bytes += frame;
  });
  if (!out.flush()) return false;
  const absl::StatusOr<sim::Record> record = sim::read_record(bytes);
  if (!record.ok()) return false;
  std::string file = files.record, head = "full run:";
  sim::Record told = *record;
  sim::Scenario of = scenario;
  sim::Attempt first = sim::run_candidate({scenario, seed, record->script}, UINT64_MAX);
  // Shrink only a run that reproduces.
  if (effort.seconds > 0 && first.record.end == record->end && !first.result.findings.clean()) {
    const sim::Shrunk shrunk = shrink_within(std::move(first), effort, nullptr);
    if (write_shrunk(shrunk, files.small).empty()) {
      const sim::ShrinkSize size = size_of(shrunk.attempt);
      file = files.small;
      head =
          absl::StrCat(shrunk.minimal ? "minimal: " : "shrunk until the time limit: ",
                       sim::counted(size.events, "event"), ", ", sim::counted(size.faults, "fault"),
                       ", ", sim::counted(size.operations, "call"));
      told = shrunk.attempt.record;
      of = shrunk.attempt.scenario;
    }
  }
  return write_whole(files.story, head + "\n" + story_text(told, of).text(file)).empty();
}

// Returns a name of bounded length that is safe for file systems and shells. If that changes the
// name, a digest is appended to keep it unique.
std::string plain_name(const std::string& scenario) {
  std::string name = scenario.substr(0, kNameMax);
  for (char& c : name) {
    const bool plain = ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z') || ('0' <= c && c <= '9') ||
                       c == '-' || c == '_';
    if (!plain) c = '-';
  }
  if (name == scenario) return name;
  return absl::StrCat(name, "-", absl::Hex(sim::digest_of(scenario), absl::kZeroPad16));
}

}  // namespace

std::string keep_failure(const sim::Scenario& scenario, size_t occurrence,
                         const std::string& folder, ShrinkEffort effort, Failure& failure) {
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (error) return absl::StrCat(folder, ": cannot create directory: ", error.message());
  const std::string base =
      absl::StrCat(folder, "/", plain_name(scenario.name),
                   occurrence > 1 ? absl::StrCat(".", occurrence) : "", "-", failure.signature);
  const Files files = {base + ".rec", base + ".small.rec", base + ".txt"};
  // Remove the files of an earlier swarm, which would be mistaken for this one's.
  for (const std::string& file : {files.record, files.small, files.story}) {
    std::filesystem::remove(file, error);
    if (error) return absl::StrCat(file, ": cannot be replaced: ", error.message());
  }
  // The swarm has already printed this run's standard error, so it can be discarded.
  const pid_t process =
      ask_in_subprocess([&] { return keep(scenario, failure.seed, effort, files); });
  if (process < 0) return "cannot start a process";
  wait_for(process);
  if (std::filesystem::exists(files.record, error)) failure.record = files.record;
  if (std::filesystem::exists(files.small, error)) failure.small = files.small;
  if (read_bytes(files.story, kStoryBytesMax, &failure.story) == 0) return "";
  failure.story.clear();
  if (failure.record.empty()) return files.record + ": cannot be written";
  return failure.aborted ? "" : files.story + ": could not be generated";
}

}  // namespace vordb::server
