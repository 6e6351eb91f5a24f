// Converts between Redis keys and the records of a dump, for dump, load and import-redis. All
// functions throw CommandError on failure.
#pragma once

#include <hiredis/hiredis.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "proto/dump.pb.h"

namespace vordb::server {

struct FreeRedisObject {
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
  void operator()(redisReader* reader) const { redisReaderFree(reader); }
};
using RedisReply = std::unique_ptr<redisReply, FreeRedisObject>;

inline std::string_view reply_text(const redisReply& reply) {
  return {reply.str, size_t(reply.len)};
}

// Parses a stream of RESP2 replies.
class RedisReplyParser {
 public:
  void feed(std::string_view bytes);
  // Returns null if no complete reply is buffered.
  RedisReply next();

 private:
  std::unique_ptr<redisReader, FreeRedisObject> reader_{redisReaderCreate()};
};

// The reply of SCAN, SSCAN or HSCAN. It refers to the parsed reply.
struct ScanPage {
  explicit ScanPage(const redisReply& reply);
  bool is_last() const { return cursor == "0"; }

  std::string cursor;
  std::vector<std::string_view> items;
};

// Commands on one key.
struct RedisCall {
  void add(std::initializer_list<std::string_view> arguments);

  std::string key;
  std::string commands;  // in RESP form
  size_t count = 0;
};

// Reads keys from VorDB or Redis. It holds at most one page of each key in memory.
class RedisKeyReader {
 public:
  using TakeReplies = std::function<void(size_t index, const std::vector<RedisReply>& replies)>;

  virtual ~RedisKeyReader() = default;

  // Returns the number of keys for which it called take_record(). Keys that no longer exist are
  // left out.
  size_t read(const std::vector<std::string>& keys);

 protected:
  // PEXPIRETIME is exact, but Redis has it only since version 7.
  explicit RedisKeyReader(bool has_pexpiretime) : has_pexpiretime_(has_pexpiretime) {}

  // Runs the calls in any order, and passes the replies of each to `take`.
  virtual void run(const std::vector<RedisCall>& calls, const TakeReplies& take) = 0;
  // The records of one key are consecutive. Returns false to skip the rest of the key.
  virtual bool take_record(pb::DumpRecord&& record) = 0;
  // `reason` completes the phrase "the key ...".
  virtual void skip_key(const std::string& key, const std::string& reason) = 0;

 private:
  struct Collection {
    pb::DumpRecord header;  // the key and its expiration time
    bool is_hash = false;
    RedisCall scan(const std::string& cursor) const;
  };

  size_t read_headers(const std::vector<std::string>& keys, std::vector<Collection>* collections);
  bool take_page(const Collection& collection, const ScanPage& page);
  bool is_page(const Collection& collection, const redisReply& reply);
  bool read_large_collection(const Collection& collection);

  bool has_pexpiretime_;
};

// Returns why VorDB cannot store a record, as for skip_key(), or an empty string.
std::string redis_size_problem(const pb::DumpRecord& record);

// Appends the requests that write a record. They may be repeated, and may run in any order.
void append_redis_writes(const std::string& bucket, const pb::DumpRecord& record,
                         std::vector<pb::Request>& requests);

// These return a request of the binary protocol, which ignores the commands' key argument.
pb::Request redis_request(const std::string& bucket, const RedisCall& call);
pb::Request redis_request(const std::string& bucket, const std::string& key,
                          std::initializer_list<std::string_view> command);

}  // namespace vordb::server
