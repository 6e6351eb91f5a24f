// Fault points: places in the node's logic where the simulator can force rare but legal behavior,
// such as a cache miss, a page of one record, a duplicated or dropped message, or postponed work.
// Each simulation run enables some of them, which exposes code that depends on the common case.
// They never fire in production.
//
// The technique and the name "buggify" come from FoundationDB.
#pragma once

#include <cstdint>

namespace vordb {

// Each kind of actor defines its fault points in its own header, such as core/env/vnode_fault_points.h, so
// that adding one recompiles only that actor's code.
enum class VnodeSite : uint8_t;
enum class ShardSite : uint8_t;
enum class CoordinatorSite : uint8_t;
enum class MembershipSite : uint8_t;

// A fault point of any kind of actor.
struct Site {
  enum class Kind : uint8_t { kVnode, kShard, kCoordinator, kMembership };

  // NOLINTBEGIN(google-explicit-constructor): callers pass the enum of their own actor
  constexpr Site(VnodeSite site) : kind(Kind::kVnode), index(uint8_t(site)) {}
  constexpr Site(ShardSite site) : kind(Kind::kShard), index(uint8_t(site)) {}
  constexpr Site(CoordinatorSite site) : kind(Kind::kCoordinator), index(uint8_t(site)) {}
  constexpr Site(MembershipSite site) : kind(Kind::kMembership), index(uint8_t(site)) {}
  // NOLINTEND(google-explicit-constructor)
  bool operator==(const Site&) const = default;

  Kind kind;
  uint8_t index;
};

class Buggify {
 public:
  virtual ~Buggify() = default;
  // Returns whether the fault point fires this time.
  virtual bool should_fire(Site site) = 0;
};

}  // namespace vordb
