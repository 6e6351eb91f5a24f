// A sequential model of one Redis database, written from the Redis command reference. It shares no
// code with core/redis.
//
// The time of a command is known only within bounds, and some commands are random, so the model
// holds the set of all possible states. Each reply narrows that set.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace vordb::sim {

using RedisCommand = std::vector<std::string>;  // the name in upper case, and the arguments

// Splits text such as "SET k 1;GET k" into commands.
std::vector<RedisCommand> split_redis_commands(std::string_view text);
std::string to_resp(const RedisCommand& command);
// Omits the source of a script, and most arguments of a long command.
std::string describe_redis_command(RedisCommand command);

// A RESP2 reply.
struct RedisValue {
  char type = '_';   // one of "+-:$*", or '_' for null
  std::string text;  // the content, unless the reply is an array
  std::vector<RedisValue> items = {};
  // In an expected array: if not 0, the items form groups of this size, which may be in any order.
  size_t unordered_group = 0;

  // Returns nullopt unless `encoded` is exactly one well-formed reply.
  static std::optional<RedisValue> parse(std::string_view encoded);
  // Removes the first reply from `input`. Returns nullopt if that is incomplete or malformed.
  static std::optional<RedisValue> take(std::string* input);
  // Like take(), but also converts RESP3 to RESP2. A push becomes an array with the text ">".
  static std::optional<RedisValue> take_resp3(std::string_view* input);
  // Whether the reply is an error with this code, such as "WRONGTYPE".
  bool is_error(std::string_view code) const { return type == '-' && text.starts_with(code); }
  // Whether `actual` equals this expected reply. Errors are compared by their codes.
  bool matches(const RedisValue& actual) const;
  std::string describe() const;
};

// A time that is known only within bounds, as Unix time in milliseconds. Both bounds are included.
struct RedisTime {
  static constexpr int64_t kNever = INT64_MAX / 2;

  int64_t low = 0;
  int64_t high = 0;

  auto operator<=>(const RedisTime&) const = default;
};

struct RedisKey {
  enum class Type : uint8_t { kString, kSet, kHash, kList, kSortedSet };

  Type type = Type::kString;
  std::string text = {};
  std::map<std::string, std::string> members = {};  // with values or scores, if any
  RedisTime expires_at = {RedisTime::kNever, RedisTime::kNever};
  std::vector<std::string> elements = {};  // of a list

  size_t size() const { return members.size() + elements.size(); }
  auto operator<=>(const RedisKey&) const = default;
};
using RedisKeys = std::map<std::string, RedisKey>;

class RedisModel {
 public:
  // With more possible states than this, the checks of a key are not worth their cost.
  static constexpr size_t kMaxStates = 64;

  RedisModel() = default;
  explicit RedisModel(std::set<RedisKeys> states) : states_(std::move(states)) {}

  // Executes a command, or queues it after MULTI. The arguments must be valid, and a script must be
  // one of RedisCommandGenerator. `now` bounds all clocks while the command runs. Keeps the states
  // that explain `reply`, or all if it is null. If none does, returns a reply that one would have.
  std::optional<RedisValue> execute(const RedisCommand& command, RedisTime now,
                                    const RedisValue* reply);
  // Discards the open transaction, if any.
  void discard_transaction() { transaction_.reset(); }
  // The number of members of the largest key that the open transaction names first in a
  // command. Without a transaction, that of the key of `next`.
  size_t transaction_members(const RedisCommand& next) const;
  size_t state_count() const { return states_.empty() ? SIZE_MAX : states_.size(); }
  size_t member_count() const;  // in the first state that has any
  std::string describe() const;

  // Returns a transaction that reads the whole key.
  static std::vector<RedisCommand> snapshot(const std::string& key);
  // Returns the model that `reply` to snapshot() describes; nullopt if the transaction has failed.
  static std::optional<RedisModel> from_snapshot(const std::string& key, const RedisValue& reply);

  bool operator<(const RedisModel& other) const { return states_ < other.states_; }

 private:
  std::optional<RedisValue> run(const RedisCommand& command, RedisTime now,
                                const RedisValue* reply);

  std::set<RedisKeys> states_ = {RedisKeys{}};  // empty: unknown, so any reply is accepted
  std::optional<std::vector<RedisCommand>> transaction_;
};

}  // namespace vordb::sim
