// Tests a vnode's state as of its last durable batch (commit group).
//
// A replica ID is {node, incarnation (disk), generation (start)}. The fence holds each node's
// latest ID, and earlier IDs are retired. Sealing a retired ID raises its base, the counter up to
// which the clock (the set of merged dots) has no gaps. Dots that only a seal has added are void.
// `unstripped_contexts` has the highest dots that stored entries still refer to.
#include "core/vnode/state/durable_state.h"

#include <doctest/doctest.h>

#include "core/vnode/state/commit_group.h"
#include "proto/storage.pb.h"

namespace durable_state_test {

using vordb::Configuration;
using vordb::Hlc;
using vordb::crdt::Dot;
using vordb::crdt::ReplicaId;
using vordb::vnode::CommitGroup;
using vordb::vnode::decode_status;
using vordb::vnode::DurableState;
using vordb::vnode::encode_status;
using vordb::vnode::ReplicaStatus;
using vordb::vnode::retired_contexts;
using vordb::vnode::sealed_counters;

namespace {

constexpr ReplicaId kSelf{1, 16, 1};
constexpr ReplicaId kRetired{2, 16, 1};

CommitGroup first_group() {
  CommitGroup group;
  group.status.emplace();
  group.status->fence.raise(kSelf);
  return group;
}

}  // namespace

TEST_CASE("durable state: reflects exactly the durable batches") {
  DurableState durable;
  CommitGroup group = first_group();
  group.dots = {{kSelf, 1}, {kSelf, 2}};
  group.highest_hlc = Hlc{50};
  durable.advance(group);
  CHECK(durable.has_batch);
  CHECK(durable.clock.base_of(kSelf) == 2);
  CHECK(durable.hlc == Hlc{50});
  CHECK(!durable.status.fence.latest(/*node=*/2));

  CommitGroup next;
  next.sealed_bases = {{kRetired, 7}};
  next.snapshot_clock.add({{3, 16, 1}, 1});
  next.unstripped_contexts.raise(kRetired, 9);
  next.highest_hlc = Hlc{40};
  durable.advance(next);
  CHECK(durable.clock.base_of(kRetired) == 7);
  CHECK(durable.clock.base_of({3, 16, 1}) == 1);
  CHECK(durable.unstripped_contexts.get(kRetired) == 9);
  CHECK(durable.hlc == Hlc{50});
  CHECK(durable.status.fence.latest(1));
}

TEST_CASE("durable state: reports the contexts of retired replicas and the sealed counters") {
  Configuration configuration;
  configuration.members.resize(2);
  configuration.members[0].node = 1;
  configuration.members[1].node = 2;
  DurableState durable;
  CommitGroup group = first_group();
  group.unstripped_contexts.raise(kRetired, 9);
  durable.advance(group);
  CHECK(retired_contexts(durable, configuration).empty());
  CommitGroup fencing;
  fencing.status = durable.status;
  fencing.status->fence.raise({2, 17, 1});  // retires kRetired
  fencing.unstripped_contexts.raise(kRetired, 9);
  durable.advance(fencing);
  CHECK(retired_contexts(durable, configuration).get(kRetired) == 9);
  CHECK(sealed_counters(durable).empty());
  CommitGroup sealing;
  sealing.status = durable.status;
  sealing.status->seals.add({kRetired, 0, {}});  // none of its dots had arrived
  sealing.sealed_bases = {{kRetired, 9}};
  durable.advance(sealing);
  CHECK(durable.unstripped_contexts.empty());
  CHECK(retired_contexts(durable, configuration).empty());
  CHECK(sealed_counters(durable).get(kRetired) == 9);
  CHECK(durable.clock_without_voids().base_of(kRetired) == 0);
}

TEST_CASE("replica status: round-trips through the state record") {
  ReplicaStatus status;
  status.fence.raise(kSelf);
  status.fence.raise({2, 17, 3});
  status.seals.add({kRetired, 4, {{6, 6}, {9, 9}}});  // dots 1 to 4, 6 and 9
  status.seals.set_sealed_below({2, 17, 3});
  status.is_activated = true;
  vordb::pb::VnodeState record;
  encode_status(status, &record);
  CHECK(decode_status(record) == status);
}

}  // namespace durable_state_test
