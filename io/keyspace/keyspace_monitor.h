// Estimates the number and size of the keys that this node stores of each bucket, and finds the
// largest keys. One background thread does both, and only on request.
//
// Keys are hashed to partitions, so whole partitions are a random sample. An estimate counts
// partitions until it has seen 10,000 keys, and is exact if the bucket has fewer. Partitions that
// are far larger than the rest, for example because of one large set, are counted separately.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "core/env/event_loop.h"
#include "core/node/admin/node_admin.h"
#include "proto/node_report.pb.h"

namespace vordb::io {

class RocksStore;

// Thread-safe.
class KeyspaceMonitor {
 public:
  explicit KeyspaceMonitor(RocksStore& store);
  ~KeyspaceMonitor();

  void set_configuration(std::shared_ptr<const Configuration> configuration, NodeNumber node);

  // The latest estimate, if there is one.
  std::optional<pb::UsageReport> usage() const;
  // Whether that estimate is so recent that another one would take more than 5% of the time.
  bool is_fresh() const;
  // Calls `done` on `loop` once the estimate is fresh, or after 300 ms if it takes longer.
  void await_usage(EventLoop& loop, EventLoop::Task done);

  // Starts a search for the largest keys, unless one is running. It reads all of this node's data,
  // during at most a quarter of the time.
  void start_search();
  LargestKeys largest_keys() const;

 private:
  struct Search;

  void run();
  void estimate(std::unique_lock<std::mutex>& lock);
  void continue_search(Search& search, std::unique_lock<std::mutex>& lock);

  RocksStore& store_;
  mutable std::mutex mutex_;
  std::condition_variable wake_;
  std::shared_ptr<const Configuration> configuration_ = std::make_shared<Configuration>();
  NodeNumber node_ = 0;

  std::optional<pb::UsageReport> usage_;
  uint64_t estimated_us_ = 0;
  uint64_t fresh_until_us_ = 0;
  bool wants_estimate_ = false;
  std::vector<std::function<void()>> waiters_;

  LargestKeys largest_;
  bool stop_ = false;
  std::thread thread_;
};

}  // namespace vordb::io
