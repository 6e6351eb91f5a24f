// The audit log: records which user changed what, and which clients were rejected. Entries are
// written to the node's log regardless of the log level, and never contain keys, values or secrets.
// Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/env/system.h"
#include "core/node/access/log_throttle.h"

namespace vordb {

struct AuditEntry {
  std::string user;     // empty: unknown or unauthenticated
  std::string address;  // client IP address; empty for the node's own actions
  std::string action;
  std::string object;   // the affected bucket, user, member or file
  std::string outcome;  // "ok", or the error
  // The user's complete grants (permissions). Set only after a successful user change.
  std::optional<std::vector<std::string>> grants = {};
  uint64_t count = 0;  // the number of entries that an entry with the outcome "omitted" stands for
};

class AuditLog {
 public:
  explicit AuditLog(System& system) : system_(system) {}
  ~AuditLog() { report_omitted(UINT64_MAX); }

  // Logs every entry with the outcome "ok" or "unknown". The others are rejections, which are
  // rate-limited because any client can cause them. Each user and action has its own limit, so that
  // no rejections can hide those of another kind. Unknown clients share one limit. Excess entries
  // are counted.
  void record(const AuditEntry& entry, uint64_t now_us);
  void record(const AuditEntry& entry) { record(entry, system_.steady_us()); }
  // Logs the counts of excess entries once their second has passed. Must be called periodically.
  void report_omitted(uint64_t now_us);

 private:
  struct Rejections {
    LogThrottle throttle;
    uint64_t omitted = 0;
  };

  void write(const AuditEntry& entry) const;

  System& system_;
  std::mutex mutex_;
  uint64_t window_end_us_ = 0;
  std::map<std::pair<std::string, std::string>, Rejections> rejections_;  // by user and action
};

}  // namespace vordb
