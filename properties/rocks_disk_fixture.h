// The RocksDB fixture for the Disk contract tests, and a child process that writes to a store until
// it is killed.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "io/rocks/rocks_store.h"
#include "io/testing/files.h"
#include "properties/disk_fixture.h"

namespace vordb::properties {

// A temporary directory that contains a store.
class StoreDirectory : public io::TempDir {
 public:
  std::string store() const { return path() + "/store"; }
  // Returns the store's files whose names end in `suffix`, oldest first.
  std::vector<std::string> files(const std::string& suffix) const;
};

// Options with small buffers and caches. If `buffered`, commits do not wait for fsync.
io::RocksStoreOptions small_store_options(const std::string& directory, bool buffered);

// Opens the store in a directory that outlives the fixture. Opening must succeed.
std::unique_ptr<DiskFixture> make_rocks_fixture(const io::RocksStoreOptions& options);

// A child process that commits numbered_batch(seed, 1..) to `directory` in groups, as fast as it
// can, until it is killed or its disk fails. It reports each group that became durable and each
// batch number that it read back.
class WriterProcess {
 public:
  WriterProcess(const std::string& directory, uint64_t seed, bool buffered);
  // Kills the process if it is still running.
  ~WriterProcess();
  WriterProcess(const WriterProcess&) = delete;
  WriterProcess& operator=(const WriterProcess&) = delete;

  // Returns the next reported batch number: the last batch of a durable group, or the result of a
  // read. Returns 0 once the process has exited and all reports are consumed.
  uint64_t next_report();
  // The highest Disk::position() in the reports consumed so far.
  uint64_t position() const { return position_; }
  // Sends SIGKILL. next_report() then returns the remaining reports.
  void kill();
  // Waits for the process to exit by itself and returns its exit code.
  int exit_code();

 private:
  int pid_ = 0;
  int pipe_ = -1;
  uint64_t position_ = 0;
};

// Opens `directory` from another process and returns the text of the resulting status.
std::string open_in_child_process(const std::string& directory);

}  // namespace vordb::properties
