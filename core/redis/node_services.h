// The state that the Redis sessions of one node share, and the commands that other nodes broadcast
// to it (core/coordinator/broadcaster.h). Not thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/redis/broker.h"
#include "core/redis/script_cache.h"
#include "core/types/redis/commands/glob.h"
#include "core/types/redis/commands/resp.h"

namespace vordb::redis {

// The name on which pub/sub requires the permission `read` or `write`, as if it were a bucket.
inline constexpr std::string_view kPubSubResource = "redis-pubsub";

// A command for this node alone. Its reply is in RESP2:
//
//   publish CHANNEL MESSAGE   the number of receivers
//   receivers CHANNEL         that number, without a message
//   numsub CHANNEL...         one integer per channel
//   channels PATTERN          the matching channels that have subscribers, as sorted bulk strings
//   patterns                  likewise, the patterns that have subscribers
//   load SCRIPT, flush        nothing
//
// A malformed command has no effect and an empty reply.
struct NodeCommand {
  explicit NodeCommand(std::string command);
  NodeCommand(const NodeCommand&) = delete;
  NodeCommand& operator=(const NodeCommand&) = delete;

  const std::string encoded;
  ArgumentList arguments;
  std::string reply;
  // ---- the progress
  Broker::Delivery delivery;
  size_t next_argument = 1;
  std::string next_name;
  GlobMatcher glob;
};

struct NodeServices {
  Broker broker;
  ScriptCache scripts;

  // Continues the command until the slice is spent. Returns true if its reply is complete.
  bool advance(NodeCommand& command, Slice& slice);
};

}  // namespace vordb::redis
