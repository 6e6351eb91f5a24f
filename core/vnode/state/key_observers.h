// The watches and waiters (core/api/key_interest.h) of a vnode's keys. This is soft state: the loss
// of a watch aborts its transaction, and that of a waiter delays its client until the next renewal.
// Keys are identified by their ring hash, so a collision has the same harmless effects.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "core/api/key_interest.h"
#include "core/api/messages.h"
#include "core/base/fields.h"

namespace vordb::vnode {

class KeyObservers {
 public:
  bool empty() const { return watches_.empty() && waiters_.empty(); }

  // ---- watches. All clients that have seen the same state of a key share one.

  // Returns the ID of the key's watch, which is `new_id` (not 0) unless one exists. Times are
  // monotonic.
  uint64_t begin_watch(uint64_t key, uint64_t home_epoch, uint64_t new_id, uint64_t now_us);
  // Returns 0 if the key has no watch of this home epoch.
  uint64_t watch_id(uint64_t key, uint64_t home_epoch) const;
  bool is_watched(uint64_t key) const { return watches_.contains(key); }
  void end_watch(uint64_t key) { watches_.erase(key); }

  // ---- waiters. Those of each KeyInterest::queue are kept apart, by adding it to the key.

  // Adds or renews a waiter for the sender of `read`. A renewed one keeps its place in the queue,
  // even if it was woken.
  void add_waiter(const KeyRead& read, const KeyInterest& interest, uint64_t now_us);
  void remove_waiter(uint64_t key, const KeyInterest& interest) {
    erase({key + interest.queue, interest.waiter});
  }
  // Appends a KeyWake for the `count` oldest waiters that have had none since their last renewal.
  void wake(uint64_t key, uint8_t queue, uint64_t count, std::vector<Envelope>& outbox);
  // Removes the waiters that have missed several renewals.
  void expire_waiters(uint64_t now_us);

 private:
  struct Watch {
    uint64_t id = 0;
    uint64_t home_epoch = 0;
    uint64_t joined_us = 0;
    VORDB_FIELDS(Watch, id, home_epoch, joined_us)
  };
  struct Waiter {
    uint64_t place = 0;
    uint64_t renewed_us = 0;
    NodeNumber node = 0;  // the coordinator's; 0: this node
    uint16_t shard = 0;
    VORDB_FIELDS(Waiter, place, renewed_us, node, shard)
  };
  using KeyAndNumber = std::pair<uint64_t, uint64_t>;

  void erase(KeyAndNumber name);

  std::map<uint64_t, Watch> watches_;       // by key
  std::map<KeyAndNumber, Waiter> waiters_;  // by key and ID
  std::map<KeyAndNumber, uint64_t> queue_;  // the IDs of the waiters to wake, by key and place
  uint64_t next_place_ = 0;
  VORDB_FIELDS(KeyObservers, watches_, waiters_, queue_, next_place_)
};

}  // namespace vordb::vnode
