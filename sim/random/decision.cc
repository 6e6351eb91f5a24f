#include "sim/random/decision.h"

#include <algorithm>
#include <iterator>
#include <span>

#include "sim/random/fault_kinds.h"
#include "sim/random/fault_point_injector.h"

namespace vordb::sim {

namespace {

constexpr const char* kStreamNames[] = {
    "unnamed",     "world",     "machine",     "shard",           "random",   "disk",
    "link",        "arrival",   "connection",  "client",          "requests", "pipeline",
    "fault",       "injection", "crash_point", "operator",        "knobs",    "fault_point_setup",
    "fault_point", "users",     "permanent",   "open_loop",       "redis",    "bucket_change",
    "subscribers", "monitor",   "backup",      "hostile_clients", "job_queue"};
constexpr const char* kDecisionNames[] = {"unnamed",
                                          "use_buffered",
                                          "first_start_time",
                                          "bootstrap_faults_end",
                                          "first_action_delay",
                                          "is_restart_late",
                                          "restart_wait",
                                          "tick_delay",
                                          "end_turn_immediately",
                                          "turn_length",
                                          "preempt",
                                          "preemption_time",
                                          "local_delay",
                                          "completion_delay",
                                          "node_random",
                                          "write_time",
                                          "read_time",
                                          "stall_disk",
                                          "stall_time",
                                          "is_read_async",
                                          "read_at_completion",
                                          "fail_write",
                                          "fail_read",
                                          "corrupt_record",
                                          "is_corruption_silent",
                                          "corruption_position",
                                          "corruption_bit",
                                          "corruption_length",
                                          "detect_corruption",
                                          "lose_startup_commit",
                                          "surviving_groups",
                                          "is_log_tail_clean",
                                          "delay",
                                          "is_delay_long",
                                          "long_delay",
                                          "slow_delay",
                                          "reorder_delay",
                                          "lose",
                                          "reset_connection",
                                          "duplicate",
                                          "deliver",
                                          "reorder",
                                          "retransmit",
                                          "request_delay",
                                          "reply_delay",
                                          "disconnect_delay",
                                          "send_request",
                                          "is_idle_long",
                                          "idle_time",
                                          "think_time",
                                          "retry_wait",
                                          "page_wait",
                                          "disconnect",
                                          "has_timeout",
                                          "pipeline_request",
                                          "resend",
                                          "switch_node",
                                          "node",
                                          "discard_context",
                                          "bucket",
                                          "is_key_hot",
                                          "key",
                                          "reuse_key",
                                          "operation",
                                          "element_count",
                                          "has_many_elements",
                                          "element",
                                          "has_limit",
                                          "limit",
                                          "has_cursor",
                                          "cursor",
                                          "amount",
                                          "raise_quorum",
                                          "has_idempotency_key",
                                          "idempotency_key",
                                          "send_context",
                                          "enable_fault",
                                          "fault_delay",
                                          "inject_fault",
                                          "target",
                                          "duration",
                                          "is_duration_long",
                                          "is_kill",
                                          "is_clock_step_large",
                                          "clock_step",
                                          "clock_drift",
                                          "is_disk_full",
                                          "is_below_half_reserve",
                                          "is_corruption_detectable",
                                          "machine_order",
                                          "hold_messages",
                                          "rate",
                                          "affect_all_links",
                                          "cut_position",
                                          "clog_outbound",
                                          "clog_inbound",
                                          "inject_targeted_crash",
                                          "crash_immediately",
                                          "targeted_crash_delay",
                                          "machine",
                                          "join_via_seeds",
                                          "start_wait",
                                          "operator_wait",
                                          "take_backup",
                                          "operator_delay",
                                          "randomize_knobs",
                                          "randomize_knob",
                                          "knob",
                                          "knob_value",
                                          "enable_fault_points",
                                          "enable_fault_point",
                                          "fault_point_rate",
                                          "fire_fault_point",
                                          "change_two_addresses",
                                          "address",
                                          "send_as_user",
                                          "allow_deleted_user",
                                          "user",
                                          "user_change_count",
                                          "rights",
                                          "is_prefix",
                                          "prefix",
                                          "grant",
                                          "tamper_with_context",
                                          "tampering_kind",
                                          "faulty_nodes",
                                          "permanent_fault",
                                          "model_checker_step",
                                          "read_all_replicas",
                                          "has_expiry",
                                          "expiry",
                                          "overload_trigger",
                                          "spread_load",
                                          "cut_link_count",
                                          "link",
                                          "is_clock_behind",
                                          "flush_database",
                                          "clone_from_backup",
                                          "redis_command_count",
                                          "redis_received_bytes",
                                          "use_large_key",
                                          "send_redis_request",
                                          "is_fault_long",
                                          "has_several_victims",
                                          "cut_off_victims",
                                          "is_stream_fragmented",
                                          "unread_bytes",
                                          "subscribe",
                                          "stall_reader",
                                          "silence_connection",
                                          "misbehavior",
                                          "poll_health"};

static_assert(std::size(kStreamNames) == kStreamKinds && std::size(kDecisionNames) == kDecisions);

template <typename Kind>
std::optional<Kind> named(std::span<const char* const> names, std::string_view name) {
  const auto found = std::find(names.begin(), names.end(), name);
  if (found == names.end()) return std::nullopt;
  return Kind(found - names.begin());
}

}  // namespace

const char* to_string(StreamKind kind) { return kStreamNames[size_t(kind)]; }
const char* to_string(Decision decision) { return kDecisionNames[size_t(decision)]; }

std::optional<StreamKind> parse_stream_kind_name(std::string_view name) {
  return named<StreamKind>(kStreamNames, name);
}

std::optional<Decision> parse_decision_name(std::string_view name) {
  return named<Decision>(kDecisionNames, name);
}

std::string text_of(Stream stream) {
  const bool of_fault = stream.kind == StreamKind::kFault ||
                        stream.kind == StreamKind::kInjection ||
                        stream.kind == StreamKind::kOperator;
  if (of_fault && stream.index < kFaultKinds)
    return std::string(to_string(stream.kind)) + " " + to_string(FaultKind(stream.index));
  if (stream.kind == StreamKind::kFaultPoint && stream.index < fault_point_count())
    return std::string(to_string(stream.kind)) + " " + fault_point_name(stream.index);
  return std::string(to_string(stream.kind)) + " " + std::to_string(stream.index);
}

std::string text_of(const Draw& drawn) {
  std::string text = text_of(drawn.stream) + ": " + to_string(drawn.decision) + " ";
  if (drawn.bound == 2) return text + (drawn.value != 0 ? "yes" : "no");
  text += std::to_string(drawn.value);
  return drawn.bound == 0 ? text : text + " of " + std::to_string(drawn.bound);
}

}  // namespace vordb::sim
