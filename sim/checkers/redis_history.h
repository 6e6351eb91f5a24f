// Checks that the commands on one Redis key are linearizable: each appears to take effect at one
// instant between its call and its reply, and the replies equal those of the sequential model.
//
// The search is that of Wing and Gong ("Testing and Verifying Concurrent Objects", 1993), with the
// cache of visited states from Lowe ("Testing for Linearizability", 2017).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/checkers/findings.h"
#include "sim/checkers/redis_model.h"

namespace vordb::sim {

class RedisHistory {
 public:
  // The most operations that one check can hold.
  static constexpr size_t kMaxOperations = 32;

  // The key is initially absent.
  explicit RedisHistory(std::string key) : key_(std::move(key)) {}

  const std::string& key() const { return key_; }
  // The operations since the last check, and those that may still take effect.
  size_t size() const { return operations_.size(); }
  // The operations without a result, whether they are running or have an unknown outcome.
  size_t open_operations() const;

  // Records the call of one command or transaction, and returns its ID. No clock is below `low_ms`.
  uint64_t begin(std::vector<RedisCommand> commands, int64_t low_ms);
  // Records the reply to the operation's last command, or nullopt if none has arrived. `time`
  // bounds the clocks since the call.
  void end(uint64_t id, const std::optional<RedisValue>& reply, RedisTime time);
  // Records that the operation was submitted as a write, on a node with this configuration epoch.
  void record_write(uint64_t id, uint64_t epoch);
  // Records a failover of the key's home in a fenced database. An earlier write without a result
  // may have run on the deposed home. It is then merged, which no sequential order describes (H11).
  void record_failover(uint64_t epoch) { failover_epoch_ = std::max(failover_epoch_, epoch); }
  // Records that a clock has been set back to `low_ms`.
  void record_clock(int64_t low_ms);

  // Checks the operations so far, and forgets those that have ended. Until resume(), later
  // operations are not checked. Does nothing more if the history is already excused.
  void check_and_excuse(Findings& findings);
  bool is_excused() const { return is_excused_; }
  // Resumes the checks from the given state of the key.
  void resume(RedisModel state) {
    initial_ = std::move(state);
    is_excused_ = false;
  }

 private:
  struct Operation {
    std::vector<RedisCommand> commands;
    RedisTime time;
    uint64_t called_at = 0;
    uint64_t returned_at =
        UINT64_MAX;  // without a result: it may take effect at any time, or never
    RedisValue reply = {};
    uint64_t write_epoch = UINT64_MAX;  // see record_write()

    bool has_result() const { return returned_at != UINT64_MAX; }
  };
  using Visited = std::set<std::pair<uint32_t, RedisModel>>;

  // `done` has a bit for each operation that is already part of the order.
  bool can_linearize(uint32_t done, const RedisModel& model, Visited& visited) const;
  std::string describe() const;

  std::string key_;
  RedisModel initial_;
  std::vector<Operation> operations_;  // in the order of their calls
  uint64_t now_ = 0;                   // counts calls and replies
  uint64_t failover_epoch_ = 0;
  bool is_excused_ = false;
};

}  // namespace vordb::sim
