#include "sim/workload/loads/redis_load.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "core/api/redis_database.h"
#include "core/cluster/config/ring.h"
#include "core/coordinator/load/admission.h"
#include "core/env/knobs.h"
#include "core/types/redis/data/key_layout.h"
#include "sim/checkers/expected_quorums.h"
#include "sim/workload/loads/bucket_change_load.h"

namespace vordb::sim {

namespace {

constexpr size_t kChangingDatabase = 1;
constexpr size_t kStrictDatabase = 2;
// Short-lived tallies give many checks, and an unknown outcome weakens only one of them.
constexpr uint64_t kTallyUpdates = 24;
constexpr uint32_t kRedisDisconnectPerMillion = 100'000;
constexpr size_t kLargeSetMembers = 1100;  // more than one request can hold
// A contended key has fewer entries. With a lower limit, its commands would take several steps.
constexpr uint64_t kMinStepEntries = 100;

// Sessions are renewed rarely, so that some expire in one site while another renews them.
constexpr size_t kOpenSessions = 8;
// One shared key for each type that the generator can prefer.
constexpr std::string_view kSharedKeyLetters = "abcde";
// A shared key is read through any two nodes, then changed and read within the ordering site.
constexpr uint32_t kSharedAuditReads = 2;
constexpr uint32_t kSharedAuditSteps = 4;

// `&` stands for a large set, and `*` for that many members. Its size is approximate, so the
// commands do not ask for it.
constexpr const char* kLargeSetCommands[] = {"SADD & *;SMEMBERS &", "SADD & *;DEL &;SMEMBERS &",
                                             "SREM & *;SMEMBERS &", "DEL &;SADD & m1;SMEMBERS &",
                                             "SMISMEMBER & *",      "SADD & *;SINTER & &"};

std::vector<RedisCommand> large_set_commands(const ChoiceStream& choices, const std::string& key) {
  const char* text =
      kLargeSetCommands[choices.below(Decision::kOperation, std::size(kLargeSetCommands))];
  const uint64_t first = choices.below(Decision::kElement, kLargeSetMembers);
  std::string members;
  for (size_t i = 0; i < kLargeSetMembers; ++i) absl::StrAppend(&members, " m", first + i);
  return split_redis_commands(absl::StrReplaceAll(text, {{"&", key}, {"*", members}}));
}

// A generated script catches all errors, so it fails only at its time limit, and without effect.
// RENAME consists of scripts. In a transaction on several keys, the other commands still run.
void excuse_slow_scripts(RedisExchange& exchange) {
  const auto is_script = [](const RedisCommand& command) {
    return command[0].starts_with("EVAL") || command[0].starts_with("RENAME");
  };
  const auto has_timed_out = [&](const RedisCommand& command, const RedisValue& reply) {
    return is_script(command) && reply.is_error("ERR") && reply.text != "ERR no such key";
  };
  if (exchange.has_run_unobserved && std::ranges::any_of(exchange.commands, is_script))
    exchange.has_run_unobserved = false;
  size_t multi = 0;
  for (size_t i = 0; i < exchange.replies.size(); ++i) {
    RedisValue& reply = exchange.replies[i];
    if (exchange.commands[i][0] == "MULTI") multi = i;
    if (has_timed_out(exchange.commands[i], reply)) reply.text = "NOREPLICAS";
    for (size_t queued = multi + 1; exchange.commands[i][0] == "EXEC" && queued < i; ++queued) {
      if (!is_script(exchange.commands[queued])) continue;
      if (reply.is_error("EXECABORT")) reply.text = "NOREPLICAS";
      if (!reply.items.empty() &&
          has_timed_out(exchange.commands[queued], reply.items[queued - multi - 1]))
        reply = {'-', "UNCERTAIN"};
    }
  }
}

void append(std::vector<RedisCommand>& commands, const std::vector<RedisCommand>& more) {
  commands.insert(commands.end(), more.begin(), more.end());
}

}  // namespace

RedisLoad::RedisLoad(const Scenario& scenario, FaultHost& host, Chooser& chooser,
                     Findings& findings, RedisCallStats& stats, const uint64_t& now_us)
    : scenario_(scenario),
      host_(host),
      chooser_(chooser),
      findings_(findings),
      stats_(stats),
      clock_us_(now_us),
      first_connection_(scenario.workload.clients +
                        (scenario.open_loop.rate == 0 ? 0 : scenario.open_loop.connections)),
      clients_(scenario.redis.clients),
      has_only_planned_changes_(has_only_planned_changes(scenario) && !changes_quorums(scenario)),
      command_names_(scenario.redis.commands.empty() ? redis_data_commands()
                                                     : scenario.redis.commands) {}

// The databases are eventual, session, consistent and eventual.
BucketConfig RedisLoad::config_of(size_t database) const {
  BucketConfig config{redis::database_name(int(database)), BucketType::kRedis, 0,
                      scenario_.node.replication_n};
  config.set_quorums(kConsistencyLevels[database % kCheckedDatabases].quorums);
  return config;
}

bool RedisLoad::tolerates_restart(const BucketConfig& config) const {
  return expected_quorums(config, scenario_.nodes.min_serving).highest() <
         std::min<uint32_t>(config.replication_n, scenario_.nodes.min_serving);
}

std::vector<uint32_t> RedisLoad::ordering_machines(const FaultHost& host) const {
  std::vector<uint32_t> machines = host.machines_in_service();
  std::erase_if(machines, [&](uint32_t machine) { return !is_ordering(machine); });
  return machines;
}

bool RedisLoad::is_idle() const {
  return unaudited_tallies_.empty() && (!is_auditing_ || unaudited_shared_keys_.empty()) &&
         std::ranges::none_of(clients_, [](const Client& client) {
           return client.connection || client.audited_key;
         });
}

std::optional<PlacementId> RedisLoad::placement_of(uint64_t key_hash) const {
  const auto found = placements_.find(key_hash);
  return found == placements_.end() ? std::nullopt : std::optional(found->second.second);
}

bool RedisLoad::changes_quorums_of(const std::string& bucket) const {
  return changes_quorums(scenario_) && bucket == redis::database_name(kChangingDatabase);
}

// The checks follow the configurations, so the reply is not needed. Its ID is one that the
// BucketChangeLoad ignores.
void RedisLoad::change_quorums(const ChoiceStream& choices) {
  if (!is_created_[kChangingDatabase] || !choices.chance(Decision::kOperation, 2'000)) return;
  const std::vector<uint32_t> machines = host_.machines_in_service();
  SimNode& node = host_.machine(machines[choices.below(Decision::kNode, machines.size())]);
  if (!node.is_up() || !host_.accepts_clients(node.number())) return;
  const BucketConfig level = config_of(choices.below(Decision::kBucket, kCheckedDatabases));
  ClusterChange change{ClusterChange::Kind::kBucket,
                       2 * BucketChangeLoad::kFirstRequestId + now_us_, "", /*accept_loss=*/true};
  change.bucket = {redis::database_name(kChangingDatabase),
                   level.write_quorum,
                   level.read_quorum,
                   {},
                   level.write_share,
                   level.read_share};
  node.change_cluster(change);
}

void RedisLoad::read_clocks(const FaultHost& host) {
  const ClockBounds bounds = host.clock_bounds();
  if (int64_t(bounds.low_ms) < clocks_.low) contended_keys_.record_clock(int64_t(bounds.low_ms));
  clocks_ = {int64_t(bounds.low_ms), int64_t(bounds.high_ms)};
  have_clocks_differed_ |= clocks_.high - clocks_.low > 1;
  for (Client& client : clients_) {
    if (!client.connection) continue;
    RedisTime& time = client.connection->time;
    time = {std::min(time.low, clocks_.low), std::max(time.high, clocks_.high)};
  }
}

RedisCommandGenerator RedisLoad::generator_for(const ChoiceStream& choices,
                                               const std::string& prefix) const {
  std::vector<std::string> keys;
  for (const char letter : prefix == "shared" ? kSharedKeyLetters : "abc")
    keys.push_back(prefix + letter);
  std::string main_key = keys[choices.below(Decision::kKey, keys.size())];
  return {choices, command_names_, scenario_.start_time_ms + now_us_ / 1000, std::move(main_key),
          std::move(keys)};
}

void RedisLoad::step(FaultHost& host, Chooser& chooser, uint64_t now_us, bool is_loading,
                     Findings& findings) {
  now_us_ = now_us;
  read_clocks(host);
  contended_keys_.read_failovers(host, ordering_machines(host), findings);
  if (is_loading && changes_quorums(scenario_))
    change_quorums(chooser.stream(StreamKind::kBucketChange, 1));
  if (!is_auditing_) subscribers_.step(host, chooser, is_loading, findings);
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
      const bool has_crashed = node.start_id() != client.connection->start_id;
      if (!has_crashed &&
          !(client.connection->is_released && client.connection->replies_until_disconnect == 0))
        continue;
      end_connection(client, has_crashed || node.is_stopping(), findings);
    }
    const ChoiceStream choices = chooser.stream(StreamKind::kRedis, index);
    if (is_auditing_ && !client.audited_key && !unaudited_shared_keys_.empty()) {
      client.audited_key = unaudited_shared_keys_.extract(unaudited_shared_keys_.begin()).value();
      client.audit_steps = 0;
    }
    if (unaudited_tallies_.empty() && !client.audited_key && !drain &&
        !(is_loading &&
          choices.chance(Decision::kSendRedisRequest, scenario_.redis.activity_per_million)))
      continue;
    begin_connection(host, choices, index, drain);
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
                  RedisModel::snapshot(contended_keys_.history(resumed->key).key()), resumed->key};
    return connect(host.machine(resumed->machine), client, choices);
  }
  const bool is_auditing = clients_[client].audited_key.has_value();
  const std::vector<uint32_t> machines =
      is_auditing && clients_[client].audit_steps >= kSharedAuditReads ? ordering_machines(host)
                                                                       : host.machines_in_service();
  SimNode& node =
      host.machine(drain ? drain->node : machines[choices.below(Decision::kNode, machines.size())]);
  if (!node.is_up() || !host.accepts_clients(node.number())) return;
  const auto configuration = node.configuration_for(first_connection_ + client);
  if (is_auditing) {
    connection = plan_shared_audit(choices, clients_[client]);
  } else if (!unaudited_tallies_.empty()) {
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
  // Without the database's quorums, a deposed home would acknowledge the command.
  const std::string database = redis::database_name(int(contended_keys_.database(key)));
  if (!node.configuration_for(first_connection_ + client)->bucket(database)) return;
  clients_[client].connection = plan_contention(choices, key);
  connect(node, client, choices);
}

RedisLoad::Connection RedisLoad::plan_contention(const ChoiceStream& choices,
                                                 ContendedKeys::KeyId key) {
  const RedisCommandGenerator generator(choices, command_names_,
                                        scenario_.start_time_ms + now_us_ / 1000,
                                        contended_keys_.history(key).key());
  Connection connection{Action::kContended, contended_keys_.database(key), 0,
                        generator.atomic_commands(), key};
  if (connection.commands.size() > 1) connection.commands = as_transaction(connection.commands);
  connection.operation = contended_keys_.begin(key, connection.commands, clocks_.low);
  return connection;
}

RedisLoad::Connection RedisLoad::plan_connection(const ChoiceStream& choices, uint32_t client,
                                                 const Configuration& configuration,
                                                 bool is_ordering) {
  is_ordering &= !is_order_excused_;
  const size_t database = choices.below(Decision::kBucket, kCheckedDatabases + 1);
  const bool is_checked = database < kCheckedDatabases;
  if (is_checked && !is_created_[database])
    return {is_ordering ? Action::kCreate : Action::kPublish, database};
  if (!is_checked && choices.below(Decision::kOperation, 3) == 0)
    return {Action::kPublish, database};
  const uint64_t flush_every_us = scenario_.redis.flush_every_ms * 1000;
  if (!is_checked && flush_every_us != 0 && !is_flush_uncertain_ &&
      now_us_ > last_flush_us_ + flush_every_us / 2 &&
      choices.chance(Decision::kFlushDatabase, 200'000))
    return plan_flush();
  const Bucket* bucket = configuration.bucket(redis::database_name(int(database)));
  if (is_checked && is_ordering && bucket && max_transaction_members_ >= kMinStepEntries &&
      choices.below(Decision::kKey, 3) == 0) {
    return plan_contention(
        choices, contended_keys_.pick(database, *bucket, configuration.ring_size, choices));
  }
  if (database == kStrictDatabase && is_fenced(bucket) && is_ordering && !is_configuration_lost_ &&
      choices.below(Decision::kKey, 2) == 0)
    return plan_fenced(choices);
  const uint64_t kind = choices.below(Decision::kKey, 6);
  if (kind >= (database == kStrictDatabase ? 4 : 2))
    return plan_tally(choices, database, is_ordering);
  const BucketConfig config = config_of(database);
  const bool is_sequential = config.write_quorum + config.read_quorum > config.replication_n ||
                             scenario_.nodes.count + scenario_.nodes.spare_count == 1;
  const bool is_private = database == kStrictDatabase && is_sequential && is_ordering && kind > 0;
  if (is_private) {
    const std::string prefix = absl::StrCat("private", client, ".", clients_[client].generation);
    std::vector<RedisCommand> commands = generator_for(choices, prefix).pipeline();
    if (choices.chance(Decision::kUseLargeKey, scenario_.redis.large_key_per_million))
      append(commands, large_set_commands(choices, prefix + "large"));
    return {Action::kPrivate, database, 0, std::move(commands)};
  }
  const RedisCommandGenerator generator = generator_for(choices, "shared");
  unaudited_shared_keys_.emplace(database, generator.main_key());
  std::vector<RedisCommand> commands = generator.pipeline();
  // It comes last, because it may select another database.
  if (choices.below(Decision::kOperation, 8) == 0) commands.push_back(generator.keyless_command());
  return {Action::kShared, database, 0, std::move(commands)};
}

RedisLoad::Connection RedisLoad::plan_tally(const ChoiceStream& choices, size_t database,
                                            bool is_ordering) {
  // Replicas disagree most about a key around the time at which it expires.
  const size_t sessions = std::min(2 * kOpenSessions, renewed_tallies_.size());
  for (const size_t session : std::span(renewed_tallies_).last(sessions)) {
    if (tallies_[session].oracle.is_near_expiry(clocks_)) return plan_updates(choices, session);
  }
  const bool is_flushed = database == kCheckedDatabases;
  const size_t kind = choices.below(
      Decision::kOperation, is_flushed ? size_t(RedisTally::Kind::kDrained) : RedisTally::kKinds);
  std::optional<size_t>& open = open_tallies_[database * RedisTally::kKinds + kind];
  const bool is_session = RedisTally::Kind(kind) == RedisTally::Kind::kRenewed;
  if (is_session) {
    const size_t age = choices.below(Decision::kKey, 4 * kOpenSessions);
    open.reset();
    if (age < std::min(kOpenSessions, renewed_tallies_.size()))
      open = renewed_tallies_[renewed_tallies_.size() - 1 - age];
  }
  if (!open || tallies_[*open].oracle.update_count() >= kTallyUpdates ||
      !tallies_[*open].oracle.accepts_update(clocks_)) {
    open = tallies_.size();
    tallies_.push_back({database, {absl::StrCat("tally", *open), RedisTally::Kind(kind)}});
    if (is_session) renewed_tallies_.push_back(*open);
  }
  const RedisTally& tally = tallies_[*open].oracle;
  if (tally.is_drained() && is_ordering && choices.below(Decision::kOperation, 4) == 0)
    return {Action::kDrain, database, *open, split_redis_commands(tally.drain())};
  return plan_updates(choices, *open);
}

RedisLoad::Connection RedisLoad::plan_updates(const ChoiceStream& choices, size_t tally) {
  RedisTally& oracle = tallies_[tally].oracle;
  const uint64_t most = oracle.kind() == RedisTally::Kind::kRenewed ? 1 : 3;
  std::string text;
  for (uint64_t left = 1 + choices.below(Decision::kRedisCommandCount, most); left > 0; --left)
    text += oracle.next_update(int64_t(choices.below(Decision::kAmount, 9)) - 3);
  Connection connection{Action::kTally, tallies_[tally].database, tally,
                        split_redis_commands(text)};
  connection.may_be_lost = connection.database == kCheckedDatabases && is_flush_uncertain_;
  return connection;
}

RedisLoad::Connection RedisLoad::plan_fenced(const ChoiceStream& choices) {
  const size_t slot = choices.below(Decision::kKey, FencedOracle::kSlots);
  Connection connection{Action::kFenced, kStrictDatabase};
  connection.fenced_call =
      fenced_keys_.begin(slot, choices.below(Decision::kOperation, 4), clocks_);
  connection.commands = {connection.fenced_call.command};
  return connection;
}

// A flush may delete the writes that overlap it, but not later ones (C41).
RedisLoad::Connection RedisLoad::plan_flush() {
  last_flush_us_ = now_us_;
  is_flush_uncertain_ = true;
  for (Tally& tally : tallies_) {
    if (tally.database == kCheckedDatabases) tally.oracle.begin_flush();
  }
  for (Client& client : clients_) {
    if (client.connection && client.connection->database == kCheckedDatabases)
      client.connection->may_be_lost = true;
  }
  return {Action::kFlush, kCheckedDatabases, 0, {{"FLUSHDB"}}};
}

void RedisLoad::end_flush(const std::optional<RedisValue>& reply) {
  const bool is_done = reply && reply->type == '+';
  is_flush_uncertain_ = !is_done && !(reply && is_redis_rejection(*reply));
  for (Tally& tally : tallies_) {
    tally.oracle.end_flush(is_done && has_only_planned_changes_ && scenario_.workload.sites == 1);
  }
}

RedisLoad::Connection RedisLoad::plan_shared_audit(const ChoiceStream& choices,
                                                   const Client& client) const {
  const auto& [database, key] = *client.audited_key;
  std::vector<RedisCommand> commands;
  const RedisCommandGenerator generator(choices, command_names_,
                                        scenario_.start_time_ms + now_us_ / 1000, key);
  for (int i = 0; i < 3 && client.audit_steps == kSharedAuditReads; ++i)
    append(commands, generator.atomic_commands());
  if (client.audit_steps != 0)
    append(commands, {{"SCARD", key}, {"HLEN", key}, {"LLEN", key}, {"ZCARD", key}});
  append(commands, RedisModel::snapshot(key));
  return {Action::kSharedAudit, database, 0, std::move(commands)};
}

void RedisLoad::end_shared_audit(Client& client, const RedisExchange& exchange,
                                 Findings& findings) {
  bool is_known = !client.connection->may_be_lost;
  if (is_known && client.audit_steps == 0) {
    const std::optional<RedisModel> state = state_of(exchange);
    is_known = state.has_value();
    client.model = state.value_or(RedisModel());
  } else if (is_known) {
    is_known = check_private_keys(exchange, max_transaction_members_, client.model, findings);
  }
  if (!is_known || ++client.audit_steps == kSharedAuditSteps) client.audited_key.reset();
}

// If clocks differ, a key that one node reports as absent may have yet to expire on another.
std::optional<RedisModel> RedisLoad::state_of(const RedisExchange& snapshot) const {
  if (snapshot.replies.empty()) return std::nullopt;
  const RedisValue& reply = snapshot.replies.back();
  if (have_clocks_differed_ && !reply.items.empty() && reply.items[0].text == "none")
    return std::nullopt;
  return RedisModel::from_snapshot(snapshot.commands[1][1], reply);
}

void RedisLoad::begin_audit(FaultHost& host, bool is_corrupt, Findings& findings) {
  // The other members never accept the messages of a node that serves from a backup.
  if (!is_order_excused_) subscribers_.check_at_end(host, findings);
  contended_keys_.retire_all(findings);
  is_auditing_ = true;
  is_corrupt_ = is_corrupt;
  std::erase_if(unaudited_shared_keys_, [&](const SharedKey& key) {
    return is_corrupt || is_order_excused_ || damaged_shared_keys_.contains(key);
  });
  for (size_t index = 0; index < tallies_.size(); ++index) {
    const Tally& tally = tallies_[index];
    if (tally.is_damaged || (is_configuration_lost_ && tally.database == kCheckedDatabases) ||
        (is_order_excused_ && tally.oracle.is_drained())) {
      findings.record_excuse(Property::kRedisNoLostWrites);
    } else {
      unaudited_tallies_.push_back(index);
    }
  }
}

void RedisLoad::connect(SimNode& node, uint32_t client, const ChoiceStream& choices) {
  Connection& connection = *clients_[client].connection;
  connection.node = node.number();
  connection.start_id = node.start_id();
  connection.time = clocks_;
  if (connection.action == Action::kCreate) {
    ClientRequest request;
    request.operation = Operation::kCreateBucket;
    request.config = config_of(connection.database);
    return node.submit_direct_request(first_connection_ + client, 0, std::move(request));
  }
  connection.socket = node.connect(first_connection_ + client, Protocol::kRedis,
                                   observer_for(client), /*has_lane=*/true);
  if (!connection.socket) return end_connection(clients_[client], /*has_crashed=*/true, findings_);
  if (connection.action == Action::kPublish)
    std::tie(connection.operation, connection.commands.emplace_back()) =
        subscribers_.begin_publication(node, client);
  std::vector<RedisCommand> setup = redis_login(node);
  setup.push_back({"SELECT", std::to_string(connection.database)});
  connection.setup_replies = setup.size();
  std::string input;
  for (const RedisCommand& command : connection.commands) input += to_resp(command);
  // The checks of the other actions need their replies, and a rejected connection runs nothing.
  const bool may_disconnect = connection.action == Action::kShared ||
                              connection.action == Action::kPrivate ||
                              connection.action == Action::kTally;
  if (may_disconnect && !input.empty() &&
      scenario_.connections.max_connections == ConnectionPlan().max_connections &&
      choices.chance(Decision::kDisconnect, kRedisDisconnectPerMillion)) {
    connection.replies_until_disconnect = choices.below(Decision::kDisconnectDelay, 4);
    const size_t received = std::min<size_t>(
        input.size(), choices.below(Decision::kRedisReceivedBytes, 4 * input.size()));
    for (size_t bytes = input.size(); bytes > received; connection.commands.pop_back())
      bytes -= to_resp(connection.commands.back()).size();
    input.resize(received);
  }
  for (size_t i = setup.size(); i-- > 0;) input.insert(0, to_resp(setup[i]));
  connection.output = std::move(input);
  host_.schedule_wakeup(first_connection_ + client, 0);
}

void RedisLoad::on_wakeup(uint32_t client) {
  std::optional<Connection>& connection = clients_[client - first_connection_].connection;
  if (!connection || connection->output.empty()) return;
  connection->call = ++last_call_;
  connection->sent_us = clock_us_;
  trace_redis_call(host_.trace(), clock_us_, client, connection->call, connection->commands,
                   host_.machine(connection->node), "sent");
  connection->socket->send(std::exchange(connection->output, {}));
  if (connection->replies_until_disconnect == 0) connection->socket->close();
}

// A pipeline counts as one call, whose result is its first unavailability or else its last reply.
void RedisLoad::record_calls(const Client& client) {
  const Connection& connection = *client.connection;
  if (connection.call == 0 || connection.commands.empty()) return;
  const SimNode& node = host_.machine(connection.node);
  const std::vector<RedisValue>& replies = connection.replies;
  const auto failed = std::ranges::find_if(replies, [](const RedisValue& reply) {
    return is_redis_rejection(reply) || reply.is_error("UNCERTAIN");
  });
  const RedisValue* const reply = failed != replies.end()                        ? &*failed
                                  : replies.size() == connection.commands.size() ? &replies.back()
                                                                                 : nullptr;
  const char* const failure = connection.replies_until_disconnect ? "abandoned" : "disconnected";
  if (!is_auditing_ && !connection.replies_until_disconnect)
    record_redis_call(stats_, "random", node, connection.sent_us, clock_us_, reply, failure);
  if (!host_.trace().has_observers()) return;
  trace_redis_call(
      host_.trace(), clock_us_, first_connection_ + uint32_t(&client - clients_.data()),
      connection.call, connection.commands, node,
      !reply ? failure
             : (failed == replies.end() ? "ok: " : "") + format_redis_reply({'*', "", replies}));
}

ClientObserver RedisLoad::observer_for(uint32_t client) {
  const auto on_submit = [this, client](const ClientRequest& request) {
    const Connection& connection = *clients_[client].connection;
    const auto configuration =
        host_.machine(connection.node).configuration_for(first_connection_ + client);
    if (connection.action == Action::kContended && request.operation == Operation::kRedisWrite)
      contended_keys_.record_write(connection.contended_key, connection.operation,
                                   configuration->epoch);
    const Bucket* bucket = configuration->bucket(request.bucket);
    if (!bucket || request.key.size() <= redis::stored_key("").size()) return;
    placements_[cluster::ring_hash(bucket->id, request.key)] = {
        bucket->id,
        {bucket->config.replication_n, redis::partition_of(request.key, configuration->ring_size)}};
  };
  const auto on_reply = [this, client](ClientId, const ClientReply& reply) {
    Connection& connection = *clients_[client].connection;
    check_shard_reply(connection, reply);
    if (connection.replies_until_disconnect > 0 && --*connection.replies_until_disconnect == 0)
      connection.socket->close();
  };
  return {[this, client](std::string_view bytes) { on_data(client, bytes); },
          [this, client](bool) { on_end(client); }, on_submit, on_reply,
          [this, client] { clients_[client].connection->is_released = true; }};
}

void RedisLoad::record_creation(uint32_t connection_number, const ClientReply& reply) {
  Client& client = clients_[connection_number - first_connection_];
  check_shard_reply(*client.connection, reply);
  is_created_[client.connection->database] |=
      reply.kind != ClientReply::Kind::kError || reply.error.code == ErrorCode::kBucketExists;
  client.connection.reset();
}

void RedisLoad::check_shard_reply(Connection& connection, const ClientReply& reply) {
  read_clocks(host_);
  const bool has_failed = reply.kind == ClientReply::Kind::kError;
  connection.has_failed_request |= has_failed;
  // A flush fails the commands that overlap it, and a node that has left serves nothing.
  // Between distant nodes, the changes of users and buckets can saturate the configuration log.
  const Shard& shard = host_.machine(connection.node).shards()[0];
  const bool shares_log = connection.action == Action::kCreate &&
                          (scenario_.workload.users != 0 || !scenario_.sites.links.empty());
  if (has_only_planned_changes_ && !shares_log && connection.database < kCheckedDatabases &&
      tolerates_restart(config_of(connection.database)) &&
      shard.configuration()->is_member(shard.node())) {
    findings_.record_check(Property::kRedisNoDisruption, true);
    // Requests that wait for all owners can take up the node's limit on requests in flight, and so
    // can the pipelines of a large backup drill that wait for a small budget of bytes.
    const bool is_crowded_out =
        reply.error.message == coordinator::kOverloadedMessage &&
        (!tolerates_restart(config_of(kStrictDatabase)) ||
         (scenario_.backup_keys > 1'000 &&
          scenario_.node.max_bytes_in_flight < NodeOptions().max_bytes_in_flight) ||
         std::ranges::any_of(scenario_.workload.buckets, [&](const WorkloadBucket& bucket) {
           return !tolerates_restart(bucket.config);
         }));
    if (has_failed && reply.error.code == ErrorCode::kUnavailable && !is_crowded_out) {
      findings_.record_violation(
          Property::kRedisNoDisruption,
          absl::StrCat("a request through n", connection.node, " failed: ", reply.error.message));
    }
  }
}

void RedisLoad::on_data(uint32_t client, std::string_view bytes) {
  read_clocks(host_);
  Connection& connection = *clients_[client].connection;
  connection.input += bytes;
  while (std::optional<RedisValue> reply = RedisValue::take(&connection.input)) {
    if (connection.setup_replies == 0) {
      connection.replies.push_back(*std::move(reply));
    } else if (--connection.setup_replies; reply->type == '-') {
      return on_end(client);
    }
  }
  if (connection.setup_replies != 0 || connection.replies.size() < connection.commands.size())
    return;
  if (connection.replies_until_disconnect) {
    connection.replies_until_disconnect = 0;
    return connection.socket->close();
  }
  if (connection.action == Action::kPublish && connection.replies[0].type == ':')
    subscribers_.on_acknowledged(host_, connection.operation);
  const bool is_contended =
      connection.action == Action::kContended || connection.action == Action::kSnapshot;
  const ContendedKeys::KeyId key = connection.contended_key;
  end_connection(clients_[client], false, findings_);
  if (is_contended) continue_contention(host_, chooser_, client, key);
}

// A node that is stopping reads no further commands.
void RedisLoad::on_end(uint32_t client) {
  const Connection& connection = *clients_[client].connection;
  const SimNode& node = host_.machine(connection.node);
  if (node.start_id() == connection.start_id && !node.is_stopping() &&
      !(connection.replies.empty() && host_.is_flooded())) {
    findings_.record_violation(
        Property::kExactlyOneResponse,
        absl::StrCat("n", connection.node, " rejected or closed a Redis connection after ",
                     connection.replies.size(), " of ", connection.commands.size(), " replies"));
  }
  end_connection(clients_[client], /*has_crashed=*/true, findings_);
}

void RedisLoad::record_fallback(FaultHost& host, uint32_t machine, uint64_t key_hash,
                                uint64_t now_us, uint64_t last_down_us, Findings& findings) {
  // A read that has waited for its quorum falls back shortly before its deadline (H4). A restarted
  // node completes that quorum only after its handshakes with the other sites.
  const bool has_waited = !tolerates_restart(config_of(kStrictDatabase)) &&
                          now_us < last_down_us + 8 * round_trip_us(scenario_) +
                                       1000 * scenario_.node.read_quorum_timeout_ms;
  if (has_only_planned_changes_ && tolerates_restart(config_of(0)) && !has_waited) {
    findings.record_violation(Property::kRedisNoDisruption,
                              absl::StrCat("n", machine, " executed a command as a fallback"));
  }
  const auto key = placements_.find(key_hash);
  if (key != placements_.end() &&
      std::ranges::all_of(host.machine(machine).shards(), [&](const Shard& shard) {
        const auto& opened = shard.configuration()->buckets;
        const auto row = opened.find(key->second.first);
        return row != opened.end() && is_fenced(&row->second) && !row->second.change;
      })) {
    findings.record_violation(
        Property::kFallbacksHaveCause,
        absl::StrCat("n", machine, " executed a fallback in a fenced database"));
  }
  contended_keys_.record_fallback(key_hash, host, now_us, findings);
  for (Client& client : clients_) {
    if (client.audited_key && client.connection) client.connection->may_be_lost = true;
  }
}

void RedisLoad::end_connection(Client& client, bool has_crashed, Findings& findings) {
  record_calls(client);
  Connection& connection = *client.connection;
  RedisExchange exchange{std::move(connection.commands), {}, false, connection.time};
  if (connection.replies_until_disconnect) {
    exchange.has_run_unobserved = !has_crashed && !connection.has_failed_request;
  } else if (!has_crashed) {
    exchange.replies = std::move(connection.replies);
    if (exchange.replies.size() != exchange.commands.size() || !connection.input.empty()) {
      findings.record_violation(
          Property::kExactlyOneResponse,
          "a Redis connection received more replies than it has sent commands");
      exchange.replies.resize(exchange.commands.size());
    }
  }
  if (scenario_.cost.script_step_us != 0) excuse_slow_scripts(exchange);
  const std::optional<RedisValue> last_reply =
      exchange.replies.empty() ? std::nullopt : std::optional(exchange.replies.back());
  if (connection.action == Action::kFenced) {
    fenced_keys_.end(connection.fenced_call, last_reply, connection.time, findings);
  } else if (connection.action == Action::kContended) {
    contended_keys_.read_failovers(host_, ordering_machines(host_), findings);
    contended_keys_.end(connection.contended_key, connection.operation, last_reply, connection.time,
                        findings);
  } else if (connection.action == Action::kSnapshot) {
    contended_keys_.end_snapshot(connection.contended_key, state_of(exchange));
  } else if (connection.action == Action::kFlush) {
    end_flush(last_reply);
  } else if (connection.action == Action::kSharedAudit) {
    end_shared_audit(client, exchange, findings);
  } else if (connection.action == Action::kTally || connection.action == Action::kDrain) {
    tallies_[connection.tally].oracle.record(exchange, connection.may_be_lost);
  } else if (connection.action == Action::kAudit) {
    if (is_corrupt_ &&
        (!last_reply || std::ranges::count(exchange.replies, '-', &RedisValue::type))) {
      findings.record_excuse(Property::kRedisNoLostWrites);
    } else if (!tallies_[connection.tally].oracle.check(exchange, findings)) {
      unaudited_tallies_.push_back(connection.tally);
    }
  } else if (connection.action == Action::kPrivate &&
             (connection.may_be_lost || is_order_excused_ ||
              !check_private_keys(exchange, max_transaction_members_, client.model, findings))) {
    ++client.generation;
    client.model = {};
  }
  client.connection.reset();
}

void RedisLoad::record_key_loss(const StoredKey& key, KeyLoss loss, Findings& findings) {
  const auto is_affected = [&](size_t database, const std::string& name) {
    return key.bucket == redis::database_name(int(database)) && key.key == redis::stored_key(name);
  };
  contended_keys_.retire_if(is_affected, findings);
  fenced_keys_.retire_if([&](const std::string& name) {
    return loss != KeyLoss::kDamaged && is_affected(kStrictDatabase, name);
  });
  for (size_t database = 0; database <= kCheckedDatabases && loss == KeyLoss::kUnknown;
       ++database) {
    for (const char letter : kSharedKeyLetters) {
      const std::string name = std::string("shared") + letter;
      if (is_affected(database, name)) damaged_shared_keys_.emplace(database, name);
    }
  }
  for (size_t index = 0; index < tallies_.size(); ++index) {
    Tally& tally = tallies_[index];
    if (loss == KeyLoss::kInSite && !tally.oracle.is_drained()) continue;
    if (!is_affected(tally.database, tally.oracle.key())) continue;
    tally.oracle.record_disk_loss();
    tally.is_damaged |= loss == KeyLoss::kUnknown;
    for (Client& client : clients_) {
      if (client.connection && client.connection->action != Action::kPrivate &&
          client.connection->tally == index)
        client.connection->may_be_lost = true;
    }
  }
  for (size_t index = 0; index < clients_.size(); ++index) {
    Client& client = clients_[index];
    if (!key.key.contains(absl::StrCat("private", index, ".", client.generation))) continue;
    findings.record_excuse(Property::kRedisSequential);
    if (client.connection && client.connection->action == Action::kPrivate) {
      client.connection->may_be_lost = true;
    } else {
      ++client.generation;
      client.model = {};
    }
  }
}

void RedisLoad::excuse_order(Findings& findings) {
  is_order_excused_ = true;
  contended_keys_.retire_all(findings);
  fenced_keys_.retire_if([](const std::string&) { return true; });
}

void RedisLoad::excuse_configuration() {
  is_configuration_lost_ = true;
  fenced_keys_.retire_if([](const std::string&) { return true; });
}

}  // namespace vordb::sim
