#include "core/node/access/unauthenticated_pool.h"

#include <utility>

namespace vordb {

UnauthenticatedPool::Id UnauthenticatedPool::add(const std::string& address,
                                                 std::function<void()> close) {
  const auto count = addresses_.try_emplace(address).first;
  ++count->second;
  entries_.emplace(++last_id_, Entry{count, std::move(close)});
  return last_id_;
}

void UnauthenticatedPool::remove(Id id) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return;
  const Entry& entry = found->second;
  charged_bytes_ -= entry.charged_bytes;
  if (--entry.address->second == 0) addresses_.erase(entry.address);
  entries_.erase(found);
}

void UnauthenticatedPool::set_memory(Id id, size_t bytes) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return;
  const size_t charge = bytes > kAllowanceBytes ? bytes : 0;
  charged_bytes_ -= std::exchange(found->second.charged_bytes, charge);
  charged_bytes_ += charge;
  while (charged_bytes_ > kBudgetBytes && evict(1, id)) {
  }
}

bool UnauthenticatedPool::evict_one() { return evict(0, 0); }

bool UnauthenticatedPool::evict(size_t min_charged_bytes, Id excluded_id) {
  Id victim = 0;
  size_t max_count = 0;
  for (const auto& [id, entry] : entries_) {
    if (id == excluded_id || entry.charged_bytes < min_charged_bytes ||
        entry.address->second <= max_count)
      continue;
    victim = id;
    max_count = entry.address->second;
    if (2 * max_count >= entries_.size()) break;  // no other address can have more
  }
  if (victim == 0) return false;
  const std::function<void()> close = std::move(entries_.at(victim).close);
  remove(victim);
  close();
  return true;
}

size_t UnauthenticatedPool::connections_from(const std::string& address) const {
  const auto found = addresses_.find(address);
  return found == addresses_.end() ? 0 : found->second;
}

}  // namespace vordb
