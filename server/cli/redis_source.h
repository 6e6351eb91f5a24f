// The connection of `import-redis` to its source. Redis counts the buffers of its clients toward
// maxmemory, so a reader with many bytes in flight makes it evict keys. This class limits those
// bytes to a fraction of the free memory, and watches for evictions. All functions throw
// CommandError on failure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/tool/redis_records.h"
#include "io/net/client_stream.h"
#include "server/cli/redis_url.h"

namespace vordb::server {

class RedisSource {
 public:
  // Connects, and fails unless the source can be read completely and without evictions.
  RedisSource(const RedisUrl& url, const std::string& ca_file, int timeout_ms);

  // Fails if the source has evicted keys, is about to, or is a replica without a master. Also
  // adapts max_bytes_in_flight().
  void check();
  // Fails unless the user may run each of these commands on all keys. The second word of each is
  // replaced by a key.
  void check_permissions(const std::vector<std::vector<std::string_view>>& commands);
  // Calls check() if a few MiB have been received since the last call.
  void check_periodically();

  // Runs the calls in order, in batches of at most max_bytes_in_flight() or of one call. `take` may
  // use this object.
  void run(const std::vector<RedisCall>& calls, const RedisKeyReader::ReplyCallback& take);
  // Only try_call() returns error replies.
  RedisReply try_call(const std::vector<std::string_view>& arguments);
  RedisReply call(std::initializer_list<std::string_view> arguments);

  size_t max_bytes_in_flight() const;
  // Whether a reply of this size, which cannot be split, leaves the source below maxmemory.
  bool has_room_for(uint64_t bytes) const { return !can_evict() || bytes <= free_bytes() / 2; }
  // Whether reading a key changes the order in which the source will evict keys.
  bool do_reads_affect_eviction() const;
  bool has_expiring_fields() const;
  // Whether other shards of a Redis Cluster have, or may have, more keys.
  bool is_one_of_several_shards() const { return is_one_of_several_shards_; }
  bool is_vordb() const { return info_.contains("vordb_version"); }

 private:
  void send(std::string_view commands);
  RedisReply receive();
  void read_info();
  void require_free_bytes(uint64_t bytes) const;
  std::string info(const std::string& name) const;
  uint64_t info_number(const std::string& name) const;
  uint64_t free_bytes() const;
  bool can_evict() const;

  int database_;
  std::unique_ptr<io::ClientStream> stream_;
  RedisReplyParser parser_;
  std::map<std::string, std::string> info_;  // the fields of the last INFO reply
  uint64_t bytes_since_check_ = 0;
  bool is_no_touch_ = false;
  bool is_one_of_several_shards_ = false;
};

// Throws if the reply to `command` is an error.
void require_redis_success(const redisReply& reply, std::string_view command);

}  // namespace vordb::server
