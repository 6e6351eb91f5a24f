#include "core/node/peer/peer_frames.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/message_lite.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "core/base/big_endian.h"
#include "core/base/varint.h"

namespace vordb {
namespace {

constexpr uint32_t kPeerMagic = 0x56444250;  // "VDBP"
constexpr uint32_t kCompressedBit = 1u << 31;

// The seed makes the checksum cover the header.
uint64_t batch_seed(NodeNumber to, bool is_compressed) {
  return uint64_t{is_compressed} << 32 | to;
}

std::string header(NodeNumber to, uint32_t bytes, uint64_t hash) {
  std::string out;
  out.reserve(kPeerHeaderBytes);
  append_big_endian(out, kPeerMagic);
  append_big_endian(out, bytes);
  append_big_endian(out, to);
  append_big_endian(out, hash);
  return out;
}

}  // namespace

bool append_message(const google::protobuf::MessageLite& message, std::string* payload,
                    size_t max_bytes) {
  using google::protobuf::io::CodedOutputStream;
  const size_t bytes = message.ByteSizeLong();
  if (bytes > max_bytes) return false;
  const size_t before = payload->size();
  payload->resize(before + CodedOutputStream::VarintSize32(uint32_t(bytes)) + bytes);
  auto* at = reinterpret_cast<uint8_t*>(payload->data() + before);
  at = CodedOutputStream::WriteVarint32ToArray(uint32_t(bytes), at);
  message.SerializeWithCachedSizesToArray(at);
  return true;
}

std::string batch_header(NodeNumber to, const std::vector<std::string>& chunks,
                         bool is_compressed) {
  XXH3_state_t hash;
  // Otherwise the reset may mistake stale stack contents for a secret derived from this seed.
  XXH3_INITSTATE(&hash);
  XXH3_64bits_reset_withSeed(&hash, batch_seed(to, is_compressed));
  size_t bytes = 0;
  for (const std::string& chunk : chunks) {
    XXH3_64bits_update(&hash, chunk.data(), chunk.size());
    bytes += chunk.size();
  }
  return header(to, uint32_t(bytes) | (is_compressed ? kCompressedBit : 0),
                XXH3_64bits_digest(&hash));
}

std::string single_batch(NodeNumber to, const google::protobuf::MessageLite& message) {
  std::string payload;
  append_message(message, &payload);
  const uint64_t hash = XXH3_64bits_withSeed(payload.data(), payload.size(), to);
  return header(to, uint32_t(payload.size()), hash) + payload;
}

std::string empty_batch(NodeNumber to) {
  return header(to, 0, XXH3_64bits_withSeed(nullptr, 0, to));
}

BatchParseResult read_batch(std::string_view bytes, size_t max_payload_bytes, PeerBatch* batch,
                            size_t* batch_bytes, const char** error) {
  *batch_bytes = 0;
  // Check the magic number byte by byte, to reject other protocols as early as possible.
  for (size_t i = 0; i < bytes.size() && i < sizeof kPeerMagic; ++i) {
    if (uint8_t(bytes[i]) == uint8_t(kPeerMagic >> (24 - 8 * i))) continue;
    *error = "the received data is not the VorDB cluster protocol";
    return BatchParseResult::kInvalid;
  }
  if (bytes.size() < kPeerHeaderBytes) return BatchParseResult::kIncomplete;
  const uint32_t length_field = read_big_endian<uint32_t>(bytes.substr(4));
  const uint32_t length = length_field & ~kCompressedBit;
  batch->is_compressed = length != length_field;
  if (length > max_payload_bytes) {
    *error = "batch exceeds the size limit";
    return BatchParseResult::kInvalid;
  }
  *batch_bytes = kPeerHeaderBytes + length;
  if (bytes.size() < *batch_bytes) return BatchParseResult::kIncomplete;
  batch->to = read_big_endian<uint32_t>(bytes.substr(8));
  batch->payload = bytes.substr(kPeerHeaderBytes, length);
  const uint64_t hash = XXH3_64bits_withSeed(batch->payload.data(), length,
                                             batch_seed(batch->to, batch->is_compressed));
  if (hash == read_big_endian<uint64_t>(bytes.substr(12))) return BatchParseResult::kBatch;
  *error = "batch checksum mismatch";
  return BatchParseResult::kInvalid;
}

bool next_message(std::string_view* payload, std::string_view* message) {
  const std::optional<uint64_t> length = read_varint(*payload);
  if (!length || *length > payload->size()) return false;
  *message = payload->substr(0, *length);
  payload->remove_prefix(*length);
  return true;
}

}  // namespace vordb
