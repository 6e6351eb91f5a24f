#include "sim/flight/shard_replay.h"

#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "core/base/describe.h"
#include "core/recorder/call_recorder.h"
#include "core/types/redis/commands/resp.h"
#include "sim/checkers/assertion_failure.h"
#include "sim/machine/message_table.h"
#include "sim/machine/node.h"

namespace vordb::sim {

namespace {

using recorder::CallPosition;
using recorder::RecordedCall;
using recorder::RecordKind;

// These unwind the shard's stack, and leave the shard unusable.
struct EndOfRecords {};
struct ReplayMismatch {
  std::string text;
};

// The Env of a replayed shard. It takes results from the recording and reports outputs.
class ShardReplay final : Clock, Network, Disk, Random, Telemetry {
 public:
  ShardReplay(const ShardRecording& recording, const ShardReplayOptions& options)
      : recording_(recording),
        options_(options),
        observer_(options.observer != nullptr ? options.observer : &no_observer_) {}

  ShardReplayResult run() {
    std::optional<ScopedThrowOnAssert> throw_on_assert;
    if (options_.catch_assertions) throw_on_assert.emplace();
    result_.corruption = recording_.corruption;
    try {
      for (size_t index = first_segment(); index < recording_.segments.size(); ++index) {
        const RecordedSegment& segment = recording_.segments[index];
        if (!segment.corruption.empty()) result_.corruption.push_back(segment.corruption);
        if (enter(segment) && !replay_calls(segment)) break;
      }
    } catch (const AssertionFailure& failure) {
      result_.failure = "assertion failed: " + failure.text;
    } catch (const ReplayMismatch& divergence) {
      result_.divergence = divergence.text;
    }
    return std::move(result_);
  }

 private:
  size_t first_segment() const {
    size_t first = 0;
    for (size_t index = 1; index < recording_.segments.size(); ++index) {
      const RecordedSegment& segment = recording_.segments[index];
      const CallPosition& start = segment.header.start;
      if (segment.files.checkpoint &&
          (start.calls < options_.from_call || start.wall_ms < options_.from_wall_ms))
        first = index;
    }
    return first;
  }

  // Compares the shard with the start of the segment, or loads it from there. Returns false if the
  // segment cannot be replayed.
  bool enter(const RecordedSegment& segment) {
    const CallPosition& start = segment.header.start;
    std::optional<Shard> recorded;
    if (segment.files.checkpoint) {
      absl::StatusOr<Shard> loaded = segment.load_checkpoint();
      if (loaded.ok()) {
        recorded = *std::move(loaded);
      } else {
        result_.corruption.emplace_back(loaded.status().message());
      }
    }
    if (shard_ && position_.calls == start.calls) {
      if (calls_.call_position().output_hash != start.output_hash) throw different_outputs();
      if (recorded && !(*recorded == *shard_))
        throw ReplayMismatch{absl::StrCat("the state after call ", start.calls, " differs")};
      result_.matched_checkpoints += recorded.has_value();
      return true;
    }
    shard_ = std::move(recorded);
    position_ = start;
    calls_.set_call_position(start);
    disk_.emplace(result_.disk);
    // The node may have stopped while it deleted the oldest segment, or created the first one.
    const bool is_expected = &segment == &recording_.segments.front() &&
                             (recording_.segments.size() > 1 || segment.records.empty());
    if (!segment.files.checkpoint && !is_expected)
      result_.corruption.push_back(segment.files.name +
                                   " has no checkpoint from which to replay it");
    return shard_.has_value();
  }

  ReplayMismatch different_outputs() const {
    return {
        absl::StrCat("the outputs of call ", position_.calls, " (", to_string(kind_), ") differ")};
  }

  // Returns false if the replay is to end.
  bool replay_calls(const RecordedSegment& segment) {
    records_ = segment.records;
    peeked_at_ = nullptr;
    while (const std::optional<std::string_view> record = recorder::read_frame(records_)) {
      RecordedCall call = read_call(*record);
      if (!observer_->before_call(call, *shard_)) return false;
      result_.last = position_;
      if (result_.calls++ == 0) result_.first = position_;
      const bool is_last = call.number == recording_.end().calls;
      result_.last_call = is_last ? describe_call(call, *shard_) : to_string(kind_);
      if (is_last && options_.probe_last_call) result_.failure = probe(call);
      if (!result_.failure.empty()) return false;
      try {
        dispatch(call);
      } catch (const EndOfRecords&) {
        if (is_last || !segment.corruption.empty()) {
          result_.last_call_interrupted = segment.corruption.empty();
          shard_.reset();
          return true;
        }
        throw ReplayMismatch{
            absl::StrCat("call ", call.number, " needs more results than recorded")};
      }
      observer_->after_call(*shard_);
    }
    // The last call before the corruption may have had further results.
    if (!segment.corruption.empty()) shard_.reset();
    return true;
  }

