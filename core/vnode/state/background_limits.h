// Limits on the background work of one shard's vnodes, so that its cost does not grow with the
// number of vnodes that have a backlog.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/base/tick.h"

namespace vordb::vnode {

// A semaphore whose slots are leases, so that a vnode that is dropped or stuck cannot leak one.
class SlotLeases {
 public:
  // Acquires or renews the vnode's slot until `expiry_us`. Returns false if other vnodes hold all
  // `max_slots`.
  bool acquire(PlacementId id, uint64_t max_slots, uint64_t now_us, uint64_t expiry_us) {
    std::erase_if(expiry_us_, [&](const auto& lease) { return lease.second <= now_us; });
    // If the limit has shrunk, the excess leases are not renewed.
    if (expiry_us_.size() - expiry_us_.count(id) >= max_slots) {
      expiry_us_.erase(id);
      is_contended_ = true;
      return false;
    }
    expiry_us_[id] = expiry_us;
    return true;
  }
  void release(PlacementId id) {
    if (expiry_us_.erase(id) > 0 && std::exchange(is_contended_, false)) is_wakeup_pending_ = true;
  }
  size_t size() const { return expiry_us_.size(); }
  // Returns true once after the release of a slot for which another vnode may be waiting.
  bool take_wakeup() { return std::exchange(is_wakeup_pending_, false); }

 private:
  std::map<PlacementId, uint64_t> expiry_us_;
  bool is_contended_ = false;
  bool is_wakeup_pending_ = false;
  VORDB_FIELDS(SlotLeases, expiry_us_, is_contended_, is_wakeup_pending_)
};

// Limits the vnodes that have a request for data in flight to one distant node (S9). Each waits for
// its response, so a long round trip needs many of them, while a slow link is congested by a few.
// As in TCP Vegas (Brakmo and Peterson, 1995), the limit follows the queueing delay.
class TransferWindow {
 public:
  static constexpr uint64_t kMaxDelayUs = 250'000;
  static constexpr uint64_t kMaxExtraTimeoutUs = 20'000'000;

  // See SlotLeases. `max_slots` caps the window.
  bool acquire(PlacementId id, uint64_t max_slots, uint64_t now_us, uint64_t expiry_us) {
    size_ = std::min(size_, max_slots);
    return slots_.acquire(id, size_, now_us, expiry_us);
  }
  SlotLeases& slots() { return slots_; }
  const SlotLeases& slots() const { return slots_; }

  // Records that a request was answered, or has timed out, after `latency_us`.
  void record_latency(uint64_t latency_us, uint64_t round_trip_us, uint64_t now_us) {
    latency_us_ = std::max(latency_us, latency_us_ - latency_us_ / 4);
    if (latency_us <= round_trip_us + kMaxDelayUs) {
      if (2 * slots_.size() >= size_) ++size_;
    } else if (now_us >= last_decrease_us_ + latency_us) {  // it was sent after the last decrease
      size_ = std::max<uint64_t>(size_ / 2, 1);
      last_decrease_us_ = now_us;
    }
  }
  // The time to add to a request's timeout. A repeated request would add to the congestion.
  uint64_t extra_timeout_us() const { return std::min(2 * latency_us_, kMaxExtraTimeoutUs); }
  // Whether the link has carried many transfers at once without delay.
  bool is_fast() const { return size_ >= 16; }

 private:
  SlotLeases slots_;
  uint64_t size_ = 2;
  uint64_t latency_us_ = 0;  // a recent maximum
  uint64_t last_decrease_us_ = 0;
  VORDB_FIELDS(TransferWindow, slots_, size_, latency_us_, last_decrease_us_)
};

// Rate-limits transfers whose size is known only afterwards: check allows(), transfer the data, and
// then call charge(). Permits a burst of one shard tick (kTickMs).
class ByteRateLimit {
 public:
  bool allows(uint64_t now_us) const { return busy_until_us_ <= now_us + kTickMs * 1000; }
  // A `bytes_per_s` of 0 is unlimited.
  void charge(uint64_t bytes, uint64_t bytes_per_s, uint64_t now_us) {
    if (bytes_per_s == 0) return;
    busy_until_us_ = std::max(busy_until_us_, now_us) + bytes * 1'000'000 / bytes_per_s;
  }

 private:
  uint64_t busy_until_us_ = 0;
  VORDB_FIELDS(ByteRateLimit, busy_until_us_)
};

// Limits the uncommitted bytes of mutations that write much more data than their requests contain,
// such as APPEND to a large string. Admission control cannot do this, because it sees only request
// sizes. The byte count expires, so that a dropped vnode cannot leak the bytes that it charged.
//
// The time of scripts is charged as bytes too, so the budget also bounds their share of a turn.
class ExpansionBudget {
 public:
  static constexpr uint64_t kBytes = 16 << 20;
  static constexpr uint64_t kExpiryUs = 10'000'000;  // counted from the last charge

  // Whether a mutation that has waited since `since_us` (UINT64_MAX: not yet) must wait. A much
  // older waiter goes first. Otherwise the key that releases the budget would always take it again.
  bool must_wait(uint64_t since_us, uint64_t now_us) const {
    const uint64_t start_us = std::min(since_us, now_us);
    const bool has_older =
        start_us > oldest_wait_us_ && start_us - oldest_wait_us_ > kTickMs * 1000;
    return now_us < expiry_us_ && (bytes_ >= kBytes || has_older);
  }
  // Only the oldest waiter is tracked. Each one calls add_waiter() again after every commit.
  void add_waiter(uint64_t since_us) { oldest_wait_us_ = std::min(oldest_wait_us_, since_us); }
  void remove_waiter(uint64_t since_us) {
    if (since_us <= oldest_wait_us_) oldest_wait_us_ = UINT64_MAX;
  }
  void charge(uint64_t bytes, uint64_t now_us) {
    if (now_us >= expiry_us_) *this = {};
    bytes_ += bytes;
    expiry_us_ = now_us + kExpiryUs;
  }
  void release(uint64_t bytes) { bytes_ -= std::min(bytes, bytes_); }

 private:
  uint64_t bytes_ = 0;
  uint64_t expiry_us_ = 0;
  uint64_t oldest_wait_us_ = UINT64_MAX;
  VORDB_FIELDS(ExpansionBudget, bytes_, expiry_us_, oldest_wait_us_)
};

struct BackgroundLimits {
  SlotLeases catch_ups;  // concurrent transfers of missed mutations from nearby nodes
  std::map<NodeNumber, TransferWindow> distant_transfers;  // catch-ups and snapshots, by source
  ByteRateLimit catch_up_rate;
  ByteRateLimit gossip_rate;  // anti-entropy data that the peer did not request
  ByteRateLimit scrub_rate;   // in records
  SlotLeases fast_scans;      // concurrent garbage collection scans that have fallen behind
  ExpansionBudget expansions;

  void release_transfer(PlacementId id) {
    catch_ups.release(id);
    for (auto& [source, window] : distant_transfers) window.slots().release(id);
  }
  // Returns true once after the release of a slot for which a catch-up may be waiting.
  bool take_transfer_wakeup() {
    bool is_due = catch_ups.take_wakeup();
    for (auto& [source, window] : distant_transfers) is_due |= window.slots().take_wakeup();
    return is_due;
  }
  size_t distant_transfer_count() const {
    size_t count = 0;
    for (const auto& [source, window] : distant_transfers) count += window.slots().size();
    return count;
  }
  VORDB_FIELDS(BackgroundLimits, catch_ups, distant_transfers, catch_up_rate, gossip_rate,
               scrub_rate, fast_scans, expansions)
};

}  // namespace vordb::vnode
