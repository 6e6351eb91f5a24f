#include "io/rocks/rocks_log_check.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/string_view.h"
#include "io/rocks/rocks_log_mark.h"
#include "io/rocks/rocks_log_scan.h"
#include "io/rocks/rocks_options.h"
#include "rocksdb/db.h"
#include "rocksdb/options.h"
#include "rocksdb/wal_filter.h"

namespace vordb::io {
namespace {

// Skips WAL replay when the store is opened only to find out which files it needs.
class NoReplay : public rocksdb::WalFilter {
 public:
  WalProcessingOption LogRecord(const rocksdb::WriteBatch&, rocksdb::WriteBatch*,
                                bool*) const override {
    return WalProcessingOption::kStopReplay;
  }
  const char* Name() const override { return "no replay"; }
};

using Logs = std::map<uint64_t, std::filesystem::path>;

Logs logs_in(const std::string& directory, uint64_t oldest) {
  Logs logs;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    uint64_t number = 0;
    if (entry.path().extension() != ".log") continue;
    if (!absl::SimpleAtoi(entry.path().stem().string(), &number) || number < oldest) continue;
    logs.emplace(number, entry.path());
  }
  return logs;
}

struct Damage {
  uint64_t log = 0;
  uint64_t offset = 0;
  std::string what;
};

// Receives the WAL records in RocksDB's replay order, and finds the first corruption or sequence
// gap.
class Walk {
 public:
  void record(uint64_t log, const LogRecord& record) {
    const bool begins_log = std::exchange(log_, log) != log;
    // Not corruption: an earlier recovery discarded a torn tail and continued in this file.
    if (damage_ && begins_log && behind_ == 0 && record.sequence == next_) damage_.reset();
    if (!damage_ && next_ != 0 && record.sequence != next_) {
      damage(log, record.offset,
             absl::StrCat("it has sequence number ", record.sequence, ", expected ", next_));
    }
    if (damage_) {
      ++behind_;
      last_behind_ = record.sequence + record.writes - 1;
    } else {
      next_ = record.sequence + record.writes;
    }
  }
  void damage(uint64_t log, uint64_t offset, std::string what) {
    if (!damage_) damage_ = Damage{log, offset, std::move(what)};
  }

  const std::optional<Damage>& damage() const { return damage_; }
  uint64_t next() const { return next_; }      // sequence after the last valid record
  uint64_t behind() const { return behind_; }  // intact records after the corruption
  uint64_t last_behind() const { return last_behind_; }

 private:
  std::optional<Damage> damage_;
  uint64_t log_ = 0;
  uint64_t next_ = 0;  // 0: unknown
  uint64_t behind_ = 0;
  uint64_t last_behind_ = 0;
};

absl::Status walk_log(uint64_t number, const std::filesystem::path& path,
                      const std::optional<LogMark>& mark, Walk& walk) {
  std::error_code error;
  const uint64_t size = std::filesystem::file_size(path, error);
  std::string log(error ? 0 : size, '\0');
  std::ifstream in(path, std::ios::binary);
  if (error || !in.read(log.data(), std::streamsize(log.size())))
    return absl::UnavailableError(absl::StrCat("cannot read ", path.string()));
  LogVisitor visitor;
  visitor.record = [&](const LogRecord& record) { walk.record(number, record); };
  visitor.damage = [&](uint64_t offset, std::string_view what) {
    walk.damage(number, offset, std::string(what));
  };
  scan_log(log, number, visitor);
  if (mark && mark->log == number && log.size() < mark->bytes)
    walk.damage(number, log.size(),
                absl::StrCat("the file is truncated: ", mark->bytes, " bytes were synced"));
  return absl::OkStatus();
}

std::string sequences(uint64_t from, uint64_t to) {
  if (from == 0) return absl::StrCat("sequence numbers up to ", to);
  return absl::StrCat("sequence numbers ", from, " to ", std::max(from, to));
}

// Returns the number of bytes from the corruption to the end of the last WAL file.
uint64_t bytes_from(const Logs& logs, const Damage& damage) {
  uint64_t bytes = 0;
  std::error_code ignored;
  for (auto at = logs.find(damage.log); at != logs.end(); ++at)
    bytes += std::filesystem::file_size(at->second, ignored);
  return bytes - damage.offset;
}

}  // namespace

