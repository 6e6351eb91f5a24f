#include "core/vnode/state/key_observers.h"

#include <algorithm>

namespace vordb::vnode {

namespace {

// Clients do not report the end of a watch, so the oldest one makes room for a new one.
constexpr size_t kMaxWatches = 1024;
// Further clients find their elements only when they renew.
constexpr size_t kMaxWaiters = 50'000;
constexpr uint64_t kWaiterLeaseUs = 3 * kWaiterRenewalUs;

}  // namespace

uint64_t KeyObservers::begin_watch(uint64_t key, uint64_t home_epoch, uint64_t new_id,
                                   uint64_t now_us) {
  const uint64_t current = watch_id(key, home_epoch);
  const uint64_t id = current != 0 ? current : new_id;
  if (watches_.size() == kMaxWatches && !is_watched(key)) {
    watches_.erase(std::ranges::min_element(watches_, {},
                                            [](const auto& row) { return row.second.joined_us; }));
  }
  watches_[key] = {id, home_epoch, now_us};
  return id;
}

uint64_t KeyObservers::watch_id(uint64_t key, uint64_t home_epoch) const {
  const auto at = watches_.find(key);
  return at != watches_.end() && at->second.home_epoch == home_epoch ? at->second.id : 0;
}

void KeyObservers::add_waiter(const KeyRead& read, const KeyInterest& interest, uint64_t now_us) {
  const KeyAndNumber name{read.key_hash + interest.queue, interest.waiter};
  if (waiters_.size() == kMaxWaiters && !waiters_.contains(name)) return;
  const uint64_t place = waiters_.try_emplace(name, Waiter{next_place_++}).first->second.place;
  waiters_[name] = {place, now_us, read.from, read.shard};
  queue_[{name.first, place}] = interest.waiter;
}

void KeyObservers::erase(KeyAndNumber name) {
  if (const auto waiter = waiters_.extract(name)) queue_.erase({name.first, waiter.mapped().place});
}

void KeyObservers::wake(uint64_t key, uint8_t queue, uint64_t count,
                        std::vector<Envelope>& outbox) {
  key += queue;
  for (auto at = queue_.lower_bound({key, 0});
       count > 0 && at != queue_.end() && at->first.first == key; at = queue_.erase(at), --count) {
    const Waiter& waiter = waiters_.at({key, at->second});
    outbox.push_back(
        {{ActorKind::kCoordinator, waiter.shard, {}}, KeyWake{at->second}, waiter.node});
  }
}

void KeyObservers::expire_waiters(uint64_t now_us) {
  for (auto next = waiters_.begin(); next != waiters_.end();) {
    const auto& [name, waiter] = *next++;
    if (waiter.renewed_us + kWaiterLeaseUs < now_us) erase(name);
  }
}

}  // namespace vordb::vnode
