// A histogram of durations from 10 µs to 10 s.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace vordb {

struct LatencyHistogram {
  // Inclusive upper bounds. A final +Inf bucket follows.
  static constexpr std::array<uint64_t, 18> kBoundsUs = {
      10,    25,    50,    100,    250,    500,    1000,    2500,    5000,
      10000, 25000, 50000, 100000, 250000, 500000, 1000000, 5000000, 10000000};

  std::array<uint64_t, kBoundsUs.size() + 1> buckets{};  // not cumulative
  uint64_t sum_us = 0;

  void record(uint64_t duration_us) {
    size_t bucket = 0;
    while (bucket < kBoundsUs.size() && duration_us > kBoundsUs[bucket]) ++bucket;
    ++buckets[bucket];
    sum_us += duration_us;
  }
  void add(const LatencyHistogram& other) {
    for (size_t i = 0; i < buckets.size(); ++i) buckets[i] += other.buckets[i];
    sum_us += other.sum_us;
  }
};

}  // namespace vordb
