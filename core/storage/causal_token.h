// The causal token of an answer, decoded: what a client has seen of one placement. After a read
// this is what the vnode had merged when the read began; after a mutation, what the client's own
// token covered and the mutation itself. If a client sends the token with a request, a replica that
// has seen less reports that, and a removal takes away exactly what the token covers.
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
  Hlc hlc;                // requests that come with the token are judged by a later time
  crdt::CausalPast past;  // dots above the base that do not fit are left out
  VORDB_FIELDS(CausalToken, placement, hlc, past)
};

// The causal token of a read, decoded and encoded.
struct ReadToken {
  CausalToken seen;
  std::string bytes;
  VORDB_FIELDS(ReadToken, seen, bytes)
};

// At most this many ranges of dots above the base travel in a token: the newest of a replica.
inline constexpr size_t kTokenDotsMax = 64;

// Larger tokens are not given to clients: no request would accept them.
inline constexpr size_t kTokenBytesMax = 4096;

std::string encode_token(const CausalToken& token);
// The token of a client that has seen one mutation and nothing else.
std::string encode_token(PlacementId placement, Hlc hlc, const crdt::Dot& dot);

// Moves `clock` past the token's time, so that what the client has seen stays in the past. A token
// that is more than `drift_ms` ahead comes from a wrong clock and is ignored.
void take_token_time(const CausalToken& seen, const Instant& now, uint64_t drift_ms,
                     HlcClock& clock);

// InvalidArgument for bytes that are no causal token.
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
