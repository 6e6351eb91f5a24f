#include "sim/world/fault_injector.h"

#include <algorithm>
#include <cstdlib>
#include <string>
#include <utility>

namespace vordb::sim {

namespace {

constexpr uint64_t kMaxTargetedDelayUs = 400;
constexpr uint32_t kScriptedCutCause = LinkMatrix::kMaxCutCauses - 1;
constexpr uint64_t kRetryUs = 300'000;
// Peers close a connection that has been silent for this many heartbeat intervals.
constexpr uint64_t kSilentHeartbeats = 10;
constexpr uint64_t kResetLeadUs = 1'000;  // before the paused node resumes

// Returns a duration below `short_us` or, with probability `per_million`, below `long_us`.
uint64_t draw_length(const ChoiceStream& choices, uint32_t per_million, uint64_t long_us,
                     uint64_t short_us) {
  const bool is_long = choices.chance(Decision::kIsDurationLong, per_million);
  return choices.below(Decision::kDuration, is_long ? long_us : short_us);
}

}  // namespace

FaultInjector::FaultInjector(const FaultPlan& plan, const Limits& limits, Chooser& chooser,
                             FaultHost& host)
    : plan_(plan),
      limits_(limits),
      chooser_(chooser),
      host_(host),
      network_(host.links(), chooser),
      rates_(plan),
      machine_faults_(limits.machines) {
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    const bool targeted = FaultKind(kind) == FaultKind::kTargetedCrash;
    const uint64_t every_ms = plan.every_ms[size_t(kind)];
    bool is_enabled = targeted ? plan.targeted_crash_per_million > 0
                               : every_ms > 0 && every_ms <= limits.duration_ms * 2;
    if (limits.is_buffered && loses_buffered_writes(FaultKind(kind))) is_enabled = false;
    if (is_enabled && plan.swarm)
      is_enabled = timing_choices(FaultKind(kind)).chance(Decision::kEnableFault, 500'000);
    stats_.enabled[size_t(kind)] = is_enabled;
  }
}

void FaultInjector::start(uint64_t now_us) {
  is_running_ = true;
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    if (!stats_.enabled[size_t(kind)] || FaultKind(kind) == FaultKind::kTargetedCrash) continue;
    rates_.arm(FaultKind(kind), now_us);
    schedule_next(FaultKind(kind));
  }
}

void FaultInjector::stop(uint64_t now_us) {
  is_running_ = false;
  ++period_;
  rates_.disarm_all(now_us);
  for (uint32_t machine = 0; machine < limits_.machines; ++machine) {
    SimNode& node = host_.machine(machine);
    node.time().set_drift(0);
    node.disk().set_space(SimDiskImage::SpaceLevel::kSufficient);
    node.disk().knobs() = SimDiskKnobs{};
    node.disk().cancel_write_failure();
    machine_faults_[machine].no_space.end(now_us);
  }
  correct_clocks();
  host_.links().clear_faults();
  if (active_network_faults_ > 0) network_fault_end_us_ = now_us;
  active_network_faults_ = scripted_partitions_ = 0;
}

FaultStats FaultInjector::stats(uint64_t now_us) const {
  FaultStats stats = stats_;
  FaultRateTracker until_now = rates_;
  until_now.disarm_all(now_us);
  stats.rates = until_now.rates();
  return stats;
}

bool FaultInjector::was_low_on_space_since(uint64_t time_us) const {
  return std::any_of(
      machine_faults_.begin(), machine_faults_.end(),
      [time_us](const MachineFaults& faults) { return faults.no_space.was_active_since(time_us); });
}

bool FaultInjector::was_corrupt_since(uint64_t time_us) const {
  return std::any_of(machine_faults_.begin(), machine_faults_.end(),
                     [time_us](const MachineFaults& faults) {
                       return faults.corruption.was_active_since(time_us);
                     });
}

void FaultInjector::set_disk_corrupt(uint32_t machine, bool corrupt, uint64_t now_us) {
  ActiveFault& fault = machine_faults_[machine].corruption;
  if (corrupt) {
    fault.is_active = true;
  } else {
    fault.end(now_us);
  }
}

// A scripted step injects a fault only once.
void FaultInjector::schedule_next(FaultKind kind) {
  if (!is_enabled(kind)) return;
  host_.schedule_fault(
      kind, 0, 1 + timing_choices(kind).below(Decision::kFaultDelay, longest_wait_us(plan_, kind)),
      false);
}

