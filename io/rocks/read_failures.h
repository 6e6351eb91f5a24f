// Detects table reads that failed inside a RocksDB iterator.
//
// Before RocksDB 8.7, an iterator can drop a read error, skip the rest of a level and report OK
// (upstream pull requests 11782 and 11786). Its statistics still reveal the failure: every block
// cache miss is followed by an insertion unless the block could not be read or verified, and tables
// that cannot be opened are counted. Unlike a second scan, this also detects transient errors.
#pragma once

#include <cstdint>
#include <memory>

namespace rocksdb {
class Statistics;
}

namespace vordb::io {

// Returns the DBOptions::statistics that ReadFailureDetector depends on.
std::shared_ptr<rocksdb::Statistics> new_read_failure_statistics();

// Observes the calling thread from construction on. The reads must use kReadAllTier and fill_cache,
// or a plain cache miss counts as a failure. Detects nothing without new_read_failure_statistics().
class ReadFailureDetector {
 public:
  ReadFailureDetector();
  bool has_failed() const;

 private:
  const uint64_t initial_count_;
};

}  // namespace vordb::io
