// Checks the replies to Redis commands, for two kinds of keys:
// - The *private* keys of a client are used by no other, in a database whose quorums overlap. Every
//   reply must equal that of the sequential model (redis_model.h).
// - A *tally* key receives one kind of update from all clients. Once the cluster has converged, it
//   must reflect every acknowledged update.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/checkers/findings.h"
#include "sim/checkers/redis_model.h"

namespace vordb::sim {

// The commands that a node has received completely on one connection, and their results.
struct RedisExchange {
  std::vector<RedisCommand> commands;
  // One reply per command, or none if the connection ended early.
  std::vector<RedisValue> replies;
  // The connection ended early, but the node neither failed nor rejected anything, so every command
  // must have run.
  bool has_run_unobserved = false;
  RedisTime time = {};  // bounds the clocks while the connection was open
};

// Whether the reply is an error that, according to docs/guide/redis.md, implies no effect.
bool is_redis_rejection(const RedisValue& reply);

// Applies the exchange to `model` and checks the replies. A transaction, script or RENAME may be
// rejected as too large only if its key has more than `max_members` members. Returns false if the
// state of the keys has become unknown.
bool check_private_keys(const RedisExchange& exchange, size_t max_members, RedisModel& model,
                        Findings& findings);

class RedisTally {
 public:
  enum class Kind : uint8_t {
    kCounter,    // INCRBY
    kField,      // HINCRBY of one field
    kSet,        // SADD of new members
    kSortedSet,  // ZADD of new members
    kDrained,    // HINCRBY of new fields, which transactions read and delete atomically
    kQueue,      // RPUSH of new elements, which LPOP removes
    kRenewed,    // a session: HSET of a new field with a TTL, which is short only the first time
  };
  static constexpr size_t kKinds = 7;

  RedisTally(std::string key, Kind kind) : key_(std::move(key)), kind_(kind) {}

  Kind kind() const { return kind_; }
  bool is_drained() const { return kind_ == Kind::kDrained || kind_ == Kind::kQueue; }
  uint64_t update_count() const { return update_count_; }
  const std::string& key() const { return key_; }
  // False while an update could still be ordered before the one with the short TTL.
  bool accepts_update(RedisTime now) const { return now.low > short_ttl_set_ms_; }
  // Whether the next update of a session would be the last before its short TTL ends, or the first
  // after that.
  bool is_near_expiry(RedisTime now) const;
  // These return commands in the form of split_redis_commands(). `amount`, from -3 to 5, is that of
  // a counter, or selects the short TTL.
  std::string next_update(int64_t amount);
  std::string drain() const;
  std::string audit() const;

  // Records an exchange that consists of updates, or of one drain(). If `may_be_lost`, a disk was
  // lost meanwhile that may have had the only copy.
  void record(const RedisExchange& exchange, bool may_be_lost);
  // Records that the updates acknowledged so far may have been lost.
  void record_disk_loss();
  // Record a flush of the database. If `is_complete`, it has deleted the earlier members.
  void begin_flush();
  void end_flush(bool is_complete);
  // Checks the replies to audit(). Returns false if the commands failed and must be repeated.
  bool check(const RedisExchange& exchange, Findings& findings) const;

 private:
  void record_update(const RedisCommand& command, bool is_certain);
  void record_drain(const RedisExchange& exchange);
  void record_renewal(const RedisExchange& exchange, bool may_be_lost);

  std::string key_;
  Kind kind_;
  uint64_t update_count_ = 0;
  // "Certain" updates were acknowledged, and "possible" ones may or may not have taken effect.
  int64_t certain_increments_ = 0;
  int64_t certain_decrements_ = 0;
  int64_t possible_increments_ = 0;
  int64_t possible_decrements_ = 0;
  std::set<std::string> certain_members_;
  std::set<std::string> possible_members_;
  std::set<std::string> drained_members_;
  std::set<std::string> flushed_members_;  // acknowledged before the running flush
  bool has_unobserved_drain_ = false;
  int64_t short_ttl_ms_ = 0;
  int64_t short_ttl_set_ms_ = -1;  // at the latest
};

}  // namespace vordb::sim
