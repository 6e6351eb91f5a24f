// Simulated clocks. A node's wall clock starts at a fixed date, drifts by parts per million, and
// may be stepped in either direction at any time. Its monotonic clock only drifts. All arithmetic
// is integer, so results are the same on every platform.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/env/clock.h"

namespace vordb::sim {

// The time of one node, shared by the clocks of its shards.
class NodeTime {
 public:
  static constexpr uint64_t kDefaultStartMs = 1'800'000'000'000;  // in 2027

  // `start_ms` is the Unix time at which `now_us` is 0.
  explicit NodeTime(const uint64_t& now_us, uint64_t start_ms = kDefaultStartMs)
      : now_us_(now_us), start_ms_(start_ms) {}

  // The wall time of a clock without drift or steps.
  uint64_t true_ms() const { return start_ms_ + now_us_ / 1000; }

  uint64_t wall_ms() const { return uint64_t(int64_t(start_ms_ + local_us() / 1000) + offset_ms_); }
  uint64_t monotonic_us() const { return local_us(); }

  void step(int64_t delta_ms) {
    highest_lead_ms_ = highest_lead_ms();
    offset_ms_ += delta_ms;
    ++step_count_;
  }

  // From now on the clocks gain `ppm` microseconds per second (negative: lose).
  void set_drift(int32_t ppm) {
    highest_lead_ms_ = highest_lead_ms();
    base_local_us_ = local_us();
    base_us_ = now_us_;
    ppm_ = ppm;
  }

  // The furthest that the wall clock has been ahead of true_ms(); negative if it was always behind.
  int64_t highest_lead_ms() const {
    return std::max(highest_lead_ms_, int64_t(wall_ms()) - int64_t(true_ms()));
  }
  uint32_t step_count() const { return step_count_; }

  // Injects a clock error beyond max_clock_drift_ms. SimClock includes the error. wall_ms(), which
  // the checkers use, excludes it, because the node must keep the error out of timestamps and
  // expiry times (C33).
  void set_error_ms(int64_t error_ms) { error_ms_ = error_ms; }
  int64_t error_ms() const { return error_ms_; }

 private:
  uint64_t local_us() const {
    const int64_t elapsed_us = int64_t(now_us_ - base_us_);
    return base_local_us_ + uint64_t(elapsed_us + elapsed_us * ppm_ / 1'000'000);
  }

  const uint64_t& now_us_;
  const uint64_t start_ms_;
  uint64_t base_us_ = 0;
  uint64_t base_local_us_ = 0;
  int64_t offset_ms_ = 0;
  int64_t error_ms_ = 0;
  int64_t highest_lead_ms_ = INT64_MIN;
  int32_t ppm_ = 0;
  uint32_t step_count_ = 0;
};

class SimClock : public Clock {
 public:
  // Each reading of the CPU time advances it by `cpu_step_us`.
  explicit SimClock(const NodeTime& time, uint64_t cpu_step_us = 0)
      : time_(time), cpu_step_us_(cpu_step_us) {}
  uint64_t wall_ms() override { return time_.wall_ms() + uint64_t(time_.error_ms()); }
  uint64_t monotonic_us() override { return time_.monotonic_us(); }
  uint64_t cpu_us() override { return used_cpu_us_ += cpu_step_us_; }
  uint64_t used_cpu_us() const { return used_cpu_us_; }

 private:
  const NodeTime& time_;
  uint64_t cpu_step_us_;
  uint64_t used_cpu_us_ = 0;
};

}  // namespace vordb::sim
