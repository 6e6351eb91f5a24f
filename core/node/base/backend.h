// The interface through which the protocol servers submit client requests to a shard (one event
// loop thread of the node), and the layout of the ClientId that routes each reply back.
//
// A server sets request.client on every request it submits. The reply is passed to the server's
// deliver() exactly once, on the same thread, possibly before submit() returns. The top two bits
// of the id identify the protocol, and thus the server.
#pragma once

#include <string_view>

#include "core/api/client_api.h"
#include "core/base/ids.h"

namespace vordb {

class Backend {
 public:
  virtual ~Backend() = default;

  // Called only on the event loop's thread. The requests of a connection are submitted in the order
  // in which the client sent them.
  virtual void submit(ClientRequest&& request) = 0;

  // Backpressure: while true, connections with a request in flight should not submit another.
  virtual bool is_saturated() const { return false; }

  // Whether the node reports that it is ready, as /readyz does.
  virtual bool is_ready() const { return true; }

  // Reports the schema constraint for which a request was rejected before submission.
  virtual void on_schema_violation(std::string_view) {}
};

// kTcp is VorDB's binary protocol.
enum class Protocol : uint8_t { kHttp, kTcp, kRedis };
inline constexpr int kProtocols = 3;
inline constexpr const char* kProtocolNames[kProtocols] = {"http", "tcp", "redis"};

// The fields of a ClientId: the protocol, the connection's slot in its server, the slot's reuse
// count, and the request's sequence number on the connection.
struct ClientIdParts {
  Protocol protocol = Protocol::kTcp;
  uint32_t slot = 0;        // 19 bits
  uint32_t generation = 0;  // 11 bits
  uint32_t sequence = 0;
};

inline constexpr uint32_t kMaxConnectionSlots = 1u << 19;
inline constexpr uint32_t kGenerationMask = (1u << 11) - 1;

constexpr ClientId to_client_id(const ClientIdParts& parts) {
  return ClientId{uint8_t(parts.protocol)} << 62 | ClientId{parts.slot} << 43 |
         ClientId{parts.generation & kGenerationMask} << 32 | parts.sequence;
}

constexpr ClientIdParts parse_client_id(ClientId id) {
  return {Protocol(id >> 62), uint32_t(id >> 43) & (kMaxConnectionSlots - 1),
          uint32_t(id >> 32) & kGenerationMask, uint32_t(id)};
}

// Returns an id for the request's connection that is unique within the shard and never 0.
constexpr uint64_t to_connection_id(ClientId id) { return (id >> 32) + 1; }

// The HTTP status of a failed request. Metrics also classify binary protocol errors by it.
inline int http_status(const ClientError& error, Operation operation) {
  // Clients may assume that a 4xx had no effect, so an unknown outcome is never reported as one.
  if (error.outcome == Outcome::kUnknown) return 503;
  switch (error.code) {
    case ErrorCode::kBadRequest:
    case ErrorCode::kTypeMismatch:
    case ErrorCode::kOverflow:
    case ErrorCode::kTooLarge:
    case ErrorCode::kIdempotencyKeyReused:
    case ErrorCode::kUndecodable:
      return 400;
    case ErrorCode::kBucketNotFound:
      return !mutates(operation) || operation == Operation::kDeleteBucket ? 404 : 400;
    case ErrorCode::kBucketExists:
      return 409;
    case ErrorCode::kUnauthenticated:
      return 401;
    case ErrorCode::kForbidden:
      return 403;
    case ErrorCode::kNotEmpty:
    case ErrorCode::kConflict:
      return 409;
    case ErrorCode::kUnavailable:
    case ErrorCode::kDiskFull:
    case ErrorCode::kCorrupt:
    case ErrorCode::kPurging:
    case ErrorCode::kNotReady:
    case ErrorCode::kLeftCluster:
      return 503;
  }
  return 500;
}

}  // namespace vordb
