#include "io/access/audit_log.h"

#include <spdlog/spdlog.h>

#include <nlohmann/json.hpp>

#include "io/net/steady_time.h"

namespace vordb::io {

AuditLog::AuditLog(spdlog::logger& logger) : logger_(logger.clone(kAuditLogger)) {
  logger_->set_level(spdlog::level::info);
}

void AuditLog::record(const AuditEntry& entry) const {
  // The object is a client's text, and may be as long as its request.
  constexpr size_t kObjectBytesMax = 4096;
  const nlohmann::ordered_json line = {{"audit", true},
                                       {"user", entry.user},
                                       {"address", entry.address},
                                       {"action", entry.action},
                                       {"object", entry.object.substr(0, kObjectBytesMax)},
                                       {"outcome", entry.outcome}};
  logger_->info("{}", line.dump(-1, ' ', true, nlohmann::ordered_json::error_handler_t::replace));
}

void AuditLog::record_refusal(const AuditEntry& entry) {
  if (refusals_.allows(entry.address, steady_us())) record(entry);
}

}  // namespace vordb::io
