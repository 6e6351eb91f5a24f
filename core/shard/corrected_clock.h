// A Clock that returns a fixed time. When the machine's wall clock disagrees with the rest of the
// cluster, a shard uses this class to give its actors the cluster's time instead (C33).
// Labels such as C33 refer to rules in docs/internals/membership.md.
#pragma once

#include <cstdint>

#include "core/env/env.h"

namespace vordb {

class CorrectedClock final : public Clock {
 public:
  explicit CorrectedClock(Instant now) : now_(now) {}

  uint64_t wall_ms() override { return now_.wall_ms; }
  uint64_t monotonic_us() override { return now_.monotonic_us; }

 private:
  Instant now_;
};

// An Env that equals `base` except that its wall clock reads `wall_ms`.
struct CorrectedEnv {
  CorrectedEnv(const Env& base, uint64_t wall_ms)
      : clock({wall_ms, base.clock.monotonic_us()}),
        env{clock,          base.network, base.disk,        base.random,
            base.telemetry, base.knobs,   base.fault_points} {}
  CorrectedEnv(const CorrectedEnv&) = delete;
  CorrectedEnv& operator=(const CorrectedEnv&) = delete;

  CorrectedClock clock;
  Env env;
};

}  // namespace vordb
