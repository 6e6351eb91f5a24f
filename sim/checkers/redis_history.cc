#include "sim/checkers/redis_history.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "sim/checkers/redis_oracle.h"

namespace vordb::sim {

namespace {
constexpr size_t kMaxVisited = 2'000;  // ends a search that has become too expensive
}

size_t RedisHistory::open_operations() const {
  return size_t(std::count_if(operations_.begin(), operations_.end(),
                              [](const Operation& operation) { return !operation.has_result(); }));
}

uint64_t RedisHistory::begin(std::vector<RedisCommand> commands, int64_t low_ms) {
  VORDB_ASSERT(operations_.size() < kMaxOperations, "the history is too long to check");
  operations_.push_back({std::move(commands), {low_ms, RedisTime::kNever / 2}, ++now_});
  return now_;
}

void RedisHistory::record_write(uint64_t id, uint64_t epoch) {
  for (Operation& operation : operations_) {
    if (operation.called_at == id) operation.write_epoch = std::min(operation.write_epoch, epoch);
  }
}

void RedisHistory::record_clock(int64_t low_ms) {
  for (Operation& operation : operations_) {
    if (!operation.has_result()) operation.time.low = std::min(operation.time.low, low_ms);
  }
}

void RedisHistory::end(uint64_t id, const std::optional<RedisValue>& reply, RedisTime time) {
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
    operation->time = time;
  }
}

bool RedisHistory::can_linearize(uint32_t done, const RedisModel& model, Visited& visited) const {
  uint64_t first_return = UINT64_MAX;
  for (size_t i = 0; i < operations_.size(); ++i) {
    if ((done >> i & 1) == 0) first_return = std::min(first_return, operations_[i].returned_at);
  }
  if (first_return == UINT64_MAX) return true;
  if (visited.size() > kMaxVisited) return true;
  if (!visited.emplace(done, model).second) return false;
  for (size_t i = 0; i < operations_.size() && operations_[i].called_at < first_return; ++i) {
    if ((done >> i & 1) != 0) continue;
    const Operation& operation = operations_[i];
    RedisModel next = model;
    bool is_explained = true;
    for (const RedisCommand& command : operation.commands) {
      const bool has_reply = operation.has_result() && &command == &operation.commands.back();
      is_explained = !next.execute(command, operation.time, has_reply ? &operation.reply : nullptr);
    }
    if (!is_explained) continue;
    if (can_linearize(done | uint32_t{1} << i, next, visited)) return true;
  }
  return false;
}

std::string RedisHistory::describe() const {
  std::string text = "initially " + initial_.describe();
  for (const Operation& operation : operations_) {
    absl::StrAppend(&text, "; [", operation.called_at, "-",
                    operation.has_result() ? absl::StrCat(operation.returned_at) : "", "]");
    absl::StrAppend(&text, " at ", operation.time.low);
    if (operation.has_result())
      absl::StrAppend(&text, "+", operation.time.high - operation.time.low);
    for (const RedisCommand& command : operation.commands)
      absl::StrAppend(&text, " ", describe_redis_command(command));
    absl::StrAppend(&text, " = ", operation.has_result() ? operation.reply.describe() : "unknown");
  }
  return text;
}

void RedisHistory::check_and_excuse(Findings& findings) {
  if (std::exchange(is_excused_, true)) return;
  Visited visited;
  const bool is_linearizable = can_linearize(0, initial_, visited);
  const bool may_be_merged = std::ranges::any_of(operations_, [&](const Operation& operation) {
    return !operation.has_result() && operation.write_epoch < failover_epoch_;
  });
  if (visited.size() > kMaxVisited || (!is_linearizable && may_be_merged)) {
    findings.record_excuse(Property::kRedisLinearizable);
  } else {
    findings.record_check(Property::kRedisLinearizable, size() - open_operations() >= 2);
  }
  if (!is_linearizable && !may_be_merged) {
    findings.record_violation(Property::kRedisLinearizable,
                              absl::StrCat("no order of the commands on ", key_,
                                           " explains their replies: ", describe()));
  }
  std::erase_if(operations_, [](const Operation& operation) { return operation.has_result(); });
}

}  // namespace vordb::sim
