#include "sim/checkers/anomaly_finder.h"

#include <algorithm>
#include <deque>
#include <set>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "core/types/redis/commands/command_table.h"
#include "core/types/redis/script/script.h"
#include "sim/checkers/redis_oracle.h"
#include "sim/checkers/redis_semantics.h"

namespace vordb::sim {

namespace anomalies {
namespace {

using Step = RedisCall::Step;

// Stands for a write whose effect the model does not know.
constexpr char kUnknownWrite[] = "UNKNOWN";
constexpr uint64_t kLateEffectUs = 5'000'000;  // of a call with an unknown outcome
constexpr uint64_t kMaxRecordedBytes = 500'000'000;
constexpr uint64_t kCallOverheadBytes = 500;
constexpr size_t kMaxOrders = 500;
constexpr size_t kMaxResumedOrders = 16;
constexpr size_t kMaxMembers = 500;
constexpr size_t kMaxQuotedBytes = 60;

std::string shortened(std::string text, size_t max_bytes) {
  return text.size() > max_bytes ? text.substr(0, max_bytes) + "..." : std::move(text);
}

uint64_t size_of(const RedisValue& value) {
  uint64_t bytes = sizeof value + value.text.size();
  for (const RedisValue& item : value.items) bytes += size_of(item);
  return bytes;
}

// Also true if the state is unknown.
bool is_too_large(const RedisModel& model) {
  return model.state_count() > RedisModel::kMaxStates || model.member_count() > kMaxMembers;
}

bool is_read(const RedisCall& call) {
  return std::ranges::all_of(call.steps, [](const Step& step) {
    const redis::Command* const command = redis::find_command(step.command[0]);
    return command && !command->runs_as_mutation();
  });
}

bool acquires_lock(const Step& step) {
  return step.reply &&
         (step.command[0] == "SETNX" ? step.reply->text == "1"
                                     : step.command[0] == "SET" && step.reply->type == '+' &&
                                           std::ranges::contains(step.command, "NX"));
}

bool is_increment(const Step& step) {
  return step.command[0].find("INCR") <= 1 || step.command[0].starts_with("DECR");
}

bool is_pop(const Step& step) { return step.command[0].find("POP") == 1; }

// Returns the plain pop that a blocking one has run on `key`; nullopt if it has taken nothing
// there.
std::optional<Step> plain_pop(const Step& blocking, const std::string& key) {
  Step pop{{absl::AsciiStrToUpper(blocking.command[0].substr(1)), key}};
  if (!blocking.reply) return pop;
  const std::vector<RedisValue>& items = blocking.reply->items;
  if (items.size() < 2 || items[0].text != key) return std::nullopt;
  pop.reply = items.size() == 2 ? items[1] : RedisValue{'*', "", {items[1], items[2]}};
  return pop;
}

const char* kind_of(const RedisCall& call, const Step& step) {
  if (is_pop(step)) return "a repeated or missed pop";
  if (acquires_lock(step)) return "two holders of a lock";
  if (is_increment(step)) return "a repeated or skipped counter value";
  return is_read(call) ? "a stale read or a lost write" : "a write that missed an earlier one";
}

std::string describe(const RedisCall& call, const Step& step) {
  RedisCommand command = step.command;
  if (command[0] == kLuaCommand) command = {"EVAL", command[1], "1", command[2]};
  return absl::StrCat(
      call.client, ": ", format_redis_command(command), " => ",
      step.reply ? shortened(format_redis_reply(*step.reply), kMaxQuotedBytes) : "?");
}

// Returns the state after `step`, if that does not depend on the earlier one.
std::optional<RedisModel> revealed_state(const Step& step, RedisTime time) {
  const RedisCommand& command = step.command;
  const std::string& name = command[0];
  const auto has = [&](const char* option) { return std::ranges::contains(command, option); };
  const bool replaces =
      name == "SET" ? !has("KEEPTTL") && !has("XX") && !has("NX") : name.ends_with("SETEX");
  RedisModel model;
  if (name == "DEL" || name == "UNLINK" || replaces || acquires_lock(step)) {
    model.execute(command, time, nullptr);
    return model;
  }
  if (is_pop(step) && step.reply && step.reply->type == '_') return model;
  if (!step.reply || !(name == "GET" || (is_increment(step) && name[0] != 'H')))
    return std::nullopt;
  if (step.reply->type == '_') return model;
  const RedisKey lasting{RedisKey::Type::kString, step.reply->text};
  RedisKey expiring = lasting;
  expiring.expires_at = {time.low, RedisTime::kNever - 1};
  return RedisModel({{{command[1], lasting}}, {{command[1], expiring}}});
}

class KeyChecker {
 public:
  KeyChecker(std::string key, bool is_absent, uint64_t start_time_ms, AnomalyReport& report)
      : key_(std::move(key)), start_time_ms_(start_time_ms), report_(report) {
    if (is_absent) orders_.emplace();
  }

