#include "core/recorder/call_recorder.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <cstring>
#include <utility>

#include "core/recorder/recorded_call.h"

namespace vordb::recorder {

CallRecorder::CallRecorder(Env& env, RecordSink* sink)
    : inner_(env),
      sink_(sink),
      env_{*this, *this, *this, *this, env.telemetry, env.knobs, env.fault_points} {}

// One large value must not occupy memory for the lifetime of the process.
void CallRecorder::clear_buffer() {
  constexpr size_t kMaxRetainedBytes = 1 << 20;
  if (buffer_.bytes().size() > kMaxRetainedBytes) [[unlikely]]
    buffer_ = ByteWriter();
  buffer_.clear();
}

template <typename... T>
Env& CallRecorder::write_call(RecordKind kind, const T&... arguments) {
  const Instant now = inner_.clock.now();
  const auto hash = uint32_t(position_.output_hash);
  encode_fields(kind, buffer_);
  std::memcpy(buffer_.append(sizeof hash), &hash, sizeof hash);
  buffer_.write_number(now.wall_ms - std::exchange(position_.wall_ms, now.wall_ms));
  buffer_.write_number(now.monotonic_us - std::exchange(position_.monotonic_us, now.monotonic_us));
  (encode_fields(arguments, buffer_), ...);
  ++position_.calls;
  cpu_ = {};
  sink_->append(buffer_.bytes());
  clear_buffer();
  return env_;
}

template <typename T>
T CallRecorder::write_result(RecordKind kind, T result) {
  if (sink_ == nullptr) return result;
  encode_fields(kind, buffer_);
  encode_fields(result, buffer_);
  sink_->append(buffer_.bytes());
  clear_buffer();
  return result;
}

template <typename... T>
void CallRecorder::hash_output(char tag, const T&... values) {
  *buffer_.append(1) = tag;
  (encode_fields(values, buffer_), ...);
  const uint64_t hash = XXH3_64bits(buffer_.bytes().data(), buffer_.bytes().size());
  position_.output_hash = position_.output_hash * 0x9e3779b97f4a7c15 + hash;
  clear_buffer();
}

Env& CallRecorder::record_call(RecordKind kind) { return write_call(kind); }
Env& CallRecorder::record_call(const ClientRequest& request) {
  return write_call(RecordKind::kSubmit, request);
}
Env& CallRecorder::record_call(const Envelope& envelope) {
  return write_call(RecordKind::kMessage, envelope);
}
Env& CallRecorder::record_call(const Addressing& addressing, const pb::PeerMessage& message) {
  return write_call(RecordKind::kPeerMessage, addressing, message);
}
Env& CallRecorder::record_call(const ClusterChange& change) {
  return write_call(RecordKind::kChangeCluster, change);
}
Env& CallRecorder::record_call(const DiskEvent& event) {
  return write_call(RecordKind::kDiskEvent, event);
}

uint64_t CallRecorder::cpu_us() {
  const uint64_t now_us = inner_.clock.cpu_us();
  ++cpu_.number;
  if (std::exchange(cpu_.cpu_us, now_us) != now_us) write_result(RecordKind::kCpuTime, cpu_);
  return now_us;
}

void CallRecorder::send(NodeNumber to, const pb::PeerMessage& message) {
  hash_output('s', to, message);
  inner_.network.send(to, message);
}

void CallRecorder::send_all(std::span<const NodeNumber> to, const pb::PeerMessage& message) {
  hash_output('a', to, message);
  inner_.network.send_all(to, message);
}

void CallRecorder::send_to(std::string_view address, const pb::PeerMessage& message) {
  hash_output('t', address, message);
  inner_.network.send_to(address, message);
}

void CallRecorder::set_peers(const PeerDirectory& peers) {
  hash_output('p', peers);
  inner_.network.set_peers(peers);
}

void CallRecorder::send_local(Envelope&& envelope) {
  hash_output('l', envelope);
  inner_.network.send_local(std::move(envelope));
}

void CallRecorder::reply(ClientId client, ClientReply&& reply) {
  hash_output('r', client, reply);
  is_replying_ = true;
  inner_.network.reply(client, std::move(reply));
  is_replying_ = false;
}

void CallRecorder::deliver_broadcast(const Broadcast& message) {
  hash_output('b', message);
  inner_.network.deliver_broadcast(message);
}

void CallRecorder::reply_to_operator(ClusterChangeReply&& reply) {
  hash_output('o', reply);
  is_replying_ = true;
  inner_.network.reply_to_operator(std::move(reply));
  is_replying_ = false;
}

void CallRecorder::commit(ActorId actor, OpId op, Batch batch) {
  hash_output('c', actor, op, batch);
  inner_.disk.commit(actor, op, std::move(batch));
}

std::optional<ReadResult> CallRecorder::read(ActorId actor, OpId op, const ReadRequest& request) {
  hash_output('g', actor, op, request);
  return write_result(RecordKind::kRead, inner_.disk.read(actor, op, request));
}

ReadResult CallRecorder::read_at_start(const ReadRequest& request) {
  hash_output('G', request);
  return write_result(RecordKind::kReadAtStart, inner_.disk.read_at_start(request));
}

absl::Status CallRecorder::commit_at_start(const Batch& batch) {
  hash_output('C', batch);
  return write_result(RecordKind::kCommitAtStart, inner_.disk.commit_at_start(batch));
}

SnapshotId CallRecorder::open_snapshot() {
  return write_result(RecordKind::kOpenSnapshot, inner_.disk.open_snapshot());
}

void CallRecorder::close_snapshot(SnapshotId snapshot) {
  hash_output('x', snapshot);
  inner_.disk.close_snapshot(snapshot);
}

FreeSpace CallRecorder::free_space() {
  return write_result(RecordKind::kFreeSpace, inner_.disk.free_space());
}

DiskBacklog CallRecorder::backlog() {
  return write_result(RecordKind::kBacklog, inner_.disk.backlog());
}

bool CallRecorder::has_corruption() {
  return write_result(RecordKind::kHasCorruption, inner_.disk.has_corruption());
}

uint64_t CallRecorder::position() {
  return write_result(RecordKind::kPosition, inner_.disk.position());
}

uint64_t CallRecorder::next() { return write_result(RecordKind::kRandom, inner_.random.next()); }

}  // namespace vordb::recorder
