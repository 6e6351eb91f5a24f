// Tests a node whose disk is full or corrupt. A full disk rejects writes with a clear error while
// reads continue. Corrupt data is reported and never served.
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <doctest/doctest.h>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>

#include "proto/client.pb.h"
#include "server/process_tests/cluster_harness.h"
#include "server/process_tests/process_harness.h"

namespace vordb::server::process_disk_test {
namespace {

pb::Response call(io::FrameClient& client, const pb::Request& request) {
  pb::Response response;
  const absl::Status status = client.call(request, &response);
  REQUIRE_MESSAGE(status.ok(), status.ToString());
  return response;
}

pb::Response put(io::FrameClient& client, const std::string& key, const std::string& value) {
  pb::Request request;
  request.mutable_put()->set_key(key);
  request.mutable_put()->set_value(value);
  return call(client, request);
}

pb::Response get(io::FrameClient& client, const std::string& key) {
  pb::Request request;
  request.mutable_get()->set_key(key);
  return call(client, request);
}

// Returns incompressible bytes that depend only on `seed`.
std::string random_bytes(uint64_t seed, size_t bytes) {
  std::string out;
  uint64_t state = seed * 2654435761 + 1;
  while (out.size() < bytes) {
    state = state * 6364136223846793005ull + 1442695040888963407ull;
    out += char(state >> 56);
  }
  return out;
}

// A tmpfs of limited size, mounted on a temporary directory for the lifetime of the object.
class SmallDisk {
 public:
  explicit SmallDisk(int mib) {
    mounted_ =
        mount("tmpfs", dir_.path().c_str(), "tmpfs", 0, fmt::format("size={}m", mib).c_str()) == 0;
  }
  ~SmallDisk() {
    if (mounted_) umount2(dir_.path().c_str(), MNT_DETACH);
  }
  bool mounted() const { return mounted_; }
  const std::string& path() const { return dir_.path(); }

