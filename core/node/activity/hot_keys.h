// Finds the most frequently requested keys in a sample of the requests, with bounded memory.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "proto/node_report.pb.h"

namespace vordb {

// Chooses about 1,000 requests per second at random, or all if there are fewer.
class RequestSampler {
 public:
  // Call for each request. If it returns true, the request is chosen, and take_weight() must
  // follow.
  bool is_due() { return --countdown_ == 0; }
  // Returns the number of requests that the chosen one stands for.
  uint64_t take_weight(uint64_t now_us);

 private:
  uint64_t countdown_ = 1;
  uint64_t interval_ = 1;  // the mean number of requests per sample
  uint64_t period_start_us_ = 0;
  uint64_t period_samples_ = 0;
  uint64_t random_state_ = 0;
};

// Counts the requests of the last 5 to 10 s by key. When the table is full, it forgets its colder
// half, as in lossy counting (Manku and Motwani, 2002), so the rates are lower bounds.
class HotKeys {
 public:
  void add(std::string bucket, std::string key, bool is_write, uint64_t weight, uint64_t now_us);
  // Returns up to `limit` keys, the hottest first.
  std::vector<pb::HotKeyReport> top(size_t limit, uint64_t now_us);

 private:
  struct Counts {
    uint64_t reads = 0;
    uint64_t writes = 0;
    uint64_t samples = 0;
    uint64_t total() const { return reads + writes; }
  };
  using Table = std::map<std::pair<std::string, std::string>, Counts>;

  void rotate(uint64_t now_us);

  Table current_;
  Table previous_;
  uint64_t current_start_us_ = 0;
  uint64_t previous_start_us_ = 0;
};

}  // namespace vordb
