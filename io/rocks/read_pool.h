// A thread pool for reads that need device I/O, so that the shards (event loop threads) never
// block.
//
// Client reads have priority. Background reads use at most half of the threads, and while client
// reads are waiting, only every eighth read that starts is a background read.
//
// The queues need no limit, because each read belongs to a task that waits for it. Memory for
// results cannot be reserved in advance, because their size is unknown. Instead, the pool starts no
// reads while too many result bytes are waiting to be processed by the shards.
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
  static constexpr size_t kMaxUnprocessedBytes = 32 << 20;

  // `threads` must be at least 2.
  explicit ReadPool(size_t threads);
  // Runs the queued reads, then joins the threads.
  ~ReadPool();

  // Runs `read`, which must not throw, on one of the threads. Any thread may post. If
  // `is_high_priority` is true, the read is placed at the front of the client or background queue.
  void post(Read read, bool is_background, bool is_high_priority = false);
  // Registers a result of `bytes` as unprocessed until the returned handle is destroyed. No read
  // starts while unprocessed results total kMaxUnprocessedBytes or more. The handle must not
  // outlive the pool.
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
  // The number of consecutive client reads that started although a background read was ready.
  size_t background_bypass_count_ = 0;
  size_t held_bytes_ = 0;
  bool stop_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace vordb::io
