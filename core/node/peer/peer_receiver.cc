#include "core/node/peer/peer_receiver.h"

#include <atomic>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/node/access/unauthenticated_pool.h"
#include "core/node/base/frame_buffer.h"
#include "core/node/peer/peer_frames.h"
#include "core/node/peer/stream_compression.h"
#include "core/wire/peer_codec.h"
#include "core/wire/peer_wire.h"
#include "proto/node_report.pb.h"
#include "proto/peer.pb.h"

namespace vordb {

namespace {

constexpr size_t kMaxHelloBytes = 4000;
// Charged for an unfinished TLS handshake, which allows 64 of them per shard.
constexpr size_t kPeerHandshakeBytes = UnauthenticatedPool::kBudgetBytes / 64;
// A batch may exceed the maximum message size by this much.
constexpr size_t kBatchSlackBytes = 2u << 20;
constexpr size_t kArenaBytes = 4096;
constexpr uint64_t kPeerSweepMs = 1000;

}  // namespace

struct PeerReceiver::Impl {
  class Connection;

  Impl(EventLoop& io, std::shared_ptr<SharedPeerState> shared_state, Routes shard_routes)
      : loop(io), shared(std::move(shared_state)), routes(std::move(shard_routes)), sweep(io) {}

  void schedule_sweep();
  // `visit` may close the connection.
  void for_each(const std::function<void(Connection&)>& visit);
  bool free_connection_slot();

  EventLoop& loop;
  std::shared_ptr<SharedPeerState> shared;
  Routes routes;
  Timer sweep;
  std::map<uint64_t, std::shared_ptr<Connection>> connections;  // by ID
  uint64_t last_id = 0;
  std::atomic<size_t> connection_count = 0;  // the size of `connections`, for other threads
  UnauthenticatedPool unauthenticated;       // until the handshake is accepted
};

class PeerReceiver::Impl::Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(uint64_t id, StreamPtr socket, std::shared_ptr<Impl> receiver)
      : id_(id),
        socket_(std::move(socket)),
        address_(socket_->remote_address()),
        receiver_(std::move(receiver)),
        last_received_us_(steady_us()) {}

  void start() {
    pool_id_ = receiver_->unauthenticated.add(address_, [this] { shared_from_this()->close(); });
    socket_->detect_tls([self = shared_from_this()](StreamResult result, bool uses_tls) {
      if (result != StreamResult::kOk || self->closed_) return self->close();
      self->on_first_byte(uses_tls);
    });
  }

  void read() {
    if (handshake_done_) {
      in_.prepare(batch_bytes_);
    } else {
      in_.prepare_minimal();
    }
    socket_->read({in_.write_ptr(), in_.writable_bytes()},
                  [self = this->shared_from_this()](StreamResult result, size_t bytes) {
                    if (self->closed_) return;
                    if (result != StreamResult::kOk) return self->on_error();
                    self->in_.commit(bytes);
                    self->receiver_->shared->counters.bytes_received += bytes;
                    if (!self->closing_) self->process_batches();
                    // Sending the handshake slowly does not extend its deadline.
                    if (self->handshake_done_ && !self->closing_) self->record_progress();
                    if (self->closing_) self->in_.release();
                    if (!self->closed_) self->read();
                  });
  }

  void close() {
    if (closed_) return;
    closed_ = true;
    socket_->close();
    receiver_->unauthenticated.remove(pool_id_);
    if (counted_plain_) --receiver_->shared->counters.plaintext_connections;
    receiver_->connection_count -= receiver_->connections.erase(id_);
  }

  void close_if_timed_out(uint64_t now_us) {
    const uint64_t limit_ms = receiver_->shared->options.receive_timeout_ms;
    if (now_us > last_received_us_ + limit_ms * 1000) close();
  }

  void close_if_revoked() {
    if (!receiver_->shared->security.is_revoked(*socket_)) return;
    record_rejection("its cluster secret " + socket_->key_name() + " was revoked");
    close();
  }

 private:
  uint64_t steady_us() const { return receiver_->loop.system.steady_us(); }

  // On a slow link, the peer's pings can wait behind one batch for longer than its timeout. Any
  // data therefore counts as a ping.
  void record_progress() {
    last_received_us_ = steady_us();
    const uint64_t interval_us = receiver_->shared->options.ping_interval_ms * 1000;
    if (!closed_ && out_.empty() && last_received_us_ > last_response_us_ + interval_us)
      respond(empty_batch());
  }

  void on_first_byte(bool uses_tls) {
    const SharedPeerState& shared = *receiver_->shared;
    if (uses_tls && !shared.security.is_enabled()) {
      record_rejection("it uses TLS, but cluster_secret_file is not set on this node");
      return close();
    }
    if (uses_tls) {
      shared.security.encrypt(*socket_, /*is_client=*/false);
      receiver_->unauthenticated.set_memory(pool_id_, kPeerHandshakeBytes);
    } else if (shared.security.is_enabled() && !shared.options.accept_plaintext) {
      pb::PeerWelcome welcome;
      welcome.set_reject_reason("encryption is required; set cluster_secret_file");
      reject(welcome, "it does not use encryption, and accept_plaintext is not set on this node");
    }
    read();
  }

