#include "sim/world/operators.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "core/api/messages.h"
#include "core/cluster/config/configuration.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kOperatorRetryUs = 700'000;
constexpr size_t kJobsMax = 2;
constexpr uint32_t kCorruptionPollsMax = 15;
constexpr uint32_t kPollsPerFullSync = 5;  // repeated, because a restart aborts the comparison

bool has_detected_corruption(const SimNode& node) {
  if (node.disk().corruption_detected() || node.shards()[0].stats(0).rebuilding) return true;
  return std::any_of(node.shards().begin(), node.shards().end(),
                     [](const Shard& shard) { return shard.stats(0).corrupt_vnodes > 0; });
}

bool is_healthy(const SimNode& node) {
  return node.up() && !node.disk().has_rot() && !has_detected_corruption(node) &&
         node.shards()[0].service() == Service::kFull;
}

}  // namespace

std::string machine_name(uint32_t machine) { return "n" + std::to_string(machine); }

Operators::Operators(const Scenario& scenario, Chooser& chooser, Findings& findings,
                     OperatorHost& host)
    : scenario_(scenario),
      chooser_(chooser),
      findings_(findings),
      host_(host),
      machines_(scenario.nodes.count + scenario.nodes.spare) {
  for (uint32_t machine = 0; machine < scenario.nodes.count; ++machine)
    machines_[machine].role = MachineRole::kServing;
}

std::vector<uint32_t> Operators::with_role(MachineRole role) const {
  std::vector<uint32_t> found;
  for (uint32_t machine = 0; machine < machines_.size(); ++machine) {
    if (machines_[machine].role == role) found.push_back(machine);
  }
  return found;
}

std::vector<uint32_t> Operators::in_service() const {
  std::vector<uint32_t> found;
  for (uint32_t machine = 0; machine < machines_.size(); ++machine) {
    const MachineRole role = machines_[machine].role;
    if (role == MachineRole::kServing || role == MachineRole::kLeaving) found.push_back(machine);
  }
  return found;
}

bool Operators::accepts_clients(uint32_t machine) const {
  return std::none_of(jobs_.begin(), jobs_.end(), [&](const Job& job) {
    return job.kind == FaultKind::kJoin && job.subject == machine;
  });
}

std::vector<uint32_t> Operators::members() const {
  std::vector<uint32_t> found = with_role(MachineRole::kServing);
  std::erase_if(found, [&](uint32_t machine) { return !accepts_clients(machine); });
  return found;
}

std::vector<std::string> Operators::addresses_except(uint32_t machine) const {
  std::vector<std::string> addresses;
  for (const uint32_t one : members()) {
    if (one != machine) addresses.push_back(host_->machine(one).options().address);
  }
  return addresses;
}

std::string Operators::pending() const {
  std::string text;
  for (const Job& job : jobs_)
    text += std::string(text.empty() ? "" : ", ") + to_string(job.kind) + " of " +
            machine_name(job.subject) + " (step " + std::to_string(job.step) + ")";
  return text;
}

// ---- Starting changes

bool Operators::begin(FaultKind kind) {
  if (jobs_.size() >= kJobsMax) return false;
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
      return begin_rot();
    case FaultKind::kMove:
    case FaultKind::kMoveAll:
      return begin_move(kind);
    case FaultKind::kClone:
      return begin_clone();
    default:
      return false;
  }
}

