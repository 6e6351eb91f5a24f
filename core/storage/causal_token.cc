#include "core/storage/causal_token.h"

#include <sodium.h>

#include <algorithm>
#include <array>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/types/span.h"
#include "core/schema/compiled_rules.h"
#include "core/storage/codec.h"
#include "proto/storage.pb.h"

namespace vordb {

namespace {

// Upper bound on each encoded part: the header, one replica's clock without ranges, or one replica
// ID.
constexpr size_t kMaxPartBytes = 64;

void write_placement(PlacementId placement, Hlc hlc, MessageWriter& out) {
  out.write_fixed64(3, hlc.word);
  out.write_uint64(2, placement.partition);
  out.write_uint64(1, placement.n);
}

using TokenTag = std::array<unsigned char, kTokenTagBytes>;
static_assert(kTokenTagBytes == crypto_shorthash_siphash24_BYTES);

// SipHash is a pure function: it does not depend on sodium_init(), which would read entropy.
TokenTag compute_tag(std::string_view key, std::string_view token) {
  std::array<unsigned char, crypto_shorthash_siphash24_KEYBYTES> padded_key{};
  key.copy(reinterpret_cast<char*>(padded_key.data()), padded_key.size());
  TokenTag tag;
  crypto_shorthash_siphash24(tag.data(), reinterpret_cast<const unsigned char*>(token.data()),
                             token.size(), padded_key.data());
  return tag;
}

}  // namespace

CausalToken covering_token(PlacementId placement, crdt::VnodeClock dots) {
  size_t ranges = 0;
  crdt::VersionVector highest;
  for (const crdt::VnodeClock::Replica& replica : dots.replicas()) {
    ranges += replica.ranges.size();
    if (!replica.ranges.empty()) highest.raise(replica.id, replica.ranges.back().last);
  }
  if (ranges > kMaxTokenRanges) dots.join(crdt::VnodeClock(highest));
  return {placement, {}, crdt::CausalPast(std::move(dots))};
}

std::string encode_token(PlacementId placement, Hlc hlc, const crdt::Dot& dot) {
  MessageWriter out(2 * kMaxPartBytes);
  const bool first = dot.counter == 1;
  const crdt::VnodeClock::Range range{dot.counter, dot.counter};
  out.write_message(4, [&] {
    write_clock(dot.replica, first ? 1 : 0, absl::MakeConstSpan(&range, first ? 0 : 1), out);
  });
  write_placement(placement, hlc, out);
  return std::string(out.output());
}

std::string encode_token(const CausalToken& token) {
  const auto& replicas = token.past.clock().replicas();
  const auto& full_below = token.past.generation_bounds();
  // Distribute the range budget over the replicas in order. Each keeps its newest ranges.
  absl::InlinedVector<size_t, 8> dots;
  size_t left = kMaxTokenRanges;
  for (const crdt::VnodeClock::Replica& replica : replicas) {
    dots.push_back(std::min(left, replica.ranges.size()));
    left -= dots.back();
  }
  MessageWriter out((1 + replicas.size() + full_below.size()) * kMaxPartBytes +
                    2 * (kMaxTokenRanges - left) * kMaxVarintBytes);
  for (size_t i = full_below.size(); i-- > 0;) write_id(5, full_below[i], out);
  for (size_t i = replicas.size(); i-- > 0;) {
    const absl::Span<const crdt::VnodeClock::Range> above = replicas[i].ranges;
    out.write_message(
        4, [&] { write_clock(replicas[i].id, replicas[i].base, above.last(dots[i]), out); });
  }
  write_placement(token.placement, token.hlc, out);
  return std::string(out.output());
}

void observe_token_time(const CausalToken& token, const Instant& now, uint64_t max_drift_ms,
                        HlcClock& clock) {
  if (token.hlc <= Hlc::from_ms(now.wall_ms + max_drift_ms)) clock.observe(token.hlc, now);
}

absl::StatusOr<CausalToken> decode_token(std::string_view bytes) {
  pb::CausalToken token;
  if (!token.ParseFromArray(bytes.data(), int(bytes.size())) || !satisfies_rules(token)) {
    return absl::InvalidArgumentError("the context is not a valid causal token");
  }
  CausalToken seen;
  seen.placement = {uint8_t(token.replication_n()), uint16_t(token.partition())};
  seen.hlc = Hlc{token.hlc()};
  seen.past = crdt::CausalPast(clock_from_pb(token.clock()));
  for (const pb::ReplicaId& below : token.full_below())
    seen.past.add_generations_below(from_pb(below));
  return seen;
}

void sign_token(std::string_view key, std::string* token) {
  const TokenTag tag = compute_tag(key, *token);
  token->append(reinterpret_cast<const char*>(tag.data()), tag.size());
}

absl::StatusOr<CausalToken> verify_token(std::string_view key, std::string_view context) {
  if (context.size() > kTokenTagBytes) {
    const std::string_view token = context.substr(0, context.size() - kTokenTagBytes);
    const TokenTag tag = compute_tag(key, token);
    if (sodium_memcmp(tag.data(), context.data() + token.size(), tag.size()) == 0)
      return decode_token(token);
  }
  return absl::InvalidArgumentError("the context was modified or was not issued by this cluster");
}

}  // namespace vordb
