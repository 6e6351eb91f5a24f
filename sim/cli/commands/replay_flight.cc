#include "sim/cli/commands/replay_flight.h"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "core/base/describe.h"
#include "core/recorder/recording_format.h"
#include "sim/cli/common/arguments.h"
#include "sim/cli/common/flight_files.h"
#include "sim/cli/common/output.h"
#include "sim/cli/runs/run_report.h"
#include "sim/machine/node.h"
#include "sim/random/printable.h"
#include "sim/replay/utc_time.h"

namespace vordb::sim::cli {

namespace {

constexpr size_t kMaxVerboseBytes = 1000;

// Implements --until, --break-at and --verbose.
class CallPrinter final : public ReplayObserver {
 public:
  explicit CallPrinter(const FlightReplayJob& job) : job_(job) {}

  bool before_call(const recorder::RecordedCall& call, const Shard& shard) override {
    if (call.number > job_.until_call) return false;
    before_.reset();
    if (job_.verbose && call.number >= job_.from_call) {
      before_ = shard.checkpoint();
      std::cout << "call " << call.number << " at " << format_utc(call.time.wall_ms) << ": "
                << describe_call(call, shard) << std::endl;
      if (const auto* peer = std::get_if<recorder::PeerInput>(&call.arguments)) {
        print_line("input", peer->message.ShortDebugString());
      } else {
        std::visit([&](const auto& input) { print_input(input); }, call.arguments);
      }
    }
    if (call.number == job_.break_at_call) raise(SIGTRAP);
    return true;
  }
  void after_call(const Shard& shard) override {
    if (!before_) return;
    for (const auto& [actor, changes] : diff_shards(*before_, shard)) {
      for (const StateChange& change : changes) {
        print_line(absl::StrCat(name_of(actor), " ", change.field),
                   absl::StrCat(change.before, " -> ", change.after));
      }
    }
  }
  void on_send(NodeNumber to, const pb::PeerMessage& message) override {
    if (before_) print_line("send to " + member_name(to, *before_), message.ShortDebugString());
  }
  void on_send_local(const Envelope& envelope) override {
    print_value("send to another shard", envelope);
  }
  void on_reply(ClientId, const ClientReply& reply) override { print_value("response", reply); }
  void on_commit(ActorId actor, OpId, const Batch& batch) override {
    if (before_) print_line("commit", absl::StrCat(batch.writes(), " writes of ", name_of(actor)));
  }
  void on_read(ActorId, OpId, const ReadRequest& request, const ReadResult* result) override {
    print_value("read", request);
    if (result != nullptr) print_value("result", *result);
  }
  void on_log(std::string_view text) override {
    if (before_) print_line("log", std::string(text));
  }

 private:
  static void print_line(const std::string& label, const std::string& text) {
    std::cout << "  " << label << ": " << printable(text, kMaxVerboseBytes) << std::endl;
  }
  template <typename T>
  void print_value(const char* label, const T& value) const {
    if (before_) print_line(label, debug_string(value, kMaxVerboseBytes));
  }
  template <typename T>
  void print_input(const T& input) const {
    if constexpr (HasFields<T>) print_value("input", input);
  }

