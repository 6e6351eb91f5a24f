#include "core/vnode/state/body_size.h"

#include "core/env/vnode_knobs.h"

namespace vordb::vnode {

BodyLimits BodyLimits::of(const VnodeKnobs& knobs) {
  return {knobs.body_bytes_max, knobs.body_dots_max, knobs.body_requested_max,
          uint32_t(knobs.entry_dots_max)};
}

}  // namespace vordb::vnode