  RecordedCall read_call(std::string_view bytes) {
    ByteReader record(bytes);
    const auto kind = decode_as<RecordKind>(record);
    if (!recorder::is_call(kind)) {
      throw ReplayMismatch{absl::StrCat("call ", position_.calls, " (", to_string(kind_),
                                        ") did not consume the recorded result of ",
                                        to_string(kind))};
    }
    CallPosition next = position_;
    if (read_call_header(record, next) != uint32_t(calls_.call_position().output_hash))
      throw different_outputs();
    position_ = next;
    kind_ = kind;
    cpu_ = {};
    RecordedCall call{next.calls, {next.wall_ms, next.monotonic_us}};
    decode_alternative(record, uint64_t(kind), call.arguments);
    if (!record.ok())
      throw ReplayMismatch{absl::StrCat("call ", call.number, " cannot be decoded")};
    return call;
  }

  // Exceptions are not failures here: the call is then repeated, and they are handled as usual.
  std::string probe(RecordedCall& call) {
    return options_.probe_last_call([&] {
      observer_ = &no_observer_;
      try {
        dispatch(call);
      } catch (const EndOfRecords&) {      // NOLINT(bugprone-empty-catch)
      } catch (const ReplayMismatch&) {    // NOLINT(bugprone-empty-catch)
      } catch (const AssertionFailure&) {  // NOLINT(bugprone-empty-catch)
      }
    });
  }

  void dispatch(RecordedCall& call) {
    Env& env = calls_.env();
    recorder::CallArguments& arguments = call.arguments;
    if (auto* request = std::get_if<ClientRequest>(&arguments)) {
      shard_->submit(std::move(*request), env);
    } else if (auto* envelope = std::get_if<Envelope>(&arguments)) {
      // Shard 0 has erased the store.
      if (std::holds_alternative<NodeRejoined>(envelope->message)) disk_->forget_writes();
      shard_->on_message(std::move(*envelope), env);
    } else if (const auto* input = std::get_if<recorder::PeerInput>(&arguments)) {
      shard_->on_peer_message(input->addressing, input->message, env);
    } else if (const auto* change = std::get_if<ClusterChange>(&arguments)) {
      shard_->change_cluster(*change, env);
    } else if (auto* event = std::get_if<DiskEvent>(&arguments)) {
      if (event->kind == DiskEvent::Kind::kRead) {
        disk_->end_read(event->actor, event->op, event->result, call.number);
      } else {
        disk_->record_durable(event->actor, event->op);
      }
      shard_->on_disk(std::move(*event), env);
    } else if (kind_ == RecordKind::kStart) {
      if (const absl::Status status = shard_->start(env); !status.ok())
        observer_->on_log("cannot start: " + std::string(status.message()));
    } else if (kind_ == RecordKind::kTick) {
      shard_->tick(env);
    } else {
      shard_->end_turn(env);
    }
  }

  template <typename T>
  T read_result(RecordKind kind) {
    const std::optional<std::string_view> bytes = recorder::read_frame(records_);
    if (!bytes) throw EndOfRecords{};
    ByteReader record(*bytes);
    if (decode_as<RecordKind>(record) != kind) {
      throw ReplayMismatch{absl::StrCat("call ", position_.calls, " (", to_string(kind_),
                                        ") requested a result of ", to_string(kind),
                                        " that the recorded call did not request")};
    }
    return decode_as<T>(record);
  }

  uint64_t wall_ms() override { return position_.wall_ms; }
  uint64_t monotonic_us() override { return position_.monotonic_us; }
  uint64_t cpu_us() override {
    // The next record may be large, so it is decoded only once.
    if (std::exchange(peeked_at_, records_.data()) != records_.data()) {
      std::string_view rest = records_;
      ByteReader record(recorder::read_frame(rest).value_or(std::string_view()));
      const bool is_reading = decode_as<RecordKind>(record) == RecordKind::kCpuTime;
      next_cpu_number_ = is_reading ? decode_as<recorder::CpuReading>(record).number : 0;
    }
    if (++cpu_.number == next_cpu_number_)
      cpu_ = read_result<recorder::CpuReading>(RecordKind::kCpuTime);
    return cpu_.cpu_us;
  }
  uint64_t next() override { return read_result<uint64_t>(RecordKind::kRandom); }

  void send(NodeNumber to, const pb::PeerMessage& message) override {
    observer_->on_send(to, message);
  }
  void send_to(std::string_view, const pb::PeerMessage& message) override { send(0, message); }
  void set_peers(const PeerDirectory&) override {}
  void send_local(Envelope&& envelope) override { observer_->on_send_local(envelope); }
  void reply(ClientId client, ClientReply&& reply) override { observer_->on_reply(client, reply); }
  void deliver_broadcast(const Broadcast&) override {}
  void reply_to_operator(ClusterChangeReply&&) override {}

