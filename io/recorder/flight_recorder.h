// Records the inputs of one shard in a bounded window on disk, for `vordb-sim replay`.
//
// The window has up to two segments. A segment ends when its inputs fill a quarter of the window.
// The next one begins with a checkpoint, which another thread writes from a copy-on-write copy of
// the shard, after deleting the oldest segment.
//
// The recorder never fails a call. After an error it stops, logs, and later tries to start a new
// window. All methods must be called on the shard's thread.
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
    uint64_t max_bytes = 0;       // for the files of this shard
    uint64_t min_free_bytes = 0;  // the recorder stops before the device has less free space
  };

  // Begins to record. `shard`, `env` and the directory must outlive the recorder.
  FlightRecorder(Options options, const Shard& shard, Env& env,
                 std::shared_ptr<spdlog::logger> logger);
  ~FlightRecorder() override;

  // Takes the arguments of a CallRecorder::record_call(), and returns the Env for the call.
  template <typename... T>
  Env& record_call(const T&... arguments) {
    if (!inputs_ || inputs_->size() >= segment_bytes_ || calls_.is_replying()) [[unlikely]] {
      if (!prepare_call()) return env_;
    }
    return calls_.record_call(arguments...);
  }

  // Advances the background work. Must be called regularly, between two calls into the shard.
  void poll();

  // Links the files of the window into `directory`. Must be called between two calls.
  absl::Status keep(const std::string& directory);

  // Why the recorder is stopped; empty while it records.
  const std::string& stop_reason() const { return stop_reason_; }
  bool is_writing_checkpoint() const { return checkpoint_.has_value(); }

 private:
  struct Segment {
    std::string name;
    uint64_t bytes = 0;  // of both files
  };

  void append(std::string_view record) override;
  bool prepare_call();
  void begin_segment(bool continues_window);
  absl::Status start_checkpoint(const std::vector<std::string>& obsolete_segments);
  absl::Status check_free_space(uint64_t bytes) const;
  absl::Status reserve(uint64_t bytes);
  absl::Status reserve_inputs(uint64_t bytes);
  void remove_files(const std::string& segment) const;
  std::string path_of(const std::string& segment, std::string_view suffix) const;
  void stop(const absl::Status& error);

  const Options options_;
  const Shard& shard_;
  Env& env_;
  const std::shared_ptr<spdlog::logger> logger_;
  recorder::CallRecorder calls_;

  uint64_t next_segment_ = 0;
  uint64_t segment_bytes_ = 0;          // the size of `inputs_` at which the next segment begins
  std::string current_;                 // the name of the segment that is being written
  std::optional<Segment> previous_;     // complete
  std::unique_ptr<InputsFile> inputs_;  // null while the recorder is stopped
  std::atomic<uint64_t> window_bytes_{0};
  absl::Status append_error_;
  std::string stop_reason_;  // empty unless stopped
  uint64_t retry_us_ = 0;

  // Copies of a shard share reference counts that are not atomic, so only the shard's thread
  // creates and destroys this one.
  std::optional<Shard> checkpoint_;
  std::future<absl::Status> checkpoint_writer_;  // last: its destructor waits for the thread
};

}  // namespace vordb::io
