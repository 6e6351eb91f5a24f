// The flight recorder logs the recent inputs of one shard (event loop thread) to disk. The shard's
// logic is deterministic, so `vordb-sim replay` can reproduce a failure from them. Each input is a
// call to a Shard method, together with the results that the call got from its Env (clock, disk and
// random numbers).
//
// The recording is a sliding window of at most two segments. A segment consists of a checkpoint of
// the shard's state and the inputs that followed it. When these inputs reach a quarter of
// `max_bytes`, a new segment begins: a background thread deletes the oldest segment, and writes the
// new checkpoint from a copy-on-write copy of the shard.
//
// A recorder error never affects the shard. The recorder logs the error, stops, and starts a new
// recording after kRetryUs. All methods must be called on the shard's thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/recorder/call_recorder.h"
#include "core/shard/shard.h"
#include "io/recorder/recorder_directory.h"
#include "io/recorder/segment_files.h"

namespace vordb::io {

class FlightRecorder final : private recorder::RecordSink {
 public:
  static constexpr uint64_t kRetryUs = 10'000'000;

  struct Options {
    RecorderDirectory* directory = nullptr;
    std::string version;  // of the binary
    std::string node_id;
    uint16_t shards = 1;
    uint16_t shard = 0;
    uint64_t max_bytes = 0;       // limit on the total size of this shard's files
    uint64_t min_free_bytes = 0;  // recording stops before free disk space falls below this
  };

  // Begins to record. `shard`, `env` and the directory must outlive the recorder.
  FlightRecorder(Options options, const Shard& shard, Env& env,
                 std::shared_ptr<spdlog::logger> logger);
  ~FlightRecorder() override;

  // Records a call into the shard, and returns the Env that the call must use. The arguments are
  // those of CallRecorder::record_call().
  template <typename... T>
  Env& record_call(const T&... arguments) {
    if (!inputs_ || inputs_->size() >= segment_bytes_ || calls_.is_replying()) [[unlikely]] {
      if (!prepare_call()) return env_;
    }
    return calls_.record_call(arguments...);
  }

  // Finishes a checkpoint, starts the next segment or retries after an error, as needed. Must be
  // called regularly, between two calls into the shard.
  void poll();

  // Saves the current recording by hard-linking its files into `directory`. Must not be called
  // during a call into the shard.
  absl::Status save(const std::string& directory);

  // Why the recorder is stopped; empty while it records.
  const std::string& stop_reason() const { return stop_reason_; }
  bool is_writing_checkpoint() const { return checkpoint_.has_value(); }

 private:
  struct Segment {
    std::string name;
    uint64_t bytes = 0;  // total size of the checkpoint file and the inputs file
  };

  void append(std::string_view record) override;
  bool prepare_call();
  void begin_segment(bool continues_window);
  absl::Status start_checkpoint(const std::vector<std::string>& obsolete_segments);
  absl::Status check_free_space(uint64_t bytes) const;
  absl::Status reserve(uint64_t bytes);
  absl::Status reserve_inputs(uint64_t bytes);
  void remove_files(const std::string& segment) const;
  std::string segment_path(const std::string& segment, std::string_view suffix) const;
  void stop(const absl::Status& error);

  const Options options_;
  const Shard& shard_;
  Env& env_;
  const std::shared_ptr<spdlog::logger> logger_;
  recorder::CallRecorder calls_;

  uint64_t next_segment_ = 0;
  uint64_t segment_bytes_ = 0;             // the size of `inputs_` at which the next segment begins
  std::string current_;                    // the name of the segment that is being written
  std::optional<Segment> previous_;        // the last completed segment, unless it was deleted
  std::unique_ptr<InputsFile> inputs_;     // null while the recorder is stopped
  std::atomic<uint64_t> window_bytes_{0};  // the space reserved for both segments
  absl::Status append_error_;
  std::string stop_reason_;  // empty unless stopped
  uint64_t retry_us_ = 0;    // when a stopped recorder tries again (monotonic time)

  // The copy of the shard that is being written as a checkpoint. It shares non-atomic reference
  // counts with the original, so only the shard's thread may create and destroy it.
  std::optional<Shard> checkpoint_;
  // Must be the last member, because its destructor waits for a thread that uses the others.
  std::future<absl::Status> checkpoint_writer_;
};

}  // namespace vordb::io
