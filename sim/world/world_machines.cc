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

void World::plan_boot(uint32_t machine, uint64_t in_us) {
  Event event;
  event.kind = EventKind::kBoot;
  event.actor = machine;
  event.time_us = now_us_ + in_us;
  queue_.push(event);
}

void World::boot(uint32_t index) {
  Machine& machine = machines_[index];
  SimNode& node = *machine.node;
  const Duty duty = operators_->duty(index);
  if (node.up() || duty == Duty::kSpare || duty == Duty::kDead || permanent_.is_dead(index) ||
      open_loop_.keeps_down(index, now_us_))
    return;
  // A process starts its HLC at the upper bound stored on its disk.
  note_lead(int64_t(highest_upper_bound_ms(node.disk())) - int64_t(NodeTime::true_ms(now_us_)));
  machine.last_boot_us = now_us_;
  const uint32_t failed = machine.failed_boots;
  node.boot();
  if (node.up()) {
    machine.failed_boots = 0;
    trace_.comment(now_us_, {Voice::Kind::kNode, index, kStarts}, "is up");
    findings_.evaluated(Property::kRestarts, node.boots() > 1);
  } else if (machine.failed_boots == failed) {
    ++machine.failed_boots;
  }
}

std::shared_ptr<const Knobs> World::knobs_at_start(uint32_t index) {
  // Processes that start after the faults have stopped use the default knobs.
  if (!odd_knobs_ || phase_ > Phase::kLoad) return std::make_shared<const Knobs>();
  auto knobs = std::make_shared<const Knobs>(
      draw_knobs(chooser_.stream(StreamKind::kKnobs, index + 1), scenario_.faults.odd_knobs_max));
  const std::string odd = text_of(*knobs);
  if (!odd.empty()) trace_.comment(now_us_, Voice::node(index), "has randomized knobs: " + odd);
  return knobs;
}

void World::died(uint32_t index) {
  Machine& machine = machines_[index];
  if (machine.node->up()) return crash(index, SimDiskImage::Crash::kKill, "died");
  // The process failed to start.
  ++machine.failed_boots;
  machine.node->crash(SimDiskImage::Crash::kKill);
  if (faults_->damaged(index)) {
    node_lost_ = true;
  } else if (faults_->no_space(index)) {
    plan_boot(index, 200'000);
  } else {
    findings_.violated(Property::kRestarts,
                       "the node did not start again, and nothing is wrong with its disk");
  }
}

void World::crash(uint32_t index, SimDiskImage::Crash kind, const char* why) {
  Machine& machine = machines_[index];
  if (!machine.node->up()) return;
  trace_.note(now_us_, {Voice::Kind::kNode, index, kStops}, why);
  count_up(machine);
  note_lead(machine.node->time().highest_lead_ms());
  machine.node->crash(kind);
  machine.last_crash_us = unwell_us_ = now_us_;
  disk_oracle_.look(index, machine.node->disk());
  oracles_->crashed(step());
  operators_->crashed(index);
  for (uint32_t client = 0; client < clients_.size(); ++client) {
    clients_[client].node_crashed(index);
    if (alone()) clients_[client].settled();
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
  plan_boot(index, 1'000 + choices.below(Decision::kRestartWait, wait_us_max));
}

void World::count_up(Machine& machine) {
  if (phase_ != Phase::kLoad || !machine.node->up()) return;
  machine.up_us += now_us_ - std::max(machine.last_boot_us, phase_since_us_);
}

void World::upgrade(uint32_t machine) {
  machines_[machine].node->upgrade();
  crash(machine, SimDiskImage::Crash::kKill, "is upgraded");
}

void World::change_disk(uint32_t machine, const SimRecords* older, bool counts) {
  SimNode& node = *machines_[machine].node;
  VORDB_ASSERT(!node.up(), "a disk is changed while its machine is off");
  if (older != nullptr) {
    node.disk().restore(*older);
  } else {
    node.disk().wipe();
  }
  disk_oracle_.disk_changed(machine);
  faults_->disk_damaged(machine, false, now_us_);
  disk_changed_us_ = now_us_;
  if (counts) oracles_->disks_lost(step(), 1);
}

void World::disk_damaged(uint32_t machine, bool damaged) {
  faults_->disk_damaged(machine, damaged, now_us_);
  // Writes that only this disk has received since the corruption are lost with it.
  oracles_->disks_lost(step(), 1);
}

}  // namespace vordb::sim
