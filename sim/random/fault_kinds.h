// The kinds of faults that a run can inject, and their configured rates. Each kind models a real
// failure. The disk fault model is described in sim/machine/sim_disk_image.h.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"

namespace vordb::sim {

class ChoiceStream;

enum class FaultKind : uint8_t {
  kCrash,          // kill -9: data in the kernel's page cache survives
  kPowerLoss,      // unsynced data is kept, lost or torn
  kTargetedCrash,  // a crash or power loss at a CrashPoint (see below)
  kClockStep,      // the wall clock jumps, as when set by an administrator or ntpd
  kClockDrift,     // the clock runs fast or slow by up to 500 parts per million
  kPause,          // the process is suspended (SIGSTOP, VM migration)
  kSlowDisk,       // the disk stalls
  kNoSpace,        // the device is nearly full for a while
  kSyncFailure,    // a sync fails and the node must stop
  kReadError,      // a read returns an I/O error
  kBitRot,         // stored bytes are corrupted
  // ---- Cluster faults
  kCrashAll,     // a crash or power loss of every machine at once
  kLoss,         // some links lose messages
  kDuplication,  // some links duplicate messages
  kReordering,   // some links reorder messages
  kDelay,        // some links are slow
  kReset,        // connections are reset, which drops the messages in flight
  kSplit,        // the network is partitioned into two groups
  kIsolate,      // one machine is cut off from all others
  kOneWay,       // some outbound links of a machine are cut; inbound links work
  kBridge,       // two partitioned groups, and one machine that reaches both
  kRing,         // each machine reaches only its two neighbors
  kClog,         // a machine's links hold all messages for a while
  kWipe,         // machines restart with empty disks and rejoin
  kRestore,      // machines restart with older copies of their disks
  // ---- Administrative actions
  kJoin,              // a new machine joins
  kLeave,             // a machine leaves and is shut down as soon as that is allowed
  kRemove,            // a machine fails permanently and is removed
  kReplace,           // a machine fails permanently and is replaced by a new one
  kUpgrade,           // a machine restarts with a version that has an additional feature
  kAddressChange,     // one or two machines restart at new or swapped addresses
  kAddressChangeAll,  // all machines change their addresses at once
  kClone,             // a second node is started on a clone of a machine's disk
  kRestart,           // a machine shuts down as on SIGTERM, and starts again
  // ---- Faults that no node can detect by itself
  kWrongClock,      // the clocks of one machine, several or a site are far off for a while
  kLostRecord,      // a record disappears from a disk
  kRevertedRecord,  // a record returns to an earlier version
  // ---- Faults of a whole site
  kIsolateSite,  // a site is cut off from all others
  kLoseSite,     // all its machines fail permanently, and it is removed, by force if necessary
  kLeaveSite,    // it leaves the cluster
};
inline constexpr int kFaultKinds = int(FaultKind::kLeaveSite) + 1;
const char* to_string(FaultKind kind);
// The key in a scenario's `faults` object that sets the rate of this kind.
std::string fault_setting_name(FaultKind kind);

// Network faults, all of which have a duration.
constexpr bool is_network_fault(FaultKind kind) {
  return (kind >= FaultKind::kLoss && kind <= FaultKind::kClog) || kind == FaultKind::kIsolateSite;
}
// Network faults that set LinkFaultRates instead of cutting or clogging links.
constexpr bool is_link_degradation(FaultKind kind) {
  return kind >= FaultKind::kLoss && kind <= FaultKind::kReset;
}
constexpr bool removes_site(FaultKind kind) {
  return kind == FaultKind::kLoseSite || kind == FaultKind::kLeaveSite;
}
// Faults that replace a disk or change the membership.
constexpr bool is_membership_fault(FaultKind kind) {
  return (kind >= FaultKind::kWipe && kind <= FaultKind::kReplace) || removes_site(kind);
}

// Operations that an administrator performs on a healthy cluster, and that clients must not notice.
constexpr bool is_planned_change(FaultKind kind) {
  return kind == FaultKind::kJoin || kind == FaultKind::kLeave || kind == FaultKind::kUpgrade ||
         kind == FaultKind::kRestart;
}

// `buffered` durability permits such a loss, but the oracles do not model it.
constexpr bool loses_buffered_writes(FaultKind kind) {
  return kind == FaultKind::kPowerLoss || kind == FaultKind::kSyncFailure;
}

constexpr bool damages_record(FaultKind kind) {
  return kind == FaultKind::kLostRecord || kind == FaultKind::kRevertedRecord;
}

// Faults that start nodes at other addresses.
constexpr bool is_address_fault(FaultKind kind) {
  return kind >= FaultKind::kAddressChange && kind <= FaultKind::kClone;
}

// The points in a node's execution at which a crash is most likely to expose a bug.
enum class CrashPoint : uint8_t {
  kCommitQueued,         // a batch is being written
  kBatchDurable,         // a batch is durable, but its shard has not been notified
  kResponseSent,         // a success response has just been sent
  kStartup,              // between two steps of startup
  kExpiredDataPurge,     // expired keys have just been removed
  kConfigurationChange,  // a configuration was just sent to the shards
  // A peer message has just been sent:
  kGossipSent,        // anti-entropy updates that another replica lacked
  kSnapshotPartSent,  // a part of a snapshot
  kPushRequestSent,   // a request to send entries to another replica, as for read repair
  kPaxosPromiseSent,
  kPaxosAcceptedSent,
  kPaxosChosenSent,  // a configuration that Paxos has chosen
  kMoveReportSent,   // a progress report on partition moves
  kForceStepSent,    // a request or a report of a forced recovery
};
inline constexpr int kCrashPoints = int(CrashPoint::kForceStepSent) + 1;
// Crash points that are reached so seldom that their crash probability is raised.
constexpr bool is_rare(CrashPoint point) {
  switch (point) {
    case CrashPoint::kStartup:
    case CrashPoint::kExpiredDataPurge:
    case CrashPoint::kConfigurationChange:
    case CrashPoint::kSnapshotPartSent:
    case CrashPoint::kPaxosPromiseSent:
    case CrashPoint::kPaxosAcceptedSent:
    case CrashPoint::kMoveReportSent:
      return true;
    default:
      return false;
  }
}
const char* to_string(CrashPoint point);

// The maximum durations of transient faults, except for long ones (FaultPlan::long_fault_ms).
inline constexpr uint64_t kMaxPauseUs = 5'000'000;
inline constexpr uint64_t kMaxNetworkFaultUs = 6'000'000;
// The duration that the trace reports for a scripted cut. The note kHealedNote ends it.
inline constexpr uint64_t kUntilHealedUs = 1'000'000'000'000;
inline constexpr char kHealedNote[] = "healed";
// The maximum extra delay per message on a slow link.
inline constexpr uint32_t kMaxSlowLinkUs = 400'000;

struct FaultPlan {
  // The mean time between two faults of each kind; 0: never. kTargetedCrash instead uses
  // `targeted_crash_per_million`, the probability of a crash at each crash point.
  std::array<uint64_t, kFaultKinds> every_ms{};
  uint32_t targeted_crash_per_million = 0;
  // The maximum number of knobs (tuning constants) with non-default values in each process.
  uint32_t max_random_knobs = 0;
  // The fraction of fault points (rare-behavior hooks, core/env/buggify.h) that a run enables.
  uint32_t fault_points_per_million = 0;
  // Swarm testing: each fault kind, knob randomization, and the fault points as a whole are
  // independently disabled in half of the runs.
  bool swarm = true;
  // The fraction of network faults, pauses, disk stalls and restarts that take up to
  // `long_fault_ms`.
  uint32_t long_fault_per_million = 0;
  uint64_t long_fault_ms = 20'000;
  VORDB_FIELDS(FaultPlan, every_ms, targeted_crash_per_million, max_random_knobs,
               fault_points_per_million, swarm, long_fault_per_million, long_fault_ms)
};

// Returns `usual_us`, or the duration of a long fault.
uint64_t draw_long_duration(const ChoiceStream& choices, const FaultPlan& plan, uint64_t usual_us);

// Returns one of `machines`, or sometimes several, or all that are in one of the `sites`.
std::vector<uint32_t> draw_victims(const ChoiceStream& choices, std::vector<uint32_t> machines,
                                   uint32_t sites);

// The wait for a fault is uniform between 1 us and this value; 0: the fault is never scheduled.
constexpr uint64_t longest_wait_us(const FaultPlan& plan, FaultKind kind) {
  return plan.every_ms[size_t(kind)] * 2000;
}

}  // namespace vordb::sim