  void on_error() {
    if (!handshake_done_ && socket_->is_encrypted()) {
      const std::string offered = socket_->key_name();
      record_rejection(absl::StrCat(
          offered.empty() ? "it offered no cluster secret" : "it offered cluster secret ", offered,
          "; this node accepts ", receiver_->shared->security.accepted_key_names(), " (",
          socket_->error_text(), ")"));
    }
    close();
  }

  void record_rejection(const std::string& reason) {
    SharedPeerState& shared = *receiver_->shared;
    ++shared.counters.connections_rejected;
    if (shared.rejection_throttle.try_acquire(address_, steady_us()))
      shared.system.warn("rejected a peer at {}: {}", address_, reason);
  }

  void reject(const pb::PeerWelcome& welcome, const std::string& reason) {
    record_rejection(reason);
    respond(single_batch(0, welcome));
    closing_ = true;
  }

  void process_batches() {
    const PeerOptions& options = receiver_->shared->options;
    bool delivered = false;
    while (!closed_ && !closing_) {
      PeerBatch batch;
      const char* problem = "";
      const size_t limit =
          handshake_done_ ? options.max_message_bytes + kBatchSlackBytes : kMaxHelloBytes;
      size_t bytes = 0;
      const BatchParseResult parsed = read_batch(in_.unread(), limit, &batch, &bytes, &problem);
      batch_bytes_ = bytes;
      if (parsed == BatchParseResult::kIncomplete) break;
      if (parsed == BatchParseResult::kInvalid) {
        close_on_invalid_input(problem);
        break;
      }
      if (!handshake_done_) {
        handle_hello(batch.payload);
      } else if (batch.payload.empty() && batch.to == kReportRequest) {
        send_report();
      } else if (batch.payload.empty()) {
        if (out_.empty()) respond(empty_batch());  // one queued reply serves all pings
      } else if (batch.is_compressed && !decompress(limit, &batch)) {
        close_on_invalid_input("malformed compressed batch");
      } else {
        deliver(batch);
        delivered = true;
      }
      in_.consume(bytes);
      batch_bytes_ = 0;
    }
    if (delivered) receiver_->routes.end_of_batch();
  }

  void close_on_invalid_input(const std::string& problem) {
    ++receiver_->shared->counters.protocol_errors;
    if (handshake_done_ || receiver_->shared->rejection_throttle.try_acquire(address_, steady_us()))
      receiver_->shared->system.warn("closed a connection from {}: {}", address_, problem);
    close();
  }

  void handle_hello(std::string_view payload) {
    std::string_view message;
    pb::PeerHello hello;
    if (!next_message(&payload, &message) ||
        !hello.ParseFromArray(message.data(), int(message.size())))
      return close_on_invalid_input("malformed handshake");
    received_.addressing.start_id = hello.start_id();
    SharedPeerState& shared = *receiver_->shared;
    pb::PeerWelcome welcome;
    shared.fill_hello(welcome.mutable_responder());
    welcome.set_version(common_version(hello));
    handshake_done_ = true;
    if (welcome.version() == 0) {
      welcome.set_reject_reason(absl::StrCat("supported protocol versions are ", kMinPeerVersion,
                                             " to ", kMaxPeerVersion, "; ", kPeerVersionRemedy));
      return reject(welcome, absl::StrCat(peer_name(hello), " requires protocol versions ",
                                          hello.min_version(), " to ", hello.max_version(), "; ",
                                          welcome.reject_reason()));
    }
    // Its handshake may have begun before the secrets changed.
    if (shared.security.is_revoked(*socket_)) return close_if_revoked();
    receiver_->unauthenticated.remove(pool_id_);
    counted_plain_ = !socket_->is_encrypted();
    if (counted_plain_) ++shared.counters.plaintext_connections;
    const uint64_t own_cluster = shared.identity().cluster;
    if (hello.cluster() != own_cluster && hello.cluster() != 0 && own_cluster != 0) {
      // The peer may be trying to join. Membership decides that, and data messages are rejected
      // individually.
      shared.system.info(
          "peer {} does not share a cluster with this node yet; accepting join messages only",
          peer_name(hello));
    }
    respond(single_batch(0, welcome));
  }

  // Requests that arrive while a report is being prepared or is queued share that report.
  void send_report() {
    const auto& source = receiver_->shared->report_source;
    if (!source || out_.size() > kPeerHeaderBytes || std::exchange(preparing_report_, true)) return;
    source([weak = weak_from_this(), &loop = receiver_->loop](const pb::NodeReport& report) {
      loop.post([weak, batch = single_batch(0, report)] {
        const auto self = weak.lock();
        if (!self || self->closed_) return;
        self->preparing_report_ = false;
        self->respond(batch);
      });
    });
  }

