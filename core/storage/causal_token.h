// The causal token (the `context` of the client API) records which updates of one placement
// (a partition combined with a replication factor) a client has seen.
// - The token of a read includes everything that the vnode had merged when the read began.
// - The token of a mutation includes the request's token and the mutation itself.
// - A replica rejects a request if it lacks any update in the request's token.
// - A removal that carries a token removes exactly the updates in that token.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/causal_past.h"
#include "core/crdt/hlc.h"

namespace vordb {

struct CausalToken {
  PlacementId placement;
  Hlc hlc;                // requests with this token are evaluated at a later time
  crdt::CausalPast past;  // may omit mutations after a gap (kMaxTokenRanges)
  VORDB_FIELDS(CausalToken, placement, hlc, past)
};

// The causal token of a read, in both decoded and encoded form.
struct ReadToken {
  CausalToken decoded;
  std::string encoded;
  VORDB_FIELDS(ReadToken, decoded, encoded)
};

// The maximum number of ranges (not of dots) in an encoded token. A token lists each replica's dots
// (mutation IDs) as a gap-free prefix plus ranges. Each replica's oldest ranges are dropped first.
inline constexpr size_t kMaxTokenRanges = 64;

// Larger tokens are not returned to clients, because a request could not carry them.
inline constexpr size_t kMaxTokenBytes = 4096;

// Returns a token that covers all of `dots` even after encoding: it fills their gaps if there are
// more than kMaxTokenRanges.
CausalToken covering_token(PlacementId placement, crdt::VnodeClock dots);

std::string encode_token(const CausalToken& token);
// Encodes a token that covers only the mutation `dot`.
std::string encode_token(PlacementId placement, Hlc hlc, const crdt::Dot& dot);

// Advances `clock` past the token's timestamp. A timestamp more than `max_drift_ms` ahead of the
// wall clock comes from a faulty clock and is ignored.
void observe_token_time(const CausalToken& token, const Instant& now, uint64_t max_drift_ms,
                        HlcClock& clock);

// Returns InvalidArgument if `bytes` is not a valid causal token.
absl::StatusOr<CausalToken> decode_token(std::string_view bytes);

// Size of the authentication tag at the end of a client's context.
inline constexpr size_t kTokenTagBytes = 8;

// Appends an authentication tag to an encoded token before it is sent to a client (C32). The tag is
// SipHash-2-4 (Aumasson, Bernstein, INDOCRYPT 2012), keyed with the first 16 bytes of `key`.
void sign_token(std::string_view key, std::string* token);

// Verifies and decodes a context from a client. Returns InvalidArgument unless `context` is the
// result of sign_token() with the same key.
absl::StatusOr<CausalToken> verify_token(std::string_view key, std::string_view context);

}  // namespace vordb
