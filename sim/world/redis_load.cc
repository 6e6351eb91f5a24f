#include "sim/world/redis_load.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "core/api/redis_database.h"
#include "core/redis/commands/program.h"

namespace vordb::sim {

namespace {

constexpr size_t kStrictDatabase = 2;
constexpr uint64_t kMaxTallyMembers = 900;  // so that one request can check them
constexpr uint64_t kModelTimeMs = 1'000'000;

// In a command, `#` stands for a random digit. These have the same replies at any time.
constexpr const char* kTimelessCommands[] = {"GET k",
                                             "SET k #",
                                             "SET k v# GET",
                                             "SET k # NX",
                                             "SET k # KEEPTTL",
                                             "APPEND k #",
                                             "INCRBY k #",
                                             "DECR k",
                                             "GETDEL k",
                                             "DEL k",
                                             "DEL k",
                                             "TYPE k",
                                             "EXPIREAT k 999999999#",
                                             "EXPIREAT k 1",
                                             "PERSIST k",
                                             "EXPIRETIME k",
                                             "SADD k m# m# m#",
                                             "SREM k m# m#",
                                             "SCARD k",
                                             "SISMEMBER k m#",
                                             "SMEMBERS k",
                                             "HSET k f# # f# v",
                                             "HINCRBY k f# #",
                                             "HDEL k f# f#",
                                             "HGET k f#",
                                             "HLEN k",
                                             "HGETALL k",
                                             "INCR k;EXPIREAT k 999999999#;GET k",
                                             "SMEMBERS k;DEL k;SADD k m#"};
constexpr const char* kOtherCommands[] = {
    "PEXPIRE k 1#0",   "PEXPIRE k 1#00",    "SET k # PX 1#0",        "SET k # PX 1#00", "SPOP k #",
    "SRANDMEMBER k #", "HSCAN k 0 COUNT 2", "INCR k;PEXPIRE k 1#00", "HRANDFIELD k -#"};

std::string random_commands(const ChoiceStream& choices, bool is_timeless) {
  const size_t timeless = std::size(kTimelessCommands);
  const size_t index =
      choices.below(Decision::kOperation, timeless + (is_timeless ? 0 : std::size(kOtherCommands)));
  std::string commands =
      index < timeless ? kTimelessCommands[index] : kOtherCommands[index - timeless];
  for (char& c : commands) c = c == '#' ? char('0' + choices.below(Decision::kElement, 6)) : c;
  return commands;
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
                      [](const Client& client) { return client.request.has_value(); });
}

void RedisLoad::step(FaultHost& host, Chooser& chooser, bool is_loading, Findings& findings) {
  const std::vector<uint32_t> machines = host.machines_in_service();
  for (uint32_t index = 0; index < clients_.size(); ++index) {
    Client& client = clients_[index];
    if (client.request) {
      const SimNode& node = host.machine(client.request->node);
      if (node.is_up() && node.start_id() == client.request->start_id) continue;
      end_request(client,
                  ClientReply::from_error({ErrorCode::kUnavailable, Outcome::kUnknown, "", ""}),
                  findings);
    }
    const ChoiceStream choices = chooser.stream(StreamKind::kRedis, index);
    const bool audits = !unaudited_tallies_.empty();
    if (!audits && !(is_loading && choices.chance(Decision::kSendRedisRequest,
                                                  scenario_.redis.activity_per_million)))
      continue;
    SimNode& node = host.machine(machines[choices.below(Decision::kNode, machines.size())]);
    if (!node.is_up() || !host.accepts_clients(node.number())) continue;
    Request request = audits ? audit_request(unaudited_tallies_.back()) : next_request(choices);
    if (audits) unaudited_tallies_.pop_back();
    request.node = node.number();
    request.start_id = node.start_id();
    const bool flushes = request.action == Action::kShared &&
                         request.database == kCheckedDatabases &&
                         choices.chance(Decision::kFlushDatabase, 10'000);
    node.submit_redis_request(first_connection_ + index,
                              to_client_request(request, index, flushes));
    client.request = std::move(request);
  }
}

RedisLoad::Request RedisLoad::next_request(const ChoiceStream& choices) {
  Request request;
  request.database = choices.below(Decision::kBucket, is_created_.size());
  if (!is_created_[request.database]) return request;
  const uint64_t kind = choices.below(Decision::kKey, 6);
  if (request.database < kCheckedDatabases && kind >= 4)
    return tally_request(choices, request.database);
  const BucketConfig config = config_of(request.database);
  const bool is_sequential = config.write_quorum + config.read_quorum > config.replication_n ||
                             scenario_.nodes.count + scenario_.nodes.spare_count == 1;
  const bool is_private = request.database == kStrictDatabase && is_sequential && kind > 0;
  request.action = is_private ? Action::kPrivate : Action::kShared;
  request.amount = int64_t(kind % 2);
  request.commands = random_commands(choices, is_private);
  return request;
}

RedisLoad::Request RedisLoad::tally_request(const ChoiceStream& choices, size_t database) {
  Request request{.action = Action::kTally, .database = database};
  size_t kind = choices.below(Decision::kOperation, kTallyKinds);
  if (tallies_[database * kTallyKinds + size_t(TallyKind::kSet)].sent == kMaxTallyMembers)
    kind %= 2;
  request.tally = database * kTallyKinds + kind;
  const uint64_t number = tallies_[request.tally].sent++;
  request.amount = TallyKind(kind) == TallyKind::kSet
                       ? int64_t(number)
                       : int64_t(choices.below(Decision::kAmount, 9)) - 3;
  constexpr const char* kCommands[] = {"INCRBY k ", "HINCRBY k f ", "SADD k "};
  request.commands = absl::StrCat(kCommands[kind], request.amount);
  return request;
}

void RedisLoad::begin_audit() {
  for (size_t tally = 0; tally < tallies_.size(); ++tally) {
    if (tallies_[tally].sent != 0) unaudited_tallies_.push_back(tally);
  }
}

RedisLoad::Request RedisLoad::audit_request(size_t tally) const {
  Request request{.action = Action::kAudit, .database = tally / kTallyKinds, .tally = tally};
  constexpr const char* kCommands[] = {"GET k", "HGET k f", "SCARD k"};
  request.commands = kCommands[tally % kTallyKinds];
  for (const uint64_t member : tallies_[tally].members)
    absl::StrAppend(&request.commands, ";SISMEMBER k ", member);
  return request;
}

ClientRequest RedisLoad::to_client_request(const Request& request, uint32_t client,
                                           bool flushes) const {
  ClientRequest out;
  out.config = config_of(request.database);
  out.operation = Operation::kCreateBucket;
  if (request.action == Action::kCreate) return out;
  out.bucket = std::exchange(out.config, {}).name;
  out.operation = Operation::kRedisFlush;
  if (flushes) return out;
  const std::string key =
      request.action == Action::kShared ? absl::StrCat("shared", request.amount)
      : request.action == Action::kPrivate
          ? absl::StrCat("private", client, ".", clients_[client].private_key_number)
          : absl::StrCat("tally", request.tally);
  out.key = redis::stored_key(key);
  out.value = encode_inline_commands(absl::StrReplaceAll(request.commands, {{" k", " " + key}}));
  out.operation = redis::Program(out.value).has(redis::Command::kWrites) ? Operation::kRedisWrite
                                                                         : Operation::kRedisRead;
  return out;
}

void RedisLoad::record_reply(uint32_t connection, const ClientReply& reply, Findings& findings) {
  end_request(clients_[connection - first_connection_], reply, findings);
}

void RedisLoad::end_request(Client& client, const ClientReply& reply, Findings& findings) {
  const Request request = *std::exchange(client.request, std::nullopt);
  const bool has_failed = reply.kind == ClientReply::Kind::kError;
  if (request.action == Action::kCreate) {
    is_created_[request.database] |= !has_failed || reply.error.code == ErrorCode::kBucketExists;
  } else if (request.action == Action::kAudit) {
    has_failed ? unaudited_tallies_.push_back(request.tally)
               : check_tally(request, reply.value, findings);
  } else if (has_failed && reply.error.outcome == Outcome::kRejected) {
    return;
  } else if (request.action == Action::kTally) {
    record_tally(request, !has_failed && !request.may_be_lost);
  } else if (request.action == Action::kPrivate && (has_failed || request.may_be_lost)) {
    ++client.private_key_number;
    client.model = {};
  } else if (request.action == Action::kPrivate) {
    const std::string expected =
        client.model.execute(encode_inline_commands(request.commands), kModelTimeMs);
    findings.record_check(Property::kRedisSequential, true);
    if (reply.value == expected) return;
    findings.record_violation(
        Property::kRedisSequential,
        absl::StrCat(request.commands, " on private", &client - clients_.data(), ".",
                     client.private_key_number, " returned \"", absl::CEscape(reply.value),
                     "\" instead of \"", absl::CEscape(expected), "\""));
  }
}

void RedisLoad::record_tally(const Request& request, bool is_certain) {
  Tally& tally = tallies_[request.tally];
  const bool is_set = TallyKind(request.tally % kTallyKinds) == TallyKind::kSet;
  if (is_set && is_certain) tally.members.insert(uint64_t(request.amount));
  if (request.amount < 0) {
    (is_certain ? tally.certain_decrements : tally.possible_decrements) -= request.amount;
  } else {
    (is_certain ? tally.certain_increments : tally.possible_increments) +=
        is_set ? 1 : request.amount;
  }
}

void RedisLoad::record_disk_loss() {
  for (size_t index = 0; index < tallies_.size(); ++index) {
    if (config_of(index / kTallyKinds).write_quorum > 1) continue;
    Tally& tally = tallies_[index];
    tally.possible_increments += std::exchange(tally.certain_increments, 0);
    tally.possible_decrements += std::exchange(tally.certain_decrements, 0);
    tally.members.clear();
  }
  for (Client& client : clients_) {
    if (client.request && config_of(client.request->database).write_quorum == 1)
      client.request->may_be_lost = true;
  }
}

void RedisLoad::check_tally(const Request& request, std::string_view reply,
                            Findings& findings) const {
  const Tally& tally = tallies_[request.tally];
  const int64_t total = reply.starts_with(':')
                            ? redis::take_number(reply)
                            : redis::parse_integer(redis::take_bulk(reply)).value_or(0);
  const int64_t certain = tally.certain_increments - tally.certain_decrements;
  findings.record_check(Property::kRedisNoLostWrites, tally.certain_increments != 0);
  const bool lacks_member = reply.find(":0") != std::string_view::npos;
  if (!lacks_member && total >= certain - tally.possible_decrements &&
      total <= certain + tally.possible_increments)
    return;
  findings.record_violation(
      Property::kRedisNoLostWrites,
      absl::StrCat("key tally", request.tally, " has the total ", total, " instead of ",
                   certain - tally.possible_decrements, " to ", certain + tally.possible_increments,
                   lacks_member ? ", and lacks an acknowledged member" : ""));
}

}  // namespace vordb::sim
