// A scenario defines the nodes, clients and faults of a simulation run. It is parsed from a JSON
// file such as those in scenarios/. Schema violations (scenario_schema.h) and inconsistent settings
// are errors that include a JSON pointer, such as "/faults/crash_every_ms".
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "core/api/node_options.h"
#include "core/base/fields.h"
#include "sim/checkers/findings.h"
#include "sim/machine/connection_plan.h"
#include "sim/machine/cpu_cost.h"
#include "sim/machine/link_matrix.h"
#include "sim/machine/sim_clock.h"
#include "sim/random/fault_kinds.h"
#include "sim/scenario/external_input.h"
#include "sim/scenario/scripted_step.h"
#include "sim/workload/workload.h"

namespace vordb::sim {

// The settings of the fixed-rate write load (sim/workload/loads/open_loop_load.h).
struct OpenLoopPlan {
  // The disturbance from which the cluster must recover.
  enum class Trigger : uint8_t { kPause, kSpike, kOutage };
  static constexpr const char* kTriggerNames[] = {"pause", "spike", "outage"};
  static constexpr uint64_t kWarmUpMs = 3'000;  // before the trigger

  uint64_t rate = 0;  // writes per second; 0: no open-loop load
  uint32_t connections = 64;
  uint32_t hot_key_per_million = 0;  // fraction of writes that go to the first key
  std::vector<Trigger> triggers;
  uint64_t trigger_ms = 3'000;   // duration of a spike or an outage
  uint64_t spike_factor = 5;     // the rate during a spike, as a multiple of `rate`
  uint64_t recovery_ms = 3'000;  // time allowed for recovery after the trigger ends
  VORDB_FIELDS(OpenLoopPlan, rate, connections, hot_key_per_million, triggers, trigger_ms,
               spike_factor, recovery_ms)
};

// The settings of the Redis clients (sim/workload/loads/redis_load.h).
struct RedisPlan {
  uint32_t clients = 0;
  uint32_t activity_per_million = 500'000;  // the chance that an idle client acts, every 5 ms
  uint32_t large_key_per_million = 0;
  uint32_t job_workers = 0;           // see job_queue_load.h
  uint32_t site = 0;                  // serves all commands whose replies depend on their order
  uint64_t flush_every_ms = 2'000;    // 0: never
  std::vector<std::string> commands;  // the data commands to send; empty: all
  VORDB_FIELDS(RedisPlan, clients, activity_per_million, large_key_per_million, job_workers, site,
               flush_every_ms, commands)
};

// The sites of a scenario. Machine m is in site m % names.size().
struct SitePlan {
  std::vector<std::string> names;
  std::vector<WanLink> links;         // a square matrix, indexed by source and target
  bool are_zones = false;             // the nodes get the name as their `zone`, and form one site
  uint64_t throttled_kbit_per_s = 0;  // of the first site's links during the load; 0: unchanged
  VORDB_FIELDS(SitePlan, names, links, are_zones, throttled_kbit_per_s)
};

struct Scenario {
  // Whether nodes acknowledge writes after fsync or before it. With kEither, each run chooses.
  enum class Durability : uint8_t { kFsync, kBuffered, kEither };
  // kJoin: node 0 bootstraps the cluster and the others join. kMembers, kSeeds: all nodes bootstrap
  // it together, under faults, from a shared list of initial members or of seed nodes.
  enum class Bootstrap : uint8_t { kJoin, kMembers, kSeeds };

  std::string text;  // the source JSON, with overrides applied
  std::string name;
  uint64_t seed = 1;                 // default seed of a run
  uint64_t duration_ms = 10'000;     // length of the phase with faults and load
  uint64_t permanent_faults_ms = 0;  // length of the phase with permanent faults, or 0 to skip it
  uint64_t settle_ms = 2'000;        // fault-free time before the final read of all keys
  uint64_t converge_ms = 60'000;     // time limit for all replicas to converge
  uint64_t start_time_ms = NodeTime::kDefaultStartMs;  // Unix time
  NodeOptions node;
  uint64_t disk_capacity_bytes = 0;  // 0: unlimited
  struct ClusterPlan {
    uint32_t count = 1;        // nodes that form the cluster before the load begins
    uint32_t spare_count = 0;  // additional nodes that may join during the load
    uint32_t min_serving = 1;  // membership changes keep at least this many nodes per site
    uint32_t zones = 0;        // number of zones, assigned to nodes round-robin; may be 0
    Bootstrap bootstrap = Bootstrap::kJoin;
    VORDB_FIELDS(ClusterPlan, count, spare_count, min_serving, zones, bootstrap)
  } nodes;
  SitePlan sites;
  Durability durability = Durability::kFsync;
  WorkloadPlan workload;
  OpenLoopPlan open_loop;
  RedisPlan redis;
  uint32_t backup_keys = 0;  // that an operator dumps and loads (sim/world/backup_drill.h)
  ConnectionPlan connections;
  CpuCost cost;
  FaultPlan faults;
  std::vector<ScriptedStep> timeline;
  // Set for a served run, whose load phase lasts until an input stops it. Not part of `text`.
  std::optional<std::vector<ExternalInput>> inputs;
  bool enable_canary = false;  // fails one run in 100 on purpose, to test failure reporting

  // Coverage thresholds. A run or swarm (batch of runs) that misses one is reported as
  // UNDER-TESTED.
  struct CoverageThresholds {
    uint64_t acknowledged_mutations = 1;  // ClientStats::load_writes per run
    uint64_t crashes = 0;                 // average over the runs of a swarm that enable crashes
    // Properties that must be checked non-vacuously at least once in a swarm.
    std::vector<Property> required_properties;
    uint64_t full_run_ms = 10'000;
    VORDB_FIELDS(CoverageThresholds, acknowledged_mutations, crashes, required_properties,
                 full_run_ms)
  } minimum;

  uint32_t machine_count() const { return nodes.count + nodes.spare_count; }
  VORDB_FIELDS(Scenario, text, name, seed, duration_ms, permanent_faults_ms, settle_ms, converge_ms,
               start_time_ms, node, disk_capacity_bytes, nodes, sites, durability, workload,
               open_loop, redis, backup_keys, connections, cost, faults, timeline, inputs,
               enable_canary, minimum)
};

// Whether a bucket or the Redis clients depend on the site, so that it is never removed.
bool is_site_required(const Scenario& scenario, uint32_t site);

// Whether clients other than those of the timeline and of a served run send requests.
bool has_random_clients(const Scenario& scenario);

// Whether the fault can occur, at random or through a step.
bool may_inject(const Scenario& scenario, FaultKind kind);

// Returns a text such as "needs several nodes", or null if the cluster can have this fault.
const char* why_fault_impossible(const Scenario& scenario, FaultKind kind);

// Whether nothing fails in the scenario: its nodes at most restart, upgrade, join and leave.
bool has_only_planned_changes(const Scenario& scenario);

// The longest round trip between two nodes; 0 within a local network.
uint64_t round_trip_us(const Scenario& scenario);

// The time within which the nodes notice that a fault has ended, and its last requests fail.
uint64_t recovery_time_us(const Scenario& scenario);

// Parses and validates a scenario. Each override is a JSON pointer and the value to set there, such
// as {"/duration_ms", "2000"}. Returns InvalidArgument for the first error.
absl::StatusOr<Scenario> parse_scenario(
    std::string_view text, const std::vector<std::pair<std::string, std::string>>& overrides = {});

// The names of the files in scenarios/, without ".json". A test checks that the list is complete.
const std::vector<std::string>& registered_scenarios();

}  // namespace vordb::sim
