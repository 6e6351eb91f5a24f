#include "io/rocks/disk_watchdog.h"

#include <doctest/doctest.h>

#include <chrono>
#include <future>
#include <string>

#include "rocksdb/listener.h"

namespace vordb::io::disk_watchdog_test {
namespace {

using std::chrono::milliseconds;

TEST_CASE("disk watchdog: a commit times out only after flushes and compactions stop progressing" *
          doctest::test_suite("long")) {
  std::promise<std::string> timeout;
  std::future<std::string> reason = timeout.get_future();
  DiskWatchdog watchdog(1000, [&](std::string_view text) { timeout.set_value(std::string(text)); });
  const auto listener = watchdog.new_progress_listener();
  std::string table;
  SUBCASE("table") { table = "000012.sst"; }
  SUBCASE("blob file") { table = "000012.blob"; }
  const rocksdb::FileOperationInfo write(rocksdb::FileOperationType::kWrite, table, {}, {}, {});

  DiskWatchdog::Operation commit = watchdog.track(DiskWatchdog::Kind::kCommit, 42);
  while (watchdog.backlog().age_us < 2'000'000) {
    listener->OnFileWriteFinish(write);
    REQUIRE(reason.wait_for(milliseconds(10)) == std::future_status::timeout);
  }
  CHECK(watchdog.backlog().bytes == 42);

  // Reads of clients may be served from the page cache, so they are not progress for the commit.
  while (reason.wait_for(milliseconds(10)) == std::future_status::timeout) {
    const DiskWatchdog::Operation read = watchdog.track(DiskWatchdog::Kind::kRead);
    listener->OnFileReadFinish(write);
    REQUIRE(watchdog.backlog().age_us < 10'000'000);
  }
  CHECK(reason.get().contains("a commit"));
  commit.reset();
  CHECK(watchdog.backlog().age_us == 0);
  CHECK(watchdog.backlog().bytes == 0);
}

}  // namespace
}  // namespace vordb::io::disk_watchdog_test