  void check(const std::vector<const RedisCall*>& calls) {
    std::vector<std::tuple<RedisCall::Position, bool, size_t>> edges;
    for (size_t i = 0; i < calls.size(); ++i) {
      edges.emplace_back(calls[i]->begin, false, i);
      edges.emplace_back(calls[i]->end, true, i);
    }
    std::ranges::sort(edges);
    for (const auto& [position, is_end, index] : edges) {
      const RedisCall& call = *calls[index];
      const uint64_t queue = call.is_uncertain ? UINT64_MAX - index : call.connection;
      sites_.insert(call.site);
      is_end ? end_call(queue) : pending_[queue].push_back(&call);
    }
  }

 private:
  // A possible order of the calls so far: the number of calls of each pending queue that it
  // includes, and its result.
  using Order = std::pair<std::map<uint64_t, size_t>, RedisModel>;

  RedisTime time_of(const RedisCall& call) const {
    // Drift and rounding make the nodes' clocks differ slightly.
    return {int64_t(start_time_ms_ + call.begin.first / 1000) - 2,
            int64_t(start_time_ms_ + call.end.first / 1000) + 2};
  }

  // Returns false if the replies contradict the model.
  bool apply(const RedisCall& call, RedisModel& model, bool is_ending) {
    for (const Step& step : call.steps) {
      is_unknown_ |= step.command[0] == kUnknownWrite;
      if (is_unknown_) return false;
      const auto expected =
          model.execute(step.command, time_of(call), step.reply ? &*step.reply : nullptr);
      if (expected && is_ending && !mismatch_) mismatch_ = {&step, *expected};
      if (expected) return false;
    }
    is_unknown_ |= is_too_large(model);
    return true;
  }

  // Extends each order until it includes the first call of `queue`.
  std::set<Order> extend_orders(uint64_t queue) {
    std::set<Order> extended, visited;
    std::vector<Order> stack(orders_.begin(), orders_.end());
    while (!stack.empty() && !is_unknown_) {
      Order order = std::move(stack.back());
      stack.pop_back();
      if (const auto included = order.first.find(queue); included != order.first.end()) {
        if (--included->second == 0) order.first.erase(included);
        extended.insert(std::move(order));
        continue;
      }
      for (const auto& [other, calls] : pending_) {
        Order next = order;
        const size_t index = next.first[other]++;
        if (index < calls.size() && apply(*calls[index], next.second, other == queue) &&
            visited.insert(next).second)
          stack.push_back(std::move(next));
      }
      if (pending_[queue].front()->is_uncertain) extended.insert(std::move(order));
      is_unknown_ |= visited.size() > kMaxOrders;
    }
    return is_unknown_ ? std::set<Order>() : extended;
  }

