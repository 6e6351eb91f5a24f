#include "sim/world/sim_operator.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "core/api/messages.h"
#include "core/cluster/config/configuration.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kOperatorRetryUs = 700'000;
constexpr size_t kMaxJobs = 2;
constexpr uint32_t kMaxCorruptionPolls = 15;
constexpr uint32_t kPollsPerFullSync = 5;  // repeated, because a restart aborts the comparison

bool has_detected_corruption(const SimNode& node) {
  if (node.disk().corruption_detected() || node.shards()[0].stats(0).is_rebuilding) return true;
  return std::any_of(node.shards().begin(), node.shards().end(),
                     [](const Shard& shard) { return shard.stats(0).corrupt_vnodes > 0; });
}

bool is_healthy(const SimNode& node) {
  return node.is_up() && !node.disk().has_corrupt_record() && !has_detected_corruption(node) &&
         node.shards()[0].service() == ServiceLevel::kNormal;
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

std::vector<uint32_t> SimOperator::members() const {
  std::vector<uint32_t> found = with_role(MachineRole::kServing);
  std::erase_if(found, [&](uint32_t machine) { return !accepts_clients(machine); });
  return found;
}

std::vector<std::string> SimOperator::addresses_except(uint32_t machine) const {
  std::vector<std::string> addresses;
  for (const uint32_t one : members()) {
    if (one != machine) addresses.push_back(host_->machine(one).options().address);
  }
  return addresses;
}

std::string SimOperator::describe_pending_changes() const {
  std::string text;
  for (const Job& job : jobs_)
    text += std::string(text.empty() ? "" : ", ") + to_string(job.kind) + " of " +
            machine_name(job.target_machine) + " (step " + std::to_string(job.step) + ")";
  return text;
}

// ---- Starting changes

bool SimOperator::begin(FaultKind kind) {
  if (jobs_.size() >= kMaxJobs || (!jobs_.empty() && removes_site(jobs_[0].kind))) return false;
  switch (kind) {
    case FaultKind::kJoin:
      return begin_join();
    case FaultKind::kLeave:
      return begin_leave();
    case FaultKind::kRemove:
    case FaultKind::kReplace:
      return begin_removal(kind);
    case FaultKind::kWipe:
    case FaultKind::kRestore:
      return begin_disk_loss(kind);
    case FaultKind::kBitRot:
      return begin_corruption();
    case FaultKind::kAddressChange:
    case FaultKind::kAddressChangeAll:
      return begin_address_change(kind);
    case FaultKind::kClone:
      return begin_clone();
    case FaultKind::kLoseSite:
    case FaultKind::kLeaveSite:
      return begin_site_removal(kind);
    default:
      return false;
  }
}

void SimOperator::start_with_seeds(uint32_t machine, uint64_t delay_us) {
  host_->machine(machine).set_seeds(addresses_except(machine));
  host_->schedule_boot(machine, delay_us);
  machines_[machine].role = MachineRole::kServing;
}

bool SimOperator::begin_join() {
  const std::vector<uint32_t> spares = with_role(MachineRole::kSpare);
  if (spares.empty()) return false;
  const uint32_t machine = pick(FaultKind::kJoin, spares);
  if (in_site(machine, MachineRole::kServing).empty()) {
    host_->trace_operator("site " + host_->machine(machine).options().site + " is added");
    for (const uint32_t one : in_site(machine, MachineRole::kSpare))
      start_with_seeds(
          one,
          1 + choice_stream(FaultKind::kJoin).below(Decision::kNewMachineBootDelay, 1'000'000));
    return true;
  }
  const bool by_seeds = choice_stream(FaultKind::kJoin).chance(Decision::kJoinViaSeeds, 500'000);
  host_->machine(machine).set_seeds(by_seeds ? addresses_except(machine)
                                             : std::vector<std::string>{});
  host_->schedule_boot(
      machine, 1 + choice_stream(FaultKind::kJoin).below(Decision::kNewMachineBootDelay, 50'000));
  machines_[machine].role = MachineRole::kServing;
  host_->trace_operator(machine_name(machine) + (by_seeds ? " joins through its seed nodes"
                                                          : " is added with a join command"));
  if (!by_seeds) jobs_.push_back({FaultKind::kJoin, machine});
  return true;
}

bool SimOperator::begin_leave() {
  const std::vector<uint32_t> candidates = dispensable_machines(false);
  if (candidates.empty()) return false;
  const uint32_t machine = pick(FaultKind::kLeave, candidates);
  if (!host_->machine(machine).is_up()) return false;
  machines_[machine].role = MachineRole::kLeaving;
  host_->trace_operator(machine_name(machine) + " is given a leave command");
  jobs_.push_back({FaultKind::kLeave, machine});
  return true;
}

bool SimOperator::begin_removal(FaultKind kind) {
  const bool replaced = kind == FaultKind::kReplace;
  const std::vector<uint32_t> candidates = dispensable_machines(replaced);
  if (with_role(MachineRole::kServing).size() < 2 || candidates.empty() || !jobs_.empty() ||
      !host_->is_settled())
    return false;
  const uint32_t machine = pick(kind, candidates);
  machines_[machine].role = MachineRole::kDead;
  host_->trace_operator(machine_name(machine) + " fails permanently");
  host_->crash(machine, SimDiskImage::CrashKind::kKill, "permanent failure");
  host_->change_disk(machine, nullptr, true);
  jobs_.push_back({kind, machine});
  jobs_.back().not_before_us =
      host_->now_us() + choice_stream(kind).below(Decision::kAdminReactionTime, 1'000'000);
  if (!replaced) return true;
  const uint32_t spare = pick(kind, in_site(machine, MachineRole::kSpare));
  start_with_seeds(spare, 1 + choice_stream(kind).below(Decision::kNewMachineBootDelay, 500'000));
  host_->trace_operator(machine_name(spare) + " replaces " + machine_name(machine));
  return true;
}

bool SimOperator::begin_site_removal(FaultKind kind) {
  std::vector<uint32_t> candidates = with_role(MachineRole::kServing);
  const size_t serving = candidates.size();
  std::erase_if(candidates, [&](uint32_t machine) {
    return is_site_required(scenario_, machine % scenario_.workload.sites) ||
           in_site(machine, MachineRole::kServing).size() == serving;
  });
  if (candidates.empty() || !jobs_.empty() || !host_->is_settled()) return false;
  const uint32_t target = pick(kind, candidates);
  const bool is_lost = kind == FaultKind::kLoseSite;
  host_->trace_operator("site " + host_->machine(target).options().site +
                        (is_lost ? " is destroyed" : " is given a leave command"));
  for (const uint32_t machine : in_site(target, MachineRole::kServing)) {
    machines_[machine].role = is_lost ? MachineRole::kDead : MachineRole::kLeaving;
    if (!is_lost) continue;
    host_->crash(machine, SimDiskImage::CrashKind::kKill, "loss of the site");
    host_->change_disk(machine, nullptr, false);
  }
  if (is_lost) host_->record_site_loss();
  jobs_.push_back({kind, target});
  jobs_.back().not_before_us =
      host_->now_us() + choice_stream(kind).below(Decision::kAdminReactionTime, 1'000'000);
  return true;
}

bool SimOperator::begin_disk_loss(FaultKind kind) {
  const std::vector<uint32_t> serving = with_role(MachineRole::kServing);
  if (serving.size() < 2 || !jobs_.empty() || !host_->is_settled()) return false;
  const uint32_t machine = pick(kind, serving);
  std::optional<SimRecordStore>& backup = machines_[machine].backup;
  if (kind == FaultKind::kRestore &&
      (!backup.has_value() || choice_stream(kind).chance(Decision::kTakeBackup, 300'000))) {
    backup = host_->machine(machine).disk().copy();
    host_->trace_operator("the disk of " + machine_name(machine) + " is backed up");
    return false;
  }
  host_->crash(machine, SimDiskImage::CrashKind::kKill, "disk replacement");
  if (kind == FaultKind::kWipe) {
    host_->trace_operator(machine_name(machine) + " restarts with an empty disk");
    host_->machine(machine).set_seeds(addresses_except(machine));
    host_->change_disk(machine, nullptr, true);
  } else {
    host_->trace_operator(machine_name(machine) + " restarts from an older backup");
    host_->change_disk(machine, &*backup, true);
    machines_[machine].is_restored = true;
  }
  // The machine may rejoin as a new member, and a backup of the removed member would be useless.
  backup.reset();
  return true;
}

// Corrupts only the data families. A node with corrupt metadata does not start, which is equivalent
// to a lost disk.
bool SimOperator::begin_corruption() {
  constexpr FaultKind kind = FaultKind::kBitRot;
  const std::vector<uint32_t> serving = with_role(MachineRole::kServing);
  if (serving.size() < 2 || !jobs_.empty() || !host_->is_settled()) return false;
  const uint32_t machine = pick(kind, serving);
  const bool detected = choice_stream(kind).chance(Decision::kIsCorruptionDetectable, 800'000);
  if (!host_->machine(machine).disk().inject_corruption(detected, kMetaFamily + 1)) return false;
  host_->set_disk_corrupt(machine, true);
  host_->trace_operator("data of " + machine_name(machine) + " is corrupted" +
                        (detected ? "" : " silently"));
  jobs_.push_back({kind, machine});
  jobs_.back().not_before_us =
      host_->now_us() + choice_stream(kind).below(Decision::kAdminReactionTime, 1'000'000);
  return true;
}

// When one or two machines move, they find the others at the addresses in the configuration. When
// all move, each gets two seeds: the new address of one machine, and an unused address.
bool SimOperator::begin_address_change(FaultKind kind) {
  std::vector<uint32_t> moving = with_role(MachineRole::kServing);
  if (moving.size() < 2 || !jobs_.empty() || !host_->is_settled()) return false;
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
    if (std::find(moving.begin(), moving.end(), machine) == moving.end())
      free.erase(host_->machine(machine).options().address);
  }
  const auto draw = [&] {
    return *std::next(free.begin(), ptrdiff_t(choices.below(Decision::kAddress, free.size())));
  };
  std::string all;
  for (const uint32_t machine : moving) {
    host_->crash(machine, SimDiskImage::CrashKind::kKill, "address change");
    const std::string address = draw();
    free.erase(address);
    host_->machine(machine).set_address(address);
    all += " " + machine_name(machine) + " to " + address;
  }
  host_->trace_operator("address changes:" + all);
  if (kind == FaultKind::kAddressChange) return true;
  const std::string known = host_->machine(pick(kind, moving)).options().address;
  for (const uint32_t machine : moving) host_->machine(machine).set_seeds({draw(), known});
  return true;
}

// ---- Changes in progress

bool SimOperator::is_member(const SimNode& observer, const SimNode& subject) const {
  const auto configuration = observer.shards()[0].configuration();
  return std::any_of(configuration->members.begin(), configuration->members.end(),
                     [&](const Member& member) {
                       return member.node_id == subject.options().node_id &&
                              member.status != MemberStatus::kRemoved;
                     });
}

// An interrupted forced recovery must be repeated until all survivors have the same result.
bool SimOperator::is_site_removed(const Job& job) const {
  std::set<std::string> clusters;
  for (const uint32_t machine : members()) {
    if (!host_->machine(machine).is_up()) return false;
    const auto configuration = host_->machine(machine).shards()[0].configuration();
    const SiteId site =
        configuration->site_named(host_->machine(job.target_machine).options().site);
    if (configuration->epoch == 0 || !configuration->site_members(site).empty()) return false;
    clusters.insert(configuration->cluster_id);
  }
  return clusters.size() == 1;
}

// After a loss, the operator alternates between `force`, which is rejected if the survivors have a
// majority, and `remove`, which fails if they have none.
ClusterChange SimOperator::site_removal_request(const Job& job) {
  ClusterChange change;
  change.accept_loss = job.kind == FaultKind::kLoseSite;
  if (job.kind == FaultKind::kLoseSite && job.step == 0) {
    change.kind = ClusterChange::Kind::kForce;
    for (const uint32_t machine : members()) change.survivors.push_back(machine_name(machine));
    has_forced_ = true;
  } else {
    change.kind = change.accept_loss ? ClusterChange::Kind::kRemove : ClusterChange::Kind::kLeave;
    change.site = host_->machine(job.target_machine).options().site;
  }
  return change;
}

// Evaluated from the state that the nodes themselves report.
bool SimOperator::is_done(const Job& job) const {
  if (removes_site(job.kind)) return is_site_removed(job);
  SimNode& subject = host_->machine(job.target_machine);
  if (job.kind == FaultKind::kBitRot) return is_healthy(subject);
  if (job.kind == FaultKind::kJoin) {
    if (!subject.is_up()) return false;
    const auto configuration = subject.shards()[0].configuration();
    return configuration->members.size() > 1 && is_member(subject, subject);
  }
  if (job.kind == FaultKind::kLeave)
    return subject.is_up() && subject.shards()[0].configuration()->epoch != 0 &&
           !is_member(subject, subject);
  std::vector<uint32_t> observers = members();
  // The node that executed the change may have started to leave since.
  if (job.step != 0) observers.push_back(job.contact_machine);
  return std::any_of(observers.begin(), observers.end(), [&](uint32_t machine) {
    const SimNode& node = host_->machine(machine);
    return node.is_up() && node.shards()[0].configuration()->epoch != 0 && is_member(node, node) &&
           !is_member(node, subject);
  });
}

// A node must repair itself once it has detected corruption. A full comparison detects all
// corruption that clients could observe. If it detects none, the disk is replaced.
void SimOperator::poll_corruption(Job& job) {
  job.not_before_us = host_->now_us() + kOperatorRetryUs;
  SimNode& node = host_->machine(job.target_machine);
  if (!node.is_up()) return;
  if (job.step % kPollsPerFullSync == 0) node.start_scrub();
  if (++job.step < kMaxCorruptionPolls || has_detected_corruption(node) || !host_->is_settled())
    return;
  job.step = 0;
  host_->crash(job.target_machine, SimDiskImage::CrashKind::kKill, "disk replacement");
  node.set_seeds(addresses_except(job.target_machine));
  host_->change_disk(job.target_machine, nullptr, true);
}

void SimOperator::send_request(Job& job) {
  if (job.kind == FaultKind::kBitRot) return poll_corruption(job);
  ClusterChange change;
  change.node = host_->machine(job.target_machine).options().node_id;
  const std::vector<uint32_t> candidates = members();
  if (candidates.empty()) return;
  switch (job.kind) {
    case FaultKind::kJoin: {
      const std::vector<std::string> seeds = addresses_except(job.target_machine);
      if (seeds.empty()) return;
      change.kind = ClusterChange::Kind::kJoin;
      change.node = seeds[size_t(choice_stream(job.kind).below(Decision::kMachine, seeds.size()))];
      job.contact_machine = job.target_machine;
      break;
    }
    case FaultKind::kLeave:
      change.kind = ClusterChange::Kind::kLeave;
      change.accept_loss = job.accept_loss;
      job.contact_machine = job.target_machine;
      break;
    case FaultKind::kLoseSite:
    case FaultKind::kLeaveSite:
      change = site_removal_request(job);
      job.contact_machine = pick(job.kind, candidates);
      break;
    default:
      change.kind = job.step == 0                     ? ClusterChange::Kind::kDown
                    : job.kind == FaultKind::kReplace ? ClusterChange::Kind::kReplace
                                                      : ClusterChange::Kind::kRemove;
      change.accept_loss = job.accept_loss;
      job.contact_machine = pick(job.kind, candidates);
  }
  change.request = ++last_request_;
  job.not_before_us = host_->now_us() + kOperatorRetryUs;
  job.request_id = change.request;
  if (!host_->machine(job.contact_machine).change_cluster(change)) {
    job.request_id = 0;
    return;
  }
  ++stats_.requests;
}

void SimOperator::poll() {
  check_clones();
  check_false_clone_detection();
  for (size_t i = 0; i < jobs_.size();) {
    Job& job = jobs_[i];
    if (job.request_id == 0 && job.not_before_us <= host_->now_us()) {
      if (is_done(job)) {
        const Job finished = job;
        jobs_.erase(jobs_.begin() + ptrdiff_t(i));
        finish(finished);
        continue;
      }
      send_request(job);
    }
    ++i;
  }
}

void SimOperator::finish(const Job& job) {
  ++stats_.completed;
  host_->trace_operator(std::string(to_string(job.kind)) + " of " +
                        machine_name(job.target_machine) + " is done");
  if (job.kind == FaultKind::kBitRot) {
    host_->set_disk_corrupt(job.target_machine, false);
    // The machine has rejoined as a new member, so its backup is obsolete.
    machines_[job.target_machine].backup.reset();
  }
  if (job.kind == FaultKind::kJoin || job.kind == FaultKind::kBitRot) return;
  // A machine that left or was removed is shut down immediately and gets an empty disk.
  const std::vector<uint32_t> removed = removes_site(job.kind)
                                            ? in_site(job.target_machine, role(job.target_machine))
                                            : std::vector{job.target_machine};
  for (const uint32_t machine : removed) {
    const bool has_disk =
        std::exchange(machines_[machine].role, MachineRole::kSpare) == MachineRole::kLeaving;
    machines_[machine].backup.reset();
    // Cancel the other changes of this machine.
    std::erase_if(jobs_, [&](const Job& other) { return other.target_machine == machine; });
    host_->crash(machine, SimDiskImage::CrashKind::kKill, "shutdown");
    if (has_disk) host_->change_disk(machine, nullptr, false);
  }
}

void SimOperator::on_response(uint32_t machine, const ClusterChangeReply& reply) {
  findings_->record_check(Property::kAdminResponseValid, true);
  const auto found = std::find_if(jobs_.begin(), jobs_.end(), [&](const Job& job) {
    return job.request_id == reply.request && job.request_id != 0;
  });
  if (found == jobs_.end() || found->contact_machine != machine) {
    findings_->record_violation(Property::kAdminResponseValid,
                                "request " + std::to_string(reply.request) +
                                    " received a response from " + machine_name(machine) +
                                    ", where it is not pending");
    return;
  }
  found->request_id = 0;
  const std::string description =
      std::string(to_string(found->kind)) + " of " + machine_name(found->target_machine);
  if (reply.error.has_value()) {
    ++stats_.rejected;
    host_->trace_operator(description + " was rejected: " + reply.error->message);
    if (found->kind == FaultKind::kLoseSite)
      found->step = found->step == 0 && reply.error->code == ErrorCode::kConflict ? 1 : 0;
    // The operator has now been warned about the data loss, and accepts it in the retry.
    if (found->step == 1 || found->kind == FaultKind::kLeave) found->accept_loss = true;
    return;
  }
  host_->trace_operator(description + ", step " + std::to_string(found->step) + ": ok");
  if (removes_site(found->kind)) return;  // poll() waits for all other members
  const bool two_steps = found->kind == FaultKind::kRemove || found->kind == FaultKind::kReplace;
  if (two_steps && found->step == 0) {
    found->step = 1;
    found->not_before_us = host_->now_us();
    return;
  }
  const Job job = *found;
  jobs_.erase(found);
  if (!is_done(job))
    findings_->record_violation(Property::kAdminResponseValid,
                                description + " returned ok but has not taken effect");
  finish(job);
}

void SimOperator::on_crash(uint32_t machine) {
  for (Job& job : jobs_) {
    if (job.contact_machine != machine || job.request_id == 0) continue;
    job.request_id = 0;
    ++stats_.unknown;
  }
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
  for (const uint32_t machine : machines_in_service())
    boots += host_->machine(machine).boot_count();
  return boots;
}

bool SimOperator::begin_clone() {
  constexpr FaultKind kind = FaultKind::kClone;
  const std::vector<uint32_t> serving = with_role(MachineRole::kServing);
  const std::vector<uint32_t> candidates = dispensable_machines(true);
  if (serving.size() < 2 || candidates.empty() || !jobs_.empty() || !host_->is_settled() ||
      host_->has_active_fault())
    return false;
  const uint32_t machine = pick(kind, candidates);
  const uint32_t spare = pick(kind, in_site(machine, MachineRole::kSpare));
  std::optional<SimRecordStore>& backup = machines_[machine].backup;
  const bool is_old = backup && choice_stream(kind).chance(Decision::kCloneFromBackup, 500'000);
  const SimRecordStore copy = is_old ? *backup : host_->machine(machine).disk().copy();
  host_->trace_operator((is_old ? "an older clone of the disk of " : "a clone of the disk of ") +
                        machine_name(machine) + " is started on " + machine_name(spare));
  host_->change_disk(spare, &copy, false);
  host_->machine(spare).set_node_id(machine_name(machine));
  host_->machine(spare).set_seeds(addresses_except(spare));
  host_->schedule_boot(spare, 1);
  machines_[spare].role = MachineRole::kClone;
  machines_[spare].clone_until_us =
      host_->now_us() + choice_stream(kind).below(Decision::kDuration, kMaxCloneUs);
  machines_[spare].boot_count_at_clone = total_member_boot_count();
  return true;
}

void SimOperator::check_clones() {
  const std::vector<uint32_t> serving = machines_in_service();
  const bool healthy = !host_->has_active_fault() &&
                       std::all_of(serving.begin(), serving.end(),
                                   [&](uint32_t one) { return host_->machine(one).is_up(); });
  for (const uint32_t clone : with_role(MachineRole::kClone)) {
    const SimNode& node = host_->machine(clone);
    findings_->record_check(Property::kCloneRejected, node.is_up());
    if (node.is_up() && node.shards()[0].service() == ServiceLevel::kNormal)
      findings_->record_violation(Property::kCloneRejected,
                                  machine_name(clone) + " is serving from a clone of the disk of " +
                                      node.options().node_id);
    const bool stable =
        healthy && machines_[clone].boot_count_at_clone == total_member_boot_count();
    if (stable && host_->now_us() < machines_[clone].clone_until_us) continue;
    machines_[clone].role = MachineRole::kSpare;
    host_->crash(clone, SimDiskImage::CrashKind::kKill, "shutdown of the clone");
    host_->change_disk(clone, nullptr, false);
    host_->machine(clone).set_node_id(machine_name(clone));
  }
}

// Only a machine that was restored from a backup may conclude that its disk is a clone.
void SimOperator::check_false_clone_detection() {
  for (const uint32_t machine : with_role(MachineRole::kServing)) {
    const SimNode& node = host_->machine(machine);
    if (!node.is_up()) continue;
    const ServiceLevel service = node.shards()[0].service();
    if (service == ServiceLevel::kNormal) machines_[machine].is_restored = false;
    if (service == ServiceLevel::kClone && !machines_[machine].is_restored)
      findings_->record_violation(Property::kCloneRejected,
                                  machine_name(machine) + " wrongly detected its disk as a clone");
  }
}

}  // namespace vordb::sim
