#include "sim/world/sim_operator.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/api/messages.h"
#include "core/cluster/config/acceptors.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/consensus/config_operations.h"
#include "sim/world/convergence.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kOperatorRetryUs = 700'000;
constexpr size_t kMaxJobs = 3;
constexpr uint32_t kMaxReplaceAttempts = 5;
constexpr uint32_t kMaxCorruptionPolls = 15;
constexpr uint32_t kPollsPerFullSync = 5;  // repeated, because a restart aborts the comparison

bool needs_rebuild(const SimNode& node) {
  return node.has_detected_corruption() || node.shards()[0].stats(0).is_rebuilding;
}

bool is_healthy(const SimNode& node) {
  return node.is_up() && !node.disk().has_corrupt_record() && !needs_rebuild(node) &&
         node.shards()[0].service() == ServiceLevel::kNormal;
}

bool has_machine(const std::vector<uint32_t>& machines, uint32_t machine) {
  return std::ranges::contains(machines, machine);
}

bool has_member_named(const Configuration& configuration, const std::string& name) {
  return std::ranges::any_of(configuration.members, [&](const Member& member) {
    return member.node_id == name && member.status != MemberStatus::kRemoved;
  });
}

bool has_stored_own_removal(const SimNode& node) {
  return node.is_up() && node.shards()[0].node() != 0 &&
         !node.shards()[0].configuration()->is_member(node.shards()[0].node());
}

}  // namespace

std::string machine_name(uint32_t machine) { return "n" + std::to_string(machine); }

SimOperator::SimOperator(const Scenario& scenario, Chooser& chooser, Findings& findings,
                         OperatorHost& host)
    : scenario_(scenario),
      chooser_(chooser),
      findings_(findings),
      host_(host),
      machines_(scenario.nodes.count + scenario.nodes.spare_count) {
  for (uint32_t machine = 0; machine < scenario.nodes.count; ++machine)
    machines_[machine].role = MachineRole::kServing;
}

std::vector<uint32_t> SimOperator::with_role(MachineRole role) const {
  std::vector<uint32_t> found;
  for (uint32_t machine = 0; machine < machines_.size(); ++machine) {
    if (machines_[machine].role == role) found.push_back(machine);
  }
  return found;
}

std::vector<uint32_t> SimOperator::in_site(uint32_t machine, MachineRole role) const {
  const uint32_t sites = scenario_.workload.sites;
  std::vector<uint32_t> found = with_role(role);
  std::erase_if(found, [&](uint32_t other) { return other % sites != machine % sites; });
  return found;
}

std::vector<uint32_t> SimOperator::dispensable_machines(bool needs_spare) const {
  std::vector<uint32_t> found = with_role(MachineRole::kServing);
  std::erase_if(found, [&](uint32_t machine) {
    if (needs_spare) return in_site(machine, MachineRole::kSpare).empty();
    std::vector<uint32_t> joined = in_site(machine, MachineRole::kServing);
    std::erase_if(joined,
                  [&](uint32_t other) { return other != machine && !accepts_clients(other); });
    return joined.size() <= scenario_.nodes.min_serving;
  });
  return found;
}

std::vector<uint32_t> SimOperator::machines_in_service() const {
  std::vector<uint32_t> found;
  for (uint32_t machine = 0; machine < machines_.size(); ++machine) {
    const MachineRole role = machines_[machine].role;
    if (role == MachineRole::kServing || role == MachineRole::kLeaving) found.push_back(machine);
  }
  return found;
}

bool SimOperator::accepts_clients(uint32_t machine) const {
  return std::none_of(jobs_.begin(), jobs_.end(), [&](const Job& job) {
    return job.kind == FaultKind::kJoin && job.target_machine == machine;
  });
}

bool SimOperator::has_doomed_disk(uint32_t machine) const {
  return machines_[machine].is_restored || std::ranges::any_of(jobs_, [&](const Job& job) {
           return job.kind == FaultKind::kBitRot && job.target_machine == machine;
         });
}

const Configuration* SimOperator::latest_configuration() const {
  const Configuration* latest = nullptr;
  for (const uint32_t machine : machines_in_service()) {
    const Configuration* own = configuration_of(machine);
    if (own && !machines_[machine].is_restored && (!latest || own->epoch > latest->epoch))
      latest = own;
  }
  return latest;
}

std::vector<uint32_t> SimOperator::members() const {
  const Configuration* latest = latest_configuration();
  std::vector<uint32_t> found = machines_in_service();
  std::erase_if(found, [&](uint32_t machine) {
    const Machine& one = machines_[machine];
    if (!one.configuration || one.is_restored || !latest->is_member(one.number)) return true;
    // A forced recovery may assign a number again that only the lost members knew.
    const Member* own = one.configuration->member(one.number);
    return own && own->nonce != latest->member(one.number)->nonce;
  });
  return found;
}

bool SimOperator::can_lose(const std::vector<uint32_t>& machines) const {
  return std::ranges::any_of(members(), [&](uint32_t other) {
    return role(other) == MachineRole::kServing && !has_machine(machines, other) &&
           !has_doomed_disk(other) && !host_.machine(other).disk().is_tampered() &&
           configuration_of(other)->member(machines_[other].number)->status == MemberStatus::kUp;
  });
}

std::vector<std::string> SimOperator::addresses_except(uint32_t machine) const {
  std::vector<std::string> addresses;
  for (const uint32_t one : members()) {
    if (one != machine) addresses.push_back(host_.machine(one).options().address);
  }
  return addresses;
}

std::string SimOperator::describe_pending_changes() const {
  std::string text;
  for (const Job& job : jobs_)
    text += std::string(text.empty() ? "" : ", ") + to_string(job.kind) + " of " +
            machine_name(job.target_machine) + " (step " + std::to_string(job.step) + ")";
  for (const uint32_t machine : machines_in_service()) {
    if (machines_[machine].is_restored)
      absl::StrAppend(&text, text.empty() ? "" : ", ", "restore of ", machine_name(machine));
  }
  if (needs_forced_recovery()) text += text.empty() ? "forced recovery" : ", forced recovery";
  return text;
}

