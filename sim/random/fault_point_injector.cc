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
constexpr const char* kVnodeSites[] = {
    "load_bypasses_cache",
    "read_bypasses_cache",
    "load_not_cached",
    "read_not_cached",
    "write_not_cached",
    "delete_step_of_one",
    "list_page_of_one",
    "commits_empty_batch",
    "rewrites_record",
    "announces_later",
    "announces_again",
    "announcement_wants_reply",
    "replies_twice",
    "acks_twice",
    "rejects_ack",
    "drops_early_ack",
    "delta_twice",
    "delta_ends_early",
    "gossips_in_flight",
    "catches_up_early",
    "gossips_later",
    "gossip_of_one_dot",
    "body_of_one_key",
    "rejects_push",
    "push_twice",
    "abandons_fetch",
    "fetches_later",
    "fetches_anyway",
    "pull_twice",
    "pulls_at_once",
    "sender_drops_session",
    "sender_times_out",
    "part_of_one",
    "sweeps_later",
    "sweep_page_of_one",
    "trims_log_later",
    "keeps_log_record",
    "keeps_stored_result",
    "purges_out_of_turn",
    "purges_later",
    "keeps_droppable_entry",
    "strips_later",
    "strips_one",
    "scrubs_now",
    "abandons_scrub",
    "scrub_incomparable",
    "hands_off_later",
    "drops_later",
    "stable_later",
    "ticks_later",
};
constexpr const char* kShardSites[] = {
    "resends_digest",
    "reports_again",
    "reports_later",
};
constexpr const char* kCoordinatorSites[] = {
    "avoids_local_replica",  "reads_twice",         "ignores_read_response", "ignores_ack",
    "retries_at_once",       "skips_read_repair",   "mutates_twice",         "lists_one_by_one",
    "list_fails_over_early", "repeats_quorum_read",
};
constexpr const char* kMembershipSites[] = {
    "skips_heartbeat",  "sends_config_update", "requests_config_update",
    "suspects_member",  "reports_moves",       "move_report_fails_over",
    "proposes_at_once", "abandons_ballot",     "requests_twice",
    "votes_twice",      "housekeeps_later",    "resets_empty_reports",
    "bootstraps_later",
};
static_assert(std::size(kVnodeSites) == size_t(VnodeSite::kSkipTick) + 1);
static_assert(std::size(kShardSites) == size_t(ShardSite::kDelayShardReport) + 1);
static_assert(std::size(kCoordinatorSites) == size_t(CoordinatorSite::kRepeatQuorumRead) + 1);
static_assert(std::size(kMembershipSites) == size_t(MembershipSite::kDelayBootstrap) + 1);

struct Sites {
  Site::Kind of;
  std::span<const char* const> names;
};
constexpr Sites kSites[] = {
    {Site::Kind::kVnode, kVnodeSites},
    {Site::Kind::kShard, kShardSites},
    {Site::Kind::kCoordinator, kCoordinatorSites},
    {Site::Kind::kMembership, kMembershipSites},
};

// Each enabled fault point fires at one of these rates.
constexpr uint32_t kPerMillion[] = {200'000, 20'000, 2'000};

// A request tries a push to one owner at most three times before it times out. If all three were
// rejected, the client would get an error that no fault explains, so this rate is capped.
constexpr uint32_t kPushesPerMillion = 20'000;

}  // namespace

size_t site_count() {
  size_t count = 0;
  for (const Sites& sites : kSites) count += sites.names.size();
  return count;
}

size_t index_of(Site site) {
  size_t before = 0;
  for (const Sites& sites : kSites) {
    if (sites.of == site.kind) return before + site.index;
    before += sites.names.size();
  }
  return before;
}

const char* site_name(size_t index) {
  for (const Sites& sites : kSites) {
    if (index < sites.names.size()) return sites.names[index];
    index -= sites.names.size();
  }
  return "";
}

std::optional<size_t> find_fault_point(std::string_view name) {
  for (size_t index = 0; index < site_count(); ++index) {
    if (name == site_name(index)) return index;
  }
  return std::nullopt;
}

FaultPointInjector::FaultPointInjector(const FaultPlan& plan, Chooser& chooser) {
  if (plan.fault_points_per_million == 0) return;
  if (plan.swarm && !chooser.stream(StreamKind::kFaultPointSetup).chance(Decision::kEnableFaultPoints, 500'000))
    return;
  for (size_t site = 0; site < site_count(); ++site) {
    const ChoiceStream choices = chooser.stream(StreamKind::kFaultPointSetup, uint32_t(site) + 1);
    if (!choices.chance(Decision::kEnableFaultPoint, plan.fault_points_per_million)) continue;
    stats_.sites[site].is_enabled = true;
    per_million_[site] = kPerMillion[choices.below(Decision::kFaultPointRate, std::size(kPerMillion))];
  }
  uint32_t& pushes = per_million_[index_of(VnodeSite::kRejectPushRequest)];
  pushes = std::min(pushes, kPushesPerMillion);
}

bool FaultPointInjector::should_fire(size_t index, Chooser& chooser) {
  SiteStats::Count& count = stats_.sites[index];
  if (!count.is_enabled) return false;
  ++count.reach_count;
  const bool fired = chooser.stream(StreamKind::kSite, uint32_t(index))
                         .chance(Decision::kFireFaultPoint, per_million_[index]);
  count.fire_count += fired;
  return fired;
}

}  // namespace vordb::sim
