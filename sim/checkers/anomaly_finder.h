// Finds the replies to an application's Redis commands that a single Redis could not have given.
// VorDB permits such anomalies during a failure, so they are reported, but violate no property.
//
// Each key is checked for linearizability against RedisModel, with the just-in-time algorithm of
// Lowe ("Testing for Linearizability", 2017). After an anomaly, or a command that the model does
// not know, the key's state is unknown until a reply reveals it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/checkers/redis_model.h"

namespace vordb::sim {

// One command, or the commands of a transaction.
struct RedisCall {
  using Position = std::pair<uint64_t, uint64_t>;  // the time in microseconds, and a tiebreaker
  struct Step {
    RedisCommand command;
    std::optional<RedisValue> reply;  // nullopt: unknown
  };

  uint64_t connection = 0;  // the calls of one connection take effect in order
  std::string client = {};
  uint32_t site = 0;
  Position begin = {};
  Position end = {};
  uint64_t event = 0;         // in which it has ended
  bool is_uncertain = false;  // it may have had no effect
  std::vector<Step> steps = {};
};

// The first anomaly of one kind on one key.
struct Anomaly {
  std::string kind;  // such as "two holders of a lock"
  std::string key;
  std::string text;  // the call, the reply of a single Redis, and the previous write
  uint64_t time_us = 0;
  uint64_t event = 0;
  uint64_t previous_write_us = 0;
  bool spans_sites = false;  // clients of several sites have used the key
  uint64_t count = 0;        // including the later ones
  // The fault that explains it, and its start. Left to the caller.
  std::string fault = {};
  uint64_t fault_us = 0;
};

struct AnomalyReport {
  std::vector<Anomaly> anomalies;  // in the order of their times
  uint64_t checked_calls = 0;
  uint64_t unchecked_calls = 0;
};

class AnomalyFinder {
 public:
  // Calls must be recorded in the order of their ends. `database` is the argument of SELECT.
  void record(const std::string& database, RedisCall call);
  // Call if keys may be written in another way than through record().
  void allow_unseen_writes() { are_keys_initially_absent_ = false; }
  // `start_time_ms` is the Unix time at which a Position is 0.
  AnomalyReport find(uint64_t start_time_ms) const;

 private:
  using StepsByKey = std::map<std::string, std::vector<RedisCall::Step>>;

  void split_by_key(RedisCall::Step step, StepsByKey& steps);

  std::map<std::pair<std::string, std::string>, std::vector<RedisCall>>
      calls_;                                               // by database and key
  std::vector<std::pair<std::string, RedisCall>> flushes_;  // with the database; empty: all
  std::map<std::string, std::string> scripts_;              // by SHA-1 hash
  uint64_t recorded_bytes_ = 0;
  uint64_t dropped_calls_ = 0;
  bool are_keys_initially_absent_ = true;
};

// Formats a command or a reply as timelines do, such as `SET k 'a b'` and `['a', 1, nil]`.
std::string format_redis_command(const RedisCommand& command);
std::string format_redis_reply(const RedisValue& reply);

}  // namespace vordb::sim