  void commit(ActorId actor, OpId op, Batch batch) override {
    disk_->record_commit(actor, op, batch, position_.calls);
    observer_->on_commit(actor, op, batch);
  }
  void end_turn() override {}
  std::optional<ReadResult> read(ActorId actor, OpId op, const ReadRequest& request) override {
    auto result = read_result<std::optional<ReadResult>>(RecordKind::kRead);
    disk_->begin_read(actor, op, request);
    if (result) disk_->end_read(actor, op, *result, position_.calls);
    observer_->on_read(actor, op, request, result ? &*result : nullptr);
    return result;
  }
  ReadResult read_at_start(const ReadRequest&) override {
    return read_result<ReadResult>(RecordKind::kReadAtStart);
  }
  absl::Status commit_at_start(const Batch&) override {
    return read_result<absl::Status>(RecordKind::kCommitAtStart);
  }
  SnapshotId open_snapshot() override {
    const auto id = read_result<SnapshotId>(RecordKind::kOpenSnapshot);
    disk_->open_snapshot(id);
    return id;
  }
  void close_snapshot(SnapshotId id) override { disk_->close_snapshot(id); }
  FreeSpace free_space() override { return read_result<FreeSpace>(RecordKind::kFreeSpace); }
  DiskBacklog backlog() override { return read_result<DiskBacklog>(RecordKind::kBacklog); }
  bool has_corruption() override { return read_result<bool>(RecordKind::kHasCorruption); }
  uint64_t position() override { return read_result<uint64_t>(RecordKind::kPosition); }

  void record_received(ActorKind, uint8_t) override {}
  void record_sent(ActorKind, uint8_t) override {}
  void record_transition(ActorKind, uint8_t) override {}
  void record_fallback(uint64_t) override {}
  void record_violation(std::string_view) override {}
  void log(LogLevel, std::string_view text) override { observer_->on_log(text); }

  const ShardRecording& recording_;
  const ShardReplayOptions& options_;
  ReplayObserver no_observer_;
  ReplayObserver* observer_;
  ShardReplayResult result_;
  Env env_{*this, *this, *this, *this, *this};
  recorder::CallRecorder calls_{env_, nullptr};
  std::optional<Shard> shard_;  // nullopt: a checkpoint is needed
  std::optional<DiskContract> disk_;
  std::string_view records_;
  recorder::CpuReading cpu_;              // the latest one in the current call
  const char* peeked_at_ = nullptr;       // the record that `next_cpu_number_` is from
  uint64_t next_cpu_number_ = 0;          // 0 if that record is no CpuReading
  CallPosition position_;                 // of the current call
  RecordKind kind_ = RecordKind::kStart;  // of the current call
};

}  // namespace

ShardReplayResult replay_shard(const ShardRecording& recording, const ShardReplayOptions& options) {
  return ShardReplay(recording, options).run();
}

std::string member_name(NodeNumber member, const Shard& shard) {
  const std::shared_ptr<const Configuration> configuration = shard.configuration();
  const Member* found = configuration ? configuration->member(member) : nullptr;
  return found != nullptr ? found->node_id : absl::StrCat("member ", member);
}

// Returns a text such as `redis-0: SET k v; EXPIRE k 10`.
static std::string describe_commands(const ClientRequest& request) {
  constexpr size_t kMaxText = 100;
  std::string text = request.bucket + ":";
  std::string_view input = request.value;
  for (redis::ArgumentList arguments;
       text.size() < kMaxText && redis::take_command(input, &arguments);) {
    for (const std::string_view argument : arguments) {
      if (text.size() < kMaxText)
        absl::StrAppend(&text, " ", absl::CHexEscape(std::string(argument.substr(0, kMaxText))));
    }
    if (!input.empty()) text += ';';
  }
  return text.size() < kMaxText ? text : text.substr(0, kMaxText) + "...";
}

std::string describe_call(const RecordedCall& call, const Shard& shard) {
  constexpr size_t kMaxKeyText = 60;
  if (const auto* request = std::get_if<ClientRequest>(&call.arguments)) {
    if (is_redis(request->operation) && !request->key.empty()) return describe_commands(*request);
    return absl::StrCat(to_string(request->operation), request->key.empty() ? "" : " ",
                        request->key.empty() ? "" : debug_string(request->key, kMaxKeyText));
  }
  if (const auto* envelope = std::get_if<Envelope>(&call.arguments)) return text_of(*envelope);
  if (const auto* event = std::get_if<DiskEvent>(&call.arguments)) return text_of(*event);
  if (const auto* input = std::get_if<recorder::PeerInput>(&call.arguments)) {
    return absl::StrCat(message_table()[message_type_index(input->message)].name(), " from ",
                        member_name(input->message.from_node(), shard));
  }
  return to_string(call.kind());
}

}  // namespace vordb::sim
