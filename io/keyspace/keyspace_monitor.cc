#include "io/keyspace/keyspace_monitor.h"

#include <pthread.h>
#include <rocksdb/db.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <filesystem>
#include <utility>

#include "io/keyspace/key_walker.h"
#include "io/net/steady_time.h"
#include "io/rocks/rocks_store.h"

namespace vordb::io {
namespace {

// A sample of k keys has a relative standard error of 1 / sqrt(k).
constexpr uint64_t kSampleKeys = 10'000;
constexpr uint64_t kSampleEntries = 200'000;
constexpr uint64_t kSampleBytes = 64 << 20;
constexpr uint64_t kSampleEntriesPerKey = 256;
constexpr size_t kMaxOutliers = 4;
constexpr uint64_t kMinOutlierBytes = 128 << 10;
constexpr uint64_t kEstimatePauseFactor = 19;
constexpr uint64_t kUsageTimeoutMs = 300;
constexpr size_t kMaxUsageWaiters = 1024;  // further ones wait for the timeout

constexpr uint64_t kSearchStepUs = 20'000;
constexpr uint64_t kSearchPauseFactor = 3;
constexpr uint64_t kSearchEntriesPerKey = 1'000'000;
constexpr size_t kLargestKeysPerBucket = 20;
constexpr size_t kMaxLargestKeyBytes = 1024;

struct SampleTotals {
  double keys = 0, expiring_keys = 0, bytes = 0;
  uint64_t read_entries = 0, read_bytes = 0;
  bool is_exact = true;

