// The last-writer-wins register. It is a single entry; of concurrent writes, the one with the
// highest timestamp wins, and the dot (mutation ID) breaks ties. A deletion writes a tombstone,
// which is garbage-collected once this replica has merged all earlier mutations (D11).
#pragma once

#include <string>

#include "core/crdt/entry.h"
#include "core/crdt/number.h"

namespace vordb::crdt {

// Returns the delta of a put that overwrites `current`. `expires_at_ms` 0: never expires.
Entry register_put(const Entry& current, const Dot& dot, Hlc hlc, std::string value,
                   Number expires_at_ms);

// Returns the delta of a deletion that overwrites `current`.
Entry register_delete(const Entry& current, const Dot& dot, Hlc hlc);

// Returns the value as of `now_ms`, or null if it is absent, deleted or expired.
const Payload* register_read(const Entry& entry, Number now_ms);

// Whether the entry is a tombstone or expired value older than `stable`, the time up to which all
// mutations are merged. Each replica may then drop it locally (D11).
bool can_drop_register(const Entry& entry, Hlc stable);

}  // namespace vordb::crdt
