// Converts between the frames of the binary client protocol (proto/client.proto) and the request
// and reply types of core/api/client_api.h.
//
// The codec does no I/O, so production and the simulator share it. Decoding validates all schema
// constraints first and never asserts on bad input. A codec is not thread-safe: it reuses its
// memory between calls.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/api/client_api.h"
#include "core/api/users.h"

namespace vordb {

namespace pb {
class Request;
}

// Size of the length prefix of a frame.
inline constexpr size_t kFrameHeaderBytes = 4;

class ClientCodec {
 public:
  // A response larger than `max_frame_bytes` is replaced by a kTooLarge error.
  explicit ClientCodec(uint32_t max_frame_bytes = 16u << 20);
  ~ClientCodec();
  ClientCodec(const ClientCodec&) = delete;
  ClientCodec& operator=(const ClientCodec&) = delete;

  // Called for each request that violates a schema constraint (see Telemetry::record_violation).
  using Observer = std::function<void(std::string_view constraint)>;
  void set_observer(Observer observer);

  // Decodes one Request, without its length prefix. On success, fills `request` (except `client`)
  // and returns nullopt. Otherwise returns the error to send to the client (kUndecodable or
  // kBadRequest), and sets `request->operation` if it is known. `*request_id` is 0 if the bytes
  // cannot be parsed.
  //
  // An AuthRequest is decoded as a ping and sets `*credentials`, which are empty if it is invalid.
  std::optional<ClientError> decode(std::string_view bytes, uint32_t* request_id,
                                    ClientRequest* request,
                                    std::optional<Credentials>* credentials = nullptr);

  // Like decode(), for requests that are built in memory: fill the message that new_request()
  // returns, then convert() it. The codec owns the message, which is valid until the next call.
  pb::Request* new_request();
  std::optional<ClientError> convert(pb::Request* message, ClientRequest* request);

  // Appends the response frame for `reply`, including its length prefix. `key` is the request's
  // key, which responses to reads echo.
  void encode(uint32_t request_id, std::string_view key, ClientReply&& reply, std::string* out);

  // Returns a one-line description of a request for logs and traces, without user data.
  std::string redact(const pb::Request& message) const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace vordb
