// A sequential model of one Redis database, written from the Redis command reference. It shares no
// code with core/redis. Time does not pass: a key expires only if EXPIREAT is given the time 1.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace vordb::sim {

using RedisCommand = std::vector<std::string>;  // the name in upper case, and the arguments

// Splits text such as "SET k 1;GET k" into commands.
std::vector<RedisCommand> split_redis_commands(std::string_view text);
std::string to_resp(const RedisCommand& command);

// A RESP2 reply.
struct RedisValue {
  char type = '_';   // one of "+-:$*", or '_' for null
  std::string text;  // the content, unless the reply is an array
  std::vector<RedisValue> items = {};
  // In an expected array: if not 0, the items form groups of this size, which may be in any order.
  size_t unordered_group = 0;

  // Returns nullopt unless `encoded` is exactly one well-formed reply.
  static std::optional<RedisValue> parse(std::string_view encoded);
  // Whether the reply is an error with this code, such as "WRONGTYPE".
  bool is_error(std::string_view code) const { return type == '-' && text.starts_with(code); }
  // Whether `actual` equals this expected reply. Errors are compared by their codes.
  bool matches(const RedisValue& actual) const;
  std::string describe() const;
};

class RedisModel {
 public:
  // The Lua scripts that EVAL accepts. They contain no spaces, for split_redis_commands().
  // Calls the command in the arguments on the key.
  static constexpr const char* kCallScript = "return\tredis.call(ARGV[1],KEYS[1],unpack(ARGV,2))";
  // Deletes the key if its value is the argument, and otherwise sets it if it is absent.
  static constexpr const char* kLockScript =
      "if\tredis.call('GET',KEYS[1])==ARGV[1]\tthen\treturn\tredis.call('DEL',KEYS[1])\tend\t"
      "return\tredis.call('SET',KEYS[1],ARGV[1],'NX')";
  // Removes a field, and increments the one that its value names.
  static constexpr const char* kFollowScript =
      "local\tvalue=redis.call('HGET',KEYS[1],ARGV[1])or'0'\tredis.call('HDEL',KEYS[1],ARGV[1])"
      "return\tredis.call('HINCRBY',KEYS[1],'f'..value,1)";

  // Executes a command, or queues it after MULTI. The arguments must be valid.
  RedisValue execute(const RedisCommand& command);
  // Discards the open transaction, if any.
  void discard_transaction() { transaction_.reset(); }
  // The number of members of the largest set or hash that the open transaction names first in a
  // command.
  size_t transaction_members() const;
  // Returns the keys as text, which differs for different states.
  std::string describe() const;

 private:
  enum class Type : uint8_t { kString, kSet, kHash };
  struct Key {
    Type type = Type::kString;
    std::string text;
    std::map<std::string, std::string> members = {};  // a set has empty values
    int64_t expires_at = -1;                          // Unix time in seconds; -1: never
  };

  RedisValue run(const RedisCommand& command);
  RedisValue run_script(const RedisCommand& command);
  // These return nullopt if the command is not in their group.
  std::optional<RedisValue> run_on_any_type(const RedisCommand& command);
  std::optional<RedisValue> run_on_several_keys(const RedisCommand& command);
  RedisValue combine_sets(const RedisCommand& command) const;
  RedisValue run_on_string(const RedisCommand& command);
  static RedisValue run_on_members(const RedisCommand& command, Key& key);

  std::map<std::string, Key> keys_;
  std::optional<std::vector<RedisCommand>> transaction_;
};

}  // namespace vordb::sim
