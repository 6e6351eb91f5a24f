// A Call is one logical request of a simulated client, including all its retries. The oracles
// (correctness checkers) examine only calls and their responses, never the state of a node.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/api/client_api.h"

namespace vordb::sim {

// A position in the total order of a run: the number of events handled so far.
using Step = uint64_t;
inline constexpr Step kNever = UINT64_MAX;

// The steps from the first attempt of a request to its response, inclusive.
struct Span {
  Step begin = 0;
  Step end = kNever;
};

// Inclusive bounds on the hybrid logical clocks (HLCs) of all nodes during a call, in milliseconds.
struct ClockBounds {
  uint64_t low_ms = 0;
  uint64_t high_ms = UINT64_MAX;
};

// Whether the operation creates or deletes a bucket.
bool changes_bucket_table(Operation operation);

struct SessionGuarantee;  // sim/checkers/session_guarantee.h

struct Call {
  uint64_t id = 0;  // 1, 2, ...: never reused in a run
  uint32_t client = 0;
  UserId user = kAdminUser;
  uint32_t node = 0;             // target of the latest attempt
  bool is_pinned = false;        // must be sent to `node` only
  std::optional<uint32_t> site;  // all attempts must be sent to this site
  bool is_audit = false;         // a read of the final audit, after all writes have propagated
  Operation operation = Operation::kPing;
  uint32_t bucket = 0;               // index in the WorkloadKeyspace
  uint32_t key = 0;                  // index in the bucket
  std::vector<uint32_t> elements;    // indices in the set
  uint64_t amount = 1;               // the amount of a counter update
  uint32_t limit = 0;                // page size
  std::optional<std::string> after;  // pagination cursor
  std::string context;               // causal context sent with the call, or empty
  bool is_context_tampered = false;  // the client has altered `context`
  Span context_origin;               // span of the call that returned `context`
  bool context_covers_key = false;   // the `context_origin` call read the whole key
  // The elements that the `context_origin` call returned, in ascending order. Null unless that call
  // read a whole set.
  std::shared_ptr<const std::vector<uint32_t>> context_elements;
  std::shared_ptr<const SessionGuarantee> guarantee;  // implied by `context`; may be null
  std::string request_token;                          // the idempotency key, or empty
  uint32_t w = 0;                                     // write quorum, or 0 for the bucket's default
  uint32_t r = 0;                                     // read quorum, or 0 for the bucket's default
  bool all_replicas = false;                          // the read waits for all reachable replicas
  uint64_t lifetime_ms = 0;    // if not 0, `expires_at_ms` is set to this long after the start
  uint64_t expires_at_ms = 0;  // explicit expiration time, or 0 to use the bucket's TTL
  uint32_t attempts = 0;
  bool spans_crash = false;         // a node crashed between two attempts
  bool is_drained = false;          // got no response, and is no longer queued on any node
  bool has_missed_replica = false;  // a page of the listing reported a missing replica
  Span span;
  ClockBounds clock_bounds;  // `low_ms` at the start of the call, `high_ms` at its end

  bool is_mutation() const { return mutates(operation); }
  // Returns the expiration time that the mutation sets if it is applied at `timestamp_ms`.
  uint64_t expiry_ms(uint64_t timestamp_ms, uint64_t ttl_ms) const {
    if (expires_at_ms == 0 || expires_at_ms > timestamp_ms + ttl_ms) return timestamp_ms + ttl_ms;
    return expires_at_ms > timestamp_ms ? expires_at_ms : timestamp_ms + 1;
  }
};

// Identifies the call, its client and its key in violation messages.
std::string name_of(const Call& call);
// Returns the element's name, or '' for the empty element.
std::string printable_element(const std::string& element);
// Formats the result of a read. Empty for other replies.
std::string text_of(const ClientReply& reply);

}  // namespace vordb::sim