// ---- Starting changes

bool SimOperator::begin(FaultKind kind, std::optional<uint32_t> target) {
  if (jobs_.size() >= kMaxJobs) return false;
  ++changes_begun_;
  for (const uint32_t machine : machines_in_service()) observe(machine);
  // Only the oracles of the random clients rely on `min_serving`.
  std::vector<uint32_t> candidates = kind == FaultKind::kJoin ? with_role(MachineRole::kSpare)
                                     : target && !has_random_clients(scenario_)
                                         ? with_role(MachineRole::kServing)
                                         : dispensable_machines(kind == FaultKind::kReplace);
  std::erase_if(candidates, [&](uint32_t machine) {
    return target && (machine != *target || (kind != FaultKind::kJoin &&
                                             in_site(machine, MachineRole::kServing).size() == 1));
  });
  switch (kind) {
    case FaultKind::kJoin:
      return !candidates.empty() && begin_join(candidates);
    case FaultKind::kLeave:
      return !candidates.empty() && begin_leave(candidates);
    case FaultKind::kRemove:
    case FaultKind::kReplace:
      return !candidates.empty() && begin_removal(kind, candidates);
    case FaultKind::kWipe:
      return begin_wipe();
    case FaultKind::kRestore:
      return begin_restore();
    case FaultKind::kBitRot:
      return begin_corruption();
    case FaultKind::kAddressChange:
    case FaultKind::kAddressChangeAll:
      return begin_address_change(kind);
    case FaultKind::kClone:
      return begin_clone();
    case FaultKind::kLoseSite:
    case FaultKind::kLeaveSite:
      return begin_site_removal(kind, target);
    default:
      return false;
  }
}

std::vector<uint32_t> SimOperator::pick_victims(FaultKind kind, const std::vector<uint32_t>& from) {
  return draw_victims(choice_stream(kind), from, scenario_.workload.sites);
}

void SimOperator::start_with_seeds(uint32_t machine, uint64_t delay_us) {
  host_.machine(machine).set_seeds(addresses_except(machine));
  host_.schedule_boot(machine, delay_us);
  machines_[machine].role = MachineRole::kServing;
}

void SimOperator::add_job(FaultKind kind, uint32_t machine) {
  jobs_.push_back({kind, machine});
  jobs_.back().target_number = machines_[machine].number;
  jobs_.back().not_before_us =
      host_.now_us() + choice_stream(kind).below(Decision::kAdminReactionTime, 1'000'000);
}

void SimOperator::cancel_jobs(uint32_t machine) {
  std::erase_if(jobs_, [&](const Job& job) {
    if (job.target_machine == machine && job.request_id != 0)
      cancelled_jobs_.emplace(job.request_id, job);
    return job.target_machine == machine;
  });
}

void SimOperator::erase_disk(uint32_t machine) {
  host_.change_disk(machine, nullptr);
  machines_[machine] = {.role = role(machine)};
}

void SimOperator::destroy(const std::vector<uint32_t>& machines, const char* reason) {
  for (const uint32_t machine : machines)
    host_.crash(machine, SimDiskImage::CrashKind::kKill, reason);
  has_lost_disk_ = true;
  planned_change_ = 0;
  host_.record_disk_loss(machines);
  for (const uint32_t machine : machines) erase_disk(machine);
  // The lost machine may have been the only seed of members whose addresses have changed.
  const std::vector<uint32_t> survivors = members();
  for (const uint32_t machine : survivors) {
    if (std::ranges::all_of(survivors, [&](uint32_t other) {
          const Member* known = configuration_of(machine)->member(machines_[other].number);
          return !known || known->address == host_.machine(other).options().address;
        }))
      continue;
    host_.crash(machine, SimDiskImage::CrashKind::kKill, "restart with new seeds");
    host_.machine(machine).set_seeds(addresses_except(machine));
  }
}

void SimOperator::wipe(const std::vector<uint32_t>& machines) {
  destroy(machines, "disk replacement");
  for (const uint32_t machine : machines) {
    host_.trace_operator(machine_name(machine) + " restarts with an empty disk");
    host_.machine(machine).set_seeds(addresses_except(machine));
  }
}

