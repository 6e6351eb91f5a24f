// Implements the RocksDB fixture (rocks_disk_fixture.h), and tests that a second process cannot
// open a store that is in use.
#include "properties/rocks_disk_fixture.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <condition_variable>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <mutex>
#include <utility>

#include <doctest/doctest.h>

#include "absl/strings/str_split.h"
#include "core/base/assert.h"
#include "io/rocks/rocks_disk.h"
#include "properties/disk_model.h"

namespace vordb::properties {

namespace {

// Environment variable that passes the command to a child process.
constexpr char kCommandVariable[] = "VORDB_DISK_CHILD";
constexpr int kReportFd = 3;

class RocksDiskFixture : public DiskFixture {
 public:
  explicit RocksDiskFixture(io::RocksStoreOptions options) : options_(std::move(options)) {
    open();
  }
  ~RocksDiskFixture() override { close(); }

  std::string name() const override {
    return options_.buffered ? "rocks, buffered" : "rocks, fsync";
  }
  Disk& disk(uint16_t shard) override { return *disks_[shard]; }
  void reopen() override {
    close();
    open();
  }

 protected:
  void wait() override {
    std::unique_lock lock(mutex_);
    posted_.wait(lock, [this] { return !inbox_.empty(); });
    for (Event& event : inbox_) events_.push_back(std::move(event));
    inbox_.clear();
  }

 private:
  void open() {
    auto opened = io::RocksStore::open(options_, [](std::string_view) {});
    REQUIRE_MESSAGE(opened.ok(), opened.status());
    store_ = *std::move(opened);
    for (uint16_t shard = 0; shard < kShards; ++shard) {
      disks_.push_back(
          std::make_unique<io::RocksDisk>(*store_, [this, shard](std::vector<DiskEvent> events) {
            const std::lock_guard lock(mutex_);
            for (DiskEvent& event : events) inbox_.push_back({shard, std::move(event)});
            posted_.notify_one();
          }));
    }
  }

  void close() {
    disks_.clear();
    store_.reset();
  }

  io::RocksStoreOptions options_;
  std::mutex mutex_;
  std::condition_variable posted_;
  std::vector<Event> inbox_;  // guarded by mutex_
  std::unique_ptr<io::RocksStore> store_;
  std::vector<std::unique_ptr<io::RocksDisk>> disks_;
};

class TempRocksDiskFixture : public DiskFixture {
 public:
  explicit TempRocksDiskFixture(bool buffered)
      : fixture_(std::make_unique<RocksDiskFixture>(small_store_options(temp_.store(), buffered))) {
  }
  std::string name() const override { return fixture_->name(); }
  Disk& disk(uint16_t shard) override { return fixture_->disk(shard); }
  void reopen() override { fixture_->reopen(); }

 protected:
  void wait() override { events_.push_back(fixture_->next_event()); }

