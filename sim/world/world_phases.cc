// The phases of a run, the conditions for advancing between them, and the periodic checks.
#include <algorithm>
#include <utility>

#include "core/env/knobs.h"
#include "core/vnode/metrics.h"
#include "sim/world/convergence.h"
#include "sim/world/world.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kCheckEveryUs = 250'000;
constexpr uint64_t kFormFaultsUsMax = 8'000'000;
constexpr uint64_t kPhaseUsMax = 60'000'000;  // the time limit of a phase without faults

const char* name_of(int phase) {
  static constexpr const char* kNames[] = {"form",      "setup",  "load",  "recover",
                                           "permanent", "settle", "audit", "done"};
  return kNames[phase];
}

}  // namespace

bool World::clients_done() const {
  return open_loop_.idle() && std::all_of(clients_.begin(), clients_.end(),
                                          [](const SimClient& client) { return client.done(); });
}

void World::update_horizon() {
  Step oldest = step();
  for (const SimClient& client : clients_) oldest = std::min(oldest, client.oldest_open());
  oracles_->prune_before(oldest);
}

std::vector<const SimNode*> World::serving() const {
  std::vector<const SimNode*> found;
  for (uint32_t machine = 0; machine < machines_.size(); ++machine) {
    if (operators_->role(machine) == MachineRole::kServing)
      found.push_back(&*machines_[machine].node);
  }
  return found;
}

// Distributes the calls round-robin among the clients.
void World::assign_scripts(std::vector<Call> calls) {
  std::vector<std::vector<Call>> scripts(clients_.size());
  for (size_t i = 0; i < calls.size(); ++i)
    scripts[i % scripts.size()].push_back(std::move(calls[i]));
  for (uint32_t client = 0; client < clients_.size(); ++client)
    clients_[client].set_script(std::move(scripts[client]));
}

const char* World::phase() const { return name_of(int(phase_)); }

std::string World::status_text() const {
  std::string text = std::to_string(now_us_) + " us, " + name_of(int(phase_));
  if (!waits_for_.empty()) text += " (at the last check: " + waits_for_ + ")";
  for (const Machine& machine : machines_)
    text += ", n" + std::to_string(machine.node->number()) + (machine.node->up() ? " up" : " down");
  return text;
}

void World::enter_phase(Phase phase) {
  for (Machine& machine : machines_) add_uptime(machine);
  phase_ = phase;
  phase_since_us_ = now_us_;
  trace_.note(now_us_, {EventSource::Kind::kRun, 0, "phase"}, name_of(int(phase)));
  SimClient::Mode mode = SimClient::Mode::kIdle;
  std::vector<Call> calls;
  if (phase == Phase::kForm && scenario_.nodes.bootstrap != Scenario::Bootstrap::kJoin) {
    form_faults_until_us_ =
        now_us_ +
        chooser_.stream(StreamKind::kWorld).below(Decision::kFormFaultsEnd, kFormFaultsUsMax);
    faults_->start(now_us_);
  } else if (phase == Phase::kSetup) {
    mode = SimClient::Mode::kScript;
    for (uint32_t bucket = 0; bucket < catalogue_->buckets().size(); ++bucket) {
      if (catalogue_->bucket(bucket).is_default) continue;
      Call call;
      call.bucket = bucket;
      call.operation = Operation::kCreateBucket;
      calls.push_back(std::move(call));
    }
  } else if (phase == Phase::kLoad) {
    mode = SimClient::Mode::kLoad;
    faults_->start(now_us_);
    if (scenario_.open_loop.rate > 0) {
      open_loop_.start(chooser_.stream(StreamKind::kOpenLoop), now_us_);
      schedule_open_loop();
    }
  } else if (phase == Phase::kPermanent) {
    mode = SimClient::Mode::kLoad;
    permanent_.start(*this, chooser_.stream(StreamKind::kPermanent), now_us_);
  } else if (phase == Phase::kRecover || phase == Phase::kSettle) {
    faults_->stop(now_us_);
    for (uint32_t machine = 0; machine < nodes(); ++machine) {
      machines_[machine].node->set_knobs(std::make_shared<const Knobs>());
      if (permanent_.is_dead(machine)) schedule_boot(machine, 0);
    }
    permanent_.stop(*this);
    if (scenario_.canary) check_canary();
    quiet_from_us_ =
        std::max({links_->last_arrival_us(), faults_->stalled_until_us(), permanent_.drained_us()});
    // Time-based garbage collection waits for the slowest clock.
    const ClockBounds now = clock_bounds();
    settle_us_max_ = (scenario_.converge_ms + now.high_ms - now.low_ms) * 1000;
  } else if (phase == Phase::kAudit) {
    mode = SimClient::Mode::kScript;
    oracles_->on_converged(step());
    std::vector<uint32_t> nodes;
    for (const SimNode* node : serving()) nodes.push_back(node->number());
    calls = workload_.audit(nodes);
    open_loop_.audit(*this, findings_);
  }
  for (SimClient& client : clients_) client.set_mode(mode);
  if (mode == SimClient::Mode::kScript) assign_scripts(std::move(calls));
  if (mode == SimClient::Mode::kIdle) return;
  for (uint32_t client = 0; client < clients_.size(); ++client)
    schedule_wakeup(
        client,
        chooser_.stream(StreamKind::kClient, client).below(Decision::kFirstActionDelay, 1000));
}

