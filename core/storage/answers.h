// The stored result of a mutation that had an idempotency key (D17). It is written in the
// mutation's batch and replicated with its dot, so that a later idempotency owner can also
// deduplicate retries.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "core/base/fields.h"
#include "core/crdt/dot.h"
#include "core/crdt/hlc.h"

namespace vordb::pb {
class AnsweredRequest;
class TokenAnswer;
}  // namespace vordb::pb

namespace vordb {

struct KeyMutation;

struct Answer {
  crdt::Dot dot;
  Hlc hlc;
  std::string fingerprint;
  bool unchanged = false;  // the mutation was a no-op: the dot only replicates this result
  // Returns the mutation's dot, or a dot with counter 0 if it was a no-op.
  crdt::Dot done() const { return unchanged ? crdt::Dot{} : dot; }
  bool operator==(const Answer&) const = default;
  VORDB_FIELDS(Answer, dot, hlc, fingerprint, unchanged)
};

// Returns a 128-bit hash of the request, to detect reuse of an idempotency key for another request.
std::string fingerprint_of(const KeyMutation& mutation);

// An idempotency key and its stored result.
using TokenAnswer = std::pair<std::string, Answer>;

void to_pb(const Answer& from, pb::AnsweredRequest* to);
void to_pb(const TokenAnswer& from, pb::TokenAnswer* to);
Answer from_pb(const pb::AnsweredRequest& from);

}  // namespace vordb
