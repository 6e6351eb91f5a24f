// The fault injector. It chooses the fault kinds of a run and the time and target of each fault,
// including crashes at crash points (critical steps of a node). It counts injections, so that a
// configured fault that never occurs is noticed.
//
// Faults overlap freely. sim/scenario/fault_budget.h decides which guarantees the cluster then
// owes. After read errors, or corruption in a single-node cluster, requests may fail, but must
// never return wrong data.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <set>
#include <vector>

#include "sim/checkers/call.h"
#include "sim/machine/event_queue.h"
#include "sim/machine/fault_host.h"
#include "sim/machine/node.h"
#include "sim/random/fault_kinds.h"
#include "sim/random/fault_rate.h"
#include "sim/world/network_fault_injector.h"

namespace vordb::sim {

struct FaultStats {
  std::array<bool, kFaultKinds> enabled{};
  std::array<uint64_t, kFaultKinds> injections{};
  std::array<FaultRate, kFaultKinds> rates{};
  std::array<uint64_t, kCrashPoints> crash_points{};      // how often each was reached
  std::array<uint64_t, kCrashPoints> crash_point_hits{};  // how often a crash was injected there

  uint64_t crashes() const {
    return injections[size_t(FaultKind::kCrash)] + injections[size_t(FaultKind::kPowerLoss)] +
           injections[size_t(FaultKind::kTargetedCrash)] +
           injections[size_t(FaultKind::kSyncFailure)] + injections[size_t(FaultKind::kCrashAll)];
  }
};

class FaultInjector {
 public:
  struct Limits {
    bool is_buffered = false;  // nodes acknowledge writes before fsync
    uint64_t duration_ms = 0;
    uint32_t machines = 1;
    int64_t clock_offset_ms = 0;  // the maximum offset of a wall clock, in either direction
    uint32_t sites = 1;
    uint64_t clock_tolerance_ms = 0;  // a wrong clock is off by more than this
    uint64_t heartbeat_us = 0;
  };

  FaultInjector(const FaultPlan& plan, const Limits& limits, Chooser& chooser, FaultHost& host);

  // Schedules the first fault of each enabled kind.
  void start(uint64_t now_us);
  // Stops injecting and heals the transient faults.
  void stop(uint64_t now_us);

  // Injects a fault as soon as the state of the cluster permits it.
  void request(FaultKind kind);
  // Whether a requested or due fault still waits for that state.
  bool is_pending(FaultKind kind) const { return pending_.contains(kind); }
  // Handles an event that was scheduled with FaultHost::schedule_fault().
  void on_due(FaultKind kind, uint32_t machine, bool is_end, uint64_t now_us);
  void on_crash_point(uint32_t machine, CrashPoint point);

  // ---- Faults that a scenario's scripted steps can also inject.
  void pause(uint32_t machine, uint64_t now_us, uint64_t duration_us);
  void stall_disk(uint32_t machine, uint64_t now_us, uint64_t duration_us);
  void fill_disk(uint32_t machine, SimDiskImage::SpaceLevel level, uint64_t now_us,
                 uint64_t duration_us);
  // Sets the difference between the machine's wall clock and true time.
  void set_clock(uint32_t machine, int64_t offset_ms);
  // Cuts `machines` off from `others`, or from all other machines if that is empty, until
  // heal_partitions() or stop(). `text` is for the trace.
  void partition(const std::vector<uint32_t>& machines, const std::vector<uint32_t>& others,
                 bool is_one_way, const std::string& text);
  void heal_partitions(uint64_t now_us);
  // Separates the machines from all others until they have given up waiting for them.
  void cut_off(FaultKind kind, const std::vector<uint32_t>& machines);

