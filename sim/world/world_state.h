// The state of a simulation (World). Its components refer to each other, so it cannot be moved.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/crdt/vnode_clock.h"
#include "core/env/marks.h"
#include "sim/checkers/configuration_oracle.h"
#include "sim/checkers/findings.h"
#include "sim/checkers/oracle.h"
#include "sim/checkers/user_oracle.h"
#include "sim/machine/disk_oracle.h"
#include "sim/machine/event_queue.h"
#include "sim/machine/http_clients.h"
#include "sim/machine/link_matrix.h"
#include "sim/machine/node.h"
#include "sim/machine/trace.h"
#include "sim/random/chooser.h"
#include "sim/random/fault_point_injector.h"
#include "sim/scenario/fault_budget.h"
#include "sim/scenario/scenario.h"
#include "sim/workload/client.h"
#include "sim/workload/loads/application.h"
#include "sim/workload/loads/bucket_change_load.h"
#include "sim/workload/loads/hostile_clients.h"
#include "sim/workload/loads/job_queue_load.h"
#include "sim/workload/loads/open_loop_load.h"
#include "sim/workload/loads/redis_load.h"
#include "sim/workload/user_workload.h"
#include "sim/workload/workload.h"
#include "sim/world/availability_probe.h"
#include "sim/world/backup_drill.h"
#include "sim/world/fault_injector.h"
#include "sim/world/inspection.h"
#include "sim/world/permanent_fault_injector.h"
#include "sim/world/scripted_step_runner.h"
#include "sim/world/sim_operator.h"
#include "sim/world/site_monitor.h"

namespace vordb::sim {

struct WorldState {
  enum class Phase : uint8_t {
    kBootstrap,        // the nodes form a cluster
    kSetup,            // clients create the buckets
    kLoad,             // clients send requests while faults are injected
    kRecover,          // faults stop and membership changes finish; only before kPermanentFaults
    kPermanentFaults,  // the load continues while a minority of the nodes stays faulty
    kSettle,           // faults stop, and the replicas must converge
    kAudit,            // clients read every key through every node
    kProbe,            // every partition must accept a new key
    kDone
  };

  struct Machine {
    std::unique_ptr<SimNode> node;
    uint64_t last_boot_us = 0;
    uint64_t last_crash_us = 0;
    std::set<PlacementId> initial_replicas;  // on its current disk, when the load began
    size_t known_members = 0;                // including the removed ones
    uint64_t last_join_us = 0;               // when `known_members` last changed
    uint32_t failed_boots = 0;               // consecutive failures to start
    uint32_t pending_user_changes = 0;       // requests to its process without a response
    std::pair<uint64_t, uint64_t> inspected_digest{0, 0};  // the disk digest at the last inspection

    uint64_t stopping_since_us = 0;
    uint64_t full_since_us = UINT64_MAX;  // since when each check has found its disk full
    uint64_t corrupt_since_us = UINT64_MAX;
    uint64_t wrong_clock_since_us = UINT64_MAX;  // by more than twice the permitted drift
    std::deque<uint64_t> probes_us;  // the last three successful readiness probes of its process
    bool has_failed_handover = false;
    uint64_t ready_us = 0;  // when its process last reported that it is ready; 0: it is not
    std::map<uint64_t, std::map<PlacementId, crdt::VnodeClock>> progress;  // its disk, by time
    bool has_handed_over = false;                                          // during its shutdown
    uint64_t excused_groups = 0;  // of a doomed disk: the commits whose loss is excused
    uint64_t wrong_clock_us = 0;  // when its clock was last seen wrong
    std::optional<SimRecordStore> old_records;  // the source of reverted records
    // The large values that had expired at the last check, and the process and epoch at that time.
    std::set<std::pair<std::string, Hlc>> expired_values;
    std::pair<uint32_t, uint64_t> expired_values_since;
  };
  // A lost or reverted record, of which the machine `witness` has a live copy.
  struct DamagedRecord {
    uint32_t machine = 0;
    uint32_t witness = 0;
    PlacementId placement;
    Family family = 0;
    std::string key;
    std::string value;  // empty if it is lost
    std::string witness_value;
    uint64_t time_us = 0;
    uint64_t latest_clock_ms = 0;  // a scrub that began by this time may have missed the damage
  };

  // `scenario` must outlive the state.
  WorldState(const Scenario& scenario, Chooser chooser, Trace::Sink sink, ScriptedStepHost& host);

