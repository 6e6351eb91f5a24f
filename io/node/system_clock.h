// The production implementation of Clock (core/env/clock.h). The system clocks are sampled once per
// event, so time does not advance while an event is handled, as in the simulator.
#pragma once

#include <chrono>

#include "core/env/clock.h"
#include "io/net/steady_time.h"

namespace vordb::io {

class SystemClock final : public Clock {
 public:
  SystemClock() { refresh(); }

  // Samples the system clocks. The getters return these values until the next call.
  void refresh() {
    wall_ms_ = uint64_t(std::chrono::duration_cast<std::chrono::milliseconds>(
                            std::chrono::system_clock::now().time_since_epoch())
                            .count());
    monotonic_us_ = steady_us();
  }

  uint64_t wall_ms() override { return wall_ms_; }
  uint64_t monotonic_us() override { return monotonic_us_; }

 private:
  uint64_t wall_ms_ = 0;
  uint64_t monotonic_us_ = 0;
};

}  // namespace vordb::io
