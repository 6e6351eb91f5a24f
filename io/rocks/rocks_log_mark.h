// The log mark records how far the write-ahead log (WAL) and the manifest are known to be synced,
// so that recovery can distinguish a torn final write from the loss of synced data.
//
// It is a small file next to the WAL. A background thread replaces it atomically, so commits never
// wait for it.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "io/rocks/disk_watchdog.h"

namespace rocksdb {
class DB;
}

namespace vordb::io {

class FileGuard;

struct LogMark {
  uint64_t log_number = 0;    // the active WAL file
  uint64_t synced_bytes = 0;  // synced length of that file; older files are fully synced
  uint64_t sequence = 0;      // sequence number of the last synced write
  bool buffered = false;      // periodic sync mode: several records may be unsynced at once
  std::string boot_id;        // kernel boot ID; empty if unknown
  // The manifest's file name and synced length. LogMarkWriter sets them.
  std::string manifest = {};
  uint64_t manifest_bytes = 0;

  bool operator==(const LogMark&) const = default;
};

// Returns an ID that changes with every reboot, or an empty string if it is unavailable.
std::string kernel_boot_id();

// Returns NotFound if there is no mark, DataLoss if it is corrupt, and FailedPrecondition if it has
// a later version.
absl::StatusOr<LogMark> read_log_mark(const std::string& directory);
// The mark is durable when this returns OK. Returns Unavailable after an I/O error.
absl::Status write_log_mark(const std::string& directory, const LogMark& mark);

// Keeps the log mark file of an open store up to date.
class LogMarkWriter {
 public:
  using LogCallback = std::function<void(std::string_view)>;

  // Writes the initial mark before it returns. A failure to write a mark is only logged: the
  // previous mark is still a valid lower bound, and the node must keep running on a full disk.
  // `files` are checked before each mark, and so every 3 s. The referenced objects must outlive
  // this one. `log` may be null.
  LogMarkWriter(rocksdb::DB& db, DiskWatchdog& watchdog, FileGuard& files, std::string directory,
                bool buffered, LogCallback log);
  // Writes the pending mark, if any.
  ~LogMarkWriter();
  LogMarkWriter(const LogMarkWriter&) = delete;
  LogMarkWriter& operator=(const LogMarkWriter&) = delete;

  // Returns the current end of the log, or nullopt after an I/O error. No write may be in progress.
  std::optional<LogMark> current_end() const;
  // Writes `mark` in the background. The WAL must already be synced up to that position.
  // Thread-safe.
  void publish(LogMark mark);

 private:
  void write(LogMark mark);
  void run();

  rocksdb::DB& db_;
  DiskWatchdog& watchdog_;
  FileGuard& files_;
  const std::string directory_;
  const bool buffered_;
  const LogCallback log_;
  const std::string boot_id_ = kernel_boot_id();
  bool last_write_failed_ = false;    // used only by the writer thread
  std::optional<LogMark> last_mark_;  // used only by the writer thread

  std::mutex mutex_;
  std::condition_variable wake_;
  std::optional<LogMark> pending_mark_;  // guarded by mutex_
  bool stop_ = false;                    // guarded by mutex_
  std::thread thread_;
};

}  // namespace vordb::io
