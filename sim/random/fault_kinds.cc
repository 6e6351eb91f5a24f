#include "sim/random/fault_kinds.h"

#include "sim/random/chooser.h"

namespace vordb::sim {

const char* to_string(FaultKind kind) {
  static constexpr const char* kNames[kFaultKinds] = {"crash",
                                                      "power_loss",
                                                      "targeted_crash",
                                                      "clock_step",
                                                      "clock_drift",
                                                      "pause",
                                                      "slow_disk",
                                                      "no_space",
                                                      "sync_failure",
                                                      "read_error",
                                                      "bit_rot",
                                                      "crash_all",
                                                      "loss",
                                                      "duplication",
                                                      "reordering",
                                                      "delay",
                                                      "reset",
                                                      "split",
                                                      "isolate",
                                                      "one_way",
                                                      "bridge",
                                                      "ring",
                                                      "clog",
                                                      "wipe",
                                                      "restore",
                                                      "join",
                                                      "leave",
                                                      "remove",
                                                      "replace",
                                                      "upgrade",
                                                      "address_change",
                                                      "address_change_all",
                                                      "clone",
                                                      "restart",
                                                      "wrong_clock",
                                                      "lost_record",
                                                      "reverted_record",
                                                      "isolate_site",
                                                      "lose_site",
                                                      "leave_site"};
  return kNames[int(kind)];
}

std::string fault_setting_name(FaultKind kind) {
  if (kind == FaultKind::kTargetedCrash) return "targeted_crash_per_million";
  return std::string(to_string(kind)) + "_every_ms";
}

uint64_t draw_long_duration(const ChoiceStream& choices, const FaultPlan& plan, uint64_t usual_us) {
  if (plan.long_fault_per_million == 0 ||
      !choices.chance(Decision::kIsFaultLong, plan.long_fault_per_million))
    return usual_us;
  return 1000 + choices.below(Decision::kDuration, plan.long_fault_ms * 1000);
}

std::vector<uint32_t> draw_victims(const ChoiceStream& choices, std::vector<uint32_t> machines,
                                   uint32_t sites) {
  if (machines.empty()) return machines;
  const uint32_t first = machines[choices.below(Decision::kMachine, machines.size())];
  if (!choices.chance(Decision::kHasSeveralVictims, sites > 1 ? 750'000 : 500'000)) return {first};
  const bool is_site = sites > 1 && !choices.chance(Decision::kHasSeveralVictims, 200'000);
  std::erase_if(machines, [&](uint32_t machine) {
    return is_site ? machine % sites != first % sites
                   : machine != first && !choices.chance(Decision::kHasSeveralVictims, 500'000);
  });
  return machines;
}

const char* to_string(CrashPoint point) {
  static constexpr const char* kNames[kCrashPoints] = {
      "commit_queued",      "batch_durable",        "response_sent",       "startup",
      "expired_data_purge", "configuration_change", "gossip_sent",         "snapshot_part_sent",
      "push_request_sent",  "paxos_promise_sent",   "paxos_accepted_sent", "paxos_chosen_sent",
      "move_report_sent",   "force_step_sent"};
  return kNames[int(point)];
}

}  // namespace vordb::sim
