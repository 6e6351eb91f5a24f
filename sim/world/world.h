// One deterministic simulation: virtual time, the event queue, the machines that run nodes, the
// links between them, clients, an administrator, faults and oracles (checkers). A run depends only
// on the scenario and the Chooser (the source of all randomness), and thus on one seed.
//
// A run has these phases: the cluster forms; buckets are created; clients apply load while faults
// are injected; faults stop, and the cluster must settle and converge; an audit reads every key
// through every node; each partition must accept a new key. With `permanent_faults_ms`, two more
// phases follow the load: membership changes complete, and the load continues under permanent
// faults (permanent_fault_injector.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/checkers/error_oracle.h"
#include "sim/checkers/oracle.h"
#include "sim/machine/disk_oracle.h"
#include "sim/machine/event_queue.h"
#include "sim/machine/link_matrix.h"
#include "sim/machine/node.h"
#include "sim/machine/trace.h"
#include "sim/random/chooser.h"
#include "sim/scenario/scenario.h"
#include "sim/workload/client.h"
#include "sim/world/fault_injector.h"
#include "sim/world/run_result.h"
#include "sim/world/sim_operator.h"
#include "sim/world/world_state.h"

namespace vordb::sim {

class World : public ClientHost,
              public NodeHost,
              public OperatorHost,
              public ScriptedStepHost,
              private WorldState {
 public:
  // `scenario` must outlive the world.
  World(const Scenario& scenario, uint64_t seed, Trace::Sink sink = nullptr);
  // Uses the seed of `chooser`, which may be recording or replaying decisions.
  World(const Scenario& scenario, Chooser chooser, Trace::Sink sink = nullptr);
  World(const Scenario&&, uint64_t, Trace::Sink = nullptr) = delete;
  World(const Scenario&&, Chooser, Trace::Sink = nullptr) = delete;
  World(const World&) = delete;
  World& operator=(const World&) = delete;
  ~World() override;

  // Runs to the end or to the first violation.
  RunResult run();
  // Equivalent to run(): call start(), then advance() until it returns false, then result(). Each
  // advance() handles one event.
  void start();
  bool advance();
  bool has_ended() const {
    return phase_ == Phase::kDone || !findings_.has_no_violations() || is_node_lost_;
  }
  RunResult result();

  void set_sink(Trace::Sink sink) { trace_.set_sink(std::move(sink)); }
  // `listener` must outlive the world or be removed first.
  void set_listener(TraceListener* listener) { trace_.set_listener(listener); }
  // Branches the run: later random decisions come from `prefix`, if given, and then from `seed`.
  void reseed(uint64_t seed, std::shared_ptr<const Script> prefix = nullptr) {
    chooser_.reseed(seed, std::move(prefix));
  }

  // ---- A served run (Scenario::inputs)
  // The time of `input` must not precede now_us() or that of the previous input.
  void add_input(ExternalInput input) { inputs_.push_back(std::move(input)); }
  Application& application() override { return application_; }
  bool is_listening(uint32_t machine, Protocol protocol) const override {
    return node(machine).is_listening(protocol) && is_admitted(machine);
  }
  bool is_loading() const { return phase_ == Phase::kLoad; }
  uint64_t load_start_us() const { return load_start_us_; }
  // The time of the next event or input.
  uint64_t next_time_us() const {
    return is_input_next() ? inputs_[0].time_us : queue_.next_time_us();
  }
  const std::vector<Incident>& incidents() const { return incidents_; }
  const ScriptedStepRunner& scripted_steps() const { return scripted_steps_; }

  // Serializes and deserializes every shard, to test that doing so does not affect the run.
  void reload_shards() {
    for (Machine& machine : machines_) machine.node->reload_shards();
  }

  // ---- Inspection of the state after the last event. Meaningless before the first event.
  const uint64_t& now_us() const override { return now_us_; }
  uint32_t node_count() const override { return uint32_t(machines_.size()); }
  const char* phase() const;
  const Event& last_event() const { return last_event_; }
  const Event* next_event() const { return queue_.next(); }
  // Returns the pending events in delivery order.
  std::vector<Event> pending_events() const { return queue_.pending(); }
  // Describes the payload of a pending event. Returns an empty string if there is no payload.
  std::string describe_payload(const Event& event) const;
  const SimNode& node(uint32_t index) const { return *machines_[index].node; }
  const std::vector<Violation>& violations() const { return findings_.violations(); }

  // ---- Recording of random decisions (sim/random/chooser.h).
  const Chooser& decisions() const { return chooser_; }
  void force_next(Decision decision, uint64_t value) { chooser_.force_next(decision, value); }
  void record_to(DecisionSink* sink) { chooser_.record_to(sink); }

  // Describes the current time and phase, the condition that the phase waits for, and which nodes
  // are up.
  std::string status_text() const;
  // The position in the run, for reports of failed assertions.
  uint64_t event_count() const { return trace_.event_count(); }
  TraceHash trace_hash() const { return trace_.hash(); }
  // A hash of the shards and disks of all machines, independent of the path to this state.
  std::pair<uint64_t, uint64_t> fingerprint() const;

 private:
  // ---- ClientHost
  bool send_request(uint32_t node, const BinaryRequest& request) override;
  UserId pick_user(const ChoiceStream& choices) const override { return users_.pick_user(choices); }
  void schedule_wakeup(uint32_t client, uint64_t delay_us) override;
  uint64_t next_call_id() override { return ++last_call_id_; }
  Step step() const override { return trace_.event_count(); }
  ClockBounds clock_bounds() const override;
  uint32_t clock_steps() const override;
  ErrorCauses error_causes(uint32_t node, uint64_t since_us) const override;
  uint64_t drained_before_us() const override;
  void note(uint32_t client, const std::string& text) override;
  bool is_tracing() const override { return trace_.has_observers(); }
  void check_response(const Call& call, const ClientReply& reply, uint64_t sent_at_us) override;
  void on_acknowledged(const Call& call, const ClientReply& reply) override;
  void report_bad_response(uint32_t client, const std::string& text) override;

  // ---- NodeHost
  Chooser& chooser() override { return chooser_; }
  Trace& trace() override { return trace_; }
  Findings& findings() override { return findings_; }
  void schedule(Event event, uint64_t cause) override { queue_.push(event, cause); }
  SimTcp& tcp() override { return tcp_; }
  std::map<uint64_t, uint32_t>& machines_by_process() override { return machines_by_process_; }
  std::optional<Credentials> credentials_of(UserId user) const override {
    return users_.credentials_of(user);
  }
  bool needs_immediate_response(uint32_t client, uint32_t request_id) const override {
    return has_lane(client) && clients_[client].needs_immediate_delivery(request_id);
  }
  void on_response(uint32_t client, std::string_view bytes, bool before_crash) override;
  void on_not_ready(uint32_t index, const ClientError& error, uint64_t sent_at_us) override;
  bool has_lane(uint32_t client) const override { return client < clients_.size(); }
  void on_direct_reply(uint32_t client, uint32_t tag, const ClientReply& reply) override {
    if (client >= AvailabilityProbe::kFirstClient)
      return probe_.record_reply(tag, reply, now_us_, findings_);
    if (client >= BucketChangeLoad::kFirstClient)
      return bucket_changes_.record_reply(client, tag, reply, findings_);
    redis_load_.record_creation(client, reply);
  }
  void on_handover(uint32_t node, const std::optional<ClientError>& error) override;
  void on_fallback(uint32_t node, uint64_t key_hash) override;
  void on_operator_response(uint32_t node, ClusterChangeReply&& reply,
                            const std::vector<std::string>& unconfirmed_members) override;
  void on_crash_point(uint32_t node, CrashPoint point) override {
    faults_->on_crash_point(node, point);
  }
  void on_configuration_change(uint32_t node, uint64_t previous_epoch,
                               const Configuration& configuration) override {
    disk_oracle_.on_configuration(node, configuration);
    users_.on_configuration(configuration);
    if (!owed().has_unique_members)
      return findings_.record_excuse(Property::kConfigurationAgreement);
    configuration_oracle_.on_configuration(node, previous_epoch, configuration);
    user_oracle_.on_configuration(configuration, findings_);
  }
  std::shared_ptr<const Knobs> knobs_at_start(uint32_t index) override;
  bool should_fire(FaultPoint fault_point) override;
  void record_mark(Mark mark) override { ++marks_[size_t(mark)]; }
  void on_process_exit(uint32_t index) override;

  // ---- FaultHost, OperatorHost
  std::vector<uint32_t> machines_in_service() const override {
    return sim_operator_->machines_in_service();
  }
  bool accepts_clients(uint32_t machine) const override {
    return sim_operator_->accepts_clients(machine) && !machines_[machine].has_handed_over;
  }
  SimNode& machine(uint32_t index) override { return *machines_[index].node; }
  bool is_flooded() const override { return hostile_clients_.last_exhaustion_us() >= now_us_; }
  LinkMatrix& links() override { return *links_; }
  void schedule_fault(FaultKind kind, uint32_t machine, uint64_t delay_us, bool is_end) override;
  void crash(uint32_t index, SimDiskImage::CrashKind kind, const char* reason) override;
  void reset_connections(uint32_t machine) override;
  void restart(uint32_t machine) override;
  bool allows_planned_change(FaultKind kind) const override;
  bool change_membership(FaultKind kind) override;
  void trace_fault(FaultKind kind, const std::string& text, uint64_t duration_us) override;
  bool is_settled() const override { return why_membership_unsettled().empty(); }
  bool has_active_fault() const override { return faults_->had_fault_since(now_us_); }
  bool is_wan_congested() const override { return links_->is_wan_congested(); }
  void schedule_boot(uint32_t machine, uint64_t delay_us) override;
  FaultHistory& fault_history() override { return fault_history_; }
  void cut_off(FaultKind kind, const std::vector<uint32_t>& machines) override {
    if (faults_->is_running()) faults_->cut_off(kind, machines);
  }
  void record_disk_loss(const std::vector<uint32_t>& machines) override;
  void change_disk(uint32_t machine, const SimRecordStore* backup) override;
  void set_disk_corrupt(uint32_t machine, bool corrupt) override {
    faults_->set_disk_corrupt(machine, corrupt, now_us_);
  }
  void trace_operator(const std::string& text) override;

  // ---- ScriptedStepHost
  FaultInjector& faults() override { return *faults_; }
  HttpClients& http() override { return http_; }
  bool is_admitted(uint32_t machine) const override {
    return sim_operator_->accepts_clients(machine);
  }
  bool is_serving_member(uint32_t machine) const {
    return sim_operator_->role(machine) == MachineRole::kServing &&
           sim_operator_->accepts_clients(machine);
  }
  void schedule_step(uint32_t step, uint64_t time_us) override;
  bool replace_disks(const std::vector<uint32_t>& machines) override;
  bool change_member(FaultKind kind, uint32_t machine) override {
    return begin_change(kind, machine);
  }
  void trace_step(const std::string& text) override;

  bool is_input_next() const {
    return phase_ >= Phase::kLoad && !inputs_.empty() && inputs_[0].time_us < queue_.next_time_us();
  }
  Event event_of(const ExternalInput& input) const;
  void handle_input();
  void handle(const Event& event);
  void record_incident(std::string text, std::optional<uint64_t> fault_duration_us = std::nullopt);
  bool begin_change(FaultKind kind, std::optional<uint32_t> target);
  void boot(uint32_t index);
  void record_clock_lead(int64_t lead_ms);
  void run_periodic_checks();
  void schedule_load(EventKind kind, uint64_t delay_us);
  bool is_monitoring_sites() const {
    return phase_ == Phase::kLoad && !scenario_.sites.names.empty();
  }
  bool is_single_node() const { return machines_.size() == 1; }
  void change_users();
  void on_user_change_response(uint32_t node, const ClusterChangeReply& reply,
                               const std::vector<std::string>& unconfirmed_members);
  bool may_have_delayed_requests() const;
  bool poll_bootstrap_faults();
  // Returns the property that the last phase is waiting for, and the reason; empty if it is done.
  std::pair<Property, std::string> advance_probe();
  void advance_phase();
  void start_load();
  void enter_phase(Phase phase);
  void assign_scripts(std::vector<Call> calls);
  // Each why_*() method returns the unmet condition, or an empty string if there is none.
  std::string why_membership_unsettled() const;
  std::string why_not_quiescent() const;        // no membership change may be pending
  std::string why_not_stable() const override;  // additionally, no node may be stopping
  std::string why_not_done() const;             // additionally, clients and nodes must be idle
  std::string why_not_converged_now();
  /// Returns the first property that a quiescent cluster does not satisfy yet, and the reason. The
  /// reason is empty if it satisfies all of them.
  std::pair<Property, std::string> check_settled_cluster();
  bool has_silent_connection() const;
  void track_quiescence();
  void step_redis_loads();
  void check_single_cluster();
  bool are_clients_done() const;
  void prune_oracle_history();
  std::vector<const SimNode*> serving_nodes() const;
  void check_scrubs();
  void check_canary();
  std::vector<SimNode*> serving_machines();
  uint64_t transfer_time_us() const;
  uint64_t convergence_limit_us() const;

  // ---- The effects of faults on the oracles (world_faults.cc)
  Guarantees owed(uint32_t sites = UINT32_MAX) const {
    return owed_guarantees(scenario_, fault_history_, sites);
  }
  uint32_t site_of(uint32_t machine) const { return machine % scenario_.workload.sites; }
  void track_doomed_disk(uint32_t machine);
  void track_wrong_clocks();
  void track_lasting_faults();
  void excuse_lost_writes(const std::vector<uint32_t>& machines);
  void record_key_loss(const StoredKey& key, KeyLoss loss);
  bool damage_record(FaultKind kind);
  bool can_outvote_damage(uint32_t machine, const StoredKey& key, PlacementId placement) const;
  void excuse_damaged_keys();
  // Whether anything but a pause may have disturbed the cluster since this time.
  bool has_failed_since(uint64_t time_us) const;
  // When the data of any node last exceeded the space outside its reserve; 0: never.
  uint64_t last_filled_us() const;
  // Whether some node may have regarded a disk as full at or after this time.
  bool was_reported_full_since(uint64_t time_us) const;
  bool should_delay_audit() const;
  bool was_paused_since(uint64_t time_us, absl::FunctionRef<bool(const SimNode&)> matters) const;
  bool was_disturbed_since(uint64_t time_us) const;  // by either
  bool was_overloaded_since(uint64_t time_us) const;
  void check_timestamp(const Call& call, const ClientReply& reply);
  void check_site_times();
  void check_loss_report();
  void check_expired_values();
  void watch_damage(uint32_t victim, PlacementId placement, Family family, const std::string& key);

  // ---- Readiness, health and scrub reports (world_reports.cc)
  void poll_reports();
  void probe_readiness(uint32_t index, bool limits_lag);
  void check_lagging_node(uint32_t index, uint64_t sent_us);
  void check_shutdown_delay(uint32_t index);
  bool is_restart_safe() const;
  bool is_down_since(uint32_t index, uint64_t since_us) const {
    return !node(index).is_up() && machines_[index].last_crash_us < since_us;
  }
  // Names a problem that has existed since `since_us`, and that the health report `body` omits.
  std::string find_omitted_problem(uint32_t asked, const Configuration& configuration,
                                   uint64_t since_us, const std::string& body) const;
  void request_leave_plan(uint32_t asked, uint32_t failed);
  std::optional<PlacementId> find_missing_write(uint32_t source, uint32_t target,
                                                uint64_t time_us) const;
  // `configuration` is that of the node when the request was sent.
  void check_health(uint32_t asked, uint64_t sent_us, const Configuration& configuration,
                    const std::string& body);
  std::string why_restart_unsafe(uint32_t asked, const Configuration& configuration,
                                 uint64_t since_us) const;
  void check_members(uint32_t asked, uint64_t sent_us, const std::string& body);
  const char* find_problem(uint32_t index, uint64_t since_us) const;
  void check_site_lag(uint32_t asked, const std::string& site, uint64_t sent_us, uint64_t lag_ms);
  bool has_lasting_problem() const;
  void poll_members();
  void poll_scrubs();
  void start_scrub_command(const DamagedRecord& damage);
  void forget_repaired_records();
  bool is_still_damaged(const DamagedRecord& damage) const;
  void check_scrub_status(uint32_t index, uint64_t sent_us, const std::string& body);
};

}  // namespace vordb::sim