 private:
  TempDir dir_;
  bool mounted_ = false;
};

TEST_CASE("a full disk rejects writes with a clear error, keeps serving reads, and recovers") {
  SmallDisk disk(160);
  if (!disk.mounted()) {
    MESSAGE("SKIPPED: mounting a tmpfs needs root");
    return;
  }
  const std::string ballast = disk.path() + "/ballast";
  std::ofstream(ballast) << std::string(48u << 20, 'x');
  // The free-space reserve must be large enough to flush all memtables.
  NodeProcess node(disk.path() + "/data", {"--min_free_mb", "32", "--column_families", "2",
                                           "--cf_write_buffer_size_mb", "2"});
  node.start();
  io::FrameClient client = node.client();
  const std::string value = random_bytes(1, 100000);
  pb::Response rejected;
  uint32_t written = 0;
  for (; written < 3000; ++written) {
    rejected = put(client, fmt::format("k{}", written), value);
    if (rejected.has_error()) break;
  }
  REQUIRE(rejected.has_error());
  CHECK(rejected.error().code() == "DISK_FULL");
  CHECK(rejected.error().outcome() == pb::REJECTED);
  CHECK_FALSE(rejected.error().message().empty());
  CHECK(written > 0);
  CHECK(node.http("PUT", "/kv/x", R"({"value":"v"})").status == 503);
  for (uint32_t i = 0; i < written; i += 50)
    CHECK(get(client, fmt::format("k{}", i)).value().value() == value);
  CHECK(get(client, fmt::format("k{}", written)).has_not_found());

  std::filesystem::remove(ballast);
  CHECK(poll_until(30000, [&] { return put(client, "after", "v").has_ok(); }));
  CHECK(get(client, "after").value().value() == "v");
  node.signal(SIGTERM);
  CHECK(node.wait(5000) == 0);
}

TEST_CASE("a full disk accepts writes again after keys are deleted or a bucket is dropped" *
          doctest::test_suite("long")) {
  for (const bool drop : {false, true}) {
    CAPTURE(drop);
    SmallDisk disk(96);
    if (!disk.mounted()) {
      MESSAGE("SKIPPED: mounting a tmpfs needs root");
      return;
    }
    NodeProcess node(disk.path() + "/data",
                     {"--min_free_mb", "32", "--column_families", "2", "--cf_write_buffer_size_mb",
                      "2", "--ttl_sweep_interval_seconds", "1"});
    node.start();
    REQUIRE(node.http("POST", "/buckets", R"({"name":"b","type":"lww"})").status == 201);
    io::FrameClient client = node.client();
    pb::Request request;
    request.mutable_put()->set_bucket("b");
    // Tables in one run, blob files in the other.
    request.mutable_put()->set_value(random_bytes(1, drop ? 20'000 : 100'000));
    uint32_t written = 0;
    do {
      request.mutable_put()->set_key(std::to_string(written++));
    } while (call(client, request).has_ok());
    REQUIRE(call(client, request).error().code() == "DISK_FULL");

    if (drop) REQUIRE(node.http("DELETE", "/buckets/b").status == 200);
    for (uint32_t key = 0; !drop && key < written; ++key) {
      if (key % 10 == 0) continue;
      REQUIRE(node.http("DELETE", fmt::format("/bucket/b/{}", key)).status == 200);
    }
    const auto mostly_free = [&] {
      return std::filesystem::space(disk.path()).available > 72u << 20;
    };
    CHECK_MESSAGE(poll_until(120'000, mostly_free), node.log());
    CHECK(poll_until(30'000, [&] { return put(client, "after", "v").has_ok(); }));
    node.signal(SIGTERM);
    CHECK(node.wait(5000) == 0);
  }
}

TEST_CASE("a node exits if its store is replaced by a copy") {
  namespace fs = std::filesystem;
  TempDir dir;
  const fs::path store = dir.path() + "/store", copy = dir.path() + "/copy";
  NodeProcess node(dir.path());
  node.start();
  REQUIRE(node.http("PUT", "/kv/k", R"({"value":"v"})").status == 200);
  fs::create_directory(copy);
  for (const fs::path& file : fs::directory_iterator(store)) {
    std::error_code renamed_meanwhile;
    fs::copy(file, copy, renamed_meanwhile);
  }
  REQUIRE(renameat2(AT_FDCWD, copy.c_str(), AT_FDCWD, store.c_str(), RENAME_EXCHANGE) == 0);
  CHECK(node.wait(30'000) == 74);
  CHECK_MESSAGE(node.log().contains("was deleted, moved or replaced"), node.log());
}

TEST_CASE("other users cannot access a new data directory, or the store in an existing one") {
  namespace fs = std::filesystem;
  const auto is_private = [](const fs::path& path) {
    return (fs::status(path).permissions() & (fs::perms::group_all | fs::perms::others_all)) ==
           fs::perms::none;
  };
  TempDir dir;
  const fs::path data = dir.path() + "/data";
  NodeProcess node(data);
  const mode_t previous = umask(0);
  node.start();
  umask(previous);
  REQUIRE(node.http("PUT", "/kv/k", R"({"value":"v"})").status == 200);
  node.kill_hard();
  CHECK(is_private(data));
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(data)) {
    CHECK_MESSAGE(is_private(entry), entry.path());
    fs::permissions(entry, fs::perms(0755));
  }
  fs::permissions(data, fs::perms(0755));
  node.start();
  CHECK(node.http("GET", "/kv/k").status == 200);
  CHECK(is_private(data / "store"));
  CHECK(is_private(data / "vordb.lock"));
  CHECK_FALSE(is_private(data));  // it may be shared, such as a mount point
}

struct FileOffset {
  std::filesystem::path file;
  uint64_t offset = 0;
};

// Finds `bytes` in a table file under `directory`.
std::optional<FileOffset> find_in_tables(const std::string& directory, const std::string& bytes) {
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory)) {
    if (entry.path().extension() != ".sst") continue;
    const size_t at = read_file(entry.path()).find(bytes);
    if (at != std::string::npos) return FileOffset{entry.path(), at};
  }
  return std::nullopt;
}

constexpr uint32_t kKeys = 200;
constexpr size_t kValueBytes = 20000;

// Checks that every read returns either the written value or CORRUPT, and that both cases occur.
void check_corruption_is_reported(NodeProcess& node, uint32_t corrupt_key) {
  io::FrameClient client = node.client();
  uint32_t served = 0;
  for (uint32_t i = 0; i < kKeys; ++i) {
    const pb::Response response = get(client, fmt::format("k{}", i));
    CAPTURE(response.error().ShortDebugString());
    if (response.has_value()) {
      CHECK(i != corrupt_key);
      CHECK((response.value().value() == random_bytes(i, kValueBytes)));
      ++served;
    } else {
      REQUIRE(response.has_error());
      CHECK(response.error().code() == "CORRUPT");
    }
  }
  CHECK(served > 0);
  CHECK(get(client, fmt::format("k{}", corrupt_key)).error().code() == "CORRUPT");
}

TEST_CASE("a flipped byte in a table file is reported and never served") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data", {"--column_families", "1", "--cache_size_mb", "0"});
  node.start();
  {
    io::FrameClient client = node.client();
    for (uint32_t i = 0; i < kKeys; ++i) {
      REQUIRE(put(client, fmt::format("k{}", i), random_bytes(i, kValueBytes)).has_ok());
    }
  }
  node.signal(SIGTERM);
  CHECK(node.wait(5000) == 0);
  // The node fails to start if it reads the corrupt block during startup. In that case, corrupt
  // another value instead.
  bool reported_to_a_client = false;
  for (uint32_t key = 0; key < kKeys && !reported_to_a_client; key += 7) {
    const std::optional<FileOffset> location =
        find_in_tables(node.data_dir(), random_bytes(key, kValueBytes).substr(100, 100));
    if (!location) continue;
    io::flip_bit(location->file, location->offset, 6);
    node.launch();
    const bool exited = !poll_until(15000, [&] { return node.is_ready() || node.has_exited(); }) ||
                        node.has_exited();
    if (exited) {
      CHECK(node.wait() == 1);
      CHECK(node.log().contains("Corruption"));
      io::flip_bit(location->file, location->offset, 6);
      continue;
    }
    check_corruption_is_reported(node, key);
    reported_to_a_client = true;
  }
  CHECK(reported_to_a_client);
}

TEST_CASE("three nodes: a node with a corrupt table file is rebuilt from the other replicas" *
          doctest::test_suite("long")) {
  // Small caches force reads to go to the disk.
  Cluster cluster(3,
                  {"--column_families", "1", "--cache_size_mb", "0", "--block_cache_size_mb", "1"});
  io::FrameClient client = cluster.node(3).client();
  for (uint32_t i = 0; i < kKeys; ++i) {
    REQUIRE(put(client, fmt::format("k{}", i), random_bytes(i, kValueBytes)).has_ok());
  }
  // The file may have just been compacted and never be read again. Then corrupt another one.
  const auto detected = [&] { return has_substring(cluster.node(3).log(), "is corrupt"); };
  for (uint32_t key = 0; key < kKeys && !detected(); key += 7) {
    const std::optional<FileOffset> location =
        find_in_tables(cluster.node(3).data_dir(), random_bytes(key, kValueBytes).substr(100, 100));
    if (!location || !io::try_flip_bit(location->file, location->offset, 6)) continue;
    REQUIRE(cluster.node(3).http("POST", "/admin/full-sync").status == 200);
    poll_until(5000, detected);
  }
  REQUIRE(detected());
  const auto rejoined = [&] {
    return has_substring(cluster.node(1).http("GET", "/admin/members").body, R"("node":4)");
  };
  CHECK(poll_until(60000, rejoined));
  cluster.wait_until_stable({1, 2, 3});
  for (uint32_t i = 0; i < kKeys; ++i) {
    CAPTURE(i);
    const auto same = [&] {
      return get(client, fmt::format("k{}", i)).value().value() == random_bytes(i, kValueBytes);
    };
    CHECK(poll_until(10000, same));
  }
}

}  // namespace
}  // namespace vordb::server::process_disk_test
