// Tracks the unauthenticated connections of one listener on one shard (event loop thread), and
// the HTTP connections that have not been admitted (ConnectionLimits::has_probe_reserve).
//
// Anyone who can reach the port can create them, so they are evicted when connection slots or their
// own memory budget run out. Rejecting new connections instead would lock out legitimate clients.
// The pool picks the client address with the most connections, and evicts its oldest one. Not
// thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace vordb {

class UnauthenticatedPool {
 public:
  using Id = uint64_t;  // never 0

  // Each connection may buffer kAllowanceBytes. The buffers of all connections that exceed this
  // allowance are limited to kBudgetBytes in total.
  static constexpr size_t kAllowanceBytes = 6u << 10;
  static constexpr size_t kBudgetBytes = 4u << 20;
  // A connection's requests are paused while it has more unsent response bytes than this.
  static constexpr size_t kMaxUnsentBytes = 512;

  // `close` is called on eviction, after the connection has been removed from the pool.
  Id add(const std::string& address, std::function<void()> close);
  // Ignores ids that are not in the pool, as does set_memory().
  void remove(Id id);
  // Records the size of a connection's buffers. Evicts other connections while the budget is
  // exceeded.
  void set_memory(Id id, size_t bytes);
  // Evicts one connection to make room for a new one. Returns false if the pool is empty.
  bool evict_one();

  size_t connections_from(const std::string& address) const;

 private:
  using AddressCounts = std::map<std::string, size_t>;
  struct Entry {
    AddressCounts::iterator address;
    std::function<void()> close;
    size_t charged_bytes = 0;  // counted against kBudgetBytes; 0 while within the allowance
  };

  bool evict(size_t min_charged_bytes, Id excluded_id);

  AddressCounts addresses_;
  std::map<Id, Entry> entries_;  // oldest first
  Id last_id_ = 0;
  size_t charged_bytes_ = 0;
};

}  // namespace vordb
