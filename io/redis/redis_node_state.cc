#include "io/redis/redis_node_state.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "io/metrics/metrics_process.h"
#include "io/net/steady_time.h"

namespace vordb::io {

namespace {

constexpr size_t kMaxParameters = 256;

}  // namespace

RedisNodeState::RedisNodeState(std::string version, std::string node_id)
    : version_(std::move(version)), node_id_(std::move(node_id)), started_us_(steady_us()) {}

redis::ServerInfo RedisNodeState::server_info() const {
  const uint64_t resident_bytes = process_resident_bytes();
  const std::lock_guard lock(mutex_);
  return {.version = version_,
          .node_id = node_id_,
          .port = port_,
          .process_id = uint64_t(getpid()),
          .uptime_seconds = (steady_us() - started_us_) / 1'000'000,
          .resident_bytes = resident_bytes,
          .connected_clients = clients_.size()};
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

std::string RedisNodeState::receive(const Broadcast& message) {
  const std::lock_guard lock(services_mutex_);
  const uint64_t now_us = steady_us();
  if (message.follows_loss)
    services_.broker.record_loss(now_us - std::min(now_us, message.previous_age_us));
  return services_.execute(message.command);
}

std::map<std::string, std::string> RedisNodeState::parameters() const {
  const std::lock_guard lock(mutex_);
  return parameters_;
}

bool RedisNodeState::set_parameter(const std::string& name, std::string_view value) {
  const std::lock_guard lock(mutex_);
  if (parameters_.size() >= kMaxParameters && !parameters_.contains(name)) return false;
  parameters_[name] = value;
  return true;
}

}  // namespace vordb::io