  bool is_at_limit() const { return read_entries >= kSampleEntries || read_bytes >= kSampleBytes; }
  void add(const SampleTotals& other, double weight) {
    keys += weight * other.keys;
    expiring_keys += weight * other.expiring_keys;
    bytes += weight * other.bytes;
    read_entries += other.read_entries;
    read_bytes += other.read_bytes;
    is_exact = is_exact && other.is_exact && weight == 1;
  }
};

// A partition that is too large to read is extrapolated from its first keys.
SampleTotals count_partition(KeyWalker& walker) {
  SampleTotals seen, totals;
  walker.walk(kSampleEntriesPerKey, [&](const KeySize& key) {
    seen.keys += key.exists;
    seen.expiring_keys += key.expires;
    seen.bytes += key.exists ? double(key.bytes) : 0;
    seen.read_entries += key.entries;
    seen.read_bytes += key.is_exact ? key.bytes : 0;
    return !seen.is_at_limit();
  });
  if (walker.is_done()) return seen;
  const uint64_t visited = walker.approximate_visited_bytes();
  seen.is_exact = false;
  totals.add(
      seen, visited == 0 ? 1 : std::max(1.0, double(walker.approximate_bytes()) / double(visited)));
  return totals;
}

std::vector<PlacementId> owned_placements(const Configuration& configuration, NodeNumber node,
                                          const Bucket& bucket) {
  std::vector<PlacementId> owned;
  const SiteId site = configuration.site_of(node);
  for (uint32_t p = 0; p < configuration.ring_size; ++p) {
    const PlacementId placement{bucket.config.replication_n, uint16_t(p)};
    if (std::ranges::contains(configuration.owners(placement, site), node))
      owned.push_back(placement);
  }
  return owned;
}

uint64_t directory_bytes(const std::string& directory) {
  uint64_t bytes = 0;
  std::error_code error, ignored;
  for (std::filesystem::directory_iterator it(directory, error), end; !error && it != end;
       it.increment(error)) {
    const uintmax_t size = it->file_size(ignored);
    if (!ignored) bytes += size;
  }
  return bytes;
}

void keep_if_large(std::vector<LargestKeys::Key>& largest, const KeySize& key) {
  if (!key.exists || (largest.size() == kLargestKeysPerBucket && key.bytes <= largest.back().bytes))
    return;
  const auto smaller =
      std::ranges::find_if(largest, [&](const auto& other) { return other.bytes < key.bytes; });
  largest.insert(smaller,
                 {key.key.substr(0, kMaxLargestKeyBytes), key.bytes, key.entries, key.is_exact});
  if (largest.size() > kLargestKeysPerBucket) largest.pop_back();
}

// Continues the walk until `deadline_us`.
void search_partition(KeyWalker& walker, uint64_t deadline_us,
                      std::vector<LargestKeys::Key>& largest) {
  walker.walk(kSearchEntriesPerKey, [&](const KeySize& key) {
    keep_if_large(largest, key);
    return steady_us() < deadline_us;
  });
}

// Estimates the share of `node` in one bucket. Blocks on the disk.
pb::BucketUsageReport estimate_usage(RocksStore& store, const Configuration& configuration,
                                     NodeNumber node, const Bucket& bucket) {
  std::vector<KeyWalker> walkers;
  std::vector<uint64_t> sizes;
  for (const PlacementId placement : owned_placements(configuration, node, bucket))
    sizes.push_back(walkers.emplace_back(store, placement, bucket).approximate_bytes());
  std::vector<uint64_t> sorted = sizes;
  std::sort(sorted.rbegin(), sorted.rend());
  const uint64_t ordinary_limit =
      sorted.size() <= kMaxOutliers
          ? UINT64_MAX
          : std::max(sorted[kMaxOutliers], 4 * sorted[sorted.size() / 2] + kMinOutlierBytes);
  SampleTotals totals, sample;
  size_t ordinary = 0, sampled = 0;
  for (size_t i = 0; i < walkers.size(); ++i) {
    if (sizes[i] > ordinary_limit) {
      totals.add(count_partition(walkers[i]), 1);
      continue;
    }
    ++ordinary;
    if (sample.keys > kSampleKeys || sample.is_at_limit()) continue;
    sample.add(count_partition(walkers[i]), 1);
    ++sampled;
  }
  if (sampled != 0) totals.add(sample, double(ordinary) / double(sampled));
  pb::BucketUsageReport report;
  report.set_bucket_id(bucket.id);
  report.set_keys(uint64_t(std::llround(totals.keys)));
  report.set_expiring_keys(uint64_t(std::llround(totals.expiring_keys)));
  report.set_bytes(uint64_t(std::llround(totals.bytes)));
  report.set_partitions(uint32_t(walkers.size()));
  report.set_is_exact(totals.is_exact);
  return report;
}

}  // namespace

struct KeyspaceMonitor::Search {
  std::shared_ptr<const Configuration> configuration;
  std::vector<std::pair<const Bucket*, PlacementId>> parts;
  size_t next_part = 0;
  std::optional<KeyWalker> walker;  // of that part
  uint64_t resume_us = 0;
};

KeyspaceMonitor::KeyspaceMonitor(RocksStore& store) : store_(store), thread_([this] { run(); }) {
  pthread_setname_np(thread_.native_handle(), "keyspace");
}

KeyspaceMonitor::~KeyspaceMonitor() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void KeyspaceMonitor::set_configuration(std::shared_ptr<const Configuration> configuration,
                                        NodeNumber node) {
  const std::lock_guard lock(mutex_);
  configuration_ = std::move(configuration);
  node_ = node;
}

std::optional<pb::UsageReport> KeyspaceMonitor::usage() const {
  const std::lock_guard lock(mutex_);
  std::optional<pb::UsageReport> usage = usage_;
  if (usage) usage->set_age_ms((steady_us() - estimated_us_) / 1000);
  return usage;
}

bool KeyspaceMonitor::is_fresh() const {
  const std::lock_guard lock(mutex_);
  return steady_us() < fresh_until_us_;
}

void KeyspaceMonitor::await_usage(EventLoop& loop, EventLoop::Task done) {
  const std::lock_guard lock(mutex_);
  if (steady_us() < fresh_until_us_) return loop.post(std::move(done));
  const auto call_once = [task = std::make_shared<EventLoop::Task>(std::move(done))] {
    if (*task) std::exchange(*task, nullptr)();
  };
  loop.post_after(kUsageTimeoutMs, call_once);
  if (waiters_.size() < kMaxUsageWaiters)
    waiters_.emplace_back([&loop, call_once] { loop.post(call_once); });
  wants_estimate_ = true;
  wake_.notify_one();
}

void KeyspaceMonitor::start_search() {
  const std::lock_guard lock(mutex_);
  if (!largest_.is_running) largest_ = {.is_running = true};
  wake_.notify_one();
}

LargestKeys KeyspaceMonitor::largest_keys() const {
  const std::lock_guard lock(mutex_);
  LargestKeys largest = largest_;
  largest.configuration = configuration_;
  return largest;
}

void KeyspaceMonitor::run() {
  std::unique_lock lock(mutex_);
  Search search;
  while (!stop_) {
    const uint64_t now_us = steady_us();
    if (wants_estimate_) {
      estimate(lock);
    } else if (!largest_.is_running) {
      wake_.wait(lock);
    } else if (now_us < search.resume_us) {
      wake_.wait_for(lock, std::chrono::microseconds(search.resume_us - now_us));
    } else {
      continue_search(search, lock);
    }
  }
}

void KeyspaceMonitor::estimate(std::unique_lock<std::mutex>& lock) {
  const std::shared_ptr<const Configuration> configuration = configuration_;
  const NodeNumber node = node_;
  const uint64_t start_us = steady_us();
  pb::UsageReport usage;
  for (const auto& [id, bucket] : configuration->buckets) {
    if (stop_) return;
    lock.unlock();
    *usage.add_buckets() = estimate_usage(store_, *configuration, node, bucket);
    lock.lock();
  }
  lock.unlock();
  usage.set_disk_bytes(directory_bytes(store_.db().GetName()));
  lock.lock();
  usage_ = std::move(usage);
  estimated_us_ = steady_us();
  fresh_until_us_ = estimated_us_ + kEstimatePauseFactor * (estimated_us_ - start_us);
  wants_estimate_ = false;
  for (const std::function<void()>& waiter : std::exchange(waiters_, {})) waiter();
}

void KeyspaceMonitor::continue_search(Search& search, std::unique_lock<std::mutex>& lock) {
  if (!search.configuration) {
    search.configuration = configuration_;
    for (const auto& [id, bucket] : configuration_->buckets) {
      for (const PlacementId placement : owned_placements(*configuration_, node_, bucket))
        search.parts.emplace_back(&bucket, placement);
    }
  }
  if (search.next_part == search.parts.size()) {
    search.walker.reset();
    search.configuration.reset();
    search.parts.clear();
    search.next_part = 0;
    largest_.is_running = false;
    largest_.progress_per_1000 = 1000;
    return;
  }
  const auto [bucket, placement] = search.parts[search.next_part];
  if (!search.walker) search.walker.emplace(store_, placement, *bucket);
  std::vector<LargestKeys::Key> largest = largest_.by_bucket[bucket->id];
  lock.unlock();
  const uint64_t start_us = steady_us();
  search_partition(*search.walker, start_us + kSearchStepUs, largest);
  const uint64_t end_us = steady_us();
  search.resume_us = end_us + kSearchPauseFactor * (end_us - start_us);
  lock.lock();
  largest_.by_bucket[bucket->id] = std::move(largest);
  if (!search.walker->is_done()) return;
  search.walker.reset();
  largest_.progress_per_1000 = uint32_t(1000 * ++search.next_part / search.parts.size());
}

}  // namespace vordb::io
