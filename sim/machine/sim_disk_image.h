// The contents, commit pipeline and fault model of a node's simulated disk; the counterpart of
// io/rocks/rocks_store.h. There is one image per node, and it outlives the node's processes. It is
// a value type, so that a simulation checkpoint can copy it with the node.
//
// Group commit: each shard submits its batches at the end of a turn (an event loop iteration). All
// batches submitted while a write is in flight form the next *group*, which is one atomic write
// (io/rocks/group_commit.h). Groups are therefore totally ordered, as in the write-ahead log.
//
// The fault model, with the real behavior that each fault represents:
// - Crash during a write: the group is lost (not yet in the log), torn (partly in the log, so
//   point-in-time recovery drops all of it), or kept although its completion was never reported.
//   Queued batches are lost. A restart syncs the recovered data, so a later power loss cannot lose
//   it (RocksDB flushes recovered memtables to synced files).
// - `buffered` mode: a group counts as durable once the kernel has it. It survives kill -9, but a
//   power loss drops a suffix of the groups written since the last periodic sync.
// - Failed write or sync (EIO, ENOSPC): the process exits without retrying. The group may or may
//   not survive, because the kernel may drop dirty pages after a failed fsync.
// - Bit rot: a few adjacent records (a block) fail their checksum until they are overwritten.
//   Rarely, corrupt bytes are returned without an error.
// - Reads fail with EIO, stall, or complete after later writes.
// - An administrator restores an older copy, clones a disk (restore() from another image), or
//   replaces it (wipe()).
// - open() fails because the store's own files are corrupt or the device is full.
// - Corruption in the middle of a log: recovery either reports it (corrupt_store()) or, in the
//   newest log, silently stops there, which is equivalent to restore() of an older copy.
//
// - A record silently disappears or returns to an older version, as after a lost or misdirected
//   write or a faulty compaction.
// - The data fills the disk. A quarter of its capacity is the node's reserve.
//
// Not modeled: corruption of keys, and running out of file descriptors.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/status/status.h"
#include "core/env/disk.h"
#include "sim/machine/sim_disk_faults.h"
#include "sim/machine/sim_record_store.h"
#include "sim/random/chooser.h"

namespace vordb::sim {

struct SimDiskOptions {
  uint16_t column_families = 16;          // for data; the meta family is additional
  bool is_buffered = false;               // `buffered` mode: writes are acknowledged before fsync
  uint64_t sync_interval_us = 1'000'000;  // time between syncs in `buffered` mode
  uint32_t machine = 0;                   // selects the random stream
};

// An event for one shard of the node.
struct SimDiskEvent {
  uint16_t shard = 0;
  DiskEvent event;
};

class SimDiskImage {
 public:
  static constexpr uint64_t kNever = UINT64_MAX;

  enum class CrashKind : uint8_t { kKill, kPowerLoss };
  // Free space relative to the reserve that a node keeps. With kFull, a write fails.
  enum class SpaceLevel : uint8_t { kSufficient, kBelowReserve, kBelowHalfReserve, kFull };

  // `now_us` is the simulation's virtual time.
  SimDiskImage(SimDiskOptions options, Chooser& chooser, const uint64_t& now_us);

  // ---- Driver interface. Check next_due_us() after any call that may have used the node's Disk.
  // At that virtual time, call advance() and deliver the events to their shards in order.
  uint64_t next_due_us() const;
  // Completes all operations that are due. Returns false if a write or sync failed: the driver must
  // then call crash(kKill) immediately and discard `events`.
  [[nodiscard]] bool advance(std::vector<SimDiskEvent>& events);
  // Tests that do not model time use these methods instead of advance().
  // finish_write() completes the write in flight, and has the same result as advance().
  // finish_read() completes the oldest asynchronous read.
  bool is_writing() const { return !in_flight_.empty(); }
  [[nodiscard]] bool finish_write(std::vector<SimDiskEvent>& events);
  bool is_reading() const { return !async_reads_.empty(); }
  void finish_read(std::vector<SimDiskEvent>& events);

  // ---- Process lifecycle. Create new SimDisks after each crash; the old ones are invalid.
  //
  // Call before the node starts. Returns DataLoss if the store is corrupt, and Unavailable if the
  // device is full.
  absl::Status open();
  // Ends the process. A random prefix of the groups at risk (in flight or, on power loss, unsynced)
  // survives. A clean shutdown is a kKill with nothing in flight.
  void crash(CrashKind kind);
  // Returns the number of groups that a crash of this kind may lose.
  size_t groups_at_risk(CrashKind kind) const;
  // Like crash(), but exactly the first `surviving_groups` of the groups at risk survive, in log
  // order. If `is_torn`, the following group is partly written.
  void crash_with_outcome(CrashKind kind, size_t surviving_groups, bool is_torn);
  uint64_t start_id() const { return start_id_; }  // changes with each crash

