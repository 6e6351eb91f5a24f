// Data types of a scrub, which compares two owners' entries range by range using hashes. Vnode
// clocks (sets of merged dots) reveal missing mutations, but not corrupt records or replication
// bugs. A scrub only reports mismatches, because it cannot determine which owner is correct.
// Labels such as D11 refer to rules in docs/internals/replication.md.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/hlc.h"
#include "core/crdt/version_vector.h"
#include "core/env/disk.h"
#include "core/vnode/state/parked_tasks.h"

namespace vordb::vnode {

using Digest128 = std::pair<uint64_t, uint64_t>;

// The hash of one owner's entries in a range, excluding entries that each owner garbage-collects
// independently (D11).
struct RangeDigest {
  uint64_t entries = 0;
  Digest128 hash{0, 0};
  bool operator==(const RangeDigest&) const = default;
  VORDB_FIELDS(RangeDigest, entries, hash)
};

// Hashes one range of entries and the vnode clock, both read from the same disk snapshot. The
// initiator sends its hashes to `peer`, which hashes the same range and compares. Entries may
// legitimately differ while the clocks do, so a range is compared only if the clock hashes match.
struct ScrubTask {
  static constexpr TaskKind kKind = TaskKind::kScrub;
  static bool is_background() { return true; }

  NodeNumber peer = 0;
  bool is_responder = false;  // the peer began the scrub and sent `peer_digest`
  uint64_t session = 0;       // matches a response to its request
  uint64_t epoch = 0;         // configuration epoch, which determines the buckets
  SnapshotId disk_snapshot = 0;
  std::string range_end;   // empty: the end of the table
  std::string cursor;      // start of the next read; initially that of the range
  bool is_done = false;    // the whole range has been hashed
  Hlc hlc;                 // entries that may be garbage-collected by this time are excluded
  bool has_clock = false;  // `clock_hash` and `base` have been read
  Digest128 clock_hash{0, 0};
  // The gap-free prefix of the vnode clock. It is removed from the causal contexts of the entries
  // before hashing, because each owner strips them at a different time.
  crdt::VersionVector base;
  RangeDigest digest;
  Digest128 peer_clock_hash{0, 0};  // set only if `is_responder`
  RangeDigest peer_digest;
  VORDB_FIELDS(ScrubTask, peer, is_responder, session, epoch, disk_snapshot, range_end, cursor,
               is_done, hlc, has_clock, clock_hash, base, digest, peer_clock_hash, peer_digest)
};

}  // namespace vordb::vnode
