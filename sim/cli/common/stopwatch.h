// Measures the real time elapsed since construction.
#pragma once

#include <chrono>
#include <cstdint>

namespace vordb::sim::cli {

class Stopwatch {
 public:
  double seconds() const {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - start_).count();
  }
  uint64_t ms() const { return uint64_t(seconds() * 1000); }

 private:
  std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
};

}  // namespace vordb::sim::cli
