// The environment of the node logic. Code in core/ accesses time, the network, the disk, randomness
// and telemetry only through these five interfaces, so the same code runs in the deterministic
// simulator and in production. Env also carries the tuning constants and fault points.
#pragma once

#include "core/env/buggify.h"
#include "core/env/clock.h"
#include "core/env/disk.h"
#include "core/env/knob_refs.h"
#include "core/env/network.h"
#include "core/env/random.h"
#include "core/env/telemetry.h"

namespace vordb {

struct Env {
  Clock& clock;
  Network& network;
  Disk& disk;
  Random& random;
  Telemetry& telemetry;
  KnobRefs knobs;
  Buggify* fault_points = nullptr;  // null in production

  // Whether the fault point fires this time (core/env/buggify.h).
  bool buggify(FaultPoint fault_point) const {
    return fault_points != nullptr && fault_points->should_fire(fault_point);
  }
  // Records that a rare branch was reached (core/env/marks.h).
  void mark(Mark reached) const {
    if (fault_points != nullptr) fault_points->record_mark(reached);
  }
};

}  // namespace vordb
