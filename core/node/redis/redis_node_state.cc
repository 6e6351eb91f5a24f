#include "core/node/redis/redis_node_state.h"

#include <algorithm>
#include <utility>

#include "core/types/redis/commands/command_table.h"

namespace vordb {

namespace {

constexpr size_t kMaxErrorCodes = 128;  // scripts can invent them

std::vector<redis::ServerInfo::CommandStats> sum_commands(
    const std::list<std::vector<CommandCounters>>& shards) {
  std::vector<redis::ServerInfo::CommandStats> used;
  for (size_t i = 0; i < redis::all_commands().size(); ++i) {
    redis::ServerInfo::CommandStats stats{redis::all_commands()[i].name};
    for (const std::vector<CommandCounters>& counters : shards) {
      stats.calls += counters[i].calls.get();
      stats.duration_us += counters[i].duration_us.get();
      stats.failed += counters[i].failed.get();
      stats.rejected += counters[i].rejected.get();
    }
    if (stats.calls + stats.rejected != 0) used.push_back(stats);
  }
  return used;
}

}  // namespace

RedisNodeState::RedisNodeState(std::string version, std::string node_id, System& system,
                               NodePlatform& platform)
    : version_(std::move(version)),
      node_id_(std::move(node_id)),
      system_(system),
      platform_(platform),
      started_us_(system_.steady_us()) {}

redis::ServerInfo RedisNodeState::server_info(const NodeActivity& activity, uint32_t ring_size) {
  const ProcessUsage process = system_.process_usage();
  const ProtocolTotals totals = activity.totals(Protocol::kRedis);
  std::map<BucketId, redis::ServerInfo::KeyCounts> key_counts;
  const pb::UsageReport usage = platform_.usage().value_or(pb::UsageReport());
  for (const pb::BucketUsageReport& share : usage.buckets()) {
    if (share.partitions() == 0) continue;
    key_counts[share.bucket_id()] = {share.keys() * ring_size / share.partitions(),
                                     share.expiring_keys() * ring_size / share.partitions()};
  }
  const std::lock_guard lock(mutex_);
  if (const uint64_t elapsed_us = system_.steady_us() - rate_start_us_;
      elapsed_us >= 1'000'000 && totals.requests >= rate_start_commands_) {
    commands_per_second_ =
        (totals.requests - std::exchange(rate_start_commands_, totals.requests)) * 1'000'000 /
        elapsed_us;
    rate_start_us_ += elapsed_us;
  }
  return {.version = version_,
          .node_id = node_id_,
          .port = port_,
          .process_id = process.process_id,
          .uptime_seconds = (system_.steady_us() - started_us_) / 1'000'000,
          .resident_bytes = process.resident_bytes,
          .connected_clients = clients_.size(),
          .blocked_clients = uint64_t(std::ranges::count_if(
              clients_, [](const auto& row) { return row.second.is_blocked; })),
          .connections = totals.connections,
          .commands = totals.requests,
          .received_bytes = totals.received_bytes,
          .sent_bytes = totals.sent_bytes,
          .hits = totals.hits,
          .misses = totals.misses,
          .commands_per_second = commands_per_second_,
          .user_cpu_us = process.user_cpu_us,
          .system_cpu_us = process.system_cpu_us,
          .key_counts = std::move(key_counts),
          .command_stats = sum_commands(command_counters_),
          .errors = errors_};
}

std::span<CommandCounters> RedisNodeState::add_command_counters() {
  const std::lock_guard lock(mutex_);
  return command_counters_.emplace_back(redis::all_commands().size());
}

void RedisNodeState::record_error(std::string_view error) {
  const std::string_view word = error.substr(1, 32);
  std::string code(word.begin(),
                   std::ranges::find_if(word, [](char c) { return c < 'A' || c > 'Z'; }));
  const std::lock_guard lock(mutex_);
  if (code.empty() || (errors_.size() >= kMaxErrorCodes && !errors_.contains(code))) code = "ERR";
  ++errors_[code];
}

void RedisNodeState::update_client_list(const redis::ClientInfo& client) {
  const std::lock_guard lock(mutex_);
  clients_[client.id] = client;
}

void RedisNodeState::remove_client(uint64_t id) {
  const std::lock_guard lock(mutex_);
  clients_.erase(id);
}

std::vector<redis::ClientInfo> RedisNodeState::clients() const {
  const std::lock_guard lock(mutex_);
  std::vector<redis::ClientInfo> all;
  all.reserve(clients_.size());
  for (const auto& [id, client] : clients_) all.push_back(client);
  return all;
}

}  // namespace vordb