bool SimOperator::begin_join(const std::vector<uint32_t>& candidates) {
  const uint32_t machine = pick(FaultKind::kJoin, candidates);
  if (in_site(machine, MachineRole::kServing).empty()) {
    if (!in_site(machine, MachineRole::kDead).empty() ||
        !in_site(machine, MachineRole::kLeaving).empty())
      return false;
    host_.trace_operator("site " + host_.machine(machine).options().site + " is added");
    for (const uint32_t one : in_site(machine, MachineRole::kSpare))
      start_with_seeds(
          one,
          1 + choice_stream(FaultKind::kJoin).below(Decision::kNewMachineBootDelay, 1'000'000));
    return true;
  }
  const bool is_settled = host_.is_settled() && !has_lost_disk_;
  // Without seeds, it would bootstrap a cluster, which a node that has it as a seed could join.
  const std::vector<uint32_t> joined = members();
  const bool is_seed = std::ranges::any_of(machines_in_service(), [&](uint32_t other) {
    return !has_machine(joined, other) &&
           std::ranges::contains(host_.machine(other).options().seed_nodes,
                                 host_.machine(machine).options().address);
  });
  const bool by_seeds =
      choice_stream(FaultKind::kJoin).chance(Decision::kJoinViaSeeds, 500'000) || is_seed;
  host_.machine(machine).set_seeds(by_seeds ? addresses_except(machine)
                                            : std::vector<std::string>{});
  host_.schedule_boot(
      machine, 1 + choice_stream(FaultKind::kJoin).below(Decision::kNewMachineBootDelay, 50'000));
  machines_[machine].role = MachineRole::kServing;
  host_.trace_operator(machine_name(machine) + (by_seeds ? " joins through its seed nodes"
                                                         : " is added with a join command"));
  if (by_seeds) return true;
  request_plan(FaultKind::kJoin, machine, is_settled);
  jobs_.push_back({FaultKind::kJoin, machine});
  return true;
}

bool SimOperator::begin_leave(const std::vector<uint32_t>& candidates) {
  const uint32_t machine = pick(FaultKind::kLeave, candidates);
  if (!host_.machine(machine).is_up() || !can_lose({machine})) return false;
  machines_[machine].role = MachineRole::kLeaving;
  host_.trace_operator(machine_name(machine) + " is given a leave command");
  request_plan(FaultKind::kLeave, machine, host_.is_settled() && !has_lost_disk_);
  jobs_.push_back({FaultKind::kLeave, machine});
  return true;
}

// The operator accepts a loss that the plan has announced.
void SimOperator::request_plan(FaultKind kind, uint32_t machine, bool is_settled) {
  using Kind = ClusterChange::Kind;
  const std::vector<uint32_t> contacts = members();
  if (kind != FaultKind::kLeave && (contacts.empty() || !host_.machine(contacts[0]).is_up()))
    return;
  SimNode& contact = host_.machine(kind == FaultKind::kLeave ? machine : contacts[0]);
  plan_ = {};
  planned_change_ = jobs_.empty() && is_settled ? changes_begun_ : 0;
  planned_configuration_ = contact.shards()[0].configuration();
  const NodeOptions& target = host_.machine(machine).options();
  PlanRequest request{kind == FaultKind::kLeave ? Kind::kLeave : Kind::kRemove, target.node_id};
  if (kind == FaultKind::kJoin) request = {Kind::kJoin, target.node_id, target.zone, target.site};
  contact.admin().preview_change(request, [this, machine, kind](PlanInfo plan) {
    for (Job& job : jobs_)
      job.rejections +=
          kind == FaultKind::kLeave && job.target_machine == machine && !plan.warnings.empty();
    if (kind == FaultKind::kRemove && !plan.error && plan.warnings.empty())
      findings_.record_violation(Property::kAdminResponseValid,
                                 "the plan of a removal does not warn of lost writes");
    plan_ = std::move(plan);
  });
}

void SimOperator::check_plan() {
  if (planned_change_ != changes_begun_ || plan_.loads.empty() || !jobs_.empty() ||
      !host_.is_settled())
    return;
  planned_change_ = 0;
  using Replicas = std::set<std::pair<std::string, size_t>>;  // each owner and partition
  const auto replicas_of = [](const Configuration& configuration) {
    Replicas replicas;
    for (size_t index = 0; index < configuration.partitions.size(); ++index) {
      for (const SitePartition& site : configuration.partitions[index].sites) {
        for (const NodeNumber node : site.target())
          replicas.emplace(configuration.member(node)->node_id, index);
      }
    }
    return replicas;
  };
  const Replicas before = replicas_of(*planned_configuration_),
                 after = replicas_of(*latest_configuration());
  const auto check = [&](const std::string& name, ptrdiff_t actual, uint32_t predicted) {
    if (actual == predicted) return;
    findings_.record_violation(Property::kAdminResponseValid,
                               absl::StrCat("the plan of a ", plan_.change, " has ", predicted,
                                            " instead of ", actual, " ", name));
  };
  for (const PlanInfo::Load& load : plan_.loads) {
    const auto owned = [&](const Replicas& replicas) {
      return std::ranges::count(replicas, load.node_id, &Replicas::value_type::first);
    };
    check("earlier partitions at " + load.node_id, owned(before), load.partitions_before);
    check("later partitions at " + load.node_id, owned(after), load.partitions_after);
  }
  check(
      "moved replicas",
      std::ranges::count_if(after, [&](const auto& replica) { return !before.contains(replica); }),
      plan_.replicas_moved);
}

bool SimOperator::begin_removal(FaultKind kind, const std::vector<uint32_t>& candidates) {
  const bool replaced = kind == FaultKind::kReplace;
  const uint32_t machine = pick(kind, candidates);
  if (!can_lose({machine})) return false;
  machines_[machine].role = MachineRole::kDead;
  host_.trace_operator(machine_name(machine) + " fails permanently");
  const bool is_settled = host_.is_settled() && !has_lost_disk_;
  destroy({machine}, "permanent failure");
  cancel_jobs(machine);
  if (!replaced) request_plan(FaultKind::kRemove, machine, is_settled);
  add_job(kind, machine);
  if (!replaced) return true;
  const uint32_t spare = pick(kind, in_site(machine, MachineRole::kSpare));
  start_with_seeds(spare, 1 + choice_stream(kind).below(Decision::kNewMachineBootDelay, 500'000));
  host_.trace_operator(machine_name(spare) + " replaces " + machine_name(machine));
  return true;
}

// A site may also be lost while it is leaving.
bool SimOperator::begin_site_removal(FaultKind kind, std::optional<uint32_t> wanted) {
  const bool is_lost = kind == FaultKind::kLoseSite;
  const uint32_t sites = scenario_.workload.sites;
  std::vector<uint32_t> victims = machines_in_service();
  std::vector<uint32_t> candidates = is_lost ? victims : with_role(MachineRole::kServing);
  std::erase_if(candidates, [&](uint32_t machine) {
    return is_site_required(scenario_, machine % sites) || wanted.value_or(machine) != machine;
  });
  if (candidates.empty()) return false;
  const uint32_t target = pick(kind, candidates);
  std::erase_if(victims, [&](uint32_t machine) { return machine % sites != target % sites; });
  if (!can_lose(victims)) return false;
  host_.trace_operator("site " + host_.machine(target).options().site +
                       (is_lost ? " is destroyed" : " is given a leave command"));
  for (const uint32_t machine : victims)
    machines_[machine].role = is_lost ? MachineRole::kDead : MachineRole::kLeaving;
  if (is_lost) {
    destroy(victims, "loss of the site");
    for (const uint32_t machine : victims) cancel_jobs(machine);
  }
  add_job(kind, target);
  return true;
}

bool SimOperator::begin_wipe() {
  std::vector<uint32_t> serving = with_role(MachineRole::kServing);
  std::erase_if(serving, [&](uint32_t machine) { return !accepts_clients(machine); });
  const std::vector<uint32_t> victims = pick_victims(FaultKind::kWipe, serving);
  if (!can_lose(victims)) return false;
  wipe(victims);
  return true;
}

// The first attempt backs up all disks. The restored machines may start before their links are up.
bool SimOperator::begin_restore() {
  constexpr FaultKind kind = FaultKind::kRestore;
  const ChoiceStream choices = choice_stream(kind);
  std::vector<uint32_t> candidates = members();
  std::erase_if(candidates, [&](uint32_t machine) {
    const std::optional<Backup>& backup = machines_[machine].backup;
    if (backup) return role(machine) != MachineRole::kServing || backup->witnesses.empty();
    if (has_doomed_disk(machine)) return true;
    machines_[machine].backup = {host_.machine(machine).disk().copy(),
                                 machines_[machine].configuration};
    host_.trace_operator("the disk of " + machine_name(machine) + " is backed up");
    return true;
  });
  if (candidates.empty()) return false;
  const std::vector<uint32_t> victims = pick_victims(kind, candidates);
  if (!can_lose(victims)) return false;
  for (const uint32_t machine : victims)
    host_.crash(machine, SimDiskImage::CrashKind::kKill, "disk replacement");
  has_lost_disk_ = true;
  planned_change_ = 0;
  host_.record_disk_loss(victims);
  for (const uint32_t machine : victims) {
    host_.trace_operator(machine_name(machine) + " restarts from an older backup");
    Machine& restored = machines_[machine];
    host_.change_disk(machine, &restored.backup->records);
    restored.configuration = restored.backup->configuration;
    restored.is_restored = true;
  }
  if (choices.chance(Decision::kCutOffVictims, 500'000)) host_.cut_off(kind, victims);
  return true;
}

// Corrupts only the data families. A node with corrupt metadata does not start, which is equivalent
// to a lost disk.
bool SimOperator::begin_corruption() {
  constexpr FaultKind kind = FaultKind::kBitRot;
  const std::vector<uint32_t> candidates = members();
  if (candidates.empty()) return false;
  const uint32_t machine = pick(kind, candidates);
  if (has_doomed_disk(machine) || !can_lose({machine})) return false;
  const bool detected = choice_stream(kind).chance(Decision::kIsCorruptionDetectable, 800'000);
  if (!host_.machine(machine).disk().inject_corruption(detected, kMetaFamily + 1)) return false;
  host_.trace_operator("data of " + machine_name(machine) + " is corrupted" +
                       (detected ? "" : " silently"));
  await_rebuild(machine);
  return true;
}

void SimOperator::await_rebuild(uint32_t machine) {
  has_lost_disk_ = true;
  planned_change_ = 0;
  host_.set_disk_corrupt(machine, true);
  host_.record_disk_loss({machine});
  add_job(FaultKind::kBitRot, machine);
}

// When one or two machines move, they find the others at the addresses in the configuration. When
// all move, each gets two seeds: the new address of one machine, and an unused address. While the
// membership changes, each gets the addresses of all members.
bool SimOperator::begin_address_change(FaultKind kind) {
  std::vector<uint32_t> moving = with_role(MachineRole::kServing);
  std::erase_if(moving, [&](uint32_t machine) { return !accepts_clients(machine); });
  if (moving.size() < 2) return false;
  const bool is_settled = host_.is_settled();
  const ChoiceStream choices = choice_stream(kind);
  if (kind == FaultKind::kAddressChange) {
    const size_t most =
        moving.size() > 2 && choices.chance(Decision::kChangeTwoAddresses, 500'000) ? 2 : 1;
    while (moving.size() > most)
      moving.erase(moving.begin() + ptrdiff_t(choices.below(Decision::kMachine, moving.size())));
  }
  std::set<std::string> free;
  for (uint32_t index = 0; index < 2 * machines_.size(); ++index) free.insert(address_of(index));
  for (uint32_t machine = 0; machine < machines_.size(); ++machine) {
    if (!std::ranges::contains(moving, machine))
      free.erase(host_.machine(machine).options().address);
  }
  const auto draw = [&] {
    return *std::next(free.begin(), ptrdiff_t(choices.below(Decision::kAddress, free.size())));
  };
  std::string all;
  for (const uint32_t machine : moving) {
    host_.crash(machine, SimDiskImage::CrashKind::kKill, "address change");
    const std::string address = draw();
    free.erase(address);
    host_.machine(machine).set_address(address);
    all += " " + machine_name(machine) + " to " + address;
  }
  host_.trace_operator("address changes:" + all);
  if (!is_settled) {
    for (const uint32_t machine : moving)
      host_.machine(machine).set_seeds(addresses_except(machine));
  }
  if (kind == FaultKind::kAddressChange || !is_settled) return true;
  const std::string known = host_.machine(pick(kind, moving)).options().address;
  for (const uint32_t machine : moving) host_.machine(machine).set_seeds({draw(), known});
  return true;
}

// ---- Recovery from losses

void SimOperator::observe(uint32_t machine) {
  const SimNode& node = host_.machine(machine);
  if (!node.is_up() || !accepts_clients(machine) || role(machine) == MachineRole::kClone ||
      role(machine) == MachineRole::kSpare)
    return;
  Machine& known = machines_[machine];
  const Shard& shard = node.shards()[0];
  if (shard.configuration()->epoch == 0 || shard.node() != known.number) {
    // The machine has discarded its data. It may have joined members that are stale.
    known = {.role = known.role, .excluded_us = known.excluded_us};
    if (shard.configuration()->epoch == 0) return;
    known.is_restored =
        host_.fault_history().has_stale_member &&
        std::ranges::any_of(machines_, [](const Machine& other) { return other.is_restored; });
  }
  known.configuration = shard.configuration();
  known.number = shard.node();
  if (shard.service() == ServiceLevel::kClone && !known.is_restored)
    findings_.record_violation(Property::kCloneRejected,
                               machine_name(machine) + " wrongly detected its disk as a clone");
}

// Members store a peer's progress only approximately, so only a process that has seen it is certain
// to detect a stale disk.
void SimOperator::observe_backups(uint64_t quiet_us) {
  for (const uint32_t machine : machines_in_service()) {
    std::optional<Backup>& backup = machines_[machine].backup;
    if (!backup) continue;
    std::erase_if(backup->witnesses, [&](const auto& witness) {
      return host_.machine(witness.first).start_id() != witness.second ||
             !has_machine(members(), witness.first);
    });
    if (machines_[machine].is_restored) continue;
    const SimNode& node = host_.machine(machine);
    const bool is_seen = quiet_us != 0 && node.shards()[0].is_ready() &&
                         node.disk().synced_groups() > backup->records.group_count();
    backup->superseded_us = is_seen ? backup->superseded_us + quiet_us : 0;
    if (backup->superseded_us <
        500'000 + 3 * scenario_.node.heartbeat_us() + round_trip_us(scenario_))
      continue;
    for (const uint32_t other : members()) {
      if (other != machine && backup->configuration->is_member(machines_[other].number))
        backup->witnesses[other] = host_.machine(other).start_id();
    }
  }
}

// A stale disk must stop serving once it reaches a witness. A machine that cannot rejoin by itself
// gets an empty disk, and one that cannot be admitted gets new seeds and the new version.
void SimOperator::recover_excluded_machines(uint64_t quiet_us) {
  const uint64_t patience_us = recovery_time_us(scenario_) + 20 * scenario_.node.heartbeat_us();
  const std::vector<uint32_t> included = members();
  for (const uint32_t machine : machines_in_service()) {
    Machine& known = machines_[machine];
    SimNode& node = host_.machine(machine);
    const bool is_excluded = !has_machine(included, machine) && accepts_clients(machine);
    known.excluded_us = is_excluded && quiet_us != 0 ? known.excluded_us + quiet_us : 0;
    if (known.excluded_us < patience_us) continue;
    known.excluded_us = 0;
    const bool has_witness = known.is_restored && known.backup && !known.backup->witnesses.empty();
    findings_.record_check(Property::kCloneRejected, has_witness);
    if (has_witness && node.shards()[0].is_ready()) {
      findings_.record_violation(
          Property::kCloneRejected,
          machine_name(machine) + " keeps serving from a backup, although it reaches a witness");
    } else if (known.is_restored || host_.fault_history().has_forced_recovery ||
               host_.fault_history().has_stale_member) {
      wipe({machine});
    } else if (const bool upgrades =
                   may_inject(scenario_, FaultKind::kUpgrade) && !node.is_upgraded();
               upgrades || node.options().seed_nodes != addresses_except(machine)) {
      host_.crash(machine, SimDiskImage::CrashKind::kKill, "restart with new seeds");
      if (upgrades) node.upgrade();
      node.set_seeds(addresses_except(machine));
    }
  }
}

// A join request can be admitted after its machine has been shut down.
void SimOperator::remove_absent_members() {
  const Configuration* latest = latest_configuration();
  for (const uint32_t machine : with_role(MachineRole::kSpare)) {
    if (!latest || !has_member_named(*latest, machine_name(machine))) continue;
    machines_[machine].role = MachineRole::kDead;
    add_job(FaultKind::kRemove, machine);
  }
}

// An interrupted forced recovery must be repeated until all survivors have the same result. The
// operator cannot tell a restored machine from the original until it stops serving.
bool SimOperator::needs_forced_recovery() const {
  const Configuration* latest = latest_configuration();
  if (!has_lost_disk_ || !latest) return false;
  std::vector<NodeNumber> running;
  for (const uint32_t machine : members()) {
    if (configuration_of(machine)->cluster_id != latest->cluster_id) return true;
    running.push_back(machines_[machine].number);
  }
  for (const uint32_t machine : machines_in_service()) {
    const SimNode& node = host_.machine(machine);
    if (machines_[machine].is_restored &&
        !(node.is_up() && node.shards()[0].service() == ServiceLevel::kClone))
      running.push_back(machines_[machine].number);
  }
  std::ranges::sort(running);
  return !cluster::has_acceptor_majority(*latest, running);
}

// The plan must count every partition in which some bucket has no replica among the survivors.
void SimOperator::preview_forced_recovery(const std::vector<std::string>& survivors) {
  SimNode& contact = host_.machine(force_.contact_machine);
  if (!contact.is_up()) return;
  const auto before = contact.shards()[0].configuration();
  const auto check = [this, &contact, before, survivors](const PlanInfo& plan) {
    if (plan.error || contact.shards()[0].configuration() != before) return;
    std::set<uint16_t> lost;
    for (const auto& row : before->buckets) {
      for (uint16_t p = 0; p < uint16_t(before->ring_size); ++p) {
        const PlacementId placement = {row.second.config.replication_n, p};
        const auto has_replica = [&](const Member& member) {
          return std::ranges::contains(survivors, member.node_id) &&
                 contains(before->owners(placement, before->site_of(member.node)), member.node);
        };
        if (std::ranges::none_of(before->members, has_replica)) lost.insert(p);
      }
    }
    const std::string warnings = absl::StrJoin(plan.warnings, " ");
    findings_.record_check(Property::kAdminResponseValid, !lost.empty());
    for (size_t count = lost.size(); count <= before->ring_size; ++count) {
      if (count == 0 || warnings.contains(absl::StrCat("up to ", count, " of"))) return;
    }
    findings_.record_violation(
        Property::kAdminResponseValid,
        absl::StrCat("a forced recovery loses ", lost.size(), " partitions, but: ", warnings));
  };
  contact.admin().preview_change({.change = ClusterChange::Kind::kForce, .survivors = survivors},
                                 check);
}

void SimOperator::force_recovery() {
  const std::vector<uint32_t> survivors = members();
  if (survivors.empty()) return;
  ClusterChange change{.kind = ClusterChange::Kind::kForce, .accept_loss = true};
  for (const uint32_t machine : survivors) change.survivors.push_back(machine_name(machine));
  host_.fault_history().has_forced_recovery = true;
  force_.contact_machine = pick(force_.kind, survivors);
  preview_forced_recovery(change.survivors);
  send(force_, std::move(change));
}

// ---- Changes in progress

// Evaluated from the state that the nodes themselves report.
bool SimOperator::is_done(const Job& job) const {
  const SimNode& subject = host_.machine(job.target_machine);
  if (job.kind == FaultKind::kBitRot) return is_healthy(subject);
  if (job.kind == FaultKind::kJoin)
    return subject.is_up() && subject.shards()[0].configuration()->members.size() > 1;
  const Configuration* latest = latest_configuration();
  if (!latest) return false;
  if (removes_site(job.kind))
    return latest->site_members(latest->site_named(subject.options().site)).empty();
  if (has_member_named(*latest, subject.options().node_id)) return false;
  // A leaving machine may have yet to join, or may have been removed before it served.
  if (job.kind == FaultKind::kLeave && has_stored_own_removal(subject)) return true;
  const Configuration* own = configuration_of(job.target_machine);
  return job.kind != FaultKind::kLeave ||
         (own && (!own->is_member(machines_[job.target_machine].number) ||
                  own->cluster_id != latest->cluster_id));
}

// A machine that leaves must keep running until the remaining members have stored its removal (C9).
bool SimOperator::is_still_needed(const Job& job) const {
  if (job.kind != FaultKind::kLeave && job.kind != FaultKind::kLeaveSite) return false;
  const std::vector<uint32_t> leaving = with_role(MachineRole::kLeaving);
  const Configuration& latest = *latest_configuration();
  return std::ranges::any_of(members(), [&](uint32_t machine) {
    return std::ranges::any_of(leaving, [&](uint32_t leaver) {
      const NodeNumber number = machines_[leaver].number;
      return configuration_of(machine)->is_member(number) && !latest.is_member(number);
    });
  });
}

// Whether a partition of the machine has too few intact owners for a handoff (C18).
bool SimOperator::lacks_handoff_quorum(uint32_t machine) const {
  const Configuration& latest = *latest_configuration();
  const SiteId site = latest.site_of(machines_[machine].number);
  if (!latest.is_member(machines_[machine].number)) return false;
  std::vector<NodeNumber> intact;
  for (const uint32_t other : members()) {
    if (!has_doomed_disk(other)) intact.push_back(machines_[other].number);
  }
  for (uint8_t n = 1; n <= kMaxReplication; ++n) {
    for (uint16_t p = 0; p < latest.ring_size && latest.replication_since[n - 1] != 0; ++p) {
      const auto owners = latest.owners({n, p}, site);
      const auto is_intact = [&](NodeNumber node) { return contains(intact, node); };
      if (contains(owners, machines_[machine].number) &&
          size_t(std::ranges::count_if(owners, is_intact)) <
              cluster::uncapped_handoff_quorum(latest, {n, p}, site))
        return true;
    }
  }
  return false;
}

// A node must repair itself once it has detected corruption, unless that may lose writes, which is
// the operator's decision. A full comparison detects all corruption that clients could observe. If
// it detects none, the disk is replaced.
void SimOperator::poll_corruption(Job& job) {
  job.not_before_us = host_.now_us() + kOperatorRetryUs;
  SimNode& node = host_.machine(job.target_machine);
  if (!node.is_up()) return;
  if (job.step % kPollsPerFullSync == 0) node.start_scrub();
  if (++job.step < kMaxCorruptionPolls || !can_lose({job.target_machine})) return;
  if (needs_rebuild(node)
          ? job.step < 2 * kMaxCorruptionPolls || !lacks_handoff_quorum(job.target_machine)
          : !node.disk().has_corrupt_record())
    return;
  job.step = 0;
  wipe({job.target_machine});
}

void SimOperator::send_request(Job& job) {
  if (job.kind == FaultKind::kBitRot) return poll_corruption(job);
  const NodeOptions& target = host_.machine(job.target_machine).options();
  ClusterChange change{.node = target.node_id, .accept_loss = job.rejections > 0};
  std::vector<uint32_t> contacts = members();
  std::erase_if(contacts, [&](uint32_t machine) {
    return removes_site(job.kind) ? host_.machine(machine).options().site == target.site
                                  : machine == job.target_machine;
  });
  if (contacts.empty()) return;
  job.contact_machine = pick(job.kind, contacts);
  if (job.kind == FaultKind::kJoin) {
    change.node = host_.machine(job.contact_machine).options().address;
    job.contact_machine = job.target_machine;
  } else if (job.kind == FaultKind::kLeave) {
    if (machines_[job.target_machine].is_restored) return;
    change.kind = ClusterChange::Kind::kLeave;
    job.contact_machine = job.target_machine;
  } else if (removes_site(job.kind)) {
    const bool is_lost = job.kind == FaultKind::kLoseSite;
    change = {.kind = is_lost ? ClusterChange::Kind::kRemove : ClusterChange::Kind::kLeave,
              .accept_loss = is_lost || change.accept_loss,
              .site = target.site};
  } else if (job.step == 0) {
    change.kind = ClusterChange::Kind::kDown;
  } else {
    // The replacement may have failed too.
    const bool replaces = job.kind == FaultKind::kReplace && job.rejections < kMaxReplaceAttempts;
    change.kind = replaces ? ClusterChange::Kind::kReplace : ClusterChange::Kind::kRemove;
  }
  send(job, std::move(change));
}

void SimOperator::send(Job& job, ClusterChange change) {
  job.not_before_us = host_.now_us() + kOperatorRetryUs;
  const SimNode& contact = host_.machine(job.contact_machine);
  if (!contact.is_up() || contact.paused_until_us() > host_.now_us()) return;
  job.request_id = change.request = ++last_request_;
  const Configuration* latest = latest_configuration();
  job.request_epoch = latest ? latest->epoch : 0;
  host_.machine(job.contact_machine).change_cluster(change);
  ++stats_.requests;
}

void SimOperator::poll() {
  // A lost or reverted record may contradict an index, which the node treats as bit rot.
  for (const uint32_t machine : members()) {
    const SimNode& node = host_.machine(machine);
    if (node.disk().is_tampered() && node.is_up() && !has_doomed_disk(machine) &&
        members().size() > 1 && needs_rebuild(node))
      await_rebuild(machine);
  }
  const std::vector<uint32_t> serving = machines_in_service();
  for (const uint32_t machine : serving) observe(machine);
  const bool is_quiet =
      !host_.has_active_fault() &&
      std::ranges::all_of(serving, [&](uint32_t one) { return host_.machine(one).is_up(); });
  const uint64_t elapsed_us = host_.now_us() - std::exchange(last_poll_us_, host_.now_us());
  check_clones(is_quiet);
  // The heartbeats that show a node's progress wait in the queue of a congested link.
  observe_backups(is_quiet && !host_.is_wan_congested() ? elapsed_us : 0);
  recover_excluded_machines(is_quiet ? elapsed_us : 0);
  remove_absent_members();
  check_plan();
  const auto is_due = [&](const Job& job) {
    return job.request_id == 0 && job.not_before_us <= host_.now_us();
  };
  // A node that has been admitted is one of the survivors, even if its join has not returned.
  const auto joined = std::ranges::find_if(jobs_, [&](const Job& job) {
    return job.kind == FaultKind::kJoin && is_due(job) && is_done(job);
  });
  if (joined != jobs_.end()) return finish(Job(*joined));
  if (needs_forced_recovery()) return is_due(force_) ? force_recovery() : void();
  for (size_t i = 0; i < jobs_.size(); ++i) {
    if (!is_due(jobs_[i])) continue;
    // This may cancel other jobs, which continue at the next poll.
    if (is_done(jobs_[i]) && !is_still_needed(jobs_[i])) return finish(Job(jobs_[i]));
    send_request(jobs_[i]);
  }
}

void SimOperator::finish(const Job& job) {
  const auto is_same = [&](const Job& other) {
    return other.kind == job.kind && other.target_machine == job.target_machine;
  };
  // To kill a node before it has ended its stream of publications is a failure (P1).
  constexpr uint64_t kStreamEndUs = 2'000'000;
  if (job.kind == FaultKind::kLeave && !job.has_left && has_only_planned_changes(scenario_)) {
    Job& waiting = *std::ranges::find_if(jobs_, is_same);
    waiting.has_left = true;
    waiting.not_before_us = host_.now_us() + kStreamEndUs;
    return;
  }
  ++stats_.completed;
  host_.trace_operator(std::string(to_string(job.kind)) + " of " +
                       machine_name(job.target_machine) + " is done");
  std::erase_if(jobs_, is_same);
  if (job.kind == FaultKind::kBitRot) return host_.set_disk_corrupt(job.target_machine, false);
  if (job.kind == FaultKind::kJoin) return;
  // A machine that left or was removed is killed and gets an empty disk.
  const std::vector<uint32_t> removed = removes_site(job.kind)
                                            ? in_site(job.target_machine, role(job.target_machine))
                                            : std::vector{job.target_machine};
  for (const uint32_t machine : removed) {
    const Configuration* own = configuration_of(machine);
    const bool is_forced_out = own && own->cluster_id != latest_configuration()->cluster_id;
    if (is_forced_out) host_.record_disk_loss({machine});
    machines_[machine].role = MachineRole::kSpare;
    host_.crash(machine, SimDiskImage::CrashKind::kKill, "shutdown");
    cancel_jobs(machine);
    erase_disk(machine);
  }
}

void SimOperator::on_response(uint32_t machine, const ClusterChangeReply& reply) {
  findings_.record_check(Property::kAdminResponseValid, true);
  const auto report = [&](const std::string& text) {
    findings_.record_violation(Property::kAdminResponseValid, text);
  };
  const auto cancelled = cancelled_jobs_.extract(reply.request);
  if (cancelled) {
    const Job& job = cancelled.mapped();
    const auto is_lost_leaver = [&](const Member& member) {
      return member.is_lost && member.node == job.target_number;
    };
    if (job.kind == FaultKind::kLeaveSite && !reply.error &&
        std::ranges::any_of(host_.machine(machine).shards()[0].configuration()->members,
                            is_lost_leaver))
      report("the leave of a site returned ok, but the site was lost before its handoff");
    return;
  }
  const auto found = std::ranges::find(jobs_, reply.request, &Job::request_id);
  Job& job = found == jobs_.end() ? force_ : *found;
  if (job.request_id != reply.request || job.contact_machine != machine)
    return report(absl::StrCat("request ", reply.request, " received a response from ",
                               machine_name(machine), ", where it is not pending"));
  job.request_id = 0;
  const std::string description =
      &job == &force_ ? "forced recovery"
                      : absl::StrCat(to_string(job.kind), " of ", machine_name(job.target_machine));
  if (reply.error.has_value()) {
    ++stats_.rejected;
    job.rejections += job.step == 1 || job.kind == FaultKind::kLeave || removes_site(job.kind);
    // A member that is joining or leaving cannot be marked as down.
    if (job.kind == FaultKind::kRemove || job.kind == FaultKind::kReplace) job.step = 1;
    return host_.trace_operator(description + " was rejected: " + reply.error->message);
  }
  host_.trace_operator(description + ", step " + std::to_string(job.step) + ": ok");
  if (removes_site(job.kind)) return;  // a machine of the site may have joined meanwhile
  const bool two_steps = job.kind == FaultKind::kRemove || job.kind == FaultKind::kReplace;
  if (two_steps && job.step == 0) {
    job.step = 1;
    job.not_before_us = host_.now_us();
    return;
  }
  observe(machine);
  if (is_done(job)) return finish(Job(job));
  // observe() skips a machine with a pending join, so the removal shows only at a later poll.
  if (job.kind == FaultKind::kLeave && !accepts_clients(machine) &&
      has_stored_own_removal(host_.machine(machine)))
    return;
  // A join from before the machine's failure may be decided while the removal is in flight. The
  // result equals a join after the removal, and the operator repeats the command.
  const auto is_successor = [&](const Member& member) {
    return member.node_id == machine_name(job.target_machine) &&
           member.admission_epoch > job.request_epoch;
  };
  const Configuration* latest = latest_configuration();
  if (two_steps && latest && std::ranges::any_of(latest->members, is_successor)) return;
  // A corrupt machine rejoins by itself.
  if (!has_lost_disk_ || two_steps) report(description + " returned ok but has not taken effect");
}

void SimOperator::on_crash(uint32_t machine) {
  observe(machine);
  const auto abandon = [&](Job& job) {
    if (job.contact_machine == machine && std::exchange(job.request_id, 0) != 0) ++stats_.unknown;
  };
  std::ranges::for_each(jobs_, abandon);
  abandon(force_);
}

// Starts a clone of a serving machine's disk on a spare machine, as when someone tries out a
// backup. The clone must not serve, and the original must keep serving.
//
// While the original is unreachable for long, a clone is indistinguishable from a disk that has
// moved. The clone is therefore shut down as soon as a machine in service is down or has restarted,
// or the network is disturbed.

namespace {
constexpr uint64_t kMaxCloneUs = 4'000'000;
}

uint64_t SimOperator::total_member_boot_count() const {
  uint64_t boots = 0;
  for (const uint32_t machine : machines_in_service()) boots += host_.machine(machine).boot_count();
  return boots;
}

bool SimOperator::begin_clone() {
  constexpr FaultKind kind = FaultKind::kClone;
  const std::vector<uint32_t> serving = with_role(MachineRole::kServing);
  const std::vector<uint32_t> candidates = dispensable_machines(true);
  if (serving.size() < 2 || candidates.empty() || !describe_pending_changes().empty() ||
      !host_.is_settled() || host_.has_active_fault())
    return false;
  std::vector<const SimNode*> nodes;
  nodes.reserve(serving.size());
  for (const uint32_t member : serving) nodes.push_back(&host_.machine(member));
  if (!why_not_connected(nodes).empty()) return false;
  const uint32_t machine = pick(kind, candidates);
  const uint32_t spare = pick(kind, in_site(machine, MachineRole::kSpare));
  const std::optional<Backup>& backup = machines_[machine].backup;
  // The backup of a cluster's only member knows no peer that could detect it.
  const bool is_old = backup && choice_stream(kind).chance(Decision::kCloneFromBackup, 500'000) &&
                      backup->configuration && backup->configuration->members.size() > 1;
  const SimRecordStore copy = is_old ? backup->records : host_.machine(machine).disk().copy();
  host_.trace_operator((is_old ? "an older clone of the disk of " : "a clone of the disk of ") +
                       machine_name(machine) + " is started on " + machine_name(spare));
  host_.change_disk(spare, &copy);
  host_.machine(spare).set_node_id(machine_name(machine));
  host_.machine(spare).set_seeds(addresses_except(spare));
  host_.schedule_boot(spare, 1);
  machines_[spare].role = MachineRole::kClone;
  machines_[spare].clone_until_us =
      host_.now_us() + choice_stream(kind).below(Decision::kDuration, kMaxCloneUs);
  machines_[spare].boot_count_at_clone = total_member_boot_count();
  return true;
}

void SimOperator::check_clones(bool is_quiet) {
  for (const uint32_t clone : with_role(MachineRole::kClone)) {
    const SimNode& node = host_.machine(clone);
    findings_.record_check(Property::kCloneRejected, node.is_up());
    if (node.is_up() && node.shards()[0].service() == ServiceLevel::kNormal)
      findings_.record_violation(Property::kCloneRejected,
                                 machine_name(clone) + " is serving from a clone of the disk of " +
                                     node.options().node_id);
    const bool stable =
        is_quiet && machines_[clone].boot_count_at_clone == total_member_boot_count();
    if (stable && host_.now_us() < machines_[clone].clone_until_us) continue;
    machines_[clone].role = MachineRole::kSpare;
    host_.crash(clone, SimDiskImage::CrashKind::kKill, "shutdown of the clone");
    erase_disk(clone);
    host_.machine(clone).set_node_id(machine_name(clone));
  }
}

}  // namespace vordb::sim
