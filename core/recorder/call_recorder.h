// Turns the calls into a shard into the records of a flight recording (recording_format.h). It
// wraps the shard's Env to record the results that the shard gets, and to hash its outputs. A
// replay uses the same class without a sink, so both compute the same hash.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/base/field_codec.h"
#include "core/env/env.h"
#include "core/recorder/recording_format.h"

namespace vordb {
struct Addressing;
struct ClientRequest;
struct ClusterChange;
}  // namespace vordb

namespace vordb::recorder {

class RecordSink {
 public:
  virtual ~RecordSink() = default;
  virtual void append(std::string_view record) = 0;
};

class CallRecorder final : private Clock, private Network, private Disk, private Random {
 public:
  // `env` and `sink` must outlive the recorder. `sink` may be null.
  CallRecorder(Env& env, RecordSink* sink);
  CallRecorder(const CallRecorder&) = delete;
  CallRecorder& operator=(const CallRecorder&) = delete;

  // Each overload records a call that is about to be made, and returns the Env to pass to it. The
  // wall and monotonic clocks must not advance until the call returns.
  Env& record_call(RecordKind kind);  // a call without arguments
  Env& record_call(const ClientRequest& request);
  Env& record_call(const Envelope& envelope);
  Env& record_call(const Addressing& addressing, const pb::PeerMessage& message);
  Env& record_call(const ClusterChange& change);
  Env& record_call(const DiskEvent& event);

  Env& env() { return env_; }
  const CallPosition& call_position() const { return position_; }
  void set_call_position(const CallPosition& position) { position_ = position; }
  // Whether the shard is delivering a response. A call into the shard during the delivery would be
  // nested in the current call, and cannot be recorded.
  bool is_replying() const { return is_replying_; }

 private:
  template <typename... T>
  Env& write_call(RecordKind kind, const T&... arguments);
  template <typename T>
  T write_result(RecordKind kind, T result);
  template <typename... T>
  void hash_output(char tag, const T&... values);
  void clear_buffer();

  uint64_t wall_ms() override { return inner_.clock.wall_ms(); }
  uint64_t monotonic_us() override { return inner_.clock.monotonic_us(); }
  uint64_t cpu_us() override;

  void send(NodeNumber to, const pb::PeerMessage& message) override;
  void send_all(std::span<const NodeNumber> to, const pb::PeerMessage& message) override;
  void send_to(std::string_view address, const pb::PeerMessage& message) override;
  void set_peers(const PeerDirectory& peers) override;
  void send_local(Envelope&& envelope) override;
  void reply(ClientId client, ClientReply&& reply) override;
  void deliver_broadcast(const Broadcast& message) override;
  void reply_to_operator(ClusterChangeReply&& reply) override;

  void commit(ActorId actor, OpId op, Batch batch) override;
  void end_turn() override { inner_.disk.end_turn(); }
  std::optional<ReadResult> read(ActorId actor, OpId op, const ReadRequest& request) override;
  ReadResult read_at_start(const ReadRequest& request) override;
  absl::Status commit_at_start(const Batch& batch) override;
  SnapshotId open_snapshot() override;
  void close_snapshot(SnapshotId snapshot) override;
  FreeSpace free_space() override;
  DiskBacklog backlog() override;
  bool has_corruption() override;
  uint64_t position() override;

  uint64_t next() override;

  Env& inner_;
  RecordSink* sink_;
  Env env_;
  CallPosition position_;
  CpuReading cpu_;  // the latest one in the current call
  ByteWriter buffer_;
  bool is_replying_ = false;
};

}  // namespace vordb::recorder
