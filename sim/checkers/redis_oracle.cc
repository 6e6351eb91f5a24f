#include "sim/checkers/redis_oracle.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace vordb::sim {

bool is_redis_rejection(const RedisValue& reply) {
  return reply.is_error("NOREPLICAS") || reply.is_error("CLUSTERDOWN") ||
         reply.is_error("LOADING") || reply.is_error("READONLY") || reply.is_error("OOM");
}

namespace {

constexpr size_t kFewMembers = 100;

bool is_redis_failure(const RedisValue& reply) {
  return is_redis_rejection(reply) || reply.is_error("UNCERTAIN") ||
         std::any_of(reply.items.begin(), reply.items.end(), is_redis_failure);
}

bool is_too_large(const RedisValue& reply) {
  return reply.is_error("ERR") &&
         (reply.text.contains("too much data") || reply.text.contains("at most 1,000 members"));
}

// Whether `reply` says that the command had no effect because of the size of a key, and the model
// agrees that the key may have more than `max_members` members.
bool exceeds_size_limit(const RedisCommand& command, const RedisValue& reply, size_t max_members,
                        const RedisModel& model) {
  const bool is_rename = command[0].starts_with("RENAME");
  if (!reply.is_error("EXECABORT") &&
      !((is_rename || command[0].starts_with("EVAL")) && is_too_large(reply)))
    return false;
  return model.transaction_members(command) > max_members ||
         (is_rename && model.transaction_members({command[0], command[2]}) > max_members);
}

// The commands of the transaction that ends at index `exec`, with their results.
RedisExchange transaction_body(const RedisExchange& exchange, size_t exec) {
  const auto end = exchange.commands.begin() + ptrdiff_t(exec);
  auto begin = end;
  while (begin != exchange.commands.begin() && begin[-1][0] != "MULTI") --begin;
  return {.commands = {begin, end}, .replies = exchange.replies[exec].items, .time = exchange.time};
}

// The limits for a script that lists and deletes a key, and for the purge before a change of the
// TTL (R9). In the reply to EXEC, the error takes the place of the command's result.
bool exceeds_step_limit(const RedisValue& reply) {
  return (reply.is_error("ERR") && (reply.text.contains("members in a key that it lists") ||
                                    reply.text.contains("still being removed"))) ||
         std::ranges::any_of(reply.items, exceeds_step_limit);
}

std::string describe_redis_commands(const std::vector<RedisCommand>& commands, size_t count) {
  std::string text;
  for (size_t i = 0; i < count; ++i)
    absl::StrAppend(&text, i == 0 ? "" : "; ", describe_redis_command(commands[i]));
  return text;
}

}  // namespace

bool check_private_keys(const RedisExchange& exchange, size_t max_members, RedisModel& model,
                        Findings& findings) {
  if (exchange.has_run_unobserved) {
    for (const RedisCommand& command : exchange.commands) {
      model.execute(command, exchange.time, nullptr);
      if (model.state_count() > RedisModel::kMaxStates) return false;
    }
    model.discard_transaction();
    return true;
  }
  const RedisModel initial = model;
  for (size_t i = 0; i < exchange.replies.size(); ++i) {
    const RedisValue& actual = exchange.replies[i];
    const RedisCommand& command = exchange.commands[i];
    // A command that is not atomic with the others of its transaction fails alone.
    if (command[0] == "EXEC" && std::ranges::any_of(actual.items, is_too_large)) {
      if (const RedisExchange body = transaction_body(exchange, i);
          body.replies.size() == body.commands.size()) {
        model.discard_transaction();
        if (!check_private_keys(body, max_members, model, findings)) return false;
        continue;
      }
    }
    if (is_redis_rejection(actual) || exceeds_size_limit(command, actual, max_members, model)) {
      model.discard_transaction();
      continue;
    }
    // A knob has lowered these limits to a few members.
    if (max_members < kFewMembers && exceeds_step_limit(actual)) {
      findings.record_excuse(Property::kRedisSequential);
      return false;
    }
    if (is_redis_failure(actual) || model.state_count() > RedisModel::kMaxStates) return false;
    const auto expected = model.execute(command, exchange.time, &actual);
    findings.record_check(Property::kRedisSequential, true);
    if (!expected) continue;
    findings.record_violation(
        Property::kRedisSequential,
        absl::StrCat("the last command of `", describe_redis_commands(exchange.commands, i + 1),
                     "` returned ", actual.describe().substr(0, 500), " instead of ",
                     expected->describe().substr(0, 500), ", at ", exchange.time.low, "+",
                     exchange.time.high - exchange.time.low, " ms, after the state ",
                     initial.describe().substr(0, 1000)));
    return false;
  }
  return exchange.replies.size() == exchange.commands.size();
}