  const Scenario& scenario_;
  Chooser chooser_;
  Trace trace_;
  Findings findings_;
  std::shared_ptr<const WorkloadKeyspace> keyspace_;
  Workload workload_;
  UserWorkload users_;
  UserOracle user_oracle_;
  DiskOracle disk_oracle_;
  ConfigurationOracle configuration_oracle_;
  const bool should_fail_canary_;  // this run fails on purpose; see Scenario::enable_canary
  ClientStats client_stats_;
  uint64_t now_us_ = 0;
  EventQueue queue_;
  Event last_event_;
  std::unique_ptr<LinkMatrix> links_;
  SimTcp tcp_;
  std::map<uint64_t, uint32_t> machines_by_process_;
  std::vector<Machine> machines_;
  std::unique_ptr<SimOperator> sim_operator_;
  std::unique_ptr<FaultInjector> faults_;
  FaultHistory fault_history_;
  // The keys with a lost or reverted record, and whether the other replicas must outvote it.
  std::map<StoredKey, bool> damaged_keys_;
  // Those whose replicas may stay different, because a scrub destroys no write.
  std::set<StoredKey> unresolved_keys_;
  std::array<uint64_t, kMarkCount> marks_{};
  std::vector<DamagedRecord> damaged_records_;
  bool has_trusted_scrub_ = false;
  HttpClients http_{findings_};
  SimTool scrub_tool_{trace_, now_us_};
  HostileClients hostile_clients_{scenario_.connections, users_, findings_};
  Inspection inspection_{users_, chooser_, findings_, trace_, now_us_};
  bool obeys_health_ = false;  // the operator restarts a node only if the health check allows it
  // When the latest health check that allowed a restart was sent, and when it returned.
  uint64_t safe_us_ = 0;
  uint64_t safe_reported_us_ = 0;
  std::string restart_obstacle_;  // according to the latest check that did not
  uint64_t next_progress_us_ = 0;
  uint64_t last_membership_change_us_ = 0;  // when a member or a disk was last added or removed
  AvailabilityProbe probe_;
  PermanentFaultInjector permanent_faults_;
  OpenLoopLoad open_loop_;
  RedisCallStats redis_calls_;
  RedisLoad redis_load_;
  JobQueueLoad job_queue_;
  Application application_;
  std::deque<ExternalInput> inputs_;
  std::vector<Incident> incidents_;
  uint64_t load_start_us_ = 0;
  BackupDrill backup_drill_;
  BucketChangeLoad bucket_changes_;
  SiteMonitor site_monitor_;
  ScriptedStepRunner scripted_steps_;
  FaultPointInjector fault_points_;
  const bool has_random_knobs_;
  uint64_t purge_limit_;  // see ErrorCauses
  std::unique_ptr<OracleDispatcher> oracles_;
  std::vector<SimClient> clients_;
  Pool<ClusterChangeReply> operator_replies_;
  Phase phase_ = Phase::kBootstrap;
  std::string wait_reason_;  // why the next phase has not started
  // The result of the last convergence check, and the hashes of the disks at that time. A failed
  // check is repeated only after a disk has changed.
  std::string divergence_reason_;
  std::vector<std::pair<uint64_t, uint64_t>> convergence_digests_;
  uint64_t max_settle_us_ = 0;              // the time limit of kRecover and kSettle
  uint64_t phase_since_us_ = 0;             // when the current phase began
  uint64_t bootstrap_faults_until_us_ = 0;  // the end of faults in the kBootstrap phase
  uint64_t last_call_id_ = 0;
  int64_t highest_lead_ms_ = INT64_MIN;  // the furthest a clock was ahead at a boot or crash
  uint64_t last_unsettled_us_ = 0;       // when the membership was last seen changing
  uint64_t last_unhealthy_us_ = 0;       // when some node was last seen down, stalled or cut off
  uint64_t false_suspicion_us_ = 0;      // when a node may last have been falsely suspected
  // When fault points dropped the latest responses of replicas, oldest first. Only a series of
  // such losses makes a request late.
  std::array<uint64_t, 3> ignored_responses_us_{};
  uint64_t preferred_remote_us_ = 0;  // when a node may last have preferred a remote replica
  // True once a fault point has made a read reserve memory for the largest possible response.
  bool has_forced_reservation_ = false;
  uint64_t wrong_time_until_us_ = 0;  // when the effects of wrong clocks end
  uint64_t last_lagging_us_ = 0;      // when a replica last had yet to catch up after a fault
  // When a fault last may have delayed the heartbeat that ends the report of a full disk.
  uint64_t stale_full_report_us_ = 0;
  uint64_t next_scrub_us_ = 0;
  uint64_t expiry_checked_us_ = 0;
  bool has_reportable_loss_ = false;  // a destroyed disk had the only copy of a write
  uint64_t disk_changed_us_ = 0;      // when a disk was last wiped or restored
  uint64_t fault_delays_end_us_ =
      0;                       // when the last message or operation delayed by a fault completes
  bool is_buffered_ = false;   // nodes acknowledge writes before fsync
  bool is_node_lost_ = false;  // unrecoverable disk corruption has ended the run
};

}  // namespace vordb::sim
