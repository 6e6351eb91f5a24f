#include "sim/checkers/findings.h"

#include <utility>

namespace vordb::sim {

namespace {
constexpr size_t kViolationsKept = 8;
}

namespace {

constexpr const char* kPropertyNames[kPropertyCount] = {"register_no_phantom_values",
                                                        "register_linearizable",
                                                        "register_durability",
                                                        "register_at_most_once",
                                                        "register_no_resurrection",
                                                        "register_expiry",
                                                        "set_no_phantom_elements",
                                                        "set_no_lost_adds",
                                                        "set_no_resurrection",
                                                        "set_durability",
                                                        "set_observed_remove",
                                                        "set_expiry",
                                                        "set_pages_ordered",
                                                        "counter_sum_valid",
                                                        "counter_durability",
                                                        "counter_no_resurrection",
                                                        "counter_expiry",
                                                        "retry_idempotent",
                                                        "timestamps_monotonic",
                                                        "bucket_presence",
                                                        "bucket_no_resurrection",
                                                        "key_listing_accurate",
                                                        "exactly_one_response",
                                                        "response_within_deadline",
                                                        "errors_have_cause",
                                                        "restarts",
                                                        "dots_unique",
                                                        "vnode_clock_monotonic",
                                                        "write_durability",
                                                        "records_intact",
                                                        "configuration_agreement",
                                                        "cluster_convergence",
                                                        "converged",
                                                        "scrub_no_mismatch",
                                                        "admin_response_valid",
                                                        "quorum_read_your_writes",
                                                        "weak_no_phantom_values",
                                                        "weak_expiry",
                                                        "session_read_your_writes",
                                                        "node_read_your_writes",
                                                        "node_removal_effective",
                                                        "final_read_agreement",
                                                        "final_no_lost_writes",
                                                        "final_no_resurrection",
                                                        "timestamps_bounded",
                                                        "protocol_conformance",
                                                        "assertions_hold",
                                                        "members_connected",
                                                        "clone_rejected",
                                                        "no_unauthorized_access",
                                                        "deleted_user_rejected",
                                                        "no_false_denials",
                                                        "user_changes_consistent",
                                                        "tampered_context_rejected",
                                                        "quorum_available",
                                                        "queues_bounded",
                                                        "stable_time_advances",
                                                        "goodput_recovery",
                                                        "load_shedding",
                                                        "log_bounded",
                                                        "cpu_cost_bounded",
                                                        "redis_no_lost_writes",
                                                        "redis_sequential",
                                                        "redis_linearizable",
                                                        "redis_no_disruption",
                                                        "redis_publish_order",
                                                        "redis_job_delivery",
                                                        "redis_job_data",
                                                        "redis_workers_wake",
                                                        "redis_watch_isolation",
                                                        "redis_locks_exclusive",
                                                        "redis_increments_unique",
                                                        "redis_writes_kept",
                                                        "redis_summaries",
                                                        "fallbacks_have_cause",
                                                        "partitions_writable",
                                                        "loss_reported",
                                                        "expired_values_freed",
                                                        "ready_serves",
                                                        "health_accurate",
                                                        "lag_bounds_truth",
                                                        "scrub_accurate",
                                                        "backup_complete",
                                                        "connection_limits",
                                                        "turns_bounded",
                                                        "timeline_expectations",
                                                        "timeline_steps_run",
                                                        "canary"};

}  // namespace

const char* to_string(Property property) { return kPropertyNames[int(property)]; }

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
