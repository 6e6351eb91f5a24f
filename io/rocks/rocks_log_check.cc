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
#include "io/rocks/file_guard.h"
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

Logs list_logs(const std::string& directory, uint64_t oldest) {
  Logs logs;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    uint64_t number = 0;
    if (entry.path().extension() != ".log") continue;
    if (!absl::SimpleAtoi(entry.path().stem().string(), &number) || number < oldest) continue;
    logs.emplace(number, entry.path());
  }
  return logs;
}

struct WalCorruption {
  uint64_t log = 0;
  uint64_t offset = 0;
  std::string reason;
};

// Receives the WAL records in RocksDB's replay order, and finds the first corruption or sequence
// gap.
class WalChecker {
 public:
  void record(uint64_t log, const LogRecord& record) {
    const bool begins_log = std::exchange(log_, log) != log;
    // Not corruption: an earlier recovery discarded a torn tail and continued in this file.
    if (corruption_ && begins_log && records_after_ == 0 && record.sequence == next_sequence_)
      corruption_.reset();
    if (!corruption_ && next_sequence_ != 0 && record.sequence != next_sequence_) {
      corruption(
          log, record.offset,
          absl::StrCat("it has sequence number ", record.sequence, ", expected ", next_sequence_));
    }
    if (corruption_) {
      ++records_after_;
      last_sequence_after_ = record.sequence + record.write_count - 1;
    } else {
      next_sequence_ = record.sequence + record.write_count;
    }
  }
  void corruption(uint64_t log, uint64_t offset, std::string reason) {
    if (!corruption_) corruption_ = WalCorruption{log, offset, std::move(reason)};
  }

  const std::optional<WalCorruption>& corruption() const { return corruption_; }
  uint64_t next_sequence() const { return next_sequence_; }  // sequence after the last valid record
  uint64_t records_after() const { return records_after_; }  // intact records after the corruption
  uint64_t last_sequence_after() const { return last_sequence_after_; }

 private:
  std::optional<WalCorruption> corruption_;
  uint64_t log_ = 0;
  uint64_t next_sequence_ = 0;  // 0: unknown
  uint64_t records_after_ = 0;
  uint64_t last_sequence_after_ = 0;
};

absl::Status check_log_file(uint64_t number, const std::filesystem::path& path,
                            const std::optional<LogMark>& mark, WalChecker& checker) {
  std::error_code error;
  const uint64_t size = std::filesystem::file_size(path, error);
  std::string log(error ? 0 : size, '\0');
  std::ifstream in(path, std::ios::binary);
  if (error || !in.read(log.data(), std::streamsize(log.size())))
    return absl::UnavailableError(absl::StrCat("cannot read ", path.string()));
  LogVisitor visitor;
  visitor.on_record = [&](const LogRecord& record) { checker.record(number, record); };
  visitor.on_corruption = [&](uint64_t offset, std::string_view reason) {
    checker.corruption(number, offset, std::string(reason));
  };
  scan_log(log, number, visitor);
  if (mark && mark->log_number == number && log.size() < mark->synced_bytes)
    checker.corruption(
        number, log.size(),
        absl::StrCat("the file is truncated: ", mark->synced_bytes, " bytes were synced"));
  return absl::OkStatus();
}

std::string describe_sequences(uint64_t from, uint64_t to) {
  if (from == 0) return absl::StrCat("sequence numbers up to ", to);
  return absl::StrCat("sequence numbers ", from, " to ", std::max(from, to));
}

// Returns the number of bytes from the corruption to the end of the last WAL file.
uint64_t bytes_from(const Logs& logs, const WalCorruption& corruption) {
  uint64_t bytes = 0;
  std::error_code ignored;
  for (auto at = logs.find(corruption.log); at != logs.end(); ++at)
    bytes += std::filesystem::file_size(at->second, ignored);
  return bytes - corruption.offset;
}

