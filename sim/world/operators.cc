#include "sim/world/operators.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "core/api/messages.h"
#include "core/cluster/configuration.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kAskAgainUs = 700'000;
constexpr size_t kJobsMax = 2;
constexpr uint32_t kLooksForDamage = 15;
constexpr uint32_t kLooksAgain = 5;  // repeated, because a restart aborts the comparison

bool knows_of_damage(const SimNode& node) {
  if (node.disk().damage_met() || node.shards()[0].figures(0).heals) return true;
  return std::any_of(node.shards().begin(), node.shards().end(),
                     [](const Shard& shard) { return shard.figures(0).corrupt_vnodes > 0; });
}

bool is_sound(const SimNode& node) {
  return node.up() && !node.disk().rotten() && !knows_of_damage(node) &&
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
    machines_[machine].duty = Duty::kServing;
}

std::vector<uint32_t> Operators::of_duty(Duty duty) const {
  std::vector<uint32_t> found;
  for (uint32_t machine = 0; machine < machines_.size(); ++machine) {
    if (machines_[machine].duty == duty) found.push_back(machine);
  }
  return found;
}

std::vector<uint32_t> Operators::in_service() const {
  std::vector<uint32_t> found;
  for (uint32_t machine = 0; machine < machines_.size(); ++machine) {
    const Duty duty = machines_[machine].duty;
    if (duty == Duty::kServing || duty == Duty::kLeaving) found.push_back(machine);
  }
  return found;
}

bool Operators::open_to_clients(uint32_t machine) const {
  return std::none_of(jobs_.begin(), jobs_.end(), [&](const Job& job) {
    return job.kind == FaultKind::kJoin && job.subject == machine;
  });
}

std::vector<uint32_t> Operators::members() const {
  std::vector<uint32_t> found = of_duty(Duty::kServing);
  std::erase_if(found, [&](uint32_t machine) { return !open_to_clients(machine); });
  return found;
}