 private:
  StoreDirectory temp_;
  std::unique_ptr<RocksDiskFixture> fixture_;
};

// Re-executes this binary to run the skipped test case below with `command`. A plain fork is not
// enough, because the child would lack RocksDB's background threads.
int start_child(const std::string& command, int report_fd) {
  const int pid = ::fork();
  REQUIRE(pid >= 0);
  if (pid != 0) return pid;
  if (report_fd == kReportFd) {
    ::fcntl(kReportFd, F_SETFD, 0);
  } else {
    ::dup2(report_fd, kReportFd);
  }
  ::setenv(kCommandVariable, command.c_str(), 1);
  ::execl("/proc/self/exe", "disk-child", "--no-skip", "--test-case=disk test child process",
          nullptr);
  ::_exit(127);
}

void send_to_parent(const void* bytes, size_t size) {
  // Pipe writes this small are atomic. A failure means that the parent has gone.
  if (::write(kReportFd, bytes, size) != ssize_t(size)) ::_exit(1);
}

// A writer's report to its parent: a batch number and the current Disk::position().
struct WriterReport {
  uint64_t number = 0;
  uint64_t position = 0;
};

[[noreturn]] void write_until_killed(const std::string& directory, uint64_t seed, bool buffered) {
  io::RocksStoreOptions options = small_store_options(directory, buffered);
  auto store = io::RocksStore::open(options, [](std::string_view) {});
  if (!store.ok()) ::_exit(1);
  std::mutex mutex;
  std::condition_variable freed;
  uint64_t durable = 0;
  io::RocksDisk disk(**store, [&](std::vector<DiskEvent> events) {
    const WriterReport report{events.back().op, (*store)->group_commit().position()};
    send_to_parent(&report, sizeof report);
    const std::lock_guard lock(mutex);
    durable = events.back().op;
    freed.notify_one();
  });
  sim::Chooser chooser(seed);
  for (uint64_t n = 0;;) {
    for (uint64_t burst = chooser.between(1, 5); burst > 0; --burst) {
      ++n;
      disk.commit(ActorId{}, n, numbered_batch(seed, n, DiskFixture::kFamilies));
    }
    disk.end_turn();
    // A batch that was read must survive a crash, just like an acknowledged one.
    const uint64_t seen =
        last_batch_number(disk.read_at_start(DiskFixture::point_request(kMetaFamily, "n")).records);
    const WriterReport report{seen, disk.position()};
    if (seen != 0) send_to_parent(&report, sizeof report);
    std::unique_lock lock(mutex);
    freed.wait(lock, [&] { return durable + 20 > n; });
  }
}

TEST_CASE("disk test child process" * doctest::skip()) {
  const char* command = std::getenv(kCommandVariable);
  REQUIRE(command != nullptr);
  const std::vector<std::string> words = absl::StrSplit(command, '|');
  if (words[0] == "write") write_until_killed(words[1], std::stoull(words[2]), words[3] == "1");
  const auto store = io::RocksStore::open(small_store_options(words[1], false), nullptr);
  const std::string text = store.status().ToString();
  send_to_parent(text.data(), text.size());
  ::_exit(0);
}

TEST_CASE("disk, rocks: a second process cannot open the store, and gets a clear error") {
  StoreDirectory temp;
  {
    const auto fixture = make_rocks_fixture(small_store_options(temp.store(), false));
    const std::string error = open_in_child_process(temp.store());
    CHECK(error.contains("FAILED_PRECONDITION"));
    CHECK(error.contains(temp.store() + " is in use by another process"));
  }
  CHECK(open_in_child_process(temp.store()) == "OK");
}

}  // namespace

std::vector<std::string> StoreDirectory::files(const std::string& suffix) const {
  std::vector<std::string> paths;
  for (const auto& entry : std::filesystem::directory_iterator(store())) {
    if (entry.path().string().ends_with(suffix)) paths.push_back(entry.path().string());
  }
  std::sort(paths.begin(), paths.end());
  return paths;
}

io::RocksStoreOptions small_store_options(const std::string& directory, bool buffered) {
  io::RocksStoreOptions options;
  options.directory = directory;
  options.column_families = DiskFixture::kFamilies - 1;
  options.cf_write_buffer_size_mb = 1;
  options.block_cache_size_mb = 8;
  options.min_free_mb = 8;
  options.buffered = buffered;
  options.sync_interval_ms = 20;
  return options;
}

std::unique_ptr<DiskFixture> make_rocks_fixture(const io::RocksStoreOptions& options) {
  return std::make_unique<RocksDiskFixture>(options);
}

std::unique_ptr<DiskFixture> make_rocks_fixture(bool buffered) {
  return std::make_unique<TempRocksDiskFixture>(buffered);
}

std::vector<std::unique_ptr<DiskFixture>> make_all_fixtures() {
  std::vector<std::unique_ptr<DiskFixture>> fixtures;
  fixtures.reserve(8);
  for (uint64_t seed = 0; seed < 6; ++seed) fixtures.push_back(make_sim_fixture(seed));
  for (const bool buffered : {false, true}) fixtures.push_back(make_rocks_fixture(buffered));
  return fixtures;
}

WriterProcess::WriterProcess(const std::string& directory, uint64_t seed, bool buffered) {
  int ends[2];
  REQUIRE(::pipe2(ends, O_CLOEXEC) == 0);
  const std::string command =
      "write|" + directory + "|" + std::to_string(seed) + "|" + (buffered ? "1" : "0");
  pid_ = start_child(command, ends[1]);
  ::close(ends[1]);
  pipe_ = ends[0];
}

WriterProcess::~WriterProcess() {
  if (pid_ != 0) kill();
  ::close(pipe_);
}

uint64_t WriterProcess::next_report() {
  WriterReport report;
  if (::read(pipe_, &report, sizeof report) != ssize_t(sizeof report)) return 0;
  position_ = std::max(position_, report.position);
  return report.number;
}

void WriterProcess::kill() {
  ::kill(pid_, SIGKILL);
  ::waitpid(pid_, nullptr, 0);
  pid_ = 0;
}

int WriterProcess::exit_code() {
  int status = 0;
  ::waitpid(pid_, &status, 0);
  pid_ = 0;
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

std::string open_in_child_process(const std::string& directory) {
  int ends[2];
  REQUIRE(::pipe2(ends, O_CLOEXEC) == 0);
  const int pid = start_child("open|" + directory, ends[1]);
  ::close(ends[1]);
  std::string text;
  char buffer[512];
  for (ssize_t got; (got = ::read(ends[0], buffer, sizeof buffer)) > 0;) {
    text.append(buffer, size_t(got));
  }
  ::close(ends[0]);
  ::waitpid(pid, nullptr, 0);
  return text;
}

}  // namespace vordb::properties
