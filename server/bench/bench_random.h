// Random numbers and key distributions for generated load.
#pragma once

#include <cmath>
#include <cstdint>

#include "core/base/split_mix.h"

namespace vordb::server {

// SplitMix64 (Steele, Lea, Flood 2014).
class BenchRandom {
 public:
  explicit BenchRandom(uint64_t seed) : state_(seed) {}

  uint64_t next() { return split_mix(state_); }

  // Returns a key below `keys` with YCSB's scrambled Zipfian distribution: a rank among 10^10 items
  // (Gray et al. 1994, "Quickly generating billion-record synthetic databases") is hashed to a key.
  // The hottest key gets about 3.8% of the requests, however large the key space is.
  uint64_t zipfian(uint64_t keys) {
    constexpr double kItems = 1e10, kTheta = 0.99;
    constexpr double kZeta = 26.46902820178302;  // sum of 1 / i^kTheta over all items
    static const double zeta2 = 1 + std::pow(0.5, kTheta);
    static const double eta = (1 - std::pow(2 / kItems, 1 - kTheta)) / (1 - zeta2 / kZeta);
    const double u = double(next() >> 11) * 0x1p-53;
    const uint64_t rank = u * kZeta < zeta2
                              ? uint64_t{u * kZeta >= 1}
                              : uint64_t(kItems * std::pow(eta * u - eta + 1, 1 / (1 - kTheta)));
    return BenchRandom(rank).next() % keys;
  }

 private:
  uint64_t state_;
};

}  // namespace vordb::server
