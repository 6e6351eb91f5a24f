// Runs random sequences of all Disk operations on both implementations, and checks every read
// against a reference model of the committed and possibly durable batches.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "properties/disk_fixture.h"
#include "properties/disk_model.h"
#include "sim/random/chooser.h"

namespace vordb::properties::disk_random_test {
namespace {

// The model of one shard. Only this shard writes its keys, so a read of them must match one of its
// successive states: no older than the state known to be durable when the read began, and no newer
// than the last one submitted when it ended.
struct ShardModel {
  std::vector<DiskModel> states{DiskModel(DiskFixture::kFamilies)};
  size_t submitted = 0;                                  // batches whose turn has ended
  size_t durable = 0;                                    // batches known to be durable
  std::vector<std::pair<SnapshotId, size_t>> snapshots;  // with `durable` at the time of opening
};

struct RandomRun {
  DiskFixture& fixture;
  sim::Chooser chooser;
  ShardModel models[DiskFixture::kShards];
  size_t in_flight = 0;

  static std::string prefix(uint16_t shard) { return shard == 0 ? "a" : "b"; }

  void commit(uint16_t shard) {
    ShardModel& model = models[shard];
    const Batch batch = random_batch(chooser, DiskFixture::kFamilies, prefix(shard));
    model.states.push_back(model.states.back());
    model.states.back().apply(batch);
    fixture.disk(shard).commit(ActorId{}, model.states.size() - 1, batch);
  }

  void end_turn(uint16_t shard) {
    ShardModel& model = models[shard];
    fixture.disk(shard).end_turn();
    in_flight += model.states.size() - 1 - model.submitted;
    model.submitted = model.states.size() - 1;
  }

  void take_event() {
    const DiskFixture::Event event = fixture.next_event();
    ShardModel& model = models[event.shard];
    CHECK(event.event.op <= model.submitted);
    model.durable = std::max<size_t>(model.durable, event.event.op);
    --in_flight;
  }

  void read(uint16_t reader, uint16_t shard) {
    ShardModel& model = models[shard];
    const ReadRequest request = random_read(chooser, DiskFixture::kFamilies, prefix(shard));
    const ReadResult result = fixture.read(reader, request);
    size_t at = model.durable;
    while (at <= model.submitted && !equal(model.states[at].read(request), result)) ++at;
    CHECK(at <= model.submitted);
    model.durable = std::min(at, model.submitted);
  }

  void open_snapshot(uint16_t shard) {
    models[shard].snapshots.emplace_back(fixture.disk(shard).open_snapshot(),
                                         models[shard].durable);
  }

  // Before closing, checks that several reads of the snapshot all match a single state.
  void close_snapshot(uint16_t shard) {
    ShardModel& model = models[shard];
    if (model.snapshots.empty()) return;
    const auto [snapshot, durable] = model.snapshots.back();
    model.snapshots.pop_back();
    std::vector<std::pair<ReadRequest, ReadResult>> reads;
    for (int i = 0; i < 4; ++i) {
      ReadRequest request = random_read(chooser, DiskFixture::kFamilies, prefix(shard));
      request.snapshot = snapshot;
      reads.emplace_back(request, fixture.read(shard, request));
    }
    bool matches = false;
    for (size_t at = durable; at <= model.submitted && !matches; ++at) {
      matches = std::all_of(reads.begin(), reads.end(), [&](const auto& read) {
        return equal(model.states[at].read(read.first), read.second);
      });
    }
    CHECK(matches);
    fixture.disk(shard).close_snapshot(snapshot);
  }

  void drain() {
    for (uint16_t shard = 0; shard < DiskFixture::kShards; ++shard) end_turn(shard);
    while (in_flight != 0) take_event();
    for (ShardModel& model : models) CHECK(model.durable == model.submitted);
  }

  void step() {
    const uint16_t shard = uint16_t(chooser.below(DiskFixture::kShards));
    switch (chooser.below(12)) {
      case 0:
      case 1:
      case 2:
        return commit(shard);
      case 3:
      case 4:
        return end_turn(shard);
      case 5:
        if (in_flight != 0) take_event();
        return;
      case 6:
        return open_snapshot(shard);
      case 7:
        return close_snapshot(shard);
      case 8:
        if (chooser.below(20) != 0) return;
        drain();
        for (ShardModel& model : models) model.snapshots.clear();
        return fixture.reopen();
      default:
        return read(uint16_t(chooser.below(DiskFixture::kShards)), shard);
    }
  }
};

TEST_CASE("disk: random sequences of operations agree with the reference model") {
  uint64_t seed = 0;
  for (const auto& each : make_all_fixtures()) {
    DiskFixture& fixture = *each;
    INFO("disk: " << fixture.name());
    RandomRun run{fixture, sim::Chooser(++seed), {}, 0};
    for (int i = 0; i < 1500; ++i) run.step();
    run.drain();
    for (Family family = 0; family < DiskFixture::kFamilies; ++family) {
      std::vector<Record> expected;
      for (const ShardModel& model : run.models) {
        const std::vector<Record> records = model.states.back().all_records(family);
        expected.insert(expected.end(), records.begin(), records.end());
      }
      CHECK(fixture.all_records(0, family) == expected);
    }
  }
}

}  // namespace
}  // namespace vordb::properties::disk_random_test
