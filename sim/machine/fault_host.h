// The services that the simulation provides to fault injection and to workloads.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/checkers/call.h"
#include "sim/machine/event_queue.h"
#include "sim/machine/node.h"
#include "sim/random/fault_kinds.h"

namespace vordb::sim {

class FaultHost {
 public:
  virtual ~FaultHost() = default;
  // The machines that faults may target: members, and machines that are joining.
  virtual std::vector<uint32_t> machines_in_service() const = 0;
  // False while the machine is waiting to join, because a node with data or buckets cannot join.
  virtual bool accepts_clients(uint32_t machine) const = 0;
  // Whether a user's client can connect, which it also can while the node hands over its homes.
  virtual bool is_listening(uint32_t machine, Protocol protocol) const = 0;
  // Schedules an event of a client that is not a native one.
  virtual void schedule_wakeup(uint32_t client, uint64_t delay_us) = 0;
  virtual SimNode& machine(uint32_t index) = 0;
  virtual LinkMatrix& links() = 0;
  virtual ClockBounds clock_bounds() const = 0;
  virtual SimTcp& tcp() = 0;
  virtual Trace& trace() = 0;
  // Whether hostile clients have just had all connections or buffer memory of a node.
  virtual bool is_flooded() const = 0;
  // Schedules the start of a fault, or its end if `is_end` is set.
  virtual void schedule_fault(FaultKind kind, uint32_t machine, uint64_t delay_us, bool is_end) = 0;
  virtual void crash(uint32_t machine, SimDiskImage::CrashKind kind, const char* reason) = 0;
  virtual void schedule_boot(uint32_t machine, uint64_t delay_us) = 0;
  // Closes the connections of a node, which then reopens them one by one.
  virtual void reset_connections(uint32_t machine) = 0;
  // Shuts the node down as SIGTERM does, and starts it again.
  virtual void restart(uint32_t machine) = 0;
  // False while a careful operator would wait for an earlier change to complete.
  virtual bool allows_planned_change(FaultKind kind) const = 0;
  // Starts a fault that affects a disk, the membership or addresses. Returns false if the fault
  // cannot be injected now.
  virtual bool change_membership(FaultKind kind) = 0;
  // Writes the fault to the trace. `duration_us` is 0 if it is instantaneous or of unknown length.
  virtual void trace_fault(FaultKind kind, const std::string& text, uint64_t duration_us) = 0;
};

}  // namespace vordb::sim
