// The codec of the client protocol: between the bytes of proto/client.proto and
// core/api/client_api.h.
//
// Without side effects, and the same code in production and in the simulator. Decoding checks every
// constraint of the schema first, and never asserts. One codec serves one thread: it reuses its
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

// Bytes of the length before each frame.
inline constexpr size_t kFrameHeaderBytes = 4;

class ClientCodec {
 public:
  // Answers above `max_frame_bytes` become an error that says what to do.
  explicit ClientCodec(uint32_t max_frame_bytes = 16u << 20);
  ~ClientCodec();
  ClientCodec(const ClientCodec&) = delete;
  ClientCodec& operator=(const ClientCodec&) = delete;

  // Called for each request that breaks a constraint of the schema: Telemetry::violated.
  using Observer = std::function<void(std::string_view constraint)>;
  void observe(Observer observer);

  // Decodes one Request, without its length. nullopt: `request` is filled (except `client`). An
  // error: the client must get it as the answer, and `request->operation` is the operation as far
  // as it is known. `*request_id` is 0 if the bytes do not tell it.
  // An AuthRequest becomes a ping and sets `*credentials`, to empty ones if it is ill-formed.
  std::optional<ClientError> decode(std::string_view bytes, uint32_t* request_id,
                                    ClientRequest* request,
                                    std::optional<Credentials>* credentials = nullptr);

  // The same for requests that do not come as bytes: fill the empty message, then convert() it. The
  // message belongs to the codec and lives until its next call of any kind.
  pb::Request* begin();
  std::optional<ClientError> convert(pb::Request* message, ClientRequest* request);

  // Appends the frame that answers with `reply`, length included. `key` is the request's, echoed by
  // reads.
  void encode(uint32_t request_id, std::string_view key, ClientReply&& reply, std::string* out);

  // One line about a request for logs and traces, without user data.
  std::string redact(const pb::Request& message) const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace vordb
