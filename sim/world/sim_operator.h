// A simulated cluster administrator. It adds, removes and replaces machines and swaps disks, step
// by step, and checks the cluster's responses to its requests.
//
// A disk or machine is lost only while the cluster is healthy and no membership change is in
// progress, so that two replicas are never lost at once. At least `min_serving` nodes (see
// Scenario) keep serving in each site, unless the whole site is removed. A request is retried until
// it has taken effect, regardless of crashes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/checkers/findings.h"
#include "sim/machine/node.h"
#include "sim/random/bound_ref.h"
#include "sim/random/chooser.h"
#include "sim/random/fault_kinds.h"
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
  virtual void schedule_boot(uint32_t machine, uint64_t delay_us) = 0;
  virtual void crash(uint32_t machine, SimDiskImage::CrashKind kind, const char* reason) = 0;
  // Replaces the disk of a stopped machine with `backup`, or with an empty one if that is null.
  // `loses_replica` is true if the cluster relied on the contents of the old disk.
  virtual void change_disk(uint32_t machine, const SimRecordStore* backup, bool loses_replica) = 0;
  // Reports that all machines of a site have been destroyed.
  virtual void record_site_loss() = 0;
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

  // Rebinds the references after the simulation has been copied (see BoundRef).
  void attach(Chooser& chooser, Findings& findings, OperatorHost& host) {
    chooser_.bind(chooser);
    findings_.bind(findings);
    host_.bind(host);
  }

  // Starts a change. Returns false if it is not safe now or no machine is available.
  bool begin(FaultKind kind);
  // Advances the changes in progress. Called several times per second.
  void poll();
  void on_response(uint32_t machine, const ClusterChangeReply& reply);
  void on_crash(uint32_t machine);

  MachineRole role(uint32_t machine) const { return machines_[machine].role; }
  // Returns false for a machine with a pending join command. Until the machine has joined, it forms
  // a separate cluster, so writes sent to it would not reach the cluster under test.
  bool accepts_clients(uint32_t machine) const;
  // Members, including those that are joining or leaving.
  std::vector<uint32_t> machines_in_service() const;
  // The machines with this role in the site of `machine`.
  std::vector<uint32_t> in_site(uint32_t machine, MachineRole role) const;
  // The addresses of the other members.
  std::vector<std::string> addresses_except(uint32_t machine) const;
  // Describes the changes in progress; empty if there are none.
  std::string describe_pending_changes() const;
  // Whether a forced recovery may have taken effect.
  bool has_forced() const { return has_forced_; }
  const OperatorStats& stats() const { return stats_; }

 private:
  struct Machine {
    MachineRole role = MachineRole::kSpare;
    std::optional<SimRecordStore> backup;
    bool is_restored = false;          // restored from `backup`, and not yet serving again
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
    uint64_t not_before_us = 0;
    bool accept_loss = false;  // force a removal even if writes may be lost
  };

  bool begin_join();
  bool begin_leave();
  void start_with_seeds(uint32_t machine, uint64_t delay_us);
  bool begin_site_removal(FaultKind kind);
  ClusterChange site_removal_request(const Job& job);
  bool is_site_removed(const Job& job) const;
  bool begin_removal(FaultKind kind);
  bool begin_disk_loss(FaultKind kind);
  bool begin_corruption();
  bool begin_address_change(FaultKind kind);
  uint64_t total_member_boot_count() const;
  bool begin_clone();
  void check_clones();
  void check_false_clone_detection();
  void poll_corruption(Job& job);
  ChoiceStream choice_stream(FaultKind kind) {
    return chooser_->stream(StreamKind::kOperator, uint32_t(kind));
  }
  uint32_t pick(FaultKind kind, const std::vector<uint32_t>& from) {
    return from[size_t(choice_stream(kind).below(Decision::kMachine, from.size()))];
  }
  std::vector<uint32_t> with_role(MachineRole role) const;
  // The serving machines whose site has a spare if `needs_spare`, and else more than `min_serving`.
  std::vector<uint32_t> dispensable_machines(bool needs_spare) const;
  // Serving machines, excluding those with a pending join command (see accepts_clients()).
  std::vector<uint32_t> members() const;
  void send_request(Job& job);
  bool is_done(const Job& job) const;
  void finish(const Job& job);
  bool is_member(const SimNode& observer, const SimNode& subject) const;

  const Scenario& scenario_;
  BoundRef<Chooser> chooser_;
  BoundRef<Findings> findings_;
  BoundRef<OperatorHost> host_;
  std::vector<Machine> machines_;
  std::vector<Job> jobs_;
  uint64_t last_request_ = 0;
  OperatorStats stats_;
  bool has_forced_ = false;
};

}  // namespace vordb::sim
