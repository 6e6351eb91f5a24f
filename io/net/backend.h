// The interface through which the protocol servers submit client requests to a shard (one event
// loop thread of the node), and the layout of the ClientId that routes each reply back.
//
// A server sets request.client on every request it submits. The reply is passed to the server's
// deliver() exactly once, on the same thread, possibly before submit() returns. The top bit of the
// id identifies the protocol, and thus the server.
#pragma once

#include <string_view>

#include "core/api/client_api.h"
#include "core/base/ids.h"

namespace vordb::io {

class Backend {
 public:
  virtual ~Backend() = default;

  // Called only on the event loop's thread. The requests of a connection are submitted in the order
  // in which the client sent them.
  virtual void submit(ClientRequest&& request) = 0;

  // Backpressure: while true, connections with a request in flight should not submit another.
  virtual bool is_saturated() const { return false; }

  // Reports the schema constraint for which a request was rejected before submission.
  virtual void on_schema_violation(std::string_view) {}
};

enum class Protocol : uint8_t { kHttp, kTcp };
inline constexpr int kProtocols = 2;

// The fields of a ClientId: the protocol, the connection's slot in its server, the slot's reuse
// count, and the request's sequence number on the connection.
struct ClientIdParts {
  Protocol protocol = Protocol::kTcp;
  uint32_t slot = 0;        // 20 bits
  uint32_t generation = 0;  // 11 bits
  uint32_t sequence = 0;
};

inline constexpr uint32_t kMaxConnectionSlots = 1u << 20;
inline constexpr uint32_t kGenerationMask = (1u << 11) - 1;
inline constexpr ClientId kHttpBit = ClientId{1} << 63;

constexpr ClientId to_client_id(const ClientIdParts& parts) {
  return (parts.protocol == Protocol::kHttp ? kHttpBit : 0) | ClientId{parts.slot} << 43 |
         ClientId{parts.generation & kGenerationMask} << 32 | parts.sequence;
}

constexpr ClientIdParts parts_of(ClientId id) {
  return {id & kHttpBit ? Protocol::kHttp : Protocol::kTcp,
          uint32_t(id >> 43) & (kMaxConnectionSlots - 1), uint32_t(id >> 32) & kGenerationMask,
          uint32_t(id)};
}

// Returns an id for the request's connection that is unique within the shard and never 0.
constexpr uint64_t connection_of(ClientId id) { return (id >> 32) + 1; }

constexpr bool is_http(ClientId id) { return (id & kHttpBit) != 0; }

// Whether the error is caused by the state of the node or cluster instead of by the request. Such
// an error has the HTTP status 503. That includes every unknown outcome, because clients may assume
// that a 4xx had no effect.
inline bool is_unavailable(const ClientError& error) {
  using enum ErrorCode;
  const ErrorCode code = error.code;
  return error.outcome == Outcome::kUnknown || code == kUnavailable || code == kDiskFull ||
         code == kCorrupt || code == kPurging || code == kNotReady || code == kLeftCluster;
}

}  // namespace vordb::io
