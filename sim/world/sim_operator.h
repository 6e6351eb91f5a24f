// A simulated cluster administrator. It adds, removes and replaces machines and swaps disks, checks
// the cluster's responses, and follows the runbooks after a loss. A request is retried until it has
// taken effect, regardless of crashes.
//
// These changes overlap with each other and with all other faults (fault_budget.h). At least one
// member keeps an intact disk, and each site keeps `min_serving` machines (see Scenario), unless
// the whole site is removed.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/checkers/findings.h"
#include "sim/machine/node.h"
#include "sim/random/chooser.h"
#include "sim/random/fault_kinds.h"
#include "sim/scenario/fault_budget.h"
#include "sim/scenario/scenario.h"

namespace vordb {
struct ClusterChangeReply;
}

namespace vordb::sim {

// The role of a machine in the simulated cluster.
enum class MachineRole : uint8_t {
  kSpare,    // off, with an empty disk
  kServing,  // a member, or joining
  kLeaving,  // a leave was requested and is not complete
  kDead,     // permanently down, but still a member
  kClone,    // runs on a clone of a serving machine's disk, and must not serve
};

std::string machine_name(uint32_t machine);  // such as "n3"

// The services that the simulation provides to the operator.
class OperatorHost {
 public:
  virtual ~OperatorHost() = default;
  virtual SimNode& machine(uint32_t index) = 0;
  virtual const uint64_t& now_us() const = 0;
  // True if all members are up and agree on the configuration, and no partition is moving.
  virtual bool is_settled() const = 0;
  // True while a network fault, pause or disk stall is active.
  virtual bool has_active_fault() const = 0;
  virtual bool is_wan_congested() const = 0;
  virtual FaultHistory& fault_history() = 0;
  virtual void schedule_boot(uint32_t machine, uint64_t delay_us) = 0;
  virtual void crash(uint32_t machine, SimDiskImage::CrashKind kind, const char* reason) = 0;
  // Cuts the machines off from all others for a while, as part of the fault `kind`.
  virtual void cut_off(FaultKind kind, const std::vector<uint32_t>& machines) = 0;
  // Reports that the contents of these disks are about to be lost.
  virtual void record_disk_loss(const std::vector<uint32_t>& machines) = 0;
  // Replaces the disk of a stopped machine with `backup`, or with an empty one if that is null.
  virtual void change_disk(uint32_t machine, const SimRecordStore* backup) = 0;
  // Marks the machine's disk as corrupt, or as repaired.
  virtual void set_disk_corrupt(uint32_t machine, bool corrupt) = 0;
  virtual void trace_operator(const std::string& text) = 0;
};

struct OperatorStats {
  uint64_t requests = 0;
  uint64_t completed = 0;
  uint64_t rejected = 0;  // error responses
  uint64_t unknown = 0;   // the process ended before it responded
};

class SimOperator {
 public:
  SimOperator(const Scenario& scenario, Chooser& chooser, Findings& findings, OperatorHost& host);

  // Starts a change. Returns false if no machine is available for it.
  // A join, leave or removal can be given its `target`.
  bool begin(FaultKind kind, std::optional<uint32_t> target = std::nullopt);
  // Advances the changes in progress. Called several times per second.
  void poll();
  void on_response(uint32_t machine, const ClusterChangeReply& reply);
  // Call before the process ends.
  void on_crash(uint32_t machine);
  // Restarts the machines with empty disks.
  void wipe(const std::vector<uint32_t>& machines);

  MachineRole role(uint32_t machine) const { return machines_[machine].role; }
  // Returns false for a machine with a pending join command. Until the machine has joined, it forms
  // a separate cluster, so writes sent to it would not reach the cluster under test.
  bool accepts_clients(uint32_t machine) const;
  // Members, including those that are joining or leaving.
  std::vector<uint32_t> machines_in_service() const;
  // The machines with this role in the site of `machine`.
  std::vector<uint32_t> in_site(uint32_t machine, MachineRole role) const;
  // The configuration on the machine's disk; null if it has none.
  const Configuration* configuration_of(uint32_t machine) const {
    return machines_[machine].configuration.get();
  }
  bool is_restored(uint32_t machine) const { return machines_[machine].is_restored; }
  // Whether the disk is restored or corrupt, so that the machine will discard its contents.
  bool has_doomed_disk(uint32_t machine) const;
  bool has_jobs() const { return !jobs_.empty(); }
  bool has_clone() const { return !with_role(MachineRole::kClone).empty(); }
  // Describes the changes in progress; empty if there are none.
  std::string describe_pending_changes() const;
  const OperatorStats& stats() const { return stats_; }
  // Whether a serving member with an intact disk would remain without these machines.
  bool can_lose(const std::vector<uint32_t>& machines) const;

