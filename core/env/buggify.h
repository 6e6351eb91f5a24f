// Fault points: places in the node's logic where the simulator can force rare but legal behavior,
// such as a cache miss, a page of one record, a duplicated or dropped message, or postponed work.
// Each simulation run enables some of them, which exposes code that depends on the common case.
// They never fire in production.
//
// The technique and the name "buggify" come from FoundationDB.
#pragma once

#include <cstdint>

namespace vordb {

// Each kind of actor defines its fault points in its own header, such as
// core/env/vnode_fault_points.h, so that adding one recompiles only that actor's code.
enum class VnodeFaultPoint : uint8_t;
enum class ShardFaultPoint : uint8_t;
enum class CoordinatorFaultPoint : uint8_t;
enum class MembershipFaultPoint : uint8_t;
enum class Mark : uint8_t;  // core/env/marks.h

// A fault point of any kind of actor.
struct FaultPoint {
  enum class Kind : uint8_t { kVnode, kShard, kCoordinator, kMembership };

  // NOLINTBEGIN(google-explicit-constructor): callers pass the enum of their own actor
  constexpr FaultPoint(VnodeFaultPoint fault_point)
      : kind(Kind::kVnode), index(uint8_t(fault_point)) {}
  constexpr FaultPoint(ShardFaultPoint fault_point)
      : kind(Kind::kShard), index(uint8_t(fault_point)) {}
  constexpr FaultPoint(CoordinatorFaultPoint fault_point)
      : kind(Kind::kCoordinator), index(uint8_t(fault_point)) {}
  constexpr FaultPoint(MembershipFaultPoint fault_point)
      : kind(Kind::kMembership), index(uint8_t(fault_point)) {}
  // NOLINTEND(google-explicit-constructor)
  bool operator==(const FaultPoint&) const = default;

  Kind kind;
  uint8_t index;
};

class Buggify {
 public:
  virtual ~Buggify() = default;
  // Returns whether the fault point fires this time.
  virtual bool should_fire(FaultPoint fault_point) = 0;
  virtual void record_mark(Mark) {}
};

}  // namespace vordb
