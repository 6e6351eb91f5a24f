// An owner that hands off a partition keeps its data until every current owner has confirmed that
// it has that data too, however long this takes and even across crashes.
#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <string>

#include "core/cluster/config/configuration.h"
#include "core/crdt/dot.h"
#include "core/storage/record_keys.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"

namespace shard_handoff_test {

using namespace vordb;
using vordb::sim::ClusterHarness;
using Kind = ClientReply::Kind;

namespace {

constexpr int kKeys = 40;

ClientRequest make_request(Operation operation, int key) {
  ClientRequest request;
  request.operation = operation;
  request.key = "k" + std::to_string(key);
  request.value = "v";
  return request;
}

uint64_t draining(ClusterHarness& harness, size_t node) {
  uint64_t count = 0;
  for (uint16_t shard = 0; shard < ClusterHarness::kShards; ++shard)
    count += harness.shard(node, shard).stats(0).draining_vnodes;
  return count;
}

// Returns the generation of each of the node's vnodes, by partition; 0 for a dropped vnode.
std::map<uint16_t, uint64_t> generations(ClusterHarness& harness, size_t node) {
  std::map<uint16_t, uint64_t> found;
  for (uint16_t partition = 0; partition < 8; ++partition) {
    const PlacementId id{3, partition};
    const ReadResult rows = harness.disk(node).read_at_start(vnode::stored_vnode_request(id));
    vnode::StoredVnode stored;
    REQUIRE(vnode::decode_stored_vnode(id, rows.records, &stored).ok());
    if (stored.exists)
      found[partition] = stored.record.dropped() ? 0 : stored.record.self().generation();
  }
  return found;
}

// Three nodes, of which the first accepts W=1 writes that are never replicated.
struct Unreplicated {
  Unreplicated() {
    for (int i = 0; i < 3; ++i) harness.add_node();
    harness.run_for(20'000);
    REQUIRE(harness.shard(0).configuration()->members.size() == 3);
    harness.drop_data_from(0);
    for (int key = 0; key < kKeys; ++key) {
      const ClientReply* put = harness.execute(0, make_request(Operation::kPut, key));
      REQUIRE(put != nullptr);
      REQUIRE(put->kind == Kind::kOk);
    }
  }

  int readable_via(size_t node) {
    int known = 0;
    for (int key = 0; key < kKeys; ++key) {
      const ClientReply* read = harness.execute(node, make_request(Operation::kGet, key));
      known += read != nullptr && read->kind == Kind::kValue;
    }
    return known;
  }

  ClusterHarness harness;
};

// A fourth node then joins and takes over some partitions, with only the data of the other two.
struct Handoff : Unreplicated {
  Handoff() {
    harness.add_node();
    harness.run_for(30'000);
    REQUIRE(harness.shard(0).configuration()->members.size() == 4);
  }
};

// Corrupts one entry and returns the number of entries in its partition.
int corrupt_one_entry(ClusterHarness& harness, size_t node) {
  constexpr size_t kPlacementBytes = 3;
  std::string partition;
  int entries = 0;
  for (auto& [key, value] : harness.disk(node).records()) {
    const bool is_entry =
        key.first != kMetaFamily && key.second[kPlacementBytes] == char(vnode::Table::kEntries);
    if (!is_entry) continue;
    if (partition.empty()) {
      partition = key.second.substr(0, kPlacementBytes);
      value[value.size() / 2] = char(value[value.size() / 2] ^ 0x10);
    }
    entries += key.second.starts_with(partition);
  }
  return entries;
}

MemberStatus status_of(ClusterHarness& harness, NodeNumber node) {
  const Member* member = harness.shard(1).configuration()->member(node);
  return member ? member->status : MemberStatus::kRemoved;
}

}  // namespace

TEST_CASE("handoff: the old owner drops unreplicated data only once the new owners have it") {
  for (const bool crashes : {false, true}) {
    CAPTURE(crashes);
    Handoff handoff;
    ClusterHarness& harness = handoff.harness;
    CHECK(draining(harness, 0) > 0);
    CHECK(handoff.readable_via(3) < kKeys);
    if (crashes) {
      REQUIRE(harness.restart(0).ok());
      harness.run_for(5'000);
      CHECK(draining(harness, 0) > 0);
    }
    harness.drop_filter = nullptr;
    harness.run_for(10'000);
    CHECK(draining(harness, 0) == 0);
    for (size_t node = 0; node < harness.nodes(); ++node)
      CHECK(handoff.readable_via(node) == kKeys);
  }
}

// An incomplete owner's entries may depend on data that it lacks, so no peer accepts them before it
// has the rest. With a rate limit, time also passes between the parts of a snapshot.
TEST_CASE("handoff: an owner that was never complete hands off the writes that only it received") {
  ClusterHarness harness;
  SUBCASE("without a rate limit") { harness.options.handoff_bytes_per_s = 0; }
  SUBCASE("with a rate limit") { harness.options.handoff_bytes_per_s = 10'000; }
  for (int i = 0; i < 3; ++i) harness.add_node();
  harness.run_for(20'000);
  for (int key = 0; key < kKeys; ++key) harness.execute(0, make_request(Operation::kPut, key));
  harness.run_for(5'000);
  harness.drop_filter = [](const pb::PeerMessage& message) {
    return message.has_delta() || message.has_gossip() || message.has_push() ||
           message.has_snapshot_part();
  };
  harness.add_node();
  harness.run_for(40'000);  // the other owners suffice for the cutover
  for (int key = kKeys; key < 2 * kKeys; ++key) {
    const ClientReply* put = harness.execute(3, make_request(Operation::kPut, key));
    REQUIRE(put != nullptr);
    REQUIRE(put->kind == Kind::kOk);
  }
  ClusterChange leave;
  leave.kind = ClusterChange::Kind::kLeave;
  leave.request = 1;
  harness.change_cluster(3, leave);
  harness.run_for(20'000);
  CHECK(draining(harness, 3) > 0);
  harness.drop_filter = nullptr;
  harness.run_for(20'000);
  CHECK(draining(harness, 3) == 0);
  CHECK_FALSE(harness.shard(0).configuration()->is_member(4));
  for (int key = 0; key < 2 * kKeys; ++key) {
    const ClientReply* read = harness.execute(0, make_request(Operation::kGet, key));
    REQUIRE(read != nullptr);
    CHECK(read->kind == Kind::kValue);
  }
}

// Otherwise the snapshot sender would keep the snapshot open for 30 s, in case a part is requested
// again.
TEST_CASE("handoff: an old owner finishes as soon as the new owner reports that it is complete") {
  ClusterHarness harness;
  for (int i = 0; i < 3; ++i) harness.add_node();
  harness.run_for(20'000);
  for (int key = 0; key < kKeys; ++key) harness.execute(0, make_request(Operation::kPut, key));
  harness.run_for(5'000);
  harness.add_node();
  bool handoff_started = false;
  const auto left = [&] {
    uint64_t count = 0;
    for (const Partition& p : harness.shard(0).configuration()->partitions)
      count += p.draining_owners.size() + (p.sites[0].move_epoch != 0);
    handoff_started = handoff_started || count > 0;
    return count;
  };
  uint64_t waited_ms = 0;
  for (; waited_ms < 10'000 && (left() > 0 || !handoff_started); waited_ms += 100)
    harness.run_for(100);
  CHECK(handoff_started);
  CHECK(waited_ms < 10'000);
}

// All within one process start, so only the creation count orders the two generations.
TEST_CASE("handoff: a partition that returns to a node starts a higher generation") {
  ClusterHarness harness;
  for (int i = 0; i < 3; ++i) harness.add_node();
  harness.run_for(20'000);
  for (int key = 0; key < kKeys; ++key) harness.execute(0, make_request(Operation::kPut, key));
  const auto before = generations(harness, 0);
  REQUIRE(before.size() == 8);
  harness.add_node();
  harness.run_for(60'000);
  const auto between = generations(harness, 0);
  ClusterChange leave;
  leave.kind = ClusterChange::Kind::kLeave;
  leave.request = 1;
  leave.node = "n4";
  harness.change_cluster(0, leave);
  harness.run_for(60'000);
  int returned = 0;
  for (const auto& [partition, generation] : generations(harness, 0)) {
    CHECK(generation >= before.at(partition));
    if (between.at(partition) != 0) continue;
    ++returned;
    CHECK(generation > before.at(partition));
    CHECK(crdt::boot_of(generation) == crdt::boot_of(before.at(partition)));
  }
  CHECK(returned > 0);
}

// Enough owners of both the old and the new set must have the write. Those that do not execute it
// acknowledge it unprompted, without waiting for a request from the coordinator.
TEST_CASE("handoff: a W=1 write completes without delay while partitions move") {
  ClusterHarness harness;
  for (int i = 0; i < 3; ++i) harness.add_node();
  harness.run_for(20'000);
  for (int key = 0; key < kKeys; ++key) harness.execute(0, make_request(Operation::kPut, key));
  harness.run_for(20'000);  // the dot logs are truncated, so data moves in snapshots
  harness.options.handoff_bytes_per_s = 200;
  harness.add_node();
  const auto moving = [&] {
    const auto& partitions = harness.shard(0).configuration()->partitions;
    return std::count_if(partitions.begin(), partitions.end(),
                         [](const Partition& p) { return p.sites[0].move_epoch != 0; });
  };
  for (int waited_ms = 0; waited_ms < 5'000 && moving() == 0; waited_ms += 100)
    harness.run_for(100);
  REQUIRE(moving() > 0);
  int completed = 0;
  for (size_t node = 0; node < 3; ++node) {
    for (int key = 0; key < kKeys; ++key)
      completed += harness.execute(node, make_request(Operation::kPut, key)) != nullptr;
  }
  CHECK(completed == 3 * kKeys);
}

// A node that detects corruption hands off all its data and rejoins empty. Unreplicated writes are
// lost only in the corrupt partition (core/cluster/node/rebuild_controller.h).
TEST_CASE("corruption: a member hands off its intact data, rejoins and is rebuilt from its peers") {
  Unreplicated unreplicated;
  ClusterHarness& harness = unreplicated.harness;
  const int lost = corrupt_one_entry(harness, 0);
  REQUIRE(lost > 0);
  REQUIRE(lost < kKeys / 2);
  REQUIRE(harness.restart(0).ok());  // clears the cache
  harness.start_scrub(0);
  harness.run_for(2'000);
  CHECK(status_of(harness, harness.number(0)) == MemberStatus::kLeaving);
  harness.drop_filter = nullptr;
  harness.run_for(30'000);
  CHECK(status_of(harness, harness.number(0)) == MemberStatus::kRemoved);
  CHECK(status_of(harness, 4) == MemberStatus::kUp);
  for (size_t node = 0; node < harness.nodes(); ++node)
    CHECK(unreplicated.readable_via(node) == kKeys - lost);
  for (uint16_t shard = 0; shard < ClusterHarness::kShards; ++shard)
    CHECK(harness.shard(0, shard).stats(0).corrupt_vnodes == 0);
  const auto& partitions = harness.shard(1).configuration()->partitions;
  CHECK(std::all_of(partitions.begin(), partitions.end(), [](const Partition& p) {
    return p.sites[0].owners.size() == 3 && p.sites[0].move_epoch == 0;
  }));
}

// With R=1, a successor must have everything that any owner had, including writes that were neither
// replicated nor acknowledged.
TEST_CASE("corruption: if writes need all owners, only an operator can discard unreplicated data") {
  for (const bool alone : {false, true}) {
    CAPTURE(alone);
    ClusterHarness harness;
    harness.options.default_quorums.write = 3;
    for (int i = 0; i < 3; ++i) harness.add_node();
    harness.run_for(20'000);
    if (alone) harness.drop_data_from(0);
    for (int key = 0; key < kKeys; ++key)
      CHECK((harness.execute(0, make_request(Operation::kPut, key)) == nullptr) == alone);
    REQUIRE(corrupt_one_entry(harness, 0) > 0);
    REQUIRE(harness.restart(0).ok());
    harness.run_for(1'000);  // until it serves
    harness.start_scrub(0);
    harness.drop_filter = nullptr;
    harness.run_for(30'000);
    CHECK((status_of(harness, harness.number(0)) == MemberStatus::kLeaving) == alone);
    if (alone) {
      ClusterChange removal;
      removal.kind = ClusterChange::Kind::kRemove;
      removal.request = 1;
      removal.node = "n1";
      removal.accept_loss = true;
      harness.change_cluster(1, removal);
      harness.run_for(30'000);
    }
    CHECK(status_of(harness, harness.number(0)) == MemberStatus::kRemoved);
    CHECK(status_of(harness, 4) == MemberStatus::kUp);
  }
}

}  // namespace shard_handoff_test
