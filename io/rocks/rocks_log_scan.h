// Parses a RocksDB write-ahead log (WAL) file. Unlike RocksDB's own reader, it continues after
// corruption, to find out whether intact records follow.
//
// A file consists of 32 KiB blocks of fragments. A fragment has a CRC (4 bytes), a length (2), a
// type (1), the log number (4, recyclable types only) and a payload. A record is either one full
// fragment or a series of first, middle and last fragments. It holds a write batch, which starts
// with the sequence number of its first write (8 bytes) and the number of writes (4).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

namespace vordb::io {

inline constexpr size_t kLogBlockBytes = 32768;

struct LogRecord {
  uint64_t offset = 0;
  uint64_t sequence = 0;  // sequence number of the first write
  uint32_t write_count = 0;
};

struct LogVisitor {
  std::function<void(const LogRecord&)> on_record;  // called for each intact record
  // Called with the offset of a corrupt or incomplete record and the reason. The scan continues
  // afterwards.
  std::function<void(uint64_t offset, std::string_view reason)> on_corruption;
};

// Visits the records in file order. `log` is the entire content of WAL file `number`.
void scan_log(std::string_view log, uint64_t number, const LogVisitor& visitor);

// Returns the offset of the first invalid fragment in one block, which may be the partial last
// one. Also applies to a manifest, which has the same blocks and fragments.
std::optional<size_t> find_corrupt_fragment(std::string_view block);

// CRC-32C, as RocksDB computes it before masking.
uint32_t crc32c(std::string_view bytes);

}  // namespace vordb::io
