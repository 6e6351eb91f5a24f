// The interface to durable storage: an ordered map of bytes in column families, with atomic
// batches.
//
// Each Disk belongs to one shard and is called only by its thread. An asynchronous operation
// completes with a DiskEvent on that shard. Data committed through one shard's Disk can be read
// through the Disk of another shard of the same node.
//
// Guarantees. The batches of one turn (see end_turn()) become durable together or not at all, and
// those of one shard in the order of commit(). No read returns data of a batch before it is durable
// (in `buffered` mode: before it would survive a kill -9). A failed commit or sync terminates the
// process and is never retried. A read never returns bytes that are known to be corrupt.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/env/batch.h"

namespace vordb {

// Identifies a consistent view of the disk. 0 is the latest durable state.
using SnapshotId = uint64_t;

// Reads one key (end empty) or the records of [begin, end) in key order, or in reverse.
struct ReadRequest {
  Family family = kMetaFamily;
  std::string begin;
  std::string end;
  uint32_t limit_records = 1;
  uint64_t limit_bytes = UINT64_MAX;  // stops after the record that reaches it
  SnapshotId snapshot = 0;
  bool is_background = false;     // no client waits for the result: other reads may go first
  bool is_high_priority = false;  // the caller holds large buffers until the read completes
  bool is_reverse = false;        // a range is read from its end, in descending order

  bool is_point() const { return end.empty(); }
  VORDB_FIELDS(ReadRequest, family, begin, end, limit_records, limit_bytes, snapshot, is_background,
               is_high_priority, is_reverse)
};

struct Record {
  std::string key;
  std::string value;
  bool operator==(const Record&) const = default;
  VORDB_FIELDS(Record, key, value)
};

struct ReadResult {
  // On error, DataLoss (corruption) or Unavailable (an I/O error), and `records` is empty.
  absl::Status status;
  std::vector<Record> records;
  bool more = false;  // a limit was reached before the end of the range
  // The total size of the keys and values.
  uint64_t bytes() const {
    uint64_t total = 0;
    for (const Record& record : records) total += record.key.size() + record.value.size();
    return total;
  }
  VORDB_FIELDS(ReadResult, status, records, more)
};

// The completion of an operation that `actor` started as `op`.
struct DiskEvent {
  enum class Kind : uint8_t { kCommitted, kRead };
  Kind kind = Kind::kCommitted;
  ActorId actor;
  OpId op = 0;
  ReadResult result;  // for kRead
  VORDB_FIELDS(DiskEvent, kind, actor, op, result)
};

// The free space of the device, compared with the configured reserve. Deleting data needs some
// space too.
enum class FreeSpace : uint8_t {
  kEnough,
  kLow,       // less than the reserve: clients may not add data
  kVeryLow,   // less than three quarters of it: neither may replication
  kCritical,  // less than half of the reserve: only writes that free space are allowed
};

// The incomplete operations of a node's disk, over all shards.
struct DiskBacklog {
  // An operation that has been pending for this long marks the disk as stalled (C34).
  static constexpr uint64_t kStalledUs = 5'000'000;

  uint64_t age_us = 0;  // of the oldest commit, sync or read; 0: none is pending
  uint64_t bytes = 0;   // of the batches that are not durable yet

  bool is_stalled() const { return age_us >= kStalledUs; }
  VORDB_FIELDS(DiskBacklog, age_us, bytes)
};

class Disk {
 public:
  virtual ~Disk() = default;

  // Queues `batch`; the event kCommitted reports that it is durable.
  virtual void commit(ActorId actor, OpId op, Batch batch) = 0;

  // Ends a turn (iteration of the shard's event loop): the batches queued since the last call are
  // now written, atomically. Cheap if there are none.
  virtual void end_turn() = 0;

  // Returns the result at once if it does not require waiting for the device. Otherwise returns
  // nullopt, and a kRead event delivers the result.
  virtual std::optional<ReadResult> read(ActorId actor, OpId op, const ReadRequest& request) = 0;

  // A blocking read. Allowed only during shard startup.
  virtual ReadResult read_at_start(const ReadRequest& request) = 0;

  // Makes `batch` durable before it returns. Allowed only during shard startup. After a failure the
  // batch may or may not be on the disk, and the node must not serve.
  virtual absl::Status commit_at_start(const Batch& batch) = 0;

  // Opens a view of the current durable state. It occupies space until it is closed or the node
  // restarts.
  virtual SnapshotId open_snapshot() = 0;
  virtual void close_snapshot(SnapshotId snapshot) = 0;

  virtual FreeSpace free_space() = 0;

  // Never waits for the device. A disk that does not model time has no backlog.
  virtual DiskBacklog backlog() { return {}; }

  // Whether any read has detected corruption in a data family that has not been erased since. Other
  // reads may still succeed.
  virtual bool has_corruption() = 0;

  // A sequence number that grows with every batch that can no longer be lost in a crash. It never
  // decreases on one disk, even across restarts, so a lower number than before identifies a stale
  // copy of the disk, such as a restored backup.
  virtual uint64_t position() = 0;
};

}  // namespace vordb
