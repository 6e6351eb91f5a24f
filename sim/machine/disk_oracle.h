// Checks invariants of durable state by reading the simulated disks directly, bypassing the nodes.
//
// A vnode is one node's replica of a placement (a partition at one replication factor). A dot is
// the ID of a mutation, and a vnode's clock is the set of dots that it has merged. Every inspection
// checks that records have valid checksums, that each dot belongs to one key across all nodes, and
// that a vnode's clock never shrinks and contains all dots that the vnode issued. For every
// acknowledged put, a write quorum of disks must hold that value or a newer value. Deliberately
// corrupted records and the sums of counters are not checked.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/ids.h"
#include "core/cluster/config/configuration.h"
#include "core/crdt/dot.h"
#include "core/crdt/vnode_clock.h"
#include "core/vnode/state/stored_vnode.h"
#include "sim/checkers/findings.h"
#include "sim/machine/sim_disk_image.h"

namespace vordb::sim {

class DiskOracle {
 public:
  explicit DiskOracle(Findings& findings) : findings_(findings) {}

  void inspect(uint32_t node, const SimDiskImage& disk);
  // Discards the state kept for a node whose disk was wiped or restored from an older copy.
  void reset_node(uint32_t node);

  // Records that an entry of this key was lost or reverted, so that its derived data may not match.
  void excuse_summary(const std::string& key) { damaged_keys_.insert(key); }

  // Records that the node uses this configuration.
  void on_configuration(uint32_t node, const Configuration& configuration);

  // Checks that an acknowledged put to a default bucket is on at least `min_replicas` of `disks`.
  void check_durable(std::span<const SimDiskImage* const> disks, uint32_t min_replicas,
                     BucketId bucket, const std::string& key, const std::string& value,
                     uint64_t timestamp_ms);

 private:
  enum class ValueStatus : uint8_t { kAbsent, kPresent, kUnreadable };
  struct VnodeSummary {  // as of the last inspection
    crdt::VnodeClock clock;
    NodeNumber member = 0;
    uint64_t generation = 0;      // changes when the vnode restarts or is recreated
    bool is_synced = false;       // the vnode has enough data to serve reads alone
    bool is_dropped = false;      // the vnode was erased after handing off its data
    bool is_clock_stale = false;  // the stored clock is corrupt; `clock` is the last valid clock
    bool is_sole_owner = false;
    // It was the sole owner, so it may still give up the dots that it had preallocated.
    bool has_preallocated = false;
  };

  void check_states(uint32_t node, const SimDiskImage& disk);
  void check_clock(uint32_t node, PlacementId id, vnode::StoredVnode stored);
  void check_entries(uint32_t node, const SimDiskImage& disk);
  void check_redis_keys(uint32_t node, const SimDiskImage& disk);
  void check_dot(const crdt::Dot& dot, uint32_t node, PlacementId placement, BucketId bucket,
                 std::string_view key);
  static std::string register_record_key(const SimDiskImage& disk, BucketId bucket,
                                         const std::string& key);
  static ValueStatus find_value(const SimDiskImage& disk, BucketId bucket, const std::string& key,
                                const std::string& value, uint64_t timestamp_ms);

  Findings& findings_;
  std::set<std::string, std::less<>> damaged_keys_;
  std::map<std::pair<uint32_t, PlacementId>, VnodeSummary> vnodes_;
  // Maps each dot to a hash of the bucket and key that its mutation changed. Dots are unique only
  // within a placement.
  std::map<std::pair<PlacementId, crdt::Dot>, uint64_t> dot_keys_;
};

}  // namespace vordb::sim