absl::StatusOr<uint64_t> oldest_needed_log(const RocksStoreOptions& options) {
  NoReplay no_replay;
  RocksStoreOptions quiet = options;
  quiet.log = nullptr;
  rocksdb::DBOptions probe = database_options(quiet);
  probe.wal_filter = &no_replay;
  probe.wal_recovery_mode = rocksdb::WALRecoveryMode::kSkipAnyCorruptedRecords;
  // Disabling this option would modify the manifest, which a read-only open must not do.
  probe.track_and_verify_wals_in_manifest = true;
  const std::vector<rocksdb::ColumnFamilyDescriptor> own = {
      {rocksdb::kDefaultColumnFamilyName, family_options(options)}};
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* raw = nullptr;
  const rocksdb::Status opened =
      rocksdb::DB::OpenForReadOnly(probe, options.directory, own, &handles, &raw);
  if (opened.IsCorruption()) return absl::DataLossError(opened.ToString());
  if (!opened.ok()) return absl::UnavailableError(opened.ToString());
  const std::unique_ptr<rocksdb::DB> db(raw);
  for (rocksdb::ColumnFamilyHandle* handle : handles)
    db->DestroyColumnFamilyHandle(handle).PermitUncheckedError();
  uint64_t oldest = 0;
  if (!db->GetIntProperty(rocksdb::DB::Properties::kMinLogNumberToKeep, &oldest))
    return absl::UnavailableError("cannot get the oldest required WAL number from RocksDB");
  return oldest;
}

absl::StatusOr<std::string> check_logs(const std::string& directory, uint64_t oldest,
                                       bool buffered) {
  const absl::StatusOr<LogMark> read = read_log_mark(directory);
  if (absl::IsDataLoss(read.status())) return read.status();
  std::optional<LogMark> mark;
  // A mark in an older WAL file is irrelevant, since that file has been flushed to tables.
  if (read.ok() && read->log >= oldest) mark = *read;
  const Logs logs = logs_in(directory, oldest);
  if (mark && !logs.contains(mark->log)) {
    return absl::DataLossError(absl::StrFormat(
        "%s/%06u.log is missing: all writes in it are lost, including %u synced bytes", directory,
        mark->log, mark->bytes));
  }
  Walk walk;
  for (const auto& [number, path] : logs) {
    if (absl::Status status = walk_log(number, path, mark, walk); !status.ok()) return status;
  }
  if (!walk.damage()) return "";
  const Damage& damage = *walk.damage();
  const uint64_t bytes = bytes_from(logs, damage);
  const std::string place = absl::StrCat(logs.at(damage.log).string(), ": the record at byte ",
                                         damage.offset, " is corrupt (", damage.what, ")");
  const bool was_synced =
      mark && (damage.log < mark->log || (damage.log == mark->log && damage.offset < mark->bytes));
  if (was_synced) {
    return absl::DataLossError(
        absl::StrCat(place, ": lost ", bytes, " bytes with ",
                     sequences(walk.next(), std::max(mark->sequence, walk.last_behind())),
                     "; the WAL was synced up to sequence number ", mark->sequence));
  }
  const bool had_holes =
      read.ok() ? read->buffered && (read->boot.empty() || read->boot != kernel_boot()) : buffered;
  if (walk.behind() > 0 && !had_holes) {
    return absl::DataLossError(absl::StrCat(
        place, ": lost ", bytes, " bytes with ", sequences(walk.next(), walk.last_behind()),
        "; intact records after the corruption: ", walk.behind()));
  }
  return absl::StrCat(place, ": treating it as a torn write and discarding ", bytes,
                      " bytes; intact records after the corruption: ", walk.behind());
}

}  // namespace vordb::io
