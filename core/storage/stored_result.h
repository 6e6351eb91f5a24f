// The stored result of a mutation that had an idempotency key (D17). It is written atomically with
// the mutation and replicated with its dot (mutation ID), so that another node can take over the
// deduplication of retries.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "core/base/fields.h"
#include "core/crdt/dot.h"
#include "core/crdt/hlc.h"

namespace vordb::pb {
class StoredResult;
class KeyedResult;
}  // namespace vordb::pb

namespace vordb {

struct KeyMutation;

struct StoredResult {
  crdt::Dot dot;
  Hlc hlc;
  std::string fingerprint;  // hash of the request; see request_fingerprint()
  bool is_noop = false;     // nothing changed, and `dot` exists only to replicate this result
  // Returns the mutation's dot, or a dot with counter 0 if it was a no-op.
  crdt::Dot effective_dot() const { return is_noop ? crdt::Dot{} : dot; }
  bool operator==(const StoredResult&) const = default;
  VORDB_FIELDS(StoredResult, dot, hlc, fingerprint, is_noop)
};

// Returns a 128-bit hash of the request, to detect reuse of an idempotency key for another request.
std::string request_fingerprint(const KeyMutation& mutation);

// An idempotency key and its stored result.
using KeyedResult = std::pair<std::string, StoredResult>;

void to_pb(const StoredResult& from, pb::StoredResult* to);
void to_pb(const KeyedResult& from, pb::KeyedResult* to);
StoredResult from_pb(const pb::StoredResult& from);

}  // namespace vordb