 private:
  struct Backup {
    SimRecordStore records;
    std::shared_ptr<const Configuration> configuration;
    uint64_t superseded_us = 0;  // for how long the peers have seen a later state of the disk
    // The members that must detect a restore (C24), with the start IDs of their processes.
    std::map<uint32_t, uint32_t> witnesses = {};
  };
  struct Machine {
    MachineRole role = MachineRole::kSpare;
    std::shared_ptr<const Configuration> configuration;
    NodeNumber number = 0;  // its member number in `configuration`
    std::optional<Backup> backup;
    bool is_restored = false;          // it runs on a stale disk, or has joined nodes that do
    uint64_t excluded_us = 0;          // the fault-free time for which it has not been a member
    uint64_t clone_until_us = 0;       // kClone only: when the clone is shut down
    uint64_t boot_count_at_clone = 0;  // total_member_boot_count() when the clone was made
  };
  // One change in progress. Each step is an admin request that is retried until it succeeds.
  struct Job {
    FaultKind kind;
    uint32_t target_machine;
    uint32_t step = 0;
    uint32_t contact_machine = 0;  // the machine that receives the request
    uint64_t request_id = 0;       // the ID of the request in flight; 0: none
    uint64_t request_epoch = 0;    // the latest epoch when that request was sent
    uint64_t not_before_us = 0;
    uint32_t rejections = 0;  // the operator accepts a loss once it has been warned
    NodeNumber target_number = 0;
    bool has_left = false;  // only the shutdown of the machine remains
  };

  std::vector<uint32_t> pick_victims(FaultKind kind, const std::vector<uint32_t>& from);
  // These three choose one of `candidates`.
  bool begin_join(const std::vector<uint32_t>& candidates);
  bool begin_leave(const std::vector<uint32_t>& candidates);
  bool begin_removal(FaultKind kind, const std::vector<uint32_t>& candidates);
  bool begin_site_removal(FaultKind kind, std::optional<uint32_t> wanted);
  bool begin_wipe();
  bool begin_restore();
  bool begin_corruption();
  void await_rebuild(uint32_t machine);
  bool begin_address_change(FaultKind kind);
  bool begin_clone();
  void request_plan(FaultKind kind, uint32_t machine, bool is_settled);
  void check_plan();
  void add_job(FaultKind kind, uint32_t machine);
  void cancel_jobs(uint32_t machine);
  void destroy(const std::vector<uint32_t>& machines, const char* reason);
  void erase_disk(uint32_t machine);
  void start_with_seeds(uint32_t machine, uint64_t delay_us);

  void observe(uint32_t machine);
  void observe_backups(uint64_t quiet_us);
  void recover_excluded_machines(uint64_t quiet_us);
  void remove_absent_members();
  bool needs_forced_recovery() const;
  void preview_forced_recovery(const std::vector<std::string>& survivors);
  void force_recovery();
  uint64_t total_member_boot_count() const;
  void check_clones(bool is_quiet);
  bool is_still_needed(const Job& job) const;
  bool lacks_handoff_quorum(uint32_t machine) const;
  void poll_corruption(Job& job);
  void send_request(Job& job);
  void send(Job& job, ClusterChange change);
  bool is_done(const Job& job) const;
  void finish(const Job& job);

  ChoiceStream choice_stream(FaultKind kind) {
    return chooser_.stream(StreamKind::kOperator, uint32_t(kind));
  }
  uint32_t pick(FaultKind kind, const std::vector<uint32_t>& from) {
    return from[size_t(choice_stream(kind).below(Decision::kMachine, from.size()))];
  }
  std::vector<uint32_t> with_role(MachineRole role) const;
  // The serving machines whose site has a spare if `needs_spare`, and else more than `min_serving`.
  std::vector<uint32_t> dispensable_machines(bool needs_spare) const;
  // The latest configuration on a disk that was not restored; null if there is none.
  const Configuration* latest_configuration() const;
  // The machines whose disks belong to members of that configuration, and were not restored.
  std::vector<uint32_t> members() const;
  std::vector<std::string> addresses_except(uint32_t machine) const;

  const Scenario& scenario_;
  Chooser& chooser_;
  Findings& findings_;
  OperatorHost& host_;
  std::vector<Machine> machines_;
  std::vector<Job> jobs_;
  Job force_{FaultKind::kLoseSite, 0};
  std::map<uint64_t, Job> cancelled_jobs_;  // by the ID of their request in flight
  uint64_t changes_begun_ = 0;
  // The plan of the latest change, and `changes_begun_` at its start; 0 if it overlapped another.
  PlanInfo plan_;
  std::shared_ptr<const Configuration> planned_configuration_;
  uint64_t planned_change_ = 0;
  uint64_t last_request_ = 0;
  uint64_t last_poll_us_ = 0;
  bool has_lost_disk_ = false;
  OperatorStats stats_;
};

}  // namespace vordb::sim
