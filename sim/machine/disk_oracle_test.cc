// An entry whose dot is missing from the vnode clock is a violation only if the vnode issued the
// dot in its current generation.
#include "sim/machine/disk_oracle.h"

#include <doctest/doctest.h>

#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "sim/machine/sim_disk.h"

namespace vordb::sim::disk_oracle_test {
namespace {

constexpr PlacementId kPlacement{3, 1};
constexpr crdt::ReplicaId kSelf{4, 1, 20};

// Whether the oracle accepts an entry with a dot of this replica on the disk of kSelf.
bool passes(const crdt::ReplicaId& issuer) {
  Chooser chooser(1);
  uint64_t now_us = 0;
  SimDiskImage image({.column_families = 2}, chooser, now_us);
  SimDisk disk(image, 0);
  pb::VnodeState record;
  record.mutable_self()->set_node(kSelf.node);
  record.mutable_self()->set_incarnation(kSelf.incarnation);
  record.mutable_self()->set_generation(kSelf.generation);
  crdt::LiveDot live;
  live.dot = {issuer, 1};
  crdt::Entry entry;
  entry.live.push_back(live);
  const std::string key = vnode::record_key(kPlacement, vnode::Table::kEntries,
                                            vnode::entry_name(1, "k", crdt::kRegisterSubkey));
  Batch batch;
  vnode::put_record(kPlacement, record, &batch);
  batch.put(1, key, encode_entry(key, entry));
  disk.commit(ActorId{}, 1, std::move(batch));
  disk.end_turn();
  std::vector<SimDiskEvent> events;
  while (image.is_writing()) REQUIRE(image.finish_write(events));
  Findings findings;
  DiskOracle oracle(findings);
  oracle.inspect(0, image);
  return findings.has_no_violations();
}

TEST_CASE("disk oracle: only dots issued in the current generation must be in the clock") {
  CHECK_FALSE(passes(kSelf));
  CHECK(passes({5, 1, 20}));
  CHECK(passes({kSelf.node, 1, 10}));
}

}  // namespace
}  // namespace vordb::sim::disk_oracle_test
