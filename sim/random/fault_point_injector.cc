#include "sim/random/fault_point_injector.h"

#include <algorithm>
#include <iterator>
#include <span>

#include "core/env/coordinator_fault_points.h"
#include "core/env/membership_fault_points.h"
#include "core/env/shard_fault_points.h"
#include "core/env/vnode_fault_points.h"

namespace vordb::sim {

namespace {

// In the order of their enumerations.
constexpr const char* kVnodeFaultPoints[] = {
    "bypass_cache_on_load",
    "bypass_cache_on_read",
    "skip_caching_load",
    "skip_caching_read",
    "skip_caching_write",
    "single_entry_delete_step",
    "single_record_list_page",
    "commit_empty_batch",
    "rewrite_vnode_record",
    "delay_announcement",
    "repeat_announcement",
    "request_announcement_reply",
    "duplicate_mutation_reply",
    "duplicate_ack",
    "send_ack_as_rejection",
    "reject_early_ack",
    "duplicate_delta",
    "flush_delta_early",
    "gossip_in_flight_mutations",
    "start_catch_up_early",
    "delay_gossip",
    "single_mutation_gossip",
    "single_key_update_message",
    "reject_push_request",
    "duplicate_push",
    "abort_snapshot_fetch",
    "delay_snapshot_fetch",
    "force_snapshot_fetch",
    "duplicate_part_request",
    "request_part_without_delay",
    "drop_sender_session",
    "time_out_sender_session",
    "single_record_snapshot_part",
    "delay_sweep",
    "single_record_sweep_page",
    "checkpoint_early",
    "delay_log_trim",
    "keep_log_record",
    "keep_stored_result",
    "purge_without_stagger",
    "delay_purge",
    "keep_obsolete_entry",
    "delay_context_strip",
    "strip_single_entry",
    "start_scrub_early",
    "abort_scrub",
    "report_scrub_incomparable",
    "delay_handoff",
    "delay_erase",
    "delay_stable_time",
    "skip_tick",
};
constexpr const char* kShardFaultPoints[] = {
    "resend_digest",
    "repeat_shard_report",
    "delay_shard_report",
};
constexpr const char* kCoordinatorFaultPoints[] = {
    "avoid_local_replica",  "duplicate_read",     "ignore_read_response",   "ignore_ack",
    "retry_without_delay",  "skip_read_repair",   "duplicate_mutation",     "list_sequentially",
    "fail_over_list_early", "repeat_quorum_read", "force_byte_reservation",
};
constexpr const char* kMembershipFaultPoints[] = {
    "skip_heartbeat",           "send_extra_config_update", "request_extra_config_update",
    "suspect_member",           "send_move_report_early",   "fail_over_move_report",
    "propose_progress_early",   "abandon_ballot",           "duplicate_paxos_request",
    "duplicate_paxos_response", "delay_maintenance",        "restart_empty_check",
    "delay_bootstrap",
};
static_assert(std::size(kVnodeFaultPoints) == size_t(VnodeFaultPoint::kSkipTick) + 1);
static_assert(std::size(kShardFaultPoints) == size_t(ShardFaultPoint::kDelayShardReport) + 1);
static_assert(std::size(kCoordinatorFaultPoints) ==
              size_t(CoordinatorFaultPoint::kForceByteReservation) + 1);
static_assert(std::size(kMembershipFaultPoints) ==
              size_t(MembershipFaultPoint::kDelayBootstrap) + 1);

struct FaultPoints {
  FaultPoint::Kind of;
  std::span<const char* const> names;
};
constexpr FaultPoints kFaultPoints[] = {
    {FaultPoint::Kind::kVnode, kVnodeFaultPoints},
    {FaultPoint::Kind::kShard, kShardFaultPoints},
    {FaultPoint::Kind::kCoordinator, kCoordinatorFaultPoints},
    {FaultPoint::Kind::kMembership, kMembershipFaultPoints},
};

// Each enabled fault point fires at one of these rates.
constexpr uint32_t kPerMillion[] = {200'000, 20'000, 2'000};

// Some points are reached a few times per run, and would almost never fire at these rates. The
// probability at the nth visit is therefore at least this value divided by n.
constexpr uint64_t kFirstVisitPerMillion = 500'000;

// A request tries a push to one owner at most three times before it times out. If all three were
// rejected, the client would get an error that no fault explains, so this rate is capped.
constexpr uint32_t kPushesPerMillion = 20'000;

}  // namespace

size_t fault_point_count() {
  size_t count = 0;
  for (const FaultPoints& fault_points : kFaultPoints) count += fault_points.names.size();
  return count;
}

size_t index_of(FaultPoint fault_point) {
  size_t before = 0;
  for (const FaultPoints& fault_points : kFaultPoints) {
    if (fault_points.of == fault_point.kind) return before + fault_point.index;
    before += fault_points.names.size();
  }
  return before;
}

const char* fault_point_name(size_t index) {
  for (const FaultPoints& fault_points : kFaultPoints) {
    if (index < fault_points.names.size()) return fault_points.names[index];
    index -= fault_points.names.size();
  }
  return "";
}

std::optional<size_t> find_fault_point(std::string_view name) {
  for (size_t index = 0; index < fault_point_count(); ++index) {
    if (name == fault_point_name(index)) return index;
  }
  return std::nullopt;
}

FaultPointInjector::FaultPointInjector(const FaultPlan& plan, Chooser& chooser) {
  if (plan.fault_points_per_million == 0) return;
  if (plan.swarm &&
      !chooser.stream(StreamKind::kFaultPointSetup).chance(Decision::kEnableFaultPoints, 500'000))
    return;
  for (size_t fault_point = 0; fault_point < fault_point_count(); ++fault_point) {
    const ChoiceStream choices =
        chooser.stream(StreamKind::kFaultPointSetup, uint32_t(fault_point) + 1);
    if (!choices.chance(Decision::kEnableFaultPoint, plan.fault_points_per_million)) continue;
    stats_.fault_points[fault_point].is_enabled = true;
    per_million_[fault_point] =
        kPerMillion[choices.below(Decision::kFaultPointRate, std::size(kPerMillion))];
  }
}

bool FaultPointInjector::should_fire(size_t index, Chooser& chooser) {
  FaultPointStats::Count& count = stats_.fault_points[index];
  if (!count.is_enabled) return false;
  ++count.reach_count;
  const uint32_t per_million =
      index == index_of(VnodeFaultPoint::kRejectPushRequest)
          ? std::min(per_million_[index], kPushesPerMillion)
          : std::max(per_million_[index], uint32_t(kFirstVisitPerMillion / count.reach_count));
  const bool fired = chooser.stream(StreamKind::kFaultPoint, uint32_t(index))
                         .chance(Decision::kFireFaultPoint, per_million);
  count.fire_count += fired;
  return fired;
}

}  // namespace vordb::sim
