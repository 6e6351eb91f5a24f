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
// A contended key has fewer entries. With a lower limit, its commands would take several steps.
constexpr uint64_t kMinStepEntries = 100;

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
    "HRANDFIELD @ -#", "SCAN 0 COUNT 2",  "RANDOMKEY",         "RENAME ? ?",
    "RENAMENX ? ?"};

BroadcastOracle::Process process_of(const SimNode& node) {
  return {node.number(), node.start_id(), node.shards()[0].node()};
}

// Returns an EVAL of one of the scripts that RedisModel knows, with placeholders.
std::string random_script(const ChoiceStream& choices) {
  constexpr const char* kCalls[] = {"GET",          "DEL",        "INCRBY #", "SET # NX",
                                    "SADD m# m#",   "SREM m#",    "SMEMBERS", "HGETALL",
                                    "HINCRBY f# 1", "HDEL f# f#", "HGET f#",  "HSET f# #"};
  const uint64_t kind = choices.below(Decision::kOperation, std::size(kCalls) + 6);
  if (kind < std::size(kCalls))
    return absl::StrCat("EVAL ", RedisModel::kCallScript, " 1 @ ", kCalls[kind]);
  return kind % 2 == 0 ? absl::StrCat("EVAL ", RedisModel::kLockScript, " 1 @ #")
                       : absl::StrCat("EVAL ", RedisModel::kFollowScript, " 1 @ f#");
}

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
    if (kind < 2 && !is_checked) {
      absl::StrAppend(&text, random_script(choices), ";");
    } else if (kind < 10) {
      add_commands(1);
    } else if (kind == 10) {
      add_commands(12);  // enough for the session to batch the writes to the main key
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

// Returns one command or transaction on the key `@`, with placeholders.
std::string random_operation(const ChoiceStream& choices) {
  std::string text;
  const bool is_transaction = choices.below(Decision::kOperation, 8) == 0;
  for (int left = is_transaction ? 2 : 1; left > 0;) {
    const std::string command = choices.below(Decision::kOperation, 5) == 0
                                    ? random_script(choices)
                                    : pick_command(choices, kTimelessCommands);
    if (command.find('@') == std::string_view::npos) continue;
    text.append(text.empty() ? "" : ";").append(command);
    --left;
  }
  return text.find(';') == std::string::npos ? text : "MULTI;" + text + ";EXEC";
}

// Replaces the placeholders. The names of the keys start with `prefix`, except for a given
// `main_key`.
std::vector<RedisCommand> fill_placeholders(const std::string& text, const std::string& prefix,
                                            const ChoiceStream& choices,
                                            std::string main_key = {}) {
  const auto random_key = [&] { return prefix + char('a' + choices.below(Decision::kKey, 3)); };
  if (main_key.empty()) main_key = random_key();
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
      clients_(scenario.redis.clients),
      has_only_planned_changes_(has_only_planned_changes(scenario)) {}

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

std::vector<uint32_t> RedisLoad::ordering_machines(const FaultHost& host) const {
  std::vector<uint32_t> machines = host.machines_in_service();
  std::erase_if(machines, [&](uint32_t machine) { return !is_ordering(machine); });
  return machines;
}

bool RedisLoad::is_idle() const {
  return unaudited_tallies_.empty() &&
         std::none_of(clients_.begin(), clients_.end(),
                      [](const Client& client) { return client.connection.has_value(); });
}

void RedisLoad::step(FaultHost& host, Chooser& chooser, uint64_t now_us, bool is_loading,
                     Findings& findings) {
  now_us_ = now_us;
  for (const uint32_t machine : host.machines_in_service()) {
    max_transaction_members_ =
        std::min(max_transaction_members_, host.machine(machine).knobs().max_step_entries);
  }
  if (max_transaction_members_ < kMinStepEntries) contended_keys_.retire_all(findings);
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
    if (unaudited_tallies_.empty() && !drain &&
        !(is_loading &&
          choices.chance(Decision::kSendRedisRequest, scenario_.redis.activity_per_million)))
      continue;
    begin_connection(host, choices, index, drain);
    if (!client.connection) continue;
    if (client.connection->requests_in_flight == 0) end_connection(client, false, findings);
    const bool is_draining = client.connection && client.connection->action == Action::kDrain;
    drain = is_draining ? &*client.connection : nullptr;
  }
}

// Does nothing if the chosen node accepts no clients.
void RedisLoad::begin_connection(FaultHost& host, const ChoiceStream& choices, uint32_t client,
                                 const Connection* drain) {
  std::optional<Connection>& connection = clients_[client].connection;
  if (const auto resumed = client == 0
                               ? contended_keys_.begin_snapshot(host, ordering_machines(host))
                               : std::nullopt) {
    connection = {Action::kSnapshot, contended_keys_.database(resumed->key), 0,
                  split_redis_commands(contended_keys_.history(resumed->key).snapshot()),
                  resumed->key};
    return connect(host.machine(resumed->machine), client, choices);
  }
  const std::vector<uint32_t> machines = host.machines_in_service();
  SimNode& node =
      host.machine(drain ? drain->node : machines[choices.below(Decision::kNode, machines.size())]);
  if (!node.is_up() || !host.accepts_clients(node.number())) return;
  const auto configuration = node.configuration_for(first_connection_ + client);
  if (!unaudited_tallies_.empty()) {
    const size_t tally = unaudited_tallies_.back();
    unaudited_tallies_.pop_back();
    connection = {Action::kAudit, tallies_[tally].database, tally,
                  split_redis_commands(tallies_[tally].oracle.audit())};
  } else {
    connection = drain
                     ? plan_updates(choices, drain->tally)
                     : plan_connection(choices, client, *configuration, is_ordering(node.number()));
  }
  // A node that has not learned of the database's creation yet does not use its quorums.
  if (connection->action == Action::kPrivate &&
      !configuration->bucket(redis::database_name(int(connection->database))))
    connection->commands.clear();
  connect(node, client, choices);
}

// Often sends the next command at once and through another node, before replication has caught up.
void RedisLoad::continue_contention(FaultHost& host, Chooser& chooser, uint32_t client,
                                    ContendedKeys::KeyId key) {
  const ChoiceStream choices = chooser.stream(StreamKind::kRedis, client);
  if (!contended_keys_.accepts_operation(key) ||
      !choices.chance(Decision::kSendRedisRequest, 600'000))
    return;
  const std::vector<uint32_t> machines = ordering_machines(host);
  SimNode& node = host.machine(machines[choices.below(Decision::kNode, machines.size())]);
  if (!node.is_up() || !host.accepts_clients(node.number())) return;
  clients_[client].connection = plan_contention(choices, key);
  connect(node, client, choices);
}

RedisLoad::Connection RedisLoad::plan_contention(const ChoiceStream& choices,
                                                 ContendedKeys::KeyId key) {
  Connection connection{
      Action::kContended, contended_keys_.database(key), 0,
      fill_placeholders(random_operation(choices), "", choices, contended_keys_.history(key).key()),
      key};
  connection.operation = contended_keys_.begin(key, connection.commands);
  return connection;
}

RedisLoad::Connection RedisLoad::plan_connection(const ChoiceStream& choices, uint32_t client,
                                                 const Configuration& configuration,
                                                 bool is_ordering) {
  const size_t database = choices.below(Decision::kBucket, kCheckedDatabases + 1);
  const bool is_checked = database < kCheckedDatabases;
  if (is_checked && !is_created_[database])
    return {is_ordering ? Action::kCreate : Action::kPublish, database};
  if (!is_checked && choices.below(Decision::kOperation, 2) == 0)
    return {Action::kPublish, database};
  const Bucket* bucket = configuration.bucket(redis::database_name(int(database)));
  if (is_checked && is_ordering && bucket && max_transaction_members_ >= kMinStepEntries &&
      choices.below(Decision::kKey, 4) == 0) {
    return plan_contention(
        choices, contended_keys_.pick(database, *bucket, configuration.ring_size, choices));
  }
  const uint64_t kind = choices.below(Decision::kKey, 6);
  if (is_checked && kind >= (database == kStrictDatabase ? 4 : 2))
    return plan_tally(choices, database, is_ordering);
  const BucketConfig config = config_of(database);
  const bool is_sequential = config.write_quorum + config.read_quorum > config.replication_n ||
                             scenario_.nodes.count + scenario_.nodes.spare_count == 1;
  const bool is_private = database == kStrictDatabase && is_sequential && is_ordering && kind > 0;
  std::string text = random_pipeline(choices, is_private);
  if (is_private && choices.chance(Decision::kUseLargeKey, scenario_.redis.large_key_per_million))
    text += pick_command(choices, kLargeSetCommands);
  if (!is_checked && choices.chance(Decision::kFlushDatabase, 10'000)) text += "FLUSHDB";
  const std::string prefix =
      is_private ? absl::StrCat("private", client, ".", clients_[client].generation) : "shared";
  return {is_private ? Action::kPrivate : Action::kShared, database, 0,
          fill_placeholders(text, prefix, choices)};
}

RedisLoad::Connection RedisLoad::plan_tally(const ChoiceStream& choices, size_t database,
                                            bool is_ordering) {
  const size_t kind = choices.below(Decision::kOperation, RedisTally::kKinds);
  std::optional<size_t>& open = open_tallies_[database * RedisTally::kKinds + kind];
  if (!open || tallies_[*open].oracle.update_count() >= kTallyUpdates) {
    open = tallies_.size();
    tallies_.push_back({database, {absl::StrCat("tally", *open), RedisTally::Kind(kind)}});
  }
  const RedisTally& tally = tallies_[*open].oracle;
  if (tally.kind() == RedisTally::Kind::kDrained && is_ordering &&
      choices.below(Decision::kOperation, 4) == 0)
    return {Action::kDrain, database, *open, split_redis_commands(tally.drain())};
  return plan_updates(choices, *open);
}

RedisLoad::Connection RedisLoad::plan_updates(const ChoiceStream& choices, size_t tally) {
  std::string text;
  for (uint64_t left = 1 + choices.below(Decision::kRedisCommandCount, 3); left > 0; --left)
    text += tallies_[tally].oracle.next_update(int64_t(choices.below(Decision::kAmount, 9)) - 3);
  return {Action::kTally, tallies_[tally].database, tally, split_redis_commands(text)};
}

void RedisLoad::begin_audit(FaultHost& host, Findings& findings) {
  broadcasts_.check_at_end(
      [&](const BroadcastOracle::Process& process) {
        const SimNode& node = host.machine(process.machine);
        return node.is_up() && process_of(node) == process && node.shards()[0].is_ready();
      },
      findings);
  contended_keys_.retire_all(findings);
  for (size_t tally = 0; tally < tallies_.size(); ++tally) unaudited_tallies_.push_back(tally);
}

void RedisLoad::connect(SimNode& node, uint32_t client, const ChoiceStream& choices) {
  Connection& connection = *clients_[client].connection;
  connection.node = node.number();
  connection.start_id = node.start_id();
  if (connection.action == Action::kCreate || connection.action == Action::kPublish) {
    ClientRequest request;
    if (connection.action == Action::kCreate) {
      request.operation = Operation::kCreateBucket;
      request.config = config_of(connection.database);
    } else {
      request.operation = Operation::kRedisBroadcast;
      connection.operation = broadcasts_.begin({process_of(node), client, now_us_});
      request.value = std::to_string(connection.operation);
    }
    connection.requests_in_flight = 1;
    return node.submit_redis_request(first_connection_ + client, 0, std::move(request));
  }
  std::string input;
  for (const RedisCommand& command : connection.commands) input += to_resp(command);
  // The checks of the other actions need their replies.
  const bool may_disconnect = connection.action == Action::kShared ||
                              connection.action == Action::kPrivate ||
                              connection.action == Action::kTally;
  if (may_disconnect && !input.empty() &&
      choices.chance(Decision::kDisconnect, kRedisDisconnectPerMillion)) {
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

void RedisLoad::record_reply(FaultHost& host, Chooser& chooser, uint32_t connection_number,
                             uint32_t tag, const ClientReply& reply, Findings& findings) {
  const uint32_t client = connection_number - first_connection_;
  Connection& connection = *clients_[client].connection;
  const bool has_failed = reply.kind == ClientReply::Kind::kError;
  connection.has_failed_request |= has_failed;
  --connection.requests_in_flight;
  // A flush fails the commands that overlap it, and a node that has left serves nothing.
  const Shard& shard = host.machine(connection.node).shards()[0];
  if (has_only_planned_changes_ && connection.database < kCheckedDatabases &&
      shard.configuration()->is_member(shard.node())) {
    findings.record_check(Property::kRedisNoDisruption, true);
    if (has_failed && reply.error.code == ErrorCode::kUnavailable) {
      findings.record_violation(
          Property::kRedisNoDisruption,
          absl::StrCat("a request through n", connection.node, " failed: ", reply.error.message));
    }
  }
  if (connection.replies_until_disconnect > 0) --*connection.replies_until_disconnect;
  if (connection.action == Action::kCreate) {
    is_created_[connection.database] |= !has_failed || reply.error.code == ErrorCode::kBucketExists;
  } else if (connection.action == Action::kPublish) {
    if (!has_failed) expect_publication(host, connection);
  } else {
    run_session(host.machine(connection.node), client, {nullptr, false, tag, reply});
  }
  if (connection.requests_in_flight != 0) return;
  const bool is_contended =
      connection.action == Action::kContended || connection.action == Action::kSnapshot;
  const ContendedKeys::KeyId key = connection.contended_key;
  end_connection(clients_[client], false, findings);
  if (is_contended) continue_contention(host, chooser, client, key);
}

void RedisLoad::expect_publication(FaultHost& host, const Connection& connection) {
  const std::vector<Shard>& sender = host.machine(connection.node).shards();
  for (const uint32_t machine : host.machines_in_service()) {
    const SimNode& node = host.machine(machine);
    if (machine == connection.node || !node.is_up()) continue;
    const auto knows_receiver = [&](const Shard& shard) {
      return shard.configuration()->cluster_id == node.shards()[0].configuration()->cluster_id &&
             shard.configuration()->is_member(node.shards()[0].node());
    };
    if (std::all_of(sender.begin(), sender.end(), knows_receiver))
      broadcasts_.expect(connection.operation, process_of(node));
  }
}

void RedisLoad::record_broadcast(FaultHost& host, uint32_t machine, const Broadcast& message,
                                 uint64_t now_us, Findings& findings) {
  const BroadcastOracle::Process receiver = process_of(host.machine(machine));
  // The sender's clock may run fast.
  if (message.follows_loss)
    broadcasts_.record_loss(receiver, now_us - std::min(now_us, message.previous_age_us / 10 * 9));
  if (!message.command.empty())
    broadcasts_.record_delivery(std::stoull(message.command), receiver, findings);
}

void RedisLoad::record_fallback(FaultHost& host, uint32_t machine, uint64_t key_hash,
                                uint64_t now_us, Findings& findings) {
  if (has_only_planned_changes_) {
    findings.record_violation(Property::kRedisNoDisruption,
                              absl::StrCat("n", machine, " executed a command as a fallback"));
  }
  contended_keys_.record_fallback(key_hash, host, now_us, findings);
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
  const std::optional<RedisValue> last_reply =
      exchange.replies.empty() ? std::nullopt : std::optional(exchange.replies.back());
  if (connection.action == Action::kContended) {
    contended_keys_.end(connection.contended_key, connection.operation, last_reply, findings);
  } else if (connection.action == Action::kSnapshot) {
    contended_keys_.end_snapshot(connection.contended_key, last_reply);
  } else if (connection.action == Action::kTally || connection.action == Action::kDrain) {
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

void RedisLoad::record_site_loss() {
  for (Tally& tally : tallies_) tally.oracle.record_disk_loss();
}

void RedisLoad::record_disk_loss(Findings& findings) {
  contended_keys_.retire_all(findings);
  for (Tally& tally : tallies_) {
    if (config_of(tally.database).write_quorum == 1) tally.oracle.record_disk_loss();
  }
  for (Client& client : clients_) {
    if (client.connection && config_of(client.connection->database).write_quorum == 1)
      client.connection->may_be_lost = true;
  }
}

}  // namespace vordb::sim
