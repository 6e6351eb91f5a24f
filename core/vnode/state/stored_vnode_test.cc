// Tests a vnode's on-disk metadata: a state record, and the vnode clock (the set of merged dots) as
// one row per replica ID. A commit group (write batch) changes the clock by its `dots`, by
// `sealed_bases` (all dots up to a counter) or by a whole `snapshot_clock`.
#include "core/vnode/state/stored_vnode.h"

#include <doctest/doctest.h>

#include <map>
#include <string>

#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace stored_vnode_test {

using namespace vordb;
using namespace vordb::vnode;
using crdt::Dot;
using crdt::ReplicaId;
using crdt::VnodeClock;

namespace {

constexpr PlacementId kId{.n = 3, .partition = 7};
constexpr ReplicaId kSelf{.node = 1, .incarnation = 16, .generation = 1};
constexpr ReplicaId kPeer{2, 16, 1};
constexpr ReplicaId kOld{2, 16, 0};

std::vector<Record> records_of(const Batch& batch) {
  std::map<std::string, std::string> written;
  batch.for_each([&](const Batch::Write& write) {
    REQUIRE(write.family == kMetaFamily);
    REQUIRE(write.kind == Batch::Kind::kPut);
    written[std::string(write.key)] = std::string(write.value);
  });
  std::vector<Record> records;
  records.reserve(written.size());
  for (const auto& [key, value] : written) records.push_back({key, value});
  return records;
}

VnodeClock some_clock() {
  VnodeClock clock;
  for (const uint64_t counter : {1, 2, 3, 7}) clock.add({kSelf, counter});
  clock.raise_base(kPeer, 5);
  clock.raise_base(kOld, 9);
  return clock;
}

Batch full_batch(const VnodeClock& clock) {
  CommitGroup group;
  group.snapshot_clock = clock;
  pb::VnodeState record;
  to_pb(kSelf, record.mutable_self());
  record.set_synced(true);
  Batch batch;
  put_record(kId, record, &batch);
  put_clock_rows(kId, clock, group, /*stale_rows=*/{}, /*skipped_replica=*/{}, &batch);
  return batch;
}

}  // namespace

TEST_CASE("stored vnode: the state record and the clock round-trip") {
  const VnodeClock clock = some_clock();
  StoredVnode stored;
  REQUIRE(decode_stored_vnode(kId, records_of(full_batch(clock)), &stored).ok());
  CHECK(stored.exists);
  CHECK(stored.record.synced());
  CHECK(from_pb(stored.record.self()) == kSelf);
  CHECK(stored.clock == clock);
  StoredVnode none;
  CHECK(decode_stored_vnode(kId, {}, &none).ok());
  CHECK_FALSE(none.exists);
}

TEST_CASE("stored vnode: a batch writes only the clock rows that it changed") {
  VnodeClock clock = some_clock();
  CommitGroup group;
  clock.add({kSelf, 4});
  group.dots = {{kSelf, 4}, {kPeer, 6}, {kSelf, 5}};
  Batch dots;
  put_clock_rows(kId, clock, group, /*stale_rows=*/{}, /*skipped_replica=*/{}, &dots);
  CHECK(dots.writes() == 2);  // the rows of kSelf and kPeer
  group = {};
  group.sealed_bases = {{kOld, 9}};
  Batch bases;
  put_clock_rows(kId, clock, group, /*stale_rows=*/{}, /*skipped_replica=*/{}, &bases);
  REQUIRE(bases.writes() == 1);
  CHECK(records_of(bases)[0].key == clock_row_key(kId, kOld));
}

TEST_CASE("stored vnode: corrupt, orphaned and misplaced records are reported as DataLoss") {
  const std::vector<Record> intact = records_of(full_batch(some_clock()));
  REQUIRE(intact.size() == 4);  // the state record and three clock rows
  for (size_t i = 0; i < intact.size(); ++i) {
    std::vector<Record> corrupt = intact;
    corrupt[i].value[0] ^= 1;
    StoredVnode stored;
    CHECK(absl::IsDataLoss(decode_stored_vnode(kId, corrupt, &stored)));
  }
  // A clock row without a state record, and a row stored under another replica's key.
  StoredVnode orphan;
  CHECK(absl::IsDataLoss(decode_stored_vnode(kId, {intact[1]}, &orphan)));
  pb::ReplicaClock row;
  to_pb(kPeer, row.mutable_replica());
  const std::string wrong_key = clock_row_key(kId, kSelf);
  StoredVnode mixed;
  CHECK(absl::IsDataLoss(
      decode_stored_vnode(kId, {intact[0], {wrong_key, encode_record(wrong_key, row)}}, &mixed)));
}

}  // namespace stored_vnode_test
