// Generates Redis commands from the syntax in the command table, so that a new command is sent
// without further work.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/checkers/redis_model.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

// The names of the commands on keys that the model knows, in upper case.
const std::vector<std::string>& redis_data_commands();

// Keys, members and values come from small ranges, so that commands conflict. TTLs are mostly
// short.
class RedisCommandGenerator {
 public:
  // `names` limits the data commands, unless it is empty. `now_ms` is the Unix time. Most commands
  // use `main_key`, and commands on several keys also use `other_keys`.
  RedisCommandGenerator(const ChoiceStream& choices, const std::vector<std::string>& names,
                        uint64_t now_ms, std::string main_key,
                        std::vector<std::string> other_keys = {});

  const std::string& main_key() const { return main_key_; }
  // One to three commands that run in one step on the main key: data commands, a script, or the
  // steps of a lease or a rate limit.
  std::vector<RedisCommand> atomic_commands() const;
  // A few commands and transactions on any of the keys.
  std::vector<RedisCommand> pipeline() const;
  // A command that uses no key, and leaves the data unchanged.
  RedisCommand keyless_command() const;

 private:
  // kTransaction is like kAnyKeys, but includes the blocking commands, which do not wait there.
  enum class Scope : uint8_t { kTransaction, kAnyKeys, kMainKey, kScript };

  RedisCommand data_command(Scope scope) const;
  RedisCommand expand(std::string_view name, std::string_view syntax, Scope scope) const;
  std::string argument(std::string_view placeholder) const;
  // An EVAL, or with `is_read_only` an EVAL_RO.
  RedisCommand script(bool is_read_only) const;
  uint64_t below(uint64_t bound) const { return choices_.below(Decision::kOperation, bound); }

  const ChoiceStream& choices_;
  const std::vector<std::string>& names_;
  uint64_t now_ms_;
  std::string main_key_;
  std::vector<std::string> other_keys_;
};

// Wraps the commands in MULTI and EXEC.
std::vector<RedisCommand> as_transaction(std::vector<RedisCommand> commands);

}  // namespace vordb::sim
