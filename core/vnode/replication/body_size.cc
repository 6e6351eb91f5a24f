#include "core/vnode/replication/body_size.h"

#include "core/env/vnode_knobs.h"

namespace vordb::vnode {

BodyLimits BodyLimits::of(const VnodeKnobs& knobs) {
  return {knobs.max_body_bytes, knobs.max_body_dots, knobs.max_body_requested,
          uint32_t(knobs.max_entry_dots), knobs.max_body_dots};
}

}  // namespace vordb::vnode
