#include "sim/checkers/findings.h"

#include <utility>

namespace vordb::sim {

namespace {
constexpr size_t kViolationsKept = 8;
}

const char* to_string(Property property) {
  static constexpr const char* kNames[kPropertyCount] = {"register_value_written",
                                                      "register_linearizable",
                                                      "register_acked_survives",
                                                      "register_unknown_settles",
                                                      "register_deleted_stays",
                                                      "register_expired_hidden",
                                                      "set_member_added",
                                                      "set_add_not_lost",
                                                      "set_removed_stays",
                                                      "set_acked_survives",
                                                      "set_context_removes",
                                                      "set_expired_hidden",
                                                      "set_pages_ordered",
                                                      "counter_sum_valid",
                                                      "counter_acked_survives",
                                                      "counter_reset_stays",
                                                      "counter_expired_hidden",
                                                      "retry_idempotent",
                                                      "timestamps_monotonic",
                                                      "bucket_presence",
                                                      "bucket_dropped_stays",
                                                      "keys_listed",
                                                      "responds_once",
                                                      "responds_in_time",
                                                      "errors_have_cause",
                                                      "restarts",
                                                      "dots_unique",
                                                      "vnode_clock_monotonic",
                                                      "acked_durable",
                                                      "records_intact",
                                                      "one_configuration",
                                                      "cluster_settles",
                                                      "converged",
                                                      "scrub_agrees",
                                                      "admin_response_valid",
                                                      "quorum_read_sees_ack",
                                                      "weak_value_written",
                                                      "weak_expired_hidden",
                                                      "session_reads_own",
                                                      "node_reads_own",
                                                      "audit_agrees",
                                                      "audit_keeps_acked",
                                                      "audit_removed_stays",
                                                      "timestamps_bounded",
                                                      "messages_expected",
                                                      "assertions_hold",
                                                      "members_connected",
                                                      "clone_rejected",
                                                      "only_allowed_served",
                                                      "deleted_user_rejected",
                                                      "allowed_not_rejected",
                                                      "user_changes_kept",
                                                      "forged_context_rejected",
                                                      "quorum_available",
                                                      "queues_bounded",
                                                      "goodput_recovers",
                                                      "overload_shed",
                                                      "log_bounded",
                                                      "work_bounded",
                                                      "canary"};
  return kNames[int(property)];
}

std::optional<Property> find_property(std::string_view name) {
  for (int i = 0; i < kPropertyCount; ++i) {
    if (name == to_string(Property(i))) return Property(i);
  }
  return std::nullopt;
}

void Findings::record_violation(Property property, std::string text) {
  ++counts_[size_t(property)].failed_checks;
  if (violations_.size() < kViolationsKept)
    violations_.push_back({property, step_, time_us_, std::move(text)});
}

}  // namespace vordb::sim
