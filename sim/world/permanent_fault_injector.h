// The phase of a run that tests availability under faults that never heal (I10). A majority of the
// nodes stays healthy and connected, and each other node may get a fault that lasts for the whole
// phase. Healthy nodes restart, one at a time. Faults that heal would hide an unbounded wait or a
// growing queue. See TigerBeetle's "Simulation Testing For Liveness" (2023).
//
// docs/testing/fault-model.md lists the requests that may fail although their quorum is healthy.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sim/checkers/call.h"
#include "sim/checkers/findings.h"
#include "sim/scenario/scenario.h"
#include "sim/world/fault_injector.h"

namespace vordb::sim {

class PermanentFaultInjector {
 public:
  // `scenario` must outlive the object.
  explicit PermanentFaultInjector(const Scenario& scenario) : scenario_(scenario) {}

  // Injects the faults. All members must be up, and no partition may be moving.
  void start(FaultHost& host, const ChoiceStream& choices, uint64_t now_us);
  // Restarts nodes and checks the property `queues_bounded`. Called several times per second.
  void tick(FaultHost& host, const ChoiceStream& choices, Findings& findings, uint64_t now_us);
  // Checks the property `quorum_available` for one response.
  void check_response(FaultHost& host, const Call& call, const ClientReply& reply,
                      uint64_t sent_at_us, Findings& findings) const;
  // Ends the phase. The caller repairs links and disks, and starts the dead nodes.
  void stop(FaultHost& host);

  bool is_dead(uint32_t machine) const {
    return is_active_ && nodes_[machine].fault == Fault::kDead;
  }
  // Returns the maximum error that a wrong clock can cause in the cluster time (the median clock),
  // or 0 if no clock is wrong.
  uint64_t clock_tolerance_ms() const { return clock_tolerance_ms_; }
  // Returns the time at which the phase began, or 0 before the phase.
  uint64_t started_us() const { return started_us_; }
  // Returns the time by which all delayed disk operations have finished, or 0 before the phase.
  uint64_t disks_drained_us() const { return disks_drained_us_; }

 private:
  enum class Fault : uint8_t { kDead, kStalledDisk, kSlowDisk, kBrokenLinks, kWrongClock, kNone };
  struct Node {
    NodeNumber number = 0;  // 0: the machine is not a member
    Fault fault = Fault::kNone;
    // Requests that involve the node are not checked if they were sent before this time.
    uint64_t exempt_until_us = 0;
    std::optional<size_t> operations_at_stall;  // disk queue length when the stall was noticed
  };

  void inject(uint32_t machine, FaultHost& host, const ChoiceStream& choices);
  void restart_one(FaultHost& host, const ChoiceStream& choices);
  void check_queues(const SimNode& machine, Findings& findings);
  uint64_t detection_us() const;  // the time within which peers must route around a fault
  const Node* find(NodeNumber number) const;
  bool has_healthy_quorum(std::span<const NodeNumber> members, size_t quorum,
                          uint64_t sent_at_us) const;
  bool must_succeed(const Call& call, const Configuration& configuration,
                    uint64_t sent_at_us) const;

  const Scenario& scenario_;
  std::vector<Node> nodes_;  // by machine
  std::string description_;
  bool is_active_ = false;
  uint64_t started_us_ = 0;
  uint64_t disks_drained_us_ = 0;
  uint64_t next_restart_us_ = 0;
  uint64_t clock_tolerance_ms_ = 0;
};

}  // namespace vordb::sim
