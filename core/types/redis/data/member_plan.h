// Plans the reads of a Redis key's members, such as set elements and hash fields. The summary in
// the key's header counts them by type and instance, and shows which reads would find nothing.
//
// A key that is replaced or created again is a new *instance*, identified by its creation time.
// Entries of replaced or expired instances are *obsolete*: invisible, but stored until a *purge*
// removes them. Rules such as R5 are in docs/internals/redis.md.
#pragma once

#include "core/types/data_type.h"

namespace vordb::redis {

// Returns the storage reads that load the members in `selection`, for DataType::plan_members().
// `context.header` must not be null.
types::MemberPlan plan_members(const Selection& selection, const types::MemberContext& context);

}  // namespace vordb::redis
