// References to a node's tuning constants (core/env/knobs.h), split by kind of actor so that adding
// a constant recompiles only that actor's code.
#pragma once

namespace vordb {

struct Knobs;
struct CoordinatorKnobs;
struct ShardKnobs;
struct MembershipKnobs;
struct VnodeKnobs;

extern const Knobs kDefaultKnobs;  // the production values

struct KnobRefs {
  // `knobs` must outlive this object.
  // NOLINTNEXTLINE(google-explicit-constructor): an Env is initialized directly with Knobs
  KnobRefs(const Knobs& knobs = kDefaultKnobs);

  const CoordinatorKnobs& coordinator;
  const ShardKnobs& shard;
  const MembershipKnobs& membership;
  const VnodeKnobs& vnode;
};

}  // namespace vordb
