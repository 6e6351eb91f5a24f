// The fault injector. It chooses the fault kinds of a run and the time and target of each fault,
// and aims crashes at crash points. It counts injections, so that a configured fault that never
// occurs is noticed.
//
// Faults within the budget must not lose data: crashes of any number of machines, power losses
// (with `fsync` durability), clock errors within the tolerance, pauses, slow or full disks, failed
// syncs, and all network faults. A disk is lost or corrupted only while the cluster is healthy and
// settled, so that two replicas are never lost at once (sim/world/operators.h enforces this). Read
// errors, and bit rot in a single-node cluster, exceed the budget: requests may then fail, but must
// never return wrong data.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "sim/machine/event_queue.h"
#include "sim/machine/node.h"
#include "sim/random/bound.h"
#include "sim/random/fault_kinds.h"
#include "sim/random/fault_pace.h"
#include "sim/world/network_faults.h"

namespace vordb::sim {

struct FaultFigures {
  std::array<bool, kFaultKinds> on{};
  std::array<uint64_t, kFaultKinds> hits{};
  std::array<FaultPace, kFaultKinds> paces{};
  std::array<uint64_t, kMoments> moments{};      // how often each was reached
  std::array<uint64_t, kMoments> moment_hits{};  // how often a crash was aimed at it

  uint64_t crashes() const {
    return hits[size_t(FaultKind::kCrash)] + hits[size_t(FaultKind::kPowerLoss)] +
           hits[size_t(FaultKind::kAimedCrash)] + hits[size_t(FaultKind::kSyncFailure)] +
           hits[size_t(FaultKind::kCrashAll)];
  }
};

// The services that the simulated world provides to fault injection.
class FaultHost {
 public:
  virtual ~FaultHost() = default;
  // The machines that faults may target: members, and machines that are joining.
  virtual std::vector<uint32_t> in_service() const = 0;
  virtual SimNode& machine(uint32_t index) = 0;
  virtual Links& links() = 0;
  // Schedules the start of a fault, or its end if `ends` is set.
  virtual void plan_fault(FaultKind kind, uint32_t machine, uint64_t in_us, bool ends) = 0;
  virtual void crash(uint32_t machine, SimDiskImage::Crash kind, const char* why) = 0;
  virtual void plan_boot(uint32_t machine, uint64_t in_us) = 0;
  // Restarts the machine with the current version.
  virtual void upgrade(uint32_t machine) = 0;
  // Starts a fault that affects a disk, the membership or addresses. Returns false if that is not
  // possible now.
  virtual bool change_membership(FaultKind kind) = 0;
  // Writes the fault to the trace. `duration_us` is 0 if it is instantaneous or of unknown length.
  virtual void note_fault(FaultKind kind, const std::string& what, uint64_t lasts_us = 0) = 0;
};

class FaultInjector {
 public:
  struct Limits {
    bool buffered = false;
    uint64_t duration_ms = 0;
    uint32_t machines = 1;
    int64_t clock_offset_ms = 0;  // the maximum offset of a wall clock, in either direction
  };

  FaultInjector(const FaultPlan& plan, const Limits& limits, Chooser& chooser, FaultHost& host);

  // Rebinds the references after the world has been copied (see BoundRef).
  void attach(Chooser& chooser, FaultHost& host) {
    chooser_.bind(chooser);
    host_.bind(host);
    network_.attach(host.links(), chooser);
  }

  // Schedules the first fault of each enabled kind.
  void start(uint64_t now_us);
  // Stops injecting and heals the transient faults.
  void stop(uint64_t now_us);

  void due(FaultKind kind, uint32_t machine, bool ends, uint64_t now_us);
  void moment(uint32_t machine, Moment moment);

  // Statistics up to `now_us`.
  FaultFigures figures(uint64_t now_us) const;
  bool on(FaultKind kind) const { return figures_.on[size_t(kind)]; }
  // True if some disk was short of space at or after this time.
  bool no_space_since(uint64_t time_us) const;
  bool no_space(uint32_t machine) const { return sick_[machine].no_space.lasts; }
  bool damaged(uint32_t machine) const { return sick_[machine].damaged.lasts; }
  // True if some disk had corrupt data or read errors at or after this time.
  bool damaged_since(uint64_t time_us) const;
  // Marks the machine's disk as corrupt, or as repaired.
  void disk_damaged(uint32_t machine, bool damaged, uint64_t now_us);
  // The end of the latest pause or disk stall. Responses may be delayed until then.
  uint64_t stalled_until_us() const { return stalled_until_us_; }
  // True if a stall long enough to cause timeouts was in progress at or after this time.
  bool stalled_long_since(uint64_t time_us) const {
    return stalled_until_us_ >= time_us && stalled_until_us_ - stalled_from_us_ >= kLongStallUs;
  }
  // True if a network fault, pause or disk stall was active at or after this time.
  bool disturbed_since(uint64_t time_us) const {
    return disturbed_ > 0 || disturbed_until_us_ >= time_us || stalled_until_us_ >= time_us;
  }
  bool running() const { return running_; }
  // The number of calls of stop(). Fault events scheduled in an earlier period are ignored.
  uint64_t period() const { return period_; }

 private:
  void stall(uint64_t now_us, uint64_t for_us);
  // A fault with its end time, because its effects may be observed after it has ended.
  struct Ailment {
    bool lasts = false;
    uint64_t until_us = 0;  // when it last ended
    void end(uint64_t now_us) {
      if (lasts) until_us = now_us;
      lasts = false;
    }
    bool was_there_since(uint64_t time_us) const { return lasts || until_us >= time_us; }
  };
  // The persistent effects of faults on one machine.
  struct Sick {
    Ailment no_space;
    Ailment damaged;
    int64_t clock_offset_ms = 0;
  };

  void plan_next(FaultKind kind);
  // Counts an occurrence and arms the fault again from `again_us`.
  void came(FaultKind kind, uint64_t now_us, uint64_t again_us);
  Choices when(FaultKind kind) { return chooser_->stream(StreamKind::kFault, uint32_t(kind)); }
  Choices how(FaultKind kind) { return chooser_->stream(StreamKind::kStrike, uint32_t(kind)); }
  SimDiskImage::Crash crash_kind(FaultKind kind);
  void step_clock(uint32_t machine);
  void strike(FaultKind kind, uint32_t machine, uint64_t now_us);
  void strike_network(FaultKind kind, uint64_t now_us);
  void end(FaultKind kind, uint32_t machine, uint64_t now_us);

  const FaultPlan& plan_;
  const Limits limits_;
  Bound<Chooser> chooser_;
  Bound<FaultHost> host_;
  NetworkFaults network_;
  FaultFigures figures_;
  FaultPaces paces_;
  std::vector<Sick> sick_;
  static constexpr uint64_t kLongStallUs = 1'000'000;

  uint64_t stalled_from_us_ = 0;
  uint64_t stalled_until_us_ = 0;
  uint64_t disturbed_until_us_ = 0;
  uint32_t disturbed_ = 0;  // the number of active network faults
  bool running_ = false;
  uint64_t period_ = 0;
};

}  // namespace vordb::sim
