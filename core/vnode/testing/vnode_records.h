// An in-memory copy of one vnode's records, in their on-disk format. Tests build replication
// messages and the parts of snapshots (full copies of a vnode) from it.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "core/crdt/vnode_clock.h"
#include "core/env/disk.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/vnode/state/commit_group.h"
#include "core/vnode/state/dot_log.h"
#include "core/vnode/state/stored_vnode.h"

namespace vordb::vnode {

struct VnodeRecords {
  VnodeRecords(PlacementId placement, Family family)
      : id(placement), data_family(family), dot_log(placement) {}

  // Writes the vnode's state record and this clock, the set of merged dots.
  void put_clock(const crdt::VnodeClock& clock) {
    CommitGroup group;
    group.snapshot_clock = clock;  // marks every row of the clock as changed
    Batch batch;
    put_record(id, {}, &batch);
    put_clock_rows(id, clock, group, {}, {}, &batch);
    apply(batch);
  }
  // Writes the replication log record of a mutation of `key`.
  void put_dot(BucketId bucket, const std::string& key, const LoggedDot& dot) {
    Batch batch;
    dot_log.write(bucket, key, dot, encode_dot_record(bucket, key, dot), data_family, batch);
    apply(batch);
  }
  // Writes an entry whose only mutation is `dot`.
  void put_entry(const std::string& name, const crdt::Dot& dot) {
    crdt::Entry entry;
    entry.live.push_back({dot, {}});
    const std::string key = record_key(id, Table::kEntries, name);
    records[{data_family, key}] = encode_entry(key, entry);
  }
  // Supports only puts.
  void apply(const Batch& batch) {
    batch.for_each([&](const Batch::Write& write) {
      records[{write.family, std::string(write.key)}] = std::string(write.value);
    });
  }

  ReadResult read(const ReadRequest& request) const {
    ReadResult result;
    auto it = records.lower_bound({request.family, request.begin});
    for (; it != records.end() && it->first.first == request.family; ++it) {
      const bool inside =
          request.is_point() ? it->first.second == request.begin : it->first.second < request.end;
      if (!inside) break;
      result.more = !request.is_point() && result.records.size() == request.limit_records;
      if (result.more) break;
      result.records.push_back({it->first.second, it->second});
    }
    return result;
  }

  PlacementId id;
  Family data_family;
  DotLog dot_log;
  std::map<std::pair<Family, std::string>, std::string> records;
};

}  // namespace vordb::vnode
