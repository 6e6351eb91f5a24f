// The audit log: records which user changed what, and which clients were rejected. Entries are
// written to the node's log regardless of the log level, and never contain keys, values or secrets.
// Thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "io/access/log_throttle.h"

namespace spdlog {
class logger;
}

namespace vordb::io {

// The name of the logger whose messages are JSON objects (io/metrics/logging.h).
inline constexpr const char* kAuditLogger = "audit";

struct AuditEntry {
  std::string user;     // empty: unknown or unauthenticated
  std::string address;  // client IP address; empty for the node's own actions
  std::string action;
  std::string object;   // the affected bucket, user, member or file
  std::string outcome;  // "ok", or the error
  // The user's complete grants (permissions). Set only after a successful user change.
  std::optional<std::vector<std::string>> grants = {};
};

class AuditLog {
 public:
  // Writes to the same sinks as `logger`.
  explicit AuditLog(spdlog::logger& logger);

  void record(const AuditEntry& entry) const;
  // Like record(), but writes at most one entry per second for each client address, because any
  // client can cause rejections. Excess entries are dropped.
  void record_rejection(const AuditEntry& entry);

 private:
  const std::shared_ptr<spdlog::logger> logger_;
  LogThrottle rejection_throttle_;
};

}  // namespace vordb::io
