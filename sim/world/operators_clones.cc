// Starts a clone of a serving machine's disk on a spare machine, as when someone tries out a
// backup. The clone must not serve, and the original must keep serving.
//
// While the original is unreachable for long, a clone is indistinguishable from a disk that has
// moved. The clone is therefore shut down as soon as a machine in service is down or has restarted,
// or the network is disturbed.
#include <algorithm>

#include "sim/world/operators.h"

namespace vordb::sim {

namespace {
constexpr uint64_t kCloneUsMax = 4'000'000;
}

uint64_t Operators::boots_in_service() const {
  uint64_t boots = 0;
  for (const uint32_t machine : in_service()) boots += host_->machine(machine).boots();
  return boots;
}

bool Operators::begin_clone() {
  constexpr FaultKind kind = FaultKind::kClone;
  const std::vector<uint32_t> serving = with_role(MachineRole::kServing);
  const std::vector<uint32_t> spares = with_role(MachineRole::kSpare);
  if (serving.size() < 2 || spares.empty() || !jobs_.empty() || !host_->is_settled() ||
      host_->is_disturbed())
    return false;
  const uint32_t machine = pick(kind, serving);
  const uint32_t spare = pick(kind, spares);
  std::optional<SimRecords>& backup = machines_[machine].backup;
  const bool is_old = backup && choices_of(kind).chance(Decision::kTakesBackup, 500'000);
  const SimRecords copy = is_old ? *backup : host_->machine(machine).disk().copy();
  host_->trace_operator((is_old ? "an older clone of the disk of " : "a clone of the disk of ") +
                        machine_name(machine) + " is started on " + machine_name(spare));
  host_->change_disk(spare, &copy, false);
  host_->machine(spare).set_node_id(machine_name(machine));
  host_->machine(spare).set_seeds(addresses_except(spare));
  host_->schedule_boot(spare, 1);
  machines_[spare].role = MachineRole::kClone;
  machines_[spare].clone_until_us =
      host_->now_us() + choices_of(kind).below(Decision::kDuration, kCloneUsMax);
  machines_[spare].boots_at_clone = boots_in_service();
  return true;
}

void Operators::check_clones() {
  const std::vector<uint32_t> serving = in_service();
  const bool healthy =
      !host_->is_disturbed() && std::all_of(serving.begin(), serving.end(),
                                            [&](uint32_t one) { return host_->machine(one).up(); });
  for (const uint32_t clone : with_role(MachineRole::kClone)) {
    const SimNode& node = host_->machine(clone);
    findings_->record_check(Property::kCloneRejected, node.up());
    if (node.up() && node.shards()[0].service() == Service::kFull)
      findings_->record_violation(
          Property::kCloneRejected,
          machine_name(clone) + " is serving from a clone of the disk of " + node.options().node_id);
    const bool stable = healthy && machines_[clone].boots_at_clone == boots_in_service();
    if (stable && host_->now_us() < machines_[clone].clone_until_us) continue;
    machines_[clone].role = MachineRole::kSpare;
    host_->crash(clone, SimDiskImage::Crash::kKill, "the clone is shut down");
    host_->change_disk(clone, nullptr, false);
    host_->machine(clone).set_node_id(machine_name(clone));
  }
}

// Only a machine that was restored from a backup may conclude that its disk is a clone.
void Operators::check_false_clone_detection() {
  for (const uint32_t machine : with_role(MachineRole::kServing)) {
    const SimNode& node = host_->machine(machine);
    if (!node.up()) continue;
    const Service service = node.shards()[0].service();
    if (service == Service::kFull) machines_[machine].restored = false;
    if (service == Service::kClone && !machines_[machine].restored)
      findings_->record_violation(Property::kCloneRejected,
                                  machine_name(machine) + " wrongly detected its disk as a clone");
  }
}

}  // namespace vordb::sim