  void end_call(uint64_t queue) {
    const RedisCall& call = *pending_[queue].front();
    is_unknown_ = orders_.empty();
    mismatch_.reset();
    std::set<Order> extended = extend_orders(queue);
    const bool is_assumed = assumed_.erase(&call) != 0;
    ++(is_unknown_ || is_assumed ? report_.unchecked_calls : report_.checked_calls);
    const bool is_unexplained = extended.empty() && !is_unknown_;
    if (is_unexplained && !sequential_) sequential_ = orders_.begin()->second;
    if (!continue_sequentially(call) && is_unexplained) report_anomaly(call);
    orders_ = std::move(extended);
    if (orders_.empty()) resume_after(call, queue);
    pending_[queue].pop_front();
    if (pending_[queue].empty()) pending_.erase(queue);
    if (is_read(call)) return;
    if (queue != last_write_queue_) other_write_end_ = last_write_end_;
    std::tie(last_write_queue_, last_write_end_) = std::pair(queue, call.end);
    // An attempt to take a lock that is held changes nothing.
    const Step& last = call.steps.back();
    if (!last.reply || !last.command[0].starts_with("SET") || last.reply->type == '+' ||
        acquires_lock(last))
      previous_write_ = &call;
  }

  // Returns whether a Redis that had executed all calls in the order of their ends would have given
  // these replies. A counter that has repeated values, for example, still ends with the right sum.
  bool continue_sequentially(const RedisCall& call) {
    bool is_match = true;
    for (const Step& step : call.steps) {
      if (call.is_uncertain || step.command[0] == kUnknownWrite) sequential_.reset();
      if (!sequential_) return false;
      if (!sequential_->execute(step.command, time_of(call), step.reply ? &*step.reply : nullptr))
        continue;
      sequential_->execute(step.command, time_of(call), nullptr);
      is_match = false;
    }
    if (is_too_large(*sequential_)) sequential_.reset();
    return is_match && sequential_;
  }

  // Whether both calls got the same value from a counter that has only moved in one direction.
  bool is_repetition(const RedisCall& call, const RedisCall& other) const {
    const Step &own = call.steps[0], &theirs = other.steps[0];
    const auto is_same_command = [&](const RedisCall* each) {
      return each->steps.size() == 1 && each->steps[0].command == own.command;
    };
    // The first increment after an expiration can repeat a value.
    const std::string amount = own.command.size() > 2 ? own.command[2] : "1";
    return is_increment(own) && amount != "0" && own.reply && theirs.reply &&
           own.reply->type == ':' && own.reply->text == theirs.reply->text &&
           absl::StripPrefix(own.reply->text, "-") != absl::StripPrefix(amount, "-") &&
           last_write_end_ < other.begin &&
           std::ranges::all_of(
               pending_,
               [&](const auto& row) {
                 return row.second.size() == 1 && is_same_command(row.second[0]);
               });
  }

  // No write of another connection may have ended during the call. A pending call may precede it,
  // and then cannot be checked.
  void resume_after(const RedisCall& call, uint64_t queue) {
    const std::optional<RedisModel> state = revealed_state(call.steps.back(), time_of(call));
    if (!state || call.is_uncertain ||
        (queue == last_write_queue_ ? other_write_end_ : last_write_end_) > call.begin)
      return;
    orders_ = {{{}, *state}};
    for (const auto& [other, calls] : pending_) {
      if (other == queue || is_repetition(call, *calls[0])) continue;
      assumed_.insert(calls.begin(), calls.end());
      if (orders_.size() * (calls.size() + 1) > kMaxResumedOrders) return orders_.clear();
      for (Order order : std::set(orders_)) {
        while (order.first[other]++ < calls.size()) orders_.insert(order);
      }
    }
  }