std::string RedisTally::next_update(int64_t amount) {
  const uint64_t number = update_count_++;
  switch (kind_) {
    case Kind::kCounter:
      return absl::StrCat("INCRBY ", key_, " ", amount, ";");
    case Kind::kField:
      return absl::StrCat("HINCRBY ", key_, " f ", amount, ";");
    case Kind::kSet:
      return absl::StrCat("SADD ", key_, " m", number, ";");
    case Kind::kSortedSet:
      return absl::StrCat("ZADD ", key_, " ", amount, " m", number, ";");
    case Kind::kQueue:
      return absl::StrCat("RPUSH ", key_, " m", number, ";");
    case Kind::kRenewed:
      if (number == 0) {
        short_ttl_set_ms_ = RedisTime::kNever;
        short_ttl_ms_ = 500 * (amount + 4);
      }
      return absl::StrCat("MULTI;HSET ", key_, " f", number, " 1;PEXPIRE ", key_, " ",
                          number == 0 ? short_ttl_ms_ : 1'000'000'000, ";EXEC");
    case Kind::kDrained:
      break;
  }
  return absl::StrCat("HINCRBY ", key_, " f", number, " 1;");
}

bool RedisTally::is_near_expiry(RedisTime now) const {
  if (!accepts_update(now)) return false;
  const int64_t age_ms = now.low - short_ttl_set_ms_;
  return age_ms > short_ttl_ms_ ? update_count_ == 2
                                : update_count_ == 1 && age_ms > short_ttl_ms_ / 2;
}

std::string RedisTally::drain() const {
  // A command on another key must not separate those on this one (B4).
  if (kind_ == Kind::kQueue && update_count_ % 2 == 0)
    return absl::StrCat("MULTI;LRANGE ", key_, " 0 0;EXISTS absent;LPOP ", key_, ";EXEC");
  if (kind_ == Kind::kQueue) return absl::StrCat("MULTI;LPOP ", key_, " 3;EXEC");
  return absl::StrCat("MULTI;HKEYS ", key_, ";DEL ", key_, ";EXEC");
}

std::string RedisTally::audit() const {
  constexpr const char* kReads[kKinds] = {"GET &",         "HGET & f", "SMEMBERS &;KEYS &",
                                          "ZRANGE & 0 -1", "HKEYS &",  "LRANGE & 0 -1",
                                          "HKEYS &"};
  return absl::StrReplaceAll(kReads[size_t(kind_)], {{"&", key_}});
}

void RedisTally::record(const RedisExchange& exchange, bool may_be_lost) {
  if (kind_ == Kind::kRenewed) return record_renewal(exchange, may_be_lost);
  if (!exchange.commands.empty() && exchange.commands[0][0] == "MULTI")
    return record_drain(exchange);
  for (size_t i = 0; i < exchange.commands.size(); ++i) {
    const RedisValue* reply = exchange.replies.empty() ? nullptr : &exchange.replies[i];
    if (reply && is_redis_rejection(*reply)) continue;
    const bool has_run = reply ? !reply->is_error("UNCERTAIN") : exchange.has_run_unobserved;
    record_update(exchange.commands[i], has_run && !may_be_lost);
  }
}

void RedisTally::record_update(const RedisCommand& command, bool is_certain) {
  int64_t amount = 0;
  if (kind_ >= Kind::kSet) {
    (is_certain ? certain_members_ : possible_members_)
        .insert(command[kind_ == Kind::kSortedSet ? 3 : 2]);
  } else if (absl::SimpleAtoi(command.back(), &amount) && amount < 0) {
    (is_certain ? certain_decrements_ : possible_decrements_) -= amount;
  } else {
    (is_certain ? certain_increments_ : possible_increments_) += amount;
  }
}

void RedisTally::record_drain(const RedisExchange& exchange) {
  if (exchange.replies.empty()) {
    has_unobserved_drain_ = true;
    return;
  }
  const std::vector<RedisValue>& results = exchange.replies.back().items;
  if (results.empty()) return;
  has_unobserved_drain_ |= results[0].is_error("UNCERTAIN");
  for (const RedisValue& field : results[0].items) drained_members_.insert(field.text);
}

// The first field may expire. Each later one has extended the TTL beyond the end of the run (R9).
void RedisTally::record_renewal(const RedisExchange& exchange, bool may_be_lost) {
  if (exchange.commands.empty() || exchange.commands.back()[0] != "EXEC") return;
  const bool has_run = exchange.replies.empty() ? exchange.has_run_unobserved
                                                : exchange.replies.back().type == '*' &&
                                                      !is_redis_failure(exchange.replies.back());
  const bool is_first = exchange.commands[1][2] == "f0";
  if (is_first && has_run) short_ttl_set_ms_ = exchange.time.high;
  record_update(exchange.commands[1], has_run && !may_be_lost && !is_first);
}

void RedisTally::begin_flush() {
  flushed_members_ = certain_members_;
  record_disk_loss();
}

void RedisTally::end_flush(bool is_complete) {
  for (const std::string& member : std::exchange(flushed_members_, {})) {
    if (is_complete) possible_members_.erase(member);
  }
}

void RedisTally::record_disk_loss() {
  possible_increments_ += std::exchange(certain_increments_, 0);
  possible_decrements_ += std::exchange(certain_decrements_, 0);
  possible_members_.merge(certain_members_);
}

bool RedisTally::check(const RedisExchange& exchange, Findings& findings) const {
  const std::vector<RedisValue>& replies = exchange.replies;
  if (replies.empty() || std::any_of(replies.begin(), replies.end(), is_redis_failure))
    return false;
  const auto report = [&](const std::string& problem) {
    findings.record_violation(Property::kRedisNoLostWrites, absl::StrCat("key ", key_, problem));
  };
  findings.record_check(
      Property::kRedisNoLostWrites,
      certain_increments_ != 0 || (!certain_members_.empty() && !has_unobserved_drain_));
  if (replies[0].type == '-') report(" cannot be read: " + replies[0].text);
  int64_t total = 0;
  if (!absl::SimpleAtoi(replies[0].text, &total)) total = 0;
  const int64_t low = certain_increments_ - certain_decrements_ - possible_decrements_;
  const int64_t high = certain_increments_ - certain_decrements_ + possible_increments_;
  if (total < low || total > high)
    report(absl::StrCat(" has the total ", total, " instead of ", low, " to ", high));
  std::set<std::string> seen;
  for (const RedisValue& member : replies[0].items) {
    if (!seen.insert(member.text).second) report(" has the member " + member.text + " twice");
  }
  seen.insert(drained_members_.begin(), drained_members_.end());
  for (const std::string& member : certain_members_) {
    if (!seen.contains(member) && !has_unobserved_drain_)
      report(" has lost the acknowledged member " + member);
  }
  for (const std::string& member : seen) {
    if (!certain_members_.contains(member) && !possible_members_.contains(member))
      report(" has the member " + member + ", which was flushed, rejected or never sent");
  }
  if (replies.size() > 1 && replies[1].items.size() != size_t{!replies[0].items.empty()})
    report(absl::StrCat(" is listed ", replies[1].items.size(), " times by KEYS"));
  return true;
}

}  // namespace vordb::sim
