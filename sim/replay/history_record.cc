#include "sim/replay/history_record.h"

#include <algorithm>

namespace vordb::sim {

void HistoryRecord::put(const Key& key, const std::string& value, OpId op) {
  registers_[key].puts[value] = op;
}

void HistoryRecord::erase_value(const Key& key, OpId op) {
  registers_[key].deletions.push_back(op);
}

void HistoryRecord::overwrites(const Key& key, OpId op, const std::string& shown) {
  registers_[key].overwritten.emplace_back(op, shown);
}

void HistoryRecord::add(const Key& key, const std::string& element, OpId op) {
  sets_[key].added[element].push_back({op, now(), 0});
}

void HistoryRecord::remove(const Key& key, const std::string& element, uint64_t seen_at) {
  uint64_t& newest = sets_[key].removed[element];
  newest = std::max(newest, seen_at);
}

void HistoryRecord::erase(const Key& key, uint64_t seen_at) {
  sets_[key].erased = std::max(sets_[key].erased, seen_at);
}

void HistoryRecord::takes_away(const Key& key, OpId op, const std::string& shown) {
  sets_[key].taken_away.emplace_back(op, shown);
}

void HistoryRecord::count(const Key& key, int64_t by, OpId op) {
  counters_[key].counts.push_back({op, now(), by});
}

void HistoryRecord::reset(const Key& key, OpId op, int64_t shown) {
  counters_[key].resets.push_back({op, now(), shown});
}

void HistoryRecord::renewed(const std::string& element, std::vector<std::string> expired) {
  renewals_.push_back({element, std::move(expired)});
}

std::string HistoryRecord::expired_shown(const std::set<std::string>& live) const {
  for (const Renewal& renewal : renewals_) {
    if (!live.contains(renewal.element)) continue;
    for (const std::string& element : renewal.expired) {
      if (live.contains(element))
        return element + " expired before " + renewal.element + " was added, but both are present";
    }
  }
  return {};
}

std::string HistoryRecord::wrong_value(const Key& key, const std::string* value, bool kept,
                                       const Acknowledged& acknowledged) const {
  const auto at = registers_.find(key);
  static const Register kNone;
  const Register& history = at == registers_.end() ? kNone : at->second;
  if (value && !history.puts.contains(*value))
    return key.second + " has a value that was never written";
  if (!kept) return {};
  const auto acked = [&](const auto& put) { return acknowledged(put.second); };
  const bool some = std::any_of(history.puts.begin(), history.puts.end(), acked);
  if (!value) return some && history.deletions.empty() ? key.second + " lost its value" : "";
  const uint64_t put_at = acknowledged(history.puts.at(*value));
  const auto later = [&](OpId op) { return put_at != 0 && acknowledged(op) > put_at; };
  for (const auto& [other, op] : history.puts) {
    if (later(op)) return key.second + " has " + *value + ", but " + other + " was written later";
  }
  if (std::any_of(history.deletions.begin(), history.deletions.end(), later))
    return key.second + " has " + *value + ", but was deleted later";
  for (const auto& [op, shown] : history.overwritten) {
    if (*value == shown && acknowledged(op))
      return key.second + " has " + shown + ", which was overwritten";
  }
  return {};
}

std::string HistoryRecord::wrong_members(const Key& key, const std::set<std::string>& shown,
                                         bool kept, const Acknowledged& acknowledged) const {
  const auto at = sets_.find(key);
  static const Set kNone;
  const Set& history = at == sets_.end() ? kNone : at->second;
  for (const std::string& element : shown) {
    if (!history.added.contains(element))
      return key.second + " has " + element + ", which was never added";
  }
  if (!kept) return {};
  for (const auto& [element, additions] : history.added) {
    const auto removal = history.removed.find(element);
    uint64_t gone = history.erased;
    if (removal != history.removed.end()) gone = std::max(gone, removal->second);
    const bool stays = std::any_of(additions.begin(), additions.end(), [&](const Write& addition) {
      return addition.time > gone && acknowledged(addition.op);
    });
    if (stays && !shown.contains(element)) return key.second + " lost " + element;
  }
  for (const auto& [op, element] : history.taken_away) {
    // With several additions, one may have been concurrent with the removal.
    const bool once = history.added.at(element).size() == 1;
    if (once && shown.contains(element) && acknowledged(op))
      return key.second + " has " + element + ", which was removed";
  }
  return {};
}

std::string HistoryRecord::wrong_total(const Key& key, int64_t total,
                                       const Acknowledged& acknowledged) const {
  const auto at = counters_.find(key);
  static const Counter kNone;
  const Counter& history = at == counters_.end() ? kNone : at->second;
  int64_t low = 0;
  int64_t high = 0;
  for (const Write& count : history.counts) {
    const bool sure = acknowledged(count.op);  // otherwise it may or may not be applied
    low += sure || count.by < 0 ? count.by : 0;
    high += sure || count.by > 0 ? count.by : 0;
  }
  if (low <= total && total <= high) return {};
  return key.second + " is " + std::to_string(total) + ", outside the range " +
         std::to_string(low) + " to " + std::to_string(high);
}

std::string HistoryRecord::wrong_bits(const Key& key, int64_t total,
                                      const Acknowledged& acknowledged) const {
  const auto at = counters_.find(key);
  if (at == counters_.end())
    return total == 0 ? "" : key.second + " has a total but was never incremented";
  const auto wrong = [&](int64_t bit, const char* what) {
    return key.second + " is " + std::to_string(total) + ": " + std::to_string(bit) + what;
  };
  int64_t counted = 0;
  for (const Write& count : at->second.counts) {
    counted |= count.by;
    bool may_be_reset = false;
    for (const Write& reset : at->second.resets) {
      may_be_reset |= reset.time > count.time;
      if ((reset.by & total & count.by) != 0 && acknowledged(reset.op))
        return wrong(count.by, " reappeared after a reset");
    }
    if (!may_be_reset && (total & count.by) == 0 && acknowledged(count.op))
      return wrong(count.by, " is lost");
  }
  return (total & ~counted) == 0 ? "" : wrong(total & ~counted, " was never added");
}

}  // namespace vordb::sim
