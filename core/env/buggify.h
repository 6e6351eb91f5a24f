// Fault points ("sites"): places in the node's logic where the simulator can force rare but legal
// behavior, such as a cache miss, a page of one record, a duplicated or dropped message, or
// postponed work. Each simulation run enables some of them, which exposes code that depends on the
// common case. They never fire in production.
//
// The technique and the name "buggify" come from FoundationDB.
#pragma once

#include <cstdint>

namespace vordb {

// Each kind of actor defines its fault points in its own header, such as core/env/vnode_sites.h, so
// that adding one recompiles only that actor's code.
enum class VnodeSite : uint8_t;
enum class ShardSite : uint8_t;
enum class CoordinatorSite : uint8_t;
enum class MembershipSite : uint8_t;

// A fault point of any kind of actor.
struct Site {
  enum class Of : uint8_t { kVnode, kShard, kCoordinator, kMembership };

  constexpr Site(VnodeSite site) : of(Of::kVnode), place(uint8_t(site)) {}
  constexpr Site(ShardSite site) : of(Of::kShard), place(uint8_t(site)) {}
  constexpr Site(CoordinatorSite site) : of(Of::kCoordinator), place(uint8_t(site)) {}
  constexpr Site(MembershipSite site) : of(Of::kMembership), place(uint8_t(site)) {}
  bool operator==(const Site&) const = default;

  Of of;
  uint8_t place;
};

class Buggify {
 public:
  virtual ~Buggify() = default;
  // Returns whether the fault point fires this time.
  virtual bool strikes(Site site) = 0;
};

}  // namespace vordb
