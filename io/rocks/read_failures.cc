#include "io/rocks/read_failures.h"

#include "rocksdb/statistics.h"

namespace vordb::io {
namespace {

thread_local uint64_t unfinished_reads = 0;

class ReadFailureStatistics : public rocksdb::Statistics {
 public:
  ReadFailureStatistics() { set_stats_level(rocksdb::StatsLevel::kExceptHistogramOrTimers); }

  void recordTick(uint32_t ticker, uint64_t count) override {
    if (ticker == rocksdb::BLOCK_CACHE_MISS || ticker == rocksdb::NO_FILE_ERRORS)
      unfinished_reads += count;
    if (ticker == rocksdb::BLOCK_CACHE_ADD) unfinished_reads -= count;
    // Scans do not use filters, and a table can open without its filter.
    if (ticker == rocksdb::BLOCK_CACHE_FILTER_MISS) unfinished_reads -= count;
    if (ticker == rocksdb::BLOCK_CACHE_FILTER_ADD) unfinished_reads += count;
  }

  uint64_t getTickerCount(uint32_t) const override { return 0; }
  uint64_t getAndResetTickerCount(uint32_t) override { return 0; }
  void setTickerCount(uint32_t, uint64_t) override {}
  bool HistEnabledForType(uint32_t) const override { return false; }
  void recordInHistogram(uint32_t, uint64_t) override {}
  void histogramData(uint32_t, rocksdb::HistogramData* data) const override { *data = {}; }
};

}  // namespace

std::shared_ptr<rocksdb::Statistics> new_read_failure_statistics() {
  return std::make_shared<ReadFailureStatistics>();
}

ReadFailureDetector::ReadFailureDetector() : initial_count_(unfinished_reads) {}

bool ReadFailureDetector::has_failed() const { return unfinished_reads != initial_count_; }

}  // namespace vordb::io
