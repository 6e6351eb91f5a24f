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
    if (!expiry_us_.contains(id) && expiry_us_.size() >= max_slots) {
      is_contended_ = true;
      return false;
    }
    expiry_us_[id] = expiry_us;
    return true;
  }
  void release(PlacementId id) {
    if (expiry_us_.erase(id) > 0 && std::exchange(is_contended_, false)) is_wakeup_pending_ = true;
  }
  // Returns true once after the release of a slot for which another vnode may be waiting.
  bool take_wakeup() { return std::exchange(is_wakeup_pending_, false); }

 private:
  std::map<PlacementId, uint64_t> expiry_us_;
  bool is_contended_ = false;
  bool is_wakeup_pending_ = false;
  VORDB_FIELDS(SlotLeases, expiry_us_, is_contended_, is_wakeup_pending_)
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
class ExpansionBudget {
 public:
  static constexpr uint64_t kBytes = 16 << 20;
  static constexpr uint64_t kExpiryUs = 10'000'000;  // counted from the last charge

  bool is_exhausted(uint64_t now_us) const { return bytes_ >= kBytes && now_us < expiry_us_; }
  void charge(uint64_t bytes, uint64_t now_us) {
    bytes_ = (now_us < expiry_us_ ? bytes_ : 0) + bytes;
    expiry_us_ = now_us + kExpiryUs;
  }
  void release(uint64_t bytes) { bytes_ -= std::min(bytes, bytes_); }

 private:
  uint64_t bytes_ = 0;
  uint64_t expiry_us_ = 0;
  VORDB_FIELDS(ExpansionBudget, bytes_, expiry_us_)
};

struct BackgroundLimits {
  SlotLeases catch_ups;  // concurrent transfers of missed mutations
  ByteRateLimit catch_up_rate;
  ByteRateLimit gossip_rate;  // anti-entropy data that the peer did not request
  SlotLeases fast_scans;      // concurrent garbage collection scans that have fallen behind
  ExpansionBudget expansions;
  VORDB_FIELDS(BackgroundLimits, catch_ups, catch_up_rate, gossip_rate, fast_scans, expansions)
};

}  // namespace vordb::vnode
