#include "io/rocks/rocks_log_mark.h"

#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "io/rocks/file_guard.h"
#include "io/rocks/rocks_log_scan.h"
#include "rocksdb/db.h"
#include "rocksdb/transaction_log.h"

namespace vordb::io {
namespace {

// RocksDB does not use these names, and ignores files that it does not recognize.
constexpr char kName[] = "/SYNCED";
constexpr char kNewName[] = "/SYNCED.new";

constexpr char kVersionLine[] = "synced 1\n";

std::string with_checksum(const std::string& text) {
  return absl::StrCat(text, "crc32c ", absl::StrFormat("%08x", crc32c(text)), "\n");
}

std::string to_text(const LogMark& mark) {
  return with_checksum(absl::StrCat(
      kVersionLine, "log ", mark.log_number, "\nbytes ", mark.synced_bytes, "\nsequence ",
      mark.sequence, "\ndurability ", mark.buffered ? "buffered" : "fsync", "\nboot ", mark.boot_id,
      "\nmanifest ", mark.manifest, "\nmanifest_bytes ", mark.manifest_bytes, "\n"));
}

// Unknown lines are ignored. Record format 6 has none for the manifest.
std::optional<LogMark> from_text(const std::string& text) {
  LogMark mark;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::pair<absl::string_view, absl::string_view> field =
        absl::StrSplit(line, absl::MaxSplits(' ', 1));
    if (field.first == "log" && !absl::SimpleAtoi(field.second, &mark.log_number))
      return std::nullopt;
    if (field.first == "bytes" && !absl::SimpleAtoi(field.second, &mark.synced_bytes))
      return std::nullopt;
    if (field.first == "sequence" && !absl::SimpleAtoi(field.second, &mark.sequence))
      return std::nullopt;
    if (field.first == "durability") mark.buffered = field.second == "buffered";
    if (field.first == "boot") mark.boot_id = std::string(field.second);
    if (field.first == "manifest") mark.manifest = std::string(field.second);
    if (field.first == "manifest_bytes" && !absl::SimpleAtoi(field.second, &mark.manifest_bytes))
      return std::nullopt;
  }
  return mark;
}

absl::Status failure(const std::string& path) {
  return absl::UnavailableError(absl::StrCat(path, ": ", std::strerror(errno)));
}

absl::Status sync_path(const std::string& path, int flags) {
  const int fd = ::open(path.c_str(), flags | O_CLOEXEC);
  if (fd < 0) return failure(path);
  absl::Status status = ::fsync(fd) == 0 ? absl::OkStatus() : failure(path);
  ::close(fd);
  return status;
}

}  // namespace

std::string kernel_boot_id() {
  std::string boot_id;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> boot_id;
  return boot_id;
}

absl::StatusOr<LogMark> read_log_mark(const std::string& directory) {
  const std::string path = directory + kName;
  if (!std::filesystem::exists(path)) return absl::NotFoundError(path);
  std::ifstream in(path, std::ios::binary);
  const std::string text(std::istreambuf_iterator<char>(in), {});
  if (with_checksum(text.substr(0, text.rfind("crc32c "))) == text) {
    if (const std::optional<LogMark> mark = from_text(text); mark && text.starts_with(kVersionLine))
      return *mark;
    return absl::FailedPreconditionError(path + " was written by a newer version; upgrade VorDB");
  }
  return absl::DataLossError(
      absl::StrCat(path, ", which records the synced WAL position, is corrupt"));
}

absl::Status write_log_mark(const std::string& directory, const LogMark& mark) {
  const std::string path = directory + kNewName;
  std::ofstream out(path, std::ios::binary | std::ios::trunc);
  out << to_text(mark);
  out.close();
  if (!out) return failure(path);
  if (absl::Status status = sync_path(path, O_RDONLY); !status.ok()) return status;
  if (std::rename(path.c_str(), (directory + kName).c_str()) != 0) return failure(path);
  return sync_path(directory, O_RDONLY | O_DIRECTORY);
}

LogMarkWriter::LogMarkWriter(rocksdb::DB& db, DiskWatchdog& watchdog, FileGuard& files,
                             std::string directory, bool buffered, LogCallback log)
    : db_(db),
      watchdog_(watchdog),
      files_(files),
      directory_(std::move(directory)),
      buffered_(buffered),
      log_(std::move(log)) {
  if (const std::optional<LogMark> mark = current_end()) write(*mark);
  thread_ = std::thread([this] { run(); });
  pthread_setname_np(thread_.native_handle(), "log mark");
}

LogMarkWriter::~LogMarkWriter() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_one();
  thread_.join();
  files_.check_all();  // there is no final mark if the WAL is missing
}

void LogMarkWriter::publish(LogMark mark) {
  {
    const std::lock_guard lock(mutex_);
    pending_mark_ = std::move(mark);
  }
  wake_.notify_one();
}

std::optional<LogMark> LogMarkWriter::current_end() const {
  std::unique_ptr<rocksdb::LogFile> log;
  if (!db_.GetCurrentWalFile(&log).ok() || !log) return std::nullopt;
  return LogMark{log->LogNumber(), log->SizeFileBytes(), db_.GetLatestSequenceNumber(), buffered_,
                 boot_id_};
}

void LogMarkWriter::write(LogMark mark) {
  const DiskWatchdog::Operation probe = watchdog_.track(DiskWatchdog::Kind::kProbe);
  // A mark must not be written into another store, or describe a replaced WAL.
  files_.check_all();
  std::tie(mark.manifest, mark.manifest_bytes) = files_.synced_manifest();
  last_mark_ = mark;
  const absl::Status status = write_log_mark(directory_, mark);
  // Log only the first failure in a row, since every attempt fails on a full disk.
  if (!status.ok() && !last_write_failed_ && log_)
    log_(absl::StrCat("cannot record the synced WAL position: ", status.message()));
  last_write_failed_ = !status.ok();
}

void LogMarkWriter::run() {
  // An idle node rewrites its last mark, so that it detects a stalled disk before a request does.
  constexpr std::chrono::seconds kProbeInterval{3};
  std::unique_lock lock(mutex_);
  while (true) {
    if (!wake_.wait_for(lock, kProbeInterval, [this] { return stop_ || pending_mark_; }))
      pending_mark_ = last_mark_;
    if (!pending_mark_ && stop_) return;
    if (!pending_mark_) continue;
    const LogMark mark = *std::exchange(pending_mark_, std::nullopt);
    lock.unlock();
    write(mark);
    lock.lock();
  }
}

}  // namespace vordb::io
