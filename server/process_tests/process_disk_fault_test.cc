// Real nodes under disk faults, with clients that check every response against an exact model.
//
// A round injects one fault. VORDB_DISK_FAULT_SECONDS makes each test continue for that long, and
// VORDB_DISK_FAULT_SEED selects the requests and faults. Thread timing is not reproducible.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <deque>
#include <filesystem>
#include <random>
#include <thread>

#include "io/rocks/rocks_store.h"
#include "server/process_tests/cluster_harness.h"
#include "server/process_tests/disk_fault_injector.h"
#include "server/process_tests/model_client.h"
#include "sim/replay/seed_test.h"

namespace vordb::server::process_disk_fault_test {
namespace {

using Control = io::DiskFaultControl;
using Target = io::DiskFaultTarget;

constexpr int kClients = 4;
constexpr int kTimeoutMs = 60'000;

// The caches are so small that reads reach the table files.
std::vector<std::string> node_flags(const std::string& durability) {
  return {"--durability",        durability,          "--ring_size=4",
          "--column_families=1", "--cache_size_mb=0", "--block_cache_size_mb=1"};
}

struct Fault {
  std::string name;
  io::DiskFaultRule Control::* rule;  // null: stall the syncs
  Target target;
  uint32_t one_in;
  uint64_t count = 1;  // injections to wait for, unless the node exits
};

const std::vector<Fault> kFaults = {
    {"short writes", &Control::short_write, Target::kAllFiles, 2, 200},
    {"stalled syncs", nullptr, Target::kAllFiles, 0},
    {"EIO reading a table", &Control::read_error, Target::kTables, 20, 10},
    {"ENOSPC in the WAL", &Control::no_space, Target::kWal, 50},
    {"EIO syncing the WAL", &Control::sync_error, Target::kWal, 3},
    {"EIO writing the WAL", &Control::write_error, Target::kWal, 50},
    {"ENOSPC in a table", &Control::no_space, Target::kTables, 2},
    {"EIO writing a table", &Control::write_error, Target::kTables, 2},
    {"EIO syncing a table", &Control::sync_error, Target::kTables, 2},
    {"crash before syncing a table", &Control::crash_before_sync, Target::kTables, 2},
    {"ENOSPC in the manifest", &Control::no_space, Target::kManifest, 2},
    {"EIO writing the manifest", &Control::write_error, Target::kManifest, 2},
    {"EIO syncing the manifest", &Control::sync_error, Target::kManifest, 2},
    {"crash before syncing the manifest", &Control::crash_before_sync, Target::kManifest, 2},
};

class FaultTest {
 public:
  FaultTest(size_t node_count, const std::string& durability)
      : cluster_(node_count, node_flags(durability)), durability_(durability) {
    for (size_t number = 1; number <= node_count; ++number) {
      NodeProcess& node = *nodes_.emplace_back(&cluster_.node(number));
      node.kill_hard();
      disks_.emplace_back(node).faults().random_state = random_();
    }
    start_nodes();
    for (int i = 0; i < kClients; ++i)
      clients_.emplace_back(fmt::format("client{}", i), nodes_, random_());
  }

  void run(size_t min_rounds) {
    const std::chrono::seconds duration(
        sim::number_from_environment("VORDB_DISK_FAULT_SECONDS", 0, 0, 1'000'000));
    const auto end = std::chrono::steady_clock::now() + duration;
    size_t round = 0;
    for (; round < min_rounds || std::chrono::steady_clock::now() < end; ++round) {
      const Fault& fault = kFaults[(seed_ + round) % kFaults.size()];
      INFO("VORDB_DISK_FAULT_SEED=", seed_, ", round ", round, ": ", fault.name);
      const size_t victim = random_() % nodes_.size();
      run_load(fault, victim);
      if (random_() % 2 == 0) interrupt_recovery(victim);
      start_nodes();
      for (ModelClient& client : clients_) {
        client.verify_all();
        REQUIRE(client.violation() == "");
      }
    }
    MESSAGE("seed ", seed_, ": ", round, " rounds, ", succeeded_.load(), " successful requests, ",
            truncated_bytes_, " unsynced bytes discarded");
  }

 private:
  static void launch(NodeProcess& node) {
    std::filesystem::remove(node.data_dir() + ".log");  // keeps failure messages short
    node.launch();
  }

  void start_nodes() {
    for (NodeProcess* node : nodes_) launch(*node);
    for (NodeProcess* node : nodes_) {
      const bool done = poll_until(kTimeoutMs, [&] {
        return node->has_exited() ||
               (node->is_ready() && node->http("GET", "/readyz").status == 200);
      });
      REQUIRE_MESSAGE((done && !node->has_exited()), node->log());
    }
  }

