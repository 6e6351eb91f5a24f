#include "io/tcp/frame_connection.h"

#include <algorithm>
#include <utility>

#include "core/base/big_endian.h"
#include "core/coordinator/coordinator.h"
#include "io/net/asio.h"
#include "io/net/steady_time.h"

namespace vordb::io {

using boost::system::error_code;

namespace {

// Answers in flight of one connection are estimated to stay below this.
constexpr uint64_t kAnswerBytesInFlight = 8u << 20;
// Requests that wait for their answers, in bytes, before a connection is read from again.
constexpr uint64_t kRequestBytesInFlight = 16u << 20;
// Finished answers that one connection may hold; reads beyond it are refused.
constexpr uint64_t kAnswerBytesHeld = 32u << 20;
// What counts as large once memory is short; smaller requests are served whatever others do.
constexpr uint64_t kLargeBytes = 64u << 10;
// Output buffers above this are given back after use.
constexpr size_t kKeptFrameBytes = 256u << 10;

uint64_t bytes_of(const ClientReply& reply) {
  uint64_t bytes = reply.value.size();
  for (const std::string& item : reply.items) bytes += item.size() + 4;
  return bytes;
}

ClientError short_of_memory(std::string message, std::string hint) {
  return {.code = ErrorCode::kUnavailable,
          .outcome = Outcome::kRejected,
          .message = std::move(message),
          .hint = std::move(hint)};
}

}  // namespace

FrameConnection::FrameConnection(Socket socket, std::shared_ptr<FrameShared> shared,
                                 ConnectionTable<FrameConnection>::Place place)
    : socket_(std::move(socket)),
      shared_(std::move(shared)),
      place_(place),
      last_active_us_(steady_us()) {}

FrameConnection::~FrameConnection() = default;

void FrameConnection::start() {
  shared_->metrics.connection_opened(Protocol::kTcp, plain_);
  read();
  update_pool_entry();
}

void FrameConnection::update_pool_entry() {
  UnauthenticatedPool& pool = shared_->unauthenticated;
  if (closed_ || !login_.is_restricted()) {
    if (pool_id_ == 0) return;
    if (!closed_) socket_.limit_unsent_bytes(0);
    return pool.remove(std::exchange(pool_id_, 0));
  }
  if (pool_id_ == 0) {
    socket_.limit_unsent_bytes(UnauthenticatedPool::kUnsentBytesMax);
    pool_id_ = pool.add(login_.address(), [this] {
      shared_->metrics.connection_refused(Protocol::kTcp);
      login_.record_refusal(kNoUser, "connect", "", "evicted before login");
      shared_from_this()->close();
    });
  }
  pool.set_memory(pool_id_, in_.capacity() + out_.capacity() + writing_.capacity() +
                                socket_.tls_buffer_bytes(write_active_));
}

// ---- input ----

void FrameConnection::read() {
  if (reading_ || closed_ || no_more_input_ || paused()) return;
  size_t wanted = 0;
  if (in_.unused().size() >= kFrameHeaderBytes) {
    wanted = kFrameHeaderBytes + read_big_endian<uint32_t>(in_.unused());
  }
  if (login_.is_restricted()) {
    in_.prepare_minimal();
  } else {
    in_.prepare(wanted);
  }
  const uint64_t over_small = in_.capacity() - std::min(in_.capacity(), FrameBuffer::kSmallBytes);
  hold(int64_t(over_small) - int64_t(buffer_held_));
  buffer_held_ = over_small;
  if (buffer_held_ > 0 && shared_->held_bytes > shared_->options.max_held_bytes) {
    return refuse_and_close(ErrorCode::kUnavailable,
                            "too much memory is in use for incomplete frames", "try again later");
  }
  reading_ = true;
  socket_.async_read_some(boost::asio::buffer(in_.room(), in_.room_bytes()),
                          [self = shared_from_this()](error_code error, size_t bytes) {
                            self->reading_ = false;
                            self->on_read(error, bytes);
                          });
}

void FrameConnection::on_read(error_code error, size_t bytes) {
  if (closed_ || shared_->stopped) return release_if_unused();
  if (error && error != boost::asio::error::eof) return close();
  if (error) {
    no_more_input_ = true;
  } else {
    in_.received(bytes);
    last_active_us_ = steady_us();
  }
  go_on();
}

uint32_t FrameConnection::frame_bytes_max() const {
  return login_.allows_large_requests() ? shared_->options.max_frame_bytes
                                        : kUnauthenticatedBytesMax;
}

bool FrameConnection::has_frame() const {
  const std::string_view bytes = in_.unused();
  if (finishing_ || bytes.size() < kFrameHeaderBytes) return false;
  const uint32_t length = read_big_endian<uint32_t>(bytes);
  return length > frame_bytes_max() || bytes.size() - kFrameHeaderBytes >= length;
}

void FrameConnection::handle_frames() {
  handling_ = true;
  while (!closed_ && !gently_ && !paused() && has_frame()) {
    const std::string_view bytes = in_.unused();
    const uint32_t length = read_big_endian<uint32_t>(bytes);
    if (length > frame_bytes_max()) {
      refuse_long_frame();
      break;
    }
    in_.use(kFrameHeaderBytes + length);
    handle_frame(bytes.substr(kFrameHeaderBytes, length));
  }
  handling_ = false;
}

void FrameConnection::refuse_long_frame() {
  if (!login_.allows_large_requests()) {
    const ClientError error = login_.refuse_stranger("request");
    return refuse_and_close(error.code, error.message, error.hint);
  }
  refuse_and_close(ErrorCode::kTooLarge, "a frame is longer than allowed",
                   "at most " + std::to_string(shared_->options.max_frame_bytes) + " bytes");
}

// False: the request was refused.
bool FrameConnection::log_in(uint32_t request_id, const Credentials& credentials) {
  std::optional<ClientError> error = login_.log_in(credentials);
  if (!error) return true;
  shared_->metrics.login_failed(Protocol::kTcp);
  if (login_.has_failed_too_often()) gently_ = no_more_input_ = true;
  refuse(request_id, *std::move(error), 0, Operation::kPing, false);
  return false;
}

void FrameConnection::handle_frame(std::string_view frame) {
  ClientRequest request;
  uint32_t request_id = 0;
  std::optional<Credentials> credentials;
  auto error = shared_->codec.decode(frame, &request_id, &request, &credentials);
  if (credentials && !log_in(request_id, *credentials)) return;
  if (error) {
    const bool known =
        error->code != ErrorCode::kUndecodable && request.operation != Operation::kPing;
    return refuse(request_id, std::move(*error), uint32_t(frame.size()), request.operation, known);
  }
  request.user = login_.user();
  if (request.user == kNoUser && row_of(request.operation).right != Right::kNone) {
    return refuse(request_id, login_.refuse_stranger(to_string(request.operation)),
                  uint32_t(frame.size()), request.operation, true);
  }
  if (frame.size() > kLargeBytes && shared_->held_bytes > shared_->options.max_held_bytes) {
    return refuse(request_id,
                  short_of_memory("too much is in flight for a large request", "try again later"),
                  uint32_t(frame.size()), request.operation, true);
  }
  const uint32_t number = ring_.push();
  FrameRequest& waiting = ring_.at(number);
  waiting.request_id = request_id;
  waiting.operation = request.operation;
  waiting.by_bucket_type = request.by_bucket_type;
  waiting.bytes = uint32_t(frame.size());
  waiting.start_us = last_active_us_;
  waiting.key.assign(mutates(request.operation) ? std::string_view()
                                                : std::string_view(request.key));
  waiting.user = request.user;
  if (shared_->access.users.is_on()) waiting.bucket.assign(coordinator::bucket_named(request));
  requests_bytes_ += waiting.bytes;
  hold(waiting.bytes);
  request.client = to_client_id({Protocol::kTcp, place_.slot, place_.generation, number});
  request.connection = connection_of(request.client);
  shared_->backend.submit(std::move(request));
}

void FrameConnection::refuse(uint32_t request_id, ClientError error, uint32_t bytes,
                             Operation operation, bool counted) {
  const uint32_t number = ring_.push();
  FrameRequest& waiting = ring_.at(number);
  waiting.request_id = request_id;
  waiting.operation = operation;
  waiting.by_bucket_type = false;
  waiting.counted = counted;
  waiting.bytes = bytes;
  waiting.start_us = last_active_us_;
  waiting.user = kNoUser;
  waiting.key.clear();
  requests_bytes_ += bytes;
  hold(bytes);
  complete(number, ClientReply::failed(std::move(error)));
}

void FrameConnection::refuse_and_close(ErrorCode code, std::string message, std::string hint) {
  gently_ = true;
  no_more_input_ = true;
  refuse(0,
         {.code = code,
          .outcome = Outcome::kRejected,
          .message = std::move(message),
          .hint = std::move(hint)},
         0, Operation::kPing, false);
}

// ---- output ----

bool FrameConnection::too_much_for_now(const ClientReply& reply) const {
  const uint64_t held = out_.size() + writing_.size() + ring_.held_bytes();
  if (held < kAnswerBytesHeld && shared_->held_bytes < shared_->options.max_held_bytes)
    return false;
  return bytes_of(reply) > kLargeBytes;
}

void FrameConnection::write_answer(const FrameRequest& waiting, ClientReply&& reply,
                                   std::string* out) {
  login_.review(waiting.user, waiting.operation, waiting.bucket, &reply);
  if (waiting.counted) {
    shared_->metrics.count(counted_operation(waiting.operation, waiting.by_bucket_type, reply),
                           Protocol::kTcp, status_of(reply), steady_us() - waiting.start_us);
  }
  requests_bytes_ -= waiting.bytes;
  hold(-int64_t(waiting.bytes));
  if (closed_) return;
  if (!mutates(waiting.operation) && too_much_for_now(reply)) {
    reply = ClientReply::failed(short_of_memory("too many large answers are in flight",
                                                "read answers before asking for more"));
  }
  const size_t before = out->size();
  shared_->codec.encode(waiting.request_id, waiting.key, std::move(reply), out);
  hold(int64_t(out->size() - before));
}

bool FrameConnection::complete(uint32_t number, ClientReply&& reply) {
  if (!ring_.waits(number)) return false;
  ring_.answer(number, &out_, [&](const FrameRequest& waiting, std::string* out) {
    write_answer(waiting, std::move(reply), out);
  });
  if (closed_) {
    release_if_unused();
  } else if (!handling_) {
    shared_->ready.add(*this);
  }
  return true;
}

bool FrameConnection::paused() const {
  if (login_.is_restricted())
    return !ring_.empty() || out_.size() + writing_.size() > UnauthenticatedPool::kUnsentBytesMax;
  if (!ring_.empty() && shared_->backend.saturated()) return true;
  const FrameServerOptions& options = shared_->options;
  const uint64_t window =
      std::min<uint64_t>(ring_.window(kAnswerBytesInFlight), options.max_unanswered);
  return ring_.size() >= window || out_.size() + writing_.size() > options.max_unsent_bytes ||
         requests_bytes_ > kRequestBytesInFlight;
}

void FrameConnection::resume() {
  if (!closed_ && !shared_->stopped) go_on();
}

// Whatever has happened: handle what can be handled, write what is ready, then read on or end.
void FrameConnection::go_on() {
  const std::shared_ptr<FrameConnection> alive = shared_from_this();
  handle_frames();
  flush();
  if (closed_) return;
  read();
  // read() itself may have refused and left an answer to write.
  flush();
  update_pool_entry();
  const bool all_sent = ring_.empty() && out_.empty() && !write_active_;
  if (!no_more_input_ || !all_sent || (!gently_ && has_frame()) || reading_) return;
  if (gently_) shared_->closer.close(socket_.release());
  close();
}

void FrameConnection::flush() {
  if (write_active_ || out_.empty() || closed_) return;
  out_.swap(writing_);
  write_active_ = true;
  boost::asio::async_write(socket_, boost::asio::buffer(writing_),
                           [self = shared_from_this()](error_code error, size_t) {
                             self->write_active_ = false;
                             self->on_written(error);
                           });
}

void FrameConnection::on_written(error_code error) {
  if (closed_ || shared_->stopped) return release_if_unused();
  hold(-int64_t(writing_.size()));
  writing_.clear();
  if (login_.is_restricted() || writing_.capacity() > kKeptFrameBytes) std::string().swap(writing_);
  if (error) return close();
  last_active_us_ = steady_us();
  go_on();
}

// ---- end ----

void FrameConnection::finish() {
  finishing_ = true;
  no_more_input_ = true;
  if (reading_) socket_.end_receiving();
  shared_->ready.add(*this);
}

void FrameConnection::close() {
  if (!closed_) {
    closed_ = true;
    socket_.close();
    update_pool_entry();
    shared_->metrics.connection_closed(Protocol::kTcp, plain_);
    // The answers of what is still under way are counted when they come, and go nowhere.
    hold(int64_t(requests_bytes_) - int64_t(held_bytes_));
  }
  release_if_unused();
}

void FrameConnection::hold(int64_t bytes) {
  held_bytes_ += uint64_t(bytes);
  const uint64_t charge = login_.is_restricted() ? 0 : held_bytes_;
  shared_->held_bytes += charge - std::exchange(charged_bytes_, charge);
}

void FrameConnection::check_idle(uint64_t now_us) {
  update_pool_entry();  // a partial TLS record does not complete a read
  const uint64_t limit_us = shared_->options.idle_timeout_ms * 1000;
  const bool waits_for_us = !ring_.empty() && !write_active_;
  if (limit_us != 0 && !closed_ && !waits_for_us && now_us > last_active_us_ + limit_us) close();
}

void FrameConnection::release_if_unused() {
  if (released_ || !closed_ || reading_ || write_active_ || !ring_.empty()) return;
  released_ = true;
  shared_->table.release(place_);
}

}  // namespace vordb::io
