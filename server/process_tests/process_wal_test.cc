// Tests a node whose write-ahead log was corrupted while it was down: startup must fail instead of
// silently losing writes. A write that was torn by a crash is not treated as corruption. A running
// node exits if its log is deleted, replaced or truncated.
#include <fmt/format.h>

#include <doctest/doctest.h>
#include <csignal>
#include <filesystem>
#include <iterator>

#include "server/process_tests/process_harness.h"

namespace vordb::server::process_wal_test {
namespace {

namespace fs = std::filesystem;

bool contains(const std::string& text, const std::string& part) { return text.contains(part); }

fs::path latest_wal(const NodeProcess& node) {
  fs::path wal;
  for (const auto& entry : fs::directory_iterator(node.data_dir() + "/store"))
    if (entry.path().extension() == ".log" && entry.path() > wal) wal = entry.path();
  REQUIRE_FALSE(wal.empty());
  return wal;
}

// Returns the offset of the first occurrence of `bytes` in the file.
uint64_t find_offset(const fs::path& path, const std::string& bytes) {
  const size_t at = read_file(path).find(bytes);
  REQUIRE(at != std::string::npos);
  return at;
}

int get_status(NodeProcess& node, const std::string& key) {
  return node.http("GET", "/kv/" + key).status;
}

// Performs three acknowledged writes, then kill -9. The store records the synced WAL position in
// the SYNCED file about once per second. The file is restored afterwards so that it predates the
// writes even on a slow machine.
void write_three_and_crash(NodeProcess& node) {
  node.start();
  const fs::path marker = node.data_dir() + "/store/SYNCED";
  const fs::path saved = node.data_dir() + "/note";
  fs::copy(marker, saved);
  for (const char* n : {"1", "2", "3"}) {
    const std::string body = fmt::format(R"({{"value":"the value {}"}})", n);
    REQUIRE(node.http("PUT", fmt::format("/kv/k{}", n), body).status == 200);
  }
  node.kill_hard();
  fs::rename(saved, marker);
}

void check_start_fails(NodeProcess& node, const std::string& expected_error) {
  node.launch();
  CHECK(node.wait() == 1);
  CAPTURE(node.log());
  CHECK(contains(node.log(), "cannot start: " + expected_error));
  CHECK(contains(node.log(), "--accept-log-loss"));
}

TEST_CASE("a flipped bit in the middle of the WAL prevents startup until the loss is accepted") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  write_three_and_crash(node);
  const fs::path wal = latest_wal(node);
  io::flip_bit(wal, find_offset(wal, "the value 2"), 0);
  check_start_fails(node, wal.string() + ": the record at byte ");
  check_start_fails(node, wal.string() + ": the record at byte ");
  CHECK(contains(node.log(), "intact records after the corruption: "));

  node.start({"--accept-log-loss"});
  CHECK(contains(node.log(), "because of --accept-log-loss: " + wal.string()));
  CHECK(get_status(node, "k1") == 200);
  CHECK(get_status(node, "k2") == 404);
  CHECK(get_status(node, "k3") == 404);
  node.kill_hard();
  node.start();
  CHECK(get_status(node, "k1") == 200);
}

TEST_CASE("a missing WAL file prevents startup until the loss is accepted") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  write_three_and_crash(node);
  const fs::path wal = latest_wal(node);
  fs::rename(wal, dir.path() + "/aside");
  check_start_fails(node, wal.string() + " is missing");
  // No data is lost once the file is restored.
  fs::rename(dir.path() + "/aside", wal);
  node.start();
  CHECK(get_status(node, "k3") == 200);
}

TEST_CASE("a write torn by a crash is truncated from the WAL, and the node logs the truncation") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  write_three_and_crash(node);
  const fs::path wal = latest_wal(node);
  fs::resize_file(wal, find_offset(wal, "the value 3"));
  node.start();
  CHECK(contains(node.log(), wal.string() + ": the record at byte "));
  CHECK(contains(node.log(), "treating it as a torn write and discarding "));
  CHECK(get_status(node, "k2") == 200);
  CHECK(get_status(node, "k3") == 404);
}

TEST_CASE("after a clean shutdown, corruption of the last WAL record prevents startup") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  node.start();
  REQUIRE(node.http("PUT", "/kv/k", R"({"value":"the value"})").status == 200);
  node.signal(SIGTERM);
  REQUIRE(node.wait() == 0);
  const fs::path wal = latest_wal(node);
  io::flip_bit(wal, find_offset(wal, "the value"), 0);
  check_start_fails(node, wal.string() + ": the record at byte ");
  CHECK(contains(node.log(), "the WAL was synced up to sequence number"));
}

TEST_CASE("a running node exits if its WAL is deleted or replaced") {
  TempDir dir;
  NodeProcess node(dir.path());
  node.start();
  REQUIRE(node.cli({"put", "k", "v"}).exit_status == 0);
  const fs::path wal = latest_wal(node);
  SUBCASE("while it is idle") { fs::remove(wal); }
  SUBCASE("just before it is stopped") {
    fs::remove(wal);
    node.signal(SIGTERM);
  }
  SUBCASE("instead of acknowledging a write") {
    fs::copy(wal, dir.path() + "/copy");
    fs::rename(dir.path() + "/copy", wal);
    CHECK(node.cli({"put", "k", "lost"}).exit_status != 0);
  }
  CHECK(node.wait(30'000) == 74);
  CHECK_MESSAGE(contains(node.log(), ".log was deleted, moved or replaced"), node.log());
}

TEST_CASE("a running node exits if an older copy overwrites its WAL") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  node.start();
  REQUIRE(node.cli({"put", "a", "1"}).exit_status == 0);
  const fs::path wal = latest_wal(node);
  fs::copy(wal, dir.path() + "/older");
  REQUIRE(node.cli({"put", "b", "2"}).exit_status == 0);
  fs::copy(wal, dir.path() + "/complete");
  fs::copy(dir.path() + "/older", wal, fs::copy_options::overwrite_existing);  // keeps the inode
  SUBCASE("just before it is stopped") { node.signal(SIGTERM); }
  SUBCASE("instead of acknowledging a write") {
    CHECK(node.cli({"put", "c", "lost"}).exit_status != 0);
  }
  REQUIRE(node.wait(30'000) == 74);
  CHECK_MESSAGE(contains(node.log(), ".log was truncated or overwritten"), node.log());

  fs::rename(dir.path() + "/complete", wal);
  node.start();
  CHECK(get_status(node, "b") == 200);
}

}  // namespace
}  // namespace vordb::server::process_wal_test
