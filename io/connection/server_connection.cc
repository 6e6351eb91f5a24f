#include "io/connection/server_connection.h"

#include "io/net/asio.h"
#include "io/net/steady_time.h"

namespace vordb::io {

using boost::system::error_code;

ServerConnection::ServerConnection(Socket socket, std::shared_ptr<ServerShared> shared,
                                   ConnectionPlace place)
    : socket_(std::move(socket)),
      shared_(std::move(shared)),
      last_active_us_(steady_us()),
      place_(place) {}

void ServerConnection::start() {
  shared_->metrics.connection_opened(shared_->protocol, plain_);
  read();
  update_pool_entry();
}

void ServerConnection::update_pool_entry() {
  UnauthenticatedPool& pool = shared_->unauthenticated;
  if (closed_ || !login_.is_restricted()) {
    if (pool_id_ == 0) return;
    if (!closed_) socket_.limit_unsent_bytes(0);
    return pool.remove(std::exchange(pool_id_, 0));
  }
  if (pool_id_ == 0) {
    socket_.limit_unsent_bytes(UnauthenticatedPool::kUnsentBytesMax);
    pool_id_ = pool.add(login_.address(), [this] {
      shared_->metrics.connection_rejected(shared_->protocol);
      login_.record_rejection(kNoUser, "connect", "", "evicted before login");
      shared_from_this()->close();
    });
  }
  pool.set_memory(pool_id_, in_.capacity() + out_.capacity() + writing_.capacity() +
                                socket_.tls_buffer_bytes(write_active_) + parser_bytes());
}

void ServerConnection::resume() {
  if (!shared_->stopped) make_progress();
}

void ServerConnection::make_progress() {
  if (handling_ || closed_) return;  // an outer call continues after handle_input()
  const std::shared_ptr<ServerConnection> alive = shared_from_this();
  handling_ = true;
  handle_input();
  handling_ = false;
  flush();
  read();
  flush();  // prepare_read() may have produced an error response
  update_pool_entry();
  // A request that is incomplete at the end of the input gets no response.
  const bool ended = close_after_ || no_more_input_;
  if (!ended || closed_ || has_in_flight() || write_active_ || !out_.empty() || reading_) return;
  if (!no_more_input_) shared_->closer.close(socket_.release());
  close();
}

// ---- input ----

void ServerConnection::reserve_input(size_t wanted) {
  if (login_.is_restricted()) {
    in_.prepare_minimal();
  } else {
    in_.prepare(wanted);
  }
}

void ServerConnection::read() {
  if (reading_ || closed_ || no_more_input_ || close_after_ || paused() || !prepare_read()) return;
  reading_ = true;
  socket_.async_read_some(boost::asio::buffer(in_.write_ptr(), in_.writable_bytes()),
                          [self = shared_from_this()](error_code error, size_t bytes) {
                            self->reading_ = false;
                            self->on_read(error, bytes);
                          });
}

void ServerConnection::on_read(error_code error, size_t bytes) {
  if (closed_ || shared_->stopped) return release_if_unused();
  if (error && error != boost::asio::error::eof) return close();
  if (error) {
    no_more_input_ = true;
  } else {
    in_.commit(bytes);
    last_active_us_ = steady_us();
  }
  make_progress();
}

// ---- output ----

void ServerConnection::after_complete() {
  if (closed_) {
    release_if_unused();
  } else if (!handling_) {
    shared_->ready.add(*this);
  }
}

void ServerConnection::flush() {
  if (write_active_ || out_.empty() || closed_) return;
  out_.swap(writing_);
  write_active_ = true;
  boost::asio::async_write(socket_, boost::asio::buffer(writing_),
                           [self = shared_from_this()](error_code error, size_t) {
                             self->write_active_ = false;
                             self->on_written(error);
                           });
}

void ServerConnection::on_written(error_code error) {
  const size_t bytes = writing_.size();
  writing_.clear();
  if (login_.is_restricted() || writing_.capacity() > shared_->limits.kept_buffer_bytes)
    std::string().swap(writing_);
  if (closed_ || shared_->stopped) return release_if_unused();
  on_sent(bytes);
  if (error) return close();
  last_active_us_ = steady_us();
  make_progress();
}

// ---- closing ----

void ServerConnection::end_if_revoked() {
  if (!closed_ && login_.invalidate_if_revoked()) finish();
}

void ServerConnection::close() {
  if (!closed_) {
    closed_ = true;
    socket_.close();
    update_pool_entry();
    shared_->metrics.connection_closed(shared_->protocol, plain_);
    on_closed();
  }
  release_if_unused();
}

void ServerConnection::check_time(uint64_t now_us) {
  update_pool_entry();  // a partial TLS record does not complete a read
  if (closed_) return;
  if (!write_active_ && (has_in_flight() || check_request_time(now_us))) return;
  if (has_expired(last_active_us_, shared_->limits.idle_timeout_ms, now_us)) close();
}

void ServerConnection::release_if_unused() {
  if (released_ || !closed_ || reading_ || write_active_ || has_in_flight()) return;
  released_ = true;
  shared_->table.release(place_);
}

}  // namespace vordb::io
