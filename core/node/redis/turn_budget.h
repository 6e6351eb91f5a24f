// Limits the time that the Redis connections of a shard use between two polls of its event loop, so
// that no number of expensive commands can delay heartbeats and replication for long. Once the
// budget is spent, connections wait in a fair queue, where the cheap ones overtake the expensive
// ones (self-clocked fair queueing; Golestani, 1994). Used only by the loop's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "core/env/event_loop.h"

namespace vordb {

class TurnBudget : public std::enable_shared_from_this<TurnBudget> {
 public:
  static constexpr uint64_t kTurnUs = 5'000;
  // A connection starts no further command after this much time.
  static constexpr uint64_t kSliceUs = 1'000;

  explicit TurnBudget(EventLoop& loop) : loop_(loop) {}

  bool is_spent() const { return spent_us_ >= kTurnUs; }
  // Requires is_spent(). Calls `resume` in a later turn, at a time when the budget is not spent.
  void wait(uint64_t expected_us, std::function<void()> resume) {
    waiting_.emplace(virtual_us_ + expected_us, std::move(resume));
  }
  // Small charges add up over several turns, which saves a handler per turn.
  void charge(uint64_t duration_us) {
    const bool was_spent = is_spent();
    spent_us_ += duration_us;
    if (!was_spent && is_spent()) loop_.post([self = shared_from_this()] { self->renew(); });
  }

 private:
  void renew() {
    for (spent_us_ = 0; !is_spent() && !waiting_.empty();) {
      const auto next = waiting_.extract(waiting_.begin());
      virtual_us_ = next.key();
      next.mapped()();
    }
  }

  EventLoop& loop_;
  uint64_t spent_us_ = 0;
  uint64_t virtual_us_ = 0;
  std::multimap<uint64_t, std::function<void()>> waiting_;  // by virtual finishing time
};

}  // namespace vordb
