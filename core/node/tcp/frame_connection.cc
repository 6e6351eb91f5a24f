#include "core/node/tcp/frame_connection.h"

#include <algorithm>
#include <utility>

#include "core/base/big_endian.h"
#include "core/coordinator/validation.h"

namespace vordb {

namespace {

// The response bytes that one connection may buffer. Beyond this, large read results are rejected.
constexpr uint64_t kMaxHeldResponseBytes = 32u << 20;
// Under memory pressure, only requests and responses above this size are rejected.
constexpr uint64_t kLargeBytes = 64u << 10;

uint64_t bytes_of(const ClientReply& reply) {
  uint64_t bytes = reply.value.size();
  for (const std::string& item : reply.items) bytes += item.size() + 4;
  return bytes;
}

ClientError memory_limit_error(std::string message, std::string hint) {
  return {.code = ErrorCode::kUnavailable,
          .outcome = Outcome::kRejected,
          .message = std::move(message),
          .hint = std::move(hint)};
}

}  // namespace

// ---- input ----

bool FrameConnection::prepare_read() {
  size_t wanted = 0;
  if (in_.unread().size() >= kFrameHeaderBytes) {
    wanted = kFrameHeaderBytes + read_big_endian<uint32_t>(in_.unread());
  }
  reserve_input(wanted);
  const uint64_t excess_bytes = in_.capacity() - std::min(in_.capacity(), FrameBuffer::kSmallBytes);
  adjust_held_bytes(int64_t(excess_bytes) - int64_t(buffer_held_bytes_));
  buffer_held_bytes_ = excess_bytes;
  if (buffer_held_bytes_ == 0 || try_make_room()) return true;
  reject_and_close(ErrorCode::kUnavailable, "the memory limit for incomplete frames is exceeded",
                   "try again later");
  return false;
}

uint32_t FrameConnection::max_frame_bytes() const {
  return login_.allows_large_requests() ? server_state_.options.max_frame_bytes
                                        : kMaxUnauthenticatedBytes;
}

bool FrameConnection::has_frame() const {
  const std::string_view bytes = in_.unread();
  if (bytes.size() < kFrameHeaderBytes) return false;
  const uint32_t length = read_big_endian<uint32_t>(bytes);
  return length > max_frame_bytes() || bytes.size() - kFrameHeaderBytes >= length;
}

void FrameConnection::handle_input() {
  while (!is_closed_ && !close_when_done_ && !is_paused() && has_frame()) {
    const std::string_view bytes = in_.unread();
    const uint32_t length = read_big_endian<uint32_t>(bytes);
    if (length > max_frame_bytes()) {
      reject_oversized_frame();
      break;
    }
    in_.consume(kFrameHeaderBytes + length);
    handle_frame(bytes.substr(kFrameHeaderBytes, length));
  }
}

void FrameConnection::reject_oversized_frame() {
  if (!login_.allows_large_requests()) {
    const ClientError error = login_.reject_unauthenticated("request");
    return reject_and_close(error.code, error.message, error.hint);
  }
  reject_and_close(
      ErrorCode::kTooLarge, "the frame is too large",
      "the limit is " + std::to_string(server_state_.options.max_frame_bytes) + " bytes");
}

// Returns false if the login was rejected.
bool FrameConnection::log_in(uint32_t request_id, const Credentials& credentials) {
  std::optional<ClientError> error = login_.log_in(credentials);
  if (!error) return true;
  shared_->metrics.on_login_failed(Protocol::kTcp);
  if (login_.has_failed_too_often()) close_when_done_ = true;
  reject(request_id, *std::move(error), 0, Operation::kPing, false);
  return false;
}

void FrameConnection::handle_frame(std::string_view frame) {
  ClientRequest request;
  uint32_t request_id = 0;
  std::optional<Credentials> credentials;
  auto error = shared_->codec.decode(frame, &request_id, &request, &credentials);
  if (credentials && !log_in(request_id, *credentials)) return;
  if (error) {
    const bool is_known_operation =
        error->code != ErrorCode::kUndecodable && request.operation != Operation::kPing;
    return reject(request_id, std::move(*error), uint32_t(frame.size()), request.operation,
                  is_known_operation);
  }
  request.user = login_.user();
  if (request.user == kNoUser && row_of(request.operation).permission != Permission::kNone) {
    return reject(request_id, login_.reject_unauthenticated(to_string(request.operation)),
                  uint32_t(frame.size()), request.operation, true);
  }
  if (frame.size() > kLargeBytes && !try_make_room()) {
    return reject(
        request_id,
        memory_limit_error("the memory limit for large requests is exceeded", "try again later"),
        uint32_t(frame.size()), request.operation, true);
  }
  const uint32_t number = ring_.push();
  FrameRequest& pending = ring_.at(number);
  pending.request_id = request_id;
  pending.operation = request.operation;
  pending.by_bucket_type = request.is_generic_get;
  pending.bytes = uint32_t(frame.size());
  pending.start_us = last_active_us_;
  pending.key.assign(request.key, 0,
                     mutates(request.operation) ? kMaxReportedKeyBytes : std::string::npos);
  pending.user = request.user;
  pending.bucket.assign(coordinator::target_bucket_name(request));
  in_flight_bytes_ += pending.bytes;
  adjust_held_bytes(pending.bytes);
  submit(number, std::move(request));
}

void FrameConnection::reject(uint32_t request_id, ClientError error, uint32_t bytes,
                             Operation operation, bool count_in_metrics) {
  const uint32_t number = ring_.push();
  FrameRequest& pending = ring_.at(number);
  pending.request_id = request_id;
  pending.operation = operation;
  pending.by_bucket_type = false;
  pending.count_in_metrics = count_in_metrics;
  pending.bytes = bytes;
  pending.start_us = last_active_us_;
  pending.user = kNoUser;
  pending.key.clear();
  pending.bucket.clear();
  in_flight_bytes_ += bytes;
  adjust_held_bytes(bytes);
  complete(number, ClientReply::from_error(std::move(error)));
}

void FrameConnection::reject_and_close(ErrorCode code, std::string message, std::string hint) {
  close_when_done_ = true;
  reject(0,
         {.code = code,
          .outcome = Outcome::kRejected,
          .message = std::move(message),
          .hint = std::move(hint)},
         0, Operation::kPing, false);
}

// ---- output ----

bool FrameConnection::exceeds_memory_budget(const ClientReply& reply) {
  const bool holds_too_much = unsent_bytes() + ring_.held_bytes() >= kMaxHeldResponseBytes;
  if (!holds_too_much && is_within_budget()) return false;
  return bytes_of(reply) > kLargeBytes && (holds_too_much || !try_make_room());
}

void FrameConnection::write_response(const FrameRequest& pending, ClientReply&& reply,
                                     std::string* out) {
  login_.audit_reply(pending.user, pending.operation, pending.bucket, &reply);
  if (pending.count_in_metrics) {
    record_request({operation_for_metrics(pending.operation, pending.by_bucket_type, reply),
                    classify_reply(reply), pending.start_us, pending.user, reply.timing,
                    pending.bucket, pending.key});
  }
  in_flight_bytes_ -= pending.bytes;
  adjust_held_bytes(-int64_t(pending.bytes));
  if (is_closed_) return;
  if (!mutates(pending.operation) && exceeds_memory_budget(reply)) {
    reply = ClientReply::from_error(
        memory_limit_error("too many large responses are buffered",
                           "read the pending responses before sending more requests"));
  }
  const size_t before = out->size();
  shared_->codec.encode(pending.request_id, pending.key, std::move(reply), out);
  adjust_held_bytes(int64_t(out->size() - before));
}

bool FrameConnection::complete(uint32_t number, ClientReply&& reply) {
  if (!ring_.is_pending(number)) return false;
  ring_.respond(number, &out_, [&](const FrameRequest& pending, std::string* out) {
    write_response(pending, std::move(reply), out);
  });
  after_complete();
  return true;
}

// ---- shutdown ----

void FrameConnection::finish() {
  close_when_done_ = true;
  shared_->resume_queue.add(*this);
}

void FrameConnection::on_closed() {
  // Requests in flight stay charged until their replies arrive and are discarded.
  adjust_held_bytes(int64_t(in_flight_bytes_) - int64_t(held_bytes_));
}

void FrameConnection::adjust_held_bytes(int64_t bytes) {
  held_bytes_ += uint64_t(bytes);
  set_held_bytes(held_bytes_);
}

}  // namespace vordb
