#include "core/node/access/audit_log.h"

#include <nlohmann/json.hpp>

#include "core/api/users.h"

namespace vordb {

namespace {

bool may_have_effect(const AuditEntry& entry) {
  return entry.outcome == "ok" || entry.outcome == "unknown";
}

}  // namespace

void AuditLog::write(const AuditEntry& entry) const {
  // The object comes from the client and can be as long as the request. It is truncated unless the
  // change may have taken effect.
  const size_t object_bytes = may_have_effect(entry) ? entry.object.size() : 4096;
  nlohmann::ordered_json line = {{"audit", true},
                                 {"user", entry.user},
                                 {"address", entry.address},
                                 {"action", entry.action},
                                 {"object", entry.object.substr(0, object_bytes)},
                                 {"outcome", entry.outcome}};
  if (entry.grants) line["grants"] = *entry.grants;
  if (entry.count != 0) line["count"] = entry.count;
  system_.audit(line.dump(-1, ' ', true, nlohmann::ordered_json::error_handler_t::replace));
}

void AuditLog::record(const AuditEntry& entry, uint64_t now_us) {
  if (may_have_effect(entry)) return write(entry);
  report_omitted(now_us);
  const std::lock_guard<std::mutex> lock(mutex_);
  if (rejections_.empty()) window_end_us_ = now_us + 1'000'000;
  Rejections& similar = rejections_[{entry.user, entry.user.empty() ? "" : entry.action}];
  // Clients without credentials get only one entry per address, whatever objects they name.
  const bool has_credentials = !entry.user.empty() && entry.user != kAnonymousName;
  const std::string source = entry.address + " " + (has_credentials ? entry.object : "");
  if (similar.throttle.try_acquire(source, now_us)) return write(entry);
  ++similar.omitted;
}

void AuditLog::report_omitted(uint64_t now_us) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (now_us < window_end_us_) return;
  for (const auto& [kind, similar] : rejections_) {
    if (similar.omitted != 0)
      write({kind.first, "", kind.second, "", "omitted", std::nullopt, similar.omitted});
  }
  rejections_.clear();
}

}  // namespace vordb
