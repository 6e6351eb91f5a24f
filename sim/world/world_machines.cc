// The lifecycle of the machines in a World: boot, process exit, crash, upgrade and disk
// replacement.
#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/env/knobs.h"
#include "sim/random/knob_reach.h"
#include "sim/world/convergence.h"
#include "sim/world/world.h"

namespace vordb::sim {

void World::schedule_boot(uint32_t machine, uint64_t delay_us) {
  Event event;
  event.kind = EventKind::kBoot;
  event.actor = machine;
  event.time_us = now_us_ + delay_us;
  queue_.push(event);
}

void World::boot(uint32_t index) {
  Machine& machine = machines_[index];
  SimNode& node = *machine.node;
  const MachineRole duty = operators_->role(index);
  if (node.up() || duty == MachineRole::kSpare || duty == MachineRole::kDead ||
      permanent_.is_dead(index) || open_loop_.keeps_down(index, now_us_))
    return;
  // A process starts its HLC at the upper bound stored on its disk.
  record_clock_lead(int64_t(highest_upper_bound_ms(node.disk())) -
                    int64_t(NodeTime::true_ms(now_us_)));
  machine.last_boot_us = now_us_;
  const uint32_t failed = machine.failed_boots;
  node.boot();
  if (node.up()) {
    machine.failed_boots = 0;
    trace_.comment(now_us_, {EventSource::Kind::kNode, index, kStarts}, "is up");
    findings_.record_check(Property::kRestarts, node.boots() > 1);
  } else if (machine.failed_boots == failed) {
    ++machine.failed_boots;
  }
}

std::shared_ptr<const Knobs> World::knobs_at_start(uint32_t index) {
  // Processes that start after the faults have stopped use the default knobs.
  if (!random_knobs_ || phase_ > Phase::kLoad) return std::make_shared<const Knobs>();
  auto knobs = std::make_shared<const Knobs>(draw_knobs(
      chooser_.stream(StreamKind::kKnobs, index + 1), scenario_.faults.random_knobs_max));
  const std::string non_default = text_of(*knobs);
  if (!non_default.empty())
    trace_.comment(now_us_, EventSource::node(index), "has randomized knobs: " + non_default);
  return knobs;
}

void World::on_process_exit(uint32_t index) {
  Machine& machine = machines_[index];
  if (machine.node->up()) return crash(index, SimDiskImage::Crash::kKill, "died");
  // The process failed to start.
  ++machine.failed_boots;
  machine.node->crash(SimDiskImage::Crash::kKill);
  if (faults_->is_corrupt(index)) {
    node_lost_ = true;
  } else if (faults_->no_space(index)) {
    schedule_boot(index, 200'000);
  } else {
    findings_.record_violation(Property::kRestarts,
                               "the node failed to restart although its disk is healthy");
  }
}

void World::crash(uint32_t index, SimDiskImage::Crash kind, const char* reason) {
  Machine& machine = machines_[index];
  if (!machine.node->up()) return;
  trace_.note(now_us_, {EventSource::Kind::kNode, index, kStops}, reason);
  add_uptime(machine);
  record_clock_lead(machine.node->time().highest_lead_ms());
  machine.node->crash(kind);
  machine.last_crash_us = unhealthy_us_ = now_us_;
  disk_oracle_.inspect(index, machine.node->disk());
  oracles_->on_crash(step());
  operators_->on_crash(index);
  for (uint32_t client = 0; client < clients_.size(); ++client) {
    clients_[client].on_node_crash(index);
    if (is_single_node()) clients_[client].on_settled();
    Event event;
    event.kind = EventKind::kDisconnect;
    event.actor = client;
    event.time_us =
        now_us_ + 1 +
        chooser_.stream(StreamKind::kConnection, client).below(Decision::kDisconnectDelay, 2'000);
    queue_.push(event);
  }
  // Usually restart soon, but sometimes only after data with a TTL has expired.
  const Choices choices = chooser_.stream(StreamKind::kMachine, index);
  const uint64_t wait_us_max =
      choices.chance(Decision::kRestartIsLate, 150'000) ? 2'500'000 : 200'000;
  schedule_boot(index, 1'000 + choices.below(Decision::kRestartWait, wait_us_max));
}

void World::add_uptime(Machine& machine) {
  if (phase_ != Phase::kLoad || !machine.node->up()) return;
  machine.up_us += now_us_ - std::max(machine.last_boot_us, phase_since_us_);
}

void World::upgrade(uint32_t machine) {
  machines_[machine].node->upgrade();
  crash(machine, SimDiskImage::Crash::kKill, "is upgraded");
}

void World::change_disk(uint32_t machine, const SimRecords* older, bool loses_replica) {
  SimNode& node = *machines_[machine].node;
  VORDB_ASSERT(!node.up(), "a disk is changed while its machine is off");
  if (older != nullptr) {
    node.disk().restore(*older);
  } else {
    node.disk().wipe();
  }
  disk_oracle_.reset_node(machine);
  faults_->set_disk_corrupt(machine, false, now_us_);
  disk_changed_us_ = now_us_;
  if (loses_replica) oracles_->on_disks_lost(step(), 1);
}

void World::set_disk_corrupt(uint32_t machine, bool corrupt) {
  faults_->set_disk_corrupt(machine, corrupt, now_us_);
  // Writes that only this disk has received since the corruption are lost with it.
  oracles_->on_disks_lost(step(), 1);
}

}  // namespace vordb::sim
