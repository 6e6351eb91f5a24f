#include "sim/workload/loads/job_queue_load.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "core/api/redis_database.h"
#include "core/cluster/config/ring.h"
#include "core/types/redis/data/key_layout.h"
#include "sim/checkers/redis_oracle.h"
#include "sim/workload/loads/bucket_change_load.h"
#include "sim/workload/loads/subscribers.h"

namespace vordb::sim {

namespace {

constexpr uint32_t kFirstQueueClient = 3 << 20;
constexpr uint32_t kFirstCounter = 2;
constexpr uint32_t kFirstWorker = 4;
constexpr auto& kQueues = JobQueueOracle::kQueues;
constexpr size_t kSortedQueue = kQueues.size() - 1;
// Workers renew their waiters every second, so only the first limit detects a lost wake-up.
constexpr uint64_t kMaxCalmWaitUs = 400'000;
constexpr uint64_t kMaxQuietWaitUs = 3'000'000;
constexpr uint64_t kMinTimeForJobUs = 200'000;
// After the load, producers push jobs for at most this long to release the blocked workers.
constexpr uint64_t kMaxReleaseUs = 15'000'000;

// Whether requests are fast and are never rejected until the first fault or step.
bool begins_calm(Scenario scenario) {
  scenario.faults.every_ms = {};
  scenario.timeline.clear();
  const CpuCost& cost = scenario.cost;
  return has_only_planned_changes(scenario) && !changes_quorums(scenario) &&
         scenario.sites.links.empty() &&
         cost.event_us + cost.message_us + cost.script_step_us == 0 &&
         scenario.node.max_requests_in_flight == NodeOptions().max_requests_in_flight &&
         scenario.node.max_bytes_in_flight == NodeOptions().max_bytes_in_flight;
}

bool has_error_reply(const std::vector<RedisValue>& replies) {
  return std::ranges::contains(replies, '-', &RedisValue::type);
}

std::string job_data_key(size_t id) { return absl::StrCat("job:", id); }

}  // namespace

JobQueueLoad::JobQueueLoad(const Scenario& scenario, FaultHost& host, Chooser& chooser,
                           Findings& findings, const uint64_t& now_us)
    : scenario_(scenario),
      host_(host),
      chooser_(chooser),
      findings_(findings),
      now_us_(now_us),
      clients_(scenario.redis.job_workers == 0 ? 0 : kFirstWorker + scenario.redis.job_workers),
      is_prompt_(!clients_.empty() && begins_calm(scenario)),
      calm_until_us_(is_prompt_ ? UINT64_MAX : 0) {}

void JobQueueLoad::start() {
  if (clients_.empty()) return;
  database_ = int(chooser_.stream(StreamKind::kJobQueue).below(Decision::kBucket, 3));
  // The oracle needs fixed quorums, and these runs are the ones that test fenced databases most.
  if (changes_quorums(scenario_)) database_ = 2;
  for (const ScriptedStep& step : scenario_.timeline) {
    if (!step.follows_previous || &step == scenario_.timeline.data())
      calm_until_us_ = std::min(calm_until_us_, now_us_ + 1000 * step.at_ms);
  }
}

uint64_t JobQueueLoad::hash_of(const std::string& key) const {
  return cluster::ring_hash(bucket_id_, redis::stored_key(key));
}

void JobQueueLoad::record_key_loss(const StoredKey& key, KeyLoss loss) {
  if (key.bucket != redis::database_name(database_)) return;
  unordered_keys_.insert(cluster::ring_hash(bucket_id_, key.key));
  for (size_t queue = 0; queue < kQueues.size(); ++queue) {
    if (key.key != redis::stored_key(kQueues[queue])) continue;
    oracle_.record_disk_loss(queue);
    is_excused_ |= loss == KeyLoss::kDamaged || loss == KeyLoss::kUnknown;
  }
}

bool JobQueueLoad::is_idle() const {
  return audit_attempts_ == 0 &&
         std::ranges::none_of(clients_, [](const Client& client) { return bool(client.socket); });
}

void JobQueueLoad::step(bool is_loading, bool is_quiet) {
  if (clients_.empty()) return;
  ++steps_;
  if (is_loading) last_loading_us_ = now_us_;
  if (is_loading || !is_quiet) last_unquiet_us_ = now_us_;
  if (is_excused_) audit_attempts_ = 0;
  const std::vector<uint32_t> machines = host_.machines_in_service();
  for (uint32_t index = 0; index < clients_.size(); ++index) {
    Client& client = clients_[index];
    if (client.socket &&
        (is_excused_ || host_.machine(client.machine).start_id() != client.start_id ||
         !std::ranges::contains(machines, client.machine))) {
      client.may_have_run = true;
      disconnect(client);
    }
    if (!is_excused_) act(index, is_loading);
  }
  // No earlier pop with an unknown outcome can have taken a job that was pushed in the quiet time.
  for (size_t id = 0; is_quiet && id < oracle_.jobs().size(); ++id) {
    const JobQueueOracle::Job& job = oracle_.jobs()[id];
    if (!job.is_popped && job.acknowledged_us > last_unquiet_us_ && job.acknowledged_us < now_us_)
      check_blocked_workers(id, job.acknowledged_us, kMaxQuietWaitUs);
  }
}

void JobQueueLoad::act(uint32_t index, bool is_loading) {
  Client& client = clients_[index];
  const ChoiceStream choices = chooser_.stream(StreamKind::kJobQueue, index + 1);
  if (!client.pop.queues.empty() && (is_loading ? choices.chance(Decision::kDisconnect, 500)
                                                : now_us_ > last_loading_us_ + kMaxReleaseUs)) {
    client.may_have_run = true;
    return disconnect(client);
  }
  if (client.then) return;
  const auto blocked =
      std::ranges::find_if(clients_, [](const Client& each) { return !each.pop.queues.empty(); });
  if (!is_loading && (index != 0 || (blocked == clients_.end() && audit_attempts_ == 0)))
    return disconnect(client);
  // After the load, attempts are rare, because each may fail at once.
  if (!is_loading && steps_ % 10 != 0) return;
  if (!client.socket) return connect(index, choices);
  if (audit_attempts_ != 0) return audit(client);
  if (!is_loading) return produce(client, blocked->pop.queues[0], choices);
  if (choices.chance(Decision::kDisconnect, 10'000)) return disconnect(client);
  if (index >= kFirstWorker) return pop(client, choices);
  // The counters begin in the same step, so that their transactions overlap.
  if (index >= kFirstCounter) return steps_ % 50 == 0 ? increment(client) : void();
  if (choices.chance(Decision::kOperation, scenario_.redis.activity_per_million / 2))
    produce(client, choices.below(Decision::kKey, kQueues.size()), choices);
}

// Waits for the other Redis clients to create the database, because they choose its quorums.
void JobQueueLoad::connect(uint32_t index, const ChoiceStream& choices) {
  const std::vector<uint32_t> machines = host_.machines_in_service();
  SimNode& node = host_.machine(machines[choices.below(Decision::kNode, machines.size())]);
  if (node.number() % scenario_.workload.sites != scenario_.redis.site || !node.is_up() ||
      !host_.accepts_clients(node.number()))
    return;
  const auto configuration = node.configuration_for(kFirstQueueClient + index);
  const Bucket* bucket = configuration->bucket(redis::database_name(database_));
  if (!bucket) return;
  bucket_id_ = bucket->id;
  Client& client = clients_[index];
  client.machine = node.number();
  client.start_id = node.start_id();
  client.socket = node.connect(kFirstQueueClient + index, Protocol::kRedis,
                               {[this, &client](std::string_view bytes) { on_data(client, bytes); },
                                [this, &client](bool) { on_end(client); },
                                [&client](const ClientRequest&) { client.may_have_run = true; }},
                               /*has_lane=*/false);
  if (!client.socket) return;
  std::vector<RedisCommand> setup = redis_login(node);
  setup.push_back({"SELECT", std::to_string(database_)});
  send(client, setup, [](const Replies&) {});
}

void JobQueueLoad::disconnect(Client& client) {
  for (const size_t queue : client.pop.queues)
    oracle_.record_unknown_pop(queue, client.may_have_run ? client.pop.count : 0);
  client = {};
}

// Some workers discard an unread job when any of their connections ends. The connection that has
// carried the job ends later than an idle one, so each connection counts as one of every worker's.
void JobQueueLoad::on_end(Client& client) {
  const SimNode& node = host_.machine(client.machine);
  const uint64_t last_job_us = last_jobs_us_[client.machine];
  if (is_prompt_ && node.is_up() && node.is_stopping() && last_job_us != 0 &&
      now_us_ < last_job_us + kMinTimeForJobUs) {
    findings_.record_violation(
        Property::kRedisJobDelivery,
        absl::StrCat("n", client.machine, " stopped ", (now_us_ - last_job_us) / 1000,
                     " ms after it gave a job to a worker"));
  }
  disconnect(client);
}

void JobQueueLoad::send(Client& client, const std::vector<RedisCommand>& commands,
                        Continuation then) {
  client.expected_replies = commands.size();
  client.then = std::move(then);
  // A node that closes the connection of an idle or slow client may run its commands afterwards.
  client.may_have_run = scenario_.connections.attack_per_million != 0;
  std::string bytes;
  for (const RedisCommand& command : commands) bytes += to_resp(command);
  client.socket->send(bytes);
}

// After an error, the client tries another node.
void JobQueueLoad::on_data(Client& client, std::string_view bytes) {
  client.input += bytes;
  while (auto reply = RedisValue::take(&client.input)) client.replies.push_back(*std::move(reply));
  if (client.replies.size() < client.expected_replies) return;
  const Replies replies = std::exchange(client.replies, {});
  const Continuation then = std::exchange(client.then, nullptr);
  if (then && !is_excused_) then(replies);
  if (has_error_reply(replies)) disconnect(client);
}

// A burst has no data, and builds a backlog that exceeds a small key cache.
void JobQueueLoad::produce(Client& client, size_t queue, const ChoiceStream& choices) {
  const bool is_burst =
      now_us_ == last_loading_us_ && choices.chance(Decision::kUseLargeKey, 2'000);
  const size_t count = is_burst ? choices.between(Decision::kElementCount, 100, 400) : 1;
  const bool is_requeue = choices.chance(Decision::kOperation, 100'000);
  const size_t first = oracle_.jobs().size();
  RedisCommand push = {queue == kSortedQueue ? "ZADD"
                       : is_requeue          ? "RPUSH"
                                             : "LPUSH",
                       kQueues[queue]};
  for (size_t i = 0; i < count; ++i) {
    const size_t id = oracle_.add_job(queue);
    if (queue == kSortedQueue) push.push_back(std::to_string(is_requeue ? 0 : id));
    push.push_back(std::to_string(id));
  }
  std::vector<RedisCommand> commands = {push};
  if (!is_burst) commands.insert(commands.begin(), {"HSET", job_data_key(first), "data", "1"});
  send(client, commands, [this, first, count](const Replies& replies) {
    if (replies.size() == 2 && replies[0].type == ':') oracle_.record_data_write(first);
    for (size_t i = 0; i < count && replies.back().type == ':'; ++i)
      oracle_.record_push(first + i, now_us_);
  });
}

void JobQueueLoad::pop(Client& client, const ChoiceStream& choices) {
  constexpr const char* kTimeouts[] = {"0", "0", "0.02", "0.3"};
  const std::string timeout = kTimeouts[choices.below(Decision::kExpiry, std::size(kTimeouts))];
  const size_t queue = choices.below(Decision::kKey, kQueues.size());
  const uint64_t kind = choices.below(Decision::kOperation, 4);
  const bool is_list = queue != kSortedQueue;
  client.pop = {{queue}, is_list && kind == 0 ? 3u : 1u, now_us_};
  if (is_list && choices.chance(Decision::kHasManyElements, 400'000))
    client.pop.queues.push_back(1 - queue);
  RedisCommand command = {!is_list ? "BZPOPMIN" : kind == 1 ? "BLPOP" : "BRPOP"};
  for (const size_t each : client.pop.queues) command.emplace_back(kQueues[each]);
  if (client.pop.count == 1) {
    command.push_back(timeout);
  } else {
    command[0] = std::to_string(client.pop.queues.size());
    command.insert(command.begin(), {"BLMPOP", timeout});
    command.insert(command.end(), {"RIGHT", "COUNT", std::to_string(client.pop.count)});
  }
  send(client, {command}, [this, &client](const Replies& replies) { on_pop(client, replies[0]); });
}

void JobQueueLoad::on_pop(Client& client, const RedisValue& reply) {
  // The error also ends the connection, which records the pop as unknown.
  if (reply.type == '-' && !is_redis_rejection(reply)) return void(client.may_have_run = true);
  std::optional<size_t> id;
  for (const size_t queue : client.pop.queues) {
    if (reply.items.size() < 2 || reply.items[0].text != kQueues[queue]) continue;
    const RedisValue& popped = reply.items[1];
    for (const RedisValue& element : popped.type == '*' ? popped.items : Replies{popped}) {
      id = oracle_.record_pop(queue, element.text, is_ordered(kQueues[queue]));
      if (id && now_us_ < calm_until_us_)
        check_blocked_workers(*id, oracle_.jobs()[*id].acknowledged_us, kMaxCalmWaitUs);
    }
  }
  client.pop = {};
  if (!id) return;
  last_jobs_us_[client.machine] = now_us_;
  send(client, {{"HGET", job_data_key(*id), "data"}}, [this, id = *id](const Replies& replies) {
    if (!has_error_reply(replies))
      oracle_.record_data_read(id, replies[0].text == "1", is_ordered(job_data_key(id)));
  });
}

// The job has been in its queue from `since_us` until now.
void JobQueueLoad::check_blocked_workers(size_t id, uint64_t since_us, uint64_t limit_us) {
  const size_t queue = oracle_.jobs()[id].queue;
  for (const Client& worker : clients_) {
    if (!std::ranges::contains(worker.pop.queues, queue)) continue;
    const uint64_t waited_us = now_us_ - std::clamp(since_us, worker.pop.sent_us, now_us_);
    findings_.record_check(Property::kRedisWorkersWake, worker.pop.sent_us < since_us);
    if (waited_us <= limit_us) continue;
    findings_.record_violation(
        Property::kRedisWorkersWake,
        absl::StrCat("a worker on n", worker.machine, " was blocked for ", waited_us / 1000,
                     " ms while job ", id, " was in ", kQueues[queue]));
  }
}

// The key changes every two seconds, so that a fallback excuses only a few transactions.
void JobQueueLoad::increment(Client& client) {
  const std::string key = absl::StrCat("jobs:counter", now_us_ / 2'000'000);
  send(client, {{"WATCH", key}, {"GET", key}}, [this, &client, key](const Replies& read) {
    if (has_error_reply(read)) return;
    uint64_t value = 0;
    value = absl::SimpleAtoi(read[1].text, &value) ? value + 1 : 1;
    send(client, {{"MULTI"}, {"SET", key, std::to_string(value)}, {"EXEC"}},
         [this, key, value](const Replies& replies) {
           if (!replies[2].items.empty() && replies[2].items[0].type == '+')
             oracle_.record_increment(key, value, is_ordered(key));
         });
  });
}

void JobQueueLoad::audit(Client& client) {
  std::vector<RedisCommand> commands;
  commands.reserve(kQueues.size());
  for (size_t queue = 0; queue < kQueues.size(); ++queue)
    commands.push_back({queue == kSortedQueue ? "ZRANGE" : "LRANGE", kQueues[queue], "0", "-1"});
  send(client, commands, [this](const Replies& replies) {
    if (has_error_reply(replies)) {
      if (--audit_attempts_ == 0) findings_.record_excuse(Property::kRedisJobDelivery);
      return;
    }
    for (size_t queue = 0; queue < kQueues.size(); ++queue) {
      for (const RedisValue& element : replies[queue].items)
        oracle_.record_pop(queue, element.text, is_ordered(kQueues[queue]));
    }
    oracle_.check_at_end();
    audit_attempts_ = 0;
  });
}

}  // namespace vordb::sim
