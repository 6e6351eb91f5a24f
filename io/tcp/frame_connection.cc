#include "io/tcp/frame_connection.h"

#include <algorithm>
#include <utility>

#include "core/base/big_endian.h"
#include "core/coordinator/coordinator.h"
#include "io/net/steady_time.h"

namespace vordb::io {

namespace {

// The response bytes that one connection may buffer. Beyond this, large read results are rejected.
constexpr uint64_t kAnswerBytesHeld = 32u << 20;
// Under memory pressure, only requests and responses above this size are rejected.
constexpr uint64_t kLargeBytes = 64u << 10;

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

// ---- input ----

bool FrameConnection::prepare_read() {
  size_t wanted = 0;
  if (in_.unused().size() >= kFrameHeaderBytes) {
    wanted = kFrameHeaderBytes + read_big_endian<uint32_t>(in_.unused());
  }
  reserve_input(wanted);
  const uint64_t over_small = in_.capacity() - std::min(in_.capacity(), FrameBuffer::kSmallBytes);
  hold(int64_t(over_small) - int64_t(buffer_held_));
  buffer_held_ = over_small;
  if (buffer_held_ == 0 || frames_.held_bytes <= frames_.options.max_held_bytes) return true;
  refuse_and_close(ErrorCode::kUnavailable, "the memory limit for incomplete frames is exceeded",
                   "try again later");
  return false;
}

uint32_t FrameConnection::frame_bytes_max() const {
  return login_.allows_large_requests() ? frames_.options.max_frame_bytes
                                        : kUnauthenticatedBytesMax;
}

bool FrameConnection::has_frame() const {
  const std::string_view bytes = in_.unused();
  if (bytes.size() < kFrameHeaderBytes) return false;
  const uint32_t length = read_big_endian<uint32_t>(bytes);
  return length > frame_bytes_max() || bytes.size() - kFrameHeaderBytes >= length;
}

void FrameConnection::handle_input() {
  while (!closed_ && !close_after_ && !paused() && has_frame()) {
    const std::string_view bytes = in_.unused();
    const uint32_t length = read_big_endian<uint32_t>(bytes);
    if (length > frame_bytes_max()) {
      refuse_long_frame();
      break;
    }
    in_.use(kFrameHeaderBytes + length);
    handle_frame(bytes.substr(kFrameHeaderBytes, length));
  }
}

void FrameConnection::refuse_long_frame() {
  if (!login_.allows_large_requests()) {
    const ClientError error = login_.refuse_stranger("request");
    return refuse_and_close(error.code, error.message, error.hint);
  }
  refuse_and_close(ErrorCode::kTooLarge, "the frame is too large",
                   "the limit is " + std::to_string(frames_.options.max_frame_bytes) + " bytes");
}

// Returns false if the login was rejected.
bool FrameConnection::log_in(uint32_t request_id, const Credentials& credentials) {
  std::optional<ClientError> error = login_.log_in(credentials);
  if (!error) return true;
  shared_->metrics.login_failed(Protocol::kTcp);
  if (login_.has_failed_too_often()) close_after_ = true;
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
  if (frame.size() > kLargeBytes && frames_.held_bytes > frames_.options.max_held_bytes) {
    return refuse(
        request_id,
        short_of_memory("the memory limit for large requests is exceeded", "try again later"),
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
  submit(number, std::move(request));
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
  close_after_ = true;
  refuse(0,
         {.code = code,
          .outcome = Outcome::kRejected,
          .message = std::move(message),
          .hint = std::move(hint)},
         0, Operation::kPing, false);
}

// ---- output ----

bool FrameConnection::too_much_for_now(const ClientReply& reply) const {
  const uint64_t held = unsent_bytes() + ring_.held_bytes();
  if (held < kAnswerBytesHeld && frames_.held_bytes < frames_.options.max_held_bytes) return false;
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
    reply = ClientReply::failed(
        short_of_memory("too many large responses are buffered",
                        "read the pending responses before sending more requests"));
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
  after_complete();
  return true;
}

// ---- shutdown ----

void FrameConnection::finish() {
  // Only a connection that is already closing after an error lingers.
  if (!close_after_) close_after_ = no_more_input_ = true;
  cancel_read();
  shared_->ready.add(*this);
}

void FrameConnection::on_closed() {
  // Requests in flight stay charged until their replies arrive and are discarded.
  hold(int64_t(requests_bytes_) - int64_t(held_bytes_));
}

void FrameConnection::hold(int64_t bytes) {
  held_bytes_ += uint64_t(bytes);
  const uint64_t charge = login_.is_restricted() ? 0 : held_bytes_;
  frames_.held_bytes += charge - std::exchange(charged_bytes_, charge);
}

}  // namespace vordb::io
