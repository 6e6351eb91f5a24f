// Tests when a `buffered` store syncs its WAL, and how syncs affect writes.
#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <thread>

#include "io/rocks/rocks_disk.h"
#include "io/rocks/rocks_log_mark.h"
#include "io/testing/files.h"
#include "io/testing/hooked_file_system.h"
#include "io/testing/small_store.h"

namespace vordb::io::wal_syncer_test {
namespace {

void sleep_ms(int ms) { std::this_thread::sleep_for(std::chrono::milliseconds(ms)); }

bool becomes_true(const std::function<bool()>& condition, int timeout_ms = 20'000) {
  for (int ms = 0; ms < timeout_ms && !condition(); ms += 10) sleep_ms(10);
  return condition();
}

struct BufferedStore {
  explicit BufferedStore(uint64_t interval_ms) {
    env = new_hooked_env({.before_wal_sync = [this] {
      const int number = ++syncs_started;
      while (number > syncs_allowed) sleep_ms(1);
    }});
    RocksStoreOptions options = small_store_options(temp.path());
    options.env = env.get();
    options.buffered = true;
    options.sync_interval_ms = interval_ms;
    store = open_store(options);
    disk = std::make_unique<RocksDisk>(
        *store, [this](const std::vector<DiskEvent>& events) { acknowledged += events.size(); });
    syncs_started = 0;
  }
  ~BufferedStore() { syncs_allowed = INT32_MAX; }

  void write() const {
    Batch batch;
    batch.put(1, "key", "value");
    disk->commit({}, 1, std::move(batch));
    disk->end_turn();
  }
  uint64_t marked_sequence() const { return read_log_mark(temp.path())->sequence; }

  std::atomic<int> syncs_started = 0;
  std::atomic<int> syncs_allowed = INT32_MAX;
  std::atomic<size_t> acknowledged = 0;
  TempDir temp;
  std::unique_ptr<rocksdb::Env> env;
  std::unique_ptr<RocksStore> store;
  std::unique_ptr<RocksDisk> disk;
};

TEST_CASE("rocks, buffered: later writes do not postpone the sync of an earlier one") {
  BufferedStore store(4000);
  for (int i = 0; i < 4 && store.syncs_started == 0; ++i) {
    store.write();
    sleep_ms(1000);
  }
  CHECK(store.syncs_started > 0);
}

TEST_CASE("rocks, buffered: a write is acknowledged during a sync, which does not cover it") {
  BufferedStore store(3000);
  const uint64_t start = store.disk->position();
  store.syncs_allowed = 0;
  store.write();
  REQUIRE(becomes_true([&] { return store.syncs_started == 1; }));
  store.write();
  REQUIRE(becomes_true([&] { return store.acknowledged == 2; }));
  CHECK(store.disk->position() == start);
  CHECK(store.marked_sequence() == start);

  store.syncs_allowed = 1;
  REQUIRE(becomes_true([&] { return store.syncs_started == 2; }));
  CHECK(store.disk->position() == start + 1);
  CHECK(store.marked_sequence() <= start + 1);

  store.syncs_allowed = 2;
  CHECK(becomes_true([&] { return store.marked_sequence() == start + 2; }));
  CHECK(store.disk->position() == start + 2);
}

TEST_CASE("rocks, buffered: writes wait once a sync has taken longer than the interval") {
  BufferedStore store(20);
  store.syncs_allowed = 0;
  store.write();
  REQUIRE(becomes_true([&] { return store.syncs_started == 1; }));
  sleep_ms(30);
  store.write();
  CHECK_FALSE(becomes_true([&] { return store.acknowledged == 2; }, 200));
  store.syncs_allowed = INT32_MAX;
  CHECK(becomes_true([&] { return store.acknowledged == 2; }));
}

}  // namespace
}  // namespace vordb::io::wal_syncer_test
