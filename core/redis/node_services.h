// The state that the Redis sessions of one node share, and the commands that other nodes broadcast
// to it (core/coordinator/broadcaster.h). Not thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/redis/broker.h"
#include "core/redis/script_cache.h"

namespace vordb::redis {

// The name on which pub/sub requires the permission `read` or `write`, as if it were a bucket.
inline constexpr std::string_view kPubSubResource = "redis-pubsub";

struct NodeServices {
  Broker broker;
  ScriptCache scripts;

  // Executes an encoded command for this node alone, and returns its reply in RESP2:
  //
  //   publish CHANNEL MESSAGE   the number of receivers
  //   numsub CHANNEL...         one integer per channel
  //   channels PATTERN          an array of the matching channels that have subscribers
  //   patterns                  an array of the patterns that have subscribers
  //   load SCRIPT, flush        nothing
  //
  // A malformed command has no effect and an empty reply.
  std::string execute(std::string_view command);
};

}  // namespace vordb::redis
