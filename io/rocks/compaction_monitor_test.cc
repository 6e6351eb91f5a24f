#include <doctest/doctest.h>

#include <chrono>
#include <thread>

#include "io/rocks/rocks_store.h"
#include "io/testing/files.h"
#include "io/testing/small_store.h"
#include "rocksdb/db.h"

namespace vordb::io::compaction_monitor_test {
namespace {

TEST_CASE("rocks: the stats show compaction debt and the time of a write stall") {
  TempDir temp;
  const auto store = open_store(small_store_options(temp.path(), 1));
  rocksdb::DB& db = store->db();
  rocksdb::ColumnFamilyHandle* family = store->family(1);
  REQUIRE(db.SetOptions(family, {{"disable_auto_compactions", "true"}}).ok());
  for (int table = 0; table < 8; ++table) {
    REQUIRE(db.Put({}, family, "key", "value").ok());
    REQUIRE(db.Flush({}, family).ok());
  }
  REQUIRE(db.PauseBackgroundWork().ok());  // waits for the listeners
  CHECK(store->stats().compaction_debt_bytes > 0);
  CHECK(store->stats().write_stall_us == 0);

  REQUIRE(db.SetOptions(family, {{"disable_auto_compactions", "false"},
                                 {"level0_slowdown_writes_trigger", "6"}})
              .ok());
  std::this_thread::sleep_for(std::chrono::milliseconds(2));
  CHECK(store->stats().write_stall_us >= 2000);

  REQUIRE(db.ContinueBackgroundWork().ok());
  REQUIRE(db.CompactRange({}, family, nullptr, nullptr).ok());
  REQUIRE(db.PauseBackgroundWork().ok());
  const StoreStats after = store->stats();
  std::this_thread::sleep_for(std::chrono::milliseconds(2));
  CHECK(after.compaction_debt_bytes == 0);
  CHECK(after.write_stall_us >= 2000);
  CHECK(store->stats().write_stall_us == after.write_stall_us);
}

}  // namespace
}  // namespace vordb::io::compaction_monitor_test
