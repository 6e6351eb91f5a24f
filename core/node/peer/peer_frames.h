// Framing of the protocol between nodes. A connection carries batches, each with a 20-byte header
// and a payload of length-prefixed messages. The header holds a magic number, the payload length,
// the destination member's number (or 0) and an XXH3-64 checksum of the payload. An empty batch is
// a keepalive ping or its response.
//
// The highest bit of the length marks a compressed payload (stream_compression.h).
//
// The first batch in each direction is the handshake: a PeerHello, and a PeerWelcome in response.
//
// An empty batch addressed to kReportRequest requests the peer's health report. The response is a
// batch that contains one NodeReport.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/ids.h"

namespace google::protobuf {
class MessageLite;
}

namespace vordb {

inline constexpr size_t kPeerHeaderBytes = 20;

// The range of protocol versions that this binary supports.
inline constexpr uint32_t kMinPeerVersion = 10;
inline constexpr uint32_t kMaxPeerVersion = 10;
inline constexpr char kPeerVersionRemedy[] =
    "these versions cannot form a cluster: stop all nodes, upgrade them, and start them again";

inline constexpr NodeNumber kReportRequest = UINT32_MAX;  // not a member number

// Appends a length-prefixed message. Returns false and appends nothing if the message is longer
// than `max_bytes`.
bool append_message(const google::protobuf::MessageLite& message, std::string* payload,
                    size_t max_bytes = SIZE_MAX);

// Returns the header of the batch whose payload is the concatenation of `chunks`.
std::string batch_header(NodeNumber to, const std::vector<std::string>& chunks,
                         bool is_compressed = false);

// Returns a complete batch that contains one message.
std::string single_batch(NodeNumber to, const google::protobuf::MessageLite& message);
std::string empty_batch(NodeNumber to = 0);

struct PeerBatch {
  NodeNumber to = 0;
  std::string_view payload;
  bool is_compressed = false;
};

enum class BatchParseResult : uint8_t { kIncomplete, kBatch, kInvalid };

// Parses the batch at the start of `bytes`, and sets *batch_bytes to its total size (0 if not yet
// known). Returns kIncomplete if more input is needed. Returns kInvalid and sets *error if the
// magic number or checksum is wrong, or if the payload is longer than `max_payload_bytes`.
BatchParseResult read_batch(std::string_view bytes, size_t max_payload_bytes, PeerBatch* batch,
                            size_t* batch_bytes, const char** error);

// Removes the next message from the front of `payload`. Returns false if the payload is empty or
// malformed.
bool next_message(std::string_view* payload, std::string_view* message);

}  // namespace vordb