  // Injects `fault` under load, then crashes all nodes while requests are in flight.
  void run_load(const Fault& fault, size_t victim) {
    NodeProcess& node = *nodes_[victim];
    Control& faults = disks_[victim].faults();
    std::vector<std::jthread> threads;
    threads.reserve(clients_.size());
    for (ModelClient& client : clients_)
      threads.emplace_back([this, &client](const std::stop_token& stop) { send(client, stop); });
    uint64_t goal = succeeded_ + 50 + random_() % 200;
    REQUIRE_MESSAGE(poll_until(kTimeoutMs, [&] { return succeeded_ >= goal; }), node.log());

    const std::atomic<uint64_t>& injected =
        fault.rule ? (faults.*fault.rule).injected_count : faults.delayed_syncs;
    const uint64_t before = injected;
    faults.target = fault.target;
    faults.stall_syncs = !fault.rule;
    if (fault.rule) (faults.*fault.rule).one_in = fault.one_in;
    poll_until(kTimeoutMs, [&] { return injected >= before + fault.count || node.has_exited(); });
    REQUIRE_MESSAGE(injected > before, node.log());

    // Gives the node the chance to acknowledge writes that it should not.
    if (random_() % 2 == 0) disks_[victim].clear_faults();
    goal = succeeded_ + 100;
    poll_until(100, [&] { return succeeded_ >= goal; });
    if (node.has_exited()) {
      const bool killed = fault.rule == &Control::crash_before_sync;
      CHECK_MESSAGE(node.wait() == (killed ? -SIGKILL : io::RocksStore::kExitCode), node.log());
      CHECK_MESSAGE((fault.rule && fault.rule != &Control::short_write), node.log());
    }
    for (NodeProcess* other : nodes_) {
      if (other != &node) CHECK_MESSAGE(!other->has_exited(), other->log());
      other->kill_hard();
    }
    for (size_t index = 0; index < nodes_.size(); ++index) crash(index);
  }

  void send(ModelClient& client, const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      if (client.step()) {
        ++succeeded_;
      } else {
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
      }
    }
  }

  // A start that meets a fault may fail, but must leave the store recoverable.
  void interrupt_recovery(size_t victim) {
    NodeProcess& node = *nodes_[victim];
    const Fault& fault = kFaults[random_() % kFaults.size()];
    if (!fault.rule) return;
    (disks_[victim].faults().*fault.rule).one_in = uint32_t(5 + random_() % 30);
    launch(node);
    REQUIRE_MESSAGE(poll_until(kTimeoutMs, [&] { return node.has_exited() || node.is_ready(); }),
                    node.log());
    crash(victim);
  }

  // `buffered` may lose acknowledged writes in a power loss, so there the page cache survives.
  void crash(size_t index) {
    nodes_[index]->kill_hard();
    if (durability_ == "buffered") {
      disks_[index].mark_all_durable();
    } else if (random_() % 4 != 0) {
      truncated_bytes_ += disks_[index].cut_power(random_());
    }
    disks_[index].clear_faults();
  }

  const uint64_t seed_ =
      sim::number_from_environment("VORDB_DISK_FAULT_SEED", sim::first_test_seed());
  std::mt19937_64 random_{seed_};
  Cluster cluster_;
  const std::string durability_;
  std::vector<NodeProcess*> nodes_;
  std::deque<DiskFaultInjector> disks_;
  std::vector<ModelClient> clients_;
  std::atomic<uint64_t> succeeded_ = 0;
  uint64_t truncated_bytes_ = 0;
};

TEST_CASE("disk faults: one node matches the model through I/O errors and power losses" *
          doctest::test_suite("long")) {
  FaultTest(1, "fsync").run(kFaults.size());
}

TEST_CASE("disk faults: one buffered node matches the model through I/O errors and crashes" *
          doctest::test_suite("long")) {
  FaultTest(1, "buffered").run(kFaults.size() / 2);
}

TEST_CASE("disk faults: three nodes match the model through I/O errors and power losses") {
  FaultTest(3, "fsync").run(2);
}

TEST_CASE("a node starts after a failed WAL sync during startup and a power loss") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data", node_flags("fsync"));
  DiskFaultInjector disk(node);
  node.start();
  REQUIRE(node.http("PUT", "/kv/k", R"({"value":"v"})").status == 200);
  disk.cut_power();
  // A start has only a few WAL syncs, so these attempts fail each of them.
  for (int attempt = 0; attempt < 12; ++attempt) {
    disk.faults().target = Target::kWal;
    disk.faults().sync_error.one_in = 2;
    node.launch();
    REQUIRE(poll_until(kTimeoutMs, [&] { return node.has_exited() || node.is_ready(); }));
    disk.cut_power();
  }
  CHECK(disk.faults().sync_error.injected_count > 0);
  disk.clear_faults();
  node.start();
  CHECK(node.http("GET", "/kv/k").status == 200);
}

TEST_CASE("a power loss leaves a buffered node with a prefix that includes all synced writes") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data", {"--durability", "buffered", "--ring_size", "4"});
  DiskFaultInjector disk(node);
  node.start();
  // A slow sync overlaps with many writes, which it does not cover.
  disk.faults().target = Target::kWal;
  disk.faults().sync_delay_ms = 100;
  int written = 0, synced = 0;
  REQUIRE(poll_until(kTimeoutMs, [&] {
    REQUIRE(node.http("PUT", fmt::format("/kv/{}", written++), R"({"value":"v"})").status == 200);
    if (disk.faults().delayed_syncs < 2) synced = written;
    return disk.faults().delayed_syncs >= 4;
  }));
  disk.cut_power(sim::first_test_seed());
  disk.clear_faults();
  node.start();
  const auto status_of = [&](int key) {
    return node.http("GET", fmt::format("/kv/{}", key)).status;
  };
  int key = 0;
  while (key < written && status_of(key) == 200) ++key;
  CHECK(key >= synced);
  for (; key < written; ++key) CHECK(status_of(key) == 404);
}

}  // namespace
}  // namespace vordb::server::process_disk_fault_test
