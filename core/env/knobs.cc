#include "core/env/knobs.h"

namespace vordb {

constexpr Knobs kDefaultKnobs;

KnobRefs::KnobRefs(const Knobs& knobs)
    : coordinator(knobs), shard(knobs), membership(knobs), vnode(knobs) {}

}  // namespace vordb
