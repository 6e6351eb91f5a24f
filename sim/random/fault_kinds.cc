#include "sim/random/fault_kinds.h"

namespace vordb::sim {

const char* to_string(FaultKind kind) {
  static constexpr const char* kNames[kFaultKinds] = {
      "crash",        "power_loss",  "targeted_crash", "clock_step",
      "clock_drift",  "pause",       "slow_disk",      "no_space",
      "sync_failure", "read_error",  "bit_rot",        "crash_all",
      "loss",         "duplication", "reordering",     "delay",
      "reset",        "split",       "isolate",        "one_way",
      "bridge",       "ring",        "clog",           "wipe",
      "restore",      "join",        "leave",          "remove",
      "replace",      "upgrade",     "address_change", "address_change_all",
      "clone",        "restart",     "isolate_site",   "lose_site",
      "leave_site"};
  return kNames[int(kind)];
}

std::string fault_setting_name(FaultKind kind) {
  if (kind == FaultKind::kTargetedCrash) return "targeted_crash_per_million";
  return std::string(to_string(kind)) + "_every_ms";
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
