#include "sim/world/world.h"

#include <algorithm>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/base/fingerprint.h"
#include "core/cluster/config/configuration.h"
#include "core/env/coordinator_fault_points.h"
#include "core/env/knobs.h"
#include "core/env/membership_fault_points.h"
#include "core/vnode/state/metrics.h"
#include "sim/checkers/assertion_failure.h"
#include "sim/checkers/expected_quorums.h"
#include "sim/machine/replica_reader.h"
#include "sim/random/knob_randomization.h"
#include "sim/world/convergence.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kHorizonEvery = 64;  // events
constexpr uint32_t kCanaryPerMillion = 10'000;
// The maximum clock offset, reached by a single node. Idempotency keys last for ten minutes of its
// time.
constexpr int64_t kMaxClockOffsetMs = 4 * 60'000;
constexpr int64_t kClockMarginMs = 5'000;

NodeOptions options_of(const Scenario& scenario, uint32_t machine, bool buffered) {
  NodeOptions options = scenario.node;
  // If the scenario has upgrades, the spare machines start on the new version.
  const bool has_upgrades = may_inject(scenario, FaultKind::kUpgrade);
  options.features = has_upgrades && machine >= scenario.nodes.count ? SimNode::upgraded_features()
                                                                     : supported_features();
  options.durability_buffered = buffered;
  options.node_id = "n" + std::to_string(machine);
  options.address = address_of(machine);
  if (scenario.nodes.zones > 0) options.zone = "z" + std::to_string(machine % scenario.nodes.zones);
  if (const std::vector<std::string>& sites = scenario.sites.names; !sites.empty())
    (scenario.sites.are_zones ? options.zone : options.site) = sites[machine % sites.size()];
  const Scenario::Bootstrap bootstrap = scenario.nodes.bootstrap;
  if (bootstrap != Scenario::Bootstrap::kJoin && machine < scenario.nodes.count) {
    for (uint32_t one = 0; one < scenario.nodes.count; ++one) {
      if (bootstrap == Scenario::Bootstrap::kSeeds) {
        options.seed_nodes.push_back(address_of(one));
      } else {
        options.initial_members.push_back("n" + std::to_string(one) + "=" + address_of(one));
      }
    }
  } else if (machine > 0) {
    options.seed_nodes = {address_of(0)};
  }
  return options;
}

// The timers of the peer links scale with the heartbeats, so that short runs reach them.
ProcessOptions process_options(const Scenario& scenario) {
  ProcessOptions process;
  PeerOptions& peers = process.peers;
  const auto scaled = [&](uint64_t default_ms, uint64_t min_ms) {
    return std::min(default_ms,
                    std::max(min_ms, default_ms * scenario.node.heartbeat_us() / 1'000'000));
  };
  const uint64_t round_trips_ms = 4 * round_trip_us(scenario) / 1000;
  peers.connect_timeout_ms = scaled(peers.connect_timeout_ms, 1000 + round_trips_ms);
  peers.receive_timeout_ms = scaled(peers.receive_timeout_ms, 3000 + round_trips_ms);
  peers.ping_interval_ms = peers.receive_timeout_ms / 5;
  peers.max_retry_ms = scaled(peers.max_retry_ms, peers.retry_ms);
  peers.compresses = false;
  if (!has_only_planned_changes(scenario)) peers.max_unconnected_queue_bytes = 32 << 10;
  if (scenario.workload.users != 0) process.admin_secret = kAdminSecret;
  process.connections = scenario.connections;
  process.start_time_ms = scenario.start_time_ms;
  return process;
}

// The largest offset that keeps any two clocks within the tolerated drift of each other.
int64_t clock_offset_ms(const Scenario& scenario, uint32_t machines) {
  if (machines == 1) return kMaxClockOffsetMs;
  const int64_t drift_ms = int64_t(scenario.node.max_clock_drift_ms);
  const int64_t tolerated_ms = drift_ms / 2 - std::min(kClockMarginMs, drift_ms / 10);
  return std::clamp<int64_t>(tolerated_ms, 0, kMaxClockOffsetMs);
}

bool has_random_knobs(const FaultPlan& plan, Chooser& chooser) {
  if (plan.max_random_knobs == 0) return false;
  return !plan.swarm ||
         chooser.stream(StreamKind::kKnobs).chance(Decision::kRandomizeKnobs, 500'000);
}

}  // namespace

