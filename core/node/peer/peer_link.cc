#include "core/node/peer/peer_link.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/host_port.h"
#include "core/node/peer/peer_frames.h"

namespace vordb {

namespace {

// Limits on the data that one write takes from the queue.
constexpr size_t kWriteBytes = 1u << 20;
constexpr size_t kWriteChunks = 64;
// An urgent message cannot overtake the current write, nor the data in the kernel. On a link that
// may be slow, both are therefore kept small: writes adapt to take about this long.
constexpr uint64_t kDistantWriteUs = 25'000;
constexpr size_t kMinWriteBytes = 8u << 10;
constexpr int kDistantUnsentBytes = 16 << 10;
// A peer responds only with handshakes, pings and, after the handshake, reports.
constexpr size_t kMaxPeerResponseBytes = 64u << 10;
constexpr size_t kMaxReportBytes = 1u << 20;

// Returns a random value in [ms / 2, ms], so that nodes that lost the same peer do not retry in
// lockstep.
uint64_t jittered(uint64_t ms, uint64_t random) { return ms / 2 + random % (ms / 2 + 1); }

}  // namespace

PeerLink::PeerLink(EventLoop& loop, std::string address, std::shared_ptr<SharedPeerState> shared,
                   LinkRole role)
    : loop_(loop),
      address_(std::move(address)),
      target_(parse_address(address_)),
      shared_(std::move(shared)),
      role_(role),
      socket_(loop.new_stream()),
      timer_(loop),
      retry_ms_(shared_->options.retry_ms) {}

PeerLink::~PeerLink() = default;

bool PeerLink::has_capacity(size_t bytes) const {
  const PeerOptions& options = shared_->options;
  const uint64_t limit =
      is_connected() ? options.max_queue_bytes : options.max_unconnected_queue_bytes;
  return queued_bytes_.load(std::memory_order_relaxed) + bytes <= limit;
}

void PeerLink::send(NodeNumber to, std::string payload, uint32_t message_count, bool is_urgent) {
  queued_bytes_ += payload.size();
  loop_.dispatch([self = shared_from_this(),
                  chunk = Chunk{to, message_count, std::move(payload), is_urgent}]() mutable {
    self->enqueue(std::move(chunk));
  });
}

void PeerLink::enqueue(Chunk chunk) {
  // Messages to an address instead of a member are periodic, and the node may have just started.
  // They skip the backoff.
  const bool to_any_node = chunk.to == 0;
  chunk.queued_us = steady_us();
  const size_t position = chunk.is_urgent ? urgent_count_++ : queue_.size();
  queue_.insert(queue_.begin() + ptrdiff_t(position), std::move(chunk));
  if (state_ == State::kStopped) return drop_queue();
  update_congestion();
  if (state_ == State::kIdle || (state_ == State::kBackoff && to_any_node)) connect();
  if (state_ == State::kOpen) write();
}

void PeerLink::ensure_connected(ConnectCallback done) {
  loop_.dispatch([self = shared_from_this(), done = std::move(done)]() mutable {
    if (self->state_ == State::kOpen) return done(&self->peer_hello_, "");
    if (self->state_ == State::kStopped) return done(nullptr, "stopping");
    self->waiters_.push_back(std::move(done));
    // Skip the backoff, since a caller is waiting for the result.
    if (self->state_ == State::kIdle || self->state_ == State::kBackoff) self->connect();
  });
}

void PeerLink::request_report() {
  loop_.dispatch([self = shared_from_this()] {
    if (self->state_ != State::kOpen) return;
    self->ping_due_ = self->report_due_ = true;
    self->write();
  });
}

std::optional<pb::NodeReport> PeerLink::report_since(uint64_t since_us) const {
  const std::lock_guard lock(report_mutex_);
  return report_us_ >= since_us ? std::optional(report_) : std::nullopt;
}

void PeerLink::reconnect_if_revoked() {
  loop_.dispatch([self = shared_from_this()] {
    if (!self->shared_->security.is_revoked(*self->socket_)) return;
    self->shared_->system.info("peer at {}: reconnecting because cluster secret {} was revoked",
                               self->address_, self->socket_->key_name());
    self->close_socket();
    self->connect();
  });
}

void PeerLink::notify_waiters(const pb::PeerHello* peer, const std::string& reason) {
  for (const ConnectCallback& done : std::exchange(waiters_, {})) done(peer, reason);
}

void PeerLink::stop() {
  state_ = State::kStopped;
  ++attempt_;
  lookup_.reset();
  close_socket();
  drop_queue();
}

// ---- connecting

void PeerLink::connect() {
  if (!target_) return fail("invalid address, expected host:port");
  state_ = State::kResolving;
  start_lookup();
  ++attempt_;
  timer_.start(shared_->options.slow_lookup_ms, [this] { on_slow_lookup(); });
}

void PeerLink::start_lookup() {
  if (lookup_) return;
  lookup_ = loop_.resolve(target_->host, [weak = weak_from_this()](const auto& found) {
    if (const auto self = weak.lock(); self && self->lookup_) self->on_lookup_done(found);
  });
}

void PeerLink::on_slow_lookup() {
  if (!std::exchange(slow_lookup_logged_, true)) {
    shared_->system.warn("peer at {}: DNS lookup is taking more than {} ms; {}", address_,
                         shared_->options.slow_lookup_ms,
                         addresses_.empty() ? "waiting for it" : "using the last known address");
  }
  if (!addresses_.empty()) return open_socket();
  timer_.start(shared_->options.lookup_timeout_ms, [this] {
    fail("DNS lookup timed out; check the name servers, or use an IP address");
  });
}

void PeerLink::on_lookup_done(const EventLoop::Addresses& found) {
  lookup_.reset();
  const bool failed_before = std::exchange(last_lookup_failed_, !found.ok());
  if (!found.ok()) {
    const std::string cause(found.status().message());
    if (addresses_.empty()) return fail(cause);
    if (!failed_before)
      shared_->system.warn("peer at {}: {}; using the last known address", address_, cause);
    if (state_ == State::kResolving) open_socket();
    return;
  }
  const bool unchanged =
      std::is_permutation(found->begin(), found->end(), addresses_.begin(), addresses_.end());
  if (!unchanged) {
    addresses_ = *found;
    first_address_ = 0;
  }
  if (unchanged && state_ != State::kResolving) return;
  // An open connection ends too: its address may belong to another node by now.
  close_socket();
  open_socket();
}

void PeerLink::open_socket() {
  state_ = State::kConnecting;
  ++attempt_;
  timer_.start(shared_->options.connect_timeout_ms, [this] {
    ++first_address_;
    fail("connection timed out");
  });
  connect_address(0);
}

void PeerLink::connect_address(size_t index) {
  socket_->close();
  socket_->connect(
      addresses_[(first_address_ + index) % addresses_.size()], target_->port,
      [self = shared_from_this(), attempt = attempt_, index](StreamResult result, size_t) {
        if (attempt != self->attempt_) return;
        if (result == StreamResult::kOk) return self->start_handshake();
        if (index + 1 == self->addresses_.size()) return self->fail(self->socket_->error_text());
        self->connect_address(index + 1);
      });
}

void PeerLink::start_handshake() {
  state_ = State::kHandshaking;
  write_limit_ = kWriteBytes;
  if (role_ == LinkRole::kDistantData) {
    socket_->limit_unsent_bytes(kDistantUnsentBytes);
    if (shared_->options.compresses) compressor_.emplace();
    write_limit_ = kMinWriteBytes;
  }
  if (!std::exchange(try_plaintext_, false))
    shared_->security.encrypt(*socket_, /*is_client=*/true);
  pb::PeerHello hello;
  shared_->fill_hello(&hello);
  header_ = single_batch(0, hello);
  in_.release();
  unwritten_ = {header_};
  write_rest();
}

void PeerLink::on_handshake_error() {
  if (!socket_->is_encrypted()) return fail("connection lost: " + socket_->error_text());
  if (socket_->has_tls_response()) {
    return fail(absl::StrCat(
        "the peer does not accept cluster secret ", socket_->key_name(),
        ", which this node offered; the peer's log lists the secrets that it accepts (",
        socket_->error_text(), ")"));
  }
  // A peer that uses TLS responds before it closes, even if it rejects the handshake.
  try_plaintext_ = shared_->options.accept_plaintext;
  fail("no response to the TLS handshake; check that cluster_secret_file is set on the peer");
}

// ---- receiving

void PeerLink::read() {
  in_.prepare(0);
  socket_->read({in_.write_ptr(), in_.writable_bytes()},
                [self = shared_from_this(), attempt = attempt_](StreamResult result, size_t bytes) {
                  if (attempt != self->attempt_) return;
                  if (result == StreamResult::kOk) return self->on_read(bytes);
                  if (self->state_ == State::kHandshaking) return self->on_handshake_error();
                  self->fail("connection lost: " + self->socket_->error_text());
                });
}

void PeerLink::on_read(size_t bytes) {
  in_.commit(bytes);
  const uint64_t attempt = attempt_;
  for (;;) {
    PeerBatch batch;
    size_t batch_bytes = 0;
    const char* problem = "";
    const BatchParseResult parsed =
        read_batch(in_.unread(), state_ == State::kOpen ? kMaxReportBytes : kMaxPeerResponseBytes,
                   &batch, &batch_bytes, &problem);
    if (parsed == BatchParseResult::kIncomplete) break;
    if (parsed == BatchParseResult::kInvalid || !handle_batch(batch.payload)) {
      ++shared_->counters.protocol_errors;
      return fail(*problem ? problem : "invalid response from the peer");
    }
    if (attempt != attempt_) return;
    in_.consume(batch_bytes);
  }
  read();
}

// Returns false if the payload is invalid. May also fail the connection attempt and return true.
bool PeerLink::handle_batch(std::string_view payload) {
  last_received_us_ = steady_us();
  if (state_ == State::kOpen) return payload.empty() || store_report(payload);
  std::string_view message;
  pb::PeerWelcome welcome;
  if (!next_message(&payload, &message) ||
      !welcome.ParseFromArray(message.data(), int(message.size())))
    return false;
  if (welcome.version() == 0) {
    ++shared_->counters.connections_rejected;
    retry_ms_ = shared_->options.max_retry_ms;
    const bool is_older = welcome.responder().max_version() != 0 &&
                          welcome.responder().max_version() < kMinPeerVersion;
    fail("the peer rejected the connection: " + welcome.reject_reason().substr(0, 200) +
         (is_older ? std::string("; ") + kPeerVersionRemedy : ""));
    return true;
  }
  if (welcome.version() < kMinPeerVersion || welcome.version() > kMaxPeerVersion) return false;
  const pb::PeerHello& responder = welcome.responder();
  if (shared_->security.is_enabled() && responder.accepts_tls() && !socket_->is_encrypted()) {
    fail("not connecting in plaintext, because the peer has a cluster secret");
    return true;
  }
  const PeerIdentity self = shared_->identity();
  is_self_ = socket_->is_encrypted() && responder.node_id() == self.node_id &&
             responder.start_id() == self.start_id;
  state_ = State::kOpen;
  is_connected_ = true;
  is_encrypted_ = socket_->is_encrypted();
  if (!is_encrypted()) ++shared_->counters.plaintext_connections;
  retry_ms_ = shared_->options.retry_ms;
  last_failure_.clear();
  slow_lookup_logged_ = false;
  last_used_us_ = last_received_us_;
  ++shared_->counters.connections_opened;
  peer_hello_ = std::move(*welcome.mutable_responder());
  if (role_ == LinkRole::kPrimary) {
    shared_->system.info("connected to peer {} at {}", peer_name(peer_hello_), address_);
    if (shared_->on_link_change) shared_->on_link_change(address_, true, peer_hello_.start_id());
  }
  schedule_keepalive();
  write();
  notify_waiters(&peer_hello_, "");
  return true;
}

bool PeerLink::store_report(std::string_view payload) {
  std::string_view message;
  pb::NodeReport report;
  if (!next_message(&payload, &message) ||
      !report.ParseFromArray(message.data(), int(message.size())))
    return false;
  const std::lock_guard lock(report_mutex_);
  report_ = std::move(report);
  report_us_ = last_received_us_;
  return true;
}

// ---- sending

// An attacker without the secret can still reflect a connection back to the node that opened it
// (RFC 9257, section 4.1). Such a link therefore carries only messages without a destination
// member, which a node needs to find itself among its seeds.
void PeerLink::drop_member_messages() {
  std::erase_if(queue_, [this](const Chunk& chunk) {
    if (chunk.to != 0) count_dropped(chunk);
    return chunk.to != 0;
  });
  urgent_count_ = size_t(std::ranges::count_if(queue_, &Chunk::is_urgent));
}

void PeerLink::update_congestion() {
  uint64_t oldest_us = is_writing_ ? writing_queued_us_ : 0;
  if (oldest_us == 0 && queue_.size() > urgent_count_) oldest_us = queue_[urgent_count_].queued_us;
  const uint64_t age_us = oldest_us == 0 ? 0 : steady_us() - oldest_us;
  congestion_.store(next_congestion(congestion(), age_us), std::memory_order_relaxed);
}

NodeNumber PeerLink::take_batch() {
  const NodeNumber to = queue_.front().to;
  while (
      !queue_.empty() && queue_.front().to == to && write_buffers_.size() < kWriteChunks &&
      (write_buffers_.empty() || writing_bytes_ + queue_.front().payload.size() <= write_limit_)) {
    Chunk& chunk = queue_.front();
    writing_bytes_ += chunk.payload.size();
    writing_messages_ += chunk.message_count;
    urgent_count_ -= chunk.is_urgent;
    if (!chunk.is_urgent && writing_queued_us_ == 0) writing_queued_us_ = chunk.queued_us;
    write_buffers_.push_back(std::move(chunk.payload));
    queue_.pop_front();
  }
  if (compressor_) {
    std::string compressed = compressor_->compress(write_buffers_);
    write_buffers_.resize(1);
    write_buffers_[0] = std::move(compressed);
  }
  return to;
}

void PeerLink::write() {
  if (is_self_) drop_member_messages();
  if (is_writing_ || (queue_.empty() && !ping_due_)) return;
  unwritten_.clear();
  write_buffers_.clear();
  writing_bytes_ = writing_messages_ = 0;
  writing_queued_us_ = 0;
  if (!queue_.empty()) {
    const NodeNumber to = take_batch();
    header_ = batch_header(to, write_buffers_, compressor_.has_value());
    unwritten_.emplace_back(header_);
    unwritten_.insert(unwritten_.end(), write_buffers_.begin(), write_buffers_.end());
    last_used_us_ = write_start_us_ = steady_us();
  }
  if (std::exchange(ping_due_, false)) {
    ping_ = empty_batch(std::exchange(report_due_, false) ? kReportRequest : 0);
    unwritten_.emplace_back(ping_);
  }
  is_writing_ = true;
  write_rest();
}

void PeerLink::write_rest() {
  socket_->write(unwritten_,
                 [self = shared_from_this(), attempt = attempt_](StreamResult result, size_t sent) {
                   self->shared_->counters.bytes_sent += sent;
                   if (attempt != self->attempt_) return;
                   std::vector<std::string_view>& rest = self->unwritten_;
                   auto part = rest.begin();
                   for (; part != rest.end() && sent >= part->size(); ++part) sent -= part->size();
                   rest.erase(rest.begin(), part);
                   if (result != StreamResult::kOk || rest.empty())
                     return self->on_written(result != StreamResult::kOk);
                   rest.front().remove_prefix(sent);
                   self->write_rest();
                 });
}

void PeerLink::on_written(bool has_failed) {
  if (state_ == State::kHandshaking) return has_failed ? on_handshake_error() : read();
  if (has_failed) return fail("connection lost: " + socket_->error_text());
  is_writing_ = false;
  queued_bytes_ -= writing_bytes_;
  shared_->counters.messages_sent += writing_messages_;
  ++shared_->counters.batches_sent;
  if (role_ == LinkRole::kDistantData && writing_bytes_ >= write_limit_ / 2) {
    const bool is_fast = steady_us() - write_start_us_ < kDistantWriteUs;
    write_limit_ = std::clamp(is_fast ? write_limit_ + kMinWriteBytes : write_limit_ / 2,
                              kMinWriteBytes, kWriteBytes);
  }
  writing_bytes_ = writing_messages_ = 0;
  update_congestion();
  write();
}

// ---- keepalive

void PeerLink::schedule_keepalive() {
  timer_.start(shared_->options.ping_interval_ms, [this] { on_keepalive_timer(); });
}

void PeerLink::on_keepalive_timer() {
  const uint64_t now_us = steady_us();
  const PeerOptions& options = shared_->options;
  if (now_us > last_received_us_ + options.receive_timeout_ms * 1000)
    return fail("no response to pings; closing the connection");
  if (queue_.empty() && !is_writing_ && now_us > last_used_us_ + options.idle_timeout_ms * 1000) {
    close_socket();
    state_ = State::kIdle;
    return;
  }
  if (last_lookup_failed_) start_lookup();
  ping_due_ = true;
  write();
  schedule_keepalive();
}

// ---- closing

// Queued messages are dropped. Their senders retry or use other replicas.
void PeerLink::fail(const std::string& reason) {
  if (is_connected()) ++shared_->counters.connections_lost;
  if (last_failure_.empty() && role_ == LinkRole::kPrimary && shared_->on_link_change)
    shared_->on_link_change(address_, false, 0);
  if (reason != last_failure_) {
    shared_->system.warn("peer at {}{}: {}", address_,
                         role_ == LinkRole::kPrimary ? "" : " (data connection)", reason);
    last_failure_ = reason;
  }
  close_socket();
  drop_queue();
  state_ = State::kBackoff;
  timer_.start(jittered(retry_ms_, shared_->system.random()), [this] {
    state_ = State::kIdle;
    if (!queue_.empty()) connect();
  });
  retry_ms_ = std::min(retry_ms_ * 2, shared_->options.max_retry_ms);
  notify_waiters(nullptr, reason);
}

void PeerLink::close_socket() {
  ++attempt_;
  timer_.cancel();
  socket_->close();
  if (is_connected() && !is_encrypted()) --shared_->counters.plaintext_connections;
  is_connected_ = is_encrypted_ = false;
  compressor_.reset();
  ping_due_ = report_due_ = false;
  if (std::exchange(is_writing_, false)) {
    queued_bytes_ -= writing_bytes_;
    shared_->counters.dropped_unreachable += writing_messages_;
    writing_bytes_ = writing_messages_ = 0;
  }
}

void PeerLink::count_dropped(const Chunk& chunk) {
  queued_bytes_ -= chunk.payload.size();
  shared_->counters.dropped_unreachable += chunk.message_count;
}

void PeerLink::drop_queue() {
  for (const Chunk& chunk : queue_) count_dropped(chunk);
  queue_.clear();
  urgent_count_ = 0;
  update_congestion();
}

}  // namespace vordb
