// Selects the traffic of one key in a replay. Responses and acknowledgements do not name their key,
// so the filter remembers the operation IDs of the messages that do.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "core/recorder/recorded_call.h"
#include "core/redis/data/key_layout.h"

namespace vordb::sim {

// Each method returns whether its argument concerns the key, in any bucket. A filter serves one
// shard, and must see that shard's inputs and outputs in order.
class KeyFilter {
 public:
  explicit KeyFilter(std::string key) : key_(std::move(key)), redis_key_(redis::stored_key(key_)) {}

  bool matches_call(const recorder::RecordedCall& call);
  bool matches_message(const google::protobuf::Message& message, bool is_within_match = false);
  bool matches_envelope(const Envelope& envelope);
  bool matches_reply(ClientId client) { return clients_.erase(client) > 0; }
  bool matches_commit(ActorId actor, OpId op, const Batch& batch);
  bool matches_read(ActorId actor, OpId op, const ReadRequest& request, bool is_pending);

 private:
  bool is_key(std::string_view key) const { return key == key_ || key == redis_key_; }
  bool names_key(std::string_view record_key) const;

  std::string key_;
  std::string redis_key_;  // its stored form in a Redis database
  std::set<OpId> ops_;
  std::set<ClientId> clients_;
  std::set<std::pair<ActorId, OpId>> disk_operations_;
};

}  // namespace vordb::sim
