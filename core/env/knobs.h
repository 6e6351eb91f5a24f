// Knobs: internal tuning constants, such as batch sizes and retry delays, that operators cannot
// set. Production uses the defaults. The simulator also runs nodes with extreme values, because
// correctness must not depend on them: pages of one record, or timeouts that are always too short,
// must produce the same data.
#pragma once

#include "core/env/coordinator_knobs.h"
#include "core/env/knob_refs.h"
#include "core/env/membership_knobs.h"
#include "core/env/shard_knobs.h"
#include "core/env/vnode_knobs.h"

namespace vordb {

struct Knobs : CoordinatorKnobs, ShardKnobs, MembershipKnobs, VnodeKnobs {
  bool operator==(const Knobs&) const = default;
};

}  // namespace vordb
