#include "sim/world/redis_load.h"

#include <algorithm>
#include <span>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "core/api/redis_database.h"
#include "core/env/knobs.h"

namespace vordb::sim {

namespace {

constexpr size_t kStrictDatabase = 2;
// Short-lived tallies give many checks, and an unknown outcome weakens only one of them.
constexpr uint64_t kTallyUpdates = 24;
constexpr uint32_t kRedisDisconnectPerMillion = 100'000;
constexpr size_t kLargeSetMembers = 1100;  // more than one request can hold

// In a command, `#` stands for a random digit, `@` for the main key, `?` for a random key, and `&`
// for a key that is only ever a set, possibly a large one. `*` stands for that many members.
// These have the same replies at any time.
constexpr const char* kTimelessCommands[] = {"GET @",
                                             "SET @ #",
                                             "SET @ v# GET",
                                             "SET @ # NX",
                                             "SET @ # KEEPTTL",
                                             "APPEND @ #",
                                             "INCRBY @ #",
                                             "INCRBY @ -1",
                                             "GETDEL @",
                                             "DEL @",
                                             "DEL @",
                                             "TYPE @",
                                             "EXPIREAT @ 999999999#",
                                             "EXPIREAT @ 1",
                                             "PERSIST @",
                                             "EXPIRETIME @",
                                             "SADD @ m# m# m#",
                                             "SADD @ m# m#",
                                             "SREM @ m# m#",
                                             "SCARD @",
                                             "SISMEMBER @ m#",
                                             "SMISMEMBER @ m# m#",
                                             "SMEMBERS @",
                                             "HSET @ f# # f# v",
                                             "HSET @ f# # f# # f# # f# #",
                                             "HINCRBY @ f# #",
                                             "HINCRBY @ f# 1",
                                             "HDEL @ f# f#",
                                             "HDEL @ f# f# f# f#",
                                             "HGET @ f#",
                                             "HMGET @ f# f#",
                                             "HLEN @",
                                             "HGETALL @",
                                             "HGETALL @;DEL @",
                                             "SMEMBERS @;DEL @;SADD @ m#",
                                             "DEL ? ?",
                                             "EXISTS ? ? ?",
                                             "MGET ? ?",
                                             "MSET ? # ? #",
                                             "MSETNX ? # ? #",
                                             "MSET @ #",
                                             "ECHO #"};
// A transaction on one key cannot contain these.
constexpr const char* kSetCommands[] = {"SINTER ? ?", "SUNION ? ? ?", "SDIFF ? ?", "SINTER @ &"};
// The size of a large set is approximate, so they do not ask for it.
constexpr const char* kLargeSetCommands[] = {"SADD & *;SMEMBERS &", "SADD & *;DEL &;SMEMBERS &",
                                             "SREM & *;SMEMBERS &", "DEL &;SADD & m#;SMEMBERS &",
                                             "SMISMEMBER & *"};
constexpr const char* kUncheckedCommands[] = {
    "PEXPIRE @ 1#0",   "PEXPIRE @ 1#00",  "SET @ # PX 1#0",    "SET @ # PX 1#00",
    "SPOP @ #",        "SRANDMEMBER @ #", "HSCAN @ 0 COUNT 2", "INCR @;PEXPIRE @ 1#00",
    "HRANDFIELD @ -#", "SCAN 0 COUNT 2",  "RANDOMKEY"};

const char* pick_command(const ChoiceStream& choices, std::span<const char* const> commands) {
  return commands[choices.below(Decision::kOperation, commands.size())];
}

// Returns a few commands and transactions, with placeholders.
std::string random_pipeline(const ChoiceStream& choices, bool is_checked) {
  std::string text;
  const auto add_commands = [&](uint64_t count) {
    for (; count > 0; --count) {
      const bool is_timeless = is_checked || choices.below(Decision::kOperation, 4) != 0;
      absl::StrAppend(&text,
                      is_timeless ? pick_command(choices, kTimelessCommands)
                                  : pick_command(choices, kUncheckedCommands),
                      ";");
    }
  };
  for (uint64_t left = 1 + choices.below(Decision::kRedisCommandCount, 3); left > 0; --left) {
    const uint64_t kind = choices.below(Decision::kOperation, 16);
    if (kind < 11) {
      add_commands(1);
    } else if (kind == 11) {
      absl::StrAppend(&text, pick_command(choices, kSetCommands), ";");
    } else {
      text += "MULTI;";
      add_commands(1 + choices.below(Decision::kRedisCommandCount, 4));
      text += kind == 12 && left == 1 ? "DISCARD;" : "EXEC;";
    }
  }
  return text;
}

// Replaces the placeholders. The names of the keys start with `prefix`.
std::vector<RedisCommand> fill_placeholders(const std::string& text, const std::string& prefix,
                                            const ChoiceStream& choices) {
  const auto random_key = [&] { return prefix + char('a' + choices.below(Decision::kKey, 3)); };
  const std::string main_key = random_key();
  std::string filled;
  for (const char c : text) {
    if (c == '#') {
      filled += char('0' + choices.below(Decision::kElement, 6));
    } else if (c == '@' || c == '?' || c == '&') {
      filled += c == '@' ? main_key : c == '?' ? random_key() : prefix + "large";
    } else if (c == '*') {
      const uint64_t first = choices.below(Decision::kElement, kLargeSetMembers);
      for (size_t i = 0; i < kLargeSetMembers; ++i) absl::StrAppend(&filled, " m", first + i);
    } else {
      filled += c;
    }
  }
  return split_redis_commands(filled);
}

}  // namespace

RedisLoad::RedisLoad(const Scenario& scenario)
    : scenario_(scenario),
      first_connection_(scenario.workload.clients + scenario.open_loop.connections),
      clients_(scenario.redis.clients) {}

// The databases are eventual, session, consistent and eventual.
BucketConfig RedisLoad::config_of(size_t database) const {
  const Consistency& level = kConsistencyLevels[database % kCheckedDatabases];
  const uint8_t replicas = scenario_.node.replication_n;
  const uint8_t limit = uint8_t(std::min<uint32_t>(replicas, scenario_.nodes.min_serving));
  return {redis::database_name(int(database)),
          BucketType::kRedis,
          0,
          replicas,
          std::min(level.write_quorum, limit),
          std::min(level.read_quorum, limit)};
}

bool RedisLoad::is_idle() const {
  return unaudited_tallies_.empty() &&
         std::none_of(clients_.begin(), clients_.end(),
                      [](const Client& client) { return client.connection.has_value(); });
}

void RedisLoad::step(FaultHost& host, Chooser& chooser, bool is_loading, Findings& findings) {
  const std::vector<uint32_t> machines = host.machines_in_service();
  for (const uint32_t machine : machines) {
    max_transaction_members_ =
        std::min(max_transaction_members_, host.machine(machine).knobs().max_step_entries);
  }
  // A drain that has just started. The next idle client updates its key through the same node,
  // because a transaction that is not atomic loses only such updates.
  const Connection* drain = nullptr;
  for (uint32_t index = 0; index < clients_.size(); ++index) {
    Client& client = clients_[index];
    if (client.connection) {
      const SimNode& node = host.machine(client.connection->node);
      if (node.is_up() && node.start_id() == client.connection->start_id) continue;
      end_connection(client, true, findings);
    }
    const ChoiceStream choices = chooser.stream(StreamKind::kRedis, index);
    const bool audits = !unaudited_tallies_.empty();
    if (!audits && !drain &&
        !(is_loading &&
          choices.chance(Decision::kSendRedisRequest, scenario_.redis.activity_per_million)))
      continue;
    SimNode& node = host.machine(drain ? drain->node
                                       : machines[choices.below(Decision::kNode, machines.size())]);
    if (!node.is_up() || !host.accepts_clients(node.number())) continue;
    if (audits) {
      const size_t tally = unaudited_tallies_.back();
      unaudited_tallies_.pop_back();
      client.connection = {Action::kAudit, tallies_[tally].database, tally,
                           split_redis_commands(tallies_[tally].oracle.audit())};
    } else {
      client.connection =
          drain ? plan_updates(choices, drain->tally) : plan_connection(choices, index);
    }
    // A database reads as empty on a node that has not learned of its creation yet.
    const std::string name = redis::database_name(int(client.connection->database));
    if (client.connection->action == Action::kPrivate &&
        !node.configuration_for(first_connection_ + index)->bucket(name))
      client.connection->commands.clear();
    connect(node, index, choices);
    if (client.connection->requests_in_flight == 0) end_connection(client, false, findings);
    const bool is_draining = client.connection && client.connection->action == Action::kDrain;
    drain = is_draining ? &*client.connection : nullptr;
  }
}

RedisLoad::Connection RedisLoad::plan_connection(const ChoiceStream& choices, uint32_t client) {
  const size_t database = choices.below(Decision::kBucket, kCheckedDatabases + 1);
  const bool is_checked = database < kCheckedDatabases;
  if (is_checked && !is_created_[database]) return {Action::kCreate, database};
  const uint64_t kind = choices.below(Decision::kKey, 6);
  if (is_checked && kind >= (database == kStrictDatabase ? 4 : 2))
    return plan_tally(choices, database);
  const BucketConfig config = config_of(database);
  const bool is_sequential = config.write_quorum + config.read_quorum > config.replication_n ||
                             scenario_.nodes.count + scenario_.nodes.spare_count == 1;
  const bool is_private = database == kStrictDatabase && is_sequential && kind > 0;
  std::string text = random_pipeline(choices, is_private);
  if (is_private && choices.chance(Decision::kUseLargeKey, scenario_.redis.large_key_per_million))
    text += pick_command(choices, kLargeSetCommands);
  if (!is_checked && choices.chance(Decision::kFlushDatabase, 10'000)) text += "FLUSHDB";
  const std::string prefix =
      is_private ? absl::StrCat("private", client, ".", clients_[client].generation) : "shared";
  return {is_private ? Action::kPrivate : Action::kShared, database, 0,
          fill_placeholders(text, prefix, choices)};
}

RedisLoad::Connection RedisLoad::plan_tally(const ChoiceStream& choices, size_t database) {
  const size_t kind = choices.below(Decision::kOperation, RedisTally::kKinds);
  std::optional<size_t>& open = open_tallies_[database * RedisTally::kKinds + kind];
  if (!open || tallies_[*open].oracle.update_count() >= kTallyUpdates) {
    open = tallies_.size();
    tallies_.push_back({database, {absl::StrCat("tally", *open), RedisTally::Kind(kind)}});
  }
  const RedisTally& tally = tallies_[*open].oracle;
  if (tally.kind() == RedisTally::Kind::kDrained && choices.below(Decision::kOperation, 4) == 0)
    return {Action::kDrain, database, *open, split_redis_commands(tally.drain())};
  return plan_updates(choices, *open);
}

RedisLoad::Connection RedisLoad::plan_updates(const ChoiceStream& choices, size_t tally) {
  std::string text;
  for (uint64_t left = 1 + choices.below(Decision::kRedisCommandCount, 3); left > 0; --left)
    text += tallies_[tally].oracle.next_update(int64_t(choices.below(Decision::kAmount, 9)) - 3);
  return {Action::kTally, tallies_[tally].database, tally, split_redis_commands(text)};
}

void RedisLoad::begin_audit() {
  for (size_t tally = 0; tally < tallies_.size(); ++tally) unaudited_tallies_.push_back(tally);
}

void RedisLoad::connect(SimNode& node, uint32_t client, const ChoiceStream& choices) {
  Connection& connection = *clients_[client].connection;
  connection.node = node.number();
  connection.start_id = node.start_id();
  if (connection.action == Action::kCreate) {
    ClientRequest request;
    request.operation = Operation::kCreateBucket;
    request.config = config_of(connection.database);
    connection.requests_in_flight = 1;
    return node.submit_redis_request(first_connection_ + client, 0, std::move(request));
  }
  std::string input;
  for (const RedisCommand& command : connection.commands) input += to_resp(command);
  // The checks need the replies to audits and drains.
  if (connection.action != Action::kAudit && connection.action != Action::kDrain &&
      !input.empty() && choices.chance(Decision::kDisconnect, kRedisDisconnectPerMillion)) {
    connection.replies_until_disconnect = choices.below(Decision::kDisconnectDelay, 4);
    const size_t received = std::min<size_t>(
        input.size(), choices.below(Decision::kRedisReceivedBytes, 4 * input.size()));
    for (size_t bytes = input.size(); bytes > received; connection.commands.pop_back())
      bytes -= to_resp(connection.commands.back()).size();
    input.resize(received);
  }
  connection.session.emplace(redis::database_name(int(connection.database)), std::move(input),
                             choices.below(Decision::kElement, UINT32_MAX));
  run_session(node, client, {});
}

void RedisLoad::run_session(SimNode& node, uint32_t client, SimRedisSession::Event event) {
  Connection& connection = *clients_[client].connection;
  event.configuration = node.configuration_for(first_connection_ + client);
  event.is_disconnected = connection.replies_until_disconnect == 0;
  for (auto& [tag, request] : connection.session->handle(std::move(event))) {
    ++connection.requests_in_flight;
    node.submit_redis_request(first_connection_ + client, tag, std::move(request));
  }
}

void RedisLoad::record_reply(FaultHost& host, uint32_t connection_number, uint32_t tag,
                             const ClientReply& reply, Findings& findings) {
  const uint32_t client = connection_number - first_connection_;
  Connection& connection = *clients_[client].connection;
  const bool has_failed = reply.kind == ClientReply::Kind::kError;
  connection.has_failed_request |= has_failed;
  --connection.requests_in_flight;
  if (connection.replies_until_disconnect > 0) --*connection.replies_until_disconnect;
  if (connection.action == Action::kCreate) {
    is_created_[connection.database] |= !has_failed || reply.error.code == ErrorCode::kBucketExists;
  } else {
    run_session(host.machine(connection.node), client, {nullptr, false, tag, reply});
  }
  if (connection.requests_in_flight == 0) end_connection(clients_[client], false, findings);
}

void RedisLoad::end_connection(Client& client, bool has_crashed, Findings& findings) {
  Connection& connection = *client.connection;
  RedisExchange exchange{std::move(connection.commands), {}, false};
  if (connection.replies_until_disconnect) {
    exchange.has_run_unobserved = !has_crashed && !connection.has_failed_request;
  } else if (!has_crashed && connection.session) {
    const auto& replies = connection.session->replies();
    for (size_t i = 0; i < exchange.commands.size(); ++i) {
      const std::string encoded = i < replies.size() ? replies[i].value_or("") : "";
      const std::optional<RedisValue> reply = RedisValue::parse(encoded);
      exchange.replies.push_back(reply.value_or(RedisValue{'-', "UNCERTAIN"}));
      if (reply) continue;
      findings.record_violation(Property::kExactlyOneResponse,
                                absl::StrCat("the Redis command ", exchange.commands[i][0],
                                             " got the reply \"", absl::CEscape(encoded), "\""));
    }
  }
  if (connection.action == Action::kTally || connection.action == Action::kDrain) {
    tallies_[connection.tally].oracle.record(exchange, connection.may_be_lost);
  } else if (connection.action == Action::kAudit) {
    if (!tallies_[connection.tally].oracle.check(exchange, findings))
      unaudited_tallies_.push_back(connection.tally);
  } else if (connection.action == Action::kPrivate &&
             (connection.may_be_lost ||
              !check_private_keys(exchange, max_transaction_members_, client.model, findings))) {
    ++client.generation;
    client.model = {};
  }
  client.connection.reset();
}

void RedisLoad::record_disk_loss() {
  for (Tally& tally : tallies_) {
    if (config_of(tally.database).write_quorum == 1) tally.oracle.record_disk_loss();
  }
  for (Client& client : clients_) {
    if (client.connection && config_of(client.connection->database).write_quorum == 1)
      client.connection->may_be_lost = true;
  }
}

}  // namespace vordb::sim
