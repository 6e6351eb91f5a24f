#include "core/wire/client_codec.h"

#include <algorithm>
#include <utility>

#include "core/api/caught_errors.h"
#include "core/base/big_endian.h"
#include "core/base/message_arena.h"
#include "core/base/message_writer.h"
#include "core/schema/compiled_rules.h"
#include "core/schema/constraint_checker.h"
#include "core/wire/client_convert.h"
#include "proto/client.pb.h"

namespace vordb {
namespace {

constexpr size_t kArenaBytes = 16384;
constexpr size_t kSmallResponseBytes = 4096;

ClientError bad_request(std::string message) {
  return {.code = ErrorCode::kBadRequest,
          .outcome = Outcome::kRejected,
          .message = std::move(message),
          .hint = {}};
}

// Fast path for the two most common responses, `ok` and `value`. Returns false for other kinds, or
// if the response might exceed `max_bytes`; the caller then builds a pb::Response.
bool encode_small(uint32_t request_id, std::string_view key, const ClientReply& reply,
                  size_t max_bytes, std::string* out) {
  const bool is_value = reply.kind == ClientReply::Kind::kValue;
  if (!is_value && reply.kind != ClientReply::Kind::kOk) return false;
  if (!reply.missing_replicas.empty()) return false;
  constexpr size_t kFieldsBytes = 64;  // upper bound for everything except the strings
  const size_t size_bound = kFieldsBytes + key.size() + reply.value.size() + reply.context.size();
  if (size_bound > max_bytes) return false;
  MessageWriter message(size_bound);
  if (is_value) {
    message.write_message(pb::Response::kValueFieldNumber, [&] {
      message.write_uint64(pb::ValueResponse::kExpiresAtFieldNumber, reply.expires_at_ms);
      message.write_bytes(pb::ValueResponse::kContextFieldNumber, reply.context);
      message.write_bytes(pb::ValueResponse::kValueFieldNumber, reply.value);
      message.write_bytes(pb::ValueResponse::kKeyFieldNumber, key);
    });
  } else {
    message.write_message(pb::Response::kOkFieldNumber, [&] {
      message.write_bytes(pb::OkResponse::kContextFieldNumber, reply.context);
      message.write_uint64(pb::OkResponse::kTimestampFieldNumber, reply.timestamp_ms);
    });
  }
  message.write_uint64(pb::Response::kRequestIdFieldNumber, request_id);
  append_big_endian(*out, uint32_t(message.output().size()));
  out->append(message.output());
  return true;
}

}  // namespace

struct ClientCodec::Impl {
  explicit Impl(uint32_t max_bytes)
      : max_frame_bytes(max_bytes), arena(kArenaBytes), constraints({pb::Request::descriptor()}) {}

  uint32_t max_frame_bytes;
  MessageArena arena;
  ConstraintChecker constraints;
  Observer observer;
};

ClientCodec::ClientCodec(uint32_t max_frame_bytes)
    : impl_(std::make_unique<Impl>(max_frame_bytes)) {}
ClientCodec::~ClientCodec() = default;

void ClientCodec::set_observer(Observer observer) { impl_->observer = std::move(observer); }

std::optional<ClientError> ClientCodec::decode(std::string_view bytes, uint32_t* request_id,
                                               ClientRequest* request,
                                               std::optional<Credentials>* credentials) {
  pb::Request* message = impl_->arena.make<pb::Request>(bytes.size());
  *request_id = 0;
  if (credentials) credentials->reset();
  if (!message->ParseFromArray(bytes.data(), int(bytes.size()))) {
    return ClientError{.code = ErrorCode::kUndecodable,
                       .outcome = Outcome::kRejected,
                       .message = "the frame is not a valid Request message",
                       .hint = "see proto/client.proto"};
  }
  *request_id = message->request_id();
  if (!credentials || !message->has_auth()) return convert(message, request);
  // A malformed login counts as a failed one, so that the connection loses its previous user.
  credentials->emplace();
  if (std::optional<ClientError> error = convert(message, request)) return error;
  *credentials = Credentials{message->auth().user(), message->auth().secret()};
  return std::nullopt;
}

pb::Request* ClientCodec::new_request() { return impl_->arena.make<pb::Request>(); }

std::optional<ClientError> ClientCodec::convert(pb::Request* message, ClientRequest* request) {
  request->operation = operation_of(*message);
  if (message->body_case() == pb::Request::BODY_NOT_SET) {
    ClientError error = bad_request("the request has no body, or an unknown one");
    error.hint = "set one field of Request.body";
    return error;
  }
  if (!satisfies_rules(*message)) {
    if (absl::Status status = impl_->constraints.check(*message); !status.ok()) {
      if (impl_->observer) impl_->observer({status.message().data(), status.message().size()});
      return bad_request(std::string(status.message()));
    }
  }
  if (absl::Status status = from_pb(message, request); !status.ok()) {
    return bad_request(std::string(status.message()));
  }
  return std::nullopt;
}

void ClientCodec::encode(uint32_t request_id, std::string_view key, ClientReply&& reply,
                         std::string* out) {
  if (reply.operation == Operation::kRedisWrite) {
    redis::take_caught_errors(reply.value, reply.items);
    // `ok` has no room for the replies of the commands.
    if (reply.kind == ClientReply::Kind::kOk) reply.kind = ClientReply::Kind::kValue;
  }
  if (is_redis(reply.operation)) key = {};  // the stored key, which clients do not know
  const size_t small = std::min<size_t>(kSmallResponseBytes, impl_->max_frame_bytes);
  if (encode_small(request_id, key, reply, small, out)) return;
  pb::Response* message = impl_->arena.make<pb::Response>(reply.value.size());
  message->set_request_id(request_id);
  to_pb(key, std::move(reply), message);
  size_t bytes = message->ByteSizeLong();
  if (bytes > impl_->max_frame_bytes) {
    message = impl_->arena.make<pb::Response>();
    message->set_request_id(request_id);
    to_pb(key,
          ClientReply::from_error({.code = ErrorCode::kTooLarge,
                                   .outcome = Outcome::kRejected,
                                   .message = "the response exceeds the maximum frame size",
                                   .hint = "read it in pages, with a lower limit if one is set"}),
          message);
    bytes = message->ByteSizeLong();
  }
  append_big_endian(*out, uint32_t(bytes));
  const size_t start = out->size();
  out->resize(start + bytes);
  message->SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(out->data() + start));
}

std::string ClientCodec::redact(const pb::Request& message) const {
  return impl_->constraints.redact(message);
}

}  // namespace vordb
