#include "io/access/audit_log.h"

#include <spdlog/spdlog.h>

#include <nlohmann/json.hpp>

#include "io/net/steady_time.h"

namespace vordb::io {

AuditLog::AuditLog(spdlog::logger& logger) : logger_(logger.clone(kAuditLogger)) {
  logger_->set_level(spdlog::level::info);
}

void AuditLog::record(const AuditEntry& entry) const {
  // The object comes from the client and can be as long as the request. It is truncated unless the
  // change may have taken effect.
  const bool may_have_effect = entry.outcome == "ok" || entry.outcome == "unknown";
  const size_t object_bytes = may_have_effect ? entry.object.size() : 4096;
  nlohmann::ordered_json line = {{"audit", true},
                                 {"user", entry.user},
                                 {"address", entry.address},
                                 {"action", entry.action},
                                 {"object", entry.object.substr(0, object_bytes)},
                                 {"outcome", entry.outcome}};
  if (entry.grants) line["grants"] = *entry.grants;
  logger_->info("{}", line.dump(-1, ' ', true, nlohmann::ordered_json::error_handler_t::replace));
}

void AuditLog::record_rejection(const AuditEntry& entry) {
  if (rejection_throttle_.try_acquire(entry.address, steady_us())) record(entry);
}

}  // namespace vordb::io
