// Encodes and decodes pb::KeyUpdate, the part of a replication message that concerns one key: its
// entries (each identified by a subkey), the dots of the mutations that touched them, and the
// coordinators that wait for an acknowledgement.
#pragma once

#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "core/crdt/entry.h"
#include "core/vnode/state/dot_log.h"
#include "core/vnode/state/key_task.h"

namespace vordb::pb {
class KeyUpdate;
}

namespace vordb::vnode {

void add_entry(std::string_view subkey, const crdt::Entry& entry, pb::KeyUpdate* update);
// Adds a dot with the subkeys that it touched. If the request had an idempotency key (token), also
// adds its stored result, so that the receiver can respond to a retry.
void add_dot(const LoggedDot& logged_dot, pb::KeyUpdate* update);
// Decodes the dots and their stored results. Returns InvalidArgument if a dot is malformed.
absl::Status decode_dots(const pb::KeyUpdate& update, std::vector<LoggedDot>* dots);
// Adds a coordinator to which the receiver must acknowledge the update.
void add_ack_recipient(const Origin& origin, pb::KeyUpdate* update);

}  // namespace vordb::vnode
