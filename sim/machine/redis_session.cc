#include "sim/machine/redis_session.h"

#include <map>
#include <string_view>

#include "core/redis/session.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

// The counterpart of io::RedisConnection, for the admin user on a node with unlimited memory.
class SimRedisSession::Host final : redis::SessionHost {
 public:
  explicit Host(const History& history)
      : unread_(history.input), random_(history.seed), session_(*this, {}) {
    session_.client.database = history.database;
    for (const Event& event : history.events) handle(event);
  }

  Requests handle(Event event) {
    configuration_ = std::move(event.configuration);
    if (event.is_disconnected) session_.disconnect();
    if (event.reply) session_.complete(event.tag, *std::move(event.reply));
    do {
      session_.resume_jobs();
      start_commands();
    } while (session_.has_ready_jobs());
    return std::exchange(requests_, {});
  }

  std::vector<std::optional<std::string>> replies;

 private:
  void start_commands() {
    for (;;) {
      redis::RequestParser parser;
      if (parser.parse(unread_, SIZE_MAX) != redis::RequestParser::Status::kComplete ||
          !session_.can_start(parser.arguments()))
        return;
      unread_.remove_prefix(parser.consumed_bytes());
      replies.emplace_back();
      session_.start(uint32_t(replies.size() - 1), parser.arguments(), parser.encoded());
    }
  }

  void submit(uint32_t tag, ClientRequest&& request) override {
    requests_.emplace_back(tag, std::move(request));
  }
  void respond(uint32_t command_id, std::string_view reply) override {
    VORDB_ASSERT(!replies[command_id], "a Redis command must get exactly one reply");
    replies[command_id] = reply;
  }
  void end_connection() override { unread_ = {}; }
  bool try_make_room() override { return true; }
  bool is_ready() const override { return configuration_->epoch != 0; }
  const Configuration& configuration() const override { return *configuration_; }
  uint64_t random() override { return random_.next(); }
  void with_services(absl::FunctionRef<void(redis::NodeServices&)> use) override { use(services_); }
  UserId user() const override { return kAdminUser; }

  // The simulated clients send no commands that log in, subscribe or describe the server.
  uint64_t monotonic_us() const override { return 0; }
  std::function<void()> make_waker() override { return {}; }
  uint64_t wall_us() const override { return 0; }
  std::optional<ClientError> log_in(const Credentials&) override { return std::nullopt; }
  void log_out() override {}
  ClientError reject_unauthenticated(std::string_view) override { return {}; }
  std::optional<ClientError> authorize(Permission, std::string_view, std::string_view) override {
    return std::nullopt;
  }
  void audit_reply(const std::string&, ClientReply*) override {}
  redis::ServerInfo server_info() const override { return {}; }
  void update_client_list(const redis::ClientInfo&) override {}
  std::vector<redis::ClientInfo> clients() const override { return {}; }
  bool close_client(uint64_t) override { return false; }
  std::vector<redis::SlowRequest> slow_log() const override { return {}; }
  void reset_slow_log() override {}
  bool fails_health_checks() const override { return false; }
  std::map<std::string, std::string> parameters() const override { return {}; }
  bool set_parameter(const std::string&, std::string_view) override { return false; }

  std::string_view unread_;  // points into the history
  Generator random_;
  std::shared_ptr<const Configuration> configuration_;
  Requests requests_;
  redis::NodeServices services_;
  redis::Session session_;
};

SimRedisSession::SimRedisSession(std::string database, std::string input, uint64_t seed)
    : history_{std::move(database), std::move(input), seed, {}} {}

SimRedisSession::SimRedisSession(const SimRedisSession& other) : history_(other.history_) {}

SimRedisSession& SimRedisSession::operator=(const SimRedisSession& other) {
  if (this == &other) return *this;
  host_.reset();
  history_ = other.history_;
  return *this;
}

SimRedisSession::~SimRedisSession() = default;

SimRedisSession::Host& SimRedisSession::host() {
  if (!host_) host_ = std::make_unique<Host>(history_);
  return *host_;
}

SimRedisSession::Requests SimRedisSession::handle(Event event) {
  Requests requests = host().handle(event);
  history_.events.push_back(std::move(event));
  return requests;
}

const std::vector<std::optional<std::string>>& SimRedisSession::replies() { return host().replies; }

}  // namespace vordb::sim
