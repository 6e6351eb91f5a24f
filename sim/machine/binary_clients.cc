#include "sim/machine/binary_clients.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/big_endian.h"
#include "core/node/access/secret_hash.h"
#include "proto/client.pb.h"
#include "sim/checkers/access_oracle.h"

namespace vordb::sim {
namespace {

constexpr uint32_t kLoginRequestId = UINT32_MAX;
// Shorter than any idle timeout, and longer than a response can be in flight.
constexpr uint64_t kMaxIdleConnectionUs = 500'000;

}  // namespace

std::string frame_of(const pb::Request& request) {
  std::string frame;
  append_big_endian(frame, uint32_t(request.ByteSizeLong()));
  return frame + request.SerializeAsString();
}

std::string login_frame(const std::string& admin_secret) {
  pb::Request request;
  request.mutable_auth()->set_user(std::string(kAdminName));
  request.mutable_auth()->set_secret(admin_secret);
  return frame_of(request);
}

bool BinaryClients::send(const BinaryRequest& request) {
  std::list<Connection>& own = connections_[request.client];
  const auto is_usable = [&](const Connection& connection) {
    return connection.start_id == machine_.start_id() && !connection.has_ended &&
           connection.user == request.user &&
           (connection.frames.empty()
                ? connection.is_reusable && now_us_ < connection.last_used_us + kMaxIdleConnectionUs
                : request.is_pipelined);
  };
  Connection* const connection =
      !own.empty() && is_usable(own.back()) ? &own.back() : open(request);
  if (connection == nullptr) return false;
  send_frame(*connection, request.request_id, request.bytes);
  return true;
}

BinaryClients::Connection* BinaryClients::open(const BinaryRequest& request) {
  std::list<Connection>& own = connections_[request.client];
  // One of the connections may be delivering a response, so those are only closed for now.
  own.remove_if([&](const Connection& old) {
    if (old.frames.empty()) old.socket->close();
    return (old.frames.empty() || old.start_id != machine_.start_id()) &&
           now_us_ > old.last_used_us + kMaxIdleConnectionUs;
  });
  for (Connection& old : own) old.is_reusable = false;
  Connection& connection = own.emplace_back(Connection{
      request.client, machine_.start_id(), request.user, host_.credentials_of(request.user)});
  connection.socket = machine_.connect(
      request.client, Protocol::kTcp,
      {[this, &connection](std::string_view bytes) { on_data(connection, bytes); },
       [this, &connection](bool) { on_end(connection); },
       [this, &connection](const ClientRequest& submitted) { on_submit(connection, submitted); },
       [this, &connection](ClientId id, const ClientReply& reply) {
         on_reply(connection, id, reply);
       }},
      host_.has_lane(request.client));
  if (!connection.socket) {
    own.pop_back();
    return nullptr;
  }
  if (!connection.credentials) return &connection;
  pb::Request login;
  login.set_request_id(kLoginRequestId);
  login.mutable_auth()->set_user(connection.credentials->user);
  login.mutable_auth()->set_secret(connection.credentials->secret);
  send_frame(connection, kLoginRequestId, login.SerializeAsString());
  return &connection;
}

void BinaryClients::send_frame(Connection& connection, uint32_t request_id,
                               const std::string& bytes) {
  std::string frame;
  append_big_endian(frame, uint32_t(bytes.size()));
  connection.socket->send(frame + bytes);
  connection.frames.push_back({request_id, machine_.configuration_for(connection.client), now_us_});
  connection.last_used_us = now_us_;
}

std::optional<bool> BinaryClients::has_valid_login(const Connection& connection,
                                                   const Frame& frame) const {
  if (connection.user == kAdminUser || connection.user == kNoUser)
    return connection.user == kAdminUser;
  if (frame.configuration != machine_.configuration_for(connection.client)) return std::nullopt;
  const std::string hash = sha256(connection.credentials->secret);
  return std::ranges::any_of(frame.configuration->users, [&](const User& user) {
    return user.name == connection.credentials->user &&
           std::ranges::contains(user.secret_hashes, hash);
  });
}

void BinaryClients::on_submit(Connection& connection, const ClientRequest& request) {
  const uint32_t position = parse_client_id(request.client).sequence - connection.answered_frames;
  if (position >= connection.frames.size())
    return findings_.record_violation(Property::kExactlyOneResponse,
                                      "a node runs a request that no client has sent");
  Frame& frame = connection.frames[position];
  frame.is_submitted = true;
  if (request.user == kNoUser || (request.user == kAdminUser && connection.user == kAdminUser))
    return;
  const std::optional<bool> is_valid = has_valid_login(connection, frame);
  if (!is_valid) return;
  const User* const user = frame.configuration->user(request.user);
  const Property property = is_deleted_user(*frame.configuration, connection.user)
                                ? Property::kDeletedUserRejected
                                : Property::kNoUnauthorizedAccess;
  findings_.record_check(property, true);
  if (*is_valid && user && user->name == connection.credentials->user) return;
  findings_.record_violation(
      property, absl::StrCat("a request of client ", connection.client, " runs as user ",
                             request.user, ", for which the client has no valid secret"));
}

void BinaryClients::on_reply(Connection& connection, ClientId id, const ClientReply& reply) {
  const uint32_t position = parse_client_id(id).sequence - connection.answered_frames;
  if (position >= connection.frames.size()) return;
  Frame& frame = connection.frames[position];
  if (reply.kind == ClientReply::Kind::kError && reply.error.code == ErrorCode::kNotReady)
    host_.on_not_ready(machine_.number(), reply.error, frame.sent_at_us);
  if (!host_.needs_immediate_response(connection.client, frame.request_id)) return;
  frame.is_answered = true;
  connection.last_used_us = now_us_;
  host_.on_response(connection.client, encode(frame.request_id, reply), /*before_crash=*/false);
}

std::string BinaryClients::encode(uint32_t request_id, ClientReply reply) {
  std::string frame;
  codec_.encode(request_id, {}, std::move(reply), &frame);
  return frame.substr(kFrameHeaderBytes);
}

void BinaryClients::on_data(Connection& connection, std::string_view bytes) {
  connection.input += bytes;
  connection.last_used_us = now_us_;
  while (connection.input.size() >= kFrameHeaderBytes) {
    const size_t size = read_big_endian<uint32_t>(connection.input);
    if (connection.input.size() < kFrameHeaderBytes + size) return;
    const std::string response = connection.input.substr(kFrameHeaderBytes, size);
    connection.input.erase(0, kFrameHeaderBytes + size);
    // The connection itself produces the responses to requests that the shard has not seen.
    pb::Response parsed;
    if (connection.frames.empty() || !connection.frames.front().is_submitted)
      parsed.ParseFromString(response);
    const bool is_unauthenticated =
        parsed.has_error() && parsed.error().code() == "UNAUTHENTICATED";
    if (parsed.has_error() && parsed.request_id() == 0) {
      connection.close_reason = {
          is_unauthenticated ? ErrorCode::kUnauthenticated : ErrorCode::kUnavailable,
          Outcome::kRejected, parsed.error().message(), ""};
    } else if (connection.frames.empty()) {
      findings_.record_violation(
          Property::kExactlyOneResponse,
          absl::StrCat("client ", connection.client, " received a response without a request"));
    } else {
      connection.is_reusable &= !parsed.has_error();
      finish_frame(connection, response, is_unauthenticated);
    }
  }
}

void BinaryClients::finish_frame(Connection& connection, std::string_view response,
                                 bool is_unauthenticated) {
  const Frame frame = std::move(connection.frames.front());
  connection.frames.pop_front();
  ++connection.answered_frames;
  const bool has_exited = connection.start_id != machine_.start_id();
  if (frame.request_id == kLoginRequestId && !has_exited &&
      has_valid_login(connection, frame) == true) {
    findings_.record_check(Property::kNoFalseDenials, connection.user != kAdminUser);
    if (is_unauthenticated)
      findings_.record_violation(
          Property::kNoFalseDenials,
          absl::StrCat("the valid secret of ", connection.credentials->user, " was rejected"));
  }
  if (frame.request_id == kLoginRequestId) return;
  // Nearly all requests of deleted users end here, and never reach the shard's AccessOracle.
  if (is_unauthenticated && !frame.is_submitted &&
      is_deleted_user(*frame.configuration, connection.user))
    findings_.record_check(Property::kDeletedUserRejected, true);
  if (!frame.is_answered) host_.on_response(connection.client, response, has_exited);
}

// A node closes a connection when it stops, when the secret has been revoked, or to free its slot
// before the login. It first responds to all requests that it has begun.
void BinaryClients::on_end(Connection& connection) {
  connection.has_ended = true;
  connection.last_used_us = now_us_;
  if (connection.start_id != machine_.start_id()) return;
  const bool awaits_login =
      !connection.frames.empty() && connection.frames.front().request_id == kLoginRequestId;
  const ErrorCode code = machine_.is_stopping() ? ErrorCode::kNotReady
                         : awaits_login         ? ErrorCode::kUnavailable
                                                : ErrorCode::kUnauthenticated;
  const ClientError error = connection.close_reason.value_or(
      ClientError{code, Outcome::kRejected, "the node closed the connection", ""});
  while (!connection.frames.empty()) {
    const Frame& frame = connection.frames.front();
    if (frame.is_submitted && !frame.is_answered) {
      return findings_.record_violation(
          Property::kExactlyOneResponse,
          absl::StrCat("the connection of client ", connection.client,
                       " was closed before the response to a request that has run"));
    }
    finish_frame(connection, encode(frame.request_id, ClientReply::from_error(error)),
                 error.code == ErrorCode::kUnauthenticated);
  }
}

}  // namespace vordb::sim
