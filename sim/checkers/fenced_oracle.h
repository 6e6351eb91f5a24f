// Generates and checks commands on the locks, counters and logs of a fenced Redis database (H11).
// No failover and no unknown outcome excuses an anomaly. Only the loss of a key's data does.
//
// A log is a string that APPEND rewrites as a whole, so it merges like SET. But unlike SET, a
// command that is merely executed late keeps the earlier entries. An entry therefore disappears
// only if a write that was executed before it wins the merge.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "sim/checkers/findings.h"
#include "sim/checkers/redis_model.h"

namespace vordb::sim {

class FencedOracle {
 public:
  // The number of keys in use. A slot's kind is its number modulo 3.
  static constexpr size_t kSlots = 9;
  static constexpr char kPrefix[] = "fenced";  // of the names of the keys
  enum Kind : uint8_t { kLock, kCounter, kLog };

  struct Call {
    RedisCommand command;
    size_t key = 0;
    size_t earlier = 0;  // the length of Key::acknowledged when it began
    int64_t ttl_ms = 0;  // of a lock
  };

  // Returns the next command on the key of `slot`. `variant` is any number below 4.
  Call begin(size_t slot, uint64_t variant, RedisTime now);
  // `reply` is nullopt if none has arrived. `time` bounds the clocks since the call.
  void end(const Call& call, const std::optional<RedisValue>& reply, RedisTime time,
           Findings& findings);
  // Ends the use and the checks of the keys whose names match.
  void retire_if(absl::FunctionRef<bool(const std::string&)> matches);

 private:
  struct Holder {
    std::string token;
    RedisTime acquired;
    int64_t ttl_ms = 0;
  };
  struct Key {
    std::string name;
    Kind kind = kLock;
    std::vector<std::string> acknowledged = {};  // the results of a counter, or the log's entries
    std::optional<Holder> holder = {};           // the latest one, until it begins to release
    bool is_retired = false;
  };

  static void check_lock(Key& key, Holder holder, Findings& findings);
  static void check_increment(Key& key, const Call& call, const std::string& result,
                              Findings& findings);
  static void check_log(const Key& key, const Call& call, const std::string& log,
                        Findings& findings);

  std::vector<Key> keys_;
  std::map<size_t, size_t> slots_;  // indexes into `keys_`
  uint64_t last_token_ = 0;
};

}  // namespace vordb::sim