  FaultStats stats(uint64_t now_us) const;
  bool is_enabled(FaultKind kind) const { return stats_.enabled[size_t(kind)]; }
  // True if some disk was short of space at or after this time.
  bool was_low_on_space_since(uint64_t time_us) const;
  bool is_low_on_space(uint32_t machine) const {
    return machine_faults_[machine].no_space.is_active;
  }
  bool is_corrupt(uint32_t machine) const { return machine_faults_[machine].corruption.is_active; }
  // True if some disk had corrupt data or read errors at or after this time.
  bool was_corrupt_since(uint64_t time_us) const;
  // Marks the machine's disk as corrupt, or as repaired.
  void set_disk_corrupt(uint32_t machine, bool corrupt, uint64_t now_us);
  // The end of the latest pause or disk stall. Responses may be delayed until then.
  uint64_t stalled_until_us() const { return stalled_until_us_; }
  // True if a stall long enough to cause timeouts was in progress at or after this time.
  bool had_long_stall_since(uint64_t time_us, uint64_t timeout_us) const {
    return stalled_until_us_ >= time_us &&
           stalled_until_us_ - stalled_from_us_ >= std::min(kLongStallUs, timeout_us / 2);
  }
  // True if a network fault, pause or disk stall was active at or after this time.
  bool had_fault_since(uint64_t time_us) const {
    return active_network_faults_ > 0 || network_fault_end_us_ >= time_us ||
           stalled_until_us_ >= time_us;
  }
  uint64_t last_fault_end_us() const { return std::max(network_fault_end_us_, stalled_until_us_); }
  // Like had_fault_since(), but ignores pauses.
  bool had_device_fault_since(uint64_t time_us) const {
    return active_network_faults_ > 0 ||
           std::max(network_fault_end_us_, disk_stall_end_us_) >= time_us;
  }
  bool has_wrong_clock() const { return has_wrong_clock_; }
  bool is_running() const { return is_running_; }
  // The number of calls to stop(). Fault events scheduled in an earlier period are ignored.
  uint64_t period() const { return period_; }

 private:
  void record_stall(uint64_t now_us, uint64_t duration_us);
  // A fault with its end time, because its effects may be observed after it has ended.
  struct ActiveFault {
    bool is_active = false;
    uint64_t until_us = 0;  // when it last ended
    void end(uint64_t now_us) {
      if (is_active) until_us = now_us;
      is_active = false;
    }
    bool was_active_since(uint64_t time_us) const { return is_active || until_us >= time_us; }
  };
  // The persistent effects of faults on one machine.
  struct MachineFaults {
    ActiveFault no_space;
    uint64_t no_space_until_us = 0;  // the latest end among overlapping faults
    ActiveFault corruption;
    int64_t clock_offset_ms = 0;
  };

  void schedule_next(FaultKind kind);
  // Counts an occurrence in `rates_`, and starts measuring the next wait at `rearm_us`.
  void record_and_rearm(FaultKind kind, uint64_t now_us, uint64_t rearm_us);
  ChoiceStream timing_choices(FaultKind kind) {
    return chooser_.stream(StreamKind::kFault, uint32_t(kind));
  }
  ChoiceStream injection_choices(FaultKind kind) {
    return chooser_.stream(StreamKind::kInjection, uint32_t(kind));
  }
  SimDiskImage::CrashKind crash_kind(FaultKind kind);
  void step_clock(uint32_t machine);
  void set_wrong_clocks(uint64_t now_us);
  void correct_clocks();
  void follow_with_change(FaultKind ended);
  void upgrade_next(uint32_t machine);
  void inject(FaultKind kind, uint32_t machine, uint64_t now_us);
  // Retries a fault that has no suitable target yet.
  void postpone(FaultKind kind);
  void inject_network(FaultKind kind, uint64_t now_us);
  void end(FaultKind kind, uint32_t machine, uint64_t now_us);

  const FaultPlan& plan_;
  const Limits limits_;
  Chooser& chooser_;
  FaultHost& host_;
  NetworkFaultInjector network_;
  FaultStats stats_;
  FaultRateTracker rates_;
  std::vector<MachineFaults> machine_faults_;
  static constexpr uint64_t kLongStallUs = 1'000'000;

  uint64_t stalled_from_us_ = 0;
  uint64_t stalled_until_us_ = 0;
  uint64_t network_fault_end_us_ = 0;
  uint32_t active_network_faults_ = 0;
  uint32_t scripted_partitions_ = 0;  // included in `active_network_faults_`
  uint64_t disk_stall_end_us_ = 0;
  std::vector<uint32_t> wrong_clocks_;  // the machines of the last kWrongClock
  std::set<FaultKind> pending_;
  bool has_wrong_clock_ = false;
  bool is_running_ = false;
  uint64_t period_ = 0;
};

}  // namespace vordb::sim
