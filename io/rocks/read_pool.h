// A thread pool for reads that need device I/O, so that shard threads never block.
//
// Client reads have priority. Background reads use at most half of the threads, and are one in
// eight of the reads started while client reads are waiting. The queues are bounded because each
// read belongs to a task that waits for it. The size of a result is unknown in advance, so the pool
// pauses instead while the shards have not processed the large ones.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

namespace vordb::io {

class ReadPool {
 public:
  using Read = std::function<void()>;
  static constexpr size_t kMaxHeldBytes = 32 << 20;

  // `threads` must be at least 2.
  explicit ReadPool(size_t threads);
  // Runs the queued reads, then joins the threads.
  ~ReadPool();

  // Runs `read`, which must not throw, on one of the threads. Any thread may post. With
  // `goes_first`, it overtakes the queued reads of its kind.
  void post(Read read, bool is_background, bool goes_first = false);
  // Counts `bytes` of unprocessed results until the returned object is destroyed, which must happen
  // before the pool is. No read starts while the total is kMaxHeldBytes or more.
  std::shared_ptr<void> hold(size_t bytes);

 private:
  bool can_start_background() const;
  void run();

  const size_t max_background_reads_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Read> client_queue_;
  std::deque<Read> background_queue_;
  size_t running_background_reads_ = 0;
  // By client reads, while a background read could have started.
  size_t background_bypass_count_ = 0;
  size_t held_bytes_ = 0;
  bool stop_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace vordb::io
