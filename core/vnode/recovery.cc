// A write that was durable but not yet replicated needs no recovery. It is in the clock that the
// vnode announces next, and gossip (anti-entropy) sends it to the owners that lack it.
#include "core/vnode/recovery.h"

#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/state/stored_vnode.h"

namespace vordb::vnode {

using crdt::Entry;

absl::Status Recovery::recover(const StoredVnode& stored_vnode) {
  const pb::VnodeState& state = stored_vnode.record;
  vnode.clock = stored_vnode.clock;
  vnode.lifecycle.recover(state.dropped());
  vnode.status = decode_status(state);
  vnode.durable.clock = vnode.clock;
  vnode.durable.status = vnode.status;
  vnode.durable.hlc = vnode.time.last();
  // A restarted vnode has a new replica ID. Recording it in the fence, the table of each node's
  // latest ID, retires the earlier ones (D8). Without peers, none of their mutations can still
  // arrive, so they are sealed (declared final) at once (D9).
  vnode.status.fence.raise(vnode.self);
  if (vnode.is_sole_owner()) {
    SealTracker& seals = vnode.status.seals;
    seals.set_sealed_below(vnode.self);
    // The IDs of other nodes may have gaps, which a tick closes only after a first batch.
    if (!seals.all_sealed(vnode.status.fence, turn.configuration) && !vnode.is_erased())
      open_group();
  }
  absl::Status indexes = recover_unstripped_index();
  if (indexes.ok()) indexes = recover_log();
  check_corruption(indexes);
  return absl::IsDataLoss(indexes) ? absl::OkStatus() : indexes;
}

ReadResult Recovery::read_table(Table table) const {
  ReadRequest request = table_read(table);
  request.limit_records = UINT32_MAX;
  return turn.env.disk.read_at_start(request);
}

absl::Status Recovery::recover_log() {
  const ReadResult rows = read_table(Table::kPurges);
  vnode.log.recover(rows.records.size(), vnode.clock);
  return rows.status;
}

absl::Status Recovery::recover_unstripped_index() {
  ReadRequest page = table_read(Table::kUnstripped);
  page.limit_records = UINT32_MAX;
  page.limit_bytes = turn.env.knobs.vnode.max_unstripped_bytes();
  for (bool has_more = true; has_more;) {
    const ReadResult rows = turn.env.disk.read_at_start(page);
    if (!rows.status.ok()) return rows.status;
    for (const Record& row : rows.records) {
      const std::string name = row.key.substr(kTablePrefixBytes);
      const ReadRequest entry_at = point_read(Table::kEntries, name);
      const ReadResult found = turn.env.disk.read_at_start(entry_at);
      if (!found.status.ok()) return found.status;
      if (found.records.empty())
        return absl::DataLossError("an index row refers to a missing entry");
      Entry entry;
      absl::Status decoded = decode_entry(entry_at.begin, found.records[0].value, &entry);
      if (!decoded.ok()) return decoded;
      vnode.unstripped_entries.update(name, entry.context,
                                      turn.env.knobs.vnode.max_unstripped_bytes());
      page.begin = row.key + '\0';  // the smallest key after this row
    }
    has_more = rows.more && !rows.records.empty();
  }
  vnode.durable.unstripped_contexts = vnode.unstripped_entries.highest_counters();
  return absl::OkStatus();
}

}  // namespace vordb::vnode