std::vector<std::string> Operators::addresses_but(uint32_t machine) const {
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
  const std::vector<uint32_t> spares = of_duty(Duty::kSpare);
  if (spares.empty()) return false;
  const uint32_t machine = pick(FaultKind::kJoin, spares);
  const bool by_seeds = choices_of(FaultKind::kJoin).chance(Decision::kBySeeds, 500'000);
  host_->machine(machine).set_seeds(by_seeds ? addresses_but(machine) : std::vector<std::string>{});
  host_->plan_boot(machine, 1 + choices_of(FaultKind::kJoin).below(Decision::kStartWait, 50'000));
  machines_[machine].duty = Duty::kServing;
  host_->note_operator(machine_name(machine) +
                       (by_seeds ? " joins by its seeds" : " is told to join"));
  if (!by_seeds) jobs_.push_back({FaultKind::kJoin, machine});
  return true;
}

bool Operators::begin_leave() {
  const std::vector<uint32_t> serving = of_duty(Duty::kServing);
  if (serving.size() <= scenario_.nodes.least) return false;
  const uint32_t machine = pick(FaultKind::kLeave, serving);
  if (!host_->machine(machine).up()) return false;
  machines_[machine].duty = Duty::kLeaving;
  host_->note_operator(machine_name(machine) + " is told to leave");
  jobs_.push_back({FaultKind::kLeave, machine});
  return true;
}

bool Operators::begin_removal(FaultKind kind) {
  const std::vector<uint32_t> serving = of_duty(Duty::kServing);
  const std::vector<uint32_t> spares = of_duty(Duty::kSpare);
  const bool replaced = kind == FaultKind::kReplace;
  const size_t least = replaced ? 2 : std::max<size_t>(scenario_.nodes.least + 1, 2);
  if (serving.size() < least || (replaced && spares.empty()) || !jobs_.empty() || !host_->at_rest())
    return false;
  const uint32_t machine = pick(kind, serving);
  machines_[machine].duty = Duty::kDead;
  host_->note_operator(machine_name(machine) + " dies for good");
  host_->crash(machine, SimDiskImage::Crash::kKill, "dead");
  host_->change_disk(machine, nullptr, true);
  jobs_.push_back({kind, machine});
  jobs_.back().not_before_us =
      host_->now_us() + choices_of(kind).below(Decision::kOperatorWait, 1'000'000);
  if (!replaced) return true;
  const uint32_t spare = pick(kind, spares);
  host_->machine(spare).set_seeds(addresses_but(spare));
  host_->plan_boot(spare, 1 + choices_of(kind).below(Decision::kStartWait, 500'000));
  machines_[spare].duty = Duty::kServing;
  host_->note_operator(machine_name(spare) + " takes its place");
  return true;
}

bool Operators::begin_disk_loss(FaultKind kind) {
  const std::vector<uint32_t> serving = of_duty(Duty::kServing);
  if (serving.size() < 2 || !jobs_.empty() || !host_->at_rest()) return false;
  const uint32_t machine = pick(kind, serving);
  std::optional<SimRecords>& backup = machines_[machine].backup;
  if (kind == FaultKind::kRestore &&
      (!backup.has_value() || choices_of(kind).chance(Decision::kTakesBackup, 300'000))) {
    backup = host_->machine(machine).disk().copy();
    host_->note_operator("the disk of " + machine_name(machine) + " is copied");
    return false;
  }
  host_->crash(machine, SimDiskImage::Crash::kKill, "its disk is replaced");
  if (kind == FaultKind::kWipe) {
    host_->note_operator(machine_name(machine) + " comes back empty");
    host_->machine(machine).set_seeds(addresses_but(machine));
    host_->change_disk(machine, nullptr, true);
  } else {
    host_->note_operator(machine_name(machine) + " comes back as it was some time ago");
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
  const std::vector<uint32_t> serving = of_duty(Duty::kServing);
  if (serving.size() < 2 || !jobs_.empty() || !host_->at_rest()) return false;
  const uint32_t machine = pick(kind, serving);
  const bool detected = choices_of(kind).chance(Decision::kRotIsDetected, 800'000);
  if (!host_->machine(machine).disk().rot(detected, kMetaFamily + 1)) return false;
  host_->disk_damaged(machine, true);
  host_->note_operator("data of " + machine_name(machine) + " rots" +
                       (detected ? "" : ", and its disk does not know"));
  jobs_.push_back({kind, machine});
  jobs_.back().not_before_us =
      host_->now_us() + choices_of(kind).below(Decision::kOperatorWait, 1'000'000);
  return true;
}

// When one or two machines move, they find the others at the addresses in the configuration. When
// all move, each gets two seeds: the new address of one machine, and an unused address.
bool Operators::begin_move(FaultKind kind) {
  std::vector<uint32_t> moving = of_duty(Duty::kServing);
  if (moving.size() < 2 || !jobs_.empty() || !host_->at_rest()) return false;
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
    host_->crash(machine, SimDiskImage::Crash::kKill, "moves");
    const std::string address = draw();
    free.erase(address);
    host_->machine(machine).set_address(address);
    all += " " + machine_name(machine) + " to " + address;
  }
  host_->note_operator("moves:" + all);
  if (kind == FaultKind::kMove) return true;
  const std::string known = host_->machine(pick(kind, moving)).options().address;
  for (const uint32_t machine : moving) host_->machine(machine).set_seeds({draw(), known});
  return true;
}

// ---- Changes in progress

bool Operators::is_member(const SimNode& looks, const SimNode& subject) const {
  const auto configuration = looks.shards()[0].configuration();
  return std::any_of(configuration->members.begin(), configuration->members.end(),
                     [&](const Member& member) {
                       return member.node_id == subject.options().node_id &&
                              member.status != MemberStatus::kRemoved;
                     });
}

// Evaluated from the state that the nodes themselves report.
bool Operators::done(const Job& job) const {
  SimNode& subject = host_->machine(job.subject);
  if (job.kind == FaultKind::kBitRot) return is_sound(subject);
  if (job.kind == FaultKind::kJoin) {
    if (!subject.up()) return false;
    const auto configuration = subject.shards()[0].configuration();
    return configuration->members.size() > 1 && is_member(subject, subject);
  }
  if (job.kind == FaultKind::kLeave)
    return subject.up() && subject.shards()[0].configuration()->epoch != 0 &&
           !is_member(subject, subject);
  std::vector<uint32_t> asked = members();
  // The node that executed the change may have started to leave since.
  if (job.step != 0) asked.push_back(job.asked);
  return std::any_of(asked.begin(), asked.end(), [&](uint32_t machine) {
    const SimNode& node = host_->machine(machine);
    return node.up() && node.shards()[0].configuration()->epoch != 0 && is_member(node, node) &&
           !is_member(node, subject);
  });
}

// A node must repair itself once it has detected corruption. A full comparison detects all
// corruption that clients could observe. If it detects none, the disk is replaced.
void Operators::look_for_damage(Job& job) {
  job.not_before_us = host_->now_us() + kAskAgainUs;
  SimNode& node = host_->machine(job.subject);
  if (!node.up()) return;
  if (job.step % kLooksAgain == 0) node.full_sync();
  if (++job.step < kLooksForDamage || knows_of_damage(node) || !host_->at_rest()) return;
  job.step = 0;
  host_->crash(job.subject, SimDiskImage::Crash::kKill, "its disk is replaced");
  node.set_seeds(addresses_but(job.subject));
  host_->change_disk(job.subject, nullptr, true);
}

void Operators::ask(Job& job) {
  if (job.kind == FaultKind::kBitRot) return look_for_damage(job);
  ClusterChange change;
  change.node = host_->machine(job.subject).options().node_id;
  const std::vector<uint32_t> asked = members();
  if (asked.empty()) return;
  switch (job.kind) {
    case FaultKind::kJoin: {
      const std::vector<std::string> seeds = addresses_but(job.subject);
      if (seeds.empty()) return;
      change.kind = ClusterChange::Kind::kJoin;
      change.node = seeds[size_t(choices_of(job.kind).below(Decision::kMachine, seeds.size()))];
      job.asked = job.subject;
      break;
    }
    case FaultKind::kLeave:
      change.kind = ClusterChange::Kind::kLeave;
      job.asked = job.subject;
      break;
    default:
      change.kind = job.step == 0                     ? ClusterChange::Kind::kDown
                    : job.kind == FaultKind::kReplace ? ClusterChange::Kind::kReplace
                                                      : ClusterChange::Kind::kRemove;
      change.accept_loss = job.accept_loss;
      job.asked = pick(job.kind, asked);
  }
  change.request = ++last_request_;
  job.not_before_us = host_->now_us() + kAskAgainUs;
  job.request = change.request;
  if (!host_->machine(job.asked).change_cluster(change)) {
    job.request = 0;
    return;
  }
  ++figures_.asked;
}

void Operators::look() {
  look_at_clones();
  look_for_yielding();
  for (size_t i = 0; i < jobs_.size();) {
    Job& job = jobs_[i];
    if (job.request == 0 && job.not_before_us <= host_->now_us()) {
      if (done(job)) {
        const Job over = job;
        jobs_.erase(jobs_.begin() + ptrdiff_t(i));
        finish(over);
        continue;
      }
      ask(job);
    }
    ++i;
  }
}

void Operators::finish(const Job& job) {
  ++figures_.done;
  host_->note_operator(std::string(to_string(job.kind)) + " of " + machine_name(job.subject) +
                       " is done");
  if (job.kind == FaultKind::kBitRot) {
    host_->disk_damaged(job.subject, false);
    // The machine has rejoined as a new member, so its backup is obsolete.
    machines_[job.subject].backup.reset();
  }
  if (job.kind == FaultKind::kJoin || job.kind == FaultKind::kBitRot) return;
  // A machine that left or was removed is shut down immediately and gets an empty disk.
  machines_[job.subject].duty = Duty::kSpare;
  machines_[job.subject].backup.reset();
  // Cancel the other changes of this machine.
  std::erase_if(jobs_, [&](const Job& other) { return other.subject == job.subject; });
  host_->crash(job.subject, SimDiskImage::Crash::kKill, "switched off");
  if (job.kind == FaultKind::kLeave) host_->change_disk(job.subject, nullptr, false);
}

void Operators::answered(uint32_t machine, const ClusterChangeReply& reply) {
  findings_->evaluated(Property::kOperatorAnswered, true);
  const auto found = std::find_if(jobs_.begin(), jobs_.end(), [&](const Job& job) {
    return job.request == reply.request && job.request != 0;
  });
  if (found == jobs_.end() || found->asked != machine) {
    findings_->violated(Property::kOperatorAnswered,
                        "request " + std::to_string(reply.request) + " was answered at " +
                            machine_name(machine) + ", where none waits");
    return;
  }
  found->request = 0;
  const std::string what =
      std::string(to_string(found->kind)) + " of " + machine_name(found->subject);
  if (reply.error.has_value()) {
    ++figures_.refused;
    host_->note_operator(what + " was refused: " + reply.error->message);
    // The operator has now been warned about the data loss, and accepts it in the retry.
    if (found->step == 1) found->accept_loss = true;
    return;
  }
  host_->note_operator(what + ", step " + std::to_string(found->step) + ": ok");
  const bool two_steps = found->kind == FaultKind::kRemove || found->kind == FaultKind::kReplace;
  if (two_steps && found->step == 0) {
    found->step = 1;
    found->not_before_us = host_->now_us();
    return;
  }
  const Job job = *found;
  jobs_.erase(found);
  if (!done(job))
    findings_->violated(Property::kOperatorAnswered, what + " was answered ok and is not done");
  finish(job);
}

void Operators::crashed(uint32_t machine) {
  for (Job& job : jobs_) {
    if (job.asked != machine || job.request == 0) continue;
    job.request = 0;
    ++figures_.unknown;
  }
}

}  // namespace vordb::sim
