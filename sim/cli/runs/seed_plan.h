// The seeds of a batch of simulation runs: a range, optionally split into disjoint shards for
// several machines.
#pragma once

#include <cstdint>
#include <set>
#include <string_view>

namespace vordb::sim::cli {

struct SeedPlan {
  uint64_t first = 0;
  uint64_t last = 0;   // inclusive
  uint64_t shard = 1;  // the shard to run, from 1 to `shards`
  uint64_t shards = 1;

  uint64_t count() const;               // seeds in this shard; saturates at UINT64_MAX
  uint64_t seed(uint64_t index) const;  // index < count()
  bool contains(uint64_t seed) const;
};

inline constexpr uint64_t kMaxShards = 1'000'000;

// Parse "A..B" with A <= B, and "i/n" with 1 <= i <= n. Return false if `text` is invalid.
bool parse_seeds(std::string_view text, SeedPlan& plan);
bool parse_shard(std::string_view text, SeedPlan& plan);

// The remaining seeds of one worker: every `step`-th seed of the plan from index `first`, except
// those in `completed_seeds`.
class SeedQueue {
 public:
  // `completed_seeds` must outlive the queue.
  SeedQueue(const SeedPlan& plan, const std::set<uint64_t>& completed_seeds, uint64_t first,
            uint64_t step);

  bool empty() const { return remaining_ == 0; }
  uint64_t next() const { return plan_.seed(index_); }
  void advance();

 private:
  void skip_completed();

  SeedPlan plan_;
  const std::set<uint64_t>* completed_seeds_;
  uint64_t index_;
  uint64_t step_;
  uint64_t remaining_ = 0;
};

}  // namespace vordb::sim::cli
