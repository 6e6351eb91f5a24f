// The production implementation of Clock (core/env/clock.h). The system clocks are sampled once per
// event, so time does not advance while an event is handled, as in the simulator.
#pragma once

#include <chrono>
#include <ctime>
#include <utility>

#include "core/env/clock.h"
#include "io/net/steady_time.h"

namespace vordb::io {

class SystemClock final : public Clock {
 public:
  SystemClock() { refresh(); }

  // Samples the system clocks. The getters return these values until the next call.
  void refresh() {
    wall_ms_ = unix_us() / 1000;
    monotonic_us_ = steady_us();
  }

  uint64_t wall_ms() override { return wall_ms_; }
  uint64_t monotonic_us() override { return monotonic_us_; }
  // Reading the CPU time is a system call, so it is done once per tick of the coarse clock.
  uint64_t cpu_us() override {
    const uint64_t coarse_us = read_us(CLOCK_MONOTONIC_COARSE);
    if (std::exchange(coarse_us_, coarse_us) != coarse_us)
      cpu_us_ = read_us(CLOCK_THREAD_CPUTIME_ID);
    return cpu_us_;
  }

 private:
  static uint64_t read_us(clockid_t clock) {
    timespec time{};
    clock_gettime(clock, &time);
    return uint64_t(time.tv_sec) * 1'000'000 + uint64_t(time.tv_nsec) / 1000;
  }

  uint64_t coarse_us_ = 0;
  uint64_t cpu_us_ = 0;
  uint64_t wall_ms_ = 0;
  uint64_t monotonic_us_ = 0;
};

}  // namespace vordb::io
