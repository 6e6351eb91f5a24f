// The fault budget. Faults overlap freely, so a run can exceed what the cluster tolerates.
// owed_guarantees() decides which guarantees still hold, and the oracles check exactly those.
// Beyond the budget, the survivors must still converge, serve requests and report the loss.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "sim/machine/sim_disk_image.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim {

// The faults that have lasting effects, as the simulator has injected them.
struct FaultHistory {
  // Destroyed, restored or corrupted since every write was last on W replicas.
  uint32_t lost_disks = 0;
  bool has_damaged_record = false;  // a disk has silently lost or reverted a record
  bool has_stale_member = false;    // a restored disk has served before it could be detected
  bool has_forced_recovery = false;
  // The extremes of the wrong clocks, relative to true time.
  int64_t max_clock_error_ms = 0;
  int64_t min_clock_error_ms = 0;
  // A bit per site in which correct clocks have not always outvoted the wrong ones.
  uint32_t sites_with_wrong_time = 0;
};

struct Guarantees {
  // I1 and I4 hold for buckets with at least this W. In other buckets they hold for the keys whose
  // writes are all on a surviving disk (find_lost_keys()).
  uint32_t min_durable_quorum = 1;
  bool has_unique_members = true;   // quorums intersect, and each epoch has one configuration
  bool keeps_configuration = true;  // acknowledged changes of buckets and users remain
  bool has_equal_replicas = true;   // a scrub finds no difference
  // How far timestamps may be outside the range of the correct clocks, in the given site.
  uint64_t max_clock_lead_ms = 0;
  uint64_t max_clock_lag_ms = 0;
};

// The guarantees for clients in one of `sites`, which is a bit set.
Guarantees owed_guarantees(const Scenario& scenario, const FaultHistory& history,
                           uint32_t sites = UINT32_MAX);

struct StoredKey {
  std::string bucket;
  std::string key;  // as stored
  auto operator<=>(const StoredKey&) const = default;
};

// Returns the key to which the record of an entry belongs; nullopt if its bucket was dropped.
std::optional<StoredKey> key_of_entry(const Configuration& configuration,
                                      std::string_view record_key);

// Returns the keys for which `lost` has a write or a removal that none of `survivors` has.
// `configuration` is the last one of the lost disk.
std::vector<StoredKey> find_lost_keys(const SimDiskImage& lost, const Configuration& configuration,
                                      std::span<const SimDiskImage* const> survivors);

}  // namespace vordb::sim
