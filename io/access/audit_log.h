// The lines of a node's log that say which user has changed what, and which clients were refused.
// They are written at every log level and never hold a key, a value or a secret. Thread-safe.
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
  std::string user;     // empty: none that is known
  std::string address;  // of the client; empty: the node acts by itself
  std::string action;
  std::string object;   // a bucket, a user, a member, a file
  std::string outcome;  // "ok", or what went wrong
  // After a successful change of a user: all of that user's grants.
  std::optional<std::vector<std::string>> grants = {};
};

class AuditLog {
 public:
  // Writes where `logger` does.
  explicit AuditLog(spdlog::logger& logger);

  void record(const AuditEntry& entry) const;
  // For what anybody can cause: one line a second and address, the others are left out.
  void record_refusal(const AuditEntry& entry);

 private:
  const std::shared_ptr<spdlog::logger> logger_;
  LogThrottle refusals_;
};

}  // namespace vordb::io
