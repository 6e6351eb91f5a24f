#include "sim/checkers/redis_model.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "core/base/assert.h"

namespace vordb::sim {

namespace resp {
namespace {

RedisValue status(std::string text) { return {'+', std::move(text)}; }
RedisValue error(std::string code) { return {'-', std::move(code)}; }
RedisValue bulk(std::string text) { return {'$', std::move(text)}; }
RedisValue array(size_t unordered_group = 0) { return {'*', "", {}, unordered_group}; }
template <typename Number>
RedisValue integer(Number value) {
  return {':', std::to_string(int64_t(value))};
}

// Redis accepts only the canonical decimal form.
std::optional<int64_t> to_integer(const std::string& text) {
  int64_t value = 0;
  if (!absl::SimpleAtoi(text, &value) || std::to_string(value) != text) return std::nullopt;
  return value;
}

RedisValue increment(std::string& text, int64_t amount) {
  const std::optional<int64_t> value = to_integer(text);
  int64_t sum = 0;
  if (!value || __builtin_add_overflow(*value, amount, &sum)) return error("ERR");
  text = std::to_string(sum);
  return integer(sum);
}

std::optional<RedisValue> take(std::string_view& input) {
  const size_t end = input.find("\r\n");
  if (end == std::string_view::npos || end == 0) return std::nullopt;
  RedisValue value{input[0], std::string(input.substr(1, end - 1))};
  input.remove_prefix(end + 2);
  if (value.type == '+' || value.type == '-') return value;
  const std::optional<int64_t> number = to_integer(value.text);
  if (!number) return std::nullopt;
  if (value.type == ':') return value;
  if (value.type == '$' && *number == -1) return RedisValue{};
  const auto count = size_t(*number);
  if (count > input.size()) return std::nullopt;
  if (value.type == '$' && input.substr(count).starts_with("\r\n")) {
    value.text = input.substr(0, count);
    input.remove_prefix(count + 2);
    return value;
  }
  if (value.type != '*') return std::nullopt;
  value.text.clear();
  while (value.items.size() < count) {
    std::optional<RedisValue> item = take(input);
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

std::optional<RedisValue> RedisValue::parse(std::string_view encoded) {
  std::optional<RedisValue> value = resp::take(encoded);
  return encoded.empty() ? value : std::nullopt;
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

RedisValue RedisModel::execute(const RedisCommand& command) {
  if (command[0] == "MULTI" || command[0] == "DISCARD") {
    transaction_.reset();
    if (command[0] == "MULTI") transaction_.emplace();
    return resp::status("OK");
  }
  if (!transaction_) return run(command);
  if (command[0] != "EXEC") {
    transaction_->push_back(command);
    return resp::status("QUEUED");
  }
  RedisValue replies = resp::array();
  for (const RedisCommand& queued : *transaction_) replies.items.push_back(run(queued));
  transaction_.reset();
  return replies;
}

size_t RedisModel::transaction_members() const {
  size_t most = 0;
  for (const RedisCommand& command : transaction_.value_or(std::vector<RedisCommand>())) {
    const auto key = command.size() > 1 ? keys_.find(command[1]) : keys_.end();
    if (key != keys_.end()) most = std::max(most, key->second.members.size());
  }
  return most;
}

std::string RedisModel::describe() const {
  std::string text;
  for (const auto& [name, key] : keys_) {
    absl::StrAppend(&text, name, ": ", key.type == Type::kSet ? "set" : "", "\"", key.text, "\"");
    for (const auto& [member, value] : key.members) absl::StrAppend(&text, " ", member, "=", value);
    absl::StrAppend(&text, " expires ", key.expires_at, ";");
  }
  return text;
}

RedisValue RedisModel::run(const RedisCommand& command) {
  const std::string& name = command[0];
  if (name == "ECHO") return resp::bulk(command[1]);
  if (name == "EVAL") return run_script(command);
  if (std::optional<RedisValue> reply = run_on_several_keys(command)) return *reply;
  if (std::optional<RedisValue> reply = run_on_any_type(command)) return *reply;
  const Type type = name[0] == 'H'                    ? Type::kHash
                    : name[0] == 'S' && name != "SET" ? Type::kSet
                                                      : Type::kString;
  const auto found = keys_.find(command[1]);
  const bool replaces = name == "SET" && command.back() != "GET";
  if (found != keys_.end() && found->second.type != type && !replaces)
    return resp::error("WRONGTYPE");
  if (type == Type::kString) return run_on_string(command);
  Key& key = keys_.try_emplace(command[1], Key{type, ""}).first->second;
  RedisValue reply = run_on_members(command, key);
  if (key.members.empty()) keys_.erase(command[1]);
  return reply;
}

RedisValue RedisModel::run_script(const RedisCommand& command) {
  const std::string &key = command[3], &argument = command[4];
  if (command[1] == kCallScript) {
    RedisCommand call{argument, key};
    call.insert(call.end(), command.begin() + 5, command.end());
    return run(call);
  }
  const bool is_lock = command[1] == kLockScript;
  RedisValue value = is_lock ? run({"GET", key}) : run({"HGET", key, argument});
  if (value.type == '-') return value;
  if (is_lock)
    return value.text == argument ? run({"DEL", key}) : run({"SET", key, argument, "NX"});
  run({"HDEL", key, argument});
  return run({"HINCRBY", key, "f" + (value.type == '_' ? "0" : value.text), "1"});
}

std::optional<RedisValue> RedisModel::run_on_several_keys(const RedisCommand& command) {
  const std::string& name = command[0];
  if (name == "SINTER" || name == "SUNION" || name == "SDIFF") return combine_sets(command);
  size_t count = 0;
  if (name == "DEL" || name == "EXISTS") {
    for (size_t i = 1; i < command.size(); ++i)
      count += name == "DEL" ? keys_.erase(command[i]) : keys_.count(command[i]);
    return resp::integer(count);
  }
  if (name == "MGET") {
    RedisValue values = resp::array();
    for (size_t i = 1; i < command.size(); ++i) {
      const auto key = keys_.find(command[i]);
      const bool is_string = key != keys_.end() && key->second.type == Type::kString;
      values.items.push_back(is_string ? resp::bulk(key->second.text) : RedisValue{});
    }
    return values;
  }
  if (name != "MSET" && name != "MSETNX") return std::nullopt;
  for (size_t i = 1; name == "MSETNX" && i < command.size(); i += 2)
    count += keys_.count(command[i]);
  for (size_t i = 1; count == 0 && i < command.size(); i += 2)
    keys_[command[i]] = {Type::kString, command[i + 1]};
  return name == "MSET" ? resp::status("OK") : resp::integer(count == 0);
}

RedisValue RedisModel::combine_sets(const RedisCommand& command) const {
  std::map<std::string, std::vector<size_t>> holders;  // the argument indexes, by member
  for (size_t i = 1; i < command.size(); ++i) {
    const auto key = keys_.find(command[i]);
    if (key == keys_.end()) continue;
    if (key->second.type != Type::kSet) return resp::error("WRONGTYPE");
    for (const auto& member : key->second.members) holders[member.first].push_back(i);
  }
  RedisValue result = resp::array(1);
  for (const auto& [member, indexes] : holders) {
    if (command[0] == "SUNION" || (command[0] == "SINTER" ? indexes.size() == command.size() - 1
                                                          : indexes == std::vector<size_t>{1}))
      result.items.push_back(resp::bulk(member));
  }
  return result;
}

std::optional<RedisValue> RedisModel::run_on_any_type(const RedisCommand& command) {
  const std::string& name = command[0];
  const auto found = keys_.find(command[1]);
  Key* const key = found == keys_.end() ? nullptr : &found->second;
  constexpr const char* kTypeNames[] = {"string", "set", "hash"};
  if (name == "TYPE") return resp::status(key ? kTypeNames[size_t(key->type)] : "none");
  if (name == "EXPIRETIME") return resp::integer(key ? key->expires_at : -2);
  if (name == "PERSIST") return resp::integer(key && std::exchange(key->expires_at, -1) != -1);
  if (name != "EXPIREAT") return std::nullopt;
  if (!key) return resp::integer(0);
  key->expires_at = resp::to_integer(command[2]).value_or(0);
  if (key->expires_at == 1) keys_.erase(found);
  return resp::integer(1);
}

// The key is absent or a string, unless SET replaces it.
RedisValue RedisModel::run_on_string(const RedisCommand& command) {
  const std::string& name = command[0];
  const std::string& option = command.back();
  const bool exists = keys_.contains(command[1]);
  RedisValue old = exists ? resp::bulk(keys_[command[1]].text) : RedisValue{};
  if (name == "GETDEL") keys_.erase(command[1]);
  if (name == "GET" || name == "GETDEL") return old;
  if (name == "SET" && option == "NX" && exists) return {};
  Key& key = keys_[command[1]];
  if (name == "SET") {
    key = {Type::kString, command[2], {}, option == "KEEPTTL" ? key.expires_at : -1};
    return option == "GET" ? old : resp::status("OK");
  }
  if (name == "APPEND") return resp::integer(key.text.append(command[2]).size());
  VORDB_ASSERT(name == "INCRBY", "the model does not know this string command");
  if (!exists) key.text = "0";
  return resp::increment(key.text, resp::to_integer(command[2]).value_or(0));
}

RedisValue RedisModel::run_on_members(const RedisCommand& command, Key& key) {
  const std::string& name = command[0];
  std::map<std::string, std::string>& members = key.members;
  const size_t size = members.size();
  if (name == "SCARD" || name == "HLEN") return resp::integer(size);
  if (name == "HINCRBY") {
    return resp::increment(members.try_emplace(command[2], "0").first->second,
                           resp::to_integer(command[3]).value_or(0));
  }
  if (name == "SMEMBERS" || name == "HGETALL") {
    RedisValue all = resp::array(name == "HGETALL" ? 2 : 1);
    for (const auto& [member, value] : members) {
      all.items.push_back(resp::bulk(member));
      if (name == "HGETALL") all.items.push_back(resp::bulk(value));
    }
    return all;
  }
  RedisValue found = resp::array();
  for (size_t i = 2; i < command.size(); i += name == "HSET" ? 2 : 1) {
    if (name == "SADD" || name == "HSET") {
      members[command[i]] = name == "HSET" ? command[i + 1] : "";
    } else if (name == "SREM" || name == "HDEL") {
      members.erase(command[i]);
    } else if (name == "SISMEMBER" || name == "SMISMEMBER") {
      found.items.push_back(resp::integer(members.count(command[i])));
    } else {
      VORDB_ASSERT(name == "HGET" || name == "HMGET", "the model does not know this command");
      const auto field = members.find(command[i]);
      found.items.push_back(field == members.end() ? RedisValue{} : resp::bulk(field->second));
    }
  }
  if (name == "SISMEMBER" || name == "HGET") return found.items[0];
  if (!found.items.empty()) return found;
  return resp::integer(std::max(size, members.size()) - std::min(size, members.size()));
}

}  // namespace vordb::sim
