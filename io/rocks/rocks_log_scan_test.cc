// Tests the WAL scanner on logs written by RocksDB. It must find exactly the intact records,
// regardless of corruption in the others.
#include "io/rocks/rocks_log_scan.h"

#include <doctest/doctest.h>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "io/rocks/rocks_options.h"
#include "io/testing/files.h"
#include "rocksdb/db.h"
#include "rocksdb/write_batch.h"

namespace vordb::io::rocks_log_scan_test {
namespace {

// A log and the end offset of each record. Record n has sequence number n + 1.
struct WrittenLog {
  std::string bytes;
  uint64_t number = 0;
  std::vector<uint64_t> ends;

  uint64_t begin(size_t record) const { return record == 0 ? 0 : ends[record - 1]; }
};

WrittenLog write_log(const std::vector<size_t>& value_bytes, bool recyclable = false) {
  TempDir temp;
  rocksdb::Options options;
  options.create_if_missing = true;
  options.write_buffer_size = 64 << 20;
  options.avoid_flush_during_shutdown = true;
  // This recovery mode is compatible with recycled log files.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kSkipAnyCorruptedRecords;
  options.recycle_log_file_num = recyclable ? 1 : 0;
  vordb::io::OpenedDatabase raw = nullptr;
  REQUIRE(rocksdb::DB::Open(options, temp.path(), &raw).ok());
  const std::unique_ptr<rocksdb::DB> db = vordb::io::take_database(raw);
  WrittenLog log;
  std::unique_ptr<rocksdb::LogFile> file;
  for (size_t record = 0; record < value_bytes.size(); ++record) {
    const std::string value(value_bytes[record], char('a' + record % 26));
    REQUIRE(db->Put({}, std::to_string(record), value).ok());
    REQUIRE(db->GetCurrentWalFile(&file).ok());
    log.ends.push_back(file->SizeFileBytes());
  }
  log.number = file->LogNumber();
  log.bytes = read_file(temp.path() + file->PathName());
  REQUIRE(log.bytes.size() == log.ends.back());
  return log;
}

struct Scan {
  std::vector<uint64_t> sequences;
  std::vector<uint64_t> corruptions;
};

Scan scan(const std::string& bytes, uint64_t number) {
  Scan scan;
  LogVisitor visitor;
  visitor.on_record = [&](const LogRecord& record) {
    CHECK(record.write_count == 1);
    scan.sequences.push_back(record.sequence);
  };
  visitor.on_corruption = [&](uint64_t offset, std::string_view) {
    scan.corruptions.push_back(offset);
  };
  scan_log(bytes, number, visitor);
  return scan;
}

std::vector<uint64_t> all_but(size_t records, size_t missing) {
  std::vector<uint64_t> sequences;
  for (size_t record = 0; record < records; ++record)
    if (record != missing) sequences.push_back(record + 1);
  return sequences;
}

const std::vector<size_t> kSmall = {10, 0, 33, 7, 20};
// Value sizes for records that end near a block boundary or span several blocks.
std::vector<size_t> large() {
  std::vector<size_t> sizes = {100000, 32768, 5};
  for (size_t left = 0; left < 30; ++left) sizes.insert(sizes.end(), {32700 - left, 3});
  return sizes;
}

TEST_CASE("log scan: the checksum is CRC-32C") { CHECK(crc32c("123456789") == 0xE3069283u); }

TEST_CASE(
    "log scan: all records of an intact log are found, across blocks and in both header formats") {
  for (const bool recyclable : {false, true}) {
    for (const std::vector<size_t>& sizes : {kSmall, large()}) {
      const WrittenLog log = write_log(sizes, recyclable);
      const Scan found = scan(log.bytes, log.number);
      CHECK(found.sequences == all_but(sizes.size(), sizes.size()));
      CHECK(found.corruptions.empty());
    }
  }
}

TEST_CASE("log scan: each block is checked on its own, whatever its padding") {
  // The first record ends at each offset near the end of the block.
  for (size_t size = kLogBlockBytes - 65; size <= kLogBlockBytes - 20; ++size) {
    CAPTURE(size);
    const WrittenLog log = write_log({size, 40000});
    for (size_t at = 0; at < log.bytes.size(); at += kLogBlockBytes) {
      std::string block = log.bytes.substr(at, kLogBlockBytes);
      CHECK_FALSE(find_corrupt_fragment(block));
      block.replace(0, 7, 7, '\0');
      CHECK(find_corrupt_fragment(block) == std::optional<size_t>(0));
    }
  }
}

TEST_CASE("log scan: stale records in a recycled file are not accepted") {
  const WrittenLog log = write_log(kSmall, true);
  const Scan found = scan(log.bytes, log.number + 1);
  CHECK(found.sequences.empty());
  CHECK_FALSE(found.corruptions.empty());
}

TEST_CASE("log scan: any bit flip is detected and affects only its own record") {
  for (const bool recyclable : {false, true}) {
    WrittenLog log = write_log(kSmall, recyclable);
    size_t record = 0;
    for (size_t at = 0; at < log.bytes.size(); ++at) {
      if (at == log.ends[record]) ++record;
      for (int bit = 0; bit < 8; ++bit) {
        INFO("byte " << at << ", bit " << bit);
        log.bytes[at] = char(log.bytes[at] ^ (1 << bit));
        const Scan found = scan(log.bytes, log.number);
        CHECK(found.sequences == all_but(kSmall.size(), record));
        REQUIRE_FALSE(found.corruptions.empty());
        CHECK(found.corruptions.front() == log.begin(record));
        log.bytes[at] = char(log.bytes[at] ^ (1 << bit));
      }
    }
  }
}

TEST_CASE("log scan: a corrupt record that spans several blocks is skipped entirely") {
  const std::vector<size_t> sizes = {50, 100000, 60, 40000, 70};
  WrittenLog log = write_log(sizes);
  for (size_t at = 0; at < log.bytes.size(); at += 997) {
    size_t record = 0;
    while (at >= log.ends[record]) ++record;
    INFO("byte " << at);
    log.bytes[at] = char(log.bytes[at] ^ 0x10);
    const Scan found = scan(log.bytes, log.number);
    CHECK(found.sequences == all_but(sizes.size(), record));
    CHECK_FALSE(found.corruptions.empty());
    log.bytes[at] = char(log.bytes[at] ^ 0x10);
  }
}

TEST_CASE("log scan: a truncated log yields its complete records and reports a partial one") {
  for (const std::vector<size_t>& sizes : {kSmall, std::vector<size_t>{50, 33000, 60}}) {
    const WrittenLog log = write_log(sizes);
    const size_t step = log.bytes.size() < 1000 ? 1 : 13;
    for (size_t size = 0; size < log.bytes.size(); size += step) {
      INFO("cut at " << size);
      size_t complete = 0;
      while (log.ends[complete] <= size) ++complete;
      const Scan found = scan(log.bytes.substr(0, size), log.number);
      CHECK(found.sequences == all_but(complete, complete));
      if (size == log.begin(complete)) {
        CHECK(found.corruptions.empty());
      } else {
        CHECK(found.corruptions == std::vector<uint64_t>{log.begin(complete)});
      }
    }
  }
}

TEST_CASE("log scan: zeros and garbage after the last record yield no records") {
  const WrittenLog log = write_log(kSmall);
  std::string garbage;
  uint64_t state = 1;
  for (int i = 0; i < 100000; ++i) {
    state = state * 6364136223846793005ull + 1442695040888963407ull;
    garbage += char(state >> 56);
  }
  for (const std::string& tail : {std::string(100000, '\0'), garbage}) {
    const Scan found = scan(log.bytes + tail, log.number);
    CHECK(found.sequences == all_but(kSmall.size(), kSmall.size()));
    REQUIRE_FALSE(found.corruptions.empty());
    CHECK(found.corruptions.front() == log.bytes.size());
  }
}

TEST_CASE("log scan: a log embedded in a truncated value is not mistaken for later records") {
  const WrittenLog inner = write_log(kSmall);
  const WrittenLog outer = write_log({1, 1, 1, 1, 1, 1, 1, 1});
  std::string head = outer.bytes.substr(0, 6);
  head[4] = '\xff';  // a length beyond the end of the file
  const Scan found = scan(outer.bytes + head + std::string(1, '\x01') + inner.bytes, outer.number);
  CHECK(found.sequences == all_but(8, 8));
  CHECK(found.corruptions == std::vector<uint64_t>{outer.bytes.size()});
}

}  // namespace
}  // namespace vordb::io::rocks_log_scan_test
