#include "core/node/connection/server_connection.h"

#include <vector>

#include "core/base/assert.h"

namespace vordb {

namespace {

// If memory is scarce, a connection may keep its share this long without traffic, and with it.
constexpr uint64_t kIdleHoldMs = 1'000;
constexpr uint64_t kActiveHoldMs = 10'000;
constexpr uint64_t kEvictionRetryUs = 10'000;

}  // namespace

ClientError shutting_down_error() {
  return {ErrorCode::kNotReady, Outcome::kRejected, "this node is shutting down",
          "retry on another node"};
}

ServerConnection::ServerConnection(StreamPtr socket, std::shared_ptr<SharedServerState> shared,
                                   ConnectionSlotId slot_id)
    : socket_(std::move(socket)),
      shared_(std::move(shared)),
      last_active_us_(steady_us()),
      slot_id_(slot_id) {
  record_.id = activity().new_client_id();
  record_.protocol = shared_->protocol;
  record_.address = socket_->remote_endpoint();
  record_.connected_us = last_active_us_;
  record_.last_active_us.set(last_active_us_);
  record_.user.set(login_.user());
}

void ServerConnection::start() {
  shared_->metrics.on_connection_opened(shared_->protocol, is_plaintext_);
  record_.close = [&loop = shared_->loop, weak = weak_from_this()] {
    loop.post([weak] {
      if (const std::shared_ptr<ServerConnection> connection = weak.lock()) connection->close();
    });
  };
  socket_->set_connection_id(
      to_connection_id(to_client_id({shared_->protocol, slot_id_.slot, slot_id_.generation})));
  activity().add_client(record_);
  read();
  update_pool_entry();
}

void ServerConnection::record_slow_request(const CompletedRequest& request, uint64_t duration_us) {
  const OperationRow& row = row_of(request.operation);
  pb::SlowRequestReport report;
  report.set_duration_us(duration_us);
  report.set_disk_us(std::min(request.timing.local_us, duration_us));
  report.set_replicas_us(std::min(request.timing.remote_us, duration_us - report.disk_us()));
  report.set_operation(request.name.empty() ? row.name : std::string(request.name));
  report.set_status(kStatusNames[int(request.status)]);
  report.set_bucket(request.bucket.empty() && row.is_key_op
                        ? row_of(row.type).default_bucket
                        : std::string(request.bucket.substr(0, kMaxBucketNameBytes)));
  report.set_key(std::string(request.key.substr(0, kMaxReportedKeyBytes)));
  report.set_user_id(request.user);
  record_.slow_requests.add(1);
  activity().record_slow_request(record_, std::move(report));
}

bool ServerConnection::try_admit() {
  if (is_admitted_) return true;
  if (shared_->admitted_connections >= shared_->limits.max_connections) return false;
  ++shared_->admitted_connections;
  is_admitted_ = true;
  return true;
}

void ServerConnection::update_pool_entry() {
  UnauthenticatedPool& pool = shared_->unauthenticated_pool;
  const bool is_restricted = login_.is_restricted();
  const bool is_evictable =
      is_restricted || (shared_->limits.has_probe_reserve && !is_admitted_ && !has_in_flight());
  if (is_closed_ || !is_evictable) {
    if (pool_id_ == 0) return;
    if (!is_closed_) socket_->limit_unsent_bytes(0);
    return pool.remove(std::exchange(pool_id_, 0));
  }
  if (pool_id_ == 0) {
    pool_id_ = pool.add(login_.address(), [this] {
      shared_->metrics.on_connection_rejected(shared_->protocol);
      if (login_.is_restricted())
        login_.record_rejection(kNoUser, "connect", "", "evicted before login");
      shared_from_this()->close();
    });
    if (is_restricted) socket_->limit_unsent_bytes(UnauthenticatedPool::kMaxUnsentBytes);
  }
  if (!is_restricted) return;
  pool.set_memory(pool_id_, in_.capacity() + out_.capacity() + write_buffer_.capacity() +
                                socket_->tls_buffer_bytes(is_writing_) + parser_bytes());
}

void ServerConnection::resume() {
  if (shared_->is_stopped) return;
  if (!is_closed_) return make_progress();
  resume_closed();
  release_if_unused();
}

void ServerConnection::make_progress() {
  if (is_handling_input_ || is_closed_) return;  // an outer call continues after handle_input()
  const std::shared_ptr<ServerConnection> alive = shared_from_this();
  is_handling_input_ = true;
  handle_input();
  is_handling_input_ = false;
  flush();
  read();
  flush();  // prepare_read() may have produced an error response
  record_.user.set(login_.user());
  record_.last_active_us.set(last_active_us_);
  record_.unsent_bytes.set(unsent_bytes());
  update_pool_entry();
  // A request that is incomplete at the end of the input gets no response.
  const bool ended = close_when_done_ || no_more_input_;
  if (!ended || is_closed_ || has_in_flight() || has_deferred_input_ || is_writing_ ||
      !out_.empty())
    return;
  // Shutting down the receiving side instead would make further input reset the connection.
  if (is_reading_) return socket_->cancel();
  if (!has_client_closed_ && !is_disconnected_) shared_->closer.close(socket_->release());
  close();
}

// ---- input ----

void ServerConnection::reserve_input(size_t request_bytes) {
  if (login_.is_restricted()) {
    in_.prepare_minimal();
  } else {
    in_.prepare(request_bytes);
  }
}

void ServerConnection::read() {
  if (is_reading_ || is_closed_ || no_more_input_ || close_when_done_ || has_deferred_input_ ||
      is_paused() || !prepare_read())
    return;
  is_reading_ = true;
  socket_->read({in_.write_ptr(), in_.writable_bytes()},
                [self = shared_from_this()](StreamResult result, size_t bytes) {
                  self->is_reading_ = false;
                  self->on_read(result, bytes);
                });
}

void ServerConnection::on_read(StreamResult result, size_t bytes) {
  if (is_closed_ || shared_->is_stopped) return release_if_unused();
  if (result == StreamResult::kCancelled) return make_progress();
  is_disconnected_ |= result == StreamResult::kFailed;
  if (is_disconnected_ && login_.is_restricted()) return close();
  if (result != StreamResult::kOk) {
    no_more_input_ = has_client_closed_ = true;
  } else {
    in_.commit(bytes);
    record_.received_bytes.add(bytes);
    last_active_us_ = steady_us();
  }
  make_progress();
}

// ---- output ----

void ServerConnection::after_complete() {
  if (is_closed_ && !has_in_flight()) {
    release_if_unused();
  } else if (!is_handling_input_ || is_closed_) {
    shared_->resume_queue.add(*this);
  }
}

void ServerConnection::flush() {
  if (is_writing_ || out_.empty() || is_closed_) return;
  out_.swap(write_buffer_);
  is_writing_ = true;
  written_bytes_ = 0;
  if (!is_disconnected_) return write_rest();
  shared_->loop.post([self = shared_from_this()] { self->on_written(/*has_failed=*/false); });
}

void ServerConnection::write_rest() {
  // A client that is reading a large response is not idle.
  if (write_buffer_.size() > kMinEvictionBytes) last_active_us_ = steady_us();
  const std::string_view rest = std::string_view(write_buffer_).substr(written_bytes_);
  socket_->write({&rest, 1}, [self = shared_from_this()](StreamResult result, size_t bytes) {
    self->written_bytes_ += bytes;
    if (result != StreamResult::kOk || self->is_closed_ ||
        self->written_bytes_ == self->write_buffer_.size())
      return self->on_written(result != StreamResult::kOk);
    self->write_rest();
  });
}

void ServerConnection::on_written(bool has_failed) {
  is_writing_ = false;
  const size_t bytes = write_buffer_.size();
  write_buffer_.clear();
  if (login_.is_restricted() ||
      write_buffer_.capacity() > shared_->limits.max_retained_buffer_bytes)
    std::string().swap(write_buffer_);
  if (is_closed_ || shared_->is_stopped) return release_if_unused();
  on_sent(bytes);
  record_.sent_bytes.add(bytes);
  if (has_failed && login_.is_restricted()) return close();
  is_disconnected_ |= has_failed;
  last_active_us_ = steady_us();
  make_progress();
}

// ---- memory ----

// A connection that waits only for the server is not to blame for the memory that it holds.
bool ServerConnection::can_evict(uint64_t now_us) const {
  return !is_closed_ && holds_memory() &&
         (is_writing_ || !(has_in_flight() || has_deferred_input_)) &&
         (has_expired(last_active_us_, kIdleHoldMs, now_us) ||
          has_expired(holding_since_us_, kActiveHoldMs, now_us));
}

// Returns the connections that may be evicted, the largest first.
std::vector<std::shared_ptr<ServerConnection>> ServerConnection::eviction_candidates(
    SharedServerState& shared, uint64_t now_us) {
  std::vector<std::shared_ptr<ServerConnection>> holders;
  shared.table.for_each([&](ServerConnection& connection) {
    if (connection.can_evict(now_us)) holders.push_back(connection.shared_from_this());
  });
  std::stable_sort(holders.begin(), holders.end(), [](const auto& a, const auto& b) {
    return a->charged_bytes_ > b->charged_bytes_;
  });
  return holders;
}

void ServerConnection::evict() {
  shared_->metrics.on_connection_rejected(shared_->protocol);
  login_.record_rejection(login_.user(), "connect", "",
                          "evicted to free the memory of its buffers");
  close();
}

bool ServerConnection::try_make_room() {
  if (is_within_budget()) return true;
  const uint64_t now_us = steady_us();
  if (now_us < shared_->next_eviction_us) return false;
  for (const std::shared_ptr<ServerConnection>& holder : eviction_candidates(*shared_, now_us)) {
    // A connection that has kept more than the others for too long does not displace them.
    if (holder.get() == this) return false;
    holder->evict();
    if (is_within_budget()) return true;
  }
  shared_->budget.report_shortage();
  shared_->next_eviction_us = now_us + kEvictionRetryUs;
  return false;
}

void ServerConnection::return_borrowed_memory(SharedServerState& shared, uint64_t now_us) {
  if (!shared.budget.take_shortage() || !shared.budget.is_borrowing()) return;
  for (const std::shared_ptr<ServerConnection>& holder : eviction_candidates(shared, now_us)) {
    if (shared.budget.is_borrowing()) holder->evict();
  }
}

// ---- closing ----

void ServerConnection::finish_if_revoked() {
  if (!is_closed_ && login_.invalidate_if_revoked()) finish();
}

void ServerConnection::close() {
  if (!is_closed_) {
    is_closed_ = true;
    socket_->close();
    activity().remove_client(record_);
    update_pool_entry();
    shared_->metrics.on_connection_closed(shared_->protocol, is_plaintext_);
    on_closed();
  }
  release_if_unused();
}

void ServerConnection::check_timeouts(uint64_t now_us) {
  update_pool_entry();  // a partial TLS record does not complete a read
  if (is_closed_) return;
  // A cancellation has no effect between two steps of a TLS read.
  if (is_reading_ && (close_when_done_ || no_more_input_)) make_progress();
  if (is_closed_) return;
  // A connection that only waits for its requests would not notice that the client is gone.
  if (!is_reading_ && !is_writing_ && has_in_flight() && socket_->is_reset())
    is_disconnected_ = true;
  // A response that has yet to be written may follow a wait that was longer than the timeout.
  if (!is_writing_ && (has_in_flight() || !out_.empty() || check_request_timeout(now_us))) return;
  if (has_expired(last_active_us_, shared_->limits.idle_timeout_ms, now_us)) close();
}

void ServerConnection::release_if_unused() {
  if (is_released_ || !is_closed_ || is_reading_ || is_writing_ || has_in_flight() ||
      has_detached_requests())
    return;
  // The table is one of the owners, until the server is destroyed.
  VORDB_SLOW_ASSERT(shared_->is_stopped || weak_from_this().use_count() > 1,
                    "the caller must keep a connection alive when the table releases it");
  is_released_ = true;
  if (is_admitted_) --shared_->admitted_connections;
  shared_->table.release(slot_id_);
}

}  // namespace vordb
