#include "properties/disk_fixture.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "properties/disk_model.h"
#include "sim/machine/sim_disk.h"
#include "sim/random/chooser.h"

namespace vordb::properties {

namespace {

class SimDiskFixture : public DiskFixture {
 public:
  explicit SimDiskFixture(uint64_t seed)
      : seed_(seed),
        chooser_(seed),
        image_({.column_families = kFamilies - 1, .is_buffered = seed % 2 == 1}, chooser_,
               now_us_) {
    image_.knobs().async_reads = 300'000;
    make_disks();
  }

  std::string name() const override { return "sim " + std::to_string(seed_); }
  Disk& disk(uint16_t shard) override { return *disks_[shard]; }
  void reopen() override {
    image_.crash(sim::SimDiskImage::CrashKind::kKill);
    make_disks();
  }

 protected:
  void wait() override {
    std::vector<sim::SimDiskEvent> events;
    while (events.empty()) {
      VORDB_ASSERT(image_.is_writing() || image_.is_reading(),
                   "waiting for a disk event, but no operation is in flight");
      now_us_ = image_.next_due_us();
      VORDB_ASSERT(image_.advance(events),
                   "the simulated disk failed although no fault is enabled");
    }
    for (sim::SimDiskEvent& event : events) {
      events_.push_back({event.shard, std::move(event.event)});
    }
  }

 private:
  void make_disks() {
    disks_.clear();
    for (uint16_t shard = 0; shard < kShards; ++shard) {
      disks_.push_back(std::make_unique<sim::SimDisk>(image_, shard));
    }
  }

  uint64_t seed_;
  sim::Chooser chooser_;
  uint64_t now_us_ = 0;
  sim::SimDiskImage image_;
  std::vector<std::unique_ptr<sim::SimDisk>> disks_;
};

}  // namespace

std::unique_ptr<DiskFixture> make_sim_fixture(uint64_t seed) {
  return std::make_unique<SimDiskFixture>(seed);
}

DiskFixture::Event DiskFixture::next_event() {
  while (events_.empty()) wait();
  Event event = std::move(events_.front());
  events_.pop_front();
  return event;
}

void DiskFixture::commit(uint16_t shard, OpId op, Batch batch) {
  disk(shard).commit(ActorId{}, op, std::move(batch));
  disk(shard).end_turn();
}

void DiskFixture::commit_and_wait(uint16_t shard, Batch batch) {
  const OpId op = ++last_op_;
  commit(shard, op, std::move(batch));
  const Event event = next_event();
  VORDB_ASSERT(event.shard == shard && event.event.op == op, "another operation was in flight");
}

ReadResult DiskFixture::read(uint16_t shard, const ReadRequest& request) {
  const OpId op = ++last_op_;
  if (std::optional<ReadResult> immediate = disk(shard).read(ActorId{}, op, request))
    return *immediate;
  ++async_reads_;
  for (;;) {
    const auto matches_op = [op](const Event& event) { return event.event.op == op; };
    const auto it = std::find_if(events_.begin(), events_.end(), matches_op);
    if (it == events_.end()) {
      wait();
      continue;
    }
    VORDB_ASSERT(it->shard == shard && it->event.kind == DiskEvent::Kind::kRead,
                 "the event does not belong to this read");
    ReadResult result = std::move(it->event.result);
    events_.erase(it);
    return result;
  }
}

std::optional<uint64_t> numbered_prefix(DiskFixture& fixture, uint64_t seed) {
  const uint64_t n = last_batch_number(fixture.all_records(0, kMetaFamily));
  const DiskModel expected = model_after_batches(seed, n, DiskFixture::kFamilies);
  for (Family family = 0; family < DiskFixture::kFamilies; ++family) {
    if (fixture.all_records(0, family) != expected.all_records(family)) return std::nullopt;
  }
  return n;
}

ReadRequest DiskFixture::point_request(Family family, std::string key, SnapshotId snapshot) {
  ReadRequest request;
  request.family = family;
  request.begin = std::move(key);
  request.snapshot = snapshot;
  return request;
}

ReadRequest DiskFixture::range_request(Family family, std::string begin, std::string end,
                                       SnapshotId snapshot) {
  ReadRequest request = point_request(family, std::move(begin), snapshot);
  request.end = std::move(end);
  request.limit_records = UINT32_MAX;
  return request;
}

std::vector<Record> DiskFixture::all_records(uint16_t shard, Family family) {
  return read(shard, range_request(family, "", "\xff\xff")).records;
}

}  // namespace vordb::properties
