// SplitMix64 (Steele, Lea and Flood, OOPSLA 2014), a small pseudorandom number generator.
#pragma once

#include <cstdint>

namespace vordb {

// Advances `state`, which may start at any value, and returns 64 random bits.
constexpr uint64_t split_mix(uint64_t& state) {
  uint64_t bits = state += 0x9e3779b97f4a7c15;
  bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
  bits = (bits ^ bits >> 27) * 0x94d049bb133111eb;
  return bits ^ bits >> 31;
}

}  // namespace vordb