  bool decompress(size_t max_bytes, PeerBatch* batch) {
    if (!decompressor_) decompressor_.emplace();
    if (decompressed_.capacity() > kBatchSlackBytes) std::string().swap(decompressed_);
    if (!decompressor_->decompress(batch->payload, max_bytes, &decompressed_)) return false;
    batch->payload = decompressed_;
    return true;
  }

  void deliver(const PeerBatch& batch) {
    SharedPeerState& shared = *receiver_->shared;
    received_.addressing.to = batch.to;
    std::string_view rest = batch.payload;
    std::string_view bytes;
    while (!rest.empty()) {
      if (!next_message(&rest, &bytes))
        return close_on_invalid_input("malformed message in a batch");
      ++shared.counters.messages_received;
      // The recipient of the previous message may have taken the arena.
      if (!received_.arena) received_.arena = std::make_unique<MessageArena>(kArenaBytes);
      received_.message = received_.arena->make<pb::PeerMessage>(bytes.size());
      received_.bytes = bytes.size();
      const absl::Status read = read_peer_message(bytes, received_.message);
      if (!read.ok()) return close_on_invalid_input(std::string(read.message()));
      route();
    }
  }

  // Passes `received_` to its last destination shard, and a copy to each of the others.
  void route() {
    const Routes& routes = receiver_->routes;
    const pb::PeerMessage& message = *received_.message;
    const ShardRange to = destination_shards(message, routes.shards);
    if (to.empty() || message.body_case() == pb::PeerMessage::BODY_NOT_SET) {
      ++receiver_->shared->counters.dropped_inbound;
      return;
    }
    const auto last = uint16_t(to.end - 1);
    for (uint16_t shard = to.begin; shard < last; ++shard) {
      ReceivedMessage copy{received_.addressing, std::make_unique<MessageArena>(kArenaBytes)};
      copy.message = copy.arena->make<pb::PeerMessage>();
      *copy.message = message;
      copy.bytes = received_.bytes;
      routes.to_shard(shard, copy);
    }
    routes.to_shard(last, received_);
  }

  void respond(const std::string& bytes) {
    last_response_us_ = steady_us();
    out_ += bytes;
    if (!write_active_) write();
  }

  void write() {
    if (writing_.empty()) writing_ = std::exchange(out_, {});
    write_active_ = true;
    const std::string_view bytes = writing_;
    socket_->write({&bytes, 1},
                   [self = this->shared_from_this()](StreamResult result, size_t sent) {
                     self->write_active_ = false;
                     if (self->closed_) return;
                     if (result != StreamResult::kOk) return self->close();
                     self->writing_.erase(0, sent);
                     if (!self->writing_.empty() || !self->out_.empty()) return self->write();
                     if (self->closing_) self->half_close();
                   });
  }

  // Half-closes the socket so that the peer receives the rejection. The peer then closes the
  // connection, or it times out.
  void half_close() { socket_->shutdown_send(); }

  const uint64_t id_;
  const StreamPtr socket_;
  const std::string address_;
  std::shared_ptr<Impl> receiver_;
  UnauthenticatedPool::Id pool_id_ = 0;
  FrameBuffer in_;
  size_t batch_bytes_ = 0;
  std::optional<StreamDecompressor> decompressor_;
  std::string decompressed_;
  ReceivedMessage received_;
  std::string out_;
  std::string writing_;
  uint64_t last_received_us_;
  uint64_t last_response_us_ = 0;
  bool handshake_done_ = false;
  bool write_active_ = false;
  bool preparing_report_ = false;
  bool closing_ = false;  // rejected; further input is discarded
  bool counted_plain_ = false;
  bool closed_ = false;
};

void PeerReceiver::Impl::for_each(const std::function<void(Connection&)>& visit) {
  const auto all = connections;
  for (const auto& [id, connection] : all) visit(*connection);
}

void PeerReceiver::Impl::schedule_sweep() {
  sweep.start(kPeerSweepMs, [this] {
    for_each(
        [now_us = loop.system.steady_us()](Connection& each) { each.close_if_timed_out(now_us); });
    schedule_sweep();
  });
}

bool PeerReceiver::Impl::free_connection_slot() {
  return connections.size() < shared->options.max_connections || unauthenticated.evict_one();
}

PeerReceiver::PeerReceiver(EventLoop& loop, std::shared_ptr<SharedPeerState> shared, Routes routes)
    : impl_(std::make_shared<Impl>(loop, std::move(shared), std::move(routes))) {
  impl_->schedule_sweep();
}

PeerReceiver::~PeerReceiver() {
  impl_->for_each(&Impl::Connection::close);
  impl_->sweep.cancel();
}

void PeerReceiver::adopt(StreamPtr socket) {
  if (!impl_->free_connection_slot()) return socket->close();
  auto connection = std::make_shared<Impl::Connection>(++impl_->last_id, std::move(socket), impl_);
  impl_->connections.emplace(impl_->last_id, connection);
  ++impl_->connection_count;
  connection->start();
}

void PeerReceiver::close_revoked() { impl_->for_each(&Impl::Connection::close_if_revoked); }

size_t PeerReceiver::connection_count() const { return impl_->connection_count; }

}  // namespace vordb
