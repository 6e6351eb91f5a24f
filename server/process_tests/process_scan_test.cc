// A snapshot sent to a new replica implies that every entry it omits was deleted. A scan that ends
// early because of corruption would therefore delete acknowledged data on all replicas.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <csignal>

#include "io/rocks/data_dir.h"
#include "io/testing/small_store.h"
#include "proto/client.pb.h"
#include "rocksdb/db.h"
#include "server/process_tests/cluster_harness.h"

namespace vordb::server::process_scan_test {
namespace {

constexpr int kKeys = 5000, kPipeline = 50;

std::string value_of(int key) { return fmt::format("{:x<2500}", key); }

void write_keys(NodeProcess& node) {
  io::FrameClient client = node.client();
  for (int first = 0; first < kKeys; first += kPipeline) {
    for (int key = first; key < first + kPipeline; ++key) {
      pb::Request request;
      request.mutable_put()->set_key(std::to_string(key));
      request.mutable_put()->set_value(value_of(key));
      request.mutable_put()->set_w(3);
      client.queue(request);
    }
    REQUIRE(client.flush().ok());
    for (int i = 0; i < kPipeline; ++i) {
      pb::Response response;
      REQUIRE(client.receive(&response).ok());
      REQUIRE_MESSAGE(response.has_ok(), response.ShortDebugString());
    }
  }
}

// Errors are retried, because the corrupt node rebuilds itself meanwhile.
int count_lost_keys(NodeProcess& node) {
  io::FrameClient client = node.client();
  int lost = 0;
  for (int key = 0; key < kKeys; ++key) {
    pb::Request request;
    request.mutable_get()->set_key(std::to_string(key));
    request.mutable_get()->set_r(2);
    pb::Response response;
    const bool served = poll_until(60'000, [&] {
      REQUIRE(client.call(request, &response).ok());
      return !response.has_error();
    });
    REQUIRE_MESSAGE(served, response.ShortDebugString(), node.log());
    lost += response.value().value() != value_of(key);
  }
  return lost;
}

// Compacts first, so that no later compaction finds the corruption before a scan does.
void corrupt_start_of_second_table(const std::string& data_dir) {
  const auto store =
      io::open_store(io::small_store_options(io::DataDir::store_path_in(data_dir), 1));
  rocksdb::CompactRangeOptions options;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  REQUIRE(store->db().CompactRange(options, store->family(1), nullptr, nullptr).ok());
  rocksdb::ColumnFamilyMetaData files;
  store->db().GetColumnFamilyMetaData(store->family(1), &files);
  REQUIRE(files.levels[1].files.size() >= 3);
  const rocksdb::SstFileMetaData& table = files.levels[1].files[1];
  io::flip_bit(table.db_path + table.name, 200, 0);
}

TEST_CASE("three nodes: a corrupt table on one and a disk replacement on another lose no key" *
          doctest::test_suite("long")) {
  Cluster cluster(3, {"--ring_size", "2", "--column_families", "1", "--cache_size_mb", "0"});
  write_keys(cluster.node(1));
  cluster.node(1).signal(SIGTERM);
  REQUIRE(cluster.node(1).wait(30'000) == 0);
  corrupt_start_of_second_table(cluster.node(1).data_dir());
  cluster.start(1);
  cluster.wait_until_stable({1, 2, 3});

  cluster.node(3).kill_hard();
  cluster.wipe(3);
  cluster.start(3);
  cluster.join(3, 2);
  cluster.wait_until_stable({1, 2, 3});
  CHECK(count_lost_keys(cluster.node(3)) == 0);
  CHECK(count_lost_keys(cluster.node(2)) == 0);
}

}  // namespace
}  // namespace vordb::server::process_scan_test
