// Plans the reads of a Redis key's members, such as set elements and hash fields. The summary in
// the key's header counts them by type and instance, and shows which reads would find nothing.
//
// A key that is replaced or created again is a new *instance*, identified by its creation time.
// Entries of replaced or expired instances are *obsolete*: invisible, but stored until a *purge*
// removes them. Rules such as R5 are in docs/internals/redis.md.
#pragma once

#include "core/types/data_type.h"
#include "core/types/redis/data/key_view.h"

namespace vordb::redis {

// Returns the storage reads that load the members in `selection`, for DataType::plan_members().
// `context.header` must not be null.
types::MemberPlan plan_members(const Selection& selection, const types::MemberContext& context);

// R12: whether a deletion that may write a tombstone should do so, and whether new members need a
// new instance, because a tombstone that this owner lacks could hide the current one.
bool is_worth_hiding(const KeyView& key);
bool needs_new_instance(const KeyView& key, Hlc unseen_tombstones_before, bool is_fenced);

}  // namespace vordb::redis
