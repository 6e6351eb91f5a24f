#include "server/bench/ledger.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "core/base/assert.h"

namespace vordb::server {
namespace {

std::string abbreviate(const std::string& value) {
  if (value.size() <= 32) return value;
  return fmt::format("{}#{:016x}", value.substr(0, 16), std::hash<std::string>()(value));
}

bool is_rejection(const pb::Response& response) {
  return response.error().outcome() == pb::REJECTED;
}

// Whether some of the amounts from `first` to `last`, each with its count, add up to `sum`.
template <typename Iterator>
bool is_subset_sum(int64_t sum, Iterator first, Iterator last) {
  if (first == last) return sum == 0;
  const auto [amount, count] = *first;
  for (int64_t used = 0; used <= count && used * amount <= sum; ++used) {
    if (is_subset_sum(sum - used * amount, std::next(first), last)) return true;
  }
  return false;
}

template <typename State>
const State& state_of(const std::map<LedgerKey, State>& states, const LedgerKey& key) {
  static const State kUnwritten;
  const auto at = states.find(key);
  return at == states.end() ? kUnwritten : at->second;
}

}  // namespace

pb::Request read_request(const LedgerKey& key, uint32_t r, const std::string& context) {
  const auto fill = [&](auto* body) {
    body->set_bucket(key.bucket);
    body->set_key(key.name);
    body->set_context(context);
    body->set_r(r);
  };
  pb::Request request;
  if (key.type == BucketType::kLww) fill(request.mutable_get());
  if (key.type == BucketType::kOrswot) fill(request.mutable_set_members());
  if (key.type == BucketType::kPnCounter) fill(request.mutable_counter_value());
  return request;
}

void Ledger::record(const pb::Request& write, const pb::Response& response) {
  const auto register_of = [&](const auto& body) -> Register& {
    return registers_[{BucketType::kLww, body.key(), body.bucket()}];
  };
  const auto set_of = [&](const auto& body) -> Set& {
    return sets_[{BucketType::kOrswot, body.key(), body.bucket()}];
  };
  if (write.has_put()) {
    register_of(write.put()).record(abbreviate(write.put().value()), response, order_);
  } else if (write.has_delete_()) {
    register_of(write.delete_()).record(std::nullopt, response, order_);
  } else if (write.has_set_add()) {
    set_of(write.set_add()).record(abbreviate(write.set_add().element()), true, response);
  } else if (write.has_set_remove()) {
    set_of(write.set_remove()).record(abbreviate(write.set_remove().element()), false, response);
  } else {
    VORDB_ASSERT(write.has_counter_increment(), "a ledger cannot record this request");
    const pb::CounterIncrementRequest& body = write.counter_increment();
    counters_[{BucketType::kPnCounter, body.key(), body.bucket()}].record(
        body.amount() == 0 ? 1 : body.amount(), response);
  }
}

void Ledger::record_acknowledged(const pb::Request& write) {
  pb::Response response;
  response.mutable_ok();
  record(write, response);
}

void Ledger::resolve(const LedgerKey& key, const pb::Response& response) {
  if (key.type == BucketType::kLww) {
    Register& state = registers_[key] = {};
    if (response.has_value()) state.newest = {abbreviate(response.value().value())};
  } else if (key.type == BucketType::kOrswot) {
    Set& state = sets_[key] = {};
    for (const std::string& member : response.set_members().members())
      state.required.insert(abbreviate(member));
  } else {
    counters_[key] = {response.counter_value().value(), {}};
  }
}

std::string Ledger::check(const LedgerKey& key, const pb::Response& response) const {
  const bool absent = response.has_not_found();
  if (key.type == BucketType::kLww && (absent || response.has_value()))
    return state_of(registers_, key).check(response);
  if (key.type == BucketType::kOrswot && (absent || response.has_set_members()))
    return state_of(sets_, key).check(response);
  if (key.type == BucketType::kPnCounter && (absent || response.has_counter_value()))
    return state_of(counters_, key).check(response);
  return "cannot be read: " + response.ShortDebugString();
}

bool Ledger::allows_existence(const LedgerKey& key, bool exists) const {
  const Register& state = state_of(registers_, key);
  const auto matches = [&](const Register::Value& value) { return value.has_value() == exists; };
  return std::any_of(state.newest.begin(), state.newest.end(), matches) ||
         std::any_of(state.unknown.begin(), state.unknown.end(), matches);
}

std::vector<LedgerKey> Ledger::keys() const {
  std::vector<LedgerKey> keys;
  keys.reserve(registers_.size() + sets_.size() + counters_.size());
  for (const auto& entry : registers_) keys.push_back(entry.first);
  for (const auto& entry : sets_) keys.push_back(entry.first);
  for (const auto& entry : counters_) keys.push_back(entry.first);
  return keys;
}

void Ledger::Register::record(Value value, const pb::Response& response, Order order) {
  if (!response.has_ok()) {
    if (!is_rejection(response)) unknown.push_back(std::move(value));
  } else if (order == Order::kAsRecorded) {
    newest = {std::move(value)};
    unknown.clear();
  } else if (response.ok().timestamp() >= timestamp_ms) {
    // Responses show only milliseconds, so any write of the last millisecond may be the winner.
    if (response.ok().timestamp() > timestamp_ms) newest.clear();
    timestamp_ms = response.ok().timestamp();
    newest.push_back(std::move(value));
  }
}

std::string Ledger::Register::check(const pb::Response& response) const {
  const Value found = response.has_value() ? abbreviate(response.value().value()) : Value();
  if (std::ranges::contains(newest, found) || std::ranges::contains(unknown, found)) return "";
  return fmt::format("is {}, expected {} or one of {} unknown writes", found.value_or("absent"),
                     newest.back().value_or("absent"), unknown.size());
}

void Ledger::Set::record(const std::string& element, bool adds, const pb::Response& response) {
  if (response.has_ok()) {
    optional.erase(element);
    required.erase(element);
    if (adds) required.insert(element);
  } else if (!is_rejection(response) && adds != required.contains(element)) {
    required.erase(element);
    optional.insert(element);
  }
}

std::string Ledger::Set::check(const pb::Response& response) const {
  const auto& members = response.set_members().members();
  if (std::adjacent_find(members.begin(), members.end(), std::greater_equal()) != members.end())
    return "has unsorted or duplicate elements";
  std::set<std::string> extra;
  for (const std::string& member : members) extra.insert(abbreviate(member));
  for (const std::string& element : required) {
    if (extra.erase(element) == 0) return "lacks the acknowledged element " + element;
  }
  for (const std::string& element : optional) extra.erase(element);
  return extra.empty() ? "" : "has the unexpected element " + *extra.begin();
}

void Ledger::Counter::record(int64_t amount, const pb::Response& response) {
  if (response.has_ok()) {
    sum += amount;
  } else if (!is_rejection(response)) {
    ++unknown[amount];
  }
}

std::string Ledger::Counter::check(const pb::Response& response) const {
  const int64_t value = response.counter_value().value();
  // All amounts are positive, so a counter that exists is not 0.
  if (value == 0 && response.has_counter_value()) return "exists without an increment";
  if (is_subset_sum(value - sum, unknown.begin(), unknown.end())) return "";
  int64_t count = 0;
  for (const auto& entry : unknown) count += entry.second;
  return fmt::format("is {}, expected {} plus some of {} unknown increments", value, sum, count);
}

}  // namespace vordb::server
