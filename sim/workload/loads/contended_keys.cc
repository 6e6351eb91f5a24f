#include "sim/workload/loads/contended_keys.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/cluster/config/ring.h"
#include "core/types/redis/data/key_layout.h"

namespace vordb::sim {

namespace {

constexpr size_t kKeysPerDatabase = 2;
constexpr size_t kCheckedOperations = 24;
// A few further fallbacks leave the home with writes to fetch.
constexpr size_t kExcusedOperations = 4;
// The search is exponential in this number.
constexpr size_t kMaxOpenOperations = 5;
constexpr size_t kMaxExcusedKeys = 32;

std::shared_ptr<const Configuration> newest_configuration(FaultHost& host) {
  std::shared_ptr<const Configuration> newest;
  for (const uint32_t machine : host.machines_in_service()) {
    for (const Shard& shard : host.machine(machine).shards()) {
      if (!newest || shard.configuration()->epoch > newest->epoch) newest = shard.configuration();
    }
  }
  return newest;
}

}  // namespace

bool is_fenced(const Bucket* database) {
  return database && database->config.write_quorum + database->config.read_quorum >
                         database->config.replication_n;
}

bool ContendedKeys::accepts_operation(KeyId id) const {
  const auto key = keys_.find(id);
  return key != keys_.end() && key->second.remaining_operations > 0 &&
         key->second.history.open_operations() < kMaxOpenOperations;
}

ContendedKeys::KeyId ContendedKeys::pick(size_t database, const Bucket& bucket, uint32_t ring_size,
                                         const ChoiceStream& choices) {
  std::vector<KeyId> usable;
  for (const auto& [id, key] : keys_) {
    if (key.database == database && accepts_operation(id)) usable.push_back(id);
  }
  const size_t index = choices.below(Decision::kKey, std::max(usable.size(), kKeysPerDatabase));
  if (index < usable.size()) return usable[index];
  const std::string name = absl::StrCat("contended", next_key_);
  const std::string stored = redis::stored_key(name);
  keys_.emplace(next_key_,
                Key{RedisHistory(name),
                    database,
                    bucket.id,
                    {bucket.config.replication_n, redis::partition_of(stored, ring_size)},
                    cluster::ring_hash(bucket.id, stored),
                    kCheckedOperations});
  return next_key_++;
}

uint64_t ContendedKeys::begin(KeyId id, std::vector<RedisCommand> commands, int64_t low_ms) {
  Key& key = keys_.at(id);
  --key.remaining_operations;
  ++key.running_operations;
  return key.history.begin(std::move(commands), low_ms);
}

void ContendedKeys::record_clock(int64_t low_ms) {
  for (auto& [id, key] : keys_) key.history.record_clock(low_ms);
}

void ContendedKeys::read_failovers(FaultHost& host, const std::vector<uint32_t>& machines,
                                   Findings& findings) {
  const Shard* newest = nullptr;
  for (const uint32_t machine : machines) {
    for (const Shard& shard : host.machine(machine).shards()) {
      if (shard.configuration()->is_member(shard.node()) &&
          (!newest || shard.configuration()->epoch > newest->configuration()->epoch))
        newest = &shard;
    }
  }
  if (!newest) return;
  const Configuration& configuration = *newest->configuration();
  for (auto& [id, key] : keys_) {
    const Bucket* bucket = configuration.bucket(key.bucket);
    if (!is_fenced(bucket)) continue;
    const Home home = configuration.home(key.placement, configuration.site_of(newest->node()));
    key.history.record_failover(home.failover_epoch);
    // Until the change completes, a deposed home may still acknowledge writes with the old W.
    if (bucket->change && home.failover_epoch != 0) retire(key, findings);
  }
  remove_unused_keys();
}

void ContendedKeys::end(KeyId id, uint64_t operation, const std::optional<RedisValue>& reply,
                        RedisTime time, Findings& findings) {
  Key& key = keys_.at(id);
  key.history.end(operation, reply, time);
  if (--key.running_operations != 0 || accepts_operation(id)) return;
  key.remaining_operations = 0;
  key.history.check_and_excuse(findings);
  remove_unused_keys();
}

void ContendedKeys::remove_unused_keys() {
  size_t excused = 0;
  for (auto key = keys_.rbegin(); key != keys_.rend(); ++key) {
    if (key->second.last_fallback && ++excused > kMaxExcusedKeys) key->second.last_fallback.reset();
  }
  std::erase_if(keys_, [](const auto& row) {
    const Key& key = row.second;
    return key.remaining_operations == 0 && key.running_operations == 0 && !key.last_fallback;
  });
}

// The snapshot is read through the home itself, so that no earlier home can serve it.
std::optional<ContendedKeys::Resumption> ContendedKeys::begin_snapshot(
    FaultHost& host, const std::vector<uint32_t>& machines) {
  for (auto& [id, key] : keys_) {
    if (!key.last_fallback || key.running_operations != 0) continue;
    for (const uint32_t machine : machines) {
      const SimNode& node = host.machine(machine);
      const auto has_fetched = [&, &key = key](const Shard& shard) {
        const Home home = shard.configuration()->home(key.placement,
                                                      shard.configuration()->site_of(shard.node()));
        return home.node == shard.node() && shard.service() == ServiceLevel::kNormal &&
               (home.epoch > key.last_fallback->epoch ||
                node.booted_at_us() > key.last_fallback->time_us);
      };
      if (!node.is_up() || !host.accepts_clients(machine) ||
          !std::all_of(node.shards().begin(), node.shards().end(), has_fetched))
        continue;
      key.remaining_operations = 0;
      key.running_operations = 1;
      key.is_reading_snapshot = true;
      return Resumption{id, machine};
    }
  }
  return std::nullopt;
}

void ContendedKeys::end_snapshot(KeyId id, std::optional<RedisModel> state) {
  Key& key = keys_.at(id);
  key.running_operations = 0;
  if (!std::exchange(key.is_reading_snapshot, false)) return;
  key.last_fallback.reset();
  if (state && key.history.open_operations() < kMaxOpenOperations) {
    key.history.resume(*std::move(state));
    key.remaining_operations = kCheckedOperations;
  }
  remove_unused_keys();
}

void ContendedKeys::record_fallback(uint64_t key_hash, FaultHost& host, uint64_t now_us,
                                    Findings& findings) {
  for (auto& [id, key] : keys_) {
    if (key.hash != key_hash) continue;
    const bool is_retired = key.history.is_excused() && !key.last_fallback;
    key.history.check_and_excuse(findings);
    if (is_retired) return;
    const std::shared_ptr<const Configuration> newest = newest_configuration(host);
    key.last_fallback = Fallback{newest ? newest->epoch : UINT64_MAX, now_us};
    key.remaining_operations = std::min(key.remaining_operations, kExcusedOperations);
    key.is_reading_snapshot = false;
  }
}

void ContendedKeys::retire_all(Findings& findings) {
  retire_if([](size_t, const std::string&) { return true; }, findings);
}

void ContendedKeys::retire_if(absl::FunctionRef<bool(size_t, const std::string&)> matches,
                              Findings& findings) {
  for (auto& [id, key] : keys_) {
    if (matches(key.database, key.history.key())) retire(key, findings);
  }
  remove_unused_keys();
}

void ContendedKeys::retire(Key& key, Findings& findings) {
  key.history.check_and_excuse(findings);
  key.remaining_operations = 0;
  key.last_fallback.reset();
  key.is_reading_snapshot = false;
}

}  // namespace vordb::sim