// Checks the first `bytes` of a manifest. Reads one block at a time, because it can reach 1 GiB.
absl::Status check_fragments(const std::string& path, uint64_t bytes) {
  std::ifstream in(path, std::ios::binary);
  std::string block;
  for (uint64_t at = 0; at < bytes; at += block.size()) {
    block.resize(std::min<uint64_t>(kLogBlockBytes, bytes - at));
    if (!in.read(block.data(), std::streamsize(block.size())))
      return absl::UnavailableError("cannot read " + path);
    if (const std::optional<size_t> offset = find_corrupt_fragment(block))
      return absl::DataLossError(
          absl::StrCat(path, " is corrupt at byte ", at + *offset, " of ", bytes, " synced bytes"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status check_manifest(const std::string& directory) {
  const absl::StatusOr<LogMark> mark = read_log_mark(directory);
  if (absl::IsFailedPrecondition(mark.status())) return mark.status();
  if (!mark.ok() || mark->manifest.empty())
    return absl::OkStatus();  // check_logs reports a corrupt mark
  std::string name;
  std::ifstream(directory + "/CURRENT") >> name;
  const std::string path = directory + "/" + name;
  std::error_code error;  // RocksDB reports a missing manifest
  const uint64_t size = std::filesystem::file_size(path, error);
  if (error) return absl::OkStatus();
  if (is_older_file(name, mark->manifest))
    return absl::DataLossError(
        absl::StrCat(path, " is out of date: the store last used ", mark->manifest));
  if (name != mark->manifest) return absl::OkStatus();
  if (size < mark->manifest_bytes)
    return absl::DataLossError(absl::StrCat(path, " is truncated: it has ", size, " of ",
                                            mark->manifest_bytes, " synced bytes"));
  return check_fragments(path, mark->manifest_bytes);
}

absl::StatusOr<uint64_t> oldest_needed_log(const RocksStoreOptions& options) {
  NoReplay no_replay;
  RocksStoreOptions quiet = options;
  quiet.log = nullptr;
  rocksdb::DBOptions probe = database_options(quiet);
  probe.wal_filter = &no_replay;
  probe.wal_recovery_mode = rocksdb::WALRecoveryMode::kSkipAnyCorruptedRecords;
  // Disabling this option would modify the manifest, which a read-only open must not do.
  probe.track_and_verify_wals_in_manifest = true;
  const std::vector<rocksdb::ColumnFamilyDescriptor> descriptors = {
      {rocksdb::kDefaultColumnFamilyName, family_options(options)}};
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  OpenedDatabase raw = nullptr;
  const rocksdb::Status opened =
      rocksdb::DB::OpenForReadOnly(probe, options.directory, descriptors, &handles, &raw);
  if (opened.IsCorruption() || opened.IsPathNotFound())
    return absl::DataLossError(opened.ToString());
  if (!opened.ok()) return absl::UnavailableError(opened.ToString());
  const std::unique_ptr<rocksdb::DB> db = take_database(raw);
  for (rocksdb::ColumnFamilyHandle* handle : handles)
    db->DestroyColumnFamilyHandle(handle).PermitUncheckedError();
  uint64_t oldest = 0;
  if (!db->GetIntProperty(rocksdb::DB::Properties::kMinLogNumberToKeep, &oldest))
    return absl::UnavailableError("cannot get the oldest required WAL number from RocksDB");
  return oldest;
}

absl::StatusOr<std::string> check_logs(const std::string& directory, uint64_t oldest_log,
                                       bool buffered) {
  const absl::StatusOr<LogMark> read = read_log_mark(directory);
  if (absl::IsDataLoss(read.status())) return read.status();
  std::optional<LogMark> mark;
  // A mark in an older WAL file is irrelevant, since that file has been flushed to tables.
  if (read.ok() && read->log_number >= oldest_log) mark = *read;
  const Logs logs = list_logs(directory, oldest_log);
  if (mark && !logs.contains(mark->log_number)) {
    return absl::DataLossError(absl::StrFormat(
        "%s/%06u.log is missing: all writes in it are lost, including %u synced bytes", directory,
        mark->log_number, mark->synced_bytes));
  }
  // The mark lags behind a switch of the WAL, but RocksDB creates a file before it deletes the
  // last.
  if (read.ok() && logs.empty() && list_logs(directory, 0).empty())
    return absl::DataLossError(directory + "/*.log is missing: all unflushed writes are lost");
  WalChecker checker;
  for (const auto& [number, path] : logs) {
    if (absl::Status status = check_log_file(number, path, mark, checker); !status.ok())
      return status;
  }
  if (!checker.corruption()) return "";
  const WalCorruption& corruption = *checker.corruption();
  const uint64_t bytes = bytes_from(logs, corruption);
  const std::string location =
      absl::StrCat(logs.at(corruption.log).string(), ": the record at byte ", corruption.offset,
                   " is corrupt (", corruption.reason, ")");
  const bool was_synced =
      mark && (corruption.log < mark->log_number ||
               (corruption.log == mark->log_number && corruption.offset < mark->synced_bytes));
  if (was_synced) {
    const uint64_t synced_bytes =
        corruption.log == mark->log_number ? mark->synced_bytes - corruption.offset : 0;
    return absl::DataLossError(
        absl::StrCat(location, ": lost ", std::max(bytes, synced_bytes), " bytes with ",
                     describe_sequences(checker.next_sequence(),
                                        std::max(mark->sequence, checker.last_sequence_after())),
                     "; the WAL was synced up to sequence number ", mark->sequence));
  }
  const bool may_have_holes =
      read.ok() ? read->buffered && (read->boot_id.empty() || read->boot_id != kernel_boot_id())
                : buffered;
  if (checker.records_after() > 0 && !may_have_holes) {
    return absl::DataLossError(
        absl::StrCat(location, ": lost ", bytes, " bytes with ",
                     describe_sequences(checker.next_sequence(), checker.last_sequence_after()),
                     "; intact records after the corruption: ", checker.records_after()));
  }
  return absl::StrCat(location, ": treating it as a torn write and discarding ", bytes,
                      " bytes; intact records after the corruption: ", checker.records_after());
}

}  // namespace vordb::io
