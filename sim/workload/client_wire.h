// The client side of the binary protocol. It is written from proto/client.proto alone, so that the
// node's codec is tested against an independent implementation.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sim/checkers/call.h"
#include "sim/checkers/workload_keyspace.h"

namespace vordb::sim {

// Returns the serialized Request, without the frame's length prefix.
std::string encode_call(const WorkloadKeyspace& keyspace, const Call& call, uint32_t request_id);

struct DecodedResponse {
  uint32_t request_id = 0;
  ClientReply reply;
};

// Returns nullopt if `bytes` is not a valid Response. The protocol merges some error codes:
// UNAVAILABLE is always decoded as kUnavailable, and BAD_REQUEST as kBadRequest.
std::optional<DecodedResponse> decode_client_response(std::string_view bytes);

}  // namespace vordb::sim
