#include "core/node/peer/peer_frames.h"

#include <doctest/doctest.h>

#include <iterator>
#include <string>
#include <vector>

#include "proto/peer.pb.h"

namespace vordb::peer_frames_test {
namespace {

pb::PeerMessage message(uint32_t partition, size_t bytes) {
  pb::PeerMessage result;
  result.set_partition(partition);
  result.mutable_cluster_message()->mutable_join()->set_node_id(std::string(bytes, 'n'));
  return result;
}

std::string batch_of(NodeNumber to, const std::vector<std::string>& chunks) {
  std::string bytes = batch_header(to, chunks);
  for (const std::string& chunk : chunks) bytes += chunk;
  return bytes;
}

BatchParseResult parse(std::string_view bytes, PeerBatch* batch, size_t max = 1u << 20) {
  size_t batch_bytes = 0;
  const char* problem = nullptr;
  const BatchParseResult parsed = read_batch(bytes, max, batch, &batch_bytes, &problem);
  if (parsed == BatchParseResult::kBatch)
    CHECK(batch_bytes == kPeerHeaderBytes + batch->payload.size());
  if (parsed == BatchParseResult::kInvalid) CHECK(problem != nullptr);
  return parsed;
}

TEST_CASE("peer frames: messages from several chunks round-trip through one batch") {
  std::vector<std::string> chunks(3);
  for (uint32_t i = 0; i < 30; ++i) append_message(message(i, i * 20), &chunks[i / 10]);
  const std::string bytes = batch_of(7, chunks) + "next";
  PeerBatch batch;
  REQUIRE(parse(bytes, &batch) == BatchParseResult::kBatch);
  CHECK(batch.to == 7);
  std::string_view rest = batch.payload, one;
  for (uint32_t i = 0; i < 30; ++i) {
    REQUIRE(next_message(&rest, &one));
    CHECK(one == message(i, i * 20).SerializeAsString());
  }
  CHECK(rest.empty());
  CHECK_FALSE(next_message(&rest, &one));
}

// Fills the stack with words that resemble an XXH3 state with this seed and no external secret.
[[gnu::noinline]] void poison_stack(uint64_t seed, size_t phase) {
  volatile uint64_t words[512];
  for (size_t i = 0; i < std::size(words); ++i) words[i] = i % 4 == phase ? seed : 0;
}

TEST_CASE("peer frames: stale stack contents do not affect a batch's checksum") {
  std::string chunk;
  append_message(message(1, 3000), &chunk);
  for (size_t phase = 0; phase < 4; ++phase) {
    poison_stack(7, phase);
    PeerBatch batch;
    CHECK(parse(batch_of(7, {chunk}), &batch) == BatchParseResult::kBatch);
  }
}

TEST_CASE("peer frames: every prefix of a batch is incomplete, not invalid") {
  const std::string bytes = single_batch(3, message(1, 300));
  PeerBatch batch;
  for (size_t length = 0; length < bytes.size(); ++length)
    REQUIRE(parse(std::string_view(bytes).substr(0, length), &batch) ==
            BatchParseResult::kIncomplete);
  CHECK(parse(bytes, &batch) == BatchParseResult::kBatch);
  CHECK(parse(empty_batch(), &batch) == BatchParseResult::kBatch);
  CHECK(batch.payload.empty());
}

TEST_CASE("peer frames: any bit flip is detected") {
  const std::string bytes = single_batch(3, message(1, 40));
  for (size_t bit = 0; bit < bytes.size() * 8; ++bit) {
    std::string corrupt = bytes;
    corrupt[bit / 8] = char(corrupt[bit / 8] ^ (1 << bit % 8));
    PeerBatch batch;
    // A flip that increases the length makes the batch incomplete instead of invalid.
    CHECK(parse(corrupt, &batch) != BatchParseResult::kBatch);
  }
}

TEST_CASE("peer frames: other protocols and oversized lengths are rejected immediately") {
  PeerBatch batch;
  CHECK(parse("G", &batch) == BatchParseResult::kInvalid);
  CHECK(parse("GET / HTTP/1.1\r\n", &batch) == BatchParseResult::kInvalid);
  CHECK(parse(std::string(kPeerHeaderBytes, '\0'), &batch) == BatchParseResult::kInvalid);
  const std::string bytes = single_batch(3, message(1, 300));
  CHECK(parse(bytes.substr(0, kPeerHeaderBytes), &batch, 100) == BatchParseResult::kInvalid);
}

TEST_CASE("peer frames: a truncated message or malformed length prefix is rejected") {
  for (const std::string& payload :
       {std::string("\x05"
                    "ab",
                    3),
        std::string("\x80", 1), std::string("\xff\xff\xff\xff\xff\x01", 6)}) {
    std::string_view rest = payload, one;
    CHECK_FALSE(next_message(&rest, &one));
  }
}

}  // namespace
}  // namespace vordb::peer_frames_test