  // ---- Faults.
  SimDiskKnobs& knobs() { return knobs_; }
  const DiskFaultCounts& fault_counts() const { return fault_counts_; }
  void set_space(SpaceLevel space);
  // No write or asynchronous read completes before `until_us`.
  void stall(uint64_t until_us);
  // Corrupts durable data at a random position in `from_family` or a later family. If
  // `is_detectable`, reads of the data fail their checksum. Returns false if there are no records.
  bool inject_corruption(bool is_detectable, Family from_family = kMetaFamily);
  bool has_corrupt_record() const;
  // Replaces a record without a trace, or deletes it if `value` is nullopt.
  void tamper(Family family, const std::string& key, const std::optional<std::string>& value);
  // Sets the size of the device in bytes; 0: unlimited.
  void set_capacity(uint64_t bytes) { capacity_bytes_ = bytes; }
  uint64_t capacity() const { return capacity_bytes_; }
  // The free space with this much data.
  FreeSpace space_with(uint64_t used_bytes) const;
  bool is_full() const {
    return space_ != SpaceLevel::kSufficient || space_with(records_.bytes()) != FreeSpace::kEnough;
  }
  // When the data last exceeded the space outside the reserve; 0: never.
  uint64_t last_filled_us() const { return last_filled_us_; }
  // True if the store has detected corruption by itself; the value of Disk::has_corruption().
  bool corruption_detected() const { return corruption_detected_; }
  // Whether tamper() has changed the current contents.
  bool is_tampered() const { return is_tampered_; }
  // Makes the next group write fail or, in `buffered` mode, the next group write or sync.
  void fail_next_write() { fail_next_write_ = true; }
  // The next read that needs the device fails.
  void fail_next_read() { fail_next_read_ = true; }
  void cancel_write_failure() { fail_next_write_ = false; }
  // Makes open() fail until the disk is wiped or restored. Call only between a crash and open().
  void corrupt_store();
  // copy() is cheap and may be called at any time. It includes all groups reported as durable, even
  // unsynced ones. Call restore() and wipe() only between a crash and open().
  SimRecordStore copy() const { return records_; }
  void restore(SimRecordStore backup);
  void wipe();

  // ---- For invariant checkers. These bypass the node and do not count as reads.
  const SimRecordStore& records() const { return records_; }
  DiskBacklog backlog() const;
  // Excludes unsynced groups, which may still be lost.
  uint64_t synced_groups() const { return records_.group_count() - unsynced_groups_.size(); }
  // Returns the number of records read by all of the node's processes. An empty read counts as one.
  uint64_t records_read() const { return records_read_; }
  size_t pending_operations() const {
    return queue_.size() + in_flight_.size() + async_reads_.size();
  }
  // A hash of all state that can affect the node's future behavior.
  std::pair<uint64_t, uint64_t> fingerprint() const;

 private:
  friend class SimDisk;

  struct Commit {
    uint16_t shard;
    ActorId actor;
    OpId op;
    Batch batch;
    uint64_t queued_us = 0;
  };
  using Group = std::vector<Commit>;
  struct AsyncRead {
    uint16_t shard;
    ActorId actor;
    OpId op;
    ReadRequest request;
    std::optional<ReadResult> result;  // as of the request; if not set, the read runs at completion
    uint64_t groups;                   // the number of groups written before the request
    uint64_t due_us;
    uint64_t queued_us;
  };

  // The implementation of SimDisk.
  void enqueue(Group&& turn);
  std::optional<ReadResult> read(uint16_t shard, ActorId actor, OpId op,
                                 const ReadRequest& request);
  ReadResult read_at_start(const ReadRequest& request);
  absl::Status commit_at_start(const Batch& batch);
  SnapshotId open_snapshot();
  void close_snapshot(SnapshotId snapshot);
  FreeSpace free_space();

  bool chance(Decision decision, uint32_t per_million) const {
    return per_million != 0 && choices_.chance(decision, per_million);
  }
  uint64_t draw_due_us(Decision decision, uint64_t min_us, uint64_t max_us);
  void begin_write();
  void apply(const Batch& batch, std::vector<SimRecordStore::Undo>* undo);
  void apply(const Group& group);
  bool should_fail_write();
  bool sync();
  bool should_fail_read();
  ReadResult read_records(const ReadRequest& request);
  // These maintain `unobserved_faults_`. mark() adds a record that a fault has changed, and
  // unmark() removes the records that a write replaces. mark_kept() also applies its group.
  void mark(Family family, std::string_view key, DiskFault fault);
  void mark_lost(const Group& group, DiskFault fault);
  void mark_kept(const Group& group);
  void unmark(const Batch::Write& write);
  void count_observed_faults(const ReadRequest& request, const ReadResult& result);
  void replace(SimRecordStore records, DiskFault fault);

  SimDiskOptions options_;
  ChoiceStream choices_;
  const uint64_t& now_us_;
  SimDiskKnobs knobs_;
  DiskFaultCounts fault_counts_;

  SimRecordStore records_;
  Group queue_;      // batches that wait for the write in flight
  Group in_flight_;  // the group that is being written
  uint64_t write_due_us_ = kNever;
  // In `buffered` mode, one undo log for each group written since the last sync.
  std::vector<std::vector<SimRecordStore::Undo>> unsynced_groups_;
  uint64_t sync_due_us_ = kNever;
  std::deque<AsyncRead> async_reads_;
  std::map<SnapshotId, SimRecordStore> snapshots_;
  SnapshotId last_snapshot_ = 0;

  uint64_t start_id_ = 1;
  uint64_t records_read_ = 0;
  SpaceLevel space_ = SpaceLevel::kSufficient;
  uint64_t capacity_bytes_ = 0;
  uint64_t last_filled_us_ = 0;
  uint64_t stalled_until_us_ = 0;
  bool fail_next_write_ = false;
  bool fail_next_read_ = false;
  bool store_corrupt_ = false;
  bool is_tampered_ = false;
  bool corruption_detected_ = false;      // detected by the store itself
  std::optional<DiskFault> fatal_fault_;  // the failed write that causes the next crash

  // Records changed by a fault and not yet read by the node. Used to count observed faults.
  absl::btree_map<std::pair<Family, std::string>, DiskFault> unobserved_faults_;
};

}  // namespace vordb::sim
