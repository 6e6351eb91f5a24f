#include "sim/checkers/redis_history.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/base/assert.h"
#include "sim/checkers/redis_oracle.h"

namespace vordb::sim {

size_t RedisHistory::open_operations() const {
  return size_t(std::count_if(operations_.begin(), operations_.end(),
                              [](const Operation& operation) { return !operation.has_result(); }));
}

uint64_t RedisHistory::begin(std::vector<RedisCommand> commands) {
  VORDB_ASSERT(operations_.size() < kMaxOperations, "the history is too long to check");
  operations_.push_back({std::move(commands), ++now_});
  return now_;
}

void RedisHistory::end(uint64_t id, const std::optional<RedisValue>& reply) {
  const auto operation = std::find_if(operations_.begin(), operations_.end(),
                                      [&](const Operation& each) { return each.called_at == id; });
  if (!reply) return;
  // All commands of a transaction on one key fail together.
  const RedisValue& first = reply->items.empty() ? *reply : reply->items[0];
  if (first.is_error("UNCERTAIN")) return;
  if (is_excused_ || is_redis_rejection(first) || first.is_error("EXECABORT")) {
    operations_.erase(operation);
  } else {
    operation->returned_at = ++now_;
    operation->reply = *reply;
  }
}

bool RedisHistory::can_linearize(uint32_t done, const RedisModel& model, Visited& visited) const {
  uint64_t first_return = UINT64_MAX;
  for (size_t i = 0; i < operations_.size(); ++i) {
    if ((done >> i & 1) == 0) first_return = std::min(first_return, operations_[i].returned_at);
  }
  if (first_return == UINT64_MAX) return true;
  if (!visited.emplace(done, model.describe()).second) return false;
  for (size_t i = 0; i < operations_.size() && operations_[i].called_at < first_return; ++i) {
    if ((done >> i & 1) != 0) continue;
    const Operation& operation = operations_[i];
    RedisModel next = model;
    RedisValue expected;
    for (const RedisCommand& command : operation.commands) expected = next.execute(command);
    if (operation.has_result() && !expected.matches(operation.reply)) continue;
    if (can_linearize(done | uint32_t{1} << i, next, visited)) return true;
  }
  return false;
}

std::string RedisHistory::describe() const {
  std::string text = absl::StrCat("initially {", initial_.describe(), "}");
  for (const Operation& operation : operations_) {
    absl::StrAppend(&text, "; [", operation.called_at, "-",
                    operation.has_result() ? absl::StrCat(operation.returned_at) : "", "]");
    for (const RedisCommand& command : operation.commands)
      absl::StrAppend(&text, " ", absl::StrJoin(command, " "));
    absl::StrAppend(&text, " = ", operation.has_result() ? operation.reply.describe() : "unknown");
  }
  return text;
}

void RedisHistory::check_and_excuse(Findings& findings) {
  if (std::exchange(is_excused_, true)) return;
  findings.record_check(Property::kRedisLinearizable, size() - open_operations() >= 2);
  Visited visited;
  if (!can_linearize(0, initial_, visited)) {
    findings.record_violation(Property::kRedisLinearizable,
                              absl::StrCat("no order of the commands on ", key_,
                                           " explains their replies: ", describe()));
  }
  std::erase_if(operations_, [](const Operation& operation) { return operation.has_result(); });
}

std::string RedisHistory::snapshot() const {
  std::string text = "MULTI;";
  for (const char* command : {"TYPE", "GET", "SMEMBERS", "HGETALL", "EXPIRETIME"})
    absl::StrAppend(&text, command, " ", key_, ";");
  return text + "EXEC";
}

bool RedisHistory::resume(const RedisValue& reply) {
  if (reply.items.empty() || reply.items[0].type != '+') return false;
  const std::string& type = reply.items[0].text;
  RedisCommand create{type == "string" ? "SET" : type == "set" ? "SADD" : "HSET", key_};
  if (type == "string") create.push_back(reply.items[1].text);
  for (const RedisValue& item : reply.items[type == "set" ? 2 : 3].items)
    create.push_back(item.text);
  initial_ = {};
  if (type != "none") initial_.execute(create);
  if (reply.items[4].text[0] != '-') initial_.execute({"EXPIREAT", key_, reply.items[4].text});
  is_excused_ = false;
  return true;
}

}  // namespace vordb::sim