void FaultInjector::record_and_rearm(FaultKind kind, uint64_t now_us, uint64_t rearm_us) {
  if (kind == FaultKind::kTargetedCrash) return rates_.record_hit(kind);
  rates_.record_due(kind, now_us);
  rates_.arm(kind, rearm_us);
}

SimDiskImage::CrashKind FaultInjector::crash_kind(FaultKind kind) {
  if (limits_.is_buffered || injection_choices(kind).chance(Decision::kIsKill, 500'000))
    return SimDiskImage::CrashKind::kKill;
  return SimDiskImage::CrashKind::kPowerLoss;
}

void FaultInjector::step_clock(uint32_t machine) {
  // Usually by seconds, sometimes by minutes, in either direction.
  const ChoiceStream choices = injection_choices(FaultKind::kClockStep);
  const int64_t limit_ms = limits_.clock_offset_ms;
  const uint64_t reach_ms = choices.chance(Decision::kIsClockStepLarge, 300'000)
                                ? uint64_t(limit_ms)
                                : std::min<uint64_t>(uint64_t(limit_ms), 3'000);
  int64_t by_ms =
      int64_t(choices.below(Decision::kClockStep, 2 * reach_ms + 1)) - int64_t(reach_ms);
  int64_t& offset_ms = machine_faults_[machine].clock_offset_ms;
  if (offset_ms + by_ms > limit_ms || offset_ms + by_ms < -limit_ms) by_ms = -by_ms;
  offset_ms += by_ms;
  host_.machine(machine).time().step(by_ms);
  host_.trace_fault(FaultKind::kClockStep,
                    std::to_string(by_ms) + " ms at n" + std::to_string(machine), 0);
}

// The end of the fault names machine 1, and the end of its cut machine 0.
void FaultInjector::set_wrong_clocks(uint64_t now_us) {
  constexpr FaultKind kind = FaultKind::kWrongClock;
  const ChoiceStream choices = injection_choices(kind);
  // A faulty time source usually fails again, so the other machines keep their guarantees.
  if (wrong_clocks_.empty() || choices.chance(Decision::kHasSeveralVictims, 200'000))
    wrong_clocks_ = draw_victims(choices, host_.machines_in_service(), limits_.sites);
  const std::vector<uint32_t>& victims = wrong_clocks_;
  // The effect of a large error outlasts the load.
  const uint64_t scale = choices.chance(Decision::kIsClockStepLarge, 500'000) ? 4 : 1;
  auto error_ms = int64_t(limits_.clock_tolerance_ms +
                          scale * choices.between(Decision::kClockStep, 4'000, 8'000));
  if (choices.chance(Decision::kIsClockBehind, 200'000)) error_ms = -error_ms;
  const uint64_t duration_us = 1 + choices.below(Decision::kDuration, 20 * limits_.heartbeat_us);
  std::string text = std::to_string(error_ms) + " ms at";
  for (const uint32_t machine : victims) {
    host_.machine(machine).time().set_error_ms(error_ms);
    text += " n" + std::to_string(machine);
  }
  has_wrong_clock_ = true;
  ++stats_.injections[size_t(kind)];
  host_.trace_fault(kind, text, duration_us);
  record_and_rearm(kind, now_us, now_us + duration_us);
  host_.schedule_fault(kind, 1, duration_us, true);
  if (choices.chance(Decision::kCutOffVictims, 500'000)) cut_off(kind, victims);
  // A process that starts with a wrong clock has no earlier reading that contradicts it.
  if (!choices.chance(Decision::kIsKill, 600'000)) return;
  for (const uint32_t machine : victims)
    host_.crash(machine, SimDiskImage::CrashKind::kKill, "restart with a wrong clock");
}

void FaultInjector::correct_clocks() {
  if (!std::exchange(has_wrong_clock_, false)) return;
  for (uint32_t machine = 0; machine < limits_.machines; ++machine)
    host_.machine(machine).time().set_error_ms(0);
}

void FaultInjector::cut_off(FaultKind kind, const std::vector<uint32_t>& machines) {
  const uint64_t duration_us =
      1 + injection_choices(kind).below(Decision::kDuration, 3'000'000 + 30 * limits_.heartbeat_us);
  const std::string text = network_.cut_off(kind, machines);
  ++active_network_faults_;
  host_.trace_fault(kind, text + " for " + std::to_string(duration_us) + " us", duration_us);
  host_.schedule_fault(kind, 0, duration_us, true);
}

void FaultInjector::request(FaultKind kind) {
  pending_.insert(kind);
  host_.schedule_fault(kind, 0, 0, false);
}

void FaultInjector::postpone(FaultKind kind) {
  pending_.insert(kind);
  host_.schedule_fault(kind, 0, kRetryUs, false);
}

void FaultInjector::on_due(FaultKind kind, uint32_t machine, bool is_end, uint64_t now_us) {
  if (!is_running_) return;
  if (is_end) return end(kind, machine, now_us);
  pending_.erase(kind);
  // A targeted crash was scheduled at its crash point and does not reschedule itself.
  const bool targeted = kind == FaultKind::kTargetedCrash;
  if (!injection_choices(kind).yes(Decision::kInjectFault)) {
    record_and_rearm(kind, now_us, now_us);
    return targeted ? void() : schedule_next(kind);
  }
  if (is_network_fault(kind)) return inject_network(kind, now_us);
  if (is_planned_change(kind) && !host_.allows_planned_change(kind)) {
    rates_.record_due(kind, now_us);
    return postpone(kind);
  }
  if (kind == FaultKind::kWrongClock) return set_wrong_clocks(now_us);
  // In a cluster, bit rot is handled like the loss of a disk.
  const bool loses_disk = kind == FaultKind::kBitRot && limits_.machines > 1;
  if (is_membership_fault(kind) || is_address_fault(kind) || damages_record(kind) || loses_disk) {
    rates_.record_due(kind, now_us);
    if (!host_.change_membership(kind)) return postpone(kind);
    ++stats_.injections[size_t(kind)];
    rates_.arm(kind, now_us);
    return schedule_next(kind);
  }
  // kNoSpace is rescheduled only when it ends.
  const bool has_duration = kind == FaultKind::kNoSpace;
  if (!targeted && !has_duration) schedule_next(kind);
  if (!has_duration) record_and_rearm(kind, now_us, now_us);
  const std::vector<uint32_t> candidates = host_.machines_in_service();
  if (candidates.empty()) return;
  if (kind == FaultKind::kCrashAll) {
    ++stats_.injections[size_t(kind)];
    for (const uint32_t one : candidates) host_.crash(one, crash_kind(kind), "crash of all nodes");
    return;
  }
  if (!targeted)
    machine =
        candidates[size_t(injection_choices(kind).below(Decision::kTarget, candidates.size()))];
  if (!host_.machine(machine).is_up() && kind != FaultKind::kClockStep && !has_duration) return;
  ++stats_.injections[size_t(kind)];
  inject(kind, machine, now_us);
}

void FaultInjector::end(FaultKind kind, uint32_t machine, uint64_t now_us) {
  if (kind == FaultKind::kPause) return host_.reset_connections(machine);
  if (kind == FaultKind::kWrongClock && machine == 1) {
    correct_clocks();
  } else if (kind != FaultKind::kNoSpace) {
    network_.end(kind);
    --active_network_faults_;
    network_fault_end_us_ = now_us;
    if (!is_network_fault(kind)) return host_.trace_fault(kind, "the cut has ended", 0);
  } else {
    if (now_us < machine_faults_[machine].no_space_until_us) return;
    machine_faults_[machine].no_space.end(now_us);
    host_.machine(machine).disk().set_space(SimDiskImage::SpaceLevel::kSufficient);
  }
  host_.trace_fault(kind, "ended", 0);
  schedule_next(kind);
  follow_with_change(kind);
}

// Independent timing would rarely start a membership change during the recovery from a fault.
void FaultInjector::follow_with_change(FaultKind ended) {
  std::vector<FaultKind> kinds;
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    if (stats_.enabled[size_t(kind)] && is_membership_fault(FaultKind(kind)))
      kinds.push_back(FaultKind(kind));
  }
  const ChoiceStream choices = injection_choices(ended);
  if (kinds.empty() || !choices.chance(Decision::kInjectFault, 250'000)) return;
  const FaultKind kind = kinds[choices.below(Decision::kTarget, kinds.size())];
  stats_.injections[size_t(kind)] += host_.change_membership(kind);
}

void FaultInjector::inject_network(FaultKind kind, uint64_t now_us) {
  const uint64_t usual_us =
      50'000 + draw_length(injection_choices(kind), 150'000, kMaxNetworkFaultUs, 1'500'000);
  const uint64_t duration_us = draw_long_duration(injection_choices(kind), plan_, usual_us);
  const std::string text = network_.begin(kind, host_.machines_in_service(), now_us + duration_us);
  rates_.record_due(kind, now_us);
  if (text.empty()) return postpone(kind);
  rates_.arm(kind, now_us + duration_us);
  ++stats_.injections[size_t(kind)];
  ++active_network_faults_;
  host_.trace_fault(kind, text + " for " + std::to_string(duration_us) + " us", duration_us);
  host_.schedule_fault(kind, 0, duration_us, true);
}

void FaultInjector::record_stall(uint64_t now_us, uint64_t duration_us) {
  if (now_us > stalled_until_us_) stalled_from_us_ = now_us;
  stalled_until_us_ = std::max(stalled_until_us_, now_us + duration_us);
}

void FaultInjector::pause(uint32_t machine, uint64_t now_us, uint64_t duration_us) {
  record_stall(now_us, duration_us);
  host_.machine(machine).pause(now_us + duration_us);
  if (duration_us > kSilentHeartbeats * limits_.heartbeat_us)
    host_.schedule_fault(FaultKind::kPause, machine, duration_us - kResetLeadUs, true);
  host_.trace_fault(FaultKind::kPause,
                    std::to_string(duration_us) + " us at n" + std::to_string(machine),
                    duration_us);
}

void FaultInjector::stall_disk(uint32_t machine, uint64_t now_us, uint64_t duration_us) {
  record_stall(now_us, duration_us);
  disk_stall_end_us_ = std::max(disk_stall_end_us_, now_us + duration_us);
  host_.machine(machine).disk().stall(now_us + duration_us);
  host_.trace_fault(FaultKind::kSlowDisk,
                    std::to_string(duration_us) + " us at n" + std::to_string(machine),
                    duration_us);
}

void FaultInjector::fill_disk(uint32_t machine, SimDiskImage::SpaceLevel level, uint64_t now_us,
                              uint64_t duration_us) {
  MachineFaults& faults = machine_faults_[machine];
  faults.no_space.is_active = true;
  faults.no_space_until_us = std::max(faults.no_space_until_us, now_us + duration_us);
  host_.machine(machine).disk().set_space(level);
  const std::string left = level == SimDiskImage::SpaceLevel::kFull ? "the disk is full"
                           : level == SimDiskImage::SpaceLevel::kBelowReserve
                               ? "free space is below the reserve"
                               : "free space is below half of the reserve";
  host_.trace_fault(FaultKind::kNoSpace, left + " at n" + std::to_string(machine), duration_us);
  host_.schedule_fault(FaultKind::kNoSpace, machine, duration_us, true);
}

// The oracles treat an offset that the nodes tolerate as a step, and any other as a wrong clock.
void FaultInjector::set_clock(uint32_t machine, int64_t offset_ms) {
  const bool is_wrong = std::abs(offset_ms) > limits_.clock_offset_ms;
  const int64_t tolerated_ms = is_wrong ? 0 : offset_ms;
  NodeTime& time = host_.machine(machine).time();
  time.step(tolerated_ms - std::exchange(machine_faults_[machine].clock_offset_ms, tolerated_ms));
  time.set_error_ms(offset_ms - tolerated_ms);
  has_wrong_clock_ |= is_wrong;
  host_.trace_fault(FaultKind::kClockStep,
                    "to " + std::to_string(offset_ms) + " ms at n" + std::to_string(machine), 0);
}

void FaultInjector::partition(const std::vector<uint32_t>& machines,
                              const std::vector<uint32_t>& others, bool is_one_way,
                              const std::string& text) {
  for (uint32_t other = 0; other < limits_.machines; ++other) {
    if (others.empty() ? std::ranges::contains(machines, other)
                       : !std::ranges::contains(others, other))
      continue;
    for (const uint32_t machine : machines) {
      host_.links().cut(kScriptedCutCause, machine, other, 0);
      if (!is_one_way) host_.links().cut(kScriptedCutCause, other, machine, 0);
    }
  }
  ++scripted_partitions_;
  ++active_network_faults_;
  host_.trace_fault(FaultKind::kSplit, text, kUntilHealedUs);
}

void FaultInjector::heal_partitions(uint64_t now_us) {
  host_.links().heal(kScriptedCutCause);
  active_network_faults_ -= std::exchange(scripted_partitions_, 0);
  network_fault_end_us_ = now_us;
  host_.trace_fault(FaultKind::kSplit, kHealedNote, 0);
}

// Upgrades `machine`, or the next one that still runs the previous version.
void FaultInjector::upgrade_next(uint32_t machine) {
  const std::vector<uint32_t> candidates = host_.machines_in_service();
  const auto drawn = std::find(candidates.begin(), candidates.end(), machine);
  for (size_t i = 0; i < candidates.size(); ++i) {
    const uint32_t one = candidates[(size_t(drawn - candidates.begin()) + i) % candidates.size()];
    if (host_.machine(one).is_upgraded()) continue;
    host_.machine(one).upgrade();
    return host_.restart(one);
  }
}

void FaultInjector::inject(FaultKind kind, uint32_t machine, uint64_t now_us) {
  SimNode& node = host_.machine(machine);
  const std::string where = " at n" + std::to_string(machine);
  switch (kind) {
    case FaultKind::kCrash:
      return host_.crash(machine, SimDiskImage::CrashKind::kKill, "crash");
    case FaultKind::kPowerLoss:
      return host_.crash(machine, SimDiskImage::CrashKind::kPowerLoss, "power loss");
    case FaultKind::kTargetedCrash:
      return host_.crash(machine, crash_kind(kind), "targeted crash");
    case FaultKind::kClockStep:
      return step_clock(machine);
    case FaultKind::kClockDrift: {
      const int32_t ppm = int32_t(injection_choices(kind).below(Decision::kClockDrift, 1001)) - 500;
      node.time().set_drift(ppm);
      return host_.trace_fault(kind, std::to_string(ppm) + " ppm" + where, 0);
    }
    case FaultKind::kPause: {
      const uint64_t usual_us =
          1000 + draw_length(injection_choices(kind), 100'000, kMaxPauseUs, 300'000);
      return pause(machine, now_us, draw_long_duration(injection_choices(kind), plan_, usual_us));
    }
    case FaultKind::kSlowDisk: {
      const uint64_t duration_us =
          1000 + draw_length(injection_choices(kind), 100'000, 3'000'000, 300'000);
      return stall_disk(machine, now_us,
                        draw_long_duration(injection_choices(kind), plan_, duration_us));
    }
    case FaultKind::kNoSpace: {
      using Level = SimDiskImage::SpaceLevel;
      const bool full =
          !limits_.is_buffered && injection_choices(kind).chance(Decision::kIsDiskFull, 100'000);
      const bool little =
          !full && injection_choices(kind).chance(Decision::kIsBelowHalfReserve, 300'000);
      const uint64_t duration_us = 1 + injection_choices(kind).below(Decision::kDuration, 500'000);
      record_and_rearm(kind, now_us, now_us + duration_us);
      return fill_disk(machine,
                       full     ? Level::kFull
                       : little ? Level::kBelowHalfReserve
                                : Level::kBelowReserve,
                       now_us, duration_us);
    }
    case FaultKind::kSyncFailure:
      node.disk().fail_next_write();
      return host_.trace_fault(kind, "the next write fails" + where, 0);
    case FaultKind::kReadError:
      machine_faults_[machine].corruption.is_active = true;
      node.disk().fail_next_read();
      return host_.trace_fault(kind, "the next read fails" + where, 0);
    case FaultKind::kUpgrade:
      return upgrade_next(machine);
    case FaultKind::kRestart:
      return host_.restart(machine);
    case FaultKind::kBitRot: {
      machine_faults_[machine].corruption.is_active = true;
      const bool detected =
          injection_choices(kind).chance(Decision::kIsCorruptionDetectable, 800'000);
      const char* const text = detected ? "detectable corruption" : "silent corruption";
      const bool injected = node.disk().inject_corruption(detected);
      return host_.trace_fault(kind, (injected ? text : "no records to corrupt") + where, 0);
    }
    default:
      return;
  }
}

void FaultInjector::on_crash_point(uint32_t machine, CrashPoint point) {
  ++stats_.crash_points[size_t(point)];
  if (!is_running_ || !stats_.enabled[size_t(FaultKind::kTargetedCrash)]) return;
  const ChoiceStream choices =
      chooser_.stream(StreamKind::kCrashPoint, machine * kCrashPoints + uint32_t(point));
  // Rare crash points get a higher rate, so that they are hit about as often as common ones.
  // A forced recovery has only a few steps, and occurs about once in a run.
  const uint32_t factor = point == CrashPoint::kForceStepSent ? 1000 : is_rare(point) ? 50 : 1;
  const uint32_t per_million = plan_.targeted_crash_per_million * factor;
  rates_.record_trial(FaultKind::kTargetedCrash, std::min(per_million, 1'000'000u));
  if (!choices.chance(Decision::kInjectTargetedCrash, per_million)) return;
  ++stats_.crash_point_hits[size_t(point)];
  const bool now = choices.chance(Decision::kCrashImmediately, 500'000);
  const uint64_t delay_us =
      now ? 0 : choices.below(Decision::kTargetedCrashDelay, kMaxTargetedDelayUs);
  host_.schedule_fault(FaultKind::kTargetedCrash, machine, delay_us, false);
}

}  // namespace vordb::sim
