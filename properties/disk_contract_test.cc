// Contract tests for the Disk interface (core/env/disk.h, core/env/batch.h). Each test runs on the
// simulated disk with several seeds, and on RocksDB in both durability modes.
#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "properties/disk_fixture.h"
#include "properties/disk_model.h"
#include "sim/random/chooser.h"

namespace vordb::properties::disk_contract_test {
namespace {

constexpr Family kA = 1;
constexpr Family kB = 2;

void for_each_disk(const std::function<void(DiskFixture&)>& check) {
  for (const auto& fixture : make_all_fixtures()) {
    INFO("disk: " << fixture->name());
    check(*fixture);
  }
}

Batch puts(Family family, const std::vector<Record>& records) {
  Batch batch;
  for (const Record& record : records) batch.put(family, record.key, record.value);
  return batch;
}

std::vector<Record> point(DiskFixture& fixture, Family family, std::string key,
                          SnapshotId snapshot = 0) {
  const ReadResult result =
      fixture.read(0, DiskFixture::point_request(family, std::move(key), snapshot));
  CHECK(result.status.ok());
  CHECK_FALSE(result.more);
  return result.records;
}

TEST_CASE("disk: a committed batch is readable after its event") {
  for_each_disk([](DiskFixture& fixture) {
    fixture.commit_and_wait(0, puts(kA, {{"k", "v"}}));
    CHECK(point(fixture, kA, "k") == std::vector<Record>{{"k", "v"}});
    CHECK(fixture.disk(0).read_at_start(DiskFixture::point_request(kA, "k")).records.size() == 1);
  });
}

TEST_CASE("disk: an absent key has no record, an empty value has one") {
  for_each_disk([](DiskFixture& fixture) {
    fixture.commit_and_wait(0, puts(kA, {{"empty", ""}}));
    CHECK(point(fixture, kA, "absent").empty());
    CHECK(point(fixture, kA, "empty") == std::vector<Record>{{"empty", ""}});
  });
}

TEST_CASE("disk: a batch is not written before its turn ends") {
  for_each_disk([](DiskFixture& fixture) {
    fixture.disk(0).commit(ActorId{}, 1, puts(kA, {{"held", "x"}}));
    fixture.commit_and_wait(1, puts(kA, {{"other", "y"}}));
    CHECK(point(fixture, kA, "held").empty());
    fixture.disk(0).end_turn();
    CHECK(fixture.next_event().event.op == 1);
    CHECK(point(fixture, kA, "held").size() == 1);
  });
}

TEST_CASE("disk: an event identifies its shard, actor and operation") {
  for_each_disk([](DiskFixture& fixture) {
    const ActorId vnode{ActorKind::kVnode, 0, {3, 77}};
    fixture.disk(1).commit(vnode, 42, puts(kA, {{"k", "v"}}));
    fixture.disk(1).end_turn();
    const DiskFixture::Event event = fixture.next_event();
    CHECK(event.shard == 1);
    CHECK(event.event.kind == DiskEvent::Kind::kCommitted);
    CHECK(event.event.actor == vnode);
    CHECK(event.event.op == 42);
  });
}

TEST_CASE("disk: the batches of a shard become durable in order, with one event each") {
  for_each_disk([](DiskFixture& fixture) {
    for (OpId op = 1; op <= 60; ++op) {
      const Batch batch = puts(kA, {{"last", std::to_string(op)}});
      fixture.disk(0).commit(ActorId{}, op, batch);
      if (op % 3 == 0) fixture.disk(0).end_turn();
    }
    for (OpId op = 1; op <= 60; ++op) {
      CHECK(fixture.next_event().event.op == op);
      // This batch must be visible. Later ones may be too.
      CHECK(std::stoull(point(fixture, kA, "last").at(0).value) >= op);
    }
    CHECK(point(fixture, kA, "last").at(0).value == "60");
  });
}

TEST_CASE("disk: the writes of a batch take effect in order") {
  for_each_disk([](DiskFixture& fixture) {
    Batch batch;
    batch.put(kA, "k", "first");
    batch.erase(kA, "k");
    batch.put(kA, "k", "second");
    batch.put(kA, "m", "gone");
    batch.erase_range(kA, "l", "n");
    batch.put(kA, "ma", "stays");
    fixture.commit_and_wait(0, batch);
    CHECK(fixture.all_records(0, kA) == std::vector<Record>{{"k", "second"}, {"ma", "stays"}});
  });
}

TEST_CASE("disk: a batch is atomic across column families") {
  for_each_disk([](DiskFixture& fixture) {
    for (OpId op = 1; op <= 40; ++op) {
      Batch batch;
      for (const Family family : {kMetaFamily, kA, kB}) {
        batch.put(family, "n", std::to_string(op));
      }
      fixture.commit(0, op, batch);
      const SnapshotId snapshot = fixture.disk(1).open_snapshot();
      std::vector<std::string> values;
      for (const Family family : {kMetaFamily, kA, kB}) {
        const ReadResult read = fixture.read(1, DiskFixture::point_request(family, "n", snapshot));
        values.push_back(read.records.empty() ? "" : read.records[0].value);
      }
      CHECK(values[0] == values[1]);
      CHECK(values[1] == values[2]);
      fixture.disk(1).close_snapshot(snapshot);
      CHECK(fixture.next_event().event.op == op);
    }
  });
}

TEST_CASE("disk: column families have separate key spaces") {
  for_each_disk([](DiskFixture& fixture) {
    for (Family family = 0; family < DiskFixture::kFamilies; ++family) {
      fixture.commit_and_wait(0, puts(family, {{"k", std::to_string(family)}}));
    }
    Batch batch;
    batch.erase_range(kB, "", "\xff");
    fixture.commit_and_wait(0, batch);
    CHECK(point(fixture, kMetaFamily, "k").at(0).value == "0");
    CHECK(point(fixture, kA, "k").at(0).value == "1");
    CHECK(point(fixture, kB, "k").empty());
  });
}

TEST_CASE("disk: a shard reads the commits of another shard") {
  for_each_disk([](DiskFixture& fixture) {
    fixture.commit_and_wait(1, puts(kA, {{"k", "of 1"}}));
    CHECK(fixture.read(0, DiskFixture::point_request(kA, "k")).records.at(0).value == "of 1");
  });
}

TEST_CASE("disk: an empty batch produces an event") {
  for_each_disk([](DiskFixture& fixture) {
    fixture.commit(0, 1, Batch());
    fixture.commit(0, 2, puts(kA, {{"k", "v"}}));
    CHECK(fixture.next_event().event.op == 1);
    CHECK(fixture.next_event().event.op == 2);
    fixture.disk(0).end_turn();
  });
}

TEST_CASE("disk: a range read returns the half-open range in byte order") {
  for_each_disk([](DiskFixture& fixture) {
    using namespace std::string_literals;
    const std::vector<Record> records = {{"", "e"},   {"\0"s, "0"},  {"a", "1"},    {"a\0"s, "2"},
                                         {"aa", "3"}, {"\x7f", "4"}, {"\x80", "5"}, {"\xff", "6"}};
    std::vector<Record> reversed = records;
    std::reverse(reversed.begin(), reversed.end());
    fixture.commit_and_wait(0, puts(kA, reversed));
    CHECK(fixture.all_records(0, kA) == records);
    const auto keys = [&](const std::string& begin, const std::string& end) {
      std::string all;
      for (const Record& record :
           fixture.read(0, DiskFixture::range_request(kA, begin, end)).records) {
        all += record.value;
      }
      return all;
    };
    CHECK(keys("a", "aa") == "12");
    CHECK(keys("a\0"s, "\x80") == "234");
    CHECK(keys("b", "c") == "");
    CHECK(keys("\x80", "a") == "");
    CHECK(keys("a", "a") == "");
  });
}

TEST_CASE("disk: a record limit truncates a range read and sets `more` only if records remain") {
  for_each_disk([](DiskFixture& fixture) {
    fixture.commit_and_wait(0, puts(kA, {{"a", "1"}, {"b", "2"}, {"c", "3"}, {"d", "4"}}));
    const auto read = [&](uint32_t limit) {
      ReadRequest request = DiskFixture::range_request(kA, "a", "d");
      request.limit_records = limit;
      const ReadResult result = fixture.read(0, request);
      CHECK(result.status.ok());
      return std::make_pair(result.records.size(), result.more);
    };
    CHECK(read(0) == std::make_pair(size_t{0}, true));
    CHECK(read(2) == std::make_pair(size_t{2}, true));
    CHECK(read(3) == std::make_pair(size_t{3}, false));
    CHECK(read(4) == std::make_pair(size_t{3}, false));
  });
}

TEST_CASE("disk: a reverse read includes its beginning, and excludes its end") {
  for_each_disk([](DiskFixture& fixture) {
    fixture.commit_and_wait(0, puts(kA, {{"a", "1"}, {"b", "2"}, {"c", "3"}, {"d", "4"}}));
    for (const uint32_t limit : {1u, 2u}) {
      ReadRequest request = DiskFixture::range_request(kA, "b", "d");
      request.is_reverse = true;
      request.limit_records = limit;
      const ReadResult result = fixture.read(0, request);
      std::string keys;
      for (const Record& record : result.records) keys += record.key;
      CHECK(keys == (limit == 1 ? "c" : "cb"));
      CHECK(result.more == (limit == 1));
    }
  });
}

TEST_CASE("disk: a byte limit ends a range read after the record that reaches it") {
  for_each_disk([](DiskFixture& fixture) {
    const std::string value(9, 'v');  // 10 bytes per record with a one-byte key
    fixture.commit_and_wait(0, puts(kA, {{"a", value}, {"b", value}, {"c", value}}));
    const auto read = [&](uint64_t limit) {
      ReadRequest request = DiskFixture::range_request(kA, "a", "z");
      request.limit_bytes = limit;
      const ReadResult result = fixture.read(0, request);
      return std::make_pair(result.records.size(), result.more);
    };
    CHECK(read(1) == std::make_pair(size_t{1}, true));
    CHECK(read(10) == std::make_pair(size_t{1}, true));
    CHECK(read(11) == std::make_pair(size_t{2}, true));
    CHECK(read(30) == std::make_pair(size_t{3}, false));
  });
}

TEST_CASE("disk: a range erase excludes its end, and an inverted range erases nothing") {
  for_each_disk([](DiskFixture& fixture) {
    fixture.commit_and_wait(0, puts(kA, {{"a", ""}, {"b", ""}, {"c", ""}, {"d", ""}}));
    Batch batch;
    batch.erase_range(kA, "d", "a");
    batch.erase_range(kA, "c", "c");
    batch.erase_range(kA, "b", "d");
    fixture.commit_and_wait(0, batch);
    CHECK(fixture.all_records(0, kA) == std::vector<Record>{{"a", ""}, {"d", ""}});
    fixture.commit_and_wait(0, puts(kA, {{"bb", "new"}}));
    fixture.reopen();
    CHECK(fixture.all_records(0, kA) == std::vector<Record>{{"a", ""}, {"bb", "new"}, {"d", ""}});
  });
}

TEST_CASE("disk: a snapshot is unaffected by later commits") {
  for_each_disk([](DiskFixture& fixture) {
    fixture.commit_and_wait(0, puts(kA, {{"k", "1"}, {"x", "1"}}));
    const SnapshotId first = fixture.disk(0).open_snapshot();
    fixture.commit_and_wait(0, puts(kA, {{"k", "2"}}));
    const SnapshotId second = fixture.disk(0).open_snapshot();
    Batch batch;
    batch.erase_range(kA, "", "\xff");
    fixture.commit_and_wait(0, batch);
    CHECK(first != 0);
    CHECK(first != second);
    CHECK(point(fixture, kA, "k", first).at(0).value == "1");
    CHECK(point(fixture, kA, "k", second).at(0).value == "2");
    CHECK(fixture.read(0, DiskFixture::range_request(kA, "", "z", first)).records.size() == 2);
    CHECK(fixture.all_records(0, kA).empty());
    fixture.disk(0).close_snapshot(first);
    CHECK(point(fixture, kA, "k", second).at(0).value == "2");
    fixture.disk(0).close_snapshot(second);
  });
}

TEST_CASE("disk: a snapshot excludes batches that were not durable when it was opened") {
  for_each_disk([](DiskFixture& fixture) {
    fixture.disk(0).commit(ActorId{}, 1, puts(kA, {{"k", "held"}}));
    const SnapshotId snapshot = fixture.disk(0).open_snapshot();
    fixture.disk(0).end_turn();
    CHECK(fixture.next_event().event.op == 1);
    CHECK(point(fixture, kA, "k", snapshot).empty());
    CHECK(point(fixture, kA, "k").size() == 1);
    fixture.disk(0).close_snapshot(snapshot);
  });
}

TEST_CASE("disk: durable data survives repeated reopening") {
  for_each_disk([](DiskFixture& fixture) {
    sim::Chooser chooser(5);
    DiskModel model(DiskFixture::kFamilies);
    for (int round = 0; round < 4; ++round) {
      for (int i = 0; i < 20; ++i) {
        const Batch batch = random_batch(chooser, DiskFixture::kFamilies, "k");
        fixture.commit_and_wait(uint16_t(i % DiskFixture::kShards), batch);
        model.apply(batch);
      }
      fixture.reopen();
      for (Family family = 0; family < DiskFixture::kFamilies; ++family) {
        CHECK(fixture.all_records(1, family) == model.all_records(family));
      }
    }
  });
}

TEST_CASE("disk: the position grows with durable batches and never decreases") {
  for_each_disk([](DiskFixture& fixture) {
    for (int round = 0; round < 5; ++round) {
      const uint64_t begin = fixture.disk(0).position();
      uint64_t position = begin;
      for (int i = 0; i < 20; ++i) {
        fixture.commit_and_wait(uint16_t(i % DiskFixture::kShards), puts(kA, {{"k", "v"}}));
        CHECK(fixture.disk(1).position() >= position);
        position = fixture.disk(1).position();
      }
      fixture.reopen();
      // A clean shutdown makes all batches durable.
      CHECK(fixture.disk(0).position() >= std::max(position, begin + 20));
    }
  });
}

TEST_CASE("disk: commit_at_start is durable when it returns") {
  for_each_disk([](DiskFixture& fixture) {
    CHECK(fixture.disk(0).commit_at_start(puts(kA, {{"boot", "1"}})).ok());
    CHECK(fixture.disk(0).read_at_start(DiskFixture::point_request(kA, "boot")).records.size() ==
          1);
    fixture.reopen();
    CHECK(point(fixture, kA, "boot").at(0).value == "1");
  });
}

TEST_CASE("disk: large values and large batches") {
  for_each_disk([](DiskFixture& fixture) {
    const std::string large(3 << 20, 'L');
    fixture.commit_and_wait(0, puts(kA, {{"large", large}}));
    Batch batch;
    for (int i = 0; i < 5000; ++i) batch.put(kB, std::to_string(100'000 + i), "v");
    fixture.commit_and_wait(0, batch);
    fixture.reopen();
    CHECK(point(fixture, kA, "large").at(0).value == large);
    CHECK(fixture.all_records(0, kB).size() == 5000);
    ReadRequest page = DiskFixture::range_request(kB, "100100", "2");
    page.limit_records = 1000;
    const ReadResult read = fixture.read(0, page);
    CHECK(read.records.size() == 1000);
    CHECK(read.records.front().key == "100100");
    CHECK(read.records.back().key == "101099");
    CHECK(read.more);
  });
}

TEST_CASE("disk: reads complete both synchronously and asynchronously") {
  for_each_disk([](DiskFixture& fixture) {
    fixture.commit_and_wait(0, puts(kA, {{"k", "v"}}));
    uint64_t sync_reads = 0;
    for (int i = 0; i < 40; ++i) {
      // On RocksDB, reopening empties the block cache.
      if (i == 20) fixture.reopen();
      const uint64_t async_before = fixture.async_reads();
      CHECK(point(fixture, kA, "k") == std::vector<Record>{{"k", "v"}});
      if (fixture.async_reads() == async_before) ++sync_reads;
    }
    CHECK(fixture.async_reads() > 0);
    CHECK(sync_reads > 0);
  });
}

TEST_CASE("disk: a device with free space reports enough space") {
  for_each_disk(
      [](DiskFixture& fixture) { CHECK(fixture.disk(0).free_space() == FreeSpace::kEnough); });
}

}  // namespace
}  // namespace vordb::properties::disk_contract_test
