// The inputs and outputs of a command on one key, and the argument parsing that commands share.
// Error messages follow those of Redis 7.0, because clients match on them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/types/redis/commands/command_table.h"
#include "core/types/redis/commands/resp.h"
#include "core/types/redis/commands/text.h"
#include "core/types/redis/data/key_editor.h"
#include "core/types/redis/data/key_view.h"
#include "core/types/redis/data/number_text.h"

namespace vordb::redis {

inline constexpr std::string_view kSyntaxError = "ERR syntax error";
inline constexpr std::string_view kIntegerError = "ERR value is not an integer or out of range";
inline constexpr std::string_view kInt64MinError =
    "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807";
inline constexpr std::string_view kFloatError = "ERR value is not a valid float";
inline constexpr std::string_view kOverflowError = "ERR increment or decrement would overflow";
inline constexpr std::string_view kInfinityError = "ERR increment would produce NaN or Infinity";
inline constexpr std::string_view kWrongTypeError =
    "WRONGTYPE Operation against a key holding the wrong kind of value";

class ScriptRunner;
struct RangeContext;

// The inputs of a request other than its commands, and the counters that limit its work.
struct RunContext {
  uint64_t now_ms = 0;
  bool is_resp3 = false;
  uint64_t seed = 0;                 // the state of the random number generator
  std::string_view page_begin = {};  // paginated reads: the subkey at which this page starts
  std::string_view page_end = {};    // the subkey at which the next page starts; empty: last page
  ScriptRunner* scripts = nullptr;   // required if a command is a script
  RangeContext* ranges = nullptr;    // required if a command is a script or walks rows
  uint64_t watch_id = 0;             // of the key's watch on this owner; 0: none
  bool has_failed_watch = false;     // the key has changed since WATCH, so no further command runs
  int64_t scan_steps = 0;            // the work of the request's SSCAN and HSCAN commands so far
  uint64_t repeated_samples = 0;     // counts toward kMaxRepeatedSamples
};

// The most members that a read may pick with repetition (SRANDMEMBER or HRANDFIELD with a negative
// count). Nothing else bounds that work in a turn, so the client's node splits a larger sample.
inline constexpr uint64_t kMaxRepeatedSamples = 50'000;

// One invocation of a command on one key; the argument of the function that implements it.
struct KeyCall {
  const Command& command;
  Arguments args;      // the command's name is at index 0
  const KeyView& key;  // the type, value and expiration time before the command
  KeyWriter* writer;   // null if the request is a read
  ReplyWriter& out;
  RunContext& context;

  // The next four functions write an error reply to `out` if they return false or nullopt.
  // check_type() succeeds if the key is absent or has this type.
  bool check_type(Type type);
  bool check_value_size(uint64_t bytes);         // at most kMaxValueBytes
  std::optional<int64_t> integer(size_t index);  // parses argument `index`
  std::optional<uint64_t> pop_count();  // parses the optional argument 2, whose default is 1

  std::string expire_time_error() const;
  void reply_value(const std::optional<Value>& value) {
    value ? out.bulk(value->text()) : out.null();
  }
  // Returns a number below `bound`, which must be positive.
  uint64_t random_below(uint64_t bound);
};

// The arguments of SCAN, SSCAN and HSCAN that follow the cursor.
struct ScanOptions {
  uint64_t count = 10;
  std::string_view pattern = "*";
  std::optional<std::string_view> type;
  std::string_view error;  // empty if the options are valid
};
// `allows_type` permits the option TYPE, which only SCAN has.
ScanOptions parse_scan_options(Arguments options, bool allows_type);
std::optional<uint64_t> parse_cursor(std::string_view text);

}  // namespace vordb::redis
