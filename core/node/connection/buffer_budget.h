// The memory budget for the connection buffers of one protocol, as seen by one shard.
//
// Each shard is guaranteed an equal share. It may borrow more while the node as a whole is within
// the budget, so the largest request or response does not depend on the number of shards. The node
// uses less than twice the budget, plus the allocations that exceed it. A shard cannot evict the
// connections of another, so it reports a shortage, which the others look for periodically.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

namespace vordb {

class BufferBudget {
 public:
  // Creates the budget of a node, as seen by shard 0. Copies share the usage.
  explicit BufferBudget(uint64_t max_bytes = UINT64_MAX, uint16_t shards = 1)
      : max_bytes_(max_bytes),
        share_bytes_(max_bytes / shards),
        usage_(std::make_shared<std::vector<Usage>>(shards)) {}

  // Returns the same budget as seen by `shard`. Only that shard's thread may use the result.
  BufferBudget for_shard(uint16_t shard) const {
    BufferBudget budget = *this;
    budget.shard_ = shard;
    return budget;
  }

  // Records that a connection of this shard now holds `new_bytes` instead of `old_bytes`.
  void update(uint64_t old_bytes, uint64_t new_bytes) {
    Usage& own = (*usage_)[shard_];
    own.bytes.store(own.load() - old_bytes + new_bytes, std::memory_order_relaxed);
  }

  uint64_t held_bytes() const { return (*usage_)[shard_].load(); }  // by this shard
  bool is_borrowing() const { return held_bytes() > share_bytes_; }

  bool is_exceeded() const {
    if (!is_borrowing()) return false;
    uint64_t total = 0;
    for (const Usage& usage : *usage_) total += usage.load();
    return total > max_bytes_;
  }

  void report_shortage() {
    for (size_t shard = 0; shard < usage_->size(); ++shard) {
      if (shard != shard_) (*usage_)[shard].has_shortage.store(true, std::memory_order_relaxed);
    }
  }

  // Returns whether another shard has reported a shortage since the last call.
  bool take_shortage() {
    return (*usage_)[shard_].has_shortage.exchange(false, std::memory_order_relaxed);
  }

 private:
  // Every request updates its shard's usage, so each has its own cache line.
  struct alignas(64) Usage {
    std::atomic<uint64_t> bytes{0};  // has a single writer
    std::atomic<bool> has_shortage{false};
    uint64_t load() const { return bytes.load(std::memory_order_relaxed); }
  };

  uint64_t max_bytes_;
  uint64_t share_bytes_;
  std::shared_ptr<std::vector<Usage>> usage_;
  uint16_t shard_ = 0;
};

}  // namespace vordb
