// Selects the requests, messages and disk operations that concern one key during the replay of a
// flight recording (shard_replay.h). Responses and acknowledgements do not contain the key, so the
// filter remembers the operation IDs of the matching requests and recognizes responses by ID.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "core/recorder/recorded_call.h"
#include "core/types/redis/data/key_layout.h"

namespace vordb::sim {

// Each method returns whether its argument concerns the key, in any bucket. A filter serves one
// shard, and must see that shard's inputs and outputs in order.
class KeyFilter {
 public:
  explicit KeyFilter(std::string key) : key_(std::move(key)), redis_key_(redis::stored_key(key_)) {}

  bool matches_call(const recorder::RecordedCall& call);
  // Searches nested messages too. `is_within_match` means that an enclosing message has the key.
  bool matches_message(const google::protobuf::Message& message, bool is_within_match = false);
  bool matches_envelope(const Envelope& envelope);
  bool matches_reply(ClientId client) { return clients_.erase(client) > 0; }
  bool matches_commit(ActorId actor, OpId op, const Batch& batch);
  bool matches_read(ActorId actor, OpId op, const ReadRequest& request, bool is_pending);

 private:
  bool is_key(std::string_view key) const { return key == key_ || key == redis_key_; }
  bool is_record_of_key(std::string_view record_key) const;  // true for a disk record of the key

  std::string key_;
  std::string redis_key_;       // `key_` as it is stored in a Redis database
  std::set<OpId> ops_;          // the IDs of operations on the key
  std::set<ClientId> clients_;  // requests for the key that await their response
  std::set<std::pair<ActorId, OpId>> disk_operations_;
};

}  // namespace vordb::sim
