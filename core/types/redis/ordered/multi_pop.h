// The commands that pop from the first of several keys that has elements, and may block: BLPOP,
// BRPOP, BZPOPMIN, BZPOPMAX, LMPOP, ZMPOP, BLMPOP and BZMPOP. BLMOVE and BRPOPLPUSH count too, on
// one key. Each is executed as a *plain pop*, such as LPOP, on one key at a time.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/types/redis/commands/command_table.h"

namespace vordb::redis {

class MultiPop {
 public:
  // `arguments` must match the arity of `command`, and outlive this object.
  MultiPop(const Command& command, Arguments arguments);

  // The error for invalid arguments. If it is not empty, no other function may be called.
  std::string_view error() const { return error_; }
  Arguments keys() const { return keys_; }
  uint64_t timeout_ms() const { return timeout_ms_; }  // 0: none
  Type type() const { return command_.member_type(); }

  // Returns the plain pop for one of the keys.
  ArgumentList plain_pop(std::string_view key) const;
  // Whether the reply to a plain pop means that its key is absent.
  static bool is_empty(std::string_view reply) { return is_null(reply) || reply == "*0\r\n"; }
  // Writes the reply to the command, given that to the last plain pop. `has_blocked` means that the
  // command ran outside a transaction or script; an empty move then gets a null array, not a null.
  void write_reply(std::string_view key, std::string_view reply, bool has_blocked,
                   ReplyWriter out) const;

 private:
  bool is_move() const { return command_.keys.last == 2; }  // only moves have two key arguments
  // Parses the form of LMPOP and ZMPOP, in which the number of keys precedes the keys.
  void parse_counted(Arguments arguments);
  void parse_timeout(std::string_view text);

  const Command& command_;
  ArgumentList plain_;  // without its key
  Arguments keys_;
  uint64_t timeout_ms_ = 0;
  std::string_view error_;
};

}  // namespace vordb::redis
