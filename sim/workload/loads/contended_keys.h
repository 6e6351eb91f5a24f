// The *contended* keys of the Redis clients (redis_load.h): all clients use them through all nodes,
// and their commands must be linearizable (H6).
//
// A key is excused from the moment that a node counts a fallback for it. The checks resume once its
// home must have fetched the writes of all peers again, which is after the home has restarted or
// changed. The loss of one of its writes with a disk ends its checks. A fenced database has
// no fallbacks; see RedisHistory::record_failover().
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "sim/checkers/redis_history.h"
#include "sim/machine/fault_host.h"

namespace vordb::sim {

// Whether the bucket exists and has W + R > N.
bool is_fenced(const Bucket* database);

class ContendedKeys {
 public:
  using KeyId = uint64_t;

  // Returns a key of the database that can take another operation, creating one if necessary.
  KeyId pick(size_t database, const Bucket& bucket, uint32_t ring_size,
             const ChoiceStream& choices);
  bool accepts_operation(KeyId id) const;
  const RedisHistory& history(KeyId id) const { return keys_.at(id).history; }
  size_t database(KeyId id) const { return keys_.at(id).database; }

  // Record the call and the end of an operation, as in RedisHistory.
  uint64_t begin(KeyId id, std::vector<RedisCommand> commands, int64_t low_ms);
  void end(KeyId id, uint64_t operation, const std::optional<RedisValue>& reply, RedisTime time,
           Findings& findings);
  void record_write(KeyId id, uint64_t operation, uint64_t epoch) {
    keys_.at(id).history.record_write(operation, epoch);
  }
  void record_clock(int64_t low_ms);
  // Reads the failovers from the newest configuration of `machines`, which are in one site.
  void read_failovers(FaultHost& host, const std::vector<uint32_t>& machines, Findings& findings);

  // An excused key whose checks can resume from a snapshot that is read through `machine`.
  struct Resumption {
    KeyId key = 0;
    uint32_t machine = 0;
  };
  std::optional<Resumption> begin_snapshot(FaultHost& host, const std::vector<uint32_t>& machines);
  void end_snapshot(KeyId id, std::optional<RedisModel> state);

  void record_fallback(uint64_t key_hash, FaultHost& host, uint64_t now_us, Findings& findings);
  // Checks all keys, and stops using them.
  void retire_all(Findings& findings);
  // Likewise for the keys whose database and name match.
  void retire_if(absl::FunctionRef<bool(size_t, const std::string&)> matches, Findings& findings);

 private:
  // The newest configuration epoch and the time when a fallback was executed.
  struct Fallback {
    uint64_t epoch = 0;
    uint64_t time_us = 0;
  };
  struct Key {
    RedisHistory history;
    size_t database = 0;
    BucketId bucket = 0;
    PlacementId placement;
    uint64_t hash = 0;
    size_t remaining_operations = 0;  // 0: the key takes no operation unless its checks resume
    size_t running_operations = 0;
    std::optional<Fallback> last_fallback = {};  // set while the checks may resume
    bool is_reading_snapshot = false;
  };

  static void retire(Key& key, Findings& findings);
  void remove_unused_keys();

  std::map<KeyId, Key> keys_;
  KeyId next_key_ = 0;
};

}  // namespace vordb::sim
