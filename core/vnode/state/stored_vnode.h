// Reads and writes a vnode's on-disk metadata: a state record with the rarely changing fields, and
// the vnode clock (the set of merged dots) as one row per replica ID, all in one key range. A write
// batch (commit group) writes only the rows that it changes.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "core/base/ids.h"
#include "core/crdt/vnode_clock.h"
#include "core/env/batch.h"
#include "core/env/disk.h"
#include "core/vnode/state/commit_group.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

struct StoredVnode {
  bool exists = false;  // the state record was found
  pb::VnodeState record;
  crdt::VnodeClock clock;

  // Decodes one of the vnode's records, which must be passed in key order. Returns DataLoss if the
  // record is corrupt or its key is invalid.
  absl::Status add_record(PlacementId id, const Record& from);
};

// Returns the request that reads the state record and all clock rows.
ReadRequest stored_vnode_request(PlacementId id);
// Decodes the result of that read. Returns DataLoss as add_record() does.
absl::Status decode_stored_vnode(PlacementId id, const std::vector<Record>& records,
                                 StoredVnode* stored);

void put_clock_row(PlacementId id, const crdt::VnodeClock::Replica& replica, Batch* batch);
// Writes the rows of `clock` that the commit group changed and those of `stale_rows`, except for
// that of `skipped_replica`. The caller skips the vnode's own row, which it writes separately
// (own_clock_row.h).
void put_clock_rows(PlacementId id, const crdt::VnodeClock& clock, const CommitGroup& group,
                    const std::vector<crdt::ReplicaId>& stale_rows,
                    const crdt::ReplicaId& skipped_replica, Batch* batch);
void put_record(PlacementId id, const pb::VnodeState& record, Batch* batch);
void erase_stored_vnode(PlacementId id, Batch* batch);

}  // namespace vordb::vnode
