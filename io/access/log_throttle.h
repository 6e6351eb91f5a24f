// Keeps strangers from filling the log: of each address one line a second, and of at most 64
// addresses. Thread-safe.
#pragma once

#include <cstdint>
#include <mutex>
#include <set>
#include <string>

namespace vordb::io {

class LogThrottle {
 public:
  // Whether a line about this address may be logged now. If so, it counts as logged.
  bool allows(const std::string& address, uint64_t now_us) {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (now_us >= until_us_) {
      until_us_ = now_us + 1'000'000;
      logged_.clear();
    }
    return logged_.size() < kAddressesMax && logged_.insert(address).second;
  }

 private:
  static constexpr size_t kAddressesMax = 64;

  std::mutex mutex_;
  uint64_t until_us_ = 0;
  std::set<std::string> logged_;
};

}  // namespace vordb::io
