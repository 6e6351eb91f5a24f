// Tests the encoding of causal tokens: round trips, the size limit and malformed input.
#include "core/storage/causal_token.h"

#include <doctest/doctest.h>

namespace causal_token_test {

using namespace vordb;
using namespace vordb::crdt;

namespace {

constexpr ReplicaId kA{1, 16, 1};
constexpr ReplicaId kB{2, 16, 1};

}  // namespace

TEST_CASE("causal context: round-trips") {
  VnodeClock clock;
  clock.raise_base(kA, 5);
  clock.add({kA, 7});
  clock.add({kB, 3});
  CausalPast past(clock);
  past.add_generations_below({1, 16, 1});
  past.add_generations_below({4, 20, 7});
  past.add_generations_below({5, UINT64_MAX, UINT64_MAX});  // a removed node
  const auto decoded = decode_token(encode_token({{3, 0xffff}, Hlc{99}, past}));
  REQUIRE(decoded.ok());
  CHECK(decoded->placement == PlacementId{3, 0xffff});
  CHECK(decoded->hlc == Hlc{99});
  CHECK(decoded->past == past);
}

TEST_CASE("causal context: both encoders give the same bytes for a single mutation") {
  for (const uint64_t counter : {uint64_t{1}, uint64_t{2}, UINT64_MAX}) {
    CausalPast past;
    past.add({kA, counter});
    CHECK(encode_token({3, 7}, Hlc{99}, {kA, counter}) == encode_token({{3, 7}, Hlc{99}, past}));
  }
}

TEST_CASE("causal context: excess dots above the base are omitted, and none are added") {
  VnodeClock clock;
  for (uint64_t c = 2; c <= 200; c += 2) clock.add({kA, c});
  for (uint64_t c = 2; c <= 200; c += 2) clock.add({kB, c});
  const auto decoded = decode_token(encode_token({{3, 1}, Hlc{1}, CausalPast(clock)}));
  REQUIRE(decoded.ok());
  CHECK(clock.covers(decoded->past.clock()));
  size_t above = 0;
  for (const VnodeClock::Replica& r : decoded->past.clock().replicas()) above += r.ranges.size();
  CHECK(above == kMaxTokenRanges);
  CHECK(decoded->past.contains({kA, 200}));
  CHECK_FALSE(decoded->past.contains({kA, 2}));
}

TEST_CASE("causal context: malformed bytes are rejected") {
  CHECK_FALSE(decode_token("").ok());
  CHECK_FALSE(decode_token("garbage").ok());
  CHECK_FALSE(decode_token(std::string(100, '\xff')).ok());
  CHECK_FALSE(decode_token(encode_token({{0, 1}, Hlc{1}, {}})).ok());
  const std::string good = encode_token({{3, 1}, Hlc{1}, {}});
  CHECK(decode_token(good).ok());
  CHECK_FALSE(decode_token(good.substr(0, good.size() - 1)).ok());
}

}  // namespace causal_token_test
