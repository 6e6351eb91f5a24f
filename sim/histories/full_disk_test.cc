// Expired values while an owner is away, and the recovery from disks that they have filled (D26 and
// D27).
#include <doctest/doctest.h>

#include <string>

#include "core/storage/free_space.h"
#include "core/storage/record_keys.h"
#include "sim/histories/sites_harness_test.h"

namespace vordb::sim::full_disk_test {

using namespace sites_harness;  // NOLINT(google-build-using-namespace)

namespace {

constexpr size_t kValueBytes = 20'000;
constexpr size_t kCapacity = 160 * kValueBytes;
constexpr size_t kReserve = 64 * kValueBytes;

// Sites of one node each, which are cut off from each other.
struct CutSites : Sites {
  explicit CutSites(const std::string& names = "ab") : Sites(names) {
    create_database();
    create_bucket({"ttl", BucketType::kLww, 3600, 3, 1, 1});
  }
  void set_link(bool is_open) {
    cut_wan();
    if (is_open) link_filter = nullptr;
    for (size_t node = 0; node < sites.size(); ++node) {
      for (size_t peer = 0; peer < sites.size(); ++peer) {
        if (peer != node) report_link(node, peer, is_open);
      }
    }
  }
  size_t used_bytes(size_t node, bool log_only = false) {
    size_t bytes = 0;
    for (const auto& [key, value] : disk(node).records()) {
      const bool is_log = key.first != kMetaFamily &&
                          key.second[vnode::kTablePrefixBytes - 1] == char(vnode::Table::kDots);
      if (is_log || !log_only) bytes += key.second.size() + value.size();
    }
    return bytes;
  }
  // Like run_for(), on disks of `capacity` bytes.
  void run_with_capacity(uint64_t ms, size_t capacity = kCapacity) {
    for (uint64_t passed = 0; passed < ms; passed += kTickMs) {
      for (size_t node = 0; node < sites.size(); ++node) {
        disk(node).space = classify_free_space(capacity - std::min(capacity, used_bytes(node)),
                                               kReserve, used_bytes(node, /*log_only=*/true));
      }
      run_for(kTickMs);
    }
  }
  // Writes a register, a string or a hash, depending on `i`.
  bool write(size_t node, int i, int ttl_s) {
    const std::string key = std::to_string(node) + "-" + std::to_string(i);
    const std::string value(kValueBytes, 'v'), ttl = std::to_string(ttl_s);
    if (i % 3 == 1) return redis(node, "SET " + key + " " + value + " EX " + ttl) == "+OK\r\n";
    if (i % 3 == 2) {
      return redis(node, "HSET " + key + " f " + value) == ":1\r\n" &&
             redis(node, "EXPIRE " + key + " " + ttl) == ":1\r\n";
    }
    ClientRequest put = make_request(Operation::kPut, key, "ttl");
    put.value = value;
    put.expires_at_ms = now_ms() + 1000 * uint64_t(ttl_s);
    return succeeds(node, put);
  }
};

}  // namespace

TEST_CASE_FIXTURE(CutSites, "D26: expired values do not fill a disk while an owner is away") {
  set_link(false);
  run_for(1'000);
  for (int i = 0; i < 450; ++i) {
    REQUIRE(write(0, i, 1));
    run_with_capacity(kTickMs);
  }
}

TEST_CASE_FIXTURE(CutSites, "D26: a key that the absent owner has renewed is kept") {
  REQUIRE(write(0, 1, 5));
  REQUIRE(write(0, 2, 5));
  SUBCASE("it has announced the key") { run_for(1'000); }
  SUBCASE("it has only received it") {}
  set_link(false);
  for (const std::string key : {"0-1", "0-2"}) CHECK(redis(1, "PERSIST " + key) == ":1\r\n");
  run_for(20'000);
  set_link(true);
  run_for(10'000);
  for (const std::string key : {"0-1", "0-2"}) CHECK(redis(0, "EXISTS " + key) == ":1\r\n");
}

TEST_CASE_FIXTURE(CutSites, "D26: two full disks recover once their values have expired") {
  set_link(false);
  for (int i = 0; i < 90; ++i) REQUIRE((write(0, i, 20) && write(1, i, 20)));
  for (const size_t node : {0, 1}) disk(node).space = FreeSpace::kCritical;
  set_link(true);
  run_for(30'000);
  run_with_capacity(20'000);
  for (const size_t node : {0, 1}) CHECK(used_bytes(node) < 5 * kValueBytes);
}

TEST_CASE_FIXTURE(CutSites, "D26: replication leaves disk space for deletions") {
  set_link(false);
  for (int i = 0; i < 30; ++i) REQUIRE(write(0, i, 3600));
  REQUIRE(redis(0, "INCR counter") == ":1\r\n");
  const size_t before = used_bytes(1);
  disk(1).space = FreeSpace::kVeryLow;
  set_link(true);
  run_for(10'000);
  CHECK(used_bytes(1) < before + kValueBytes);
  CHECK(redis(1, "DEL 0-1") == ":0\r\n");
  CHECK(redis(1, "EXISTS counter") == ":0\r\n");
  CHECK(redis(0, "DEL counter") == ":1\r\n");
  for (int i = 0; i < 30; ++i) {
    const std::string key = "0-" + std::to_string(i);
    redis(0, "DEL " + key);
    run(0, make_request(Operation::kDelete, key, "ttl"));
  }
  run_for(10'000);
  CHECK(used_bytes(0) < kValueBytes);
}

TEST_CASE("D27: sites recover after they have filled their disks with expiring members") {
  constexpr size_t kLargeCapacity = 8 * kReserve;
  CutSites sites("abc");
  sites.set_link(false);
  sites.run_for(1'000);
  for (size_t i = 0, accepted = 1; accepted != 0; ++i) {
    accepted = 0;
    for (const size_t node : {0, 1, 2}) {
      const std::string key = std::to_string(3 * i + node);
      if (sites.redis(node, "SADD " + key + " " + std::string(8'000, 'm')) == ":1\r\n")
        accepted += size_t{sites.redis(node, "EXPIRE " + key + " 1") == ":1\r\n"};
    }
    sites.run_with_capacity(kTickMs, kLargeCapacity);
  }
  CHECK(sites.used_bytes(0) > 2 * kReserve);
  sites.set_link(true);
  sites.run_with_capacity(90'000, kLargeCapacity);
  for (const size_t node : {0, 1, 2}) CHECK(sites.used_bytes(node) < 5 * kValueBytes);
}

}  // namespace vordb::sim::full_disk_test
