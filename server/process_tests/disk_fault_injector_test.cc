#include "server/process_tests/disk_fault_injector.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <doctest/doctest.h>
#include <fstream>
#include <future>
#include <random>
#include <vector>

#include "io/rocks/data_dir.h"

namespace vordb::server {
namespace {

std::vector<std::filesystem::path> list_directory(const std::filesystem::path& directory) {
  if (!std::filesystem::exists(directory)) return {};
  return {std::filesystem::directory_iterator(directory), {}};
}

std::string inode_of(const std::filesystem::path& path) {
  struct stat file;
  REQUIRE(stat(path.c_str(), &file) == 0);
  return std::to_string(file.st_ino);
}

void create_sparse_file(const std::filesystem::path& path, uint64_t size) {
  std::ofstream(path).close();
  std::filesystem::resize_file(path, size);
}

}  // namespace

DiskFaultInjector::DiskFaultInjector(NodeProcess& node)
    : node_(node),
      store_(std::filesystem::weakly_canonical(io::DataDir::store_path_in(node.data_dir()))),
      state_(node.data_dir() + ".faults") {
  REQUIRE(node.pid() == -1);
  REQUIRE(std::filesystem::create_directory(state_));
  create_sparse_file(state_ / "control", sizeof *control_);
  const int fd = open((state_ / "control").c_str(), O_RDWR | O_CLOEXEC);
  void* mapped = mmap(nullptr, sizeof *control_, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  close(fd);
  REQUIRE(mapped != MAP_FAILED);
  control_ = static_cast<io::DiskFaultControl*>(mapped);
  mark_all_durable();
  // The dynamic linker only warns about a missing library.
  const std::string library = VORDB_LIB_DIR "/libvordb_disk_faults.so";
  REQUIRE(std::filesystem::exists(library));
  node.set_environment({{"LD_PRELOAD", library},
                        {"ASAN_OPTIONS", "verify_asan_link_order=0"},
                        {io::kDiskFaultStateVariable, state_},
                        {io::kDiskFaultStoreVariable, store_}});
}

DiskFaultInjector::~DiskFaultInjector() {
  node_.kill_hard();
  node_.set_environment({});
  munmap(control_, sizeof *control_);
  std::error_code ignored;
  std::filesystem::remove_all(state_, ignored);
}

void DiskFaultInjector::clear_faults() {
  for (io::DiskFaultRule* rule :
       {&control_->read_error, &control_->write_error, &control_->no_space, &control_->short_write,
        &control_->sync_error, &control_->crash_before_sync})
    rule->one_in = 0;
  control_->stall_syncs = false;
  control_->sync_delay_ms = 0;
  control_->target = io::DiskFaultTarget::kAllFiles;
}

uint64_t DiskFaultInjector::cut_power(uint64_t seed) {
  node_.kill_hard();
  std::mt19937_64 random(seed);
  const auto survives = [&] { return seed != 0 && random() % 2 == 0; };
  if (!survives()) restore_synced_entries();
  uint64_t truncated = 0;
  for (const std::filesystem::path& file : list_directory(store_)) {
    const std::filesystem::path record = state_ / (inode_of(file) + ".synced");
    const uint64_t size = std::filesystem::file_size(file);
    uint64_t kept = std::filesystem::exists(record) ? std::filesystem::file_size(record) : 0;
    if (kept >= size) continue;
    if (survives()) kept += random() % (size - kept + 1);
    std::filesystem::resize_file(file, kept);
    truncated += size - kept;
  }
  mark_all_durable();
  return truncated;
}

void DiskFaultInjector::restore_synced_entries() {
  for (const std::filesystem::path& file : list_directory(store_)) std::filesystem::remove(file);
  std::ifstream entries(state_ / "entries");
  for (std::string inode, name; entries >> inode >> name;)
    std::filesystem::create_hard_link(state_ / inode, store_ / name);
}

void DiskFaultInjector::mark_all_durable() {
  for (const std::filesystem::path& record : list_directory(state_)) {
    if (record.filename() != "control") std::filesystem::remove(record);
  }
  std::ofstream entries(state_ / "entries");
  for (const std::filesystem::path& file : list_directory(store_)) {
    const std::string inode = inode_of(file);
    std::filesystem::create_hard_link(file, state_ / inode);
    create_sparse_file(state_ / (inode + ".synced"), std::filesystem::file_size(file));
    entries << inode << ' ' << file.filename().string() << '\n';
  }
}

TEST_CASE("disk fault injector: a write waits for a stalled or slow sync until it is released") {
  TempDir dir;
  NodeProcess node(dir.path() + "/data");
  DiskFaultInjector disk(node);
  node.start();
  for (const bool stall : {true, false}) {
    const uint64_t before = disk.faults().delayed_syncs;
    disk.faults().stall_syncs = stall;
    disk.faults().sync_delay_ms = stall ? 0 : 60'000;
    auto put = std::async(std::launch::async,
                          [&] { return node.http("PUT", "/kv/k", R"({"value":"v"})").status; });
    CHECK(poll_until(15'000, [&] { return disk.faults().delayed_syncs > before; }));
    CHECK(put.wait_for(std::chrono::milliseconds(100)) == std::future_status::timeout);
    disk.clear_faults();
    CHECK(put.get() == 200);
  }
}

TEST_CASE("disk fault injector: a power loss discards an unsynced write, a crash does not") {
  for (const bool power_loss : {true, false}) {
    TempDir dir;
    NodeProcess node(dir.path() + "/data");
    DiskFaultInjector disk(node);
    node.start();
    REQUIRE(node.http("PUT", "/kv/synced", R"({"value":"v"})").status == 200);
    node.kill_hard();
    node.start({"--durability", "buffered"});
    disk.faults().stall_syncs = true;
    REQUIRE(node.http("PUT", "/kv/unsynced", R"({"value":"v"})").status == 200);
    node.kill_hard();
    if (power_loss) disk.cut_power();
    disk.clear_faults();
    node.start();
    CHECK(node.http("GET", "/kv/synced").status == 200);
    CHECK(node.http("GET", "/kv/unsynced").status == (power_loss ? 404 : 200));
  }
}

}  // namespace vordb::server