bool Operators::begin_join() {
  const std::vector<uint32_t> spares = with_role(MachineRole::kSpare);
  if (spares.empty()) return false;
  const uint32_t machine = pick(FaultKind::kJoin, spares);
  const bool by_seeds = choices_of(FaultKind::kJoin).chance(Decision::kBySeeds, 500'000);
  host_->machine(machine).set_seeds(by_seeds ? addresses_except(machine)
                                             : std::vector<std::string>{});
  host_->schedule_boot(machine,
                       1 + choices_of(FaultKind::kJoin).below(Decision::kStartWait, 50'000));
  machines_[machine].role = MachineRole::kServing;
  host_->trace_operator(machine_name(machine) +
                        (by_seeds ? " joins through its seed nodes" : " is added with a join command"));
  if (!by_seeds) jobs_.push_back({FaultKind::kJoin, machine});
  return true;
}

bool Operators::begin_leave() {
  const std::vector<uint32_t> serving = with_role(MachineRole::kServing);
  if (serving.size() <= scenario_.nodes.min_serving) return false;
  const uint32_t machine = pick(FaultKind::kLeave, serving);
  if (!host_->machine(machine).up()) return false;
  machines_[machine].role = MachineRole::kLeaving;
  host_->trace_operator(machine_name(machine) + " is given a leave command");
  jobs_.push_back({FaultKind::kLeave, machine});
  return true;
}

bool Operators::begin_removal(FaultKind kind) {
  const std::vector<uint32_t> serving = with_role(MachineRole::kServing);
  const std::vector<uint32_t> spares = with_role(MachineRole::kSpare);
  const bool replaced = kind == FaultKind::kReplace;
  const size_t least = replaced ? 2 : std::max<size_t>(scenario_.nodes.min_serving + 1, 2);
  if (serving.size() < least || (replaced && spares.empty()) || !jobs_.empty() ||
      !host_->is_settled())
    return false;
  const uint32_t machine = pick(kind, serving);
  machines_[machine].role = MachineRole::kDead;
  host_->trace_operator(machine_name(machine) + " fails permanently");
  host_->crash(machine, SimDiskImage::Crash::kKill, "permanent failure");
  host_->change_disk(machine, nullptr, true);
  jobs_.push_back({kind, machine});
  jobs_.back().not_before_us =
      host_->now_us() + choices_of(kind).below(Decision::kOperatorWait, 1'000'000);
  if (!replaced) return true;
  const uint32_t spare = pick(kind, spares);
  host_->machine(spare).set_seeds(addresses_except(spare));
  host_->schedule_boot(spare, 1 + choices_of(kind).below(Decision::kStartWait, 500'000));
  machines_[spare].role = MachineRole::kServing;
  host_->trace_operator(machine_name(spare) + " replaces " + machine_name(machine));
  return true;
}

bool Operators::begin_disk_loss(FaultKind kind) {
  const std::vector<uint32_t> serving = with_role(MachineRole::kServing);
  if (serving.size() < 2 || !jobs_.empty() || !host_->is_settled()) return false;
  const uint32_t machine = pick(kind, serving);
  std::optional<SimRecords>& backup = machines_[machine].backup;
  if (kind == FaultKind::kRestore &&
      (!backup.has_value() || choices_of(kind).chance(Decision::kTakesBackup, 300'000))) {
    backup = host_->machine(machine).disk().copy();
    host_->trace_operator("the disk of " + machine_name(machine) + " is backed up");
    return false;
  }
  host_->crash(machine, SimDiskImage::Crash::kKill, "disk replacement");
  if (kind == FaultKind::kWipe) {
    host_->trace_operator(machine_name(machine) + " restarts with an empty disk");
    host_->machine(machine).set_seeds(addresses_except(machine));
    host_->change_disk(machine, nullptr, true);
  } else {
    host_->trace_operator(machine_name(machine) + " restarts from an older backup");
    host_->change_disk(machine, &*backup, true);
    machines_[machine].restored = true;
  }
  // The machine may rejoin as a new member, and a backup of the removed member would be useless.
  backup.reset();
  return true;
}

// Corrupts only the data families. A node with corrupt metadata does not start, which is equivalent
// to a lost disk.
bool Operators::begin_rot() {
  constexpr FaultKind kind = FaultKind::kBitRot;
  const std::vector<uint32_t> serving = with_role(MachineRole::kServing);
  if (serving.size() < 2 || !jobs_.empty() || !host_->is_settled()) return false;
  const uint32_t machine = pick(kind, serving);
  const bool detected = choices_of(kind).chance(Decision::kRotIsDetected, 800'000);
  if (!host_->machine(machine).disk().inject_rot(detected, kMetaFamily + 1)) return false;
  host_->set_disk_corrupt(machine, true);
  host_->trace_operator("data of " + machine_name(machine) + " is corrupted" +
                        (detected ? "" : " silently"));
  jobs_.push_back({kind, machine});
  jobs_.back().not_before_us =
      host_->now_us() + choices_of(kind).below(Decision::kOperatorWait, 1'000'000);
  return true;
}

// When one or two machines move, they find the others at the addresses in the configuration. When
// all move, each gets two seeds: the new address of one machine, and an unused address.
bool Operators::begin_move(FaultKind kind) {
  std::vector<uint32_t> moving = with_role(MachineRole::kServing);
  if (moving.size() < 2 || !jobs_.empty() || !host_->is_settled()) return false;
  const Choices choices = choices_of(kind);
  if (kind == FaultKind::kMove) {
    const size_t most = moving.size() > 2 && choices.chance(Decision::kTwoMove, 500'000) ? 2 : 1;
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
    host_->crash(machine, SimDiskImage::Crash::kKill, "address change");
    const std::string address = draw();
    free.erase(address);
    host_->machine(machine).set_address(address);
    all += " " + machine_name(machine) + " to " + address;
  }
  host_->trace_operator("address changes:" + all);
  if (kind == FaultKind::kMove) return true;
  const std::string known = host_->machine(pick(kind, moving)).options().address;
  for (const uint32_t machine : moving) host_->machine(machine).set_seeds({draw(), known});
  return true;
}

// ---- Changes in progress

bool Operators::is_member(const SimNode& observer, const SimNode& subject) const {
  const auto configuration = observer.shards()[0].configuration();
  return std::any_of(configuration->members.begin(), configuration->members.end(),
                     [&](const Member& member) {
                       return member.node_id == subject.options().node_id &&
                              member.status != MemberStatus::kRemoved;
                     });
}

// Evaluated from the state that the nodes themselves report.
bool Operators::is_done(const Job& job) const {
  SimNode& subject = host_->machine(job.subject);
  if (job.kind == FaultKind::kBitRot) return is_healthy(subject);
  if (job.kind == FaultKind::kJoin) {
    if (!subject.up()) return false;
    const auto configuration = subject.shards()[0].configuration();
    return configuration->members.size() > 1 && is_member(subject, subject);
  }
  if (job.kind == FaultKind::kLeave)
    return subject.up() && subject.shards()[0].configuration()->epoch != 0 &&
           !is_member(subject, subject);
  std::vector<uint32_t> observers = members();
  // The node that executed the change may have started to leave since.
  if (job.step != 0) observers.push_back(job.contact);
  return std::any_of(observers.begin(), observers.end(), [&](uint32_t machine) {
    const SimNode& node = host_->machine(machine);
    return node.up() && node.shards()[0].configuration()->epoch != 0 && is_member(node, node) &&
           !is_member(node, subject);
  });
}

// A node must repair itself once it has detected corruption. A full comparison detects all
// corruption that clients could observe. If it detects none, the disk is replaced.
void Operators::poll_corruption(Job& job) {
  job.not_before_us = host_->now_us() + kOperatorRetryUs;
  SimNode& node = host_->machine(job.subject);
  if (!node.up()) return;
  if (job.step % kPollsPerFullSync == 0) node.full_sync();
  if (++job.step < kCorruptionPollsMax || has_detected_corruption(node) || !host_->is_settled())
    return;
  job.step = 0;
  host_->crash(job.subject, SimDiskImage::Crash::kKill, "disk replacement");
  node.set_seeds(addresses_except(job.subject));
  host_->change_disk(job.subject, nullptr, true);
}

void Operators::send_request(Job& job) {
  if (job.kind == FaultKind::kBitRot) return poll_corruption(job);
  ClusterChange change;
  change.node = host_->machine(job.subject).options().node_id;
  const std::vector<uint32_t> candidates = members();
  if (candidates.empty()) return;
  switch (job.kind) {
    case FaultKind::kJoin: {
      const std::vector<std::string> seeds = addresses_except(job.subject);
      if (seeds.empty()) return;
      change.kind = ClusterChange::Kind::kJoin;
      change.node = seeds[size_t(choices_of(job.kind).below(Decision::kMachine, seeds.size()))];
      job.contact = job.subject;
      break;
    }
    case FaultKind::kLeave:
      change.kind = ClusterChange::Kind::kLeave;
      job.contact = job.subject;
      break;
    default:
      change.kind = job.step == 0                     ? ClusterChange::Kind::kDown
                    : job.kind == FaultKind::kReplace ? ClusterChange::Kind::kReplace
                                                      : ClusterChange::Kind::kRemove;
      change.accept_loss = job.accept_loss;
      job.contact = pick(job.kind, candidates);
  }
  change.request = ++last_request_;
  job.not_before_us = host_->now_us() + kOperatorRetryUs;
  job.request = change.request;
  if (!host_->machine(job.contact).change_cluster(change)) {
    job.request = 0;
    return;
  }
  ++stats_.requested;
}

void Operators::poll() {
  check_clones();
  check_false_clone_detection();
  for (size_t i = 0; i < jobs_.size();) {
    Job& job = jobs_[i];
    if (job.request == 0 && job.not_before_us <= host_->now_us()) {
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

void Operators::finish(const Job& job) {
  ++stats_.done;
  host_->trace_operator(std::string(to_string(job.kind)) + " of " + machine_name(job.subject) +
                        " is done");
  if (job.kind == FaultKind::kBitRot) {
    host_->set_disk_corrupt(job.subject, false);
    // The machine has rejoined as a new member, so its backup is obsolete.
    machines_[job.subject].backup.reset();
  }
  if (job.kind == FaultKind::kJoin || job.kind == FaultKind::kBitRot) return;
  // A machine that left or was removed is shut down immediately and gets an empty disk.
  machines_[job.subject].role = MachineRole::kSpare;
  machines_[job.subject].backup.reset();
  // Cancel the other changes of this machine.
  std::erase_if(jobs_, [&](const Job& other) { return other.subject == job.subject; });
  host_->crash(job.subject, SimDiskImage::Crash::kKill, "shutdown");
  if (job.kind == FaultKind::kLeave) host_->change_disk(job.subject, nullptr, false);
}

void Operators::on_response(uint32_t machine, const ClusterChangeReply& reply) {
  findings_->record_check(Property::kAdminResponseValid, true);
  const auto found = std::find_if(jobs_.begin(), jobs_.end(), [&](const Job& job) {
    return job.request == reply.request && job.request != 0;
  });
  if (found == jobs_.end() || found->contact != machine) {
    findings_->record_violation(Property::kAdminResponseValid,
                                "request " + std::to_string(reply.request) + " received a response from " +
                                    machine_name(machine) + ", where it is not pending");
    return;
  }
  found->request = 0;
  const std::string description =
      std::string(to_string(found->kind)) + " of " + machine_name(found->subject);
  if (reply.error.has_value()) {
    ++stats_.rejected;
    host_->trace_operator(description + " was rejected: " + reply.error->message);
    // The operator has now been warned about the data loss, and accepts it in the retry.
    if (found->step == 1) found->accept_loss = true;
    return;
  }
  host_->trace_operator(description + ", step " + std::to_string(found->step) + ": ok");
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

void Operators::on_crash(uint32_t machine) {
  for (Job& job : jobs_) {
    if (job.contact != machine || job.request == 0) continue;
    job.request = 0;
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
      findings_->record_violation(Property::kCloneRejected,
                                  machine_name(clone) + " is serving from a clone of the disk of " +
                                      node.options().node_id);
    const bool stable = healthy && machines_[clone].boots_at_clone == boots_in_service();
    if (stable && host_->now_us() < machines_[clone].clone_until_us) continue;
    machines_[clone].role = MachineRole::kSpare;
    host_->crash(clone, SimDiskImage::Crash::kKill, "shutdown of the clone");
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
