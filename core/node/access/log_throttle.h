// A rate limiter that keeps unauthenticated clients from flooding the log. Each second it allows
// one line per address, for at most 64 addresses. Thread-safe.
#pragma once

#include <cstdint>
#include <mutex>
#include <set>
#include <string>

namespace vordb {

class LogThrottle {
 public:
  // Returns true if a line about `address` may be logged now, and counts it against the limit.
  bool try_acquire(const std::string& address, uint64_t now_us) {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (now_us >= window_end_us_) {
      window_end_us_ = now_us + 1'000'000;
      logged_addresses_.clear();
    }
    return logged_addresses_.size() < kMaxAddresses && logged_addresses_.insert(address).second;
  }

 private:
  static constexpr size_t kMaxAddresses = 64;

  std::mutex mutex_;
  uint64_t window_end_us_ = 0;
  std::set<std::string> logged_addresses_;
};

}  // namespace vordb