  void report_anomaly(const RedisCall& call) {
    const auto& [step, expected] = mismatch_.value();
    const char* const kind = kind_of(call, *step);
    const auto [known, is_new] = reported_.try_emplace(kind, report_.anomalies.size());
    if (!is_new) return void(++report_.anomalies[known->second].count);
    std::string text = absl::StrCat(describe(call, *step), ", but a single Redis replies ",
                                    shortened(format_redis_reply(expected), kMaxQuotedBytes));
    if (previous_write_)
      absl::StrAppend(&text, " after ", describe(*previous_write_, previous_write_->steps.back()));
    report_.anomalies.push_back({kind, key_, text, call.end.first, call.event,
                                 (previous_write_ ? previous_write_ : &call)->begin.first,
                                 sites_.size() > 1, 1});
  }

  const std::string key_;
  const uint64_t start_time_ms_;
  AnomalyReport& report_;
  std::map<uint64_t, std::deque<const RedisCall*>> pending_;  // an uncertain call has its own queue
  std::set<Order> orders_;                                    // empty: the state is unknown
  std::set<const RedisCall*> assumed_;  // pending calls that an order includes without a check
  bool is_unknown_ = false;
  std::optional<RedisModel> sequential_;  // since the first anomaly, regardless of the replies
  std::optional<std::pair<const Step*, RedisValue>> mismatch_;  // with the model's reply
  uint64_t last_write_queue_ = 0;
  RedisCall::Position last_write_end_;
  RedisCall::Position other_write_end_;  // of the last write in another queue
  const RedisCall* previous_write_ = nullptr;
  std::set<uint32_t> sites_;
  std::map<std::string, size_t> reported_;  // indexes in the report, by kind
};

}  // namespace
}  // namespace anomalies

std::string format_redis_command(const RedisCommand& command) {
  const std::string text =
      absl::StrJoin(command, " ", [](std::string* out, const std::string& word) {
        const std::string shown =
            absl::CHexEscape(anomalies::shortened(word, anomalies::kMaxQuotedBytes / 2));
        *out += word.empty() || word.contains(' ') ? "'" + shown + "'" : shown;
      });
  return anomalies::shortened(text, 2 * anomalies::kMaxQuotedBytes);
}

std::string format_redis_reply(const RedisValue& reply) {
  if (reply.type == '_') return "nil";
  if (reply.type == '-') return "(error) " + reply.text.substr(0, reply.text.find(' '));
  if (reply.type == '$')
    return "'" + absl::StrReplaceAll(absl::CHexEscape(reply.text), {{"\\\"", "\""}}) + "'";
  if (reply.type != '*') return reply.text;
  const auto format = [](std::string* out, const RedisValue& item) {
    *out += format_redis_reply(item);
  };
  return "[" + absl::StrJoin(reply.items, ", ", format) + "]";
}

void AnomalyFinder::split_by_key(RedisCall::Step step, StepsByKey& steps) {
  RedisCommand& command = step.command;
  const std::vector<std::string_view> arguments(command.begin(), command.end());
  std::string error;
  const redis::Command* const row = redis::resolve_command(arguments, &error);
  if (!row) return;
  if (row->name == "script|load" || row->name == "eval" || row->name == "eval_ro") {
    const std::string& source = command[1 + row->is_subcommand()];
    scripts_.try_emplace(redis::sha1_hex(source), source);
  }
  const bool is_script = row->has(redis::Command::kScript);
  // A script keeps the writes from before its error.
  const bool has_failed = step.reply && step.reply->type == '-';
  if (has_failed &&
      (!is_script || is_redis_rejection(*step.reply) || step.reply->is_error("NOSCRIPT")))
    return;
  if (!step.reply && !row->runs_as_mutation()) return;
  const std::vector<std::string_view> views = redis::keys_of(*row, arguments);
  const std::vector<std::string> keys(views.begin(), views.end());
  for (size_t i = 0; i < keys.size(); ++i) {
    const std::string& key = keys[i];
    if (row->name == "blpop" || row->name == "brpop" || row->name.starts_with("bzpop")) {
      const std::optional<RedisCall::Step> pop = anomalies::plain_pop(step, key);
      if (pop && std::ranges::find(keys, key) == keys.begin() + ptrdiff_t(i))
        steps[key].push_back(*pop);
      continue;
    }
    const auto script = row->name.starts_with("evalsha")
                            ? scripts_.find(absl::AsciiStrToLower(command[1]))
                            : scripts_.end();
    std::optional<RedisCommand> known = keys.size() == 1 ? to_model_command(command) : std::nullopt;
    std::optional<RedisValue> reply = step.reply;
    if (row->name == "mset" || row->name == "del" || row->name == "unlink") {
      known = to_model_command(row->name == "mset" ? RedisCommand{"SET", key, command[2 + 2 * i]}
                                                   : RedisCommand{"DEL", key});
      if (keys.size() > 1 && row->name != "mset") reply.reset();
    } else if (row->name == "mget" && i < reply->items.size() && reply->items[i].type == '$') {
      // It also replies nil for a key of another type.
      std::tie(known, reply) = std::pair(RedisCommand{"GET", key}, step.reply->items[i]);
    } else if (is_script && keys.size() == 1 && !has_failed &&
               (script != scripts_.end() || !row->name.starts_with("evalsha"))) {
      known = {kLuaCommand, script == scripts_.end() ? command[1] : script->second};
      known->insert(known->end(), command.begin() + 3, command.end());
    }
    if (known) {
      steps[key].push_back({*std::move(known), std::move(reply)});
    } else if (row->runs_as_mutation()) {
      steps[key].push_back({{anomalies::kUnknownWrite, key}});
    }
  }
}

void AnomalyFinder::record(const std::string& database, RedisCall call) {
  if (recorded_bytes_ > anomalies::kMaxRecordedBytes) return void(++dropped_calls_);
  for (RedisCall::Step& step : call.steps) {
    if (!step.reply || !step.reply->is_error("UNCERTAIN")) continue;
    step.reply.reset();
    call.is_uncertain = true;
  }
  if (call.is_uncertain) call.end.first += anomalies::kLateEffectUs;
  StepsByKey steps;
  for (RedisCall::Step& step : std::exchange(call.steps, {})) {
    const std::string& name = step.command[0];
    if (name.starts_with("FLUSH") && (!step.reply || step.reply->type == '+'))
      flushes_.emplace_back(name == "FLUSHALL" ? "" : database, call);
    recorded_bytes_ +=
        anomalies::kCallOverheadBytes + (step.reply ? anomalies::size_of(*step.reply) : 0);
    for (const std::string& word : step.command)
      recorded_bytes_ += sizeof(RedisCommand::value_type) + word.size();
    split_by_key(std::move(step), steps);
  }
  for (auto& [key, own] : steps) calls_[{database, key}].emplace_back(call).steps = std::move(own);
}

AnomalyReport AnomalyFinder::find(uint64_t start_time_ms) const {
  AnomalyReport report{.unchecked_calls = dropped_calls_};
  for (const auto& [id, own] : calls_) {
    const auto& [database, key] = id;
    std::vector<const RedisCall*> calls;
    for (const RedisCall& call : own) calls.push_back(&call);
    const RedisCall::Position first = std::ranges::min(calls, {}, &RedisCall::begin)->begin;
    std::deque<RedisCall> deletions;
    for (const auto& [flushed, flush] : flushes_) {
      if ((!flushed.empty() && flushed != database) || flush.end < first ||
          flush.begin > own.back().end)
        continue;
      deletions.emplace_back(flush).steps = {{{"DEL", key}}};
      calls.push_back(&deletions.back());
    }
    const std::string name =
        format_redis_command({key}) + (database == "0" ? "" : " in database " + database);
    anomalies::KeyChecker(name, are_keys_initially_absent_, start_time_ms, report).check(calls);
  }
  std::ranges::stable_sort(report.anomalies, {}, &Anomaly::time_us);
  return report;
}

}  // namespace vordb::sim
