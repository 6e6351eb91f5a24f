#include "sim/checkers/redis_model.h"

#include <algorithm>
#include <span>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "sim/checkers/redis_semantics.h"

namespace vordb::sim {

namespace resp {
namespace {

std::optional<RedisValue> take(std::string_view& input, bool allows_resp3 = false) {
  const size_t end = input.find("\r\n");
  if (end == std::string_view::npos || end == 0) return std::nullopt;
  RedisValue value{input[0], std::string(input.substr(1, end - 1))};
  input.remove_prefix(end + 2);
  const char type = value.type;
  if (type == '+' || type == '-' || (allows_resp3 && type == '_')) return value;
  if (allows_resp3 && (type == ',' || type == '(' || type == '#'))
    return RedisValue{'$', value.text};
  if (allows_resp3 && type != ':') value.type = type == '$' || type == '=' ? '$' : '*';
  const std::optional<int64_t> number = parse_redis_integer(value.text);
  if (!number) return std::nullopt;
  if (value.type == ':') return value;
  if (*number == -1) return RedisValue{};
  const size_t count = size_t(*number) * (type == '%' ? 2 : 1);
  if (count > input.size()) return std::nullopt;
  if (value.type == '$' && input.substr(count).starts_with("\r\n")) {
    value.text = input.substr(0, count);
    input.remove_prefix(count + 2);
    return value;
  }
  if (value.type != '*') return std::nullopt;
  value.text = type == '>' ? ">" : "";
  while (value.items.size() < count) {
    std::optional<RedisValue> item = take(input, allows_resp3);
    if (!item) return std::nullopt;
    value.items.push_back(*std::move(item));
  }
  return value;
}

std::vector<std::string> sorted_groups(const std::vector<RedisValue>& items, size_t group) {
  std::vector<std::string> groups(items.size() / group);
  for (size_t i = 0; i < items.size(); ++i) groups[i / group] += items[i].describe();
  std::sort(groups.begin(), groups.end());
  return groups;
}

}  // namespace
}  // namespace resp

std::vector<RedisCommand> split_redis_commands(std::string_view text) {
  std::vector<RedisCommand> commands;
  const std::vector<std::string> lines = absl::StrSplit(std::string(text), ';', absl::SkipEmpty());
  for (const std::string& line : lines) {
    const RedisCommand words = absl::StrSplit(line, ' ', absl::SkipEmpty());
    commands.push_back(words);
  }
  return commands;
}

std::string to_resp(const RedisCommand& command) {
  std::string encoded = absl::StrCat("*", command.size(), "\r\n");
  for (const std::string& word : command)
    absl::StrAppend(&encoded, "$", word.size(), "\r\n", word, "\r\n");
  return encoded;
}

std::string describe_redis_command(RedisCommand command) {
  if (command[0].starts_with("EVAL")) command[1] = "...";
  return absl::StrJoin(command, " ").substr(0, 200);
}

std::optional<RedisValue> RedisValue::parse(std::string_view encoded) {
  std::optional<RedisValue> value = resp::take(encoded);
  return encoded.empty() ? value : std::nullopt;
}

std::optional<RedisValue> RedisValue::take(std::string* input) {
  std::string_view rest = *input;
  std::optional<RedisValue> value = resp::take(rest);
  if (value) input->erase(0, input->size() - rest.size());
  return value;
}

std::optional<RedisValue> RedisValue::take_resp3(std::string_view* input) {
  std::string_view rest = *input;
  std::optional<RedisValue> value = resp::take(rest, /*allows_resp3=*/true);
  if (value) *input = rest;
  return value;
}

bool RedisValue::matches(const RedisValue& actual) const {
  if (type == '-') return actual.is_error(text);
  if (type != actual.type || text != actual.text || items.size() != actual.items.size())
    return false;
  if (unordered_group != 0) {
    return resp::sorted_groups(items, unordered_group) ==
           resp::sorted_groups(actual.items, unordered_group);
  }
  return std::equal(items.begin(), items.end(), actual.items.begin(),
                    [](const RedisValue& a, const RedisValue& b) { return a.matches(b); });
}

std::string RedisValue::describe() const {
  if (type == '_') return "nil";
  if (type != '*') return type == '$' ? absl::StrCat("\"", text, "\"") : type + text;
  std::string list;
  for (const RedisValue& item : items)
    absl::StrAppend(&list, list.empty() ? "" : " ", item.describe());
  return absl::StrCat("[", list, "]");
}

std::optional<RedisValue> RedisModel::execute(const RedisCommand& command, RedisTime now,
                                              const RedisValue* reply) {
  const auto expect = [&](const char* status) -> std::optional<RedisValue> {
    const RedisValue expected{'+', status};
    return !reply || expected.matches(*reply) ? std::nullopt : std::optional(expected);
  };
  if (command[0] == "MULTI" || command[0] == "DISCARD") {
    transaction_.reset();
    if (command[0] == "MULTI") transaction_.emplace();
    return expect("OK");
  }
  if (!transaction_) return run(command, now, reply);
  if (command[0] != "EXEC") {
    transaction_->push_back(command);
    return expect("QUEUED");
  }
  const std::vector<RedisCommand> queued = *std::exchange(transaction_, std::nullopt);
  if (reply && reply->items.size() != queued.size())
    return RedisValue{'+', absl::StrCat(queued.size(), " replies")};
  for (size_t i = 0; i < queued.size(); ++i) {
    if (std::optional<RedisValue> item = run(queued[i], now, reply ? &reply->items[i] : nullptr)) {
      RedisValue expected = *reply;
      expected.items[i] = *std::move(item);
      return expected;
    }
  }
  return std::nullopt;
}

std::optional<RedisValue> RedisModel::run(const RedisCommand& command, RedisTime now,
                                          const RedisValue* reply) {
  if (states_.empty()) return std::nullopt;
  std::set<RedisKeys> next;
  RedisValue unmatched;
  for (const RedisKeys& state : states_) {
    for (RedisOutcome& outcome : possible_outcomes(state, command, now, reply)) {
      if (outcome.is_inexact) {
        states_.clear();
        return std::nullopt;
      }
      if (!reply || outcome.reply.matches(*reply)) {
        next.insert(std::move(outcome.keys));
      } else {
        unmatched = std::move(outcome.reply);
      }
    }
  }
  if (next.empty()) return unmatched;
  states_ = std::move(next);
  return std::nullopt;
}

size_t RedisModel::transaction_members(const RedisCommand& next) const {
  size_t most = 0;
  for (const RedisCommand& command : transaction_ ? *transaction_ : std::span(&next, 1)) {
    const size_t position = command[0].starts_with("EVAL") ? 3 : 1;
    for (const RedisKeys& keys : states_) {
      const auto key = command.size() > position ? keys.find(command[position]) : keys.end();
      if (key != keys.end()) most = std::max(most, key->second.size());
    }
  }
  return most;
}

size_t RedisModel::member_count() const {
  size_t count = 0;
  for (auto keys = states_.begin(); keys != states_.end() && count == 0; ++keys) {
    for (const auto& [name, key] : *keys) count += key.size();
  }
  return count;
}

std::string RedisModel::describe() const {
  std::string text;
  for (const RedisKeys& keys : states_) {
    text += text.empty() ? "{" : " or {";
    for (const auto& [name, key] : keys) {
      constexpr const char* kTypes[] = {"", "set", "hash", "list", "zset"};
      absl::StrAppend(&text, name, ": ", kTypes[size_t(key.type)], "\"", key.text, "\"");
      for (const std::string& element : key.elements) absl::StrAppend(&text, " ", element);
      for (const auto& [member, value] : key.members)
        absl::StrAppend(&text, " ", member, "=", value);
      if (key.expires_at.low != RedisTime::kNever)
        absl::StrAppend(&text, " expires ", key.expires_at.low, "..", key.expires_at.high);
      text += ";";
    }
    text += "}";
  }
  return text;
}

std::vector<RedisCommand> RedisModel::snapshot(const std::string& key) {
  return {{"MULTI"},
          {"TYPE", key},
          {"GET", key},
          {"SMEMBERS", key},
          {"HGETALL", key},
          {"LRANGE", key, "0", "-1"},
          {"ZRANGE", key, "0", "-1", "WITHSCORES"},
          {"PEXPIRETIME", key},
          {"EXEC"}};
}

std::optional<RedisModel> RedisModel::from_snapshot(const std::string& key,
                                                    const RedisValue& reply) {
  if (reply.items.empty() || reply.items[0].type != '+') return std::nullopt;
  const std::string& type = reply.items[0].text;
  // In the order of the reads in snapshot().
  constexpr std::pair<const char*, const char*> kCreators[] = {
      {"string", "SET"}, {"set", "SADD"}, {"hash", "HSET"}, {"list", "RPUSH"}, {"zset", "ZADD"}};
  RedisModel model;
  for (size_t i = 0; i < std::size(kCreators); ++i) {
    if (type != kCreators[i].first) continue;
    RedisCommand create{kCreators[i].second, key};
    if (type == "string") create.push_back(reply.items[1].text);
    for (const RedisValue& item : reply.items[i + 1].items) create.push_back(item.text);
    // This puts each score before its member.
    if (type == "zset") std::reverse(create.begin() + 2, create.end());
    model.run(create, {}, nullptr);
  }
  if (reply.items.back().text[0] != '-')
    model.run({"PEXPIREAT", key, reply.items.back().text}, {}, nullptr);
  return model;
}

}  // namespace vordb::sim
