// Reads of Redis keys. The owners return entries, as for the other types, and the coordinator runs
// the commands (a redis::Program) on them.
//
// A key's members are its set elements or hash fields, and a read loads only those that it needs.
// Each owner also returns its summary of the key (core/types/redis/data/summary.h), which has one
// row with a member count for each type and instance. An instance is one creation of the key.
//
// Entries from several owners are merged, but summaries cannot be. If the result may depend on
// members that were not read, the read is therefore repeated for the whole key, and the summary is
// recounted. For a key above kMaxRecountedMembers or kMaxRecountedBytes, the largest of the
// summaries is used instead. Rules C1 to C38 are in docs/internals/membership.md.
#pragma once

#include "core/coordinator/component.h"

namespace vordb::coordinator {

class RedisReader : Component {
 public:
  explicit RedisReader(const Component& parent) : Component(parent) {}

  // Like KeyRequests::try_cached_read(), for commands that need no members.
  bool try_cached_redis_read(const ClientRequest& request);
  // Restarts the read so that it loads the whole key, if the result may depend on members that were
  // not read. Returns true if it restarted the read.
  bool widen_redis_read(OpId op);
  // Falls back to the original read after widen_redis_read(), because the key is too large.
  void abandon_recount(OpId op);
};

// Stores the key's summary in `merged`.
void add_redis_summary(const QuorumState& quorum, MergedResponses& merged);

// Adds a hash of the quorum read's result to the mutation. The executing owner uses it to detect
// that it still has members that the quorum has removed (C16).
void attach_read_result(QuorumState& quorum, const KeyState& merged);

}  // namespace vordb::coordinator
