// Converts between Redis keys and dump records, for dump, load and import-redis. All
// functions throw CommandError on failure.
#pragma once

#include <hiredis/hiredis.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "proto/dump.pb.h"

namespace vordb {

struct FreeRedisObject {
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
  void operator()(redisReader* reader) const { redisReaderFree(reader); }
};
using RedisReply = std::unique_ptr<redisReply, FreeRedisObject>;

inline std::string_view reply_text(const redisReply& reply) {
  return {reply.str, size_t(reply.len)};
}

// Returns the elements of an array of strings. They point into the reply.
std::vector<std::string_view> reply_strings(const redisReply& reply);
bool is_type_mismatch(const redisReply& reply);
// The reason for skipping a key after such a reply.
inline constexpr const char* kChangedType = "changed type while being read";

// Parses a stream of RESP2 replies.
class RedisReplyParser {
 public:
  void feed(std::string_view bytes);
  // Returns null if no complete reply is buffered.
  RedisReply next();

 private:
  std::unique_ptr<redisReader, FreeRedisObject> reader_{redisReaderCreate()};
};

// A type of Redis key other than the string, and its commands.
struct CollectionType {
  std::string_view name;  // as TYPE reports it
  std::string_view size_command;
  std::string_view page_command;
  size_t strings_per_item;  // in a reply
  bool operator==(const CollectionType&) const = default;
};
inline constexpr CollectionType kRedisSet{"set", "SCARD", "SSCAN", 1};
inline constexpr CollectionType kRedisHash{"hash", "HLEN", "HSCAN", 2};
inline constexpr CollectionType kRedisSortedSet{"zset", "ZCARD", "ZSCAN", 2};
inline constexpr CollectionType kRedisList{"list", "LLEN", "LRANGE", 1};
// Returns null for a string or an unsupported type.
const CollectionType* find_collection_type(std::string_view name);

// One page of results from SCAN or a similar command. `items` points into the reply, which must
// outlive it.
struct ScanPage {
  explicit ScanPage(const redisReply& reply);
  // For a page of a list, the cursor is the encoded `resume` command (commands/route.h).
  ScanPage(const CollectionType& type, const std::vector<RedisReply>& replies);
  bool is_last() const { return cursor == "0"; }

  std::string cursor;
  std::vector<std::string_view> items;
};

// A sequence of Redis commands that all operate on the same key.
struct RedisCall {
  void add(std::initializer_list<std::string_view> arguments);

  std::string key;
  std::string commands;    // in RESP form
  size_t count = 0;        // the number of commands, without `resume`
  size_t reply_bytes = 0;  // the expected size of the data in the replies
};

// Reads the keys of a Redis database in VorDB and converts them to dump records. A subclass sends
// the commands and consumes the records. The reader holds at most one page of each key in memory.
class RedisKeyReader {
 public:
  using ReplyCallback = std::function<void(size_t index, const std::vector<RedisReply>& replies)>;

  virtual ~RedisKeyReader() = default;

  // Reads `keys` and passes their records to consume_record(). Returns the number of keys that were
  // read. Keys that no longer exist are omitted.
  size_t read(const std::vector<std::string>& keys);

 protected:
  // Runs the calls in any order, and passes the replies of each to `take`.
  virtual void run(const std::vector<RedisCall>& calls, const ReplyCallback& take) = 0;
  // Consumes a record. A large key yields several consecutive records.
  virtual void consume_record(pb::DumpRecord&& record) = 0;
  // Reports a key that cannot be copied. `reason` completes the phrase "the key ...".
  virtual void skip_key(const std::string& key, const std::string& reason) = 0;

 private:
  // A key whose contents have yet to be read.
  struct Collection {
    pb::DumpRecord header;  // the key and its expiration time
    CollectionType type;
    RedisCall scan(const std::string& cursor) const;
  };

  size_t read_headers(const std::vector<std::string>& keys, std::vector<Collection>* collections);
  void consume_page(const Collection& collection, const ScanPage& page);
  bool validate_scan_reply(const Collection& collection, const redisReply& reply);
  bool read_large_collection(const Collection& collection);
};

// Returns `header` with the items of a reply, in which names alternate with any values or scores.
pb::DumpRecord collection_record(const pb::DumpRecord& header, const CollectionType& type,
                                 const std::vector<std::string_view>& items);

// If the record exceeds a VorDB size limit, returns a `reason` for skip_key(). Otherwise returns
// an empty string.
std::string check_redis_size_limits(const pb::DumpRecord& record, bool allows_long_key = false);

// Whether the key exceeds the limit for collections, as one in a dump of an earlier version may.
bool has_long_key(const pb::DumpRecord& record);
// The number of members per request. Each repeats the key on disk, so a long key gets fewer.
size_t members_per_request(const pb::DumpRecord& record, size_t limit);

// Returns the request that writes the record's items from the index `next` on, and advances `next`
// past those that fit. Except for lists, such requests may be repeated, and may run in any order.
// The request for a list replies with its previous length, and appends only if that is
// `record.list_offset() + next`.
pb::Request next_redis_write(const std::string& bucket, const pb::DumpRecord& record, size_t& next);

// Wrap Redis commands in a binary protocol request. The request carries the key, so the
// server ignores the key argument of each command.
pb::Request redis_request(const std::string& bucket, const RedisCall& call);
pb::Request redis_request(const std::string& bucket, const std::string& key,
                          std::initializer_list<std::string_view> command);

}  // namespace vordb
