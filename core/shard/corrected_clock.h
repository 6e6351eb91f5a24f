// A Clock that returns a fixed time. When the machine's wall clock disagrees with the rest of the
// cluster, a shard uses this class to give its actors the cluster's time instead (C33).
#pragma once

#include <cstdint>

#include "core/env/env.h"

namespace vordb {

class CorrectedClock final : public Clock {
 public:
  CorrectedClock(Clock& base, uint64_t wall_ms) : base_(base), now_{wall_ms, base.monotonic_us()} {}

  uint64_t wall_ms() override { return now_.wall_ms; }
  uint64_t monotonic_us() override { return now_.monotonic_us; }
  uint64_t cpu_us() override { return base_.cpu_us(); }

 private:
  Clock& base_;
  Instant now_;
};

// An Env that equals `base` except that its wall clock reads `wall_ms`.
struct CorrectedEnv {
  CorrectedEnv(const Env& base, uint64_t wall_ms)
      : clock(base.clock, wall_ms), env{clock,          base.network, base.disk,        base.random,
                                        base.telemetry, base.knobs,   base.fault_points} {}
  CorrectedEnv(const CorrectedEnv&) = delete;
  CorrectedEnv& operator=(const CorrectedEnv&) = delete;

  CorrectedClock clock;
  Env env;
};

}  // namespace vordb
