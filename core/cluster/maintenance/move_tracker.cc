#include "core/cluster/maintenance/move_tracker.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/cluster/config/partition_moves.h"

namespace vordb::cluster {

namespace {

// Long enough for a member to restart.
constexpr uint64_t kBlockedReportDelayUs = 30'000'000;
constexpr uint64_t kBlockedReportIntervalUs = 60'000'000;

void sort_by_placement(std::vector<ShardReport::CaughtUpVnode>& caught_up) {
  std::sort(caught_up.begin(), caught_up.end(),
            [](const auto& a, const auto& b) { return a.placement < b.placement; });
}

}  // namespace

void MoveTracker::reset(NodeNumber self) {
  self_ = self;
  shard_reports_.assign(shard_reports_.size(), {});
  member_reports_.clear();
  ready_moves_.clear();
}

void MoveTracker::record_shard_report(ShardReport report) {
  VORDB_ASSERT(report.shard < shard_reports_.size(), "shard index out of range");
  shard_reports_[report.shard] = std::move(report);
}

bool MoveTracker::has_corruption() const {
  return std::any_of(shard_reports_.begin(), shard_reports_.end(),
                     [](const ShardReport& report) { return report.has_corruption; });
}

void MoveTracker::receive(NodeNumber from, const pb::MoveReport& report, uint32_t ring_size) {
  VORDB_ASSERT(from != self_, "received a move report from this node itself");
  MemberReport progress;
  progress.epoch = report.epoch();
  progress.has_passed_barrier = report.passed_barrier();
  for (const pb::MoveReport::CaughtUp& c : report.caught_up()) {
    if (c.replication_n() > kMaxReplication || c.partition() >= ring_size) continue;
    progress.caught_up_vnodes.push_back(
        {{uint8_t(c.replication_n()), uint16_t(c.partition())}, c.move()});
  }
  sort_by_placement(progress.caught_up_vnodes);
  for (const uint32_t p : report.drained()) {
    if (p < ring_size) progress.drained_partitions.push_back(uint16_t(p));
  }
  member_reports_[from] = std::move(progress);
}

MoveTracker::MemberReport MoveTracker::own_progress() const {
  MemberReport progress;
  progress.epoch = UINT64_MAX;
  progress.has_passed_barrier = true;
  for (const ShardReport& report : shard_reports_) {
    progress.epoch = std::min(progress.epoch, report.epoch);
    progress.has_passed_barrier &= report.has_passed_barrier;
    progress.caught_up_vnodes.insert(progress.caught_up_vnodes.end(),
                                     report.caught_up_vnodes.begin(),
                                     report.caught_up_vnodes.end());
    progress.drained_partitions.insert(progress.drained_partitions.end(),
                                       report.drained_partitions.begin(),
                                       report.drained_partitions.end());
  }
  sort_by_placement(progress.caught_up_vnodes);
  return progress;
}

bool MoveTracker::is_report_due(const Inputs& inputs) const {
  return inputs.now_us >= last_report_us_ + inputs.knobs.move_report_us;
}

std::optional<pb::MoveReport> MoveTracker::make_report(uint64_t now_us) {
  MemberReport progress = own_progress();
  if (progress.is_empty()) {
    last_progress_us_ = now_us;
    member_reports_.erase(self_);
    return std::nullopt;
  }
  last_report_us_ = now_us;
  pb::MoveReport report;
  report.set_epoch(progress.epoch);
  report.set_passed_barrier(progress.has_passed_barrier);
  for (const ShardReport::CaughtUpVnode& c : progress.caught_up_vnodes) {
    pb::MoveReport::CaughtUp* out = report.add_caught_up();
    out->set_partition(c.placement.partition);
    out->set_replication_n(c.placement.n);
    out->set_move(c.move);
  }
  report.mutable_drained()->Assign(progress.drained_partitions.begin(),
                                   progress.drained_partitions.end());
  const auto [before, is_first] = member_reports_.try_emplace(self_);
  if (is_first || before->second != progress) last_progress_us_ = now_us;
  before->second = std::move(progress);
  return report;
}

bool MoveTracker::is_caught_up(NodeNumber node, PlacementId placement, uint64_t move) const {
  const auto known = member_reports_.find(node);
  if (known == member_reports_.end()) return false;
  const auto& caught_up = known->second.caught_up_vnodes;
  const auto at = std::lower_bound(
      caught_up.begin(), caught_up.end(), placement,
      [](const ShardReport::CaughtUpVnode& c, PlacementId id) { return c.placement < id; });
  return at != caught_up.end() && at->placement == placement && at->move == move;
}

// Once a cutover quorum is caught up (C20), the other pending owners get a grace period, because an
// additional replica is worth the wait.
bool MoveTracker::poll_cutover(const Configuration& current, uint16_t partition, SiteId site,
                               const std::vector<NodeNumber>& unresponsive_nodes,
                               const Inputs& inputs) {
  const uint64_t move = current.partitions[partition].sites[site].move_epoch;
  bool all_caught_up = true;
  const bool enough =
      has_cutover_quorum(current, partition, site, [&](NodeNumber node, PlacementId id) {
        const bool caught_up = is_caught_up(node, id, move);
        all_caught_up = all_caught_up && (caught_up || contains(unresponsive_nodes, node));
        return caught_up;
      });
  if (!enough) return false;
  ReadyMove& ready =
      ready_moves_.try_emplace({partition, site}, ReadyMove{move, inputs.now_us}).first->second;
  if (ready.move != move) ready = {move, inputs.now_us};
  return all_caught_up || inputs.now_us >= ready.since_us + inputs.knobs.move_cutover_wait_us;
}

std::vector<NodeNumber> MoveTracker::lagging_owners(const Configuration& current,
                                                    uint16_t partition, SiteId site) const {
  std::vector<NodeNumber> lagging;
  for (uint8_t n = 1; n <= kMaxReplication; ++n) {
    if (current.replication_since[n - 1] == 0) continue;
    for (const NodeNumber node : current.next_owners({n, partition}, site)) {
      if (!is_caught_up(node, {n, partition}, current.partitions[partition].sites[site].move_epoch))
        lagging.push_back(node);
    }
  }
  return lagging;
}

bool MoveTracker::is_proposal_due(const Inputs& inputs) const {
  return inputs.now_us >= last_proposal_us_ + inputs.knobs.move_propose_us;
}

uint64_t MoveTracker::barrier_epoch(const Configuration& current) const {
  const uint64_t change_epoch = current.quorum_change_epoch();
  if (change_epoch == 0) return 0;
  uint64_t epoch = current.epoch;
  for (const Member& member : current.members) {
    if (!current.is_member(member.node) || !has_role_in_ring(current, member.node)) continue;
    const auto report = member_reports_.find(member.node);
    if (report == member_reports_.end() || !report->second.has_passed_barrier) return 0;
    epoch = std::min(epoch, report->second.epoch);
  }
  return epoch >= change_epoch ? epoch : 0;
}

ConfigOperation MoveTracker::propose(const Configuration& current,
                                     const std::vector<NodeNumber>& unresponsive_nodes,
                                     const Inputs& inputs) {
  last_proposal_us_ = inputs.now_us;
  ConfigOperation operation;
  operation.kind = ConfigOperation::Kind::kProgress;
  operation.barrier_epoch = barrier_epoch(current);
  for (uint32_t p = 0; p < current.ring_size; ++p) {
    for (SiteId site = 0; site < SiteId(current.sites.size()); ++site) {
      const uint64_t move = current.partitions[p].sites[site].move_epoch;
      if (move != 0 && poll_cutover(current, uint16_t(p), site, unresponsive_nodes, inputs))
        operation.completed_moves.push_back(
            {uint16_t(p), move, lagging_owners(current, uint16_t(p), site), site});
    }
  }
  for (const auto& [node, progress] : member_reports_) {
    for (const uint16_t p : progress.drained_partitions) {
      const Partition& partition = current.partitions[p];
      if (partition.partition_version > progress.epoch ||
          !contains(partition.draining_owners, node))
        continue;
      operation.completed_handoffs.push_back({node, p, progress.epoch});
    }
  }
  return operation;
}

std::vector<NodeNumber> MoveTracker::poll_blocking_members(
    const Configuration& current, const std::vector<NodeNumber>& unresponsive_nodes,
    uint64_t now_us) {
  std::vector<NodeNumber> nodes = blocking_members(current, unresponsive_nodes);
  if (nodes.empty()) next_blocked_report_us_ = now_us + kBlockedReportDelayUs;
  if (now_us < next_blocked_report_us_) return {};
  next_blocked_report_us_ = now_us + kBlockedReportIntervalUs;
  return nodes;
}

void MoveTracker::check() const {
  VORDB_ASSERT(last_report_us_ == 0 || last_progress_us_ != 0,
               "a report was sent before any progress was recorded");
  const auto own = member_reports_.find(self_);
  VORDB_ASSERT(own == member_reports_.end() || !own->second.is_empty(),
               "an empty report was recorded");
}

}  // namespace vordb::cluster
