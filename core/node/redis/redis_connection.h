// One server-side connection of the Redis protocol; see core/node/redis/redis_server.h.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "core/base/split_mix.h"
#include "core/node/connection/server_connection.h"
#include "core/node/redis/redis_node_state.h"
#include "core/node/redis/turn_budget.h"
#include "core/redis/session.h"
#include "core/types/redis/commands/resp.h"

namespace vordb {

struct SharedRedisState : SharedServerState {
  SharedRedisState(EventLoop& io, Backend& node_backend, ShardMetrics& shard_metrics,
                   ClientAccess& client_access, const ConnectionLimits& connection_limits,
                   std::shared_ptr<RedisNodeState> node_state)
      : SharedServerState(io, node_backend, shard_metrics, client_access, Protocol::kRedis,
                          connection_limits),
        node(std::move(node_state)) {}

  const std::shared_ptr<RedisNodeState> node;
  const std::span<CommandCounters> command_counters = node->add_command_counters();
  const std::shared_ptr<TurnBudget> turn = std::make_shared<TurnBudget>(loop);
  size_t scripts_in_flight = 0;
  uint64_t random_state = loop.system.random();
};

struct RedisCommand : PendingRequest {
  const redis::Command* command = nullptr;  // null for an unknown command
  const redis::Command* counted = nullptr;  // the subcommand, or else `command`
  uint32_t bytes = 0;                       // request size
  uint64_t start_us = 0;
  std::string key;  // the first key, truncated
  RequestTiming timing;

  void reset() {
    completed = false;
    clear_for_reuse(encoded_response);
  }
};

class RedisConnection final : public PipelinedConnection<RedisCommand>, redis::SessionHost {
 public:
  RedisConnection(StreamPtr socket, const std::shared_ptr<SharedRedisState>& shared,
                  ConnectionSlotId slot_id);

  bool complete(uint32_t number, ClientReply&& reply) override;
  void finish() override;

 private:
  // ---- ServerConnection
  void handle_input() override;
  bool prepare_read() override;
  // Pooled connections can be idle for hours, so a connection times out only if it is
  // unauthenticated, or holds memory for an unfinished command or transaction.
  // This periodic call also makes a subscriber notice that its node no longer receives messages.
  bool check_request_timeout(uint64_t) override {
    if (session_.client.subscriptions != 0 && !is_ready()) shared_->resume_queue.add(*this);
    return !login_.is_restricted() && !holds_memory();
  }
  size_t parser_bytes() const override { return session_.held_bytes(); }
  void on_sent(size_t) override { update_held_bytes(); }
  bool has_detached_requests() const override { return session_.has_detached_requests(); }
  void on_closed() override;
  void resume_closed() override;

  // ---- SessionHost
  void submit(uint32_t tag, ClientRequest&& request) override {
    ServerConnection::submit(tag, std::move(request));
  }
  void respond(uint32_t command_id, std::string_view reply) override;
  void end_connection() override { close_when_done_ = true; }
  bool try_make_room() override {
    update_held_bytes();
    if (login_.is_restricted()) return false;
    return is_closed_ ? is_within_budget() : ServerConnection::try_make_room();
  }
  bool is_ready() const override { return shared_->backend.is_ready(); }
  bool fails_health_checks() const override;
  uint64_t received_bytes() const override { return record_.received_bytes.get(); }
  bool have_blocking_pops_ended() const override { return activity().have_blocking_pops_ended(); }
  const Configuration& configuration() const override {
    return shared_->access.authenticator.configuration();
  }
  uint64_t wall_us() const override;
  uint64_t monotonic_us() const override;
  void with_services(absl::FunctionRef<void(redis::NodeServices&)> use) override {
    server_state_.node->with_services(use);
  }
  std::function<void()> make_waker() override;
  uint64_t random() override { return split_mix(server_state_.random_state); }
  UserId user() const override { return login_.user(); }
  std::optional<ClientError> log_in(const Credentials& credentials) override;
  void log_out() override { login_.log_out(); }
  ClientError reject_unauthenticated(std::string_view command) override {
    return login_.reject_unauthenticated(std::string(command));
  }
  std::optional<ClientError> authorize(Permission permission, std::string_view bucket,
                                       std::string_view command) override {
    return login_.authorize(permission, std::string(command), bucket);
  }
  void audit_reply(const std::string& bucket, ClientReply* reply) override {
    login_.audit_reply(login_.user(), reply->operation, bucket, reply);
  }
  redis::ServerInfo server_info() const override {
    return server_state_.node->server_info(activity(), configuration().ring_size);
  }
  void update_client_list(const redis::ClientInfo& client) override {
    activity().set_client_name(record_, client.name);
    if (!is_closed_) server_state_.node->update_client_list(client);
  }
  std::vector<redis::ClientInfo> clients() const override;
  bool close_client(uint64_t id) override { return activity().close_client(id); }
  std::vector<redis::SlowRequest> slow_log() const override;
  void reset_slow_log() override { activity().reset_slow_log(); }
  std::map<std::string, std::string> parameters() const override;
  void set_slow_threshold_us(uint64_t threshold_us) override;

  // Calls `work` with the time by which it should return, and charges it to the turn. If the turn's
  // budget is spent, resumes the connection later instead.
  void run_slice(absl::FunctionRef<void(uint64_t end_us)> work);
  void start_commands(uint64_t end_us);
  void send_messages();
  bool parse_next();
  bool awaits_key_counts();
  bool awaits_scripts() const;
  uint32_t number_of(uint32_t command_id) const;
  void start_command();
  void record_key(const redis::Command& command, std::string_view key, RedisCommand& pending);
  uint32_t push_command(const redis::Command* command, size_t bytes);
  void record_reply(const RedisCommand& pending, std::string_view reply);
  void record_error(const redis::Command* command, std::string_view error);
  void record_unsupported(const redis::Command* command, std::string_view error);
  void fail_and_close(std::string_view error);
  bool is_backlogged() const;
  void update_held_bytes();

  SharedRedisState& server_state_;  // *shared_, downcast
  redis::RequestParser parser_;
  redis::Session session_;
  // The parser holds a complete command that cannot start yet. The command points into `in_`, so
  // that buffer must not change meanwhile.
  bool has_parsed_command_ = false;
  bool awaits_turn_ = false;
  size_t scripts_in_flight_ = 0;
  uint64_t last_slice_us_ = 0;
  enum class KeyCounts : uint8_t { kNotRequested, kRequested, kAvailable };
  KeyCounts key_counts_ = KeyCounts::kNotRequested;  // for that command, if it is INFO
  RequestTiming job_timing_;  // of the slowest request of the jobs since one last finished
  // The first key of the queued transaction, for the slow log. It is nullopt if the transaction may
  // select another database, because only the readers of a key's database may see the key.
  std::optional<std::string> transaction_key_;
  // A connection that closes after a health check, without having used a database, is a probe.
  bool has_checked_health_ = false;
  bool has_used_database_ = false;
};

}  // namespace vordb
