#include "io/recorder/flight_recorder.h"

#include <fmt/format.h>
#include <spdlog/spdlog.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <system_error>
#include <utility>
#include <vector>

#include "io/rocks/data_dir.h"

namespace vordb::io {
namespace {

// The recorder stops this far above min_free_bytes, so that its own writes do not cross the limit.
constexpr uint64_t kFreeSpaceMargin = 16 << 20;

constexpr std::string_view kSuffixes[] = {recorder::kCheckpointSuffix, recorder::kInputsSuffix};

}  // namespace

FlightRecorder::FlightRecorder(Options options, const Shard& shard, Env& env,
                               std::shared_ptr<spdlog::logger> logger)
    : options_(std::move(options)),
      shard_(shard),
      env_(env),
      logger_(std::move(logger)),
      calls_(env, this) {
  begin_segment(false);
  // A crash during startup must be replayable too.
  if (checkpoint_writer_.valid()) checkpoint_writer_.wait();
}

FlightRecorder::~FlightRecorder() = default;

std::string FlightRecorder::segment_path(const std::string& segment,
                                         std::string_view suffix) const {
  return options_.directory->current() / (segment + std::string(suffix));
}

void FlightRecorder::remove_files(const std::string& segment) const {
  for (const std::string_view suffix : kSuffixes) unlink(segment_path(segment, suffix).c_str());
}

absl::Status FlightRecorder::check_free_space(uint64_t bytes) const {
  struct statvfs device{};
  if (statvfs(options_.directory->current().c_str(), &device) != 0) {
    return absl::UnavailableError(fmt::format("cannot access {}: {}",
                                              options_.directory->current().string(),
                                              std::generic_category().message(errno)));
  }
  if (device.f_bavail * device.f_frsize >= options_.min_free_bytes + kFreeSpaceMargin + bytes)
    return absl::OkStatus();
  return absl::UnavailableError(
      fmt::format("the recorder_dir volume has less free space than min_free_mb + {} MiB",
                  kFreeSpaceMargin >> 20));
}

// Also called by the checkpoint thread.
absl::Status FlightRecorder::reserve(uint64_t bytes) {
  if (absl::Status status = check_free_space(bytes); !status.ok()) return status;
  if (window_bytes_.fetch_add(bytes) + bytes <= options_.max_bytes) return absl::OkStatus();
  window_bytes_ -= bytes;
  return absl::ResourceExhaustedError(
      fmt::format("a checkpoint and the inputs that follow it exceed the shard's {} MiB; raise "
                  "recorder_mb",
                  options_.max_bytes >> 20));
}

// Large values can fill the window early. The previous segment then makes room, unless it still has
// the only complete checkpoint.
absl::Status FlightRecorder::reserve_inputs(uint64_t bytes) {
  absl::Status status = reserve(bytes);
  if (!absl::IsResourceExhausted(status) || !previous_ ||
      access(segment_path(current_, recorder::kCheckpointSuffix).c_str(), F_OK) != 0)
    return status;
  remove_files(previous_->name);
  window_bytes_ -= previous_->bytes;
  previous_.reset();
  return reserve(bytes);
}

void FlightRecorder::append(std::string_view record) {
  if (inputs_ && !inputs_->append(record, &append_error_)) stop(append_error_);
}

// Returns whether the call is to be recorded.
bool FlightRecorder::prepare_call() {
  if (!inputs_) return false;
  if (calls_.is_replying()) {
    stop(absl::InternalError("the shard was re-entered while delivering a response"));
  } else {
    poll();
  }
  return inputs_ != nullptr;
}

void FlightRecorder::poll() {
  if (checkpoint_writer_.valid()) {
    if (checkpoint_writer_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return;
    if (const absl::Status status = checkpoint_writer_.get(); !status.ok()) {
      stop(status);
    } else if (inputs_ && !std::exchange(stop_reason_, "").empty()) {
      --options_.directory->stopped_shards;
      logger_->info(fmt::format("flight recorder: shard {} is recording again", options_.shard));
    }
  }
  if (checkpoint_) {
    if (checkpoint_->release_cache_pages()) return;
    checkpoint_.reset();
  }
  if (inputs_ ? inputs_->size() >= segment_bytes_ : env_.clock.monotonic_us() >= retry_us_)
    begin_segment(inputs_ != nullptr);
}

// After a gap in the inputs, the earlier segments cannot be continued and are all deleted.
void FlightRecorder::begin_segment(bool continues_window) {
  // An operator may have deleted the directory to free space. The next check reports a failure.
  if (!continues_window) std::ignore = create_private_directories(options_.directory->current());
  if (absl::Status status = check_free_space(0); !status.ok()) return stop(status);
  std::vector<std::string> obsolete;
  if (previous_) {
    obsolete.push_back(previous_->name);
    window_bytes_ -= previous_->bytes;
    previous_.reset();
  }
  if (continues_window) {
    previous_ = Segment{current_, window_bytes_};
  } else if (!current_.empty()) {
    obsolete.push_back(current_);
    window_bytes_ = 0;
    // Skipping a call number shows the gap to a replay that still finds the earlier segments.
    recorder::CallPosition position = calls_.call_position();
    ++position.calls;
    calls_.set_call_position(position);
  }
  const recorder::SegmentHeader header{.schema = recorder::schema_hash(),
                                       .version = options_.version,
                                       .node_id = options_.node_id,
                                       .process = options_.directory->opened_us(),
                                       .shards = options_.shards,
                                       .shard = options_.shard,
                                       .segment = next_segment_++,
                                       .start = calls_.call_position()};
  segment_bytes_ = options_.max_bytes / 4;
  current_ = recorder::segment_name(header.shard, header.segment);
  absl::StatusOr<std::unique_ptr<InputsFile>> inputs = InputsFile::create(
      segment_path(current_, recorder::kInputsSuffix), header, options_.max_bytes,
      [this](uint64_t bytes) { return reserve_inputs(bytes); });
  absl::Status status = inputs.status();
  if (status.ok()) {
    inputs_ = *std::move(inputs);
    status = start_checkpoint(obsolete);
  }
  if (status.ok()) return;
  for (const std::string& segment : obsolete) remove_files(segment);
  stop(status);
}

absl::Status FlightRecorder::start_checkpoint(const std::vector<std::string>& obsolete_segments) {
  checkpoint_.emplace(shard_.checkpoint());
  try {
    checkpoint_writer_ = std::async(
        std::launch::async,
        [this, obsolete_segments, path = segment_path(current_, recorder::kCheckpointSuffix)] {
          for (const std::string& segment : obsolete_segments) remove_files(segment);
          return write_checkpoint(path, *checkpoint_,
                                  [this](uint64_t bytes) { return reserve(bytes); });
        });
  } catch (const std::system_error& error) {
    return absl::UnavailableError(fmt::format("cannot start a thread: {}", error.what()));
  }
  return absl::OkStatus();
}

void FlightRecorder::stop(const absl::Status& error) {
  inputs_.reset();
  retry_us_ = env_.clock.monotonic_us() + kRetryUs;
  ++options_.directory->errors;
  if (!stop_reason_.empty()) return;
  stop_reason_ = std::string(error.message());
  ++options_.directory->stopped_shards;
  logger_->warn(
      fmt::format("flight recorder: shard {} stopped recording and will retry every {} s: {}",
                  options_.shard, kRetryUs / 1'000'000, stop_reason_));
}

absl::Status FlightRecorder::save(const std::string& directory) {
  bool has_checkpoint = false;
  for (const std::string& segment : {previous_ ? previous_->name : current_, current_}) {
    for (const std::string_view suffix : kSuffixes) {
      const std::string target = fmt::format("{}/{}{}", directory, segment, suffix);
      if (link(segment_path(segment, suffix).c_str(), target.c_str()) == 0) {
        has_checkpoint |= suffix == recorder::kCheckpointSuffix;
      } else if (errno != ENOENT && errno != EEXIST) {
        return absl::UnavailableError(
            fmt::format("cannot create {}: {}", target, std::generic_category().message(errno)));
      }
    }
  }
  if (!has_checkpoint) {
    return absl::UnavailableError(
        fmt::format("shard {} has no recording: {}", options_.shard,
                    stop_reason_.empty() ? "its files are missing" : stop_reason_));
  }
  // Otherwise the kept file would continue to grow.
  segment_bytes_ = 0;
  poll();
  return absl::OkStatus();
}

}  // namespace vordb::io
