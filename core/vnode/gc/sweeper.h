// Runs a SweepTask, which collects the garbage for one row of Table::kGcQueue. The row has a *due
// time*, from which collection may be possible, and names one of three things:
// - An entry, such as a tombstone. Each owner deletes it locally once no older write can arrive.
// - The expiration time (*meta* entry) of a set or counter. One owner removes the key's entries
//   with a replicated mutation, called a purge (D12).
// - The header of a Redis key: all entries except its members (set elements or hash fields).
//   Obsolete members are purged, and then the header is deleted (R5, R6).
//
// The *stable time* is the timestamp up to which this owner has merged all writes of all owners
// (D10). Idle owners advance it only on request, so a task that must wait for it requests it. A
// mutation stays in the replication log until every owner has it.
// Rules such as D12 are in docs/internals/replication.md, and those such as R5 in redis.md.
#pragma once

#include <vector>
#include "core/vnode/common/component.h"

namespace vordb::vnode {

class Sweeper : Component {
 public:
  explicit Sweeper(const Component& component) : Component(component) {}

  // Runs the task until it ends or has to wait. Garbage that cannot be collected yet keeps its row,
  // so the next scan finds it again.
  TaskStatus sweep(KeyTask& task, ReadResult* read_result);

  // Returns the task for a row of the queue.
  static KeyTask make_task(BucketId bucket, std::string_view key, std::string_view subkey,
                           Hlc due_time);

 private:
  void plan(KeyTask& task, const Bucket* bucket);
  void plan_header(KeyTask& task, const types::DataType& type);
  // Has the load set `has_log_record` if a logged mutation has changed the data of the key.
  void search_log(KeyTask& task, std::vector<KeyRange> index_ranges);
  void drop_entry(KeyTask& task, const types::DataType& type);
  void discard_expired_value(KeyTask& task, const types::DataType& type);
  TaskStatus purge_collection(KeyTask& task, const Bucket& bucket);
  void sweep_header(KeyTask& task, const types::DataType& type);
  // Commits and replicates one step of a purge, and returns Edit::resume_after.
  std::optional<std::string> purge_page(KeyTask& task, const types::DataType& type, Hlc now);
  // Replaces the task's row, which is out of date, with one for the entry's current `due_time`.
  void move_queue_row(const KeyTask& task, std::optional<Hlc> due_time);

  // Whether this owner may purge data that became collectable at `due_time`. Each owner waits for a
  // different delay, so that usually only the first one purges a key.
  bool may_purge(Hlc due_time, Hlc now) const;
  // Whether this owner purges the loaded data of an expired Redis key without waiting for the peers
  // that lack it (D26).
  bool may_purge_early(const KeyTask& task) const;
  // Whether no write that the header of the task's key supersedes can still arrive.
  bool may_drop_header(const KeyTask& task) const;
  // Whether the vnode lacks a mutation from a replica ID that is no longer in use, and the owners
  // have not yet agreed that this mutation is lost (D9).
  bool has_unsealed_gaps() const;
};

}  // namespace vordb::vnode
