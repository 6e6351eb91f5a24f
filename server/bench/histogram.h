// A log-linear histogram of 64-bit values. Each power of two is divided into 64 equal bins, so a
// quantile is exact below 64 and otherwise at most 1/64 (1.6%) too high. Recording takes constant
// time, and the size is fixed at 30 KB.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>

namespace vordb::server {

class Histogram {
 public:
  void record(uint64_t value, uint64_t times = 1) {
    bins_[bin_index(value)] += times;
    count_ += times;
    sum_ += double(value) * double(times);
    min_ = std::min(min_, value);
    max_ = std::max(max_, value);
  }

  void merge(const Histogram& other) {
    for (size_t i = 0; i < bins_.size(); ++i) bins_[i] += other.bins_[i];
    count_ += other.count_;
    sum_ += other.sum_;
    min_ = std::min(min_, other.min_);
    max_ = std::max(max_, other.max_);
  }

  uint64_t count() const { return count_; }
  uint64_t min() const { return count_ == 0 ? 0 : min_; }
  uint64_t max() const { return max_; }
  double mean() const { return count_ == 0 ? 0 : sum_ / double(count_); }

  // Returns the quantile for `fraction` (0 to 1), rounded up to the end of its bin and clamped to
  // the recorded range. Returns 0 if the histogram is empty.
  uint64_t quantile(double fraction) const {
    const double rank = std::clamp(fraction, 0.0, 1.0) * double(count_);
    uint64_t cumulative_count = 0;
    for (size_t i = 0; i < bins_.size(); ++i) {
      cumulative_count += bins_[i];
      if (cumulative_count != 0 && double(cumulative_count) >= rank)
        return std::clamp(bin_upper_bound(i), min_, max_);
    }
    return max_;
  }

 private:
  static constexpr int kBinBits = 6;
  static constexpr uint64_t kBins = 1 << kBinBits;

  // Values below 64 have one bin each. Larger values are binned by their 7 most significant bits.
  static size_t bin_index(uint64_t value) {
    if (value < kBins) return value;
    const int shift = std::bit_width(value) - 1 - kBinBits;
    return (uint64_t(shift) << kBinBits) + (value >> shift);
  }

  // Returns the largest value in a bin.
  static uint64_t bin_upper_bound(size_t bin) {
    if (bin < kBins) return bin;
    const int shift = int(bin >> kBinBits) - 1;
    const uint64_t top = (bin & (kBins - 1)) + kBins;
    return (top << shift) + ((uint64_t{1} << shift) - 1);
  }

  std::array<uint64_t, (64 - kBinBits + 1) * kBins> bins_{};
  uint64_t count_ = 0;
  double sum_ = 0;
  uint64_t min_ = UINT64_MAX;
  uint64_t max_ = 0;
};

}  // namespace vordb::server
