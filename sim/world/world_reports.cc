// The part of World that monitors the nodes through their HTTP port, as a load balancer and an
// operator do, and compares the reports with the truth.

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "core/tool/jobs.h"
#include "sim/checkers/expected_quorums.h"
#include "sim/machine/replica_reader.h"
#include "sim/world/world.h"

namespace vordb::sim {

namespace {

constexpr char kReadinessPath[] = "/readyz";
constexpr char kLagReadinessPath[] = "/readyz?max_lag_seconds=1";
constexpr char kHealthPath[] = "/admin/health";
constexpr char kMembersPath[] = "/admin/members";
constexpr char kScrubPath[] = "/admin/scrub";
constexpr uint32_t kPollPerMillion = 250'000;
constexpr size_t kMaxProgressSamples = 120;
constexpr uint64_t kProgressEveryUs = 1'000'000;
// A node reports a shorter lag as 0, both for the queue of a link and for its own replicas.
constexpr uint64_t kUnreportedLagUs = 2'000'000;
// A node stores its lag with this precision, for its next process.
constexpr uint64_t kStoredLagPrecisionUs = 5'000'000;

constexpr uint64_t kSlowDiskUs = 1'500'000;
constexpr uint64_t kStalledDiskUs = 5'500'000;
constexpr uint64_t kProbeIntervalUs = 1'000'000;  // a node counts a burst of probes as one
constexpr uint64_t kRegularProbesUs = 30'000'000;
constexpr uint64_t kDrainNoticeUs = 100'000;
constexpr uint64_t kCatchUpUs = 5'000'000;

uint64_t minus_or_zero(uint64_t time_us, uint64_t duration_us) {
  return time_us - std::min(time_us, duration_us);
}

}  // namespace

void World::poll_reports() {
  http_.collect();
  poll_scrubs();
  if (phase_ == Phase::kSettle && faults_->last_fault_end_us() != 0) return poll_members();
  if ((phase_ != Phase::kLoad && phase_ != Phase::kPermanentFaults && phase_ != Phase::kProbe) ||
      inspection_.is_running())
    return;
  const ChoiceStream choices = chooser_.stream(StreamKind::kMonitor);
  const std::vector<uint32_t> machines = machines_in_service();
  const bool is_final = phase_ == Phase::kProbe;
  if (!is_final && !is_single_node() && now_us_ >= next_progress_us_) {
    next_progress_us_ = now_us_ + kProgressEveryUs;
    for (const uint32_t index : machines) {
      auto& progress = machines_[index].progress;
      progress[now_us_] = stored_clocks(node(index).disk());
      if (progress.size() > kMaxProgressSamples) progress.erase(progress.begin());
    }
  }
  for (const uint32_t index : machines) {
    const auto track = [this](bool holds, uint64_t& since_us) {
      since_us = holds ? std::min(since_us, now_us_) : UINT64_MAX;
    };
    track(node(index).disk().is_full(), machines_[index].full_since_us);
    track(node(index).has_detected_corruption(), machines_[index].corrupt_since_us);
    track(uint64_t(std::abs(node(index).time().error_ms())) > 2 * scenario_.node.max_clock_drift_ms,
          machines_[index].wrong_clock_since_us);
    if (!is_final && (machines_[index].ready_us == 0 || node(index).is_stopping() ||
                      choices.chance(Decision::kPollHealth, kPollPerMillion)))
      probe_readiness(index, scenario_.workload.sites > 1 && machines_[index].ready_us != 0);
  }
  const uint32_t asked = machines[choices.below(Decision::kNode, machines.size())];
  // A member that has just restarted may lack writes.
  const bool has_restarted = std::ranges::any_of(machines, [&](uint32_t index) {
    return node(index).boot_count() > 1 && machines_[index].last_boot_us > safe_us_ &&
           machines_[index].last_boot_us + kCatchUpUs > now_us_;
  });
  const bool is_awaited = is_final ? safe_us_ < phase_since_us_
                                   : has_restarted || (obeys_health_ && !is_restart_safe());
  if (!(is_awaited || (!is_final && choices.chance(Decision::kPollHealth, kPollPerMillion))) ||
      !node(asked).is_up() || !sim_operator_->accepts_clients(asked) ||
      http_.is_waiting_for(node(asked), kHealthPath))
    return;
  poll_members();
  http_.get(machine(asked), kHealthPath,
            [this, asked, sent_us = now_us_,
             configuration = node(asked).shards()[0].configuration()](const HttpResult& result) {
              if (result.status == 200) check_health(asked, sent_us, *configuration, result.body);
            });
}

void World::poll_members() {
  const std::vector<uint32_t> machines = machines_in_service();
  const uint32_t asked =
      machines[chooser_.stream(StreamKind::kMonitor).below(Decision::kNode, machines.size())];
  if (!node(asked).is_up() || !sim_operator_->accepts_clients(asked) ||
      http_.is_waiting_for(node(asked), kMembersPath))
    return;
  http_.get(machine(asked), kMembersPath,
            [this, asked, sent_us = now_us_](const HttpResult& result) {
              if (result.status == 200) check_members(asked, sent_us, result.body);
            });
}

// ---- Readiness

void World::probe_readiness(uint32_t index, bool limits_lag) {
  const char* const path = limits_lag ? kLagReadinessPath : kReadinessPath;
  if (!sim_operator_->accepts_clients(index) || http_.is_waiting_for(node(index), path)) return;
  const bool was_stopping = node(index).has_received_signal();
  const auto is_serving = [this, index] {
    return std::ranges::any_of(node(index).shards(), &Shard::is_ready);
  };
  http_.get(machine(index), path,
            [this, index, was_stopping, was_serving = is_serving(), is_serving,
             sent_us = now_us_](const HttpResult& result) {
              const bool is_lagging = result.body.contains(R"("lagging")");
              if (is_lagging) return check_lagging_node(index, sent_us);
              if ((machines_[index].ready_us != 0) != (result.status == 200) &&
                  sent_us > load_start_us_ + 250'000)
                record_incident(machine_name(index) +
                                (result.status == 200 ? " is ready" : " is not ready"));
              machines_[index].ready_us = result.status == 200 ? sent_us : 0;
              findings_.record_check(Property::kReadyServes, was_stopping);
              if (result.status != 200) return;
              std::deque<uint64_t>& probes_us = machines_[index].probes_us;
              if (!node(index).is_stopping() &&
                  (probes_us.empty() || probes_us.back() + kProbeIntervalUs <= sent_us))
                probes_us.push_back(sent_us);
              if (probes_us.size() > 3) probes_us.pop_front();
              const char* const problem =
                  was_stopping ? "shuts down"
                  : node(index).disk().backlog().age_us > now_us_ - sent_us + kStalledDiskUs
                      ? "has a stalled disk"
                  : !was_serving && !is_serving() ? "rejects all requests"
                                                  : nullptr;
              if (problem)
                findings_.record_violation(Property::kReadyServes,
                                           machine_name(index) + " is ready while it " + problem);
            });
}

// A node that a load balancer probes regularly keeps its homes for the delay.
void World::check_shutdown_delay(uint32_t index) {
  const Machine& machine = machines_[index];
  const Shard& shard = node(index).shards()[0];
  if (machine.probes_us.size() < 3 || machine.probes_us[0] + kRegularProbesUs < now_us_ ||
      now_us_ >= machine.stopping_since_us + 900 * scenario_.connections.shutdown_delay_ms ||
      !shard.configuration()->has_other_members(shard.node()) ||
      last_unsettled_us_ >= minus_or_zero(machine.stopping_since_us, kProgressEveryUs) ||
      std::max(node(index).paused_until_us(), node(index).last_overloaded_us()) >=
          machine.stopping_since_us)
    return;
  findings_.record_violation(Property::kReadyServes,
                             machine_name(index) + " stops before its load balancer can notice");
}

// With three or more sites, a node may be unready only if it is behind two of them.
void World::check_lagging_node(uint32_t index, uint64_t sent_us) {
  const uint64_t since_us = minus_or_zero(sent_us, recovery_time_us(scenario_));
  const uint32_t sites = scenario_.workload.sites;
  if (sites < 3 || phase_ != Phase::kLoad || was_disturbed_since(phase_since_us_ + 1) ||
      last_unsettled_us_ > phase_since_us_)
    return;
  uint32_t slow_links = 0;
  for (uint32_t site = 0; site < sites; ++site)
    slow_links +=
        site != site_of(index) && links_->congested_until_us(site, site_of(index)) > since_us;
  findings_.record_check(Property::kReadyServes, true);
  if (slow_links >= 2) return;
  findings_.record_violation(Property::kReadyServes,
                             machine_name(index) + " is unready because of a single slow site");
}

void World::on_not_ready(uint32_t index, const ClientError& error, uint64_t sent_at_us) {
  const uint64_t ready_us = machines_[index].ready_us;
  if (ready_us == 0 || ready_us + 1'000 > sent_at_us || node(index).is_stopping() ||
      clock_steps() != 0 || last_unsettled_us_ + 250'000 >= ready_us ||
      was_disturbed_since(ready_us))
    return;
  findings_.record_violation(
      Property::kReadyServes,
      absl::StrCat(machine_name(index), " is ready, but rejected a request: ", error.message));
}

// ---- Health

// A restart is safe if the health check has said so since the last change.
bool World::is_restart_safe() const {
  return safe_us_ > std::max(last_unhealthy_us_, last_unsettled_us_);
}

// With failures, changes may overlap in any way. Without them, a change waits until all nodes are
// ready. A restart also waits for the nodes that are leaving, and usually for the health check.
bool World::allows_planned_change(FaultKind kind) const {
  if (!has_only_planned_changes(scenario_)) return true;
  const bool is_restart = !is_membership_fault(kind);
  if (is_restart && obeys_health_ && (!is_restart_safe() || sim_operator_->has_jobs()))
    return false;
  return std::ranges::all_of(machines_in_service(), [&](uint32_t index) {
    return machines_[index].ready_us != 0 && !node(index).is_stopping() &&
           (!is_restart || is_serving_member(index));
  });
}

// Returns a partition in which `target` lacks a write that `source` had accepted by `time_us`.
std::optional<PlacementId> World::find_missing_write(uint32_t source, uint32_t target,
                                                     uint64_t time_us) const {
  const auto& progress = machines_[source].progress;
  auto sample = progress.upper_bound(time_us);
  if (sample == progress.begin() || (--sample)->first <= last_membership_change_us_ ||
      !node(source).is_up() || !node(target).is_up())
    return std::nullopt;
  const auto at_source = stored_clocks(node(source).disk());
  const auto at_target = stored_clocks(node(target).disk());
  for (const auto& [placement, clock] : sample->second) {
    if (!at_source.contains(placement) || !at_target.contains(placement) ||
        node(target).shards()[0].configuration()->partitions[placement.partition].is_moving())
      continue;
    for (const crdt::VnodeClock::Replica& replica : clock.replicas()) {
      if (replica.id.node == node(source).shards()[0].node() &&
          at_source.at(placement).covers(replica) && !at_target.at(placement).covers(replica))
        return placement;
    }
  }
  return std::nullopt;
}

void World::check_health(uint32_t asked, uint64_t sent_us, const Configuration& configuration,
                         const std::string& body) {
  const auto health = nlohmann::json::parse(body);
  for (const auto& link : health["site_links"]) {
    if (link["site"] == node(asked).options().site)
      check_site_lag(asked, link["from_site"], sent_us, link["lag_ms"]);
  }
  if (!health["safe_to_restart"]) restart_obstacle_ = health["problems"][0]["message"];
  if (configuration.epoch != node(asked).shards()[0].configuration()->epoch ||
      !owed().has_unique_members || health["has_left"])
    return;
  if (const std::string problem = find_omitted_problem(asked, configuration, sent_us, body);
      !problem.empty()) {
    findings_.record_violation(Property::kHealthAccurate,
                               absl::StrCat("the health check of n", asked, " omits ", problem));
  }
  if (!health["safe_to_restart"]) return;
  findings_.record_check(Property::kHealthAccurate, !is_single_node());
  if (const std::string reason = why_restart_unsafe(asked, configuration, sent_us);
      !reason.empty()) {
    findings_.record_violation(
        Property::kHealthAccurate,
        absl::StrCat(machine_name(asked), " declares a restart safe, but ", reason));
  }
  if (sent_us < safe_us_) return;
  safe_us_ = sent_us;
  safe_reported_us_ = now_us_;
}

std::string World::find_omitted_problem(uint32_t asked, const Configuration& configuration,
                                        uint64_t since_us, const std::string& body) const {
  const auto health = nlohmann::json::parse(body);
  const auto is_running = [&](NodeNumber number) {
    const auto index = parse_node_name(configuration.member(number)->node_id, node_count());
    return sim_operator_->has_clone() || !is_down_since(*index, since_us);
  };
  const SiteId site = configuration.site_of(node(asked).shards()[0].node());
  for (size_t p = 0; p < configuration.partitions.size(); ++p) {
    ptrdiff_t running = 0;
    for (const SitePartition& each : configuration.partitions[p].sites)
      running += std::ranges::count_if(each.owners, is_running);
    if (health["available_replicas"][p] > running) return "a failed replica";
    for (const auto& [id, bucket] : configuration.buckets) {
      const auto owners = configuration.owners({bucket.config.replication_n, uint16_t(p)}, site);
      const size_t quorum = expected_quorums(bucket.config, owners.size()).highest();
      // One small site among several is only a warning, also while a removed member is an owner.
      const size_t replicas = configuration.has_several_sites()
                                  ? std::min(owners.size(), configuration.site_members(site).size())
                                  : owners.size();
      if (health["status"] != "critical" && replicas >= quorum &&
          size_t(std::ranges::count_if(owners, is_running)) < quorum)
        return "a lost quorum of " + bucket.config.name;
    }
  }
  // With a failure, the node may not know the member's clock.
  const uint64_t noticed_us =
      minus_or_zero(since_us, 1'000'000 + 8 * scenario_.node.heartbeat_us());
  const std::vector<uint32_t> machines = machines_in_service();
  const auto wrong_clocks = std::ranges::count_if(
      machines, [&](uint32_t index) { return machines_[index].wrong_clock_since_us < noticed_us; });
  const bool has_correct_clock = std::ranges::any_of(
      machines, [&](uint32_t index) { return machines_[index].wrong_clock_us < noticed_us; });
  return wrong_clocks != 0 && has_correct_clock && health["checks"]["clocks"] == "ok" &&
                 health["safe_to_restart"] && last_unsettled_us_ < noticed_us &&
                 std::max(last_unhealthy_us_, false_suspicion_us_) < noticed_us
             ? "a wrong clock"
             : "";
}

void World::request_leave_plan(uint32_t asked, uint32_t failed) {
  const nlohmann::json request = {{"change", "leave"}, {"node_id", machine_name(asked)}};
  const auto check = [this, asked, failed, sent_us = now_us_,
                      configuration =
                          node(asked).shards()[0].configuration()](const HttpResult& result) {
    if (result.status != 200 || !is_down_since(failed, sent_us) ||
        configuration != node(asked).shards()[0].configuration() ||
        nlohmann::json::parse(result.body)["obstacles"].dump().contains(machine_name(failed)))
      return;
    findings_.record_violation(
        Property::kAdminResponseValid,
        absl::StrCat("the plan of a leave ignores the failure of n", failed));
  };
  http_.send(machine(asked), "POST", "/admin/plan", request.dump(), check);
}

// A member that has long been down is not connected. All are soon after the last fault, however
// long it has lasted.
void World::check_members(uint32_t asked, uint64_t sent_us, const std::string& body) {
  if (!owed().has_unique_members) return;
  const auto report = nlohmann::json::parse(body);
  const uint64_t since_us = minus_or_zero(sent_us, 2 * recovery_time_us(scenario_));
  const uint64_t recovered_us = minus_or_zero(sent_us, recovery_time_us(scenario_));
  const bool is_calm =
      std::max({last_unhealthy_us_, machines_[asked].last_boot_us, false_suspicion_us_,
                wrong_time_until_us_, fault_delays_end_us_}) < recovered_us &&
      fault_history_.lost_disks == 0 && !faults_->had_fault_since(recovered_us) &&
      !was_paused_since(recovered_us, [](const SimNode&) { return true; });
  // Pings wait in the queue of a saturated link.
  const auto is_saturated = [&](uint32_t a, uint32_t b) {
    return a != b && std::max(links_->congested_until_us(a, b), links_->congested_until_us(b, a)) >
                         recovered_us;
  };
  const auto is_address_in_use = [&](const std::string& address) {
    return std::ranges::any_of(machines_in_service(), [&](uint32_t index) {
      return node(index).is_up() && node(index).options().address == address;
    });
  };
  // A process at a new address is accepted only after the timeout of its predecessor (C24). That
  // timeout begins again when the other node starts.
  const auto awaits_acceptance = [&](uint32_t moved, uint32_t other) {
    return !node(moved).options().address.starts_with(absl::StrCat("n", moved, ":")) &&
           std::max(machines_[moved].last_boot_us, machines_[other].last_boot_us) > since_us;
  };
  for (const auto& member : report["members"]) {
    const auto index = parse_node_name(member["node_id"], node_count());
    if (!index || sim_operator_->has_clone() || node(asked).paused_until_us() > since_us) continue;
    const bool is_healthy = member["connected"] && member["status"] == "up";
    if (is_down_since(*index, since_us)) {
      // Another machine may have taken the address, which only a heartbeat timeout reveals. That
      // timeout begins when the node starts, and again when it joins.
      if (machines_[asked].last_boot_us > since_us) continue;
      if (last_membership_change_us_ < since_us) request_leave_plan(asked, *index);
      if (machines_[asked].last_join_us > since_us && is_address_in_use(member["address"]))
        continue;
      if (!member["connected"]) continue;
    } else if (phase_ == Phase::kProbe) {
      if (is_healthy || has_lasting_problem()) continue;
    } else if (member["connected"] || member["status"] != "up" || !is_calm ||
               !is_serving_member(*index) || !is_serving_member(asked) ||
               node(*index).is_stopping() || machines_[*index].last_boot_us > recovered_us ||
               awaits_acceptance(*index, asked) || awaits_acceptance(asked, *index) ||
               // One of the two may be new to the other.
               std::max(machines_[asked].last_join_us, machines_[*index].last_join_us) >
                   recovered_us ||
               member["address"] != node(*index).options().address ||
               is_saturated(site_of(asked), site_of(*index))) {
      continue;
    }
    findings_.record_violation(
        Property::kHealthAccurate,
        absl::StrCat("n", asked, " wrongly reports the member ", member.dump()));
  }
}

// Considers only the conditions that have held since `since_us`.
std::string World::why_restart_unsafe(uint32_t asked, const Configuration& configuration,
                                      uint64_t since_us) const {
  if (std::ranges::any_of(configuration.partitions, &Partition::is_moving))
    return "a partition is moving";
  std::vector<uint32_t> members;
  for (const Member& member : configuration.members) {
    const auto index = parse_node_name(member.node_id, node_count());
    if (index && member.status != MemberStatus::kRemoved) members.push_back(*index);
  }
  for (const uint32_t index : members) {
    const Machine& machine = machines_[index];
    if (is_down_since(index, since_us)) return machine_name(index) + " is down";
    if (const char* problem = find_problem(index, since_us)) return machine_name(index) + problem;
    if (index != asked && node(index).is_stopping() &&
        machine.stopping_since_us + kDrainNoticeUs < since_us)
      return machine_name(index) + " is shutting down";
    for (const uint32_t source : members) {
      if (links_->cut_since_us(source, index).value_or(now_us_) + recovery_time_us(scenario_) <
          since_us)
        return absl::StrCat("the link from n", source, " to n", index, " is cut");
      if (source != index && site_of(source) == site_of(index) && machine.last_boot_us < since_us &&
          find_missing_write(source, index, machine.last_boot_us))
        return absl::StrCat("n", index, " lacks a write of n", source, " from before its start");
    }
  }
  return "";
}

// Returns null unless the machine has been unfit to serve since `since_us`.
const char* World::find_problem(uint32_t index, uint64_t since_us) const {
  const SimNode& member = node(index);
  const Machine& machine = machines_[index];
  if (!member.is_up() || machine.last_boot_us >= since_us) return nullptr;
  if (member.disk().is_full() && machine.full_since_us < since_us &&
      member.last_free_space_us() < since_us)
    return " has a full disk";
  // The age of an operation includes any pause of its process, which is no fault of the disk.
  if (member.disk().backlog().age_us > now_us_ - since_us + kSlowDiskUs &&
      !was_paused_since(minus_or_zero(since_us, kSlowDiskUs),
                        [&](const SimNode& paused) { return &paused == &member; }))
    return " has a stalled disk";

  return machine.corrupt_since_us < since_us && member.has_detected_corruption()
             ? " has corrupt data"
             : nullptr;
}

void World::check_site_lag(uint32_t asked, const std::string& site, uint64_t sent_us,
                           uint64_t lag_ms) {
  const uint64_t tolerance_us = kUnreportedLagUs + round_trip_us(scenario_) +
                                2'000 * scenario_.node.sync_interval_ms +
                                (node(asked).boot_count() > 1 ? kStoredLagPrecisionUs : 0);
  const uint64_t covered_us = minus_or_zero(sent_us, 1000 * lag_ms + tolerance_us);
  // The writes of a failed member are not expected.
  if (faults_->had_fault_since(minus_or_zero(covered_us, kProgressEveryUs)) ||
      sim_operator_->has_doomed_disk(asked) || false_suspicion_us_ >= covered_us ||
      clock_steps() != 0 || phase_ != Phase::kLoad)
    return;
  for (const uint32_t source : machines_in_service()) {
    if (node(source).options().site != site ||
        machines_[source].last_boot_us + kProgressEveryUs > covered_us)
      continue;
    findings_.record_check(Property::kLagBoundsTruth, lag_ms != 0);
    if (const auto placement = find_missing_write(source, asked, covered_us)) {
      findings_.record_violation(
          Property::kLagBoundsTruth,
          absl::StrCat("n", asked, " reports a lag of ", lag_ms, " ms behind site ", site,
                       ", but lacks a write that n", source, " accepted in partition ",
                       placement->partition, " more than ", (sent_us - covered_us) / 1000,
                       " ms ago"));
    }
  }
}

// Whether the recovered cluster has a lasting problem, so that no restart is safe.
bool World::has_lasting_problem() const {
  // The user may have drained a node.
  if (!owed().has_unique_members || !unresolved_keys_.empty() || scenario_.inputs ||
      std::ranges::contains(scenario_.timeline, ScriptedStep::Action::kHttp, &ScriptedStep::action))
    return true;
  const Configuration& configuration = *serving_nodes()[0]->shards()[0].configuration();
  return std::ranges::any_of(configuration.buckets, [&](const auto& row) {
    const BucketConfig& bucket = row.second.config;
    return expected_quorums(bucket, serving_nodes().size()).highest() > serving_nodes().size();
  });
}

// ---- Scrubs

// A scrub that begins after a record was damaged must repair it, or leave its partition unverified.
void World::poll_scrubs() {
  forget_repaired_records();
  scrub_tool_.poll();
  if (!damaged_records_.empty() && !scrub_tool_.is_running() && phase_ == Phase::kLoad)
    start_scrub_command(damaged_records_.back());
  for (const DamagedRecord& damage : damaged_records_) {
    if (http_.is_waiting_for(node(damage.machine), kScrubPath)) continue;
    http_.get(machine(damage.machine), kScrubPath,
              [this, index = damage.machine, sent_us = now_us_](const HttpResult& result) {
                if (result.status == 200) check_scrub_status(index, sent_us, result.body);
              });
  }
}

// If a single disk was damaged, the operator may trust an intact one.
void World::start_scrub_command(const DamagedRecord& damage) {
  const ChoiceStream choices = chooser_.stream(StreamKind::kMonitor);
  if (machines_[damage.machine].ready_us == 0 || !choices.chance(Decision::kInjectFault, 500'000))
    return;
  const auto is_tampered = [](const Machine& machine) {
    return machine.node->disk().is_tampered();
  };
  const bool trusts = std::ranges::count_if(machines_, is_tampered) == 1 &&
                      choices.chance(Decision::kTarget, 500'000);
  has_trusted_scrub_ |= trusts;
  scrub_tool_.select(machine(damage.machine));
  scrub_tool_.start([this, damage, trusted = trusts ? machine_name(damage.witness) : ""] {
    const auto command = [&] {
      return run_scrub(scrub_tool_, trusted, /*waits=*/true).is_complete();
    };
    if (!scrub_tool_.try_command(trusted.empty() ? "scrub start" : "scrub start --trust " + trusted,
                                 command))
      return;
    findings_.record_check(Property::kScrubAccurate, true);
    // The record may have been repaired, and then damaged in the same way or deleted.
    const auto is_same = [&](const DamagedRecord& other) {
      return other.key == damage.key && other.time_us == damage.time_us;
    };
    const auto is_repetition = [&](const DamagedRecord& other) {
      return other.key == damage.key && other.time_us > damage.time_us;
    };
    if (!is_still_damaged(damage) || std::ranges::none_of(damaged_records_, is_same) ||
        std::ranges::any_of(damaged_records_, is_repetition))
      return;
    findings_.record_violation(
        Property::kScrubAccurate,
        absl::StrCat("a scrub on n", damage.machine, " succeeds, but its record ",
                     absl::CEscape(damage.key), " still differs"));
  });
}

void World::forget_repaired_records() {
  std::erase_if(damaged_records_,
                [&](const DamagedRecord& damage) { return !is_still_damaged(damage); });
}

bool World::is_still_damaged(const DamagedRecord& damage) const {
  const auto value_at = [&](uint32_t index) {
    const auto& records = node(index).disk().records().family(damage.family);
    const auto found = records.find(damage.key);
    return found == records.end() ? "" : (*found)->value;
  };
  return last_membership_change_us_ < damage.time_us && value_at(damage.machine) == damage.value &&
         value_at(damage.witness) == damage.witness_value;
}

void World::check_scrub_status(uint32_t index, uint64_t sent_us, const std::string& body) {
  const auto status = nlohmann::json::parse(body);
  for (const DamagedRecord& damage : damaged_records_) {
    if (damage.machine != index || sent_us <= damage.time_us || !is_still_damaged(damage)) continue;
    for (const auto& report : status["partitions"]) {
      if (report["partition"] != damage.placement.partition ||
          report["replication_n"] != damage.placement.n)
        continue;
      findings_.record_check(Property::kScrubAccurate, true);
      if (report["verified_ms"].is_null() || report["verified_ms"] <= damage.latest_clock_ms)
        continue;
      findings_.record_violation(
          Property::kScrubAccurate,
          absl::StrCat("n", index, " has verified partition ", damage.placement.partition,
                       ", but its record ", absl::CEscape(damage.key), " differs from that of n",
                       damage.witness));
    }
  }
}

}  // namespace vordb::sim