  const FlightReplayJob& job_;
  std::optional<Shard> before_;  // set during a call that is printed
};

// In ascending order of precedence.
enum class FlightVerdict : uint8_t { kMatch, kCorrupt, kDiverged, kFailed };
constexpr const char* kFlightVerdictNames[] = {"match", "corrupt", "diverged", "failed"};
constexpr int kFlightVerdictCodes[] = {kExitPass, kExitUsage, kExitDiverged, kExitViolation};

FlightVerdict verdict_of(const ShardReplayResult& result) {
  if (!result.failure.empty() || result.disk.wrong_reads > 0) return FlightVerdict::kFailed;
  if (!result.divergence.empty()) return FlightVerdict::kDiverged;
  return result.corruption.empty() ? FlightVerdict::kMatch : FlightVerdict::kCorrupt;
}

std::string debug_command(const ShardRecording& shard, uint64_t call) {
  return absl::StrCat("gdb -ex run --args vordb-sim replay ", shell_quote(shard.directory),
                      " --shard ", shard.header().shard, " --break-at ", call);
}

std::string shard_text(const ShardRecording& shard, const ShardReplayResult& result) {
  std::string text = result.calls == 0
                         ? "  no calls replayed\n"
                         : absl::StrCat("  calls ", result.first.calls, " to ", result.last.calls,
                                        ", ", format_utc(result.first.wall_ms), " to ",
                                        format_utc(result.last.wall_ms), "\n");
  const DiskContractResult& disk = result.disk;
  absl::StrAppend(&text, "  disk reads: ", disk.reads, ", of which ", disk.checked_reads, " (",
                  disk.checked_reads * 100 / std::max<uint64_t>(disk.reads, 1),
                  "%) could be checked and ", disk.wrong_reads, " were wrong\n");
  for (const std::string& read : disk.examples)
    absl::StrAppend(&text, "  WRONG READ: ", read, "\n");
  for (const std::string& corruption : result.corruption)
    absl::StrAppend(&text, "  CORRUPT: ", corruption, "\n");
  if (!result.divergence.empty())
    return absl::StrCat(text, "  DIVERGED: ", result.divergence, "\n");
  if (!result.failure.empty()) {
    return absl::StrCat(
        text, "  FAILED in call ", result.last.calls, " (", result.last_call, "): ", result.failure,
        "\n  to stop before this call: ", debug_command(shard, result.last.calls), "\n");
  }
  if (result.last_call_interrupted) {
    absl::StrAppend(&text, "  the recording ends within call ", result.last.calls, " (",
                    result.last_call, ")\n");
  }
  if (result.calls == 0) return text;
  return text + (result.corruption.empty() ? "  all outputs match the recording\n"
                                           : "  the outputs of the readable calls match\n");
}

// Returns how the recorded process ended: "shut_down", "kept" (it was running) or "died".
std::string process_end(const std::filesystem::path& directory) {
  std::error_code error;
  if (std::filesystem::exists(directory / recorder::kShutdownMarker, error)) return "shut_down";
  return std::filesystem::exists(directory / recorder::kKeptMarker, error) ? "kept" : "died";
}

// The combined result of the shards of one process.
struct ProcessReplay {
  size_t matching_shards = 0;
  bool has_interrupted_call = false;
};

std::string unexplained_death_text(const std::string& directory, const ProcessReplay& process) {
  return absl::StrCat(
      directory, ": the process died ",
      process.has_interrupted_call ? "within a call that does not fail in the replay"
                                   : "outside a call",
      ", unless it was still running when these files were read\n"
      "  look for a signal or a disk failure in the node's log, and for an out-of-memory kill in "
      "the kernel log\n");
}

nlohmann::json shard_json(const ShardRecording& shard, const ShardReplayResult& result) {
  return {{"directory", shard.directory},
          {"node_id", shard.header().node_id},
          {"shard", shard.header().shard},
          {"version", shard.header().version},
          {"verdict", kFlightVerdictNames[int(verdict_of(result))]},
          {"calls", result.calls},
          {"first_call", result.first.calls},
          {"last_call", result.last.calls},
          {"from", format_utc(result.first.wall_ms)},
          {"to", format_utc(result.last.wall_ms)},
          {"matched_checkpoints", result.matched_checkpoints},
          {"last_call_interrupted", result.last_call_interrupted},
          {"process_end", process_end(shard.directory)},
          {"failure", result.failure},
          {"divergence", result.divergence},
          {"corruption", result.corruption},
          {"reads", result.disk.reads},
          {"checked_reads", result.disk.checked_reads},
          {"wrong_reads", result.disk.wrong_reads},
          {"wrong_read_examples", result.disk.examples}};
}

// Call numbers count per shard, so they are meaningful only for one. Returns an error message.
std::string check_call_numbers(const FlightReplayJob& job,
                               const std::vector<ShardRecording>& shards) {
  for (const uint64_t call : {job.from_call, job.break_at_call, job.until_call}) {
    if (call == 0 || call == UINT64_MAX) continue;
    if (shards.size() > 1)
      return "each shard has its own call numbers; specify one directory and one --shard";
    const uint64_t first = shards[0].header().start.calls + 1;
    if (call < first || call > shards[0].end().calls) {
      return absl::StrCat("call ", call, " is not in the recording, which has calls ", first,
                          " to ", shards[0].end().calls);
    }
  }
  return "";
}

}  // namespace

int replay_flight_recordings(const FlightReplayJob& job) {
  absl::StatusOr<FlightRecordings> recordings = load_flight_recordings(job.directories);
  if (!recordings.ok()) return usage_error(std::string(recordings.status().message()));
  std::vector<ShardRecording>& shards = recordings->shards;
  std::erase_if(shards, [&](const ShardRecording& shard) {
    return job.shard && shard.header().shard != *job.shard;
  });
  if (shards.empty())
    return usage_error(absl::StrCat("the recording has no shard ", job.shard.value_or(0)));
  if (const std::string error = check_call_numbers(job, shards); !error.empty())
    return usage_error(error);
  FlightVerdict worst = FlightVerdict::kMatch;
  nlohmann::json results = nlohmann::json::array();
  std::map<std::string, ProcessReplay> processes;
  for (const ShardRecording& shard : shards) {
    CallPrinter printer(job);
    ShardReplayOptions options;
    options.from_call = job.from_call != 0 ? job.from_call : job.break_at_call;
    options.observer = &printer;
    options.catch_assertions = !job.in_process;
    if (!job.in_process) options.probe_last_call = probe_in_subprocess;
    if (!job.json) std::cout << shard.directory << ": " << shard.name() << std::endl;
    const ShardReplayResult result = replay_shard(shard, options);
    worst = std::max(worst, verdict_of(result));
    results.push_back(shard_json(shard, result));
    if (job.json) continue;
    std::cout << shard_text(shard, result);
    ProcessReplay& process = processes[shard.directory];
    process.has_interrupted_call |= result.last_call_interrupted;
    if (verdict_of(result) == FlightVerdict::kMatch && job.until_call == UINT64_MAX &&
        ++process.matching_shards == shard.header().shards &&
        process_end(shard.directory) == "died")
      std::cout << unexplained_death_text(shard.directory, process);
  }
  const nlohmann::json json = {{"verdict", kFlightVerdictNames[int(worst)]}, {"shards", results}};
  return print(job.json ? json_line(json) : "", kFlightVerdictCodes[int(worst)]);
}

}  // namespace vordb::sim::cli
