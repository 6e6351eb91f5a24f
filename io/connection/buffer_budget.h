// The memory budget for the connection buffers of one protocol, as seen by one shard.
//
// Each shard is guaranteed an equal share, because it cannot evict the connections of another
// shard. It may exceed its share while the node as a whole is within the budget, so the largest
// request or response does not depend on the number of shards. The node uses less than twice the
// budget, plus the allocations that exceed it.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

namespace vordb::io {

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

  bool is_exceeded() const {
    if ((*usage_)[shard_].load() <= share_bytes_) return false;
    uint64_t total = 0;
    for (const Usage& usage : *usage_) total += usage.load();
    return total > max_bytes_;
  }

 private:
  // Every request updates its shard's usage, so each has its own cache line and a single writer.
  struct alignas(64) Usage {
    std::atomic<uint64_t> bytes{0};
    uint64_t load() const { return bytes.load(std::memory_order_relaxed); }
  };

  uint64_t max_bytes_;
  uint64_t share_bytes_;
  std::shared_ptr<std::vector<Usage>> usage_;
  uint16_t shard_ = 0;
};

}  // namespace vordb::io
