#include "io/rocks/read_pool.h"

#include <pthread.h>

#include <utility>

#include "core/base/assert.h"

namespace vordb::io {
namespace {

constexpr size_t kMaxOvertakes = 7;

}  // namespace

ReadPool::ReadPool(size_t threads) : max_background_reads_(threads / 2) {
  VORDB_ASSERT(threads >= 2,
               "the read pool needs at least two threads, as one is reserved for clients");
  while (threads_.size() < threads)
    pthread_setname_np(threads_.emplace_back([this] { run(); }).native_handle(), "read");
}

ReadPool::~ReadPool() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

void ReadPool::post(Read read, bool is_background, bool is_high_priority) {
  {
    const std::lock_guard lock(mutex_);
    std::deque<Read>& queue = is_background ? background_queue_ : client_queue_;
    queue.insert(is_high_priority ? queue.begin() : queue.end(), std::move(read));
  }
  wake_.notify_one();
}

std::shared_ptr<void> ReadPool::hold(size_t bytes) {
  {
    const std::lock_guard lock(mutex_);
    held_bytes_ += bytes;
  }
  return {nullptr, [this, bytes](void*) {
            const std::lock_guard lock(mutex_);
            if (std::exchange(held_bytes_, held_bytes_ - bytes) >= kMaxUnprocessedBytes)
              wake_.notify_all();
          }};
}

bool ReadPool::can_start_background() const {
  return !background_queue_.empty() && running_background_reads_ < max_background_reads_;
}

void ReadPool::run() {
  const auto has_work = [this] { return !client_queue_.empty() || can_start_background(); };
  std::unique_lock lock(mutex_);
  for (;;) {
    wake_.wait(lock, [&] { return stop_ || (has_work() && held_bytes_ < kMaxUnprocessedBytes); });
    // Any background reads that remain are left to the threads that are running one.
    if (!has_work()) return;
    const bool background = can_start_background() &&
                            (client_queue_.empty() || ++background_bypass_count_ > kMaxOvertakes);
    if (background) background_bypass_count_ = 0;
    std::deque<Read>& queue = background ? background_queue_ : client_queue_;
    Read read = std::move(queue.front());
    queue.pop_front();
    running_background_reads_ += background;
    lock.unlock();
    read();
    read = nullptr;
    lock.lock();
    running_background_reads_ -= background;
  }
}

}  // namespace vordb::io