WorldState::WorldState(const Scenario& scenario, Chooser chooser, Trace::Sink sink,
                       ScriptedStepHost& host)
    : scenario_(scenario),
      chooser_(std::move(chooser)),
      trace_(std::move(sink)),
      keyspace_(std::make_shared<const WorkloadKeyspace>(scenario.workload.buckets)),
      workload_(scenario_.workload, *keyspace_),
      users_(scenario_.workload),
      disk_oracle_(findings_),
      configuration_oracle_(findings_),
      // Uses a separate Chooser, so that the canary does not change the run.
      should_fail_canary_(Chooser(~chooser_.seed()).chance(kCanaryPerMillion)),
      links_(std::make_unique<LinkMatrix>(scenario.nodes.count + scenario.nodes.spare_count,
                                          chooser_, now_us_)),
      tcp_(*links_, chooser_, queue_, trace_, now_us_,
           std::min<uint64_t>(scenario.node.heartbeat_us(), 200'000)),
      permanent_faults_(scenario),
      open_loop_(scenario, *keyspace_),
      redis_load_(scenario, host, chooser_, findings_, redis_calls_, now_us_),
      job_queue_(scenario, host, chooser_, findings_, now_us_),
      application_(scenario, host, trace_, redis_calls_, now_us_, redis_load_.end_of_clients()),
      backup_drill_(scenario, host, chooser_, findings_, trace_, now_us_),
      bucket_changes_(scenario),
      site_monitor_(scenario),
      scripted_steps_(scenario, host),
      fault_points_(scenario.faults, chooser_),
      has_random_knobs_(has_random_knobs(scenario.faults, chooser_)),
      purge_limit_(kDefaultKnobs.max_purge_steps * kDefaultKnobs.max_step_entries) {}

World::World(const Scenario& scenario, uint64_t seed, Trace::Sink sink)
    : World(scenario, Chooser(seed), std::move(sink)) {}

World::World(const Scenario& scenario, Chooser chooser, Trace::Sink sink)
    : WorldState(scenario, std::move(chooser), std::move(sink), *this) {
  is_buffered_ =
      scenario.durability == Scenario::Durability::kBuffered ||
      (scenario.durability == Scenario::Durability::kEither &&
       chooser_.stream(StreamKind::kWorld).chance(Decision::kUseBufferedDurability, 500'000));
  obeys_health_ = has_only_planned_changes(scenario) &&
                  chooser_.stream(StreamKind::kMonitor).chance(Decision::kPollHealth, 750'000);
  machines_.resize(scenario.nodes.count + scenario.nodes.spare_count);
  for (uint32_t machine = 0; machine < machines_.size(); ++machine) {
    machines_[machine].node = std::make_unique<SimNode>(
        machine, options_of(scenario, machine, is_buffered_), process_options(scenario), *this);
    machines_[machine].node->set_cpu_cost(scenario.cost);
    machines_[machine].node->disk().set_capacity(scenario.disk_capacity_bytes);
  }
  tcp_.set_observer([this](uint32_t from, uint32_t to, uint64_t bytes, uint64_t delay_us) {
    if (is_monitoring_sites()) site_monitor_.record_segment(from, to, bytes, delay_us);
  });
  if (!scenario.sites.names.empty())
    links_->set_sites(uint32_t(scenario.sites.names.size()), scenario.sites.links);
  sim_operator_ = std::make_unique<SimOperator>(scenario, chooser_, findings_, *this);
  const FaultInjector::Limits limits{is_buffered_,
                                     scenario.inputs ? UINT32_MAX : scenario.duration_ms,
                                     node_count(),
                                     clock_offset_ms(scenario, node_count()),
                                     scenario.workload.sites,
                                     2 * scenario.node.max_clock_drift_ms,
                                     scenario.node.heartbeat_us()};
  faults_ = std::make_unique<FaultInjector>(scenario.faults, limits, chooser_, *this);
  ClusterShape shape;
  shape.nodes = node_count();
  shape.sites = scenario.workload.sites;
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    const bool takes_disks =
        is_membership_fault(FaultKind(kind)) || damages_record(FaultKind(kind)) ||
        FaultKind(kind) == FaultKind::kWrongClock || FaultKind(kind) == FaultKind::kReadError ||
        FaultKind(kind) == FaultKind::kBitRot;
    const bool is_possible = scenario.faults.every_ms[size_t(kind)] == 0
                                 ? may_inject(scenario, FaultKind(kind))
                                 : faults_->is_enabled(FaultKind(kind));
    if (takes_disks && (is_possible || scenario.inputs)) shape.is_stable = false;
  }
  if (scenario.inputs) inputs_.assign(scenario.inputs->begin(), scenario.inputs->end());
  oracles_ = std::make_unique<OracleDispatcher>(*keyspace_, findings_, shape);
  for (uint32_t client = 0; client < scenario.workload.clients; ++client) {
    clients_.emplace_back(client, scenario_.workload, *keyspace_, workload_, chooser_, *oracles_,
                          client_stats_, *this);
  }
}

// Closing connections draws random numbers and notifies clients.
World::~World() {
  trace_.set_sink(nullptr);
  trace_.set_listener(nullptr);
  chooser_.record_to(nullptr);
  backup_drill_.stop();
  scrub_tool_.stop();
  inspection_.stop();
  for (Machine& machine : machines_) machine.node->power_off();
}

RunResult World::run() {
  start();
  while (advance()) {
  }
  return result();
}

void World::start() {
  schedule_boot(0, 0);
  for (uint32_t machine = 1; machine < scenario_.nodes.count; ++machine)
    schedule_boot(machine,
                  chooser_.stream(StreamKind::kWorld).below(Decision::kFirstStartTime, 200'000));
  run_periodic_checks();
  enter_phase(is_single_node() ? Phase::kSetup : Phase::kBootstrap);
}

bool World::advance() {
  if (has_ended()) return false;
  const bool is_input = is_input_next();
  const Event event = last_event_ = is_input ? event_of(inputs_[0]) : queue_.pop();
  now_us_ = event.time_us;
  trace_.record_event(event, chooser_.draws());
  queue_.set_cause(trace_.event_count());
  chooser_.set_event(trace_.event_count(), now_us_);
  findings_.set_position(trace_.event_count(), now_us_);
  findings_.record_check(Property::kAssertionsHold, true);
  const ScopedThrowOnAssert thrown;
  try {
    is_input ? handle_input() : handle(event);
    if (!is_client_event(event.kind)) track_doomed_disk(event.actor);
    if (trace_.event_count() % kHorizonEvery == 0) prune_oracle_history();
  } catch (const AssertionFailure& broken) {
    findings_.record_violation(Property::kAssertionsHold, broken.text);
  }
  return true;
}

std::string World::describe_payload(const Event& event) const {
  if (event.is_segment) return tcp_.describe(event);
  if (event.kind == EventKind::kFault) return to_string(FaultKind(event.payload & 0xff));
  return is_client_event(event.kind) ? "" : machines_[event.actor].node->describe_payload(event);
}

std::pair<uint64_t, uint64_t> World::fingerprint() const {
  Fingerprint fingerprint;
  for (const Machine& machine : machines_) {
    const auto [high, low] = machine.node->disk().fingerprint();
    fingerprint.add(high);
    fingerprint.add(low);
    for (const Shard& shard : machine.node->shards()) {
      const auto [shard_high, shard_low] = shard.fingerprint();
      fingerprint.add(shard_high);
      fingerprint.add(shard_low);
    }
  }
  return fingerprint.digest();
}

Event World::event_of(const ExternalInput& input) const {
  const bool is_client = input.kind < ExternalInput::Kind::kStep;
  return {.time_us = std::max(input.time_us, now_us_),
          .digest = digest_of(input.bytes) + 8 * input.connection + uint64_t(input.kind),
          .actor = is_client ? application_.first_client() + input.machine : 0,
          .kind = is_client ? EventKind::kThink : EventKind::kScriptedStep};
}

void World::handle_input() {
  const ExternalInput input = std::move(inputs_[0]);
  inputs_.pop_front();
  if (phase_ != Phase::kLoad) return;
  input.kind == ExternalInput::Kind::kStep ? scripted_steps_.add_line(input.bytes)
                                           : application_.handle(input);
  if (input.kind == ExternalInput::Kind::kStop) enter_phase(Phase::kSettle);
}

void World::handle(const Event& event) {
  if (event.is_segment) return tcp_.handle(event);
  switch (event.kind) {
    case EventKind::kBoot:
      return boot(event.actor);
    case EventKind::kDisconnect:
      return clients_[event.actor].on_disconnect();
    case EventKind::kThink:
      if (event.actor >= application_.first_client()) return application_.on_wakeup(event.actor);
      return has_lane(event.actor) ? clients_[event.actor].on_wakeup()
                                   : redis_load_.on_wakeup(event.actor);
    case EventKind::kFault:
      // Ignore events that were scheduled before faults were stopped.
      if ((event.payload >> 16) != faults_->period()) return;
      faults_->on_due(FaultKind(event.payload & 0xff), event.actor, ((event.payload >> 8) & 1) == 1,
                      now_us_);
      return track_wrong_clocks();
    case EventKind::kCheck:
      return run_periodic_checks();
    case EventKind::kOpenLoop:
      if (phase_ != Phase::kLoad) return;
      open_loop_.step(*this, chooser_.stream(StreamKind::kOpenLoop), findings_, now_us_);
      return schedule_load(EventKind::kOpenLoop, OpenLoopLoad::kStepUs);
    case EventKind::kRedisLoad:
      return step_redis_loads();
    case EventKind::kBucketChange:
      if (phase_ != Phase::kLoad) return;
      bucket_changes_.step(*this, chooser_.stream(StreamKind::kBucketChange), now_us_);
      return schedule_load(EventKind::kBucketChange, BucketChangeLoad::kStepUs);
    case EventKind::kExit:
      if (event.start_id != machines_[event.actor].node->start_id()) return;
      if (obeys_health_ && node(event.actor).has_open_requests())
        findings_.record_violation(Property::kExactlyOneResponse,
                                   machine_name(event.actor) + " exits with requests in flight");
      if ((event.payload == 1) == machines_[event.actor].has_failed_handover)
        findings_.record_violation(Property::kAdminResponseValid,
                                   "the exit status of a shutdown contradicts its handover");
      return crash(event.actor, SimDiskImage::CrashKind::kKill, "shutdown for a restart");
    case EventKind::kScriptedStep:
      scripted_steps_.run_step(uint32_t(event.payload));
      return track_wrong_clocks();
    case EventKind::kOperator: {
      const ClusterChangeReply reply = operator_replies_.take(event.payload);
      if (event.start_id == machines_[event.actor].node->start_id())
        sim_operator_->on_response(event.actor, reply);
      return;
    }
    default:
      return machines_[event.actor].node->handle(event);
  }
}

// ---- Faults and operators

void World::schedule_fault(FaultKind kind, uint32_t machine, uint64_t delay_us, bool is_end) {
  Event event;
  event.kind = EventKind::kFault;
  event.actor = machine;
  event.time_us = now_us_ + delay_us;
  event.payload = uint64_t(kind) | (is_end ? 0x100 : 0) | faults_->period() << 16;
  event.digest = event.payload;
  queue_.push(event);
}

void World::trace_fault(FaultKind kind, const std::string& text, uint64_t duration_us) {
  job_queue_.record_fault();
  trace_.note(now_us_, {EventSource::Kind::kFault, 0, to_string(kind)}, text, duration_us);
  if (duration_us == kUntilHealedUs) return record_incident(text, duration_us);
  if (text != kHealedNote)
    return record_incident(absl::StrCat(to_string(kind), ": ", text),
                           text.ends_with("ended") ? std::nullopt : std::optional(duration_us));
  for (Incident& incident : incidents_) {
    if (incident.end_us - incident.begin_us == kUntilHealedUs) incident.end_us = now_us_;
  }
}

void World::record_incident(std::string text, std::optional<uint64_t> fault_duration_us) {
  if (scenario_.timeline.empty() && !scenario_.inputs) return;
  if (!fault_duration_us && !incidents_.empty() && incidents_.back().text == text &&
      incidents_.back().begin_us == now_us_)
    return;
  incidents_.push_back({std::move(text), now_us_, now_us_ + fault_duration_us.value_or(0),
                        fault_duration_us.has_value()});
}

bool World::replace_disks(const std::vector<uint32_t>& machines) {
  if (!sim_operator_->can_lose(machines)) return false;
  sim_operator_->wipe(machines);
  return true;
}

void World::trace_operator(const std::string& text) {
  trace_.note(now_us_, {EventSource::Kind::kOperator, 0, "operator"}, text);
  record_incident("operator: " + text);
}

void World::schedule_step(uint32_t step, uint64_t time_us) {
  Event event;
  event.kind = EventKind::kScriptedStep;
  event.time_us = time_us;
  event.payload = event.digest = step;
  queue_.push(event);
}

void World::trace_step(const std::string& text) {
  trace_.note(now_us_, {EventSource::Kind::kOperator, 0, "timeline"}, text);
  record_incident(text);
}

void World::reset_connections(uint32_t machine) {
  const ChoiceStream choices = chooser_.stream(StreamKind::kMachine, machine);
  tcp_.reset_peer_connections(
      machine, now_us_ + choices.below(Decision::kRestartWait, 2 * scenario_.node.heartbeat_us()));
}

void World::on_handover(uint32_t node, const std::optional<ClientError>& error) {
  trace_operator(
      absl::StrCat("handover of ", machine_name(node), ": ", error ? error->message : "ok"));
  machines_[node].has_handed_over = true;
  machines_[node].has_failed_handover = error && error->code != ErrorCode::kNotReady;
  check_shutdown_delay(node);
  // A successor that is still joining may copy from other nodes for longer than the limit (H5).
  const bool awaits_join =
      now_us_ >= machines_[node].stopping_since_us + 10'000'000 && !why_not_quiescent().empty();
  if (machines_[node].has_failed_handover && !awaits_join && has_only_planned_changes(scenario_)) {
    findings_.record_violation(Property::kRedisNoDisruption,
                               absl::StrCat("the handover of ", machine_name(node), " failed"));
  }
}

void World::on_operator_response(uint32_t node, ClusterChangeReply&& reply,
                                 const std::vector<std::string>& unconfirmed_members) {
  if (reply.request >= BucketChangeLoad::kFirstRequestId)
    return bucket_changes_.record_command_reply(reply);
  if (reply.request >= kFirstUserRequest)
    return on_user_change_response(node, reply, unconfirmed_members);
  Event event;
  event.kind = EventKind::kOperator;
  event.actor = node;
  event.start_id = machines_[node].node->start_id();
  event.time_us =
      now_us_ + 1 +
      chooser_.stream(StreamKind::kMachine, node).below(Decision::kAdminResponseDelay, 100);
  event.digest = reply.request * 2 + reply.error.has_value();
  event.payload = operator_replies_.put(std::move(reply));
  queue_.push(event);
}

// ---- Clients

bool World::send_request(uint32_t node, const BinaryRequest& request) {
  return accepts_clients(node) && machines_[node].node->submit_request(request);
}

void World::on_response(uint32_t client, std::string_view bytes, bool before_crash) {
  if (has_lane(client)) return clients_[client].on_response(bytes, before_crash);
  if (scenario_.open_loop.rate > 0) return open_loop_.record_response(client, bytes, findings_);
  if (!before_crash) scripted_steps_.record_response(client, bytes);
}

void World::schedule_wakeup(uint32_t client, uint64_t delay_us) {
  Event event;
  event.kind = EventKind::kThink;
  event.actor = client;
  event.time_us = now_us_ + delay_us;
  queue_.push(event);
}

void World::step_redis_loads() {
  const bool is_loading = phase_ == Phase::kLoad || phase_ == Phase::kPermanentFaults;
  redis_load_.step(*this, chooser_, now_us_, is_loading, findings_);
  const uint64_t recovery_us = recovery_time_us(scenario_);
  const bool is_quiet =
      !is_loading &&
      now_us_ >
          std::max({phase_since_us_, fault_delays_end_us_, last_unsettled_us_}) + recovery_us &&
      !has_failed_since(now_us_ - recovery_us) && !has_lasting_problem();
  job_queue_.step(is_loading, is_quiet);
  schedule_load(EventKind::kRedisLoad, RedisLoad::kStepUs);
}

void World::schedule_load(EventKind kind, uint64_t delay_us) {
  Event event;
  event.kind = kind;
  event.time_us = now_us_ + delay_us;
  queue_.push(event);
}

void World::record_clock_lead(int64_t lead_ms) {
  highest_lead_ms_ = std::max(highest_lead_ms_, lead_ms);
}

// Timestamps may be ahead of true time because some wall clock once was. They advance no faster
// than true time, so their lead never exceeds the highest lead of a clock.
ClockBounds World::clock_bounds() const {
  ClockBounds bounds{UINT64_MAX, 0};
  int64_t lead_ms = highest_lead_ms_;
  for (uint32_t machine = 0; machine < machines_.size(); ++machine) {
    if (sim_operator_->role(machine) == MachineRole::kSpare) continue;
    const NodeTime& time = machines_[machine].node->time();
    bounds.low_ms = std::min(bounds.low_ms, time.wall_ms());
    lead_ms = std::max(lead_ms, time.highest_lead_ms());
  }
  bounds.high_ms = uint64_t(int64_t(machines_[0].node->time().true_ms()) + lead_ms) + 1;
  bounds.low_ms -= permanent_faults_.clock_tolerance_ms() + owed().max_clock_lag_ms;
  bounds.high_ms += permanent_faults_.clock_tolerance_ms() + owed().max_clock_lead_ms;
  return bounds;
}

uint32_t World::clock_steps() const {
  uint32_t steps = 0;
  for (const Machine& machine : machines_) steps += machine.node->time().step_count();
  return steps;
}

bool World::should_fire(FaultPoint fault_point) {
  if (!faults_->is_running() || !fault_points_.should_fire(index_of(fault_point), chooser_))
    return false;
  // A clone of a suspected member cannot be told from a disk that has moved.
  if (fault_point == MembershipFaultPoint::kSuspectMember && sim_operator_->has_clone())
    return false;
  if (fault_point == CoordinatorFaultPoint::kIgnoreReadResponse ||
      fault_point == CoordinatorFaultPoint::kIgnoreAck)
    ignored_responses_us_ = {ignored_responses_us_[1], ignored_responses_us_[2], now_us_};
  // Requests that only one owner can serve are rejected while that owner is suspected.
  if (fault_point == MembershipFaultPoint::kSuspectMember ||
      fault_point == MembershipFaultPoint::kSkipHeartbeat)
    false_suspicion_us_ = now_us_;
  if (fault_point == CoordinatorFaultPoint::kAvoidLocalReplica) preferred_remote_us_ = now_us_;
  // The read of a set then reserves the size of the largest possible response.
  has_forced_reservation_ |= fault_point == CoordinatorFaultPoint::kForceByteReservation;
  if (trace_.has_observers())
    trace_.comment(now_us_, {EventSource::Kind::kRun, 0, kFaultPointNote},
                   fault_point_name(index_of(fault_point)));
  return true;
}

uint64_t World::drained_before_us() const {
  if (is_single_node()) return machines_[0].last_crash_us;
  // A request may be delayed in the network, at a paused node, at a coordinator, and in the network
  // again.
  const uint64_t longest_us =
      (scenario_.node.write_quorum_timeout_ms + scenario_.node.read_quorum_timeout_ms) * 1000 +
      kMaxPauseUs + 2 * (kMaxNetworkFaultUs + kMaxSlowLinkUs) +
      (scenario_.faults.long_fault_per_million == 0 ? 0 : 3000 * scenario_.faults.long_fault_ms);
  // It may also wait on a disk that is stalled for the whole phase of permanent faults.
  const uint64_t from_us = now_us_ < permanent_faults_.disks_drained_us() + longest_us
                               ? permanent_faults_.started_us()
                               : now_us_;
  return from_us - std::min(from_us, longest_us);
}

void World::note(uint32_t client, const std::string& text) {
  trace_.comment(now_us_, EventSource::client(client), text);
}

void World::check_response(const Call& call, const ClientReply& reply, uint64_t sent_at_us) {
  if (is_monitoring_sites() && row_of(call.operation).is_key_op &&
      reply.kind != ClientReply::Kind::kError)
    site_monitor_.record_response(call.node, call.bucket, call.is_mutation(), now_us_ - sent_at_us);
  check_timestamp(call, reply);
  // A few requests that wait for a faulty replica can exhaust limits that are lower than usual.
  static const NodeOptions defaults;
  if (phase_ == Phase::kPermanentFaults && reply.kind == ClientReply::Kind::kError &&
      reply.error.outcome == Outcome::kRejected &&
      (scenario_.node.max_bytes_in_flight < defaults.max_bytes_in_flight ||
       scenario_.node.max_requests_in_flight < defaults.max_requests_in_flight))
    return findings_.record_excuse(Property::kQuorumAvailable);
  if (!call.is_context_tampered)
    return permanent_faults_.check_response(*this, call, reply, sent_at_us, findings_);
  findings_.record_check(Property::kTamperedContextRejected, true);
  if (reply.kind != ClientReply::Kind::kError || reply.error.outcome != Outcome::kRejected)
    findings_.record_violation(Property::kTamperedContextRejected,
                               name_of(call) + " was executed with a forged causal context");
}

void World::on_acknowledged(const Call& call, const ClientReply& reply) {
  const WorkloadBucket& plan = keyspace_->bucket(call.bucket);
  const bool plain =
      plan.is_default && plan.config.type == BucketType::kLww && plan.config.ttl_seconds == 0;
  if (call.operation != Operation::kPut || !plain ||
      !oracles_->is_certainly_present(call.bucket, call.key))
    return;
  // A disk that acknowledged the write may have been replaced since, so the count would be too low.
  if (disk_changed_us_ != 0 && disk_changed_us_ + recovery_time_us(scenario_) >= now_us_) return;
  std::vector<const SimDiskImage*> disks;
  for (uint32_t machine = 0; machine < machines_.size(); ++machine) {
    if (sim_operator_->role(machine) != MachineRole::kClone)
      disks.push_back(&machines_[machine].node->disk());
  }
  disk_oracle_.check_durable(
      disks, uint32_t(expected_quorums(plan.config, scenario_.nodes.min_serving).write),
      kDefaultLww, WorkloadKeyspace::key_name(call.key),
      keyspace_->value_of(call.bucket, call.key, call.id), reply.timestamp_ms);
}

void World::report_bad_response(uint32_t client, const std::string& text) {
  findings_.record_violation(Property::kExactlyOneResponse,
                             "client " + std::to_string(client) + " received " + text);
}

// The lifecycle of the machines in a World: boot, process exit, crash, upgrade and disk
// replacement.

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
  const MachineRole duty = sim_operator_->role(index);
  if (node.is_up() || duty == MachineRole::kSpare || duty == MachineRole::kDead ||
      permanent_faults_.is_dead(index) || open_loop_.blocks_restart(index, now_us_) ||
      scripted_steps_.blocks_restart(index))
    return;
  // A process starts its HLC at the upper bound stored on its disk.
  record_clock_lead(int64_t(max_hlc_upper_bound_ms(node.disk())) -
                    int64_t(machines_[0].node->time().true_ms()));
  machine.last_boot_us = now_us_;
  machine.pending_user_changes = 0;
  const uint32_t failed = machine.failed_boots;
  node.boot();
  if (node.is_up()) {
    machine.failed_boots = 0;
    trace_.comment(now_us_, {EventSource::Kind::kNode, index, kNodeStart}, "is up");

    record_incident(machine_name(index) + " is up");
    findings_.record_check(Property::kRestarts, node.boot_count() > 1);
  } else if (machine.failed_boots == failed) {
    ++machine.failed_boots;
  }
}

std::shared_ptr<const Knobs> World::knobs_at_start(uint32_t index) {
  // Processes that start after the faults have stopped use the default knobs.
  if (!has_random_knobs_ || phase_ > Phase::kLoad) return std::make_shared<const Knobs>();
  auto knobs = std::make_shared<const Knobs>(draw_knobs(
      chooser_.stream(StreamKind::kKnobs, index + 1), scenario_.faults.max_random_knobs));
  purge_limit_ = std::min(purge_limit_, knobs->max_purge_steps * knobs->max_step_entries);
  const std::string non_default = text_of(*knobs);
  if (!non_default.empty())
    trace_.comment(now_us_, EventSource::node(index), "has randomized knobs: " + non_default);
  return knobs;
}

void World::on_process_exit(uint32_t index) {
  Machine& machine = machines_[index];
  if (machine.node->is_up()) return crash(index, SimDiskImage::CrashKind::kKill, "process exit");
  // The process failed to start.
  ++machine.failed_boots;
  machine.node->crash(SimDiskImage::CrashKind::kKill);
  if (faults_->is_corrupt(index)) {
    is_node_lost_ = true;
  } else if (faults_->is_low_on_space(index)) {
    schedule_boot(index, 200'000);
  } else {
    findings_.record_violation(Property::kRestarts,
                               "the node failed to restart although its disk is healthy");
  }
}

void World::crash(uint32_t index, SimDiskImage::CrashKind kind, const char* reason) {
  job_queue_.record_disturbance();
  Machine& machine = machines_[index];
  if (!machine.node->is_up()) return;
  trace_.note(now_us_, {EventSource::Kind::kNode, index, kNodeStop}, reason);
  record_incident(absl::StrCat(machine_name(index), " is down: ", reason),
                  recovery_time_us(scenario_));
  record_clock_lead(machine.node->time().highest_lead_ms());
  sim_operator_->on_crash(index);
  machine.node->crash(kind);
  machine.has_handed_over = false;
  machine.ready_us = 0;
  machine.probes_us.clear();
  machine.last_crash_us = last_unhealthy_us_ = now_us_;
  disk_oracle_.inspect(index, machine.node->disk());
  oracles_->on_crash(index, step());
  scripted_steps_.record_crash(index);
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
  const ChoiceStream choices = chooser_.stream(StreamKind::kMachine, index);
  const uint64_t max_wait_us =
      choices.chance(Decision::kIsRestartLate, 150'000) ? 2'500'000 : 200'000;
  const uint64_t usual_us = 1'000 + choices.below(Decision::kRestartWait, max_wait_us);
  schedule_boot(index, faults_->is_running()
                           ? draw_long_duration(choices, scenario_.faults, usual_us)
                           : usual_us);
}

void World::restart(uint32_t machine) {
  if (!machines_[machine].node->is_up() || node(machine).is_stopping()) return;
  machines_[machine].stopping_since_us = now_us_;
  job_queue_.record_disturbance();
  trace_operator(machine_name(machine) + " is stopped for a restart");
  if ((!obeys_health_ && !why_not_quiescent().empty()) ||
      !node(machine).shards()[0].configuration()->has_database())
    redis_load_.excuse_disruption();
  machines_[machine].node->shut_down();
}

void World::change_disk(uint32_t machine, const SimRecordStore* backup) {
  SimNode& node = *machines_[machine].node;
  VORDB_ASSERT(!node.is_up(), "cannot replace the disk of a running machine");
  if (backup != nullptr) {
    node.disk().restore(*backup);
  } else {
    node.disk().wipe();
  }
  // The cluster may come to require the new version while the machine is not a member.
  if (!backup && may_inject(scenario_, FaultKind::kUpgrade)) node.upgrade();
  machines_[machine].old_records.reset();
  machines_[machine].initial_replicas.clear();
  disk_oracle_.reset_node(machine);
  faults_->set_disk_corrupt(machine, false, now_us_);
  disk_changed_us_ = last_membership_change_us_ = now_us_;
  // A site without data adopts the time of the sites that it copies from (S12).
  const bool site_has_data = std::ranges::any_of(machines_in_service(), [&](uint32_t other) {
    return site_of(other) == site_of(machine) &&
           machines_[other].node->disk().records().size() != 0;
  });
  if (!site_has_data && fault_history_.sites_with_wrong_time != 0 &&
      now_us_ <= wrong_time_until_us_)
    fault_history_.sites_with_wrong_time |= 1u << site_of(machine);
}

// The phases of a run, the conditions for advancing between them, and the periodic checks.

namespace {

constexpr uint64_t kCheckEveryUs = 250'000;
constexpr uint64_t kMaxFormFaultsUs = 8'000'000;
constexpr uint64_t kMaxPhaseUs = 60'000'000;  // the time limit of a phase without faults

// An upper bound on the time that the requests of the audit spend between sites. The backup drill
// dumps, loads, verifies and reads each key, and a node may admit only one of its requests at a
// time.
uint64_t audit_network_time_us(const Scenario& scenario) {
  uint64_t reads = 0;
  for (const WorkloadBucket& bucket : scenario.workload.buckets) reads += bucket.keys;
  reads *= scenario.nodes.count + scenario.nodes.spare_count;
  return reads * round_trip_us(scenario) * 2 / scenario.workload.clients +
         4 * scenario.backup_keys * round_trip_us(scenario);
}

const char* name_of(int phase) {
  static constexpr const char* kNames[] = {"bootstrap", "setup", "load",  "recover", "permanent",
                                           "settle",    "audit", "probe", "done"};
  return kNames[phase];
}

}  // namespace

bool World::are_clients_done() const {
  return open_loop_.is_idle() && redis_load_.is_idle() && job_queue_.is_idle() &&
         hostile_clients_.is_idle() && backup_drill_.is_idle() && application_.is_idle() &&
         std::all_of(clients_.begin(), clients_.end(),
                     [](const SimClient& client) { return client.is_done(); });
}

void World::prune_oracle_history() {
  Step oldest = step();
  for (const SimClient& client : clients_) oldest = std::min(oldest, client.current_call_step());
  oracles_->prune_before(oldest);
}

std::vector<const SimNode*> World::serving_nodes() const {
  std::vector<const SimNode*> found;
  for (uint32_t machine = 0; machine < machines_.size(); ++machine) {
    if (sim_operator_->role(machine) == MachineRole::kServing)
      found.push_back(&*machines_[machine].node);
  }
  return found;
}

std::vector<SimNode*> World::serving_machines() {
  std::vector<SimNode*> found;
  for (const SimNode* node : serving_nodes()) found.push_back(&machine(node->number()));
  return found;
}

// The time in which the nodes can copy all their data at the configured rate.
uint64_t World::transfer_time_us() const {
  const uint64_t rate = scenario_.node.handoff_bytes_per_s;
  uint64_t bytes = 0;
  for (const Machine& machine : machines_) bytes += machine.node->disk().records().bytes();
  return rate == 0 ? 0 : 4'000'000 * bytes / rate;
}

// The scenario's limit assumes fast timers and transfers. Garbage collection also waits for the
// slowest clock.
uint64_t World::convergence_limit_us() const {
  const NodeOptions& node = scenario_.node;
  const ClockBounds now = clock_bounds();
  // The last owner may be the only one that still stores an expired Redis string, and must purge it
  // if the key has been written since. It first waits for all preceding owners (R5).
  const uint64_t purge_ms =
      scenario_.redis.clients == 0 ? 0 : node_count() * Knobs().purge_stagger_ms;
  const uint64_t limit_ms = scenario_.converge_ms + now.high_ms - now.low_ms + purge_ms +
                            8 * owed().max_clock_lead_ms + 3 * node.ttl_sweep_interval_ms;
  return limit_ms * 1000 + transfer_time_us() + (backup_drill_.is_idle() ? 0 : kMaxPhaseUs) +
         (fault_history_.lost_disks == 0 ? 0 : 10 * recovery_time_us(scenario_)) +
         fault_delays_end_us_ - std::min(fault_delays_end_us_, now_us_);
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
  if (!wait_reason_.empty()) text += " (at the last check: " + wait_reason_ + ")";
  for (const Machine& machine : machines_)
    text +=
        ", n" + std::to_string(machine.node->number()) + (machine.node->is_up() ? " up" : " down");
  return text;
}

void World::start_load() {
  load_start_us_ = now_us_;
  faults_->start(now_us_);
  links_->throttle_first_site(scenario_.sites.throttled_kbit_per_s);
  scripted_steps_.start();
  backup_drill_.start();
  job_queue_.start();
  if (scenario_.redis.clients > 0) schedule_load(EventKind::kRedisLoad, RedisLoad::kStepUs);
  if (bucket_changes_.is_enabled())
    schedule_load(EventKind::kBucketChange, BucketChangeLoad::kStepUs);
  if (scenario_.open_loop.rate > 0) {
    open_loop_.start(chooser_.stream(StreamKind::kOpenLoop), now_us_);
    schedule_load(EventKind::kOpenLoop, OpenLoopLoad::kStepUs);
  }
}

void World::enter_phase(Phase phase) {
  phase_ = phase;
  phase_since_us_ = now_us_;
  if (phase == Phase::kDone) return;
  trace_.note(now_us_, {EventSource::Kind::kRun, 0, "phase"}, name_of(int(phase)));
  SimClient::Mode mode = SimClient::Mode::kIdle;
  const SimClient::Mode load_mode = workload_.has_buckets() ? SimClient::Mode::kLoad : mode;
  std::vector<Call> calls;
  if (phase == Phase::kBootstrap && scenario_.nodes.bootstrap != Scenario::Bootstrap::kJoin) {
    bootstrap_faults_until_us_ =
        now_us_ +
        chooser_.stream(StreamKind::kWorld).below(Decision::kBootstrapFaultsEnd, kMaxFormFaultsUs);
    faults_->start(now_us_);
  } else if (phase == Phase::kSetup) {
    mode = SimClient::Mode::kScript;
    for (uint32_t bucket = 0; bucket < keyspace_->buckets().size(); ++bucket) {
      if (keyspace_->bucket(bucket).is_default) continue;
      Call call;
      call.bucket = bucket;
      call.operation = Operation::kCreateBucket;
      calls.push_back(std::move(call));
    }
  } else if (phase == Phase::kLoad) {
    mode = load_mode;
    for (Machine& machine : machines_) {
      for (const auto& [id, clock] : stored_clocks(machine.node->disk()))
        machine.initial_replicas.insert(id);
    }
    start_load();
  } else if (phase == Phase::kPermanentFaults) {
    mode = load_mode;
    permanent_faults_.start(*this, chooser_.stream(StreamKind::kPermanentFaults), now_us_);
  } else if (phase == Phase::kRecover || phase == Phase::kSettle) {
    faults_->stop(now_us_);
    for (uint32_t machine = 0; machine < node_count(); ++machine) {
      machines_[machine].node->set_knobs(std::make_shared<const Knobs>());
      machines_[machine].node->disk().set_capacity(0);
      if (!machines_[machine].node->is_up()) schedule_boot(machine, 0);
    }
    permanent_faults_.stop(*this);
    scripted_steps_.stop();
    backup_drill_.wind_down();
    if (scenario_.enable_canary) check_canary();
    fault_delays_end_us_ = std::max({links_->last_arrival_us(), faults_->stalled_until_us(),
                                     permanent_faults_.disks_drained_us()});
    max_settle_us_ = convergence_limit_us();
  } else if (phase == Phase::kAudit) {
    mode = SimClient::Mode::kScript;
    oracles_->on_converged(step());
    std::vector<uint32_t> nodes;
    for (const SimNode* node : serving_nodes()) nodes.push_back(node->number());
    calls = workload_.audit_calls(nodes);
    open_loop_.audit(*this, findings_);
    const bool has_no_intact_copy = is_single_node() && faults_->was_corrupt_since(now_us_);
    redis_load_.begin_audit(*this, has_no_intact_copy, findings_);
    if (has_no_intact_copy) job_queue_.excuse();
    job_queue_.begin_audit();
    if (has_no_intact_copy) backup_drill_.excuse();
    backup_drill_.begin_audit(!has_lasting_problem() && !faults_->was_corrupt_since(now_us_));
    check_loss_report();
  } else if (phase == Phase::kProbe) {
    probe_.start(serving_machines(), recovery_time_us(scenario_));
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
  for (const uint32_t machine : sim_operator_->machines_in_service())
    nodes.push_back(&*machines_[machine].node);
  return why_not_settled(nodes);
}

std::string World::why_not_quiescent() const {
  if (is_single_node()) return "";
  for (const SimNode* node : serving_nodes()) {
    if (node->is_up() && node->shards()[0].configuration()->quorum_change_epoch() != 0)
      return "a change of quorums is pending on " + machine_name(node->number());
  }
  const std::string pending = sim_operator_->describe_pending_changes();
  const std::string reason = why_membership_unsettled();
  return pending.empty() || reason.empty() ? pending + reason : pending + ": " + reason;
}

// Reuses the last result unless a disk has changed.
std::string World::why_not_converged_now() {
  if (is_single_node()) return "";
  const std::vector<const SimNode*> nodes = serving_nodes();
  std::vector<std::pair<uint64_t, uint64_t>> disks;
  disks.reserve(nodes.size());
  for (const SimNode* node : nodes) disks.push_back(node->disk().records().digest());
  if (disks == convergence_digests_ && !divergence_reason_.empty()) return divergence_reason_;
  std::set<StoredKey> excused = unresolved_keys_;
  for (const auto& [key, must_outvote] : damaged_keys_) {
    if (!must_outvote) excused.insert(key);
  }
  divergence_reason_ = why_not_converged(nodes, *nodes[0]->shards()[0].configuration(), excused);
  convergence_digests_ = std::move(disks);
  return divergence_reason_;
}

std::string World::why_not_stable() const {
  for (const Machine& machine : machines_) {
    if (machine.node->is_stopping()) return "a node is shutting down";
  }
  if (is_single_node()) return machines_[0].node->is_up() ? "" : "the node is down";
  return why_not_quiescent();
}

// Why the clients or the cluster are not idle yet; empty if they are.
std::string World::why_not_done() const {
  if (!are_clients_done()) return "clients are waiting for responses";
  if (std::string reason = why_not_stable(); !reason.empty() || is_single_node()) return reason;
  for (const SimNode* node : serving_nodes()) {
    if (!node->is_idle()) return "n" + std::to_string(node->number()) + " is not idle";
  }
  return "";
}

std::pair<Property, std::string> World::check_settled_cluster() {
  findings_.record_check(Property::kClusterConvergence, !is_single_node());
  std::string reason = why_not_connected(serving_nodes());
  if (!reason.empty()) return {Property::kMembersConnected, reason};
  findings_.record_check(Property::kMembersConnected, !is_single_node());
  for (const SimNode* node : serving_nodes()) {
    reason = node->find_leak();
    if (!reason.empty()) return {Property::kConnectionLimits, reason};
  }
  reason = why_not_converged_now();
  if (reason.empty()) findings_.record_check(Property::kConverged, !is_single_node());
  return {Property::kConverged, reason};
}

bool World::may_have_delayed_requests() const {
  const uint64_t waits_us =
      (scenario_.node.write_quorum_timeout_ms + scenario_.node.read_quorum_timeout_ms) * 1000;
  return !is_single_node() && now_us_ < fault_delays_end_us_ + waits_us;
}

// Ends the faults of the bootstrap when they are due. Returns whether they were still running.
bool World::poll_bootstrap_faults() {
  if (now_us_ < bootstrap_faults_until_us_) return true;
  if (!faults_->is_running()) return false;
  faults_->stop(now_us_);
  phase_since_us_ = now_us_;
  return true;
}

std::pair<Property, std::string> World::advance_probe() {
  if (!probe_.is_done()) {
    probe_.step(serving_machines(), now_us_);
    return {Property::kResponseWithinDeadline, "writes of new keys are waiting for responses"};
  }
  const bool is_healthy = safe_us_ >= phase_since_us_ || has_lasting_problem();
  if (!is_healthy) return {Property::kHealthAccurate, "no restart is safe: " + restart_obstacle_};
  if (scenario_.connections.attack_per_million == 0 || has_lasting_problem()) return {};
  // Subscribers are disconnected 2 s after a member has failed or was removed.
  if (now_us_ < last_unhealthy_us_ + recovery_time_us(scenario_) ||
      now_us_ < std::min(phase_since_us_, last_membership_change_us_) + 3'000'000)
    return {Property::kHealthAccurate, "a member has just failed"};
  // The inspection expects the permissions that it finds at its start.
  for (const Machine& machine : machines_) {
    if (machine.node->is_up() && machine.pending_user_changes != 0)
      return {Property::kResponseWithinDeadline, "a user change is waiting for its response"};
  }
  inspection_.start(serving_machines());
  inspection_.poll();
  return {Property::kResponseWithinDeadline, inspection_.is_running() ? "an inspection runs" : ""};
}

void World::advance_phase() {
  const uint64_t elapsed_us = now_us_ - phase_since_us_;
  Property property = Property::kResponseWithinDeadline;
  std::string reason;
  uint64_t limit_us = kMaxPhaseUs;
  switch (phase_) {
    case Phase::kBootstrap:
      if (poll_bootstrap_faults()) return;
      limit_us += 8'000 * owed().max_clock_lead_ms;
      reason = why_not_quiescent();
      property = Property::kClusterConvergence;
      if (reason.empty()) return enter_phase(Phase::kSetup);
      break;
    case Phase::kSetup:
      reason = why_not_done();
      if (reason.empty()) return enter_phase(Phase::kLoad);
      break;
    case Phase::kLoad:
      if (scenario_.inputs || !is_load_complete(scenario_, client_stats_, elapsed_us) ||
          !scripted_steps_.is_done())
        return;
      return enter_phase(scenario_.permanent_faults_ms > 0 ? Phase::kRecover : Phase::kSettle);
    case Phase::kRecover:
      if (now_us_ < fault_delays_end_us_) return;
      limit_us = max_settle_us_;
      property = Property::kClusterConvergence;
      reason = why_not_done();
      if (reason.empty()) return enter_phase(Phase::kPermanentFaults);
      break;
    case Phase::kPermanentFaults:
      if (elapsed_us >= scenario_.permanent_faults_ms * 1000) return enter_phase(Phase::kSettle);
      return permanent_faults_.tick(*this, chooser_.stream(StreamKind::kPermanentFaults), findings_,
                                    now_us_);
    case Phase::kSettle: {
      limit_us = max_settle_us_;
      if (elapsed_us < scenario_.settle_ms * 1000 || may_have_delayed_requests()) return;
      reason = why_not_done();
      if (!are_clients_done()) break;
      property = Property::kClusterConvergence;
      if (reason.empty()) std::tie(property, reason) = check_settled_cluster();
      if (!reason.empty()) break;
      if (should_delay_audit()) return;
      for (SimClient& client : clients_) client.on_settled();
      return enter_phase(Phase::kAudit);
    }
    case Phase::kAudit:
      // A single node cannot recover from corruption.
      if (are_clients_done() && !has_silent_connection()) {
        const bool is_lost = faults_->was_corrupt_since(now_us_) ||
                             (fault_history_.has_damaged_record && serving_machines().size() == 1);
        return enter_phase(is_lost ? Phase::kDone : Phase::kProbe);
      }
      limit_us += audit_network_time_us(scenario_);
      reason = "clients are waiting for responses";
      break;
    case Phase::kProbe:
      limit_us = inspection_.is_running() ? UINT64_MAX : max_settle_us_;  // it has its own timeouts
      std::tie(property, reason) = advance_probe();
      if (reason.empty()) return enter_phase(Phase::kDone);
      break;
    case Phase::kDone:
      return;
  }
  if (reason != wait_reason_)
    trace_.comment(now_us_, {EventSource::Kind::kRun, 0, "waiting"}, wait_reason_ = reason);
  if (phase_ != Phase::kDone && elapsed_us > limit_us)
    findings_.record_violation(property, std::string("timed out without active faults after ") +
                                             std::to_string(elapsed_us / 1'000'000) +
                                             " s in phase " + name_of(int(phase_)) + ": " + reason);
}

// Reports to the oracles whether, since the last check, all nodes were up and reachable and the
// membership was stable.
// Only the timeout of its pings ends a connection that has become silent.
bool World::has_silent_connection() const {
  const uint64_t silence_us = 1'500 * node(0).process_options().peers.receive_timeout_ms;
  return tcp_.last_silenced_us() != 0 && now_us_ < tcp_.last_silenced_us() + silence_us;
}

void World::track_quiescence() {
  if (is_single_node()) return oracles_->on_tick(step(), now_us_, true);
  for (const uint32_t machine : sim_operator_->machines_in_service()) {
    if (!machines_[machine].node->is_up()) last_unhealthy_us_ = now_us_;
  }
  if (now_us_ <= permanent_faults_.disks_drained_us() || has_silent_connection())
    last_unhealthy_us_ = now_us_;
  if ((last_unhealthy_us_ == now_us_ || faults_->had_fault_since(now_us_)) &&
      was_reported_full_since(now_us_))
    stale_full_report_us_ = now_us_;
  if (!is_settled()) last_unsettled_us_ = now_us_;
  if (std::ranges::any_of(machines_,
                          [](const Machine& machine) {
                            return machine.node->is_up() &&
                                   std::ranges::any_of(
                                       machine.node->shards()[0].configuration()->partitions,
                                       &Partition::is_moving);
                          }) ||
      sim_operator_->has_jobs())
    last_membership_change_us_ = now_us_;
  for (Machine& machine : machines_) {
    if (!machine.node->is_up()) continue;
    const size_t members = machine.node->shards()[0].configuration()->members.size();
    if (std::exchange(machine.known_members, members) != members) machine.last_join_us = now_us_;
  }
  if (is_monitoring_sites()) {
    // The lag of the stable time is relative to the wall clock. A node with a full disk does not
    // merge.
    const uint64_t disturbed_us =
        clock_steps() > 0 || faults_->had_fault_since(now_us_)
            ? now_us_
            : std::max({last_unhealthy_us_, last_unsettled_us_, false_suspicion_us_,
                        last_filled_us(), std::min(wrong_time_until_us_, now_us_),
                        faults_->last_fault_end_us()});
    const uint64_t recovered_us = disturbed_us <= phase_since_us_
                                      ? disturbed_us
                                      : std::min(now_us_, disturbed_us + transfer_time_us());
    site_monitor_.poll(*this, now_us_, now_us_ - phase_since_us_, now_us_ - recovered_us,
                       findings_);
  }
  const uint64_t since_us = now_us_ - std::min(now_us_, kCheckEveryUs);
  oracles_->on_tick(step(), now_us_,
                    last_unhealthy_us_ <= since_us && last_unsettled_us_ <= since_us &&
                        !faults_->had_fault_since(since_us));
}

// The initial members and the nodes that joined them must all be in the same cluster.
void World::check_single_cluster() {
  if (scenario_.nodes.bootstrap == Scenario::Bootstrap::kJoin || fault_history_.has_forced_recovery)
    return;
  std::string cluster;
  for (const SimNode* node : serving_nodes()) {
    if (!node->is_up() || !sim_operator_->accepts_clients(node->number())) continue;
    const std::string& own = node->shards()[0].configuration()->cluster_id;
    if (own.empty()) continue;
    if (cluster.empty()) cluster = own;
    if (own != cluster)
      findings_.record_violation(
          Property::kClusterConvergence,
          "n" + std::to_string(node->number()) + " is in a separate cluster");
  }
}

void World::run_periodic_checks() {
  for (uint32_t index = 0; index < machines_.size(); ++index) {
    Machine& machine = machines_[index];
    const SimDiskImage& disk = machine.node->disk();
    // An application may store far more data than the random clients do.
    if (!(scenario_.inputs && phase_ == Phase::kLoad) &&
        std::exchange(machine.inspected_digest, disk.records().digest()) != disk.records().digest())
      disk_oracle_.inspect(index, disk);
    if (machine.node->is_up())
      disk_oracle_.on_configuration(index, *machine.node->shards()[0].configuration());
  }
  sim_operator_->poll();
  track_lasting_faults();
  change_users();
  track_quiescence();
  poll_reports();
  backup_drill_.poll();
  hostile_clients_.step(*this, chooser_.stream(StreamKind::kHostileClients), now_us_,
                        phase_ == Phase::kLoad);
  check_single_cluster();
  check_scrubs();
  if (!scenario_.inputs) check_expired_values();
  application_.poll();
  scripted_steps_.check_deadlines();
  const uint64_t timeout_us = scenario_.workload.response_deadline_ms * 1000;
  for (uint32_t client = 0; client < clients_.size(); ++client) {
    clients_[client].on_tick();
    const auto since_us = clients_[client].waiting_since_us();
    if (!since_us.has_value()) continue;
    findings_.record_check(Property::kResponseWithinDeadline, true);
    if (now_us_ <= std::max(*since_us, faults_->stalled_until_us()) + timeout_us) continue;
    findings_.record_violation(Property::kResponseWithinDeadline,
                               "client " + std::to_string(client) +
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
  if (!owed().has_equal_replicas) return;
  for (const Machine& machine : machines_) {
    for (const Shard& shard : machine.node->shards()) {
      const vnode::ScrubStats scrubbed = shard.scrub_stats();
      findings_.record_check(Property::kScrubNoMismatch, scrubbed.matched_ranges > 0);
      if (scrubbed.differences == 0) continue;
      findings_.record_violation(
          Property::kScrubNoMismatch,
          machine.node->options().node_id +
              " found a replica with the same vnode clock but different entries");
    }
  }
}

// Fails a fixed share of runs on purpose. If these failures are not reported, real ones would not
// be either.
void World::check_canary() {
  findings_.record_check(Property::kCanary, true);
  if (should_fail_canary_)
    findings_.record_violation(Property::kCanary,
                               "this run fails on purpose, to test failure reporting");
}

RunResult World::result() {
  for (const Violation& violation : findings_.violations())
    trace_.note(violation.time_us, {EventSource::Kind::kProperty, 0, to_string(violation.property)},
                violation.text);
  RunResult result;
  result.hash = trace_.hash();
  result.events = trace_.event_count();
  result.random_draws = chooser_.draws();
  result.simulated_us = now_us_;
  result.nodes = node_count();
  result.is_buffered = is_buffered_;
  result.is_node_lost = is_node_lost_;
  result.clients = client_stats_;
  result.faults = faults_->stats(now_us_);
  result.fault_points = fault_points_.stats();
  result.network = links_->stats();
  result.sites = site_monitor_.stats();
  result.operators = sim_operator_->stats();
  for (const Machine& machine : machines_) {
    result.boots += machine.node->boot_count();
    result.disk.add(machine.node->disk().fault_counts());
    result.messages.add(machine.node->message_coverage());
  }
  result.marks = marks_;
  result.findings = findings_;
  result.scripted_step_lines = scripted_steps_.lines();
  result.scripted_step_results = scripted_steps_.results();
  result.load_start_us = load_start_us_;
  result.redis_calls = redis_calls_;
  result.anomalies = application_.find_anomalies(incidents_);
  evaluate_outcome(scenario_, result);
  return result;
}

// Simulated operators change users during the load: several changes at once, each through any node.

namespace {

constexpr uint64_t kMaxUserChangesAtOnce = 4;

std::string user_change_text(const UserChange& change) {
  constexpr const char* kVerbs[] = {"create", "grant",           "revoke",
                                    "rotate", "rotate --finish", "delete"};
  std::string text = absl::StrCat(kVerbs[size_t(change.kind)], " ", change.name);
  for (const Grant& grant : change.grants) absl::StrAppend(&text, " ", to_string(grant));
  return text;
}

}  // namespace

void World::change_users() {
  if (scenario_.workload.users == 0 || phase_ != Phase::kLoad) return;
  const ChoiceStream choices = chooser_.stream(StreamKind::kUsers);
  for (uint64_t left = choices.below(Decision::kUserChangeCount, kMaxUserChangesAtOnce + 1);
       left > 0; --left) {
    SimNode& node = machine(uint32_t(choices.below(Decision::kMachine, node_count())));
    const bool runs = node.is_up() && node.paused_until_us() <= now_us_;
    if (!runs || !sim_operator_->accepts_clients(node.number())) continue;
    const std::shared_ptr<const Configuration> known = node.shards()[0].configuration();
    const ClusterChange change = users_.next_change(*known, choices);
    trace_operator(absl::StrCat("user change ", change.request - kFirstUserRequest, " at ",
                                machine_name(node.number()), ": ", user_change_text(change.user)));
    user_oracle_.on_request(change, *known);
    ++machines_[node.number()].pending_user_changes;
    node.change_cluster(change);
  }
}

// Checked immediately, because a little later every shard would have caught up anyway.
void World::on_user_change_response(uint32_t node, const ClusterChangeReply& reply,
                                    const std::vector<std::string>& unconfirmed_members) {
  trace_operator(absl::StrCat("user change ", reply.request - kFirstUserRequest, ": ",
                              reply.error ? reply.error->message : "ok"));
  --machines_[node].pending_user_changes;
  if (!owed().has_unique_members) return findings_.record_excuse(Property::kUserChangesConsistent);
  uint64_t in_use = UINT64_MAX;
  for (const Shard& shard : machine(node).shards()) {
    user_oracle_.on_configuration(*shard.configuration(), findings_);
    in_use = std::min(in_use, shard.configuration()->epoch);
  }
  for (const Member& member : machine(node).shards()[0].configuration()->members) {
    const auto index = parse_node_name(member.node_id, node_count());
    if (!index || member.status == MemberStatus::kRemoved || !machine(*index).is_up() ||
        std::ranges::contains(unconfirmed_members, member.node_id))
      continue;
    const Shard& shard = machine(*index).shards()[0];
    if (shard.node() == member.node && shard.is_ready())
      in_use = std::min(in_use, shard.configuration()->epoch);
  }
  user_oracle_.on_response(reply, in_use, findings_);
}

}  // namespace vordb::sim