std::string World::why_membership_unsettled() const {
  if (is_single_node()) return "";
  std::vector<const SimNode*> nodes;
  for (const uint32_t machine : operators_->in_service())
    nodes.push_back(&*machines_[machine].node);
  return why_not_settled(nodes);
}

std::string World::why_not_quiescent() const {
  if (is_single_node()) return "";
  const std::string pending = operators_->pending();
  const std::string reason = why_membership_unsettled();
  return pending.empty() || reason.empty() ? pending + reason : pending + ": " + reason;
}

// Reuses the last result unless a disk has changed.
std::string World::why_not_converged_now() {
  if (is_single_node()) return "";
  const std::vector<const SimNode*> nodes = serving();
  std::vector<std::pair<uint64_t, uint64_t>> disks;
  for (const SimNode* node : nodes) disks.push_back(node->disk().records().digest());
  if (disks == unconverged_disks_ && !unconverged_.empty()) return unconverged_;
  unconverged_ = why_not_converged(nodes, *nodes[0]->shards()[0].configuration());
  unconverged_disks_ = std::move(disks);
  return unconverged_;
}

// Why the clients or the cluster are not idle yet; empty if they are.
std::string World::why_not_done() const {
  if (!clients_done()) return "clients are waiting for responses";
  if (is_single_node()) return machines_[0].node->up() ? "" : "the node is down";
  if (const std::string reason = why_not_quiescent(); !reason.empty()) return reason;
  for (const SimNode* node : serving()) {
    if (!node->idle()) return "n" + std::to_string(node->number()) + " still has work";
  }
  return "";
}

void World::advance_phase() {
  const uint64_t elapsed_us = now_us_ - phase_since_us_;
  Property property = Property::kRespondsInTime;
  std::string reason;
  uint64_t limit_us = kPhaseUsMax;
  switch (phase_) {
    case Phase::kForm:
      if (now_us_ < form_faults_until_us_) return;
      if (faults_->running()) {
        faults_->stop(now_us_);
        phase_since_us_ = now_us_;
        return;
      }
      reason = why_not_quiescent();
      property = Property::kClusterSettles;
      if (reason.empty()) return enter_phase(Phase::kSetup);
      break;
    case Phase::kSetup:
      reason = why_not_done();
      if (reason.empty()) return enter_phase(Phase::kLoad);
      break;
    case Phase::kLoad:
      if (elapsed_us < scenario_.duration_ms * 1000) return;
      return enter_phase(scenario_.permanent_faults_ms > 0 ? Phase::kRecover : Phase::kSettle);
    case Phase::kRecover:
      if (now_us_ < quiet_from_us_) return;
      limit_us = settle_us_max_;
      property = Property::kClusterSettles;
      reason = why_not_done();
      if (reason.empty()) return enter_phase(Phase::kPermanent);
      break;
    case Phase::kPermanent:
      if (elapsed_us >= scenario_.permanent_faults_ms * 1000) return enter_phase(Phase::kSettle);
      return permanent_.tick(*this, chooser_.stream(StreamKind::kPermanent), findings_, now_us_);
    case Phase::kSettle: {
      limit_us = settle_us_max_;
      const uint64_t waits_us =
          (scenario_.node.write_quorum_timeout_ms + scenario_.node.read_quorum_timeout_ms) * 1000;
      const uint64_t quiet_us = is_single_node() ? 0 : quiet_from_us_ + waits_us;
      if (elapsed_us < scenario_.settle_ms * 1000 || now_us_ < quiet_us) return;
      reason = why_not_done();
      if (!clients_done()) break;
      property = Property::kClusterSettles;
      if (!reason.empty()) break;
      findings_.record_check(Property::kClusterSettles, !is_single_node());
      property = Property::kMembersConnected;
      reason = why_not_connected(serving());
      if (!reason.empty()) break;
      findings_.record_check(Property::kMembersConnected, !is_single_node());
      property = Property::kConverged;
      reason = why_not_converged_now();
      if (!reason.empty()) break;
      findings_.record_check(Property::kConverged, !is_single_node());
      for (SimClient& client : clients_) client.on_settled();
      return enter_phase(Phase::kAudit);
    }
    case Phase::kAudit:
      if (clients_done()) phase_ = Phase::kDone;
      reason = "clients are waiting for responses";
      break;
    case Phase::kDone:
      return;
  }
  if (reason != waits_for_)
    trace_.comment(now_us_, {EventSource::Kind::kRun, 0, "waits"}, waits_for_ = reason);
  if (phase_ != Phase::kDone && elapsed_us > limit_us)
    findings_.record_violation(property, std::string("without faults, after ") +
                                             std::to_string(elapsed_us / 1'000'000) + " s of " +
                                             name_of(int(phase_)) + ": " + reason);
}

