#include "sim/histories/history_checker.h"

#include <algorithm>

namespace vordb::sim {

void HistoryChecker::record_put(const Key& key, const std::string& value, OpId op) {
  registers_[key].puts[value] = op;
}

void HistoryChecker::record_delete(const Key& key, OpId op) {
  registers_[key].deletions.push_back(op);
}

void HistoryChecker::record_overwrite(const Key& key, OpId op, const std::string& observed) {
  registers_[key].overwrites.emplace_back(op, observed);
}

void HistoryChecker::record_add(const Key& key, const std::string& element, OpId op) {
  sets_[key].additions[element].push_back({op, next_time(), 0});
}

void HistoryChecker::record_remove(const Key& key, const std::string& element, uint64_t read_time) {
  uint64_t& newest = sets_[key].removal_times[element];
  newest = std::max(newest, read_time);
}

void HistoryChecker::record_set_delete(const Key& key, uint64_t read_time) {
  sets_[key].delete_time = std::max(sets_[key].delete_time, read_time);
}

void HistoryChecker::record_observed_removal(const Key& key, OpId op, const std::string& observed) {
  sets_[key].observed_removals.emplace_back(op, observed);
}

void HistoryChecker::record_increment(const Key& key, int64_t delta, OpId op) {
  counters_[key].increments.push_back({op, next_time(), delta});
}

void HistoryChecker::record_reset(const Key& key, OpId op, int64_t observed) {
  counters_[key].resets.push_back({op, next_time(), observed});
}

void HistoryChecker::record_renewal(const std::string& element, std::vector<std::string> expired) {
  renewals_.push_back({element, std::move(expired)});
}

std::string HistoryChecker::check_expiry(const std::set<std::string>& stored_elements) const {
  for (const Renewal& renewal : renewals_) {
    if (!stored_elements.contains(renewal.element)) continue;
    for (const std::string& element : renewal.expired) {
      if (stored_elements.contains(element))
        return element + " expired before " + renewal.element + " was added, but both are present";
    }
  }
  return {};
}

std::string HistoryChecker::check_register(const Key& key, const std::string* value,
                                           bool disks_intact,
                                           const AckTimestampFn& ack_timestamp) const {
  const auto it = registers_.find(key);
  static const Register kNone;
  const Register& history = it == registers_.end() ? kNone : it->second;
  if (value && !history.puts.contains(*value))
    return key.second + " has a value that was never written";
  if (!disks_intact) return {};
  const auto acked = [&](const auto& put) { return ack_timestamp(put.second); };
  const bool any_acked = std::any_of(history.puts.begin(), history.puts.end(), acked);
  if (!value) return any_acked && history.deletions.empty() ? key.second + " lost its value" : "";
  const uint64_t put_at = ack_timestamp(history.puts.at(*value));
  const auto later = [&](OpId op) { return put_at != 0 && ack_timestamp(op) > put_at; };
  for (const auto& [other, op] : history.puts) {
    if (later(op)) return key.second + " has " + *value + ", but " + other + " was written later";
  }
  if (std::any_of(history.deletions.begin(), history.deletions.end(), later))
    return key.second + " has " + *value + ", but the key was deleted later";
  for (const auto& [op, observed] : history.overwrites) {
    if (*value == observed && ack_timestamp(op))
      return key.second + " has " + observed + ", which was overwritten";
  }
  return {};
}

std::string HistoryChecker::check_set(const Key& key, const std::set<std::string>& elements,
                                      bool disks_intact,
                                      const AckTimestampFn& ack_timestamp) const {
  const auto it = sets_.find(key);
  static const Set kNone;
  const Set& history = it == sets_.end() ? kNone : it->second;
  for (const std::string& element : elements) {
    if (!history.additions.contains(element))
      return key.second + " has " + element + ", which was never added";
  }
  if (!disks_intact) return {};
  for (const auto& [element, additions] : history.additions) {
    const auto removal = history.removal_times.find(element);
    uint64_t removed_at = history.delete_time;
    if (removal != history.removal_times.end()) removed_at = std::max(removed_at, removal->second);
    const bool must_exist =
        std::any_of(additions.begin(), additions.end(), [&](const Write& addition) {
          return addition.time > removed_at && ack_timestamp(addition.op);
        });
    if (must_exist && !elements.contains(element)) return key.second + " lost " + element;
  }
  for (const auto& [op, element] : history.observed_removals) {
    // With several additions, one may have been concurrent with the removal.
    const bool added_once = history.additions.at(element).size() == 1;
    if (added_once && elements.contains(element) && ack_timestamp(op))
      return key.second + " has " + element + ", which was removed";
  }
  return {};
}

std::string HistoryChecker::check_counter(const Key& key, int64_t total,
                                          const AckTimestampFn& ack_timestamp) const {
  const auto it = counters_.find(key);
  static const Counter kNone;
  const Counter& history = it == counters_.end() ? kNone : it->second;
  int64_t low = 0;
  int64_t high = 0;
  for (const Write& increment : history.increments) {
    const bool is_acked = ack_timestamp(increment.op);  // otherwise it may or may not be applied
    low += is_acked || increment.delta < 0 ? increment.delta : 0;
    high += is_acked || increment.delta > 0 ? increment.delta : 0;
  }
  if (low <= total && total <= high) return {};
  return key.second + " is " + std::to_string(total) + ", outside the range " +
         std::to_string(low) + " to " + std::to_string(high);
}

std::string HistoryChecker::check_bit_counter(const Key& key, int64_t total,
                                              const AckTimestampFn& ack_timestamp) const {
  const auto it = counters_.find(key);
  if (it == counters_.end())
    return total == 0 ? "" : key.second + " has a total but was never incremented";
  const auto violation = [&](int64_t bit, const char* problem) {
    return key.second + " is " + std::to_string(total) + ": the increment " + std::to_string(bit) +
           problem;
  };
  int64_t counted = 0;
  for (const Write& increment : it->second.increments) {
    counted |= increment.delta;
    bool may_be_reset = false;
    for (const Write& reset : it->second.resets) {
      may_be_reset |= reset.time > increment.time;
      if ((reset.delta & total & increment.delta) != 0 && ack_timestamp(reset.op))
        return violation(increment.delta, " reappeared after a reset");
    }
    if (!may_be_reset && (total & increment.delta) == 0 && ack_timestamp(increment.op))
      return violation(increment.delta, " is lost");
  }
  return (total & ~counted) == 0 ? "" : violation(total & ~counted, " was never added");
}

}  // namespace vordb::sim
