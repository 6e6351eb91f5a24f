// A thread pool for reads that need device I/O, so that shard threads never block.
//
// Client reads have priority. Background reads use at most half of the threads, and are one in
// eight of the reads started while client reads are waiting. The queues are bounded because each
// read belongs to a task that waits for it.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace vordb::io {

class ReadPool {
 public:
  using Read = std::function<void()>;

  // `threads` must be at least 2.
  explicit ReadPool(size_t threads);
  // Runs the queued reads, then joins the threads.
  ~ReadPool();

  // Runs `read`, which must not throw, on one of the threads. Any thread may post.
  void post(Read read, bool is_background);

 private:
  bool can_start_background() const;
  void run();

  const size_t max_background_reads_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Read> client_queue_;
  std::deque<Read> background_queue_;
  size_t running_background_reads_ = 0;
  size_t background_bypass_count_ =
      0;  // by client reads, while a background read could have started
  bool stop_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace vordb::io