// Reports to the oracles whether, since the last check, all nodes were up and reachable and the
// membership was stable.
void World::track_quiescence() {
  if (is_single_node()) return oracles_->on_tick(step(), now_us_, true);
  for (const uint32_t machine : operators_->in_service()) {
    if (!machines_[machine].node->up()) unhealthy_us_ = now_us_;
  }
  if (now_us_ <= permanent_.drained_us()) unhealthy_us_ = now_us_;
  if (!is_settled()) unsettled_us_ = now_us_;
  const uint64_t since_us = now_us_ - std::min(now_us_, kCheckEveryUs);
  oracles_->on_tick(step(), now_us_,
                    unhealthy_us_ <= since_us && unsettled_us_ <= since_us &&
                        !faults_->disturbed_since(since_us));
}

// The initial members and the nodes that joined them must all be in the same cluster.
void World::check_single_cluster() {
  if (scenario_.nodes.bootstrap == Scenario::Bootstrap::kJoin) return;
  std::string cluster;
  for (const SimNode* node : serving()) {
    if (!node->up() || !operators_->accepts_clients(node->number())) continue;
    const std::string& own = node->shards()[0].configuration()->cluster_id;
    if (own.empty()) continue;
    if (cluster.empty()) cluster = own;
    if (own != cluster)
      findings_.record_violation(Property::kClusterSettles, "n" + std::to_string(node->number()) +
                                                                " is in a separate cluster");
  }
}

void World::check() {
  for (uint32_t index = 0; index < machines_.size(); ++index) {
    Machine& machine = machines_[index];
    const SimDiskImage& disk = machine.node->disk();
    if (std::exchange(machine.inspected_digest, disk.records().digest()) != disk.records().digest())
      disk_oracle_.inspect(index, disk);
  }
  operators_->poll();
  change_users();
  track_quiescence();
  check_single_cluster();
  check_scrubs();
  const uint64_t timeout_us = scenario_.workload.response_deadline_ms * 1000;
  for (uint32_t client = 0; client < clients_.size(); ++client) {
    clients_[client].on_tick();
    const auto since_us = clients_[client].waiting_since_us();
    if (!since_us.has_value()) continue;
    findings_.record_check(Property::kRespondsInTime, true);
    if (now_us_ <= std::max(*since_us, faults_->stalled_until_us()) + timeout_us) continue;
    findings_.record_violation(Property::kRespondsInTime, "client " + std::to_string(client) +
                                                              " has been waiting for a response since " +
                                                              std::to_string(*since_us));
  }
  Event next;
  next.kind = EventKind::kCheck;
  next.time_us = now_us_ + kCheckEveryUs;
  queue_.push(next);
  advance_phase();
}

void World::check_scrubs() {
  for (const Machine& machine : machines_) {
    for (const Shard& shard : machine.node->shards()) {
      const vnode::ScrubStats scrubbed = shard.scrub_stats();
      findings_.record_check(Property::kScrubAgrees, scrubbed.ranges > 0);
      if (scrubbed.differences == 0) continue;
      findings_.record_violation(
          Property::kScrubAgrees,
          machine.node->options().node_id +
              " found that another owner has an equal clock but different entries");
    }
  }
}

// Fails a fixed share of runs on purpose. If these failures are not reported, real ones would not
// be either.
void World::check_canary() {
  findings_.record_check(Property::kCanary, true);
  if (canary_fails_)
    findings_.record_violation(Property::kCanary, "canary: this run fails on purpose");
}

RunResult World::result() {
  for (const Violation& violation : findings_.violations())
    trace_.note(violation.time_us, {EventSource::Kind::kProperty, 0, to_string(violation.property)},
                violation.text);
  RunResult result;
  result.hash = trace_.hash();
  result.events = trace_.events();
  result.draws = chooser_.draws();
  result.simulated_us = now_us_;
  result.nodes = nodes();
  result.buffered = buffered_;
  result.node_lost = node_lost_;
  result.clients = client_stats_;
  result.faults = faults_->stats(now_us_);
  result.sites = sites_.stats();
  result.network = links_->stats();
  result.operators = operators_->stats();
  for (const Machine& machine : machines_) {
    result.boots += machine.node->boots();
    result.up_us = std::max(result.up_us, machine.up_us);
    result.disk.add(machine.node->disk().counts());
    result.messages.add(machine.node->messages());
  }
  result.findings = findings_;
  evaluate_outcome(scenario_, result);
  return result;
}

}  // namespace vordb::sim
